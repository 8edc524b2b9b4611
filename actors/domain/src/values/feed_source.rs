//! The names of the feeds to state systems.

use crate::{ids::EntityRef, kind::Kind};
use serde::Deserialize;

/// Identifies one of the feeds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Source {
    /// The statuses of applications, for the state portal (R-I9).
    Statuses,
    /// The events in halls and cases, for the monitoring of service centres (R-I12).
    Facts,
}

impl Source {
    pub const ALL: [Self; 2] = [Self::Statuses, Self::Facts];

    /// Returns the feed's name, which is also its entity id.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Statuses => "statuses",
            Self::Facts => "facts",
        }
    }

    pub fn entity(self) -> EntityRef {
        EntityRef { kind: Kind::Feed, id: self.name().to_owned() }
    }

    /// Returns true if the feed reads the events of this entity kind.
    pub const fn follows(self, kind: Kind) -> bool {
        matches!((self, kind), (_, Kind::Case) | (Self::Facts, Kind::Queue))
    }
}
