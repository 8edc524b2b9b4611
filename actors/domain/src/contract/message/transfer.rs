//! The messages between a transfer register and its cases.

use crate::entity::{Origin, Refusal};
use serde::{Deserialize, Serialize};

/// The kind of items that a transfer register delivers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum Purpose {
    /// The document sets of accepted cases. A result or a refusal comes back for each.
    #[default]
    Sets,
    /// Results that nobody collected. Nothing comes back.
    Unclaimed,
    /// The paper of cases that go to another office, which checks each one off.
    Office,
}

/// The result or refusal that the authority returned for a case.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuthorityResponse {
    /// The authority's reason for refusing, or `None` if it returned a result.
    pub refusal: Option<String>,
    /// The number and date of the result or refusal. May be empty.
    pub reference: String,
    /// If true, the case is made ready for hand-out at once.
    pub ready: bool,
}

/// A case's status on a transfer register. The case decides it, and the register stores the latest report.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LineStatus {
    /// The case is not on the register: it is not added yet, was declined, or was removed.
    Off,
    Listed,
    /// The case is with the authority, or on its way to another office.
    Out,
    ResultBack,
    RefusalBack,
    /// The documents came back for a case that was withdrawn in the meantime, for correction, or
    /// undelivered.
    PapersBack,
    /// The unclaimed result was returned to the authority.
    Returned,
    /// The case is on the signed sheet, but did not record the handover because its state changed at the same
    /// moment.
    Astray,
    /// The other office has received the paper.
    Delivered,
}

impl LineStatus {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Off => "off",
            Self::Listed => "listed",
            Self::Out => "out",
            Self::ResultBack => "result-back",
            Self::RefusalBack => "refusal-back",
            Self::PapersBack => "papers-back",
            Self::Returned => "returned",
            Self::Astray => "astray",
            Self::Delivered => "delivered",
        }
    }

    /// Returns true if the register still holds the case, which then cannot go on another one.
    pub const fn holds(self) -> bool {
        matches!(self, Self::Listed | Self::Out)
    }
}

/// An order from a transfer register to a case. Answered by a [`Report`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    /// The officer in whose name the case takes the ordered steps.
    pub by: Origin,
    pub what: OrderKind,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum OrderKind {
    List { number: String, authority: String, purpose: Purpose, reason: String },
    Unlist,
    HandOver,
    CheckOff(AuthorityResponse),
}

/// A case's report of its current status to a transfer register.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// True if the report answers an order. Otherwise it results from a step that somebody took on the case.
    pub answers: bool,
    pub stands: LineStatus,
    /// The refusal, if the case declined the order.
    pub declined: Option<Refusal>,
}
