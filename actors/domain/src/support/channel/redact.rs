//! What stays of a channel's events once personal data must go.

use crate::{
    channel::{self, InboundRecord, InboundState, Outgoing},
    exchange::Outcome,
};
use std::sync::Arc;

pub(crate) fn outcome(outcome: &Outcome) -> Outcome {
    match outcome {
        Outcome::Rejected { .. } => Outcome::Rejected { reason: String::new() },
        Outcome::Discarded { .. } => Outcome::Discarded { reason: String::new() },
        // A refusal's reason is a code.
        Outcome::Answered | Outcome::Expired | Outcome::Withdrawn | Outcome::Refused { .. } => {
            outcome.clone()
        }
    }
}

pub(crate) fn outgoing(message: &Outgoing) -> Arc<Outgoing> {
    let mut message = message.clone();
    (message.key, message.subject, message.failure) = Default::default();
    for answer in message.subs.iter_mut().filter_map(|sub| sub.answer.as_mut()) {
        (answer.outcome, answer.summary) = (outcome(&answer.outcome), String::new());
    }
    Arc::new(message)
}

pub(crate) fn inbound(letter: &InboundRecord) -> Arc<InboundRecord> {
    let mut letter = letter.clone();
    (letter.about, letter.subject) = Default::default();
    if let InboundState::Dropped { reason, .. } = &mut letter.state {
        reason.clear();
    }
    Arc::new(letter)
}

pub(crate) fn channel_event(event: &channel::Event) -> channel::Event {
    use channel::Event as E;
    let mut event = event.clone();
    match &mut event {
        E::Moved { message, .. } | E::Redriven { message, .. } => *message = outgoing(message),
        E::Ended(ended) => ended.outcome = outcome(&ended.outcome),
        E::LetterMoved { letter } => *letter = inbound(letter),
        E::Configured { .. }
        | E::LettersForgotten { .. }
        | E::BodiesForgotten { .. }
        | E::Steered { .. }
        | E::Accounted(_)
        | E::Reviewed(_)
        | E::RecheckAsked
        | E::Remembered { .. }
        | E::Polled(_) => {}
    }
    event
}
