//! The states of a case.

use serde::{Deserialize, Serialize};

/// A life cycle state without its data, as used by tables, indexes and callers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[repr(u8)]
pub enum State {
    Unopened = 0,
    Draft = 1,
    Accepted = 2,
    Interagency = 3,
    AtAuthority = 4,
    Suspended = 5,
    ResultReceived = 6,
    Refused = 7,
    ReadyForIssue = 8,
    Issued = 9,
    Withdrawn = 10,
    Unclaimed = 11,
    Archived = 12,
}

impl State {
    /// All states of an existing case, ordered by number.
    pub const ALL: [Self; 12] = [
        Self::Draft,
        Self::Accepted,
        Self::Interagency,
        Self::AtAuthority,
        Self::Suspended,
        Self::ResultReceived,
        Self::Refused,
        Self::ReadyForIssue,
        Self::Issued,
        Self::Withdrawn,
        Self::Unclaimed,
        Self::Archived,
    ];

    /// Returns the state's stable number, which index keys contain.
    pub const fn number(self) -> u8 {
        self as u8
    }

    pub const fn name(self) -> &'static str {
        match self {
            Self::Unopened => "unopened",
            Self::Draft => "draft",
            Self::Accepted => "accepted",
            Self::Interagency => "interagency",
            Self::AtAuthority => "at-authority",
            Self::Suspended => "suspended",
            Self::ResultReceived => "result-received",
            Self::Refused => "refused",
            Self::ReadyForIssue => "ready-for-issue",
            Self::Issued => "issued",
            Self::Withdrawn => "withdrawn",
            Self::Unclaimed => "unclaimed",
            Self::Archived => "archived",
        }
    }

    /// Returns the state's Russian label for applicants (R-C7).
    pub const fn text_ru(self) -> &'static str {
        match self {
            Self::Unopened => "нет",
            Self::Draft => "черновик",
            Self::Accepted => "принято",
            Self::Interagency => "направлены межведомственные запросы",
            Self::AtAuthority => "передано в ведомство",
            Self::Suspended => "приостановлено",
            Self::ResultReceived => "получен результат",
            Self::Refused => "отказано ведомством",
            Self::ReadyForIssue => "готово к выдаче",
            Self::Issued => "выдано",
            Self::Withdrawn => "отозвано заявителем",
            Self::Unclaimed => "не востребовано",
            Self::Archived => "в архиве",
        }
    }

    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|state| state.name() == name)
    }

    /// Returns true if the term runs in this state. Only then is the deadline indexed and watched by timers.
    pub const fn term_runs(self) -> bool {
        match self {
            Self::Accepted | Self::Interagency | Self::AtAuthority | Self::ResultReceived | Self::Refused => {
                true
            }
            Self::Unopened
            | Self::Draft
            | Self::Suspended
            | Self::ReadyForIssue
            | Self::Issued
            | Self::Withdrawn
            | Self::Unclaimed
            | Self::Archived => false,
        }
    }

    /// Returns true if documents may be added in this state.
    pub const fn takes_documents(self) -> bool {
        match self {
            Self::Draft
            | Self::Accepted
            | Self::Interagency
            | Self::AtAuthority
            | Self::Suspended
            | Self::ResultReceived
            | Self::Refused
            | Self::ReadyForIssue => true,
            Self::Unopened | Self::Issued | Self::Withdrawn | Self::Unclaimed | Self::Archived => false,
        }
    }
}
