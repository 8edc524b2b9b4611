//! The async task that drives the courier's core.

use super::{Clock, inbox::Inboxes, next_event};
use crate::{
    call::Answer,
    courier::{Courier, CourierMetrics, Effect, Event},
    depth::Depths,
    fatal::FatalError,
    runtime::{Feed, SystemClient},
    shard::Input,
};
use okno_cluster::api::Proposer;
use okno_storage::{commit::SystemOp, state::StateReader};
use parking_lot::Mutex;
use std::sync::Arc;
use tokio::sync::mpsc;

/// The courier task's dependencies and event queue, which survive its restarts.
pub struct CourierTask {
    pub reader: StateReader,
    pub inboxes: Inboxes,
    pub depths: Arc<Depths>,
    pub system_client: SystemClient,
    pub clock: Clock,
    pub proposer: Arc<dyn Proposer>,
    pub feed: Feed<Event>,
    /// The event queue. The in-flight limit bounds its delivery results, and `feed` bounds its applied
    /// messages.
    pub queue: tokio::sync::Mutex<mpsc::UnboundedReceiver<Event>>,
    /// The gateway reads the backlog from these.
    pub metrics: Arc<Mutex<CourierMetrics>>,
}

impl CourierTask {
    /// Runs until the queue closes. Returns `Err` if storage fails.
    pub async fn run(self: Arc<Self>) -> Result<(), FatalError> {
        let mut queue = self.queue.lock().await;
        let mut core = Courier::new(Arc::clone(&self.depths));
        let mut fx = Vec::new();
        // A restarted task has missed the last role change.
        let mut next = Some(Event::Role(self.proposer.role().leading_term()));
        loop {
            let now = self.clock.now_ms();
            let event = match next.take() {
                Some(event) => event,
                None => match next_event(&mut queue, core.next_wake(now), now, Event::Tick).await {
                    Some(event) => event,
                    None => return Ok(()),
                },
            };
            match &event {
                Event::Sent(messages) => self.feed.taken(messages.len()),
                Event::Missed => self.feed.caught_up(),
                _ => {}
            }
            core.on(event, self.clock.now_ms(), &self.reader, &mut fx)
                .map_err(|error| FatalError::of("courier", &error))?;
            for effect in fx.drain(..) {
                self.execute(effect);
            }
            let metrics = core.metrics();
            *self.metrics.lock() = metrics;
        }
    }

    fn execute(&self, effect: Effect) {
        match effect {
            Effect::Deliver(message) => {
                let inbox = Arc::clone(self.inboxes.of(&message.key.target));
                inbox.push(Input::Message(message));
            }
            Effect::DeadLetter { key, reason } => {
                let answer =
                    self.system_client.submit(SystemOp::BuryMessage { message: key.clone(), reason });
                let events = self.feed.events.clone();
                tokio::spawn(async move {
                    let answer = answer.await.unwrap_or_else(|_| Answer::Unknown("NODE_CLOSED".into()));
                    // The queue is closed only at shutdown.
                    let _closed = events.send(Event::DeadLettered(key, answer));
                });
            }
        }
    }
}
