//! The lifecycle of activations: start, stop, failure and passivation (rules "one activation at a time" and
//! "a panic stays in its entity").

use super::{
    Effect, Input, Item, LoadedAs, PANIC_HISTORIES_MAX, PanicHistory, Phase, Resident, SWEEP_MAX, SWEEP_MS,
    Shard, ShardEnv,
};
use crate::call::{Answer, Cause};
use okno_cluster::api::Lane;
use okno_storage::commit::EntityKey;
use std::collections::VecDeque;

impl<H> Shard<H> {
    /// Handles a change of leadership term by ending every activation of the old term.
    pub(super) fn on_role(
        &mut self,
        term: Option<u64>,
        now: u64,
        env: &dyn ShardEnv,
        fx: &mut Vec<Effect<H>>,
    ) {
        if self.term == term {
            return;
        }
        self.term = term;
        let mut keys: Vec<EntityKey> = self.entities.keys().cloned().collect();
        keys.sort_unstable();
        for key in keys {
            self.leave(&key, now, env, fx);
            let Some(resident) = self.entities.get_mut(&key) else { continue };
            let mut items: VecDeque<Item<H>> = std::mem::take(&mut resident.buffer);
            items.extend(std::mem::take(&mut resident.held).into_iter().map(|held| held.item));
            for item in items {
                self.respond(item, Answer::NotApplied(Cause::NoLeader), fx);
            }
            self.try_finish(&key, now, env, fx);
        }
        self.fail_rejections(fx);
    }

    /// Starts an activation for a resident that has none.
    pub(super) fn activate(&mut self, key: &EntityKey, term: u64, now: u64, fx: &mut Vec<Effect<H>>) {
        let Some(resident) = self.entities.get_mut(key) else { return };
        let activation = self.next_activation;
        self.next_activation += 1;
        let buffer = std::mem::take(&mut resident.buffer);
        *resident = Resident { buffer, ..Resident::new(activation, term, now) };
        self.activations.insert(activation, key.clone());
        self.metrics.activations += 1;
        fx.push(Effect::Load { activation, entity: key.clone(), term });
    }

    pub(super) fn on_loaded(
        &mut self,
        activation: u64,
        result: LoadedAs,
        now: u64,
        env: &dyn ShardEnv,
        fx: &mut Vec<Effect<H>>,
    ) {
        let Some(key) = self.activations.get(&activation).cloned() else { return };
        let Some(resident) = self.entities.get_mut(&key) else { return };
        if resident.phase != Phase::Loading {
            // Leadership ended during the load. The actor was stopped when the phase changed.
            return;
        }
        let answer = match result {
            LoadedAs::Ready => {
                resident.phase = Phase::Active;
                self.active += 1;
                self.sweep.push_back((activation, now));
                for item in std::mem::take(&mut resident.buffer) {
                    self.deliver(&key, item, now, env, fx);
                }
                return;
            }
            LoadedAs::Quarantined(reason) => {
                // After its release, the entity starts without a panic history.
                self.panic_histories.remove(&key);
                Answer::Quarantined(reason)
            }
            LoadedAs::Unusable(reason) => {
                self.record_panic(&key, &reason, now, fx);
                Answer::NotApplied(Cause::EntityFailed)
            }
        };
        self.activations.remove(&activation);
        if let Some(resident) = self.entities.remove(&key) {
            for item in resident.buffer {
                self.reject_early(item, answer.clone(), fx);
            }
        }
    }

    /// Ends the activation: stops the actor, closes the lane, and returns undecided work to the buffer.
    pub(super) fn leave(&mut self, key: &EntityKey, now: u64, env: &dyn ShardEnv, fx: &mut Vec<Effect<H>>) {
        let Some(resident) = self.entities.get_mut(key) else { return };
        let activation = resident.activation;
        match resident.phase {
            Phase::Active => self.active -= 1,
            // The shell has either started no actor yet or will stop the one that it started.
            Phase::Loading => {}
            Phase::Leaving { .. } | Phase::Passing { .. } | Phase::Backoff { .. } => return,
        }
        let lane = Lane { shard: self.id, activation };
        // Unsubmitted proposals are the tail of the lane. They are withdrawn and decided again.
        let unsubmitted = self.outgoing.iter().filter(|proposal| proposal.lane == lane).count();
        let mut again: VecDeque<Item<H>> = VecDeque::with_capacity(unsubmitted + resident.deciding.len());
        if unsubmitted > 0 {
            self.outgoing.retain(|proposal| proposal.lane != lane);
            let from = resident.in_flight.len().saturating_sub(unsubmitted);
            let tail = resident.in_flight.split_off(from);
            let first_dropped = resident.first_seq + from as u64;
            resident.failed_seq =
                Some(resident.failed_seq.map_or(first_dropped, |known| known.min(first_dropped)));
            again.extend(tail.into_iter().flatten().map(|(item, _)| item));
        }
        let submitted = resident.proposed() > 0;
        again.append(&mut resident.deciding);
        again.append(&mut resident.buffer);
        resident.buffer = again;
        resident.phase = Phase::Leaving { stopped: false, closed: (!submitted).then_some(0) };
        self.metrics.rebuilds += 1;
        fx.push(Effect::Stop { activation });
        if submitted {
            fx.push(Effect::CloseLane(lane));
        }
        self.release_held(key, now, env, fx);
    }

