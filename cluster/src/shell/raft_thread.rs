//! The raft thread. It repeatedly takes all queued input and runs a turn of [`Turns`]. It is the only writer
//! of the log and of `identity`. `core::turn` defines the steps of a turn.

use super::{
    fatal::EXIT_IO,
    hub::{APPEND_BOUNDS_US, Hub, RaftFacts},
    snapshots::Copies,
    system,
};
use crate::{
    api::StampError,
    core::{
        change::Known,
        clock::Verdict,
        driver::Driver,
        event::{Install, Persist},
        log_view::Unreadable,
        retention::Retention,
        steps,
        table::Table,
        turn::{self, Action, Shell, Turns},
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
    pub turns: Turns,
    pub hands: Hands,
    /// Set when raft panics because it could not read the log.
    pub unreadable: Unreadable,
}

/// The production `Shell` of the raft thread: its stores, the shared hub and the transport.
pub struct Hands {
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
        let hub = &self.hands.hub;
        for event in hub.inbox.close() {
            hub.answer_unseen(event);
        }
    }

    fn end(&self, error: &StorageError) {
        let hub = &self.hands.hub;
        match turn::ended(error) {
            Some(why) => hub.quarantine(&why.reason, &why.remedy),
            None => hub.fatal.exit(EXIT_IO, &format!("raft thread: {error}")),
        }
    }

    fn turns(&mut self) -> Result<(), StorageError> {
        let Self { turns, hands, .. } = self;
        let hub = hands.hub.clone();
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
            let mut append = turns.begin(hands, &mut taken, ticks, hub.ms_of(now))?;
            while let Some(due) = append {
                append = turns.go_on(hands, due)?;
            }
            if taken.stop {
                return Ok(());
            }
            spare = taken.events;
        }
    }
}

impl Hands {
    /// Runs a disk operation under the watchdog.
    fn timed<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> T {
        self.hub.disk_busy_since_ms.store(self.hub.now_ms(), Release);
        let out = work(self);
        self.hub.disk_busy_since_ms.store(0, Release);
        out
    }
}

impl Shell for Hands {
    fn now_ms(&self) -> u64 {
        self.hub.now_ms()
    }

    fn replicated_ms(&self) -> i64 {
        self.hub.reader.applied().1
    }

    fn stamp(&self, replicated_ms: i64) -> Result<i64, StampError> {
        self.hub.stamp(replicated_ms)
    }

    fn look_at_clocks(&mut self) -> Verdict {
        self.hub.look_at_clocks()
    }

    fn known(&self) -> Known {
        self.hub.known()
    }

    fn own_level(&self) -> Option<u32> {
        self.hub.own_level()
    }

    fn kept(&self) -> (Retention, Vec<u64>) {
        (self.hub.settings.raft.retention(), self.hub.positions())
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
        let count = &self.hub.count;
        count.fsyncs.fetch_add(1, Relaxed);
        count.entries.fetch_add(entries, Relaxed);
        let took_us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        count.persist_us.fetch_add(took_us, Relaxed);
        let class =
            APPEND_BOUNDS_US.iter().position(|bound| took_us <= *bound).unwrap_or(APPEND_BOUNDS_US.len());
        count.appends[class].fetch_add(1, Relaxed);
        let slow = took >= self.hub.settings.disk_slow;
        count.slow_appends.fetch_add(u64::from(slow), Relaxed);
        Ok(slow)
    }

    fn install(
        &mut self,
        install: Install,
        persist: Persist,
    ) -> Result<Option<Arc<MemberTable>>, SnapshotError> {
        let Some((candidate, tell)) = self.hub.copies.claim(install.copy) else { return Ok(None) };
        let state = self.state.clone();
        let installed = self.timed(|this| {
            steps::install(candidate, &mut this.identity, &this.log, &mut state.lock(), persist)
        });
        // The sender may have disconnected.
        let _ = tell.send(installed.as_ref().map(|_| ()).map_err(ToString::to_string));
        let table = installed?;
        let hub = &self.hub;
        tracing::info!(index = install.index, "a copy of another member's database was installed");
        hub.copies.installed.fetch_add(1, Relaxed);
        hub.copies.set_record(self.identity.record().clone());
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
                hub.serving();
            }
            Action::Send(messages) => self.transport.send(messages),
            Action::Apply(watermark) => hub.apply.raise(watermark),
            Action::Role(role) => hub.set_role(role),
            Action::Reply(reply) => hub.reply(reply),
            Action::Members(table) => hub.set_table(table),
            Action::Configured(configured) => hub.apply.configured(configured),
            Action::TakeCopy => Copies::take(hub),
            Action::SendCopy(message) => Copies::send(hub, message),
            Action::DropCopy => hub.copies.drop_copy(),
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
            *self.hub.facts.lock() = RaftFacts {
                leader: driver.leader(),
                commit: driver.watermark(),
                last_index: driver.last_index(),
                first_index: self.log.first_index(),
                matches: driver.matches(),
            };
        }
    }
}
