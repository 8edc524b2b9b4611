//! Snapshot transfer between virtual nodes. Production code ([`steps`], [`snapshot`]) offers, receives,
//! verifies and installs snapshots. Only the transport is simulated: chunks travel over the simulated links
//! instead of a gRPC stream.

use super::{Process, host::slots_intact};
use crate::{
    core::{Core, ExitKind},
    net::Packet,
    queue::SimEvent,
};
use bytes::Bytes;
use okno_cluster::{
    core::{
        event::{Event, Install, Persist},
        steps,
    },
    settings::level,
};
use okno_storage::{
    members::Members as MemberTable,
    memory::MemoryIdentity,
    snapshot::{
        self, Candidate, ChunkPosition, ChunkResult, DatabaseHome, Receiver, SnapshotError, SnapshotOrigin,
        Source,
    },
};
use raft::eraftpb::Message;
use rand::Rng;
use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering},
};

/// The range of times to take a snapshot, which reads the whole database.
const TAKE_US: (u64, u64) = (5_000, 400_000);
/// The inactivity timeout after which a transfer fails.
const TRANSFER_TIMEOUT_US: u64 = 1_500_000;
/// The chunk size. It is small so that transfers can be interrupted at many points.
const CHUNK_BYTES: usize = 16 * 1024;

/// The point that a snapshot install had reached when the process stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum InstallPoint {
    /// `identity` does not refer to the snapshot yet.
    Unnamed,
    /// The write that makes `identity` refer to the snapshot was torn.
    Torn,
    /// `identity` refers to the snapshot.
    Named,
}

#[derive(Default)]
pub(super) struct Snapshots {
    source: Option<Arc<dyn Source>>,
    sending: Option<Sending>,
    receiving: Option<Receiving>,
    /// Received and verified snapshots by id, each with its sender and transfer id.
    candidates: BTreeMap<u64, (Candidate, u64, u64)>,
    next: u64,
    /// If true, the process must stop while receiving a snapshot.
    cut: bool,
}

impl Snapshots {
    pub(super) fn new(cut: bool) -> Self {
        Self { cut, ..Self::default() }
    }
}

struct Sending {
    to: u64,
    transfer: u64,
    source: Arc<dyn Source>,
    heard_us: u64,
}

struct Receiving {
    from: u64,
    transfer: u64,
    message: Box<Message>,
    receiver: Receiver,
}

impl Process {
    pub(super) fn index_of(node: u64) -> usize {
        usize::try_from(node - 1).unwrap_or(usize::MAX)
    }

    /// Discards a received snapshot that raft does not need.
    pub(super) fn discard_snapshot(&mut self, w: &mut Core, copy: u64) {
        if let Some((_, from, transfer)) = self.snapshots.candidates.remove(&copy) {
            w.send_lossy(self.ix, Self::index_of(from), Packet::SnapshotDone { transfer, installed: false });
        }
    }

    pub(super) fn drop_snapshot(&mut self) {
        self.snapshots.source = None;
    }

    /// Starts taking a snapshot, which completes after a random delay.
    pub(super) fn begin_snapshot(&mut self, w: &mut Core) {
        let after = w.rng.threads.gen_range(TAKE_US.0..=TAKE_US.1);
        self.at(w, after, SimEvent::Snapshot);
    }

    pub(super) fn take_snapshot(&mut self, w: &mut Core) {
        let taken = self.home.take(&SnapshotOrigin::new(self.identity.record()), &mut |_| true);
        let copied = taken.and_then(|source| Ok((steps::snapshot_info(source.manifest())?, source)));
        let facts = match copied {
            Ok((facts, source)) => {
                w.watch.stats.snapshots += 1;
                self.snapshots.source = Some(source);
                Some(facts)
            }
            Err(SnapshotError::Storage(error)) => {
                self.failed(w, "taking a copy", &error);
                None
            }
            Err(_) => None,
        };
        self.push(w, Event::SnapshotTaken(facts));
    }

    pub(super) fn send_snapshot(&mut self, w: &mut Core, message: Message) {
        let to = message.to;
        let index = message.get_snapshot().get_metadata().index;
        let source = self.snapshots.source.clone().filter(|s| s.manifest().index == index);
        let manifest = source.as_ref().and_then(|s| s.manifest().encode().ok());
        let (Some(source), Some(manifest)) = (source, manifest) else {
            return self.push(w, Event::SnapshotSent { to, installed: false });
        };
        let transfer = w.next_id();
        self.snapshots.sending = Some(Sending { to, transfer, source, heard_us: w.now });
        let message = Box::new(message);
        let begin = Packet::SnapshotBegin { transfer, manifest: manifest.into(), message };
        w.send_lossy(self.ix, Self::index_of(to), begin);
        self.at(w, TRANSFER_TIMEOUT_US, SimEvent::SnapshotTimeout(transfer));
    }

