//! The shard's call handling: request deduplication, joining of concurrent attempts, held refusals and
//! proposal outcomes.

use super::{
    EarlyRejection, Effect, Item, Join, LeadershipCheck, Phase, REQUEST_AHEAD_MS, REQUEST_WINDOW_MS,
    Resident, Shard, ShardEnv, TRIES_MAX, WaitingRefusal,
};
use crate::{
    call::{self, Answer, Cause},
    cell::{CellInput, CellOutput},
    fatal::FatalError,
    work::Work,
    world,
};
use jiff::Timestamp;
use okno_cluster::api::{Lane, NotApplied, Proposal, ProposalOutcome, Unknown};
use okno_domain::{
    command::Class,
    entity::{Refusal, RefusalClass},
    ids::request_time_ms,
};
use okno_storage::{
    commit::{EntityKey, FenceReason, Record},
    mutants::{self, Mutant},
};
use std::{collections::BTreeSet, sync::Arc};
use uuid::Uuid;

/// The reason code for a request that is older than the deduplication window. Leaders on the previous release
/// report it as an unknown outcome.
pub const REQUEST_ID_EXPIRED: &str = "REQUEST_ID_EXPIRED";

/// Returns the creation time of a request id, which deduplication needs. Refuses anything but a UUIDv7.
pub fn check_request_id(id: Uuid) -> Result<i64, Refusal> {
    request_time_ms(id).ok_or_else(|| {
        call::with_detail(
            call::refusal(
                RefusalClass::InvalidArgument,
                "REQUEST_ID_MALFORMED",
                "Идентификатор запроса должен быть UUID версии 7",
                "The request id must be a UUID of version 7",
            ),
            "version",
            id.get_version_num().to_string(),
        )
    })
}

/// Builds the refusal for a request id whose timestamp is in the future.
fn ahead(created_ms: i64, cluster_ms: i64) -> Refusal {
    let refusal = out_of_window("REQUEST_ID_AHEAD", created_ms, cluster_ms, |made, now| {
        (
            format!("Запрос помечен временем {made}, а в кластере {now}: часы отправителя спешат"),
            format!(
                "The request id was made at {made} and the cluster has {now}: the caller's clock is ahead"
            ),
        )
    });
    call::with_detail(refusal, "ahead_ms", (created_ms - cluster_ms).to_string())
}

/// Builds the refusal for a request id that is older than the deduplication window. It is permanent, because
/// replicated time never goes back. Only the data itself can show whether the request was executed earlier.
fn expired(created_ms: i64, cluster_ms: i64) -> Refusal {
    out_of_window(REQUEST_ID_EXPIRED, created_ms, cluster_ms, |made, now| {
        (
            format!(
                "Запрос помечен временем {made}, а в кластере {now}: запросы старше 7 дней не выполняются. \
                 Проверьте часы отправителя. Если запрос и правда так стар, посмотрите, не выполнен ли он был тогда"
            ),
            format!(
                "The request id was made at {made} and the cluster has {now}: what is older than 7 days is not \
                 carried out. Check the caller's clock. If the request is that old indeed, look whether it was done \
                 back then"
            ),
        )
    })
}

/// Builds a refusal that names both the id's time and the cluster's. `texts` produces the Russian and English
/// messages from those two times.
fn out_of_window(
    reason: &str,
    created_ms: i64,
    cluster_ms: i64,
    texts: impl FnOnce(&str, &str) -> (String, String),
) -> Refusal {
    // An id can hold times up to the year 10889, but only those up to the end of 9999 can be formatted.
    let time = |ms| {
        let time = Timestamp::from_millisecond(ms).unwrap_or(Timestamp::MAX);
        time.strftime("%Y-%m-%d %H:%M:%S UTC").to_string()
    };
    let (made, now) = (time(created_ms), time(cluster_ms));
    let (russian, english) = texts(&made, &now);
    let refusal = call::refusal(RefusalClass::FailedPrecondition, reason, &russian, &english);
    call::with_detail(call::with_detail(refusal, "made_at", made), "cluster_time", now)
}

