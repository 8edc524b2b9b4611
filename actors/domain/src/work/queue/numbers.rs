//! Assigns case numbers from the office's current block (`crate::number`). A case asks for one when it is
//! opened. The queue asks the directory for the next block as soon as the current one is used up.
//!
//! Invariants:
//!
//! - Each number is assigned once. The rest of a block from another series, e.g. after a restore, is never
//!   assigned.
//! - While cases are waiting, a block has been requested.

use super::{Event, Queue, Reply, builder::Builder};
use crate::{
    directory,
    entity::{Decision, EntityRef, Kind, Refusal, Send},
    message::Message,
    number::CaseNumber,
    refusal::{MESSAGE_UNEXPECTED, WORK_LIMIT, refuse},
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum number of cases waiting for a block. It bounds the root, which every commit writes. A block
/// arrives within milliseconds, and a refused case asks again on its next step.
pub const WAITING_MAX: usize = 64;

/// An office's remaining case numbers, and the cases waiting for one.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Numbers {
    pub series: u64,
    /// The next position to assign within the series. The block ends before `end`.
    pub next: u64,
    pub end: u64,
    /// True while a request to the directory for a block is outstanding.
    pub asked: bool,
    /// The ids of the cases waiting for a number.
    pub waiting: Vec<String>,
}

impl Queue {
    /// Handles a case's request for a number.
    pub(super) fn number_wanted(&self, case: &str, draft: &mut Builder<'_>) -> Result<(), Refusal> {
        let mut numbers = self.numbers().clone();
        if !numbers.waiting.iter().any(|waiting| waiting == case) {
            if numbers.waiting.len() >= WAITING_MAX {
                return Err(refuse(WORK_LIMIT).with("waiting", format!("at most {WAITING_MAX}")));
            }
            numbers.waiting.push(case.to_owned());
        }
        assign(numbers, draft);
        Ok(())
    }

    /// Handles the directory's answer to a request for a block.
    pub(super) fn take_block(
        &self,
        source: &EntityRef,
        message: &Message,
        mut draft: Builder<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut numbers = self.numbers().clone();
        match message {
            Message::BlockGiven { series, from, to } => {
                (numbers.series, numbers.next, numbers.end) = (*series, *from, *to);
                numbers.asked = false;
                assign(numbers, &mut draft);
            }
            // No blocks are left, so the cases continue without a number.
            Message::Refused { reason, .. } => {
                numbers.asked = false;
                for case in numbers.waiting.drain(..) {
                    let of = Box::new(Message::NumberWanted);
                    draft.sends.push(to_case(case, Message::Refused { reason: reason.clone(), of }));
                }
                draft.events.push(Event::NumbersChanged(Arc::new(numbers)));
            }
            other => {
                return Err(refuse(MESSAGE_UNEXPECTED)
                    .with("message", other.name())
                    .with("source", source.to_string()));
            }
        }
        Ok(draft.done(Reply::None))
    }
}

fn to_case(id: String, message: Message) -> Send {
    Send { target: EntityRef { kind: Kind::Case, id }, message }
}

/// Assigns numbers to waiting cases while the block lasts, and requests another when it is used up.
fn assign(mut numbers: Numbers, draft: &mut Builder<'_>) {
    if numbers.series != draft.at.context.fence.generation {
        numbers.next = numbers.end;
    }
    let mut waiting = std::mem::take(&mut numbers.waiting).into_iter();
    while numbers.next < numbers.end {
        let Some(case) = waiting.next() else { break };
        let number =
            CaseNumber::of(numbers.series, numbers.next).expect("the directory gives places of a series");
        draft.sends.push(to_case(case, Message::NumberGiven { number }));
        numbers.next += 1;
    }
    numbers.waiting = waiting.collect();
    if numbers.next >= numbers.end && !numbers.asked {
        numbers.asked = true;
        let target = EntityRef { kind: Kind::Directory, id: directory::ENTITY_ID.to_owned() };
        draft.sends.push(Send { target, message: Message::BlockWanted });
    }
    draft.events.push(Event::NumbersChanged(Arc::new(numbers)));
}
