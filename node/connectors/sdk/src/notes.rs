//! Notes to a channel (`Connectors.NoteMessages`), from many tasks in few calls: whatever waits goes into the next one.

use crate::message::BODY_BYTES_MAX;
use okno_client::{
    Class, Client,
    v1::{self, message_note::Said},
};
use std::collections::VecDeque;
use tokio::sync::{mpsc, oneshot};

/// Notes of one call, and bytes of their bodies.
const ITEMS_MAX: usize = 64;
const CALL_BYTES_MAX: usize = 3 * BODY_BYTES_MAX;
/// Notes that wait; whoever has another waits with it.
const WAITING_MAX: usize = 256;

/// Why a note does not count, or may not: a reason code.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Unnoted(pub String);

type Outcome = Result<v1::NoteResult, Unnoted>;
type Waiting = (Said, oneshot::Sender<Outcome>);

/// A way to say notes. The task behind it ends with the last clone.
#[derive(Debug, Clone)]
pub struct Notes(mpsc::Sender<Waiting>);

impl Notes {
    /// Needs a runtime.
    pub fn new(client: Client, channel: String) -> Self {
        let (sender, waiting) = mpsc::channel(WAITING_MAX);
        tokio::spawn(carry(client, channel, waiting));
        Self(sender)
    }

    /// `Ok`: it is committed. After an error it may be, and saying it again does no harm.
    pub async fn say(&self, note: Said) -> Outcome {
        let (told, heard) = oneshot::channel();
        let ended = || Unnoted("CONNECTOR_ENDS".into());
        self.0.send((note, told)).await.map_err(|_| ended())?;
        heard.await.map_err(|_| ended())?
    }
}

fn bytes(note: &Said) -> usize {
    match note {
        Said::Leaves(leaves) => leaves.body.len(),
        Said::Answer(came) => came.body.as_ref().map_or(0, |body| body.len()),
        Said::Letter(came) => came.body.len(),
        Said::Find(_) | Said::Poll(_) => 0,
    }
}

async fn carry(client: Client, channel: String, mut waiting: mpsc::Receiver<Waiting>) {
    let mut next = VecDeque::new();
    // So many go alone: one of them had a whole call refused.
    let mut alone = 0_usize;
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
        let count = if alone > 0 { 1 } else { fitting.count().max(1) };
        alone = alone.saturating_sub(1);
        let said: Vec<Waiting> = next.drain(..count).collect();
        let notes = said.iter().map(|(note, _)| v1::MessageNote { said: Some(note.clone()) }).collect();
        match client.call(v1::NoteMessagesRequest { meta: None, channel: channel.clone(), notes }).await {
            Ok(answer) => {
                for (place, (one, result)) in said.into_iter().zip(answer.response.results).enumerate().rev()
                {
                    match result.reason.as_str() {
                        "" => drop(one.1.send(Ok(result))),
                        // The first of a call always has room, so this ends.
                        "CALL_FULL" if place > 0 => next.push_front(one),
                        _ => drop(one.1.send(Err(Unnoted(result.reason)))),
                    }
                }
            }
            Err(error) if error.class() == Class::Refused && count > 1 => {
                alone = count;
                said.into_iter().rev().for_each(|one| next.push_front(one));
            }
            Err(error) => {
                tracing::debug!(%error, "notes were not taken");
                for (_, told) in said {
                    drop(told.send(Err(Unnoted(error.reason().to_owned()))));
                }
            }
        }
    }
}
