//! The async task that drives the timer scanner's core.

use super::{Clock, inbox::Inboxes, next_event};
use crate::{
    budget::{Budget, Priority},
    call::Answer,
    fatal::FatalError,
    runtime::{Feed, SystemClient},
    shard::Input,
    sys,
    timers::{Effect, Event, Scanner, TimerMetrics, TimerReads},
};
use okno_cluster::api::Proposer;
use okno_storage::{
    commit::{SystemOp, TimerKey},
    error::StorageError,
    state::StateReader,
};
use parking_lot::Mutex;
use std::{sync::Arc, time::Duration};
use tokio::sync::mpsc;

struct Reads<'a>(&'a ScannerTask);

impl TimerReads for Reads<'_> {
    fn timers(
        &self,
        after: Option<&TimerKey>,
        until_ms: i64,
        limit: usize,
    ) -> Result<Vec<TimerKey>, StorageError> {
        self.0.reader.view().timers(after, until_ms, limit)
    }

    fn replicated_ms(&self) -> i64 {
        self.0.reader.applied().1
    }

    fn stamp_ms(&self) -> Option<i64> {
        self.0.proposer.stamp().ok()
    }

    fn last_marker_ms(&self) -> Result<Option<i64>, StorageError> {
        sys::last_marker_ms(&self.0.reader.view())
    }
}

/// The scanner task's dependencies and event queue, which survive its restarts.
pub struct ScannerTask {
    pub reader: StateReader,
    pub proposer: Arc<dyn Proposer>,
    pub inboxes: Inboxes,
    pub system_client: SystemClient,
    pub clock: Clock,
    pub budget: Arc<Budget>,
    pub marker_every_ms: i64,
    pub feed: Feed<Event>,
    /// The event queue. The in-flight limit bounds its results, and `feed` bounds its new timers.
    pub queue: tokio::sync::Mutex<mpsc::UnboundedReceiver<Event>>,
    pub metrics: Mutex<TimerMetrics>,
}

impl ScannerTask {
    /// Runs until the queue closes. Returns `Err` if storage fails.
    pub async fn run(self: Arc<Self>) -> Result<(), FatalError> {
        let mut queue = self.queue.lock().await;
        let reads = Reads(&self);
        let mut core = Scanner::new(self.marker_every_ms);
        let mut fx = Vec::new();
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
                Event::Set(timers) => self.feed.taken(timers.len()),
                Event::Missed => self.feed.caught_up(),
                _ => {}
            }
            core.on(event, self.clock.now_ms(), &reads, &mut fx)
                .map_err(|error| FatalError::of("timer scanner", &error))?;
            for effect in fx.drain(..) {
                self.execute(effect);
            }
            *self.metrics.lock() = core.metrics(&reads);
        }
    }

    fn execute(&self, effect: Effect) {
        match effect {
            Effect::Fire(key) => {
                let inbox = Arc::clone(self.inboxes.of(&key.entity));
                // The limit on timers in flight bounds their wait and the number of these tasks.
                let wait = match Priority::of_timer(&key) {
                    Priority::Background(units) => self.budget.reserve(units, Duration::MAX),
                    Priority::Interactive | Priority::Exempt => None,
                };
                match wait.filter(|wait| !wait.is_zero()) {
                    None => inbox.push(Input::Timer(key)),
                    Some(wait) => drop(tokio::spawn(async move {
                        tokio::time::sleep(wait).await;
                        inbox.push(Input::Timer(key));
                    })),
                }
            }
            Effect::Time => self.submit(SystemOp::Time, |_| Event::TimeDone),
            Effect::Purge { before_ms } => self.submit(SystemOp::PurgeRequests { before_ms }, |answer| {
                Event::PurgeDone(matches!(answer, Answer::Done { .. }))
            }),
            Effect::Marker => self
                .submit(SystemOp::Marker, |answer| Event::MarkerDone(matches!(answer, Answer::Done { .. }))),
        }
    }

    fn submit(&self, op: SystemOp, then: fn(Answer) -> Event) {
        let answer = self.system_client.submit(op);
        let events = self.feed.events.clone();
        tokio::spawn(async move {
            let answer = answer.await.unwrap_or_else(|_| Answer::Unknown("NODE_CLOSED".into()));
            // The queue is closed only at shutdown.
            let _closed = events.send(then(answer));
        });
    }
}
