//! A form that an officer has typed but not yet submitted. Each is an entity `draft/<office>:<name>`, where
//! the name is a digest of the name that the web pages use. Apart from [`is_finished`], only the pages interpret the text.
//!
//! The drafts without an office are shared by those who edit services.
//!
//! Invariants:
//!
//! - The text is stored as a body and never appears in an event, since it holds personal data that may never
//!   become part of a case.
//! - A draft has at most one text.
//! - The text is deleted after [`RETENTION_DAYS`] without a change.

mod replay;

use crate::{
    access,
    command::{completes, rows},
    entity::{
        BodyWrite, Context, Decision, Entity, EventMeta, Input, Kind, PartName, Refusal, Row, TimerChange,
    },
    erasure,
    exchange::{BODY_BYTES_MAX, BodyRef, Content, sha256},
    ids::request_time_ms,
    level,
    method::Method,
    refusal::{BODY_TOO_LARGE, DRAFT_CHANGED, QUOTA_EXCEEDED, TIMER_UNKNOWN, refuse},
    replay::{Precondition, Replay, SyncedEntry},
    rows as keys,
    since::Since,
    time::DAY_MS,
};
use serde::{Deserialize, Serialize};

/// How long an unchanged draft is retained. Its officer may be ill or on leave when the visitor returns with
/// a missing document.
pub const RETENTION_DAYS: i64 = 30;
/// The maximum size of a draft without an office, which holds a service with its application form.
pub const SERVICE_BYTES_MAX: usize = 3 * BODY_BYTES_MAX;
/// The number of drafts, and their total size in bytes, that one person may have in offices.
pub const OFFICE_QUOTA: (usize, u64) = (500, 8 << 20);
/// The same limits for the drafts of services, which an import creates by the hundred.
pub const SERVICE_QUOTA: (usize, u64) = (5_000, 128 << 20);
/// The maximum size of a text for which [`is_finished`] holds: a revision and a case's id, with their names.
pub const FINISHED_BYTES_MAX: u64 = 67;
const TIMER: &str = "old";

/// Returns a draft's id: the office code, which is needed for access checks, and a digest of the name, which
/// may be in any alphabet.
pub fn draft_id(office: &str, name: &str) -> String {
    let digest: String = sha256(name.as_bytes())[..16].iter().map(|byte| format!("{byte:02x}")).collect();
    format!("{office}:{digest}")
}

/// Returns true if a text is what a finished or parked reception leaves behind: `base=<revision>&case=<id>`, by which the pages
/// recognise a repeated form, or an empty list of scans. It counts towards no quota.
pub fn is_finished(text: &[u8]) -> bool {
    let marker = str::from_utf8(text).ok().and_then(|text| text.strip_prefix("base=")?.split_once("&case="));
    let is_marker = marker.is_some_and(|(base, case)| base.parse::<u64>().is_ok() && !case.contains('&'));
    text.is_empty() || is_marker && text.len() as u64 <= FINISHED_BYTES_MAX
}

/// Refuses a text of `size` bytes for a draft of `office` if it does not fit into its author's quota. `others` holds
/// the sizes of the other unfinished drafts that the author changed last.
pub fn expect_quota(office: &str, others: &[u64], size: u64) -> Result<(), Refusal> {
    let (count, bytes) = if office.is_empty() { SERVICE_QUOTA } else { OFFICE_QUOTA };
    if others.len() >= count {
        return Err(refuse(QUOTA_EXCEEDED).with("drafts", format!("at most {count} for one person")));
    }
    if others.iter().sum::<u64>() + size > bytes {
        return Err(refuse(QUOTA_EXCEEDED).with("drafts", format!("at most {bytes} bytes for one person")));
    }
    Ok(())
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Draft {
    id: Box<str>,
    root: Root,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    /// The number of changes to the draft, including removals.
    pub revision: u64,
    pub text: Option<BodyRef>,
    pub changed_ms: i64,
    /// The directory id of the person who last changed the draft.
    pub changed_by: String,
    /// True once the draft counts towards its author's quota, which it does from its first change in strict mode.
    #[serde(with = "Since::<9>")]
    pub counted: bool,
    /// True while the draft is in the index of unfinished work.
    #[serde(with = "Since::<11>")]
    pub open: bool,
    /// How long before `changed_ms` the last change was requested. A network can hold a save back until later ones have been
    /// made offline.
    #[serde(with = "Since::<12>")]
    pub delay_ms: i64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    Put {
        text: Content,
        /// The expected current revision, or 0 to skip that check.
        revision: u64,
    },
    Remove,
    /// Removes the text, because it is about a person whose case is erased.
    Erase(Box<erasure::Order>),
}

// These are allowed while new work is blocked, because typed text is work in progress.
rows! { Command {
    Self::Put { .. } => completes(&[Method::PutDraft]).since(level::NUMBERS),
    Self::Remove => completes(&[Method::RemoveDraft]).since(level::NUMBERS),
    Self::Erase(_) => erasure::SPEC,
} }

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    Put {
        text: BodyRef,
    },
    Removed,
    /// The draft counts towards its author's quota from now on.
    Counted,
    /// The draft enters or leaves the index of unfinished work.
    Open(bool),
    /// The change of this commit was requested so many milliseconds earlier.
    Delayed(i64),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    None,
    Revision(u64),
}

/// A draft has no parts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {}

impl Draft {
    pub fn head(&self) -> &Root {
        &self.root
    }

    fn office(&self) -> &str {
        self.id.split_once(':').map_or("", |(office, _)| office)
    }

