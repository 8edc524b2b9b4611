//! A simulated office server: a disk that loses unsynced writes and may fail at any write, a clock, and the
//! office program. The program joins the cluster, has at most one sync request in flight, and ticks
//! periodically.

use super::{
    OfficeSim,
    faults::SyncFault,
    link::{Down, OfficeLink, Up},
    region::OFFICE,
};
use crate::{config::Kind, core::Core, world::World};
use bytes::Bytes;
use okno_checks::invariants::Invariant;
use okno_domain::{
    exchange::Content,
    level,
    office_sync::{Pass, PassStatus},
};
use okno_runtime::office::{Now, Office, Route, Status, SyncRequest, SyncResponse};
use okno_storage::{
    engine::{Batch, Cf, Engine, Read, Sync, Visit},
    error::StorageError,
    memory::MemoryEngine,
};
use rand::Rng;
use rand_chacha::ChaCha8Rng;
use std::sync::{
    Arc,
    atomic::{AtomicI64, Ordering::Relaxed},
};
use uuid::Uuid;

/// How long the program waits for a node's response before trying the next node, in microseconds.
const SYNC_WITHIN_US: u64 = 1_500_000;
/// The pause between sync requests of a fenced server.
const FENCED_PAUSE_US: u64 = 400_000;
const RESTART_US: (u64, u64) = (20_000, 1_500_000);

/// A disk that fails once a countdown of writes runs out. The failing write may still have reached the disk.
struct Disk {
    engine: MemoryEngine,
    /// The number of writes until the failure. A negative value disables it.
    writes_left: AtomicI64,
}

impl Read for Disk {
    fn get(&self, cf: Cf, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        self.engine.get(cf, key)
    }
    fn scan(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        self.engine.scan(cf, from, to, visit)
    }
    fn scan_back(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        self.engine.scan_back(cf, from, to, visit)
    }
}

impl Engine for Disk {
    fn write(&self, batch: Batch, sync: Sync) -> Result<(), StorageError> {
        let left = self.writes_left.load(Relaxed);
        self.writes_left.store(left - i64::from(left > 0), Relaxed);
        if left == 1 {
            self.engine.write(batch, Sync::No)?;
        } else if left != 0 {
            return self.engine.write(batch, sync);
        }
        Err(StorageError::Engine("the machine has stopped".into()))
    }

    fn view(&self) -> Arc<dyn Read> {
        self.engine.view()
    }

    fn stats(&self) -> Vec<(&'static str, u64)> {
        Vec::new()
    }
}

impl Disk {
    fn new(engine: MemoryEngine) -> Arc<Self> {
        Arc::new(Self { engine, writes_left: AtomicI64::new(-1) })
    }

    /// Returns the disk as it is after a crash, with a random suffix of the unsynced writes lost.
    fn after_crash(&self, rng: &mut ChaCha8Rng) -> Arc<Self> {
        let unsynced = self.engine.unsynced();
        let keep = [0, unsynced, rng.gen_range(0..=unsynced)][rng.gen_range(0..3)];
        Self::new(self.engine.crash(keep))
    }
}

pub struct OfficeServer {
    disk: Arc<Disk>,
    pub pass: Pass,
    /// True once the cluster has accepted `pass` since the program last started. Only then does the next
    /// start increment `pass.starts`.
    confirmed: bool,
    /// The invitation code, until it has been claimed.
    pub invitation: Option<[u8; 32]>,
    pub program: Option<Office>,
    /// The time at which the program started or will start. It is `u64::MAX` once the server is permanently
    /// off.
    pub start_us: u64,
    /// The offset of the server's wall clock from true time.
    pub offset_ms: i64,
    pub link: OfficeLink,
    /// The node that the server currently sends requests to.
    pub node: usize,
    /// The tag of the sync request in flight. `next_sync_us` is its timeout, or the time at which the next one is
    /// due.
    in_flight: Option<u64>,
    next_sync_us: u64,
    /// True if this server is a clone of another one's disk. Nobody works at it.
    pub stolen: bool,
    /// The fault to trigger the next time that calls wait for the office to sync.
    pub sync_fault: Option<SyncFault>,
}

