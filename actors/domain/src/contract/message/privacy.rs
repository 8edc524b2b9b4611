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
}

impl PrivacyMessage {
    pub const fn role(self) -> MessageRole {
        match self {
            Self::Block | Self::Unblock | Self::WithdrawConsent => MessageRole::Request,
            Self::Noted => MessageRole::Answer,
        }
    }

    pub const fn name(self) -> &'static str {
        match self {
            Self::Block => "block",
            Self::Unblock => "unblock",
            Self::WithdrawConsent => "withdraw-consent",
            Self::Noted => "restriction-noted",
        }
    }

    pub(crate) fn to(self, target: &EntityRef) -> Send {
        Send { target: target.clone(), message: Message::Privacy(self) }
    }
}
