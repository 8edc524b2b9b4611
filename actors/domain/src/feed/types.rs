//! What a feed is told, and what it keeps.

use crate::{
    command::{KEEPERS, NODE, begins, rows},
    entity::{EntityRef, Kind},
    exchange::{BodyRef, Content},
    level,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};
use uuid::Uuid;

/// The feeds that there are.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Source {
    /// How applications stand, for the portal (R-I9).
    Statuses,
    /// What happens in halls and cases, for the monitoring of centres (R-I12).
    Facts,
}

impl Source {
    pub const ALL: [Self; 2] = [Self::Statuses, Self::Facts];

    /// Also its entity's id.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Statuses => "statuses",
            Self::Facts => "facts",
        }
    }

    pub fn entity(self) -> EntityRef {
        EntityRef { kind: Kind::Feed, id: self.name().to_owned() }
    }

    /// Do the events of such entities concern it?
    pub const fn follows(self, kind: Kind) -> bool {
        matches!((self, kind), (_, Kind::Case) | (Self::Facts, Kind::Queue))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// While it is off, the cursor stands.
    pub on: bool,
    pub channel: String,
    /// Of its messages in the channel.
    pub kind: String,
    /// Kinds of a case's requests that reach no authority, and so are no facts.
    pub except: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    Configure {
        settings: Settings,
        /// If this switches it on for the first time, it tells what comes after this index of the journal.
        from: u64,
    },
    /// Given by the leader.
    Take(Box<Batch>),
}

// Both can wait: the journal keeps what happened.
rows! { Command {
    Self::Configure { .. } => begins(&["/okno.v1.ChannelService/InstallModule"], KEEPERS).since(level::STATE),
    Self::Take(_) => begins(&[], NODE).since(level::STATE),
} }

/// What a stretch of the journal comes to.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Batch {
    /// The feed's cursor. With another one the batch is not taken.
    pub after: u64,
    pub through: u64,
    pub items: Vec<Item>,
    /// Visits as they stand after it; `None`: over.
    pub visits: BTreeMap<String, Option<Visit>>,
}

/// A message as it is made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Item {
    /// Those with one key keep their order.
    pub key: String,
    /// The case whose personal data it holds; empty: it holds none.
    pub case: String,
    /// For operators; without personal data.
    pub subject: String,
    /// When it happened.
    pub at_ms: i64,
    pub body: Content,
}

/// A message that has not ended. Its body lies beside the state, under its number.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Held {
    /// From 1. Its id in the channel is `<feed>-<number>`.
    pub number: u64,
    pub key: String,
    pub case: String,
    pub subject: String,
    pub at_ms: i64,
    pub body: BodyRef,
    /// It is at the channel.
    pub out: bool,
}

/// What was last told of a visitor who is in the hall.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Visit {
    pub last: Uuid,
    /// A reception has begun and not ended.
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
    /// The channel has refused it or let it expire: the feed rests, and sends it again.
    Returned {
        number: u64,
        reason: String,
    },
    Rested,
    /// With a reason: the other side has rejected it, or a person has discarded it.
    Ended {
        number: u64,
        given_up: Option<String>,
    },
    /// Bodies that channels may forget, by channel and number.
    Spent {
        bodies: Vec<(String, u64)>,
    },
    /// The channels were told so.
    Swept,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    None,
    Taken(bool),
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    /// `None`: it was never on.
    pub settings: Option<Settings>,
    /// Nothing up to this index of the journal was ever told.
    pub from: u64,
    /// Everything after `from` and up to this index was taken.
    pub cursor: u64,
    /// The last number given to a message.
    pub last: u64,
    pub held: u32,
    /// When the oldest that is held happened.
    pub oldest_ms: Option<i64>,
    pub delivered: u64,
    pub given_up: u64,
    pub resting: bool,
    /// Fewer than 64.
    pub spent: Vec<(String, u64)>,
}

/// `held:<number>` with twenty digits, and `visit:<office>/<day>/<ticket>`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Held(Arc<Held>),
    Visit(Visit),
}