impl<H> Shard<H> {
    /// Handles an incoming call. It joins an attempt in flight, gets its stored reply, is refused for an id
    /// outside the deduplication window, or is admitted as new work.
    pub(super) fn on_call(
        &mut self,
        work: Arc<Work>,
        attempt: u32,
        handle: H,
        now: u64,
        env: &dyn ShardEnv,
        fx: &mut Vec<Effect<H>>,
    ) {
        if self.term.is_none() {
            fx.push(Effect::Answer(handle, Answer::NotApplied(Cause::NoLeader)));
            return;
        }
        let Some(request) = work.request().cloned() else {
            // The cluster's own operations have a single caller and no request id. They count as completions.
            self.callers += 1;
            self.admit(Item { work, caller: Some(handle), tries: 0 }, now, env, fx);
            return;
        };
        if !self.outgoing.is_empty() && now < self.stalled_until {
            fx.push(Effect::Answer(handle, Answer::NotApplied(Cause::Overloaded)));
            return;
        }
        if let Some(join) = self.joins.get_mut(&request.key) {
            if join.hash == request.hash {
                join.attempt = join.attempt.max(attempt);
                join.callers.push(handle);
                self.callers += 1;
                self.metrics.joined += 1;
            } else {
                fx.push(Effect::Answer(handle, Answer::Refused(call::reused())));
            }
            return;
        }
        let created_ms = match check_request_id(request.key.id) {
            Ok(created_ms) => created_ms,
            Err(refusal) => {
                fx.push(Effect::Answer(handle, Answer::Refused(refusal)));
                return;
            }
        };
        let (_, replicated_ms) = env.applied();
        if created_ms > replicated_ms.saturating_add(REQUEST_AHEAD_MS) {
            let cause = match self.stamp(env) {
                // The cluster was down for a while, and replicated time will catch up shortly.
                Ok(stamp) if created_ms <= stamp.saturating_add(REQUEST_AHEAD_MS) => Cause::TimeBehind,
                // An earlier attempt may still arrive once the id is within the window, so this one must not
                // get a final refusal.
                Ok(_) if attempt > 1 => Cause::TimeBehind,
                Ok(_) => {
                    self.callers += 1;
                    self.joins
                        .insert(request.key, Join { hash: request.hash, attempt, callers: vec![handle] });
                    self.rejected.push(EarlyRejection {
                        item: Item { work, caller: None, tries: 0 },
                        answer: Answer::Refused(ahead(created_ms, replicated_ms)),
                        retried: Cause::TimeBehind,
                    });
                    return;
                }
                Err(_) => Cause::ClockStep,
            };
            fx.push(Effect::Answer(handle, Answer::NotApplied(cause)));
            return;
        }
        if created_ms < replicated_ms.saturating_sub(REQUEST_WINDOW_MS) {
            // This refusal is final on any leader and for any attempt, because no attempt of an expired
            // request can start.
            fx.push(Effect::Answer(handle, Answer::Refused(expired(created_ms, replicated_ms))));
            return;
        }
        match env.request(&request.key) {
            Ok(Some(remembered)) => {
                self.metrics.remembered += 1;
                let respond = if remembered.hash == request.hash {
                    Answer::Done { reply: Some(remembered.reply), index: remembered.index }
                } else {
                    Answer::Refused(call::reused())
                };
                fx.push(Effect::Answer(handle, respond));
            }
            Ok(None) => {
                if let Some(cause) = work.class().and_then(|class| self.settings.intake.refuses(class)) {
                    fx.push(Effect::Answer(handle, Answer::NotApplied(cause)));
                    return;
                }
                self.callers += 1;
                self.joins.insert(request.key, Join { hash: request.hash, attempt, callers: vec![handle] });
                self.admit(Item { work, caller: None, tries: 0 }, now, env, fx);
            }
            Err(error) => {
                fx.push(Effect::Answer(handle, Answer::NotApplied(Cause::Closed)));
                fx.push(Effect::Fatal(FatalError::of("request memory", &error)));
            }
        }
    }