    pub(super) fn on_lane_closed(
        &mut self,
        lane: Lane,
        last_index: u64,
        now: u64,
        env: &dyn ShardEnv,
        fx: &mut Vec<Effect<H>>,
    ) {
        let Some(key) = self.activations.get(&lane.activation).cloned() else { return };
        if let Some(resident) = self.entities.get_mut(&key)
            && let Phase::Leaving { closed, .. } = &mut resident.phase
        {
            *closed = Some(last_index);
            self.try_finish(&key, now, env, fx);
        }
    }

    pub(super) fn on_gone(&mut self, activation: u64, now: u64, env: &dyn ShardEnv, fx: &mut Vec<Effect<H>>) {
        let Some(key) = self.activations.get(&activation).cloned() else { return };
        let Some(resident) = self.entities.get_mut(&key) else { return };
        if matches!(resident.phase, Phase::Active | Phase::Loading) {
            // The actor panicked outside the cell's `catch_unwind`. The work that it was deciding is the
            // likeliest cause.
            let culprit = resident.deciding.pop_front();
            self.record_panic(&key, "the actor ended unexpectedly", now, fx);
            if let Some(item) = culprit {
                self.respond(item, Answer::NotApplied(Cause::EntityFailed), fx);
            }
            self.leave(&key, now, env, fx);
        }
        if let Some(resident) = self.entities.get_mut(&key)
            && let Phase::Leaving { stopped, .. } = &mut resident.phase
        {
            *stopped = true;
            self.try_finish(&key, now, env, fx);
        }
    }

    /// Moves an entity on from [`Phase::Leaving`] once its activation has completely ended.
    pub(super) fn try_finish(
        &mut self,
        key: &EntityKey,
        now: u64,
        env: &dyn ShardEnv,
        fx: &mut Vec<Effect<H>>,
    ) {
        let Some(resident) = self.entities.get_mut(key) else { return };
        let Phase::Leaving { stopped: true, closed } = resident.phase else { return };
        if !resident.in_flight.is_empty() || !resident.held.is_empty() {
            return;
        }
        let index = match closed {
            Some(index) => index,
            // This node leads in a later term, so there is no need to wait for the lane's closing marker.
            None if leads_new_term(self.term, resident.term) => 0,
            None => return,
        };
        resident.phase = Phase::Passing { index };
        if !self.step_waiting(key, now, env, fx) {
            self.waiting.push(key.clone());
        }
    }

    /// Advances the entities that wait for apply or for their backoff to end.
    pub(super) fn poll_waiting(&mut self, now: u64, env: &dyn ShardEnv, fx: &mut Vec<Effect<H>>) {
        if self.waiting.is_empty() {
            return;
        }
        for key in std::mem::take(&mut self.waiting) {
            if !self.step_waiting(&key, now, env, fx) {
                self.waiting.push(key);
            }
        }
    }

    /// Advances one waiting entity. Returns true if it no longer waits.
    fn step_waiting(
        &mut self,
        key: &EntityKey,
        now: u64,
        env: &dyn ShardEnv,
        fx: &mut Vec<Effect<H>>,
    ) -> bool {
        let Some(resident) = self.entities.get_mut(key) else { return true };
        if let Phase::Passing { index } = resident.phase {
            // After a term change, the log may have been truncated below `index` and reach it again only much
            // later.
            if env.applied().0 < index && !leads_new_term(self.term, resident.term) {
                return false;
            }
            self.activations.remove(&resident.activation);
            let until = self.panic_histories.get(key).map_or(0, |history| history.until);
            resident.phase = Phase::Backoff { until };
        }
        let Phase::Backoff { until } = resident.phase else { return true };
        if resident.buffer.is_empty() {
            // No work is waiting. A later call still gets the backoff from the panic history.
            self.entities.remove(key);
            return true;
        }
        match self.term {
            None => {
                for item in std::mem::take(&mut resident.buffer) {
                    self.respond(item, Answer::NotApplied(Cause::NoLeader), fx);
                }
                self.entities.remove(key);
                true
            }
            Some(_) if now < until => false,
            Some(term) => {
                self.activate(key, term, now, fx);
                true
            }
        }
    }

