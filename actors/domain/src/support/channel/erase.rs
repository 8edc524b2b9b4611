//! Removes what a channel holds of an erased case (ADR 0024): its messages in the backlog and its inbound messages.

use super::{
    Channel, Event, InboundState, MessageState, Move, Outgoing, Reply,
    redact::outgoing,
    turn::{FILE_BYTES, FRAME_BYTES, Turn},
};
use crate::{
    entity::{Context, Decision, Kind, Refusal},
    erasure::Notice,
    exchange::{Outcome, case_of},
};

impl Channel {
    /// Discards the case's idle messages, and withdraws those that are being worked on. Either way the requester
    /// gets an answer, and then has the bodies deleted.
    pub(super) fn erase_case(
        &self,
        notice: &Notice,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut turn = Turn::begin(self, context)?;
        for message in self.messages().filter(|message| message.case == notice.case) {
            if !turn.has_room_for(message) {
                break;
            }
            match message.state {
                MessageState::Out { .. } | MessageState::Asking => {
                    let key = message.key.clone();
                    let erased = Outgoing { withdrawn: true, key, ..Outgoing::clone(&outgoing(message)) };
                    if erased != *message {
                        let open = message.subs.iter().filter(|sub| sub.answer.is_none());
                        turn.sends.extend(open.map(|sub| notice.to(Kind::Channel, &sub.channel)));
                        turn.put(erased, Move::Withdrawn);
                    }
                }
                MessageState::Ready
                | MessageState::Delayed { .. }
                | MessageState::Dead { .. }
                | MessageState::Awaiting { .. } => {
                    turn.end(message, Outcome::Discarded { reason: "erased".to_owned() }, "", None, "");
                }
            }
        }
        let (mut numbers, mut bodies) = (Vec::new(), Vec::new());
        for letter in self.inbound() {
            match &letter.state {
                // The case deletes the body of a message that it took, and answers one that is on its way.
                InboundState::Taken { case, .. } if *case == notice.case => numbers.push(letter.number),
                InboundState::Parked { .. } | InboundState::Dropped { .. }
                    if case_of(&letter.about) == notice.case
                        && turn.expect_room(FRAME_BYTES + letter.files.len() * FILE_BYTES).is_ok() =>
                {
                    turn.spend(FRAME_BYTES);
                    turn.release(&letter.files);
                    numbers.push(letter.number);
                    bodies.push(letter.body.number);
                }
                _ => {}
            }
        }
        if !numbers.is_empty() {
            turn.events.push(Event::LettersForgotten { numbers, bodies });
        }
        Ok(turn.finish(Reply::None))
    }
}
