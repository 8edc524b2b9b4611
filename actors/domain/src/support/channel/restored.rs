//! Asks an external system again after a restore, recovery or promotion. The former cluster may have sent a message, and
//! may have acknowledged its answer, which the external system then never delivers again.
//!
//! Every message of the backlog is therefore marked as doubted and dispatched again. Only the connector knows whether a
//! request may be repeated: it either sends the request under a new external id or makes it a dead letter. The old id
//! stays known, so an answer that was not lost still ends the message.
//!
//! Invariant: each generation of the cluster reviews a channel once, however many nodes ask for it.

use super::{Channel, Event, MessageState, Move, Reply, Review, turn::Turn, types::SWEEP_MAX};
use crate::entity::{Context, Decision, Refusal};

/// The sequence of a finished review.
const FINISHED: u64 = u64::MAX;

impl Channel {
    /// Marks the next batch of the backlog. The reply says how many messages are left.
    pub(super) fn ask_again(&self, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        let mut turn = Turn::begin(self, context)?;
        let (generation, review) = (context.fence.generation, self.root.review);
        let mut sequence = if review.generation == generation { review.sequence } else { 0 };
        if sequence == FINISHED {
            return Ok(turn.finish(Reply::Moved { count: 0, left: 0 }));
        }
        // A system that answers at once repeats its answer when the message is delivered again.
        let answers_later = self.root.poller.is_some()
            || !self.pasts.by_number.is_empty()
            || !self.index.by_external_id.is_empty();
        let backlog = self.messages.range(sequence + 1..).map(|(_, message)| message);
        let mut rest = backlog
            .filter(|message| answers_later && !matches!(message.state, MessageState::Dead { .. }))
            .peekable();
        let mut count = 0;
        while let Some(message) = rest.next_if(|message| count < SWEEP_MAX && turn.has_room_for(message)) {
            (sequence, count) = (message.sequence, count + 1);
            let mut doubted = message.as_ref().clone();
            doubted.outside.doubted = true;
            if matches!(doubted.state, MessageState::Out { .. } | MessageState::Awaiting { .. }) {
                doubted.state = MessageState::Ready;
                if turn.ends_instead(&doubted) {
                    continue;
                }
            }
            turn.put(doubted, Move::Doubted);
        }
        let left = rest.count();
        turn.events.push(Event::Reviewed(Review {
            generation,
            sequence: if left == 0 { FINISHED } else { sequence },
        }));
        let number = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
        Ok(turn.finish(Reply::Moved { count: number(count), left: number(left) }))
    }
}
