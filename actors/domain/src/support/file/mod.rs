//! The replicated metadata of a file, whose bytes are stored outside the Raft log. Each file is an entity
//! `file/<SHA-256>`.
//!
//! Invariants:
//!
//! - [`Command::Stored`] is issued only once the bytes are on the disks of a quorum, and lists those members.
//! - `references` counts the [`held`] messages not yet matched by [`released`]. Neither is ever refused.
//! - A file is removed only by a commit, at least [`RETENTION_DAYS`] after it was last stored or released, and
//!   never while it is held. An erasure that releases the last reference removes it at once.
//! - Until then, its set of readers only grows.
//! - [`Command::Moved`] is issued only once the bytes were read back from the bucket. Only then may the members drop
//!   their replicas. A new upload or the removal ends the stay in the bucket, and forgets the key.

mod reference;

pub use reference::{FileId, FileRef, Media, NAME_MAX, case_readers, held, plain_name, released, shared};

use crate::{
    command::{completes, rows},
    entity::{
        Context, Decision, Entity, EntityRef, EventMeta, Kind, PartName, Principal, Refusal, Row, Send,
        TimerChange, unexpected,
    },
    level,
    message::Message,
    refusal::{TIMER_UNKNOWN, refuse},
    rows as tables,
    secret::KeyBytes,
    since::Since,
    time::{DAY_MS, MINUTE_MS},
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// How long an unreferenced file is retained, so that a mistake can be undone or an interrupted reception
/// continued.
pub const RETENTION_DAYS: i64 = 7;
/// How long an unreferenced file is retained once offices can work offline. An office that uses a file the
/// day after its upload may sync ten days later.
pub const RETENTION_DAYS_WITH_OFFICES: i64 = 14;
/// How long a program's new upload of a held file delays the file's erasure. A program attaches an upload at once,
/// or never if it only repeats a request.
const PROGRAM_ATTACHES_MS: i64 = 5 * MINUTE_MS;
const TIMER: &str = "unheld";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct File {
    root: Root,
    readers: BTreeSet<Reader>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    /// The file's metadata, or `None` if it was never stored or has been removed.
    pub kept: Option<FileInfo>,
    /// When the file was last stored or removed, or 0 if neither has happened.
    pub changed_ms: i64,
    pub references: u64,
    /// When the file will be removed. `None` if it is held or already removed.
    pub until_ms: Option<i64>,
    /// The reader for whom the file was last uploaded.
    pub brought_by: Option<Reader>,
    /// The metadata of a removed file. A hold that arrives too late, e.g. after a restore, revives it as a
    /// missing file, which nodes then report and backups can restore.
    pub removed: Option<FileInfo>,
    /// The file's place in the bucket, if it has been moved there.
    #[serde(with = "Since::<9>")]
    pub cold: Option<Cold>,
    /// True if the file was uploaded again while it was held, and the hold for that upload has not arrived.
    #[serde(with = "Since::<9>")]
    pub awaited: bool,
}

/// The object in the bucket that holds a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cold {
    /// The part of the object's name that follows the file's id.
    pub name: String,
    /// The random key that encrypts only this object.
    pub key: KeyBytes,
}

/// The metadata that a node determined when the upload finished.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileInfo {
    /// The size in bytes.
    pub size: u64,
    pub media: Media,
    pub pages: u32,
    /// The cluster members that had the file on disk before the commit.
    pub holders: Vec<u64>,
}

/// A party that may read a file.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Reader {
    /// The officers of an office, or those who read a case ([`case_readers`]).
    Office(String),
    /// A portal or connector, identified by the kind and id of its certificate.
    System(String, String),
}

impl Reader {
    pub fn system(principal: &Principal) -> Self {
        Self::System(principal.kind.clone(), principal.id.clone())
    }

    /// Returns the id of the case, if this reader stands for whoever reads a case.
    pub fn case(&self) -> Option<&str> {
        let Self::Office(office) = self else { return None };
        office.strip_prefix(reference::CASE_READERS)
    }

