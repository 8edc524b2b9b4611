//! A SMEV queue, which redelivers messages until they are acknowledged.

use crate::smev::message::Message;
use std::collections::{BTreeSet, HashMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

#[derive(Default)]
pub struct Queue {
    waiting: VecDeque<Arc<Message>>,
    unacked: HashMap<String, (Arc<Message>, Instant)>,
    /// Delivered messages, ordered by the start of their redelivery timer. Entries of messages acknowledged
    /// since are skipped.
    timers: BTreeSet<(Instant, String)>,
}

impl Queue {
    pub fn push(&mut self, message: Arc<Message>) {
        self.waiting.push_back(message);
    }

    /// Delivers the oldest message that `wanted` accepts. Timed-out messages are first requeued at the end,
    /// so that an unreadable one does not block the others.
    pub fn take(&mut self, again_after: Duration, wanted: impl Fn(&Message) -> bool) -> Option<Arc<Message>> {
        while let Some((since, id)) = self.timers.first() {
            let still_out = self.unacked.get(id).is_some_and(|(_, latest)| latest == since);
            if still_out && Instant::now() < *since + again_after {
                break;
            }
            if still_out {
                self.waiting.extend(self.unacked.remove(id).map(|(message, _)| message));
            }
            self.timers.pop_first();
        }
        let place = self.waiting.iter().position(|message| wanted(message))?;
        let message = self.waiting.remove(place)?;
        let since = Instant::now() + message.ack_grace();
        self.timers.insert((since, message.id.clone()));
        self.unacked.insert(message.id.clone(), (message.clone(), since));
        Some(message)
    }

    /// Removes a delivered message. Returns `None` if it is not awaiting acknowledgement.
    pub fn acknowledge(&mut self, id: &str) -> Option<Arc<Message>> {
        self.unacked.remove(id).map(|(message, _)| message)
    }

    pub fn waiting(&self) -> usize {
        self.waiting.len()
    }

    pub fn unacked(&self) -> usize {
        self.unacked.len()
    }
}