    /// Passes work to its entity, activating the entity if necessary.
    pub(super) fn admit(&mut self, item: Item<H>, now: u64, env: &dyn ShardEnv, fx: &mut Vec<Effect<H>>) {
        let Some(term) = self.term else {
            return self.respond(item, Answer::NotApplied(Cause::NoLeader), fx);
        };
        let key = item.work.entity().clone();
        // Admission is fully closed, so messages, timers and the cluster's own operations stay with their
        // senders.
        if item.work.class().is_none()
            && let Some(cause) = self.settings.intake.refuses(Class::Completion)
        {
            return self.respond(item, Answer::NotApplied(cause), fx);
        }
        match self.entities.get_mut(&key) {
            Some(resident) => {
                resident.last_used = now;
                if resident.phase == Phase::Active {
                    self.deliver(&key, item, now, env, fx);
                } else {
                    resident.buffer.push_back(item);
                }
            }
            None => {
                let mut resident = Resident::new(0, term, now);
                resident.buffer.push_back(item);
                let until = self.panic_histories.get(&key).map_or(0, |trouble| trouble.until);
                if now < until {
                    resident.phase = Phase::Backoff { until };
                    self.entities.insert(key.clone(), resident);
                    self.waiting.push(key);
                } else {
                    self.entities.insert(key.clone(), resident);
                    self.activate(&key, term, now, fx);
                }
            }
        }
    }

    /// Sends work to the actor of an active entity.
    pub(super) fn deliver(
        &mut self,
        key: &EntityKey,
        item: Item<H>,
        now: u64,
        env: &dyn ShardEnv,
        fx: &mut Vec<Effect<H>>,
    ) {
        if item.work.expires_ms().is_some_and(|expires| now >= expires) {
            return self.respond(item, Answer::NotApplied(Cause::DeadlinePassed), fx);
        }
        let Ok(stamp_ms) = self.stamp(env) else {
            return self.respond(item, Answer::NotApplied(Cause::ClockStep), fx);
        };
        let commit_refusal = self.is_retried(&item);
        let input = CellInput { work: Arc::clone(&item.work), stamp_ms, commit_refusal };
        if let Some(resident) = self.entities.get_mut(key) {
            fx.push(Effect::Deliver { activation: resident.activation, input });
            super::push(&mut resident.deciding, item);
        }
    }

    /// Returns true if an earlier attempt of the request may still arrive.
    fn is_retried(&self, item: &Item<H>) -> bool {
        let join = item.work.request().and_then(|request| self.joins.get(&request.key));
        join.is_some_and(|join| join.attempt > 1)
    }

    /// Has the entity decide the work again, because a commit that the last decision depended on has failed.
    pub(super) fn redo(
        &mut self,
        key: &EntityKey,
        mut item: Item<H>,
        now: u64,
        env: &dyn ShardEnv,
        fx: &mut Vec<Effect<H>>,
    ) {
        item.tries += 1;
        if self.term.is_none() {
            return self.respond(item, Answer::NotApplied(Cause::NoLeader), fx);
        }
        if item.tries >= TRIES_MAX {
            return self.respond(item, Answer::NotApplied(Cause::EntityRebuilding), fx);
        }
        match self.entities.get_mut(key) {
            Some(resident) if resident.phase == Phase::Active => self.deliver(key, item, now, env, fx),
            Some(resident) => resident.buffer.push_back(item),
            None => self.admit(item, now, env, fx),
        }
    }

    /// Sends the result of a unit of work to everyone who waits for it.
    pub(super) fn respond(&mut self, item: Item<H>, respond: Answer, fx: &mut Vec<Effect<H>>) {
        if let Some(handle) = item.caller {
            self.callers -= 1;
            fx.push(Effect::Answer(handle, respond));
            return;
        }
        match &*item.work {
            Work::Message(message) => fx.push(Effect::Delivered(message.key.clone(), respond)),
            Work::Timer(timer) => fx.push(Effect::Fired(timer.clone(), respond)),
            Work::Call(_) | Work::System(_) => {
                let Some(join) = item.work.request().and_then(|request| self.joins.remove(&request.key))
                else {
                    return;
                };
                self.callers -= join.callers.len();
                // A refusal because of a quarantine is not stored, so an earlier attempt could still be
                // executed after the entity is released. A retry therefore gets "not applied" instead of a
                // final refusal.
                let respond = match respond {
                    Answer::Quarantined(_) if join.attempt > 1 => Answer::NotApplied(Cause::EntityFailed),
                    other => other,
                };
                for handle in join.callers {
                    fx.push(Effect::Answer(handle, respond.clone()));
                }
            }
        }
    }

