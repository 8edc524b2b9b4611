//! The virtual shards and entity actors. A shard's turn ([`shard::turn`]), its state machine and the cells
//! are production code. Mailboxes and decision latency are simulated, because production uses
//! actix and threads for them.

use super::{Map, Process, Stamped, admission::Place};
use crate::{
    core::{CLOCK_GOOD_MS, Core, DRIFT_MAX_PPM, ExitKind},
    queue::{SimEvent, Wakeup},
};
use okno_cluster::{
    api::{Proposal, ProposeError, ReadError, ShardNotice, StampError},
    core::{
        clock::{self, ClockCheck, REPORT_TTL_MS, TOLERANCE_MS},
        event::{Event, ReadId, ReadRequest},
    },
};
use okno_runtime::{
    call::Answer,
    cell::{AnyCell, CellEnv, CellHistory, CellInput, CellOutput},
    load::{CellFactory, Loaded, StorageCells},
    shard::{self, Effect, Input, LoadedAs, Shard, ShardEnv, ShardSettings},
    timers,
    work::shard_of,
};
use okno_storage::{
    commit::{EntityKey, MessageKey, RequestKey, SystemOp},
    error::StorageError,
    state::{RememberedRequest, StateReader},
};
use rand::Rng;
use std::{
    collections::VecDeque,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering::Relaxed},
    },
};

/// The recipient of a shard's response.
#[derive(Debug)]
pub enum Handle {
    /// A gateway call. `round` identifies the attempt, so that responses to abandoned attempts are ignored.
    Call {
        call: u64,
        round: u32,
    },
    /// A call another node forwarded.
    Received(u64),
    /// One of the above, with its place at the gate.
    Admitted(Box<(Handle, Place)>),
    Bury(MessageKey),
    Time,
    Purge,
    Marker,
    /// The response is discarded.
    Nobody,
}

/// The number of panics to inject on a host, in whichever entities run next.
#[derive(Debug, Default)]
pub struct Panics {
    pub cells: AtomicU32,
    pub actors: AtomicU32,
}

impl Panics {
    fn take(of: &AtomicU32) -> bool {
        of.try_update(Relaxed, Relaxed, |left| left.checked_sub(1)).is_ok()
    }

    pub fn clear(&self) {
        self.cells.store(0, Relaxed);
        self.actors.store(0, Relaxed);
    }
}

/// A cell wrapper that injects panics. It returns what the production cell returns after catching one.
struct PanickingCell {
    inner: Box<dyn AnyCell>,
    panics: Arc<Panics>,
    failed: bool,
}

impl AnyCell for PanickingCell {
    fn handle(&mut self, input: &CellInput, env: &CellEnv) -> CellOutput {
        self.failed = self.failed || Panics::take(&self.panics.cells);
        if self.failed {
            return CellOutput::Failed { reason: "panic: simulated".into() };
        }
        self.inner.handle(input, env)
    }
}

enum Mail {
    Decide(CellInput),
    Halt,
}

struct EntityActor {
    cell: Box<dyn AnyCell>,
    history: CellHistory,
    mailbox: VecDeque<Mail>,
    domain: bool,
}

/// One shard with its inbox and its entities' actors.
pub struct ShardHost {
    id: u16,
    shards: u16,
    core: Option<Shard<Handle>>,
    inbox: Vec<Input<Handle>>,
    pub wake: Wakeup,
    actors: Map<u64, EntityActor>,
    term: Option<u64>,
}

impl ShardHost {
    pub fn new(id: u16, settings: ShardSettings, shards: u16) -> Self {
        Self {
            id,
            shards,
            core: Some(Shard::new(id, settings)),
            inbox: Vec::new(),
            wake: Wakeup::default(),
            actors: Map::new(),
            term: None,
        }
    }

    /// Returns the length of the longest entity mailbox.
    pub fn longest_mailbox(&self) -> usize {
        self.actors.values().map(|actor| actor.mailbox.len()).max().unwrap_or(0)
    }

    pub fn owns(&self, key: &EntityKey) -> bool {
        shard_of(key, self.shards) == self.id
    }
}

/// The maximum error of extrapolating a peer's clock reading over [`REPORT_TTL_MS`], on a host whose own
/// clock has the maximum drift.
const EXTRAPOLATION_ERROR_MS: i64 = REPORT_TTL_MS as i64 * DRIFT_MAX_PPM / (1_000_000 + DRIFT_MAX_PPM);

struct Env<'a> {
    reader: &'a StateReader,
    clock_status: ClockCheck,
    wall_ms: i64,
    stamped: Stamped,
}

impl ShardEnv for Env<'_> {
    fn applied(&self) -> (u64, i64) {
        self.reader.applied()
    }

    fn request(&self, key: &RequestKey) -> Result<Option<RememberedRequest>, StorageError> {
        self.reader.request(key)
    }

    fn stamp(&self) -> Result<i64, StampError> {
        let stamp = clock::stamp(&self.clock_status, self.wall_ms, self.reader.applied().1)?;
        self.stamped.0.set(Some(stamp));
        Ok(stamp)
    }
}

