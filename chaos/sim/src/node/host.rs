//! A simulated host: the disk, clock and fault state that outlive a node's process.

use super::{Process, shards::Panics, snapshots::InstallPoint};
use crate::{
    clock::Clock,
    config::Kind,
    core::{Core, ExitKind},
    files::Blob,
};
use okno_checks::invariants::Invariant;
use okno_cluster::core::steps;
use okno_domain::file::FileId;
use okno_storage::{
    engine::{Batch, Cf, Engine, Read, Sync},
    identity::{Identity, IdentityMedium, IdentityRecord},
    memory::{MemoryEngine, MemoryIdentity},
    snapshot::MemoryDisk,
};
use rand::Rng;
use std::{collections::BTreeMap, ops::ControlFlow, sync::Arc};
use uuid::Uuid;

/// The maximum number of bytes that a torn write of an identity slot persists. It is less than the shortest
/// record, whose last field is the one that changed.
const TORN_MAX: usize = 100;

/// The faults currently set on a host's disk.
#[derive(Debug, Clone, Copy, Default)]
pub struct Disk {
    /// If set, the duration range of every append, in microseconds.
    pub slow_us: Option<(u64, u64)>,
    /// If set, the next append hangs for this many microseconds.
    pub hang_us: Option<u64>,
    /// The next append fails.
    pub fail: bool,
    /// If set, the process stops this way during the next append, after messages were sent but before the
    /// append is durable.
    pub cut: Option<ExitKind>,
    /// If set, this fault stops the process while it receives or installs its next snapshot.
    pub armed: Option<Kind>,
}

pub struct Machine {
    pub store: MemoryDisk,
    pub medium: MemoryIdentity,
    /// The replicas of files stored outside the log.
    pub blobs: BTreeMap<FileId, Blob>,
    /// The incarnation recorded in `identity`.
    pub incarnation: Uuid,
    pub clock: Clock,
    pub disk: Disk,
    pub panics: Arc<Panics>,
    pub process: Option<Process>,
    /// True if stored data on this host was corrupted or wiped.
    pub damaged: bool,
    /// True if the host's data was deleted and reinitialised.
    pub wiped: bool,
    /// True if the host stays down: it is quarantined, was taken out of service, or is an unused spare.
    pub gone: bool,
    /// True if a fault temporarily prevents the process from starting.
    pub held: bool,
    /// The number of snapshots installed by earlier processes.
    installs: u64,
    /// The time until which the process is paused.
    pub paused_until: u64,
}

impl Machine {
    pub fn new(engine: MemoryEngine, record: IdentityRecord) -> Self {
        let (medium, incarnation) = (MemoryIdentity::new(), record.incarnation);
        let identity = Identity::create(Box::new(medium.clone()), record);
        let identity = identity.expect("a new medium in memory takes its first record");
        let store = MemoryDisk::new(&identity.record().live_directory, engine);
        Self {
            store,
            medium,
            blobs: BTreeMap::new(),
            incarnation,
            clock: Clock::default(),
            disk: Disk::default(),
            panics: Arc::default(),
            process: None,
            damaged: false,
            wiped: false,
            gone: false,
            held: false,
            installs: 0,
            paused_until: 0,
        }
    }

    /// Returns the current record in `identity`.
    pub fn identity(&self) -> Option<IdentityRecord> {
        Some(Identity::open(Box::new(self.medium.clone())).ok()?.record().clone())
    }

    /// Runs `okno init` on an empty host.
    pub fn init(&mut self, record: IdentityRecord) {
        let fresh = Self::new(MemoryEngine::new(), record);
        (self.store, self.medium, self.incarnation) = (fresh.store, fresh.medium, fresh.incarnation);
        (self.damaged, self.wiped, self.gone) = (false, false, false);
    }

    /// Returns the number of snapshots installed, including by the running process.
    pub fn snapshots_installed(&self) -> u64 {
        self.installs + self.process.as_ref().map_or(0, |process| process.installs)
    }

    /// Returns the name of the database that `identity` refers to.
    pub fn live_directory(&self) -> Option<String> {
        Some(self.identity()?.live_directory)
    }

    /// Returns the database that `identity` refers to.
    pub fn engine(&self) -> Option<MemoryEngine> {
        self.store.database(&self.live_directory()?)
    }