    /// Handles the actor's output for the oldest work delivered to it.
    pub(super) fn on_output(
        &mut self,
        activation: u64,
        output: CellOutput,
        now: u64,
        env: &dyn ShardEnv,
        fx: &mut Vec<Effect<H>>,
    ) {
        let Some(key) = self.activations.get(&activation).cloned() else { return };
        let Some(resident) = self.entities.get_mut(&key) else { return };
        if resident.phase != Phase::Active {
            // The work returned to the buffer when the activation ended, so this output is discarded.
            return;
        }
        let Some(item) = resident.deciding.pop_front() else { return };
        resident.last_used = now;
        match output {
            CellOutput::Proposed { seq, data, reply } => {
                debug_assert_eq!(seq, resident.proposed() + 1, "a lane's proposals are counted without gaps");
                let term = resident.term;
                super::push(&mut resident.in_flight, Some((item, reply)));
                self.push_outgoing(activation, term, seq, data);
            }
            CellOutput::Refused { refusal, decided_on, immediate, needs_rebuild } => {
                self.metrics.refusals += 1;
                if immediate || mutants::is(Mutant::RefuseFromSpeculation) {
                    self.respond(item, Answer::Refused(refusal), fx);
                } else {
                    resident.held.reserve_exact(1);
                    resident.held.push(WaitingRefusal {
                        item,
                        refusal,
                        decided_on,
                        ticket: 0,
                        confirmed: false,
                    });
                    self.unconfirmed.push(key.clone());
                }
                if needs_rebuild {
                    self.leave(&key, now, env, fx);
                }
            }
            CellOutput::NotNow(cause) => self.respond(item, Answer::NotApplied(cause), fx),
            CellOutput::Fatal { end } => {
                self.respond(item, Answer::NotApplied(Cause::Closed), fx);
                fx.push(Effect::Fatal(end));
            }
            CellOutput::Failed { reason } => {
                self.record_panic(&key, &reason, now, fx);
                self.respond(item, Answer::NotApplied(Cause::EntityFailed), fx);
                self.leave(&key, now, env, fx);
            }
        }
    }

    /// Requests one ReadIndex for all refusals of this turn. It must be requested after they were decided.
    pub(super) fn request_ticket(&mut self, fx: &mut Vec<Effect<H>>) {
        let ticket = self.next_ticket;
        let keys: BTreeSet<EntityKey> = std::mem::take(&mut self.unconfirmed).into_iter().collect();
        let mut checked = Vec::with_capacity(keys.len());
        for key in keys {
            let Some(resident) = self.entities.get_mut(&key) else { continue };
            let mut any = false;
            for held in resident.held.iter_mut().filter(|held| held.ticket == 0) {
                held.ticket = ticket;
                any = true;
            }
            if any {
                checked.push(key);
            }
        }
        let rejected = std::mem::take(&mut self.rejected);
        if !checked.is_empty() || !rejected.is_empty() {
            self.next_ticket += 1;
            self.tickets.insert(ticket, LeadershipCheck { entities: checked, rejected });
            fx.push(Effect::Confirm(ticket));
        }
    }

    /// Rejects work whose entity could not be activated. A quarantine is replicated state, so callers learn
    /// of it only after leadership is confirmed. Messages and timers are rejected at once, because they stay
    /// stored and are retried.
    pub(super) fn reject_early(&mut self, item: Item<H>, respond: Answer, fx: &mut Vec<Effect<H>>) {
        match (&*item.work, respond) {
            (Work::Call(_) | Work::System(_), respond @ Answer::Quarantined(_)) => {
                self.rejected.push(EarlyRejection { item, answer: respond, retried: Cause::EntityFailed });
            }
            (_, respond) => self.respond(item, respond, fx),
        }
    }

