//! The messages between cases, register entries, complaints and the registers that number them.

use crate::{
    entity::{EntityRef, Kind, Send},
    level,
    message::{Message, MessageRole},
};
use serde::{Deserialize, Serialize};

/// The data of a case that fills a column when its result arrives. Applicant data is that of the first
/// applicant, or of the person they represent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum Source {
    /// The column is filled by hand only.
    #[default]
    Hand,
    Service,
    Office,
    ResultDate,
    /// The number and date of the result, as entered.
    ResultReference,
    ResultNote,
    CaseNumber,
    ApplicantName,
    ApplicantInn,
    ApplicantSnils,
    ApplicantAddress,
}

impl Source {
    /// Returns true if the source may contain personal data. That includes a note, which is free text.
    pub const fn is_personal(self) -> bool {
        !matches!(self, Self::Hand | Self::Service | Self::Office | Self::ResultDate | Self::ResultReference)
    }

    pub(crate) fn personal(self) -> Option<Self> {
        self.is_personal().then_some(self)
    }
}

/// The value of one column of a register entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Value {
    pub column: String,
    pub text: String,
    /// The personal data that the column was filled from when the value was written, if any.
    pub personal: Option<Source>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct NewEntry {
    /// The office whose officers maintain the entry. Empty if it was created with an administrator's
    /// certificate.
    pub office: String,
    /// The id of the case whose result the entry records. Empty if it was entered by hand.
    pub case: String,
    pub values: Vec<Value>,
}

/// A message between cases, register entries, complaints and the counters that number them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RegisterMessage {
    /// Case → entry: creates the entry for the case's result. Answered by [`RegisterMessage::Entered`].
    Enter(Box<NewEntry>),
    /// Entry → case: the entry was created or changed.
    Entered,
    /// Entry or complaint → counter: requests the next number. Answered by [`RegisterMessage::PlaceGiven`].
    PlaceWanted,
    /// Counter → requester: the number assigned to it.
    PlaceGiven { number: u64 },
    /// Case → entry: the result was revoked. Answered by [`RegisterMessage::Entered`].
    Revoke,
    /// Case → entry: these columns have new values, which may be empty. Answered by [`RegisterMessage::Entered`].
    Correct(Vec<Value>),
}

impl RegisterMessage {
    pub const fn role(&self) -> MessageRole {
        match self {
            Self::Enter(_) | Self::Revoke | Self::Correct(_) | Self::PlaceWanted => MessageRole::Request,
            Self::Entered | Self::PlaceGiven { .. } => MessageRole::Answer,
        }
    }

    pub const fn name(&self) -> &'static str {
        match self {
            Self::Enter(_) => "enter",
            Self::Entered => "entered",
            Self::Revoke => "revoke-entry",
            Self::Correct(_) => "correct-entry",
            Self::PlaceWanted => "place-wanted",
            Self::PlaceGiven { .. } => "place-given",
        }
    }

    pub const fn level(&self) -> u32 {
        if matches!(self, Self::Revoke | Self::Correct(_)) { level::SERVICES } else { level::DOCUMENTS }
    }

    pub(crate) fn to(self, target: EntityRef) -> Send {
        Send { target, message: Message::Register(self) }
    }
}

/// Returns the message that asks a counter for its next number.
pub(crate) fn number_wanted(counter: String) -> Send {
    RegisterMessage::PlaceWanted.to(EntityRef { kind: Kind::Register, id: counter })
}
