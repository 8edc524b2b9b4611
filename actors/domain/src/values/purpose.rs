//! The purposes of a visit, and the ticket prefixes that are reserved for them.

use serde::{Deserialize, Serialize};

/// The purpose of a visit (R-Q2).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Purpose {
    Apply,
    AskStatus,
    CollectResult,
    Other,
}

impl Purpose {
    pub const ALL: [Self; 4] = [Self::Apply, Self::AskStatus, Self::CollectResult, Self::Other];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Apply => "apply",
            Self::AskStatus => "ask-status",
            Self::CollectResult => "collect-result",
            Self::Other => "other",
        }
    }

    /// Returns the prefix of a ticket without a service. All prefixes are Russian letters.
    pub const fn prefix(self) -> char {
        match self {
            Self::Apply => 'У',
            Self::AskStatus => 'С',
            Self::CollectResult => 'Р',
            Self::Other => 'П',
        }
    }

    /// The validation message for a service group that uses a purpose's prefix.
    pub const OTHER_PREFIXES: &str = "another letter than У, С, Р, П: tickets without a service have these";

    /// Returns true if the prefix is reserved for a purpose. A service may not use it, or its visitors and
    /// the purpose's would be called to each other's windows.
    pub fn has_prefix(prefix: char) -> bool {
        Self::ALL.iter().any(|purpose| purpose.prefix() == prefix)
    }
}