    /// Ends the process and decides which of its writes survive for the next one.
    pub fn down(&mut self, how: ExitKind, w: &mut Core) {
        let Some(mut process) = self.process.take() else { return };
        if self.disk.armed == Some(Kind::CutCopy) && process.interrupts_snapshot() {
            self.disk.armed = None;
            w.count(Kind::CutCopy);
        }
        self.installs += process.installs;
        if let Some(writing) = process.raft.append.take() {
            // The append was never acknowledged, so all, part or none of it may have reached the disk.
            let persist = writing.append.persist;
            let votes = persist.voted || persist.lower.is_some();
            let how_far: usize = w.rng.disk.gen_range(0..4);
            if persist.install.is_some() {
                let step = match self.disk.armed {
                    Some(Kind::InstallUnnamed) => InstallPoint::Unnamed,
                    Some(Kind::InstallTorn) => InstallPoint::Torn,
                    Some(Kind::InstallNamed) => InstallPoint::Named,
                    _ => [InstallPoint::Unnamed, InstallPoint::Torn, InstallPoint::Named][how_far.min(2)],
                };
                let before = self.live_directory();
                let tear = w.rng.disk.gen_range(0..TORN_MAX);
                let came_to = process.break_install(persist, step, how, tear, &self.medium);
                let named = self.live_directory() != before;
                if named != (came_to == Some(InstallPoint::Named)) {
                    let detail = format!(
                        "node {}: the end came in an install at {came_to:?}, and `identity` names {} database",
                        process.ix + 1,
                        if named { "the new" } else { "the old" }
                    );
                    w.watch.violation(Invariant::StopsWhenWrong, detail);
                }
                self.installs += u64::from(named);
                if came_to == Some(step)
                    && let Some(kind) = self.disk.armed.take_if(|kind| *kind != Kind::CutCopy)
                {
                    w.count(kind);
                }
            } else if how_far == 0 && votes && how != ExitKind::Killed && slots_intact(&self.medium) {
                self.medium.tear_next_write(w.rng.disk.gen_range(0..TORN_MAX));
                if steps::write_vote(&mut process.identity, &persist).is_ok() {
                    // Nothing was written, so cancel the tear before it hits a later write.
                    self.medium.cancel_tear();
                }
            } else if how_far >= 1 {
                let hard_state = persist.hard_state;
                let written = steps::write_vote(&mut process.identity, &persist);
                debug_assert!(written.is_ok(), "memory takes it");
                if how_far >= 2 {
                    let written = process.log.persist(
                        persist.entries,
                        hard_state,
                        how_far == 3 && how != ExitKind::Killed,
                    );
                    debug_assert!(written.is_ok(), "memory takes it");
                }
            }
        }
        let directory = self.live_directory().unwrap_or_default();
        let unsynced = self.engine().map_or(0, |engine| engine.unsynced());
        let keep = match how {
            ExitKind::Killed => unsynced,
            // Often lose all or none of the unsynced writes, and otherwise a suffix.
            ExitKind::PowerLost | ExitKind::FsyncFailed => match w.rng.disk.gen_range(0..4) {
                0 => 0,
                1 => unsynced,
                _ => w.rng.disk.gen_range(0..=unsynced),
            },
        };
        drop(process);
        let killed = how == ExitKind::Killed;
        self.store = self
            .store
            .crash(&directory, keep, |loose| if killed { loose } else { w.rng.disk.gen_range(0..=loose) });
        self.disk.hang_us = None;
        self.disk.fail = false;
        self.disk.cut = None;
        self.paused_until = 0;
    }

    /// Tears an identity slot, as a power failure during its write would. Does nothing while the other slot
    /// is damaged, because `identity` is not designed to survive two faults at once.
    pub fn tear(&mut self, w: &mut Core) {
        if !slots_intact(&self.medium) {
            return;
        }
        let Some(process) = &mut self.process else { return };
        self.medium.tear_next_write(w.rng.disk.gen_range(0..TORN_MAX));
        let last = process.log.last_index();
        let term = process.log.term(last).ok().flatten().unwrap_or(0);
        // An unchanged record is not written, and the tear must not hit a later write.
        if steps::record_synced(&mut process.identity, (term, last)).is_ok() {
            // The write to tear resets the synced log position in `identity`. That is harmless even if it
            // completes, because the position is only a lower bound.
            if last > 0 {
                let torn = process.identity.update(|r| (r.synced_term, r.synced_index) = (0, 0));
                debug_assert!(torn.is_err(), "the power went");
            } else {
                self.medium.cancel_tear();
            }
        }
    }

    /// Deletes the host's data and runs `okno init` again.
    pub fn wipe(&mut self, record: IdentityRecord) {
        let fresh = Self::new(MemoryEngine::new(), record);
        (self.store, self.medium, self.incarnation) = (fresh.store, fresh.medium, fresh.incarnation);
        (self.damaged, self.wiped) = (true, true);
        self.blobs.clear();
    }

    /// Flips a byte in one identity slot, provided that the other slot can replace it. Returns true if it
    /// did.
    pub fn corrupt_identity(&mut self, slot: usize, byte: usize) -> bool {
        let intact = slots_intact(&self.medium);
        if intact {
            self.medium.corrupt(slot, byte);
        }
        intact
    }

    /// Flips a bit in a stored value and returns its column family and key. Each family is equally likely,
    /// whatever its size.
    pub fn corrupt(&mut self, pick: u64) -> Option<String> {
        const FAMILIES: [Cf; 5] = [Cf::Log, Cf::Entity, Cf::Journal, Cf::Request, Cf::Outbox];
        let cf = FAMILIES[usize::try_from(pick % 5).unwrap_or(0)];
        let mut rows: Vec<(Vec<u8>, Vec<u8>)> = Vec::new();
        let engine = self.engine()?;
        let scanned = engine.scan(cf, &[], okno_storage::keys::END, &mut |key, value| {
            rows.push((key.to_vec(), value.to_vec()));
            ControlFlow::Continue(())
        });
        scanned.ok()?;
        if rows.is_empty() {
            return None;
        }
        let (key, mut value) = rows.swap_remove(usize::try_from(pick / 5).ok()? % rows.len());
        let at = usize::try_from(pick / 7).ok()? % value.len().max(1);
        *value.get_mut(at)? ^= 1 << (pick % 8);
        let mut batch = Batch::default();
        let what = format!("{} {}", cf.name(), String::from_utf8_lossy(&key).escape_debug());
        batch.put(cf, key, value);
        engine.write(batch, Sync::Yes).ok()?;
        self.damaged = true;
        if let Some(process) = &mut self.process {
            process.damaged = true;
        }
        Some(what)
    }
}

/// Returns true if both identity slots are written, readable and interchangeable.
pub(super) fn slots_intact(medium: &MemoryIdentity) -> bool {
    let directory_in = |slot| {
        let bytes = medium.read(slot).ok()??;
        let mut directory_in = MemoryIdentity::new();
        directory_in.write(slot, &bytes).ok()?;
        Some(Identity::open(Box::new(directory_in)).ok()?.record().live_directory.clone())
    };
    // After a snapshot install, the older slot refers to a deleted database until the next write.
    directory_in(0).is_some_and(|one| directory_in(1) == Some(one))
}
