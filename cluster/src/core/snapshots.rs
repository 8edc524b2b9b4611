//! Snapshot policy for members that lack truncated log entries: when to take a snapshot, whom to send it to,
//! and what to do with a received one. The shell handles the files. Here a local snapshot is identified by
//! its index and a received one by a number.
//!
//! Invariants:
//! - Raft gets a snapshot only if the log after it still exists and its configuration includes the receiver,
//!   so that it is not older than the entry that added the receiver.
//! - One snapshot is sent at a time. While it is retained, the log is not truncated past it
//!   ([`Driver::pinned_from`]).
//! - Raft is always notified when a transfer ends, because it sends the receiver no entries until then.
//!   Success is reported only after the receiver has installed the snapshot.
//! - A received snapshot is either installed, by the `Persist` of the Ready that carries it, or listed in
//!   `Effects::discard`.

use super::{driver::Driver, event::Effects};
use crate::{
    api::NodeId,
    settings::{SNAPSHOT_FAILURES_MAX, SNAPSHOT_RETENTION_MS},
};
use parking_lot::Mutex;
use raft::{
    Error, SnapshotStatus, StorageError,
    eraftpb::{ConfState, Message, MessageType, Snapshot, SnapshotMetadata},
};
use std::{collections::BTreeSet, sync::Arc};

/// The raft metadata of a snapshot.
#[derive(Debug, Clone, PartialEq)]
pub struct SnapshotInfo {
    pub index: u64,
    pub term: u64,
    pub conf_state: ConfState,
}

#[derive(Debug, Default)]
struct Inner {
    ready: Option<SnapshotInfo>,
    /// The members for which raft has found no usable snapshot since the last poll.
    wanted: BTreeSet<NodeId>,
    sending: Option<NodeId>,
}

/// Serves raft's requests for a snapshot. The log adapter and the driver share it on one thread.
#[derive(Debug, Clone, Default)]
pub struct SnapshotSource(Arc<Mutex<Inner>>);

impl SnapshotSource {
    pub(super) fn snapshot(&self, first_index: u64, at_least: u64, to: NodeId) -> raft::Result<Snapshot> {
        let mut inner = self.0.lock();
        let inner = &mut *inner;
        let fits = |snapshot: &&SnapshotInfo| {
            let known = &snapshot.conf_state;
            snapshot.index >= at_least
                && snapshot.index + 1 >= first_index
                && (known.voters.contains(&to) || known.learners.contains(&to))
        };
        if let Some(snapshot) = inner.ready.as_ref().filter(fits) {
            if inner.sending.is_none() {
                inner.sending = Some(to);
                let mut metadata = SnapshotMetadata::default();
                (metadata.index, metadata.term) = (snapshot.index, snapshot.term);
                metadata.conf_state = Some(snapshot.conf_state.clone());
                return Ok(Snapshot { metadata: Some(metadata), ..Snapshot::default() });
            }
        } else {
            inner.wanted.insert(to);
        }
        // Raft retries on the next heartbeat response.
        Err(Error::Store(StorageError::SnapshotTemporarilyUnavailable))
    }
}

/// The driver's snapshot state.
#[derive(Debug, Default)]
pub struct SnapshotState {
    pub(super) source: SnapshotSource,
    /// True while a snapshot is being taken.
    taking: bool,
    /// The monotonic time at which a snapshot was last taken or sent; an unused one is dropped
    /// [`SNAPSHOT_RETENTION_MS`] later. After a failure to take one, it is the future time before which no
    /// other is taken.
    since_ms: u64,
    /// The number of consecutive failed transfers of the current snapshot.
    failures: u32,
    /// The number of the received snapshot that raft accepted and the next Ready carries.
    pub(super) incoming: Option<u64>,
    /// The index of the last installed snapshot.
    installed: u64,
}

impl SnapshotState {
    pub(super) fn new(source: SnapshotSource) -> Self {
        Self { source, ..Self::default() }
    }
}

impl Driver {
    /// Runs at the end of a turn: extracts raft's snapshot messages, requests a snapshot if one is needed,
    /// and drops an unused one.
    pub(super) fn poll_snapshots(&mut self, fx: &mut Effects) {
        if fx.messages.iter().any(|m| m.get_msg_type() == MessageType::MsgSnapshot) {
            let (source, others) = std::mem::take(&mut fx.messages)
                .into_iter()
                .partition(|m| m.get_msg_type() == MessageType::MsgSnapshot);
            (fx.send_snapshots, fx.messages) = (source, others);
        }
        let mut inner = self.snapshots.source.0.lock();
        let wanted = !std::mem::take(&mut inner.wanted).is_empty();
        // Replace a snapshot that does not suit the requesting member, once it is no longer being sent.
        let free = !self.snapshots.taking && inner.sending.is_none();
        if wanted && free && self.leading.is_some() && self.now_ms >= self.snapshots.since_ms {
            inner.ready = None;
            self.snapshots.taking = true;
            fx.take_snapshot = true;
        } else if free
            && inner.ready.is_some()
            && self.now_ms >= self.snapshots.since_ms + SNAPSHOT_RETENTION_MS
        {
            inner.ready = None;
            fx.drop_snapshot = true;
        }
    }

