//! The restrictions on one record: a legal hold, blocking during a dispute, and a withdrawn consent.
//!
//! A hold and a block both suspend the retention term. A block belongs to the request that began it, so that
//! closing one person's request does not end another's block.

use super::expect_line;
use crate::{
    command::{CommandSpec, completes},
    entity::{Context, Decision, Entity, EntityRef, Principal, Refusal, Row, decision_of, unexpected},
    level,
    message::Message,
    method::Method,
    refusal::{HOLD_ABSENT, HOLD_PRESENT, QUOTA_EXCEEDED, RECORD_BLOCKED, refuse},
    rows,
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

pub use crate::message::privacy::PrivacyMessage;

/// The maximum number of open requests that block one record.
const BLOCKS_MAX: usize = 64;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hold {
    pub reason: String,
    pub at_ms: i64,
    pub by: Principal,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Restrictions {
    pub hold: Option<Hold>,
    /// The ids of the requests that block the record.
    pub blocks: BTreeSet<String>,
    /// The time at which a withdrawal of consent was recorded.
    pub consent_withdrawn_ms: Option<i64>,
    /// The times of the withdrawals of a case's single members, by their ids.
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub withdrawals: BTreeMap<u32, i64>,
}

/// A command that places or releases a legal hold.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HoldChange {
    pub reason: String,
    pub release: bool,
}

impl HoldChange {
    /// The specification of every `Hold` command. A court's order must be followed even while new work is blocked.
    pub const SPEC: CommandSpec = completes(&[Method::PutHold]).since(level::LIFE_CYCLE);
}

/// An event that changes a record's restrictions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Restriction {
    Held(Hold),
    Released { reason: String },
    Blocked { request: String },
    Unblocked { request: String },
    ConsentWithdrawn { at_ms: i64 },
    ConsentWithdrawnBy { member: u32, at_ms: i64 },
}

impl Restrictions {
    pub const NONE: Self = Self {
        hold: None,
        blocks: BTreeSet::new(),
        consent_withdrawn_ms: None,
        withdrawals: BTreeMap::new(),
    };

    pub fn is_blocked(&self) -> bool {
        !self.blocks.is_empty()
    }

    /// Returns true if the retention term must not erase the record.
    pub fn suspends_term(&self) -> bool {
        self.hold.is_some() || self.is_blocked()
    }

    pub fn expect_unblocked(&self) -> Result<(), Refusal> {
        if self.is_blocked() { Err(refuse(RECORD_BLOCKED)) } else { Ok(()) }
    }

    /// Returns the record's row in the index of held and blocked records.
    pub(crate) fn row(&self) -> Option<Row> {
        self.suspends_term().then(rows::restricted)
    }

    pub(crate) fn decide(&self, change: &HoldChange, context: &Context<'_>) -> Result<Restriction, Refusal> {
        expect_line("reason", "Основание", &change.reason)?;
        let reason = change.reason.clone();
        match (&self.hold, change.release) {
            (None, true) => Err(refuse(HOLD_ABSENT)),
            (Some(_), true) => Ok(Restriction::Released { reason }),
            // Replacing the hold would lose the first reason, and its release would end both.
            (Some(_), false) => Err(refuse(HOLD_PRESENT)),
            (None, false) => Ok(Restriction::Held(Hold {
                reason,
                at_ms: context.now_ms,
                by: context.origin.principal.clone(),
            })),
        }
    }

    /// Decides a message from a person's request. `event` wraps the change into the record's own event.
    pub(crate) fn receive<E: Entity>(
        &self,
        (source, message): (&EntityRef, PrivacyMessage),
        now_ms: i64,
        event: impl FnOnce(Restriction) -> E::Event,
    ) -> Result<Decision<E>, Refusal> {
        let (request, blocked) = (source.id.clone(), self.blocks.contains(&source.id));
        let change = match message {
            PrivacyMessage::Block if !blocked && self.blocks.len() >= BLOCKS_MAX => {
                return Err(refuse(QUOTA_EXCEEDED).with("blocks", format!("at most {BLOCKS_MAX}")));
            }
            PrivacyMessage::Block => (!blocked).then_some(Restriction::Blocked { request }),
            PrivacyMessage::Unblock => blocked.then_some(Restriction::Unblocked { request }),
            PrivacyMessage::WithdrawConsent => Some(Restriction::ConsentWithdrawn { at_ms: now_ms }),
            PrivacyMessage::WithdrawConsentOf(member) => {
                Some(Restriction::ConsentWithdrawnBy { member, at_ms: now_ms })
            }
            PrivacyMessage::Keep(_) | PrivacyMessage::Noted => {
                return Err(unexpected(source, &Message::Privacy(message)));
            }
        };
        let decision = decision_of(change.map(event).into_iter().collect(), E::no_reply());
        Ok(Decision { sends: vec![PrivacyMessage::Noted.to(source)], ..decision })
    }

    pub(crate) fn apply(&mut self, change: &Restriction) {
        match change {
            Restriction::Held(hold) => self.hold = Some(hold.clone()),
            Restriction::Released { .. } => self.hold = None,
            Restriction::Blocked { request } => {
                self.blocks.insert(request.clone());
            }
            Restriction::Unblocked { request } => {
                self.blocks.remove(request);
            }
            Restriction::ConsentWithdrawnBy { member, at_ms } => {
                self.withdrawals.insert(*member, *at_ms);
            }
            Restriction::ConsentWithdrawn { at_ms } => self.consent_withdrawn_ms = Some(*at_ms),
        }
    }

    /// Returns when anybody last withdrew their consent.
    pub fn last_withdrawal_ms(&self) -> Option<i64> {
        self.withdrawals.values().copied().chain(self.consent_withdrawn_ms).max()
    }
}
