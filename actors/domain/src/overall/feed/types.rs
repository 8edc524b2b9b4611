//! The commands, events and state of a feed.

use crate::{
    command::{begins, rows},
    exchange::{BodyRef, Content},
    level,
    method::Method,
    since::Since,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};
use uuid::Uuid;

pub use crate::feed_source::Source;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// True if the feed is enabled. While it is disabled, the cursor does not advance.
    pub on: bool,
    pub channel: String,
    /// The request kind of the feed's messages in the channel.
    pub kind: String,
    /// The kinds of case requests that reach no authority, and so are not reported as facts.
    pub except: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    Configure {
        settings: Settings,
        /// The journal index after which the feed starts, if this enables it for the first time.
        from: u64,
    },
    /// Submits a batch. Issued by the leader.
    Take(Box<Batch>),
}

// Both count as new work and can wait, because the journal retains the events.
rows! { Command {
    Self::Configure { .. } => begins(&[Method::InstallModule]).since(level::STATE),
    Self::Take(_) => begins(&[]).since(level::STATE),
} }

/// The messages produced from a range of the journal.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Batch {
    /// The cursor that the batch starts from. The batch is ignored if the feed's cursor differs.
    pub after: u64,
    pub through: u64,
    pub items: Vec<Item>,
    /// The new states of the visits that changed. `None` means the visit has ended. The facts that were withheld
    /// because of a revocation are recorded here too, as `unsent/<fact id>`, until their case is archived.
    pub visits: BTreeMap<String, Option<Visit>>,
    /// The numbers of the waiting messages whose steps were revoked. The batch is ignored if one has gone out since.
    #[serde(with = "Since::<9>")]
    pub withdrawn: Vec<u64>,
}

/// A new feed message with its body.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Item {
    /// The ordering key. Messages with the same key are delivered in order.
    pub key: String,
    /// The case whose personal data the message contains. Empty if it contains none.
    pub case: String,
    /// A description for operators, without personal data.
    pub subject: String,
    /// The time of the reported event.
    pub at_ms: i64,
    pub body: Content,
}

/// A feed message that has not been delivered or given up yet. Its body is stored under its number.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Held {
    /// The message's number, from 1. Its id in the channel is `<feed>-<number>`.
    pub number: u64,
    pub key: String,
    pub case: String,
    pub subject: String,
    pub at_ms: i64,
    pub body: BodyRef,
    /// True if the message is at the channel.
    pub out: bool,
}

/// The reporting state of a visitor in the hall, with the id of the last fact reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Visit {
    pub last: Uuid,
    /// True if the visitor is being served.
    pub received: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    Configured {
        settings: Settings,
        from: u64,
    },
    Taken {
        through: u64,
        held: Vec<Arc<Held>>,
        visits: BTreeMap<String, Option<Visit>>,
    },
    Sent {
        numbers: Vec<u64>,
    },
    /// The channel refused a message or let it expire. The feed pauses and then sends it again.
    Returned {
        number: u64,
        reason: String,
    },
    Rested,
    /// A message left the feed. `given_up` holds the reason if the external system rejected it or a person
    /// discarded it.
    Ended {
        number: u64,
        given_up: Option<String>,
    },
    /// Answer bodies were queued for deletion, each as (channel, number).
    Spent {
        bodies: Vec<(String, u64)>,
    },
    /// The channels were asked to delete the queued bodies.
    Swept,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    None,
    Taken(bool),
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    /// The settings, or `None` if the feed was never enabled.
    pub settings: Option<Settings>,
    /// The journal index at which the feed started. Nothing up to it was reported.
    pub from: u64,
    /// The journal index up to which all entries after `from` have been processed.
    pub cursor: u64,
    /// The last message number assigned.
    pub last: u64,
    pub held: u32,
    /// The event time of the oldest message held.
    pub oldest_ms: Option<i64>,
    pub delivered: u64,
    pub given_up: u64,
    pub resting: bool,
    /// The answer bodies queued for deletion, as (channel, number). There are fewer than 64.
    pub spent: Vec<(String, u64)>,
}

/// A part of a feed, named `held:<number>` with twenty digits, `visit:<office>/<day>/<ticket>`,
/// `visit:<office>/<day>/<ticket>/<type of fact>`, `visit:unsent/<fact id>` or `visit:rule/<name>`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Held(Arc<Held>),
    Visit(Visit),
}
