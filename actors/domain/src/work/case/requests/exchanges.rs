//! A case's records of its traffic with channels (R-I1, R-I2, R-C11): request groups, their requests, and
//! inbound messages.
//!
//! A request group is one or more outbound requests to channels, defined by the service's process
//! (`crate::catalogue::GroupSpec`). Each is an interagency request that is counted, recorded and blocks the case
//! just like a manual one. An [`Exchange`] with the same number records what was sent and received.

use crate::{
    case::{InteragencyRequest, Lifecycle, Numbered, Part, StepRecord, get, part_name, put},
    catalogue::{SendOrder, Wait},
    entity::PartName,
    exchange::{BodyRef, InboundMessage, Outcome},
    file::FileId,
    since::Since,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

pub use crate::exchange::RequestBody;

/// The maximum number of inbound messages per case. Further ones are parked at their channel for a person to
/// handle.
pub const INBOUND_MAX: u32 = 200;

/// A group of outbound requests made for a case, and its status.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestGroup {
    /// The group's number within the case, from 1.
    pub number: u32,
    /// The group's code in the service's process.
    pub code: String,
    pub wait: Wait,
    pub order: SendOrder,
    pub blocking: bool,
    /// The numbers of the group's requests, in order.
    pub requests: Vec<u32>,
    pub asked_ms: i64,
    pub state: GroupState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum GroupState {
    Open,
    /// The group has received the successful answers that it requires.
    Satisfied {
        at_ms: i64,
    },
    Failed {
        at_ms: i64,
    },
}

impl GroupState {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Satisfied { .. } => "satisfied",
            Self::Failed { .. } => "failed",
        }
    }
}

/// The channel traffic of the interagency request with the same number.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exchange {
    pub number: u32,
    /// Our message id, as seen by the external system.
    pub id: String,
    /// The number of the request group that it belongs to.
    pub asking: u32,
    pub channel: String,
    pub kind: String,
    pub key: String,
    /// The body that was sent. The case stores it under the exchange's number.
    pub body: BodyRef,
    pub blocking: bool,
    /// How long after sending an answer is still useful. If `None`, the channel's setting applies.
    pub span_ms: Option<i64>,
    pub state: ExchangeState,
    /// The latest progress report.
    pub progress: String,
    /// The body of the answer, which the channel stores.
    pub answer: Option<BodyRef>,
    /// Other bodies that channels exchanged on behalf of this request.
    pub others: Vec<BodyRef>,
    /// True once the retention year is over (R-I2). The bodies are deleted, but their hashes remain.
    pub forgotten: bool,
    /// The files that the bodies refer to. They are held until the bodies are deleted.
    #[serde(with = "Since::<7>")]
    pub files: Vec<FileId>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExchangeState {
    /// The request waits for the earlier requests of its group.
    Planned,
    Sent {
        at_ms: i64,
    },
    Closed {
        at_ms: i64,
        outcome: Outcome,
    },
}

impl ExchangeState {
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Planned => "planned",
            Self::Sent { .. } => "sent",
            Self::Closed { outcome, .. } => outcome.name(),
        }
    }
}

/// An inbound message that a channel delivered to the case.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CaseInbound {
    /// The message's number within the case, from 1.
    pub number: u32,
    pub channel: String,
    pub letter: InboundMessage,
    pub taken_ms: i64,
    /// True once the body has been deleted after the retention year, as in [`Exchange::forgotten`].
    pub forgotten: bool,
}

/// The atomic change that a new request group or an answer makes to a case.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ExchangeUpdate {
    pub asking: Option<Arc<RequestGroup>>,
    pub exchanges: Vec<Arc<Exchange>>,
    pub requests: Vec<Arc<InteragencyRequest>>,
    pub records: Vec<Arc<StepRecord>>,
    /// The new life cycle state, or `None` if it is unchanged.
    pub life: Option<Lifecycle>,
}

impl ExchangeUpdate {
    pub(crate) fn touched(&self) -> Vec<PartName> {
        let asking = self.asking.iter().map(|asking| part_name("asking", asking.number));
        let exchanges = self.exchanges.iter().map(|exchange| part_name("exchange", exchange.number));
        let requests = self.requests.iter().map(|request| part_name("request", request.number));
        let records = self.records.iter().map(|record| part_name("step", record.number));
        let is_for_result =
            self.asking.as_ref().is_some_and(|group| group.code == super::kinds::RESULT_GROUP);
        let officer = (self.life.is_some() || is_for_result).then(|| part_name("officer", 1));
        asking.chain(exchanges).chain(requests).chain(records).chain(officer).collect()
    }
}

/// A case's request groups, exchanges and inbound messages. Most cases have none.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Traffic {
    pub groups: Numbered<RequestGroup>,
    pub exchanges: Numbered<Exchange>,
    pub inbound: Numbered<CaseInbound>,
}

impl Traffic {
    pub fn put_group(&mut self, asking: &Arc<RequestGroup>) {
        put(&mut self.groups, asking.number, Arc::clone(asking));
    }

    pub fn put_exchange(&mut self, exchange: &Arc<Exchange>) {
        put(&mut self.exchanges, exchange.number, Arc::clone(exchange));
    }

    pub fn put_inbound(&mut self, letter: &Arc<CaseInbound>) {
        put(&mut self.inbound, letter.number, Arc::clone(letter));
    }

    pub fn part(&self, kind: &str, number: u32) -> Option<Part> {
        match kind {
            "asking" => get(&self.groups, number).cloned().map(Part::Asking),
            "exchange" => get(&self.exchanges, number).cloned().map(Part::Exchange),
            "letter" => get(&self.inbound, number).cloned().map(Part::Letter),
            _ => None,
        }
    }
}