impl OfficeServer {
    pub fn invited(code: [u8; 32], rng: &mut ChaCha8Rng) -> Self {
        let pass =
            Pass { generation: 0, machine: rng.r#gen(), starts: 1, start: Uuid::from_u128(rng.r#gen()) };
        Self {
            disk: Disk::new(MemoryEngine::new()),
            pass,
            confirmed: false,
            invitation: Some(code),
            program: None,
            start_us: 0,
            offset_ms: rng.gen_range(-900..=900),
            link: OfficeLink::draw(rng),
            node: rng.gen_range(0..3),
            in_flight: None,
            next_sync_us: 0,
            stolen: false,
            sync_fault: None,
        }
    }

    /// Returns a new server with an image of this one's current disk.
    pub fn clone_disk(&self, start_us: u64, rng: &mut ChaCha8Rng) -> Self {
        let (disk, pass, confirmed) = (self.disk.after_crash(rng), self.pass.clone(), self.confirmed);
        Self {
            disk,
            pass,
            confirmed,
            invitation: None,
            start_us,
            stolen: true,
            ..Self::invited([0; 32], rng)
        }
    }

    pub(super) fn disk(&self) -> &dyn Read {
        &*self.disk
    }

    pub const fn is_confirmed(&self) -> bool {
        self.confirmed
    }

    pub fn now(&self, w: &Core) -> Now {
        let steady_ms = (w.now / 1_000).saturating_add_signed(w.global_jump_ms);
        // The host's uptime runs on across a crash, so the office must keep the time whatever its wall clock says.
        Now {
            wall_ms: w.true_ms() + self.offset_ms,
            monotonic_ms: steady_ms,
            uptime_ms: w.true_ms(),
            boot: 1,
        }
    }

    pub fn route(&self, w: &Core) -> Option<Route> {
        self.program.as_ref().map(|office| office.route(self.now(w)))
    }

    pub fn status(&self, w: &Core) -> Option<Status> {
        self.program.as_ref()?.status(self.now(w)).ok()
    }

    /// Makes the server crash at its nth next write. A negative number cancels this.
    pub fn crash_after(&self, writes: i64) {
        self.disk.writes_left.store(writes, Relaxed);
    }

    pub fn switch_off(&mut self) {
        (self.program, self.invitation, self.in_flight, self.start_us) = (None, None, None, u64::MAX);
    }
}

impl OfficeSim {
    /// Runs a step of a server's program. Returns `None` if the program is not running or crashed during the
    /// step.
    pub(super) fn run<T>(
        &mut self,
        world: &mut World,
        at: usize,
        step: impl FnOnce(&mut Office, Now) -> Result<T, StorageError>,
    ) -> Option<T> {
        let server = &mut self.servers[at];
        let now = server.now(&world.w);
        let result = step(server.program.as_mut()?, now);
        result.inspect_err(|error| self.failed(world, at, error)).ok()
    }

    fn failed(&mut self, world: &mut World, at: usize, error: &StorageError) {
        if self.servers[at].disk.writes_left.load(Relaxed) == 0 {
            world.w.count(Kind::OfficeTorn);
        } else {
            world
                .w
                .watch
                .violation(Invariant::StopsWhenWrong, format!("an office's sound machine ends: {error}"));
        }
        self.crash(world, at);
    }

    pub(super) fn crash(&mut self, world: &mut World, at: usize) {
        world.log_office(|| format!("m{at} is down"));
        let server = &mut self.servers[at];
        (server.program, server.in_flight) = (None, None);
        server.disk = server.disk.after_crash(&mut self.rng);
        server.start_us = world.w.now + self.rng.gen_range(RESTART_US.0..=RESTART_US.1);
        if !self.healed && self.rng.gen_bool(0.2) {
            // Crash again, possibly while recovering from the previous crash.
            server.crash_after(self.rng.gen_range(1..6));
        }
        self.break_calls(at);
    }

