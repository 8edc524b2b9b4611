//! What a channel is told, and keeps, of an outside system that answers later and by a queue. The decisions are in `later`.

use super::{NewLetter, Token};
use crate::{
    exchange::{BodyRef, Content},
    file::FileId,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// Outside ids by which one message is known: its first and its newest.
pub const IDS_MAX: usize = 4;
/// Answers to one message that are known again when they are repeated.
pub const HEARD_MAX: usize = 16;
/// Ended messages whose outside ids are remembered: a busy day's. An answer to an older one is parked.
pub const PASTS_MAX: usize = 100_000;
/// The longest right to poll.
pub const POLL_MAX_MS: u32 = 3_600_000;

/// One thing that a connector says.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Note {
    /// The message is about to be sent under this id, in these bytes.
    Leaves {
        id: String,
        token: Token,
        outside_id: String,
        body: Content,
        file: Option<FileId>,
    },
    /// Which message has this id, and has this answer to it come before?
    Find {
        outside_id: String,
        answer_id: String,
    },
    Answer(Came),
    /// `parked`: a reason code, or empty. `settled`: without a case it needs no person.
    Letter {
        letter: NewLetter,
        files: Vec<FileId>,
        parked: String,
        settled: bool,
    },
    /// The right to empty a queue, for so long; 0 gives it up.
    Poll {
        queue: String,
        holder: String,
        for_ms: u32,
    },
}

impl Note {
    /// The body it brings.
    pub fn body(&self) -> Option<&Content> {
        match self {
            Self::Leaves { body, .. } => Some(body),
            Self::Answer(came) => came.body.as_ref(),
            Self::Letter { letter, .. } => Some(&letter.body),
            Self::Find { .. } | Self::Poll { .. } => None,
        }
    }

    /// The files it names.
    pub fn files(&self) -> &[FileId] {
        match self {
            Self::Leaves { file, .. } => file.as_slice(),
            Self::Answer(Came { files, .. }) | Self::Letter { files, .. } => files,
            Self::Find { .. } | Self::Poll { .. } => &[],
        }
    }
}

/// What the outside system says about a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Came {
    /// Of the message.
    pub outside_id: String,
    /// Its own: by it a repeat is known.
    pub answer_id: String,
    pub effect: Effect,
    pub text: String,
    pub body: Option<Content>,
    pub files: Vec<FileId>,
}

/// What an answer does to its message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Effect {
    Complete,
    Reject,
    Progress,
    /// A failed attempt; the outside id is spent.
    Again,
    /// A dead letter; the outside id is spent.
    Bury,
}

/// Why a message cannot leave now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Postponed {
    pub reason: String,
    /// 0: as the back-off says.
    pub retry_after_ms: u64,
    pub body: Option<Content>,
    /// Its outside id is spent.
    pub anew: bool,
    /// Only a person can help.
    pub dead: bool,
}

/// What came of a note.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Noted {
    /// A reason code; empty: it counts.
    pub reason: String,
    pub duplicate: bool,
    /// Of the message that has the outside id; empty: there is none.
    pub id: String,
    pub kind: String,
    /// That message had ended.
    pub ended: bool,
}

/// A message as the outside knows it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Outside {
    /// The oldest first; at most [`IDS_MAX`].
    pub ids: Vec<String>,
    /// What was sent under the last of them; `None`: that id is spent, or there is none.
    pub left: Option<BodyRef>,
    /// That its bodies name; the channel holds them.
    pub files: Vec<FileId>,
    /// The beginnings of the SHA-256 of the ids of its answers; at most [`HEARD_MAX`].
    pub heard: Vec<u64>,
    /// Times in a row that it was postponed.
    pub postponed: u32,
}

impl Outside {
    /// The id under which it is to be sent again.
    pub fn current(&self) -> Option<&str> {
        self.left.as_ref().and(self.ids.last()).map(String::as_str)
    }

    /// What it takes in a commit, from above: with the message, remembered at its end, and with its files let go.
    pub(super) fn weight(&self) -> usize {
        if self.ids.is_empty() {
            return 0;
        }
        let ids: usize = self.ids.iter().map(|id| id.len() + 8).sum();
        400 + 2 * (ids + 8 * self.heard.len()) + self.files.len() * super::turn::FILE_BYTES
    }
}

/// A message that has ended, as far as a late or repeated answer needs it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Past {
    /// In the order of their ends.
    pub number: u64,
    pub id: String,
    pub case: String,
    pub kind: String,
    pub ids: Vec<String>,
    pub heard: Vec<u64>,
    pub ended_ms: i64,
}

/// Who may empty an outside queue.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Poller {
    pub queue: String,
    pub connector: String,
    pub holder: String,
    pub until_ms: i64,
}

/// The ended messages that are remembered.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Pasts {
    pub by_number: BTreeMap<u64, Arc<Past>>,
    pub named: BTreeMap<String, u64>,
}

impl Pasts {
    pub fn put(&mut self, past: &Arc<Past>, forgotten: &[u64]) {
        for old in forgotten.iter().filter_map(|number| self.by_number.remove(number)) {
            for id in &old.ids {
                self.named.remove(id);
            }
        }
        self.named.extend(past.ids.iter().map(|id| (id.clone(), past.number)));
        self.by_number.insert(past.number, Arc::clone(past));
    }
}

/// What one decision has changed of all this.
#[derive(Default)]
pub(super) struct Recent {
    /// Outside ids that were given, with the sequence of their message.
    pub named: BTreeMap<String, u64>,
    pub pasts: Vec<Arc<Past>>,
    /// How many of the oldest were forgotten.
    pub forgotten: usize,
    /// Letters by their outside id: number and SHA-256.
    pub letters: BTreeMap<String, (u64, [u8; 32])>,
    pub poller: Option<Option<Poller>>,
}
