//! Batches notes to a channel (`Connectors.NoteMessages`) from many tasks. A note is a durable record about
//! an exchange with an asynchronous external system, such as "sent under this id" or "this answer arrived".

use crate::message::BODY_BYTES_MAX;
use okno_client::{
    Class, Client, reason,
    v1::{self, message_note::Said},
};
use std::{collections::VecDeque, time::Duration};
use tokio::sync::{mpsc, oneshot, watch};

/// Limit on the notes in one call. `CALL_BYTES_MAX` limits the total size of their bodies.
const ITEMS_MAX: usize = 64;
const CALL_BYTES_MAX: usize = 3 * BODY_BYTES_MAX;
/// Capacity of the queue of notes; senders wait when it is full.
const WAITING_MAX: usize = 256;

/// The reason code of a note that was refused or whose outcome is unknown.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Unnoted(pub String);

type Outcome = Result<v1::NoteResult, Unnoted>;
type Waiting = (Said, oneshot::Sender<Outcome>);

/// A handle for sending notes. Its background task ends when the last clone is dropped.
#[derive(Debug, Clone)]
pub struct Notes(mpsc::Sender<Waiting>, watch::Receiver<Duration>);

impl Notes {
    /// Spawns the batching task; call it within a tokio runtime.
    pub fn new(client: Client, channel: String) -> Self {
        let (sender, waiting) = mpsc::channel(WAITING_MAX);
        let (advised, interval) = watch::channel(Duration::ZERO);
        tokio::spawn(run_batches(client, channel, waiting, advised));
        Self(sender, interval)
    }

    /// Returns the interval between inbound messages that the cluster has last asked for. A connector that fetches
    /// them faster only makes them wait in batches, and causes bursts of work.
    pub fn inbound_interval(&self) -> Duration {
        *self.1.borrow()
    }

    /// Sends a note and waits until it is committed. After an error it may still have been committed;
    /// resending is harmless.
    pub async fn say(&self, note: Said) -> Outcome {
        let (reply, replied) = oneshot::channel();
        let ended = || Unnoted("CONNECTOR_ENDS".into());
        self.0.send((note, reply)).await.map_err(|_| ended())?;
        replied.await.map_err(|_| ended())?
    }
}

fn bytes(note: &Said) -> usize {
    match note {
        Said::Leaves(leaves) => leaves.body.len(),
        Said::Answer(came) => came.body.as_ref().map_or(0, |body| body.len()),
        Said::Letter(came) => came.body.len(),
        Said::Find(_) | Said::Poll(_) | Said::Recovered(_) => 0,
    }
}

async fn run_batches(
    client: Client,
    channel: String,
    mut waiting: mpsc::Receiver<Waiting>,
    advised: watch::Sender<Duration>,
) {
    let mut next = VecDeque::new();
    // The number of notes to send singly, to isolate one that made a whole call fail.
    let mut singles = 0_usize;
    loop {
        if next.is_empty() {
            let Some(first) = waiting.recv().await else { return };
            next.push_back(first);
        }
        while next.len() < ITEMS_MAX
            && let Ok(more) = waiting.try_recv()
        {
            next.push_back(more);
        }
        let mut sum = 0;
        let fitting = next.iter().take_while(|(note, _)| {
            sum += bytes(note);
            sum <= CALL_BYTES_MAX
        });
        let count = if singles > 0 { 1 } else { fitting.count().max(1) };
        singles = singles.saturating_sub(1);
        let said: Vec<Waiting> = next.drain(..count).collect();
        let notes = said.iter().map(|(note, _)| v1::MessageNote { said: Some(note.clone()) }).collect();
        match client
            .call(v1::NoteMessagesRequest { meta: None, channel: channel.clone(), notes, awaited_from: None })
            .await
        {
            Ok(answer) => {
                advised.send_replace(Duration::from_micros(answer.response.inbound_interval_us.into()));
                for (place, (one, result)) in said.into_iter().zip(answer.response.results).enumerate().rev()
                {
                    match result.reason.as_str() {
                        "" => drop(one.1.send(Ok(result))),
                        // The note did not fit in the commit, so resend it. A call's first note always fits,
                        // so resending cannot go on forever.
                        reason::CALL_FULL if place > 0 => next.push_front(one),
                        _ => drop(one.1.send(Err(Unnoted(result.reason)))),
                    }
                }
            }
            Err(error) if error.class() == Class::Refused && count > 1 => {
                singles = count;
                said.into_iter().rev().for_each(|one| next.push_front(one));
            }
            Err(error) => {
                tracing::debug!(%error, "notes were not taken");
                for (_, reply) in said {
                    drop(reply.send(Err(Unnoted(error.reason().to_owned()))));
                }
            }
        }
    }
}