    fn removed(&self, reply: Reply) -> Decision<Self> {
        let events = if self.root.text.is_some() { vec![Event::Removed] } else { Vec::new() };
        let timers = vec![TimerChange::Clear { name: TIMER.to_owned() }];
        Decision {
            timers: if events.is_empty() { Vec::new() } else { timers },
            events,
            reply,
            sends: Vec::new(),
        }
    }
}

/// Returns the event that records how late the request of this decision has arrived.
fn delayed(context: &Context<'_>) -> Option<Event> {
    let delay_ms = context.now_ms - request_time_ms(context.request_id)?;
    (delay_ms > 0 && level::allows(context.level, level::DRAFT_DELAYS)).then_some(Event::Delayed(delay_ms))
}

impl Entity for Draft {
    const KIND: Kind = Kind::Draft;
    type Command = Command;
    type Event = Event;
    type Reply = Reply;
    type Root = Root;
    type Part = Part;

    fn empty(id: &str) -> Self {
        Self { id: id.into(), root: Root::default() }
    }

    fn exists(&self) -> bool {
        self.root.revision != 0
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        let most = if self.office().is_empty() { SERVICE_BYTES_MAX } else { BODY_BYTES_MAX };
        match command {
            Command::Put { text, .. } if text.0.len() > most => {
                Err(refuse(BODY_TOO_LARGE).with("text", format!("at most {most} bytes")))
            }
            Command::Put { revision, .. } if *revision != 0 && *revision != self.root.revision => {
                Err(refuse(DRAFT_CHANGED).with("revision", self.root.revision.to_string()))
            }
            Command::Put { text, .. } => {
                let revision = self.root.revision + 1;
                let mut events = vec![Event::Put { text: BodyRef::of(context.this, revision, text) }];
                events
                    .extend((context.directory.is_strict() && !self.root.counted).then_some(Event::Counted));
                let open = level::allows(context.level, level::LEDGERS) && !is_finished(&text.0);
                events.extend((open != self.root.open).then_some(Event::Open(open)));
                events.extend(delayed(context));
                Ok(Decision {
                    events,
                    reply: Reply::Revision(revision),
                    sends: Vec::new(),
                    timers: vec![TimerChange::Set {
                        name: TIMER.to_owned(),
                        due_ms: context.now_ms + RETENTION_DAYS * DAY_MS,
                    }],
                })
            }
            Command::Remove => {
                let mut decision = self.removed(Reply::None);
                decision.events.extend(self.root.text.as_ref().and_then(|_| delayed(context)));
                Ok(decision)
            }
            Command::Erase(_) => Ok(self.removed(Reply::None)),
        }
    }

    fn fire(&self, timer: &str, _context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        if timer != TIMER {
            return Err(refuse(TIMER_UNKNOWN).with("timer", timer));
        }
        Ok(Decision { timers: Vec::new(), ..self.removed(Reply::None) })
    }

    fn evolve(&mut self, event: &Event, meta: &EventMeta) {
        let text = match event {
            Event::Put { text } => Some(text.clone()),
            Event::Removed => None,
            Event::Open(open) => {
                self.root.open = *open;
                return;
            }
            Event::Delayed(delay_ms) => {
                self.root.delay_ms = *delay_ms;
                return;
            }
            Event::Counted => {
                self.root.counted = true;
                return;
            }
        };
        self.root = Root {
            revision: self.root.revision + 1,
            open: self.root.open && text.is_some(),
            text,
            counted: self.root.counted,
            changed_ms: meta.time_ms,
            changed_by: meta.origin.principal.id.clone(),
            delay_ms: 0,
        };
    }

    fn level(event: &Event) -> u32 {
        match event {
            Event::Put { .. } | Event::Removed => level::NUMBERS,
            Event::Counted => level::ACCESS,
            Event::Open(_) => level::LEDGERS,
            Event::Delayed(_) => level::DRAFT_DELAYS,
        }
    }

    fn root(&self) -> Root {
        self.root.clone()
    }

    fn load(id: &str, root: Root, _parts: Vec<(PartName, Part)>) -> Self {
        Self { id: id.into(), root }
    }

    fn rows(&self, _part: Option<&str>) -> Vec<Row> {
        let text = self.root.text.iter().filter(|_| self.root.counted);
        text.map(|text| keys::draft_by_author(&self.root.changed_by, u64::from(text.bytes)))
            .chain(self.root.open.then(keys::draft_open))
            .collect()
    }

    fn body_writes<'a>(&self, input: &Input<'a, Self>, events: &[Event]) -> Vec<BodyWrite<'a>> {
        if events.is_empty() {
            return Vec::new();
        }
        let old = self.root.text.as_ref().map(|text| BodyWrite { number: text.number, body: None });
        let new = match input {
            Input::Command(Command::Put { text, .. }) => {
                Some(BodyWrite { number: self.root.revision + 1, body: Some(&text.0) })
            }
            _ => None,
        };
        old.into_iter().chain(new).collect()
    }

    fn precondition(&self, _command: Option<&Command>) -> Precondition {
        self.precondition_of()
    }

    fn replay(&self, synced: &SyncedEntry<'_>, context: &Context<'_>) -> Result<Replay<Self>, Refusal> {
        self.replay_entry(synced, context)
    }

    fn no_reply() -> Reply {
        Reply::None
    }

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        if let Command::Erase(order) = command {
            return order.authorise(context);
        }
        if self.office().is_empty() {
            return access::service_editor(context).and_then(|()| context.require_level(level::SERVICES));
        }
        access::officer_of(context, self.office())
    }
}
