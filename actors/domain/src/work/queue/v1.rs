//! The legacy ticket format. It is frozen: always readable, but no longer written. The first release wrote it
//! until its cluster reached level [`crate::level::BASE`], so a cluster that was stopped in its first second
//! may contain it.
//!
//! Invariant: the conversion to a current ticket depends only on the legacy record, so loading and folding
//! agree.

use super::types::{Purpose, Ticket, TicketRef, TicketState};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TicketV1 {
    pub ticket: TicketRef,
    pub purpose: Purpose,
    pub service: String,
    pub category: String,
    /// True if the ticket is called before all tickets without priority (R-Q12).
    pub priority: bool,
    /// The ticket's position in the order of issue. It is never reused within the queue.
    pub sequence: u64,
    pub taken_ms: i64,
    /// The ticket's state, which is one of the first four variants.
    pub state: TicketState,
    /// The ids of the cases opened from the ticket.
    pub cases: Vec<String>,
}

impl From<&TicketV1> for Ticket {
    fn from(old: &TicketV1) -> Self {
        let called_first_ms = match &old.state {
            TicketState::Called { called_ms, .. }
            | TicketState::InService { called_ms, .. }
            | TicketState::Finished { called_ms, .. } => Some(*called_ms),
            TicketState::Waiting | TicketState::PutOff { .. } | TicketState::Closed { .. } => None,
        };
        Self {
            service: old.service.clone(),
            category: old.category.clone(),
            priority: old.priority,
            // In the legacy format, priority tickets went before all others.
            rank_ms: if old.priority { i64::MIN } else { old.taken_ms },
            state: old.state.clone(),
            calls: u8::from(called_first_ms.is_some()),
            revision: 1,
            called_first_ms,
            cases: old.cases.clone(),
            ..Self::new(old.ticket.clone(), old.purpose, old.sequence, old.taken_ms)
        }
    }
}