    /// Fails the transfer if it has been silent for the whole timeout, and otherwise rearms the timer.
    pub(super) fn check_transfer_timeout(&mut self, w: &mut Core, transfer: u64) {
        let Some(sending) = self.snapshots.sending.as_ref().filter(|s| s.transfer == transfer) else {
            return;
        };
        let silent = w.now.saturating_sub(sending.heard_us);
        if silent < TRANSFER_TIMEOUT_US {
            return self.at(w, TRANSFER_TIMEOUT_US - silent, SimEvent::SnapshotTimeout(transfer));
        }
        self.transfer_over(w, transfer, false);
    }

    fn transfer_over(&mut self, w: &mut Core, transfer: u64, installed: bool) {
        if let Some(sending) = self.snapshots.sending.take_if(|s| s.transfer == transfer) {
            self.push(w, Event::SnapshotSent { to: sending.to, installed });
        }
    }

    pub fn snapshot_packet(&mut self, w: &mut Core, from: usize, packet: Packet) {
        if !self.is_open() {
            return;
        }
        let node = from as u64 + 1;
        match packet {
            Packet::SnapshotBegin { transfer, manifest, message } => {
                let begun = self.receive(w, node, transfer, &manifest, message);
                if !begun {
                    w.send_lossy(self.ix, from, Packet::SnapshotDone { transfer, installed: false });
                }
            }
            Packet::SnapshotWanted { transfer, wanted } => {
                let Some(sending) = self.snapshots.sending.as_mut().filter(|s| s.transfer == transfer) else {
                    return;
                };
                sending.heard_us = w.now;
                let Ok(data) = sending.source.read(wanted.file, wanted.offset, CHUNK_BYTES) else { return };
                let crc = crc32c::crc32c(&data);
                w.send_lossy(self.ix, from, Packet::SnapshotChunk { transfer, at: wanted, data, crc });
            }
            Packet::SnapshotChunk { transfer, at, data, crc } => {
                self.chunk(w, from, transfer, at, &data, crc)
            }
            Packet::SnapshotDone { transfer, installed } => self.transfer_over(w, transfer, installed),
            _ => {}
        }
    }

    /// Starts receiving a snapshot. Returns false if it is rejected.
    fn receive(
        &mut self,
        w: &mut Core,
        from: u64,
        transfer: u64,
        manifest: &Bytes,
        message: Box<Message>,
    ) -> bool {
        let Ok(manifest) = steps::check_offer(from, manifest, &message) else { return false };
        let index = manifest.index;
        if let Err(why) = snapshot::check(&manifest, self.identity.record(), self.applied(), level::known()) {
            if matches!(why, SnapshotError::Old { .. }) {
                self.push(w, Event::SnapshotNotNeeded { from, message });
            }
            return false;
        }
        if !self.snapshots.candidates.is_empty() {
            return false;
        }
        // Abandon the previous transfer. The data received so far stays on disk.
        self.snapshots.receiving = None;
        let begun = self.home.incoming().map_err(SnapshotError::from);
        match begun.and_then(|index_of| Receiver::begin(manifest, index_of, &mut |_| true)) {
            Ok(receiver) => {
                if w.trace.is_enabled() {
                    w.trace.log(w.now, format_args!("n{} begins to receive a copy of {index}", self.ix + 1));
                }
                self.snapshots.receiving = Some(Receiving { from, transfer, message, receiver });
                self.request_next_chunk(w);
                true
            }
            Err(_) => false,
        }
    }

    /// Requests the next chunk, or passes the complete snapshot to raft.
    fn request_next_chunk(&mut self, w: &mut Core) {
        let Some(receiving) = &self.snapshots.receiving else { return };
        let (from, transfer) = (Self::index_of(receiving.from), receiving.transfer);
        if let Some(wanted) = receiving.receiver.wanted() {
            return w.send_lossy(self.ix, from, Packet::SnapshotWanted { transfer, wanted });
        }
        let Some(Receiving { from, message, receiver, .. }) = self.snapshots.receiving.take() else { return };
        match self.home.candidate(receiver) {
            Ok(candidate) => {
                self.snapshots.next += 1;
                let copy = self.snapshots.next;
                self.snapshots.candidates.insert(copy, (candidate, from, transfer));
                self.push(w, Event::SnapshotReceived { from, message, snapshot: copy });
            }
            Err(SnapshotError::Storage(error)) => self.failed(w, "a copy cannot be opened", &error),
            Err(_) => {
                w.send_lossy(
                    self.ix,
                    Self::index_of(from),
                    Packet::SnapshotDone { transfer, installed: false },
                );
            }
        }
    }