    /// Returns the reader's name, as used for the file's parts and in index rows.
    pub fn part(&self) -> PartName {
        match self {
            Self::Office(office) => format!("office:{office}"),
            Self::System(kind, id) => format!("system:{kind}/{id}"),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Records that a file was stored. For an existing file, it restarts the retention period.
    Stored { facts: FileInfo, reader: Reader },
    /// Records that the file is in the bucket. It does nothing unless the file is still as it was stored at
    /// `stored_ms`, because the object may have been deleted otherwise.
    Moved { cold: Cold, stored_ms: i64 },
    /// Removes a file that only the draft of an erased person names. It does nothing to a held file.
    Erase(Box<crate::erasure::Order>),
}

// This is allowed while new work is blocked, because free space was checked before the upload began.
rows! { Command {
    Self::Stored { .. } => completes(&[]).since(level::DOCUMENTS),
    Self::Moved { .. } => completes(&[]).since(level::LIFE_CYCLE),
        Self::Erase(_) => crate::erasure::SPEC.since(level::LEDGERS),
} }

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    Stored {
        facts: FileInfo,
        reader: Reader,
        until_ms: Option<i64>,
    },
    Held {
        reader: Reader,
    },
    Released {
        until_ms: Option<i64>,
    },
    Removed {
        readers: Vec<Reader>,
    },
    /// The file was removed by an erasure, so a late hold must not revive it.
    Erased,
    Moved {
        cold: Cold,
    },
    /// The file was uploaded again while it was held, so another hold may follow.
    Awaited,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    None,
}

impl File {
    pub fn head(&self) -> &Root {
        &self.root
    }

    /// Returns true if the file is stored, and nothing refers to it.
    pub fn is_unheld(&self) -> bool {
        self.root.kept.is_some() && self.root.references == 0
    }

    /// Returns the time until which a hold for the last upload may arrive.
    fn awaited_until_ms(&self) -> i64 {
        let wait_ms = match self.root.brought_by {
            Some(Reader::System(..)) => PROGRAM_ATTACHES_MS,
            _ => RETENTION_DAYS_WITH_OFFICES * DAY_MS,
        };
        self.root.changed_ms + wait_ms
    }

    pub fn readers(&self) -> impl Iterator<Item = &Reader> {
        self.readers.iter()
    }

    /// Returns a reference to the file under a display name, or `None` if the file is not stored.
    pub fn named(&self, id: FileId, name: &str) -> Option<FileRef> {
        let FileInfo { size, media, pages, .. } = self.root.kept.as_ref()?;
        Some(FileRef { id, size: *size, media: *media, pages: *pages, name: plain_name(name) })
    }
}

fn decision(event: Event, until_ms: Option<i64>, sends: Vec<Send>) -> Decision<File> {
    let name = TIMER.to_owned();
    let timer = match until_ms {
        Some(due_ms) => TimerChange::Set { name, due_ms },
        None => TimerChange::Clear { name },
    };
    Decision { events: vec![event], reply: Reply::None, sends, timers: vec![timer] }
}

/// Returns the time at which to remove the file: the end of a retention period that starts now. Returns
/// `None` if anything still refers to the file.
fn until(references: u64, context: &Context<'_>) -> Option<i64> {
    let days = if level::allows(context.level, level::OFFICES) {
        RETENTION_DAYS_WITH_OFFICES
    } else {
        RETENTION_DAYS
    };
    (references == 0).then_some(context.now_ms + days * DAY_MS)
}

impl Entity for File {
    const KIND: Kind = Kind::File;
    type Command = Command;
    type Event = Event;
    type Reply = Reply;
    type Root = Root;
    type Part = Reader;

    fn empty(_id: &str) -> Self {
        Self { root: Root::default(), readers: BTreeSet::new() }
    }

    fn exists(&self) -> bool {
        self.root != Root::default()
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        let (mut facts, reader) = match command.clone() {
            Command::Stored { facts, reader } => (facts, reader),
            Command::Erase(_) if self.is_unheld() => {
                let mut removed = decision(
                    Event::Removed { readers: self.readers.iter().cloned().collect() },
                    None,
                    Vec::new(),
                );
                removed.events.push(Event::Erased);
                return Ok(removed);
            }
            Command::Erase(_) => {
                return Ok(Decision {
                    events: Vec::new(),
                    reply: Reply::None,
                    sends: Vec::new(),
                    timers: Vec::new(),
                });
            }
            Command::Moved { cold, stored_ms } => {
                let root = &self.root;
                let is_current = root.kept.is_some() && root.cold.is_none() && root.changed_ms == stored_ms;
                let events = is_current.then_some(Event::Moved { cold }).into_iter().collect();
                return Ok(Decision { events, reply: Reply::None, sends: Vec::new(), timers: Vec::new() });
            }
        };
        // A form that a node rendered retains its HTML type even if somebody later uploads the same bytes.
        // A TIFF retains its page count, because earlier releases counted thumbnails and cases refer to pages by number.
        let is_settled = |kept: &&FileInfo| {
            kept.media == Media::Html || (kept.media == Media::Tiff && facts.media == Media::Tiff)
        };
        if let Some(kept) = self.root.kept.as_ref().filter(is_settled) {
            (facts.media, facts.pages) = (kept.media, kept.pages);
        }
        let until_ms = until(self.root.references, context);
        let mut stored = decision(Event::Stored { facts, reader, until_ms }, until_ms, Vec::new());
        if context.level >= level::LIFE_CYCLE && self.root.kept.is_some() && self.root.references > 0 {
            stored.events.push(Event::Awaited);
        }
        Ok(stored)
    }