/// The simulated shell for a shard turn. It holds the shard's state machine for the duration of the turn.
struct ShardShell<'a> {
    live: &'a mut Process,
    w: &'a mut Core,
    shard: usize,
    core: Shard<Handle>,
}

impl shard::Host<Handle> for ShardShell<'_> {
    fn core(&mut self) -> &mut Shard<Handle> {
        &mut self.core
    }

    fn execute(
        &mut self,
        effect: Effect<Handle>,
        now: u64,
        env: &dyn ShardEnv,
        fx: &mut Vec<Effect<Handle>>,
    ) {
        let Self { live, w, shard, core } = self;
        let shard = *shard;
        match effect {
            Effect::Deliver { activation, input } => match live.shards[shard].actors.get_mut(&activation) {
                Some(actor) => {
                    actor.mailbox.push_back(Mail::Decide(input));
                    if actor.mailbox.len() == 1 {
                        live.schedule_decision(w, shard, activation);
                    }
                }
                None => core.on(Input::Gone { activation }, now, env, fx),
            },
            Effect::Propose(proposals) => {
                if let Err(error) = live.propose(w, &proposals) {
                    core.on(Input::NotProposed { proposals, error }, now, env, fx);
                }
            }
            Effect::Answer(handle, answer) => live.answered(w, handle, answer),
            Effect::Confirm(ticket) => live.confirm(w, shard, ticket),
            Effect::Load { activation, entity, term } => {
                let result = live.load(w, shard, activation, &entity, term);
                if w.tune.late_loads && w.rng.threads.gen_bool(0.5) {
                    live.input(w, shard, Input::Loaded { activation, result });
                } else {
                    core.on(Input::Loaded { activation, result }, now, env, fx);
                }
            }
            Effect::Stop { activation } => match live.shards[shard].actors.get_mut(&activation) {
                Some(actor) => {
                    actor.mailbox.push_back(Mail::Halt);
                    if actor.mailbox.len() == 1 {
                        live.schedule_decision(w, shard, activation);
                    }
                }
                None => core.on(Input::Gone { activation }, now, env, fx),
            },
            Effect::CloseLane(lane) => live.push(w, Event::CloseLane(lane)),
            Effect::Delivered(key, answer) => {
                live.notify_courier(w, okno_runtime::courier::Event::Delivered(key, answer));
            }
            Effect::Fired(key, answer) => live.notify_scanner(w, timers::Event::Fired(key, answer)),
            Effect::WorldChanged(index) => live.worlds.require(index),
            Effect::Quarantine { entity, reason } => {
                live.submit_system_op(w, SystemOp::Quarantine { entity, reason }, Handle::Nobody);
            }
            Effect::Fatal(okno_runtime::FatalError::Corruption(reason)) => live.quarantine(w, &reason),
            Effect::Fatal(end) => live.exit(w, ExitKind::Killed, end.to_string(), false),
        }
    }
}

impl Process {
    pub(super) fn shard_for(&self, key: &EntityKey) -> usize {
        self.shards.iter().position(|host| host.owns(key)).unwrap_or(0)
    }

    /// Puts an input into a shard's inbox and wakes the shard.
    pub(super) fn input(&mut self, w: &mut Core, shard: usize, input: Input<Handle>) {
        self.shards[shard].inbox.push(input);
        self.wake_shard(w, shard);
    }

    pub(super) fn wake_shard(&mut self, w: &mut Core, shard: usize) {
        let after = w.wake_us(self.ix);
        if self.shards[shard].wake.want(w.now + after) {
            self.at(w, after, SimEvent::Shard(shard as u16));
        }
    }

    /// Runs one turn of a shard and carries out its effects.
    pub(super) fn shard_turn(&mut self, w: &mut Core, shard: usize) {
        let inputs = std::mem::take(&mut self.shards[shard].inbox);
        let Some(core) = self.shards[shard].core.take() else { return };
        let reader = self.reader.clone();
        let env = Env {
            reader: &reader,
            clock_status: self.clock_status(w),
            wall_ms: self.wall_ms(w),
            stamped: Stamped::default(),
        };
        let (now, role) = (self.now_ms(w), self.role);
        let mut shell = ShardShell { live: self, w, shard, core };
        shard::turn(&mut shell, role, inputs, now, &env);
        let core = shell.core;
        w.watch_valid(self.ix, "a shard", core.validate());
        if let Some(stamp) = env.stamped.0.get() {
            self.check_stamp(w, env.clock_status, stamp);
        }
        let next = core.next_wake(now);
        self.shards[shard].term = core.term();
        self.shards[shard].core = Some(core);
        if let Some(at) = next {
            let after = self.after_us(w, at);
            if self.shards[shard].wake.want(w.now + after) {
                self.at(w, after, SimEvent::Shard(shard as u16));
            }
        }
    }

