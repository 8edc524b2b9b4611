//! Routes a call as the office program does. While the link is up, the call is forwarded to the cluster and
//! its response is held until the office's replica has caught up. If the office goes offline, the call is
//! retried locally. The caller retries with the same request id until it knows the outcome.

use super::{
    OfficeEvent, OfficeSim, check,
    link::{COMMAND_WITHIN_MS, Down, Up},
};
use crate::{port::CommandRequest, world::World};
use okno_checks::office::Trace;
use okno_domain::time::DAY_MS;
use okno_runtime::{
    call::{Call, CallResult},
    office::Route,
};
use rand::Rng;
use std::time::Instant;

/// The pause between two attempts, in microseconds.
const PAUSE_US: u64 = 100_000;
/// The age at which a caller gives up on a request.
const GIVE_UP_MS: i64 = DAY_MS;

#[derive(Debug)]
enum Stage {
    /// The next attempt is due at this time.
    Due(u64),
    /// An attempt was forwarded with this tag, and times out at this time.
    Sent(u64, u64),
    /// The cluster applied the call at this index, and the response waits for the replica to reach it.
    Held(u64, CallResult),
}

#[derive(Debug)]
pub struct Pending {
    pub request: CommandRequest,
    pub leaves: Trace,
    made_ms: i64,
    /// The virtual time at which the caller's current wait began. It is reset whenever the wait is not due to
    /// a link failure, so that only such waits count against the failover limit.
    waits_us: u64,
    stage: Stage,
}

impl Pending {
    pub fn new(request: CommandRequest, leaves: Trace, world: &World) -> Self {
        let request = CommandRequest { attempt_number: 0, ..request };
        Self { request, leaves, made_ms: world.w.true_ms(), waits_us: world.w.now, stage: Stage::Due(0) }
    }
}

impl OfficeSim {
    /// Breaks the connections to an office server, so that its callers retry at once.
    pub(super) fn break_calls(&mut self, at: usize) {
        let there = self.people.all.iter_mut().filter(|person| person.server == Some(at));
        there.filter_map(|person| person.call.as_mut()).for_each(|call| call.stage = Stage::Due(0));
    }

    /// Advances a person's call as far as is currently possible.
    pub(super) fn advance_call(&mut self, world: &mut World, who: usize) {
        let Some(made_ms) = self.people.all[who].call.as_ref().map(|call| call.made_ms) else { return };
        if world.w.true_ms() - made_ms > GIVE_UP_MS {
            return self.end(world, who, None, None);
        }
        let moved = self.find_server(world, who);
        let (now, person) = (world.w.now, &mut self.people.all[who]);
        let (Some(call), server) = (&mut person.call, person.server.map(|at| &self.servers[at])) else {
            return;
        };
        if moved {
            (call.stage, call.waits_us) = (Stage::Due(0), now);
        }
        let route = server.map_or(Some(Route::Cluster), |server| server.route(&world.w));
        let could = server.filter(|server| {
            server.link.is_cut(now)
                && matches!(route, Some(Route::Cluster | Route::Wait | Route::Local))
                && server.status(&world.w).is_some_and(|status| status.ready)
        });
        match could {
            Some(server) => {
                let since = call
                    .waits_us
                    .max(server.link.cut_since_us)
                    .max(server.link.heard_us)
                    .max(server.start_us);
                let answered = route == Some(Route::Local) && now > since;
                world
                    .w
                    .watch
                    .office
                    .iter_mut()
                    .for_each(|ledger| ledger.waited((now - since) / 1_000, answered));
            }
            None => call.waits_us = now,
        }
        match (route, &call.stage) {
            (_, Stage::Due(due)) if now < *due => {}
            (Some(Route::Local), _) => self.decide(world, who),
            (Some(Route::Cluster), Stage::Due(_)) => self.forward(world, who),
            (Some(Route::Cluster), Stage::Sent(_, until)) if now >= *until => {
                person.node += 1;
                self.forward(world, who);
            }
            (Some(Route::Cluster), Stage::Held(index, result)) => {
                let office = server.and_then(|server| server.program.as_ref());
                if office.is_none_or(|office| office.has_replicated(*index)) {
                    let result = result.clone();
                    self.end(world, who, Some(result), None);
                }
            }
            (Some(Route::Cluster | Route::Wait), _) => {}
            (None | Some(Route::Fenced | Route::OfflineTooLong), _) => call.stage = Stage::Due(0),
        }
    }