    /// Fails the unconfirmed early rejections with `NO_LEADER` after leadership has ended. Refusals held by
    /// entities end with their activations.
    pub(super) fn fail_rejections(&mut self, fx: &mut Vec<Effect<H>>) {
        self.unconfirmed.clear();
        let mut rejected = std::mem::take(&mut self.rejected);
        for checked in self.tickets.values_mut() {
            rejected.append(&mut checked.rejected);
        }
        for rejection in rejected {
            self.respond(rejection.item, Answer::NotApplied(Cause::NoLeader), fx);
        }
    }

    pub(super) fn on_read_done(
        &mut self,
        ticket: u64,
        confirmed: bool,
        now: u64,
        env: &dyn ShardEnv,
        fx: &mut Vec<Effect<H>>,
    ) {
        let Some(checked) = self.tickets.remove(&ticket) else { return };
        for rejection in checked.rejected {
            let respond = match confirmed {
                false => Answer::NotApplied(Cause::NoLeader),
                true if self.is_retried(&rejection.item) => Answer::NotApplied(rejection.retried),
                true => rejection.answer,
            };
            self.respond(rejection.item, respond, fx);
        }
        for key in checked.entities {
            let Some(resident) = self.entities.get_mut(&key) else { continue };
            let mut again = Vec::new();
            let mut at = 0;
            while at < resident.held.len() {
                if resident.held[at].ticket != ticket {
                    at += 1;
                } else if confirmed {
                    resident.held[at].confirmed = true;
                    at += 1;
                } else {
                    again.push(resident.held.remove(at).item);
                }
            }
            for item in again {
                self.redo(&key, item, now, env, fx);
            }
            self.release_held(&key, now, env, fx);
            self.try_finish(&key, now, env, fx);
        }
    }

    /// Returns held refusals whose commits are applied and whose leadership check has passed. Work whose
    /// refusal depended on a failed commit is decided again.
    pub(super) fn release_held(
        &mut self,
        key: &EntityKey,
        now: u64,
        env: &dyn ShardEnv,
        fx: &mut Vec<Effect<H>>,
    ) {
        let Some(resident) = self.entities.get_mut(key) else { return };
        if resident.held.is_empty() {
            return;
        }
        let (first, failed) = (resident.first_seq, resident.failed_seq);
        let mut free = Vec::new();
        let mut at = 0;
        while at < resident.held.len() {
            let held = &resident.held[at];
            let gone = failed.is_some_and(|failed| failed <= held.decided_on);
            let is_final = held.confirmed && held.decided_on < first;
            if gone || is_final {
                free.push((gone, resident.held.remove(at)));
            } else {
                at += 1;
            }
        }
        if resident.held.is_empty() {
            resident.held = Vec::new();
        }
        for (gone, held) in free {
            // If a second attempt joined after the decision, the refusal must now be committed as the stored
            // reply.
            if gone || self.is_retried(&held.item) {
                self.redo(key, held.item, now, env, fx);
            } else {
                self.respond(held.item, Answer::Refused(held.refusal), fx);
            }
        }
    }