    fn start(&mut self, world: &mut World, at: usize) {
        let server = &mut self.servers[at];
        if std::mem::take(&mut server.confirmed) {
            server.pass.starts += 1;
            server.pass.start = Uuid::from_u128(self.rng.r#gen());
        }
        server.start_us = world.w.now;
        world.log_office(|| format!("m{at} starts as {:?}", server.pass));
        match Office::open(server.disk.clone(), OFFICE, server.pass.clone(), server.now(&world.w)) {
            Ok(office) => server.program = Some(office),
            Err(error) => self.failed(world, at, &error),
        }
    }

    pub(super) fn tick(&mut self, world: &mut World, at: usize) {
        let server = &self.servers[at];
        if server.program.is_none() && server.invitation.is_none() && server.start_us <= world.w.now {
            self.start(world, at);
        }
        self.run(world, at, Office::tick);
        let server = &mut self.servers[at];
        if server.next_sync_us <= world.w.now {
            server.node += usize::from(server.in_flight.is_some());
            self.send_sync(world, at);
        }
    }

    fn send_sync(&mut self, world: &mut World, at: usize) {
        let OfficeServer { invitation, pass, .. } = &self.servers[at];
        let bytes = match *invitation {
            Some(code) => SyncRequest::Claim { code, pass: pass.clone(), secret: Content(vec![7; 32]) }
                .encode(level::OFFICES),
            None => self.run(world, at, Office::next_request),
        };
        let Some(bytes) = bytes else { return };
        let (tag, server) = (world.w.next_id(), &mut self.servers[at]);
        (server.in_flight, server.next_sync_us) = (Some(tag), world.w.now + SYNC_WITHIN_US);
        if server.route(&world.w) == Some(Route::Wait) {
            self.arm_sync_fault(at);
        }
        self.owners.request_sent(tag, &self.servers[at], &world.w);
        let node = self.servers[at].node;
        self.send_up(world, Some(at), node, tag, Up::Sync(bytes));
    }

    /// Handles a response to the server's own sync request, and ignores other tags.
    pub(super) fn answered(&mut self, world: &mut World, at: usize, tag: u64, down: &Down) {
        let server = &mut self.servers[at];
        if server.in_flight.take_if(|in_flight| *in_flight == tag).is_none() {
            return;
        }
        let Down::Synced(bytes) = down else {
            (server.node, server.next_sync_us) = (server.node + 1, world.w.now);
            return;
        };
        let response = match SyncResponse::decode(bytes) {
            Ok(response) => response,
            Err(error) => {
                return world.w.watch.violation(Invariant::StopsWhenWrong, format!("an answer: {error}"));
            }
        };
        let in_charge = response.standing.verdict == PassStatus::InCharge;
        server.link.heard_us = world.w.now;
        if server.invitation.take().is_some() {
            server.pass.generation = response.standing.generation;
            server.next_sync_us = 0;
            if !in_charge {
                // The invitation has expired.
                server.switch_off();
            }
            return;
        }
        server.confirmed |= in_charge;
        world.log_office(|| {
            let frame =
                response.frame.as_ref().map(|frame| (frame.place.index, frame.level, frame.has_changes()));
            let s = &response.standing;
            format!(
                "m{at} hears {:?} {:?} told {:?} at {}, frame {frame:?}",
                s.verdict, s.keeping, s.synced, s.index
            )
        });
        let waited = server.route(&world.w) == Some(Route::Wait);
        self.run(world, at, |office, now| office.on_response(response, now));
        let server = &mut self.servers[at];
        if waited && !server.stolen && server.route(&world.w) == Some(Route::Cluster) {
            world.w.watch.office.iter_mut().for_each(|ledger| ledger.returned(server.pass.generation));
        }
        if world.w.trace.is_enabled() {
            let status = server.status(&world.w);
            world.log_office(|| format!("m{at} is {status:?}"));
        }
        if server.route(&world.w) == Some(Route::Fenced) {
            if !self.may_fence {
                world
                    .w
                    .watch
                    .violation(Invariant::OfficeReturns, "the office's only machine is fenced".to_owned());
            }
            server.next_sync_us = world.w.now + FENCED_PAUSE_US;
        } else {
            self.send_sync(world, at);
        }
    }
}