    /// Checks that a timestamp is not ahead of true time, provided that a majority of the clocks heard is
    /// correct. Older readings are extrapolated with this node's own clock, so its drift is allowed for.
    pub(super) fn check_stamp(&self, w: &mut Core, clock_status: ClockCheck, stamp: i64) {
        let bad = w.bad_clocks();
        if clock_status.clocks >= clock::CLOCKS_MIN && bad <= (clock_status.clocks - 1) / 2 {
            let ran_on_ms = if w.is_bad_clock(self.ix) { EXTRAPOLATION_ERROR_MS } else { 0 };
            let bound_ms = w.true_ms() + TOLERANCE_MS + CLOCK_GOOD_MS + ran_on_ms;
            w.watch.stamped(self.ix, stamp, bound_ms);
        }
    }

    fn propose(&mut self, w: &mut Core, proposals: &[Proposal]) -> Result<(), ProposeError> {
        if !self.is_open() {
            return Err(ProposeError::Closed);
        }
        // With nothing in flight, admit a whole turn's proposals even above a small limit. Production's limit
        // is always larger than a turn.
        if self.proposals > 0 && self.proposals + proposals.len() > w.tune.in_flight_max {
            return Err(ProposeError::Full);
        }
        self.proposals += proposals.len();
        self.push(w, Event::Propose(proposals.to_vec()));
        Ok(())
    }

    fn confirm(&mut self, w: &mut Core, shard: usize, ticket: u64) {
        let shard = shard as u16;
        if self.reads_open >= w.tune.reads_max {
            let notice = ShardNotice::ReadDone { ticket, result: Err(ReadError::Overloaded) };
            return self.notice(w, shard, notice);
        }
        self.reads_open += 1;
        let deadline_ms = self.read_deadline_ms(w);
        self.push(w, Event::Read(ReadRequest { id: ReadId::Shard { shard, ticket }, deadline_ms }));
    }

    fn load(
        &mut self,
        w: &mut Core,
        shard: usize,
        activation: u64,
        entity: &EntityKey,
        term: u64,
    ) -> LoadedAs {
        match StorageCells::new(self.reader.clone()).load(entity, term) {
            Ok(Loaded::Cell(cell)) => {
                let domain = !entity.is_system();
                let cell: Box<dyn AnyCell> = if domain {
                    Box::new(PanickingCell { inner: cell, panics: Arc::clone(&self.panics), failed: false })
                } else {
                    cell
                };
                let actor =
                    EntityActor { cell, history: CellHistory::default(), mailbox: VecDeque::new(), domain };
                self.shards[shard].actors.insert(activation, actor);
                LoadedAs::Ready
            }
            Ok(Loaded::Quarantined(reason)) => LoadedAs::Quarantined(reason),
            Ok(Loaded::Unusable(reason)) => {
                if !self.damaged {
                    w.watch_unusable(self.ix, entity, &reason);
                }
                LoadedAs::Unusable(reason)
            }
            Err(error) => {
                self.exit(w, ExitKind::Killed, format!("loading {entity}: {error}"), false);
                LoadedAs::Unusable(error.to_string())
            }
        }
    }

    fn schedule_decision(&mut self, w: &mut Core, shard: usize, activation: u64) {
        let (low, high) = w.tune.decide_us;
        let after = w.rng.threads.gen_range(low..=high) + w.wake_us(self.ix);
        self.at(w, after, SimEvent::Decide { shard: shard as u16, activation });
    }

    /// Lets an entity's actor process the next message in its mailbox.
    pub(super) fn decide(&mut self, w: &mut Core, shard: usize, activation: u64) {
        let Some(actor) = self.shards[shard].actors.get_mut(&activation) else { return };
        let gone = match actor.mailbox.pop_front() {
            None => false,
            Some(Mail::Halt) => true,
            Some(Mail::Decide(_)) if actor.domain && Panics::take(&self.panics.actors) => true,
            Some(Mail::Decide(input)) => {
                let output = actor.cell.handle(&input, &self.env);
                w.watch_valid(self.ix, "a cell", actor.history.validate(&input, &output));
                let more = !actor.mailbox.is_empty();
                self.input(w, shard, Input::Output { activation, output });
                if more {
                    self.schedule_decision(w, shard, activation);
                }
                false
            }
        };
        if gone {
            // The rest of its mailbox is dropped with it.
            self.shards[shard].actors.remove(&activation);
            self.input(w, shard, Input::Gone { activation });
        }
    }

    pub(super) fn answered(&mut self, w: &mut Core, handle: Handle, answer: Answer) {
        match handle {
            Handle::Admitted(admitted) => {
                self.free_place(w, &admitted.1, &answer);
                self.answered(w, admitted.0, answer);
            }
            Handle::Call { call, round } => self.call_answered(w, call, round, answer),
            Handle::Received(id) => self.received_answered(w, id, &answer),
            Handle::Bury(key) => {
                self.notify_courier(w, okno_runtime::courier::Event::DeadLettered(key, answer));
            }
            Handle::Time => self.notify_scanner(w, timers::Event::TimeDone),
            Handle::Purge => {
                let done = matches!(answer, Answer::Done { .. });
                self.notify_scanner(w, timers::Event::PurgeDone(done));
            }
            Handle::Marker => {
                let done = matches!(answer, Answer::Done { .. });
                self.notify_scanner(w, timers::Event::MarkerDone(done));
            }
            Handle::Nobody => {}
        }
    }
}