    /// Handles the outcome of a proposal, which arrives exactly once.
    pub(super) fn on_settled(
        &mut self,
        lane: Lane,
        seq: u64,
        outcome: ProposalOutcome,
        now: u64,
        env: &dyn ShardEnv,
        fx: &mut Vec<Effect<H>>,
    ) {
        let Some(key) = self.activations.get(&lane.activation).cloned() else { return };
        let Some(resident) = self.entities.get_mut(&key) else { return };
        let Some(slot) =
            seq.checked_sub(resident.first_seq).and_then(|at| resident.in_flight.get_mut(at as usize))
        else {
            return;
        };
        let Some((item, reply)) = slot.take() else { return };
        while matches!(resident.in_flight.front(), Some(None)) {
            resident.in_flight.pop_front();
            resident.first_seq += 1;
        }
        resident.last_used = now;
        // The common case needs nothing more.
        if let ProposalOutcome::Applied { index } = outcome
            && resident.phase == Phase::Active
            && resident.held.is_empty()
        {
            return self.applied(item, reply, index, fx);
        }
        let failed = !matches!(outcome, ProposalOutcome::Applied { .. });
        if failed {
            resident.failed_seq = Some(resident.failed_seq.map_or(seq, |known| known.min(seq)));
            // End the activation first, so that nothing more is decided on its state.
            self.leave(&key, now, env, fx);
        }
        match outcome {
            ProposalOutcome::Applied { index } => self.applied(item, reply, index, fx),
            // A synced office entry collided with its own request, which reached the cluster before the link
            // failed. The message is still in the outbox.
            ProposalOutcome::Duplicate { .. }
            | ProposalOutcome::Fenced { reason: FenceReason::RequestReused, .. }
                if matches!(*item.work, Work::Message(_)) =>
            {
                self.redo(&key, item, now, env, fx);
            }
            ProposalOutcome::Duplicate { index, reply } => {
                self.respond(item, Answer::Done { reply: Some(reply), index }, fx);
            }
            ProposalOutcome::Fenced { reason, .. } => match reason {
                FenceReason::RequestReused => self.respond(item, Answer::Refused(call::reused()), fx),
                FenceReason::Quarantined => self.respond(item, Answer::Quarantined("quarantined".into()), fx),
                FenceReason::Message | FenceReason::Timer => self.respond(item, Answer::Gone, fx),
                // The commit is in the log and permanently fenced, so deciding again is safe.
                FenceReason::Term | FenceReason::Base => self.redo(&key, item, now, env, fx),
            },
            ProposalOutcome::NotApplied(why) => match why {
                NotApplied::LaneClosed | NotApplied::Replaced => self.redo(&key, item, now, env, fx),
                NotApplied::NotLeader { .. } | NotApplied::Transferring => {
                    self.respond(item, Answer::NotApplied(Cause::NoLeader), fx);
                }
                NotApplied::Overloaded => self.respond(item, Answer::NotApplied(Cause::Overloaded), fx),
                NotApplied::Closed => self.respond(item, Answer::NotApplied(Cause::Closed), fx),
            },
            ProposalOutcome::Unknown(why) => {
                let why = match why {
                    Unknown::LeadershipLost => "LEADERSHIP_LOST",
                    Unknown::DiskHung => "DISK_HUNG",
                    Unknown::Closed => "NODE_CLOSED",
                };
                self.respond(item, Answer::Unknown(why.into()), fx);
            }
        }
        self.release_held(&key, now, env, fx);
        self.try_finish(&key, now, env, fx);
    }

    fn applied(&mut self, item: Item<H>, reply: Option<Record>, index: u64, fx: &mut Vec<Effect<H>>) {
        if world::is_world(item.work.entity().kind()) {
            fx.push(Effect::WorldChanged(index));
        }
        self.respond(item, Answer::Done { reply, index }, fx);
    }

    /// Fails a proposal that the raft thread never accepted, as not applied.
    pub(super) fn drop_proposal(&mut self, proposal: &Proposal, cause: Cause, fx: &mut Vec<Effect<H>>) {
        let Some(key) = self.activations.get(&proposal.lane.activation) else { return };
        let Some(resident) = self.entities.get_mut(key) else { return };
        let at = proposal.seq.checked_sub(resident.first_seq);
        let Some((item, _)) =
            at.and_then(|at| resident.in_flight.get_mut(at as usize)).and_then(Option::take)
        else {
            return;
        };
        resident.failed_seq = Some(resident.failed_seq.map_or(proposal.seq, |known| known.min(proposal.seq)));
        while matches!(resident.in_flight.front(), Some(None)) {
            resident.in_flight.pop_front();
            resident.first_seq += 1;
        }
        self.respond(item, Answer::NotApplied(cause), fx);
    }
}