    fn chunk(&mut self, w: &mut Core, from: usize, transfer: u64, at: ChunkPosition, data: &Bytes, crc: u32) {
        let Some(receiving) = self.snapshots.receiving.as_mut().filter(|r| r.transfer == transfer) else {
            return;
        };
        let stale = receiving.receiver.wanted() != Some(at);
        match receiving.receiver.put(at, data, crc) {
            // A duplicate chunk, whose successor has already been requested.
            Ok(_) if stale => {}
            Ok(ChunkResult::Taken) if self.interrupts_snapshot() && w.rng.disk.gen_bool(0.3) => {
                let how = if w.rng.disk.gen_bool(0.5) { ExitKind::Killed } else { ExitKind::PowerLost };
                self.exit(w, how, "the end came while a copy came in".into(), true);
            }
            Ok(ChunkResult::Taken | ChunkResult::Refused(_) | ChunkResult::Damaged(_)) => {
                self.request_next_chunk(w)
            }
            Err(_) => {
                self.snapshots.receiving = None;
                w.send_lossy(self.ix, from, Packet::SnapshotDone { transfer, installed: false });
            }
        }
    }

    /// Makes a received snapshot this node's database. Returns `None` if the snapshot no longer exists.
    pub(super) fn install_snapshot(
        &mut self,
        w: &mut Core,
        install: Install,
        persist: Persist,
    ) -> Result<Option<Arc<MemberTable>>, SnapshotError> {
        let Some((candidate, from, transfer)) = self.snapshots.candidates.remove(&install.snapshot) else {
            return Ok(None);
        };
        // The snapshot supersedes the membership change that apply was waiting on.
        self.reached = None;
        let installed = steps::install(candidate, &mut self.identity, &self.log, &mut self.state, persist);
        let done = Packet::SnapshotDone { transfer, installed: installed.is_ok() };
        w.send_lossy(self.ix, Self::index_of(from), done);
        let table = installed?;
        w.watch.stats.installed += 1;
        self.installs += 1;
        w.trace.mix(install.index);
        if w.trace.is_enabled() {
            w.trace.log(w.now, format_args!("n{} is a copy of {} now", self.ix + 1, install.index));
        }
        w.watch.votes(self.ix, install.vote.0, install.vote.1);
        self.generation.store(self.identity.record().later.generation, Ordering::Relaxed);
        self.worlds.require(install.index);
        self.founded = true;
        Ok(Some(table))
    }

    /// Returns true if a snapshot is partly received and a fault is set to stop the process at that point.
    pub(super) fn interrupts_snapshot(&self) -> bool {
        self.snapshots.cut
            && self.snapshots.receiving.as_ref().is_some_and(|r| r.receiver.received_bytes() > 0)
    }

    /// Simulates the process stopping during a snapshot install. Returns the point reached, or `None` if
    /// there was nothing to install.
    pub(super) fn break_install(
        &mut self,
        persist: Persist,
        step: InstallPoint,
        how: ExitKind,
        tear: usize,
        medium: &MemoryIdentity,
    ) -> Option<InstallPoint> {
        let install = persist.install?;
        let (candidate, ..) = self.snapshots.candidates.remove(&install.snapshot)?;
        let install = |candidate| {
            steps::install(candidate, &mut self.identity, &self.log, &mut self.state, persist).is_ok()
        };
        match step {
            // The received data stays on disk as an unreferenced directory.
            InstallPoint::Unnamed => std::mem::forget(candidate),
            InstallPoint::Torn if how != ExitKind::Killed && slots_intact(medium) => {
                medium.clone().tear_next_write(tear);
                if install(candidate) {
                    // The record was complete before the write tore.
                    return Some(InstallPoint::Named);
                }
                medium.clone().cancel_tear();
            }
            InstallPoint::Torn | InstallPoint::Named => {
                return install(candidate).then_some(InstallPoint::Named);
            }
        }
        Some(step)
    }

    /// Shuts the node down after its removal from the cluster, which is not a violation.
    pub(super) fn leave(&mut self, w: &mut Core) {
        if !self.is_open() {
            return;
        }
        w.watch_left(self.ix);
        self.damaged = true;
        self.quarantine(w, "removed");
        self.at(w, super::us(w.tune.raft.tick), SimEvent::Halt);
    }
}
