//! The raft thread. It repeatedly takes all queued input and runs a turn of [`TurnRunner`]. It is the only writer
//! of the log and of `identity`. `core::turn` defines the steps of a turn.

use super::{
    fatal::EXIT_IO,
    hub::{APPEND_BOUNDS_US, Hub, RaftStatus},
    snapshots::Snapshots,
    system,
};
use crate::{
    api::StampError,
    core::{
        change::PeerInfo,
        clock::ClockCheck,
        driver::Driver,
        event::{Install, Persist},
        latency::Slowness,
        log_view::LogReadError,
        retention::Retention,
        steps,
        table::Table,
        turn::{self, Action, Shell, TurnRunner},
    },
    status::NodePhase,
    transport::Transport,
};
use okno_storage::{
    error::StorageError, identity::Identity, log::LogStore, members::Members as MemberTable,
    snapshot::SnapshotError, state::StateStore,
};
use parking_lot::Mutex;
use std::{
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    sync::{
        Arc,
        atomic::Ordering::{Acquire, Relaxed, Release},
    },
};

pub struct RaftThread {
    pub turns: TurnRunner,
    pub shell: ThreadShell,
    /// Set when raft panics because it could not read the log.
    pub unreadable: LogReadError,
}

/// The production `Shell` of the raft thread: its stores, the shared hub and the transport.
pub struct ThreadShell {
    pub hub: Arc<Hub>,
    pub log: LogStore,
    pub identity: Identity,
    /// The apply thread's state, locked here only to install a snapshot.
    pub state: Arc<Mutex<StateStore>>,
    pub transport: Arc<dyn Transport>,
}

impl RaftThread {
    /// Runs until stopped. Any error is fatal.
    pub fn run(mut self) {
        match catch_unwind(AssertUnwindSafe(|| self.turns())) {
            Ok(Ok(())) => {}
            Ok(Err(error)) => self.end(&error),
            // Do not use the driver again, because the panic left raft-rs in an unknown state.
            Err(panic) => match self.unreadable.get() {
                Some(error) => self.end(error),
                None => resume_unwind(panic),
            },
        }
        let hub = &self.shell.hub;
        for event in hub.inbox.close() {
            hub.reject_event(event);
        }
    }

    fn end(&self, error: &StorageError) {
        let hub = &self.shell.hub;
        match turn::quarantine_for(error) {
            Some(why) => hub.quarantine(&why.reason, &why.remedy),
            None => hub.fatal.exit(EXIT_IO, &format!("raft thread: {error}")),
        }
    }

    fn turns(&mut self) -> Result<(), StorageError> {
        let Self { turns, shell, .. } = self;
        let hub = shell.hub.clone();
        let tick = hub.settings.raft.tick;
        let mut next_tick = system::monotonic() + tick;
        let mut spare = Vec::new();
        loop {
            let wanted = hub.applied_wanted.load(Acquire);
            let mut taken = hub.inbox.take(next_tick, wanted, spare);
            let now = system::monotonic();
            let ticks = now >= next_tick;
            if ticks {
                // Skip the ticks missed during a long append. Otherwise a slow local disk would look like a
                // dead leader.
                next_tick = now + tick;
            }
            hub.count.turns.fetch_add(1, Relaxed);
            let mut append = turns.begin(shell, &mut taken, ticks, hub.ms_of(now))?;
            while let Some(due) = append {
                append = turns.resume(shell, due)?;
            }
            if taken.stop {
                return Ok(());
            }
            spare = taken.events;
        }
    }
}

impl ThreadShell {
    /// Runs a disk operation under the watchdog.
    fn timed<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> T {
        self.hub.disk_busy_since_ms.store(self.hub.now_ms(), Release);
        let out = work(self);
        self.hub.disk_busy_since_ms.store(0, Release);
        out
    }
}

impl Shell for ThreadShell {
    fn now_ms(&self) -> u64 {
        self.hub.now_ms()
    }

    fn replicated_ms(&self) -> i64 {
        self.hub.reader.applied().1
    }

    fn stamp(&self, replicated_ms: i64) -> Result<i64, StampError> {
        self.hub.stamp(replicated_ms)
    }

    fn check_clocks(&mut self) -> ClockCheck {
        self.hub.check_clocks()
    }

    fn peer_info(&self) -> PeerInfo {
        self.hub.peer_info()
    }

    fn slowness(&self) -> Option<Slowness> {
        self.hub.peers.lock().latency.slowness(self.hub.now_ms())
    }

    fn auto_level(&self) -> Option<u32> {
        self.hub.auto_level()
    }