    /// Records a panic and sets the backoff. After too many panics, it requests a replicated quarantine,
    /// which closes the entity until it is released.
    pub(super) fn record_panic(&mut self, key: &EntityKey, reason: &str, now: u64, fx: &mut Vec<Effect<H>>) {
        self.metrics.panics += 1;
        if self.panic_histories.len() >= PANIC_HISTORIES_MAX && !self.panic_histories.contains_key(key) {
            let window = self.settings.panic_window_ms;
            self.panic_histories.retain(|_, history| history.at.last().is_some_and(|at| at + window > now));
            if self.panic_histories.len() >= PANIC_HISTORIES_MAX {
                let oldest =
                    self.panic_histories.iter().min_by_key(|(key, history)| (history.until, (*key).clone()));
                if let Some(oldest) = oldest.map(|(key, _)| key.clone()) {
                    self.panic_histories.remove(&oldest);
                }
            }
        }
        let settings = &self.settings;
        let history: &mut PanicHistory = self.panic_histories.entry(key.clone()).or_default();
        history.at.retain(|at| at + settings.panic_window_ms > now);
        history.at.push(now);
        let doublings = u32::try_from(history.at.len() - 1).unwrap_or(u32::MAX).min(16);
        let pause = okno_backoff::delay_ms(settings.backoff_min_ms, settings.backoff_max_ms, doublings);
        history.until = now + pause;
        let count = history.at.len();
        tracing::error!(entity = %key, reason, count, "entity failed");
        if count >= settings.panics_max && !key.is_system() {
            fx.push(Effect::Quarantine {
                entity: key.clone(),
                reason: format!("{count} failures in a row, the last: {reason}"),
            });
        }
    }

    /// Passivates idle entities, and the least recently used ones above the limit. It uses the clock
    /// algorithm: each entity is examined in turn and evicted if it was not used since its last examination.
    pub(super) fn evict(&mut self, now: u64, fx: &mut Vec<Effect<H>>) {
        let due = now >= self.next_sweep;
        if due {
            self.next_sweep = now + SWEEP_MS;
        }
        // The batch grows with the number of residents, so that all are examined within about half a minute.
        for _ in 0..SWEEP_MAX.max(self.sweep.len() / 32).min(self.sweep.len()) {
            let over = self.active > self.settings.resident_max;
            if !over && !due {
                return;
            }
            let Some((activation, seen)) = self.sweep.pop_front() else { return };
            let Some(key) = self.activations.get(&activation) else { continue };
            let Some(resident) = self.entities.get_mut(key) else { continue };
            if resident.phase != Phase::Active {
                continue;
            }
            let idle = now.saturating_sub(resident.last_used) >= self.settings.idle_ms;
            let unused = over && resident.last_used <= seen;
            if resident.pending_count() > 0 || !(idle || unused) {
                resident.shrink();
                let last_used = resident.last_used;
                self.sweep.push_back((activation, last_used));
                continue;
            }
            // This ends the activation as `leave` does, but there is no work to take back.
            let submitted = resident.proposed() > 0;
            resident.phase = Phase::Leaving { stopped: false, closed: (!submitted).then_some(0) };
            self.active -= 1;
            self.metrics.passivations += 1;
            fx.push(Effect::Stop { activation });
            if submitted {
                fx.push(Effect::CloseLane(Lane { shard: self.id, activation }));
            }
        }
    }
}

/// Returns true if this node is a ready leader in a term other than `term`. An entry of the new term has then
/// been applied, so anything proposed in `term` is either before it in the log or lost.
fn leads_new_term(leads_in: Option<u64>, term: u64) -> bool {
    leads_in.is_some_and(|now| now != term)
}

impl<H> Input<H> {
    /// Returns the input's name for log messages.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Call { .. } => "call",
            Self::Message(_) => "message",
            Self::Timer(_) => "timer",
            Self::Role(_) => "role",
            Self::Notice(_) => "notice",
            Self::Loaded { .. } => "loaded",
            Self::Output { .. } => "output",
            Self::Gone { .. } => "gone",
            Self::NotProposed { .. } => "not-proposed",
            Self::Tick => "tick",
        }
    }
}
