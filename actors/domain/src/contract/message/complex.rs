//! The messages between the cases of a complex request.

use crate::{
    entity::{EntityRef, Kind, Send},
    message::{Message, MessageRole},
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};

/// What a case has produced for the cases that wait for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Status {
    Pending,
    Result,
    Refused,
    /// The case was withdrawn, or erased before it had a result.
    Withdrawn,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    pub status: Status,
    /// The deadline of a pending case, and otherwise the day on which its status was reported.
    pub day: Date,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ComplexMessage {
    /// Waiting case → predecessor. It is answered by [`ComplexMessage::Progress`], at once and after every change.
    Follow,
    Progress(Progress),
}

impl ComplexMessage {
    pub const fn role(&self) -> MessageRole {
        match self {
            Self::Follow => MessageRole::Request,
            Self::Progress(_) => MessageRole::Answer,
        }
    }

    pub const fn name(&self) -> &'static str {
        match self {
            Self::Follow => "follow-case",
            Self::Progress(_) => "case-progress",
        }
    }

    pub(crate) fn to(self, case: &str) -> Send {
        Send { target: EntityRef { kind: Kind::Case, id: case.to_owned() }, message: Message::Complex(self) }
    }
}