    fn retention(&self) -> (Retention, Vec<u64>) {
        let purged = self.hub.purged.load(Acquire);
        let (mut retention, mut positions) = (
            self.hub
                .settings
                .raft
                .retention(self.hub.snapshots.free_bytes(), self.hub.disk_room.load(Acquire)),
            self.hub.positions(purged != 0),
        );
        if purged != 0 {
            // The usual tail still bounds the truncation beyond the purged index.
            positions.push(purged.max(self.hub.reader.applied().0.saturating_sub(retention.tail)));
            retention.tail = 0;
        }
        (retention, positions)
    }

    fn stores<T>(&mut self, work: impl FnOnce(&mut Identity, &LogStore) -> T) -> T {
        self.timed(|this| work(&mut this.identity, &this.log))
    }

    /// Performs an append and records its duration. This is the regular write path for entries, term and
    /// vote.
    fn append(&mut self, persist: Persist) -> Result<bool, StorageError> {
        let began = system::monotonic();
        let entries = persist.entries.len() as u64;
        self.stores(|identity, log| steps::persist(identity, log, persist))?;
        let took = began.elapsed();
        if entries > 0 {
            self.hub.synced.lock().reach(self.log.last_index());
        }
        self.hub.peers.lock().latency.record_sync(crate::limits::ms(took));
        let count = &self.hub.count;
        count.fsyncs.fetch_add(1, Relaxed);
        count.entries.fetch_add(entries, Relaxed);
        let took_us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        count.persist_us.fetch_add(took_us, Relaxed);
        let class =
            APPEND_BOUNDS_US.iter().position(|bound| took_us <= *bound).unwrap_or(APPEND_BOUNDS_US.len());
        count.appends[class].fetch_add(1, Relaxed);
        let slow = took >= self.hub.limits.disk_slow;
        count.slow_appends.fetch_add(u64::from(slow), Relaxed);
        Ok(slow)
    }

    fn install(
        &mut self,
        install: Install,
        persist: Persist,
    ) -> Result<Option<Arc<MemberTable>>, SnapshotError> {
        let Some((candidate, sender)) = self.hub.snapshots.claim(install.snapshot) else { return Ok(None) };
        let state = self.state.clone();
        let installed = self.timed(|this| {
            steps::install(candidate, &mut this.identity, &this.log, &mut state.lock(), persist)
        });
        // The sender may have disconnected.
        let _ = sender.send(installed.as_ref().map(|_| ()).map_err(ToString::to_string));
        let table = installed?;
        let hub = &self.hub;
        tracing::info!(index = install.index, "a copy of another member's database was installed");
        hub.snapshots.installed.fetch_add(1, Relaxed);
        hub.snapshots.set_record(self.identity.record().clone());
        hub.apply.installed();
        for listener in hub.listeners.read().iter() {
            listener.installed(install.index);
        }
        Ok(Some(table))
    }

    fn waiters<T>(&mut self, change: impl FnOnce(&mut Table) -> T) -> T {
        self.hub.waiters(change)
    }

    fn act(&mut self, action: Action) {
        let hub = &self.hub;
        match action {
            Action::Pinned => {
                hub.members.lock().set_pinned();
                tracing::info!("the incarnations of all members are pinned");
                hub.set_serving();
            }
            // The peers have been told of the quarantine, and a later heartbeat would make them follow this node again.
            Action::Send(_) if matches!(*hub.phase.borrow(), NodePhase::Quarantined { .. }) => {}
            Action::Send(messages) => self.transport.send(messages),
            Action::Apply(watermark) => {
                hub.committed.lock().reach(watermark);
                hub.apply.raise(watermark);
            }
            Action::Role(role) => hub.set_role(role),
            Action::Reply(reply) => hub.reply(reply),
            Action::Members(table) => hub.set_table(table),
            Action::Configured(configured) => hub.apply.configured(configured),
            Action::TakeSnapshot => Snapshots::take(hub),
            Action::SendSnapshot(message) => Snapshots::send(hub, message),
            Action::DropSnapshot => hub.snapshots.drop_snapshot(),
            Action::Quarantine(why) => hub.quarantine(&why.reason, &why.remedy),
            Action::Push(event) => hub.push(event),
            Action::Count(count) => {
                hub.count.proposals.fetch_add(count.proposals, Relaxed);
                hub.count.reads.fetch_add(count.reads, Relaxed);
                hub.count.refused_messages.fetch_add(count.refused, Relaxed);
            }
        }
    }

    /// Publishes the raft status, and tells the transport which voters do not need entries urgently.
    fn publish(&mut self, driver: &Driver) {
        self.transport.set_spare(&driver.spare());
        if !matches!(*self.hub.phase.borrow(), NodePhase::Quarantined { .. }) {
            *self.hub.raft_status.lock() = RaftStatus {
                leader: driver.leader(),
                commit: driver.watermark(),
                last_index: driver.last_index(),
                first_index: self.log.first_index(),
                matches: driver.matches(),
            };
        }
    }
}
