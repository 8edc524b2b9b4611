//! The messages between a person's request and that person's records.

use crate::{
    entity::{EntityRef, Send},
    message::{Message, MessageRole},
};
use serde::{Deserialize, Serialize};

/// A message between a person's request and that person's records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum PrivacyMessage {
    Block,
    Unblock,
    WithdrawConsent,
    /// Record → request: answers each of the other messages.
    Noted,
    /// Request → case: the member with this id has withdrawn their consent.
    WithdrawConsentOf(u32),
    /// Case → transfer register: the signed sheets must stay (`true`), or no longer must. It is not answered.
    Keep(bool),
}

impl PrivacyMessage {
    pub const fn role(self) -> MessageRole {
        match self {
            Self::Block | Self::Unblock | Self::WithdrawConsent | Self::WithdrawConsentOf(_) => {
                MessageRole::Request
            }
            Self::Keep(_) | Self::Noted => MessageRole::Answer,
        }
    }

    pub const fn name(self) -> &'static str {
        match self {
            Self::Block => "block",
            Self::Unblock => "unblock",
            Self::WithdrawConsentOf(_) | Self::WithdrawConsent => "withdraw-consent",
            Self::Keep(_) => "keep-sheets",
            Self::Noted => "restriction-noted",
        }
    }

    pub(crate) fn to(self, target: &EntityRef) -> Send {
        Send { target: target.clone(), message: Message::Privacy(self) }
    }
}