    fn forward(&mut self, world: &mut World, who: usize) {
        let person = &mut self.people.all[who];
        let Some(call) = &mut person.call else { return };
        let tag = world.w.next_id();
        call.request.attempt_number += 1;
        call.stage = Stage::Sent(tag, world.w.now + (COMMAND_WITHIN_MS + 500) * 1_000);
        world.w.watch.office.iter_mut().for_each(|ledger| ledger.passed(call.request.request_id.as_u128()));
        let server = person.server.map(|at| &self.servers[at]);
        let up = Up::Call(server.map(|server| server.pass.clone()), Box::new(call.request.clone()));
        let (at, node) = (person.server, server.map_or(person.node, |server| server.node));
        world.log_office(|| format!("p{who} passes {} on", call.request.request_id));
        self.send_up(world, at, node, tag, up);
    }

    fn decide(&mut self, world: &mut World, who: usize) {
        let person = &mut self.people.all[who];
        let (Some(call), Some(at)) = (&mut person.call, person.server) else { return };
        call.request.attempt_number += 1;
        call.stage = Stage::Due(world.w.now + PAUSE_US);
        let CommandRequest {
            principal, workstation, request_id, attempt_number, hash, target, command, ..
        } = call.request.clone();
        let generation = self.servers[at].pass.generation;
        world.w.watch.office.iter_mut().for_each(|ledger| ledger.decides(request_id.as_u128(), generation));
        #[allow(
            clippy::disallowed_methods,
            reason = "a call has a deadline, and an office does not look at it"
        )]
        let (deadline, trace) = (Instant::now(), String::new());
        let call = Call {
            principal,
            workstation,
            request_id,
            attempt: attempt_number,
            hash,
            target,
            command,
            deadline,
            trace,
        };
        match self.run(world, at, |office, now| office.call(call, now)) {
            // Simulate a browser that lost its connection and resends the request.
            Some(CallResult::Done { .. }) if !self.healed && self.rng.gen_bool(0.05) => {
                let after_us = self.rng.gen_range(PAUSE_US..1_500_000);
                if let Some(call) = &mut self.people.all[who].call {
                    (call.stage, call.waits_us) = (Stage::Due(world.w.now + after_us), world.w.now);
                }
            }
            Some(result @ (CallResult::Done { .. } | CallResult::Refused(_))) => {
                self.end(world, who, Some(result), Some(generation));
            }
            _ => {}
        }
    }

    /// Passes a node's response to the attempt with this tag, if one is still waiting.
    pub(super) fn call_answered(&mut self, world: &mut World, tag: u64, down: Down) {
        let waits = |call: &Pending| matches!(call.stage, Stage::Sent(own, _) if own == tag);
        let Some(who) = self.people.all.iter().position(|person| person.call.as_ref().is_some_and(waits))
        else {
            return;
        };
        let person = &mut self.people.all[who];
        let Some(call) = &mut person.call else { return };
        match down {
            Down::Result(result @ CallResult::Done { index, .. }) => call.stage = Stage::Held(index, result),
            Down::Result(result @ CallResult::Refused(_)) => self.end(world, who, Some(result), None),
            _ => (call.stage, person.node) = (Stage::Due(world.w.now + PAUSE_US), person.node + 1),
        }
    }

    /// Finishes a person's call. `result` is `None` if the caller gave up. `offline_generation` is the generation of the
    /// office server that answered offline, if one did.
    fn end(
        &mut self,
        world: &mut World,
        who: usize,
        result: Option<CallResult>,
        offline_generation: Option<u64>,
    ) {
        let Some(call) = self.people.all[who].call.take() else { return };
        let (request, server) = (&call.request, self.people.all[who].server.map(|at| &self.servers[at]));
        world.w.trace.mix(request.request_id.as_u64_pair().1 ^ offline_generation.unwrap_or(0));
        world.log_office(|| {
            format!("p{who} learns of {} from {offline_generation:?}: {result:?}", request.request_id)
        });
        if let Some(result) = &result {
            check::answered(&mut world.w, &call, result, offline_generation, server);
        }
        self.learn(world, who, request, result.as_ref());
        let pause_us = self.people.all[who].pause_us;
        world.office_later(self.rng.gen_range(pause_us / 8..=2 * pause_us), OfficeEvent::Person(who));
    }
}
