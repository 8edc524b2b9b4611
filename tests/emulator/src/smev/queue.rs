//! One queue of SMEV: what is not acknowledged comes again.

use crate::smev::message::Message;
use std::collections::{BTreeSet, HashMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

#[derive(Default)]
pub struct Queue {
    waiting: VecDeque<Arc<Message>>,
    out: HashMap<String, (Arc<Message>, Instant)>,
    /// By the moment from which their time counts. An entry of what was acknowledged since is skipped.
    went: BTreeSet<(Instant, String)>,
}

impl Queue {
    pub fn push(&mut self, message: Arc<Message>) {
        self.waiting.push_back(message);
    }

    /// The oldest that is wanted. Those whose time is over go to the end first, so that one that nobody can read does not
    /// stop the others.
    pub fn take(&mut self, again_after: Duration, wanted: impl Fn(&Message) -> bool) -> Option<Arc<Message>> {
        while let Some((since, id)) = self.went.first() {
            let still_out = self.out.get(id).is_some_and(|(_, latest)| latest == since);
            if still_out && Instant::now() < *since + again_after {
                break;
            }
            if still_out {
                self.waiting.extend(self.out.remove(id).map(|(message, _)| message));
            }
            self.went.pop_first();
        }
        let place = self.waiting.iter().position(|message| wanted(message))?;
        let message = self.waiting.remove(place)?;
        let since = Instant::now() + message.patience();
        self.went.insert((since, message.id.clone()));
        self.out.insert(message.id.clone(), (message.clone(), since));
        Some(message)
    }

    /// `None`: it is not out.
    pub fn acknowledge(&mut self, id: &str) -> Option<Arc<Message>> {
        self.out.remove(id).map(|(message, _)| message)
    }

    pub fn waiting(&self) -> usize {
        self.waiting.len()
    }

    pub fn out(&self) -> usize {
        self.out.len()
    }
}