    /// Records the result of taking a snapshot. `None` means failure.
    pub(super) fn on_snapshot_taken(&mut self, snapshot: Option<SnapshotInfo>) {
        self.snapshots.taking = false;
        self.snapshots.failures = 0;
        // Back off after a failure.
        self.snapshots.since_ms = self.now_ms + if snapshot.is_none() { SNAPSHOT_RETENTION_MS } else { 0 };
        self.snapshots.source.0.lock().ready = snapshot;
    }

    /// Reports the end of a snapshot transfer to raft.
    pub(super) fn on_snapshot_sent(&mut self, to: NodeId, installed: bool, fx: &mut Effects) {
        {
            let mut inner = self.snapshots.source.0.lock();
            if inner.sending == Some(to) {
                inner.sending = None;
            }
        }
        self.snapshots.since_ms = self.now_ms;
        self.snapshots.failures = if installed { 0 } else { self.snapshots.failures + 1 };
        if self.snapshots.failures >= SNAPSHOT_FAILURES_MAX {
            // The snapshot itself may be bad, in which case no transfer would ever succeed. Take a new one on
            // the next request.
            self.snapshots.failures = 0;
            fx.drop_snapshot |= self.snapshots.source.0.lock().ready.take().is_some();
        }
        let status = if installed { SnapshotStatus::Finish } else { SnapshotStatus::Failure };
        self.node.report_snapshot(to, status);
        self.after_raft(fx);
    }

    /// Offers a fully received snapshot to raft, and discards it if raft does not need it.
    pub(super) fn on_snapshot_received(
        &mut self,
        from: NodeId,
        message: Message,
        snapshot: u64,
        fx: &mut Effects,
    ) {
        if !self.is_valid_offer(from, &message) || self.snapshots.incoming.is_some() {
            fx.refused += 1;
            fx.discard.push(snapshot);
            return;
        }
        // An error only means that the message was dropped.
        let _ = self.node.step(message);
        if self.node.raft.raft_log.unstable_snapshot().is_some() {
            self.snapshots.incoming = Some(snapshot);
        } else {
            fx.discard.push(snapshot);
        }
        self.after_raft(fx);
    }

    /// Handles an offered snapshot that is not ahead of the applied state. Raft responds with this node's
    /// position, and the sender continues from there. Otherwise the sender would offer the same snapshot
    /// forever if the report of its installation was lost, for example in a crash.
    pub(super) fn on_snapshot_not_needed(&mut self, from: NodeId, message: Message, fx: &mut Effects) {
        let index = message.get_snapshot().get_metadata().index;
        if !self.is_valid_offer(from, &message) || index > self.applied() {
            fx.refused += 1;
            return;
        }
        let _ = self.node.step(message);
        debug_assert!(
            self.snapshots.incoming.is_some() || self.node.raft.raft_log.unstable_snapshot().is_none(),
            "raft takes no copy of what it has committed"
        );
        self.after_raft(fx);
    }

    fn is_valid_offer(&self, from: NodeId, message: &Message) -> bool {
        message.from == from
            && message.to == self.id
            && self.admits(from)
            && message.get_msg_type() == MessageType::MsgSnapshot
            && message.term > 0
            && message.term <= u64::MAX / 2
            && message.get_snapshot().get_metadata().index <= u64::MAX / 2
    }

    /// Records that the snapshot at `index` is now this node's database.
    pub(super) fn installed(&mut self, index: u64) {
        self.snapshots.installed = index;
    }

    /// Returns true if the entry at `index` arrived in a snapshot rather than being applied here.
    pub(super) fn applied_by_snapshot(&self, index: u64) -> bool {
        index <= self.snapshots.installed
    }

    /// Returns the index after which the log is needed by a snapshot that is retained or being taken, if
    /// there is one.
    pub fn pinned_from(&self) -> Option<u64> {
        let ready = self.snapshots.source.0.lock().ready.as_ref().map(|snapshot| snapshot.index);
        // A snapshot being taken will be at or after the current applied index.
        ready.or(self.snapshots.taking.then_some(self.applied()))
    }

    pub(super) fn close_snapshots(&mut self, fx: &mut Effects) {
        fx.discard.extend(self.snapshots.incoming.take());
        fx.drop_snapshot |= self.snapshots.source.0.lock().ready.take().is_some();
    }
}