    fn receive(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let noted = vec![Send { target: source.clone(), message: Message::FileNoted }];
        match message {
            Message::FileHeld { office } => {
                Ok(decision(Event::Held { reader: Reader::Office(office.clone()) }, None, noted))
            }
            // Another case may be about to hold the same bytes, so the file waits for that.
            Message::FileErased if self.root.awaited && context.now_ms < self.awaited_until_ms() => {
                let until_ms = (self.root.references <= 1).then(|| self.awaited_until_ms());
                Ok(decision(Event::Released { until_ms }, until_ms, Vec::new()))
            }
            Message::FileErased => {
                let mut released = decision(Event::Released { until_ms: None }, None, Vec::new());
                if self.root.references <= 1 {
                    let readers = self.readers.iter().cloned().collect();
                    released.events.extend([Event::Removed { readers }, Event::Erased]);
                }
                Ok(released)
            }
            Message::FileReleased => {
                let until_ms = until(self.root.references.saturating_sub(1), context);
                Ok(decision(Event::Released { until_ms }, until_ms, noted))
            }
            _ => Err(unexpected(source, message)),
        }
    }

    fn fire(&self, timer: &str, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        if timer != TIMER {
            return Err(refuse(TIMER_UNKNOWN).with("timer", timer));
        }
        let over = self.root.until_ms.is_some_and(|until_ms| until_ms <= context.now_ms);
        let removed = over.then(|| Event::Removed { readers: self.readers.iter().cloned().collect() });
        let events = removed.into_iter().collect();
        Ok(Decision { events, reply: Reply::None, sends: Vec::new(), timers: Vec::new() })
    }

    fn evolve(&mut self, event: &Event, meta: &EventMeta) {
        let root = &mut self.root;
        match event {
            Event::Stored { facts, reader, until_ms } => {
                (root.kept, root.changed_ms, root.until_ms) = (Some(facts.clone()), meta.time_ms, *until_ms);
                (root.brought_by, root.removed, root.cold) = (Some(reader.clone()), None, None);
                self.readers.insert(reader.clone());
            }
            Event::Held { reader } => {
                (root.references, root.until_ms, root.awaited) = (root.references + 1, None, false);
                if let Some(facts) = root.removed.take() {
                    (root.kept, root.changed_ms) = (Some(facts), meta.time_ms);
                    root.brought_by = Some(reader.clone());
                }
                self.readers.insert(reader.clone());
            }
            Event::Released { until_ms } => {
                (root.references, root.until_ms) = (root.references.saturating_sub(1), *until_ms);
            }
            Event::Moved { cold } => root.cold = Some(cold.clone()),
            Event::Awaited => root.awaited = true,
            Event::Erased => root.removed = None,
            Event::Removed { .. } => {
                *root = Root { changed_ms: meta.time_ms, removed: root.kept.take(), ..Root::default() };
                self.readers.clear();
            }
        }
    }

    fn touched(event: &Event) -> Vec<PartName> {
        match event {
            Event::Stored { reader, .. } | Event::Held { reader } => vec![reader.part()],
            Event::Released { .. } | Event::Erased | Event::Awaited | Event::Moved { .. } => Vec::new(),
            Event::Removed { readers } => readers.iter().map(Reader::part).collect(),
        }
    }

    fn level(event: &Event) -> u32 {
        match event {
            Event::Stored { facts, .. } => facts.media.level(),
            Event::Erased | Event::Awaited | Event::Moved { .. } => level::LIFE_CYCLE,
            _ => level::DOCUMENTS,
        }
    }

    fn root(&self) -> Root {
        self.root.clone()
    }

    fn part(&self, name: &str) -> Option<Reader> {
        self.readers.iter().find(|reader| reader.part() == name).cloned()
    }

    fn load(_id: &str, root: Root, parts: Vec<(PartName, Reader)>) -> Self {
        Self { root, readers: parts.into_iter().map(|(_, reader)| reader).collect() }
    }

    fn rows(&self, part: Option<&str>) -> Vec<Row> {
        let Root { kept: Some(facts), brought_by: Some(by), changed_ms, .. } = &self.root else {
            return Vec::new();
        };
        match part {
            None => vec![
                if self.root.cold.is_some() { tables::file_cold() } else { tables::file_stored(*changed_ms) },
                tables::file_by_id(),
                tables::file_uploaded(&by.part(), *changed_ms, facts.size),
            ],
            Some(_) => Vec::new(),
        }
    }

    fn no_reply() -> Reply {
        Reply::None
    }

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        if let Command::Erase(order) = command { order.authorise(context) } else { Ok(()) }
    }
}
