//! The connector notes and stored state for an external system that answers asynchronously through a queue.
//! The decisions are in `deferred`.

use super::{NewInbound, Token};
use crate::{
    exchange::{BodyRef, Content},
    file::FileId,
    since::Since,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// The maximum number of external ids retained per message: its first and its most recent ones.
pub const IDS_MAX: usize = 4;
/// The number of answers per message that are remembered to detect duplicates.
pub const ANSWERS_MAX: usize = 16;
/// The number of ended messages whose external ids are remembered, about a busy day's worth. An answer to an
/// older one is parked.
pub const PASTS_MAX: usize = 100_000;
/// The maximum duration of a polling lease.
pub const POLL_MAX_MS: u32 = 3_600_000;

/// A connector's report or query about an asynchronous exchange.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Note {
    /// The message is about to be sent with this external id and body.
    Leaves {
        id: String,
        token: Token,
        outside_id: String,
        body: Content,
        file: Option<FileId>,
    },
    /// Looks up the message with this external id, and whether this answer to it is a duplicate.
    Find {
        outside_id: String,
        answer_id: String,
    },
    Answer(AsyncAnswer),
    /// Submits an inbound message. A reason code in `parked` parks it. If `settled` is set and it names no
    /// case, it needs no person's attention.
    Letter {
        letter: NewInbound,
        files: Vec<FileId>,
        parked: String,
        settled: bool,
    },
    /// Acquires the exclusive lease to poll an external queue for `for_ms`, or releases it if that is 0.
    Poll {
        queue: String,
        holder: String,
        for_ms: u32,
    },
    /// Removes a parked inbound message that has passed a later check. The connector has already submitted
    /// its bytes again, as an answer or as another inbound message.
    Recovered {
        letter: u64,
    },
}

impl Note {
    /// Returns the body that the note submits, if any.
    pub fn body(&self) -> Option<&Content> {
        match self {
            Self::Leaves { body, .. } => Some(body),
            Self::Answer(answer) => answer.body.as_ref(),
            Self::Letter { letter, .. } => Some(&letter.body),
            Self::Find { .. } | Self::Poll { .. } | Self::Recovered { .. } => None,
        }
    }

    /// Returns the files that the note refers to.
    pub fn files(&self) -> &[FileId] {
        match self {
            Self::Leaves { file, .. } => file.as_slice(),
            Self::Answer(AsyncAnswer { files, .. }) | Self::Letter { files, .. } => files,
            Self::Find { .. } | Self::Poll { .. } | Self::Recovered { .. } => &[],
        }
    }
}

/// An external system's asynchronous answer to a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AsyncAnswer {
    /// The external id of the message being answered.
    pub outside_id: String,
    /// The answer's own id, used to detect duplicates.
    pub answer_id: String,
    pub effect: Effect,
    pub text: String,
    pub body: Option<Content>,
    pub files: Vec<FileId>,
}

/// The effect of an answer on its message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Effect {
    Complete,
    Reject,
    Progress,
    /// Counts as a failed attempt and retires the external id.
    Again,
    /// Makes the message a dead letter and retires the external id.
    Bury,
}

/// A connector's report that a message cannot be sent now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Postponed {
    pub reason: String,
    /// The minimum delay before the next attempt. With 0, only the back-off applies.
    pub retry_after_ms: u64,
    pub body: Option<Content>,
    /// If true, the message's external id is retired and the next attempt needs a new one.
    pub anew: bool,
    /// If true, a person must intervene, so the message becomes a dead letter.
    pub dead: bool,
}

/// The result of one note.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct NoteResult {
    /// The reason code if the note was refused, or empty if it was accepted.
    pub reason: String,
    pub duplicate: bool,
    /// The id of the message that has the external id. Empty if there is none.
    pub id: String,
    pub kind: String,
    /// True if that message had already ended. If there is none: true if the answer is an inbound message
    /// that was dropped.
    pub ended: bool,
}

/// A message's state in an asynchronous exchange with the external system.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ExternalState {
    /// The message's external ids, oldest first, at most [`IDS_MAX`].
    pub ids: Vec<String>,
    /// The body sent under the latest external id. `None` if that id is retired or there is none.
    pub left: Option<BodyRef>,
    /// The files that the message's bodies refer to, which the channel holds.
    pub files: Vec<FileId>,
    /// The SHA-256 prefixes of the ids of the answers received, at most [`ANSWERS_MAX`].
    pub heard: Vec<u64>,
    /// The number of consecutive times the message was postponed.
    pub postponed: u32,
    /// True if the cluster from which this one was restored may have sent the message and consumed its answer. A new
    /// external id or a redrive clears it.
    #[serde(with = "Since::<9>")]
    pub doubted: bool,
}

/// How far the backlog was marked as doubted after a restore.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Review {
    /// The generation of the restored cluster, or 0 if there was none.
    pub generation: u64,
    /// The sequence of the last marked message, or `u64::MAX` once all are marked.
    pub sequence: u64,
}

impl ExternalState {
    /// Returns the external id to use when resending, unless it is retired.
    pub fn current(&self) -> Option<&str> {
        self.left.as_ref().and(self.ids.last()).map(String::as_str)
    }

    /// Returns an upper bound on this state's size in a commit, including remembering it at the end and
    /// releasing its files.
    pub(super) fn weight(&self) -> usize {
        if self.ids.is_empty() {
            return 0;
        }
        let ids: usize = self.ids.iter().map(|id| id.len() + 8).sum();
        400 + 2 * (ids + 8 * self.heard.len()) + self.files.len() * super::turn::FILE_BYTES
    }
}

/// The record of an ended message, retained to recognise late or duplicate answers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndedMessage {
    /// The record's number, assigned in the order in which messages ended.
    pub number: u64,
    pub id: String,
    pub case: String,
    pub kind: String,
    pub ids: Vec<String>,
    pub heard: Vec<u64>,
    pub ended_ms: i64,
}

/// The holder of the exclusive lease to poll an external queue.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Poller {
    pub queue: String,
    pub connector: String,
    pub holder: String,
    pub until_ms: i64,
}

/// The remembered records of ended messages.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct EndedMessages {
    pub by_number: BTreeMap<u64, Arc<EndedMessage>>,
    pub by_external_id: BTreeMap<String, u64>,
}

impl EndedMessages {
    pub fn put(&mut self, past: &Arc<EndedMessage>, forgotten: &[u64]) {
        for old in forgotten.iter().filter_map(|number| self.by_number.remove(number)) {
            for id in &old.ids {
                self.by_external_id.remove(id);
            }
        }
        self.by_external_id.extend(past.ids.iter().map(|id| (id.clone(), past.number)));
        self.by_number.insert(past.number, Arc::clone(past));
    }
}

/// The changes that the current decision has made to the asynchronous exchange state.
#[derive(Default)]
pub(super) struct Recent {
    /// The newly assigned external ids, with their messages' sequences.
    pub by_external_id: BTreeMap<String, u64>,
    pub pasts: Vec<Arc<EndedMessage>>,
    /// The number of records of ended messages that this decision has evicted, oldest first.
    pub forgotten: usize,
    /// The new inbound messages' numbers and SHA-256 digests, keyed by external id.
    pub inbound: BTreeMap<String, (u64, [u8; 32])>,
    pub poller: Option<Option<Poller>>,
    /// The numbers of the parked inbound messages that this decision has removed.
    pub recovered: Vec<u64>,
}
