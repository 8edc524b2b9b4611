//! The leader's virtual gate for commands. The [`Gate`] is production code; only the waiting is simulated. The door of the API
//! and the budget of background work are not simulated.

use super::{Map, Process, shards::Handle};
use crate::{core::Core, queue::SimEvent};
use okno_runtime::{
    admission::{self, CallerId, Entry, Gate, Ticket},
    budget::Priority,
    call::{Answer, Cause},
    shard::Input,
    work::Work,
};
use std::{sync::Arc, time::Duration};

/// A command on its way to its shard.
struct Command {
    work: Arc<Work>,
    attempt: u32,
    handle: Handle,
    caller: CallerId,
}

/// What a command holds from its admission until its shard answers.
#[derive(Debug)]
pub struct Place {
    caller: CallerId,
    began: Duration,
    applied: u64,
}

pub(super) struct Admission {
    gate: Gate<Command>,
    /// The caller of each call that has begun to wait, until its patience ends.
    waiting: Map<Ticket, CallerId>,
}

impl Admission {
    pub fn new(settings: admission::Settings) -> Self {
        Self { gate: Gate::new(settings), waiting: Map::new() }
    }

    pub fn in_flight(&self) -> usize {
        self.gate.all_in_flight()
    }
}

impl Process {
    fn elapsed(&self, w: &Core) -> Duration {
        Duration::from_millis(self.now_ms(w))
    }

    /// Passes a command to its shard, now or after a wait, or answers that the leader is overloaded.
    pub(super) fn admit(&mut self, w: &mut Core, work: Arc<Work>, attempt: u32, handle: Handle) {
        let (caller, now) = (CallerId::of(&work, Priority::of(&work)), self.elapsed(w));
        let left = Duration::from_millis(work.expires_ms().unwrap_or(u64::MAX)).saturating_sub(now);
        let mut command = Some(Command { work, attempt, handle, caller });
        let entry = self.admission.gate.enter(caller, now, || command.take().expect("it is taken once"));
        match (entry, command) {
            (Entry::Admitted, Some(command)) => self.submit_admitted(w, command),
            (Entry::Refused, Some(command)) => {
                self.answered(w, command.handle, Answer::NotApplied(Cause::Overloaded))
            }
            (Entry::Waiting(ticket), _) => {
                self.admission.waiting.insert(ticket, caller);
                let until = now + caller.class.wait_within(left);
                self.at_mono(w, okno_cluster::limits::ms(until), SimEvent::Patience(ticket));
            }
            (_, None) => unreachable!("only a waiting command is taken"),
        }
    }

    /// Refuses a command that still waits. Returns false if it has been admitted.
    pub(super) fn end_patience(&mut self, w: &mut Core, ticket: Ticket) -> bool {
        let now = self.elapsed(w);
        let caller = self.admission.waiting.remove(&ticket);
        let Some(command) = caller.and_then(|caller| self.admission.gate.expire(caller, ticket, now)) else {
            return false;
        };
        self.answered(w, command.handle, Answer::NotApplied(Cause::Overloaded));
        self.admit_waiting(w);
        true
    }

    /// Frees the place of a command that its shard has answered.
    pub(super) fn free_place(&mut self, w: &mut Core, place: &Place, answer: &Answer) {
        let now = self.elapsed(w);
        self.admission.gate.leave(place.caller);
        if admission::shows_delay(answer, place.applied, now - place.began) {
            self.admission.gate.on_command(place.began, now, self.courier.core.metrics().backlog());
        }
        self.admit_waiting(w);
    }

    fn admit_waiting(&mut self, w: &mut Core) {
        while let Some(command) = self.admission.gate.admit_next() {
            self.submit_admitted(w, command);
        }
    }

    fn submit_admitted(&mut self, w: &mut Core, Command { work, attempt, handle, caller }: Command) {
        let place = Place { caller, began: self.elapsed(w), applied: self.reader.applied().0 };
        let (shard, handle) = (self.shard_for(work.entity()), Handle::Admitted(Box::new((handle, place))));
        self.input(w, shard, Input::Call { work, attempt, handle });
    }
}
