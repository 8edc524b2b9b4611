//! The threads and files for snapshots: taking them, sending them, receiving them, and staging them until
//! raft accepts or rejects them. The policy is in `core::snapshots` and the storage crate.
//!
//! Invariants:
//! - At most one snapshot is being taken and one received, neither on the raft or apply thread. Only the
//!   checkpoint itself touches the live database. A staged snapshot counts as being received, because each is
//!   a whole database on disk.
//! - A received snapshot gets exactly one result: installed, or the reason why not.

use super::{fatal::EXIT_IO, hub::Hub};
use crate::{
    api::NodeId,
    core::{event::Event, steps},
    settings::level,
    status::REMEDY_REBUILD,
    transport::{SnapshotLimits, SnapshotSink},
};
use bytes::Bytes;
use okno_storage::{
    error::StorageError,
    identity::IdentityRecord,
    snapshot::{
        self, Candidate, ChunkPosition, ChunkResult, DatabaseHome, Receiver, SnapshotError, SnapshotOrigin,
        Source,
    },
};
use parking_lot::Mutex;
use prost_raft::Message as _;
use raft::eraftpb::Message;
use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::AcqRel, Ordering::Relaxed, Ordering::Release},
    },
};
use tokio::sync::oneshot;

/// A snapshot that does not fit is refused after this many checks of the free space, a second apart. A quick refusal would make
/// the leader take snapshots without a pause.
const SPACE_CHECKS: u32 = 10;

fn size(bytes: u64) -> String {
    format!("{:.1} MiB", bytes as f64 / f64::from(1 << 20))
}

/// The result of a received snapshot: `Ok` if it was installed, or the reason why not.
pub type InstallResult = Result<(), String>;

pub struct Snapshots {
    /// The location of the databases. If `None`, the node neither takes nor installs snapshots, as in tests
    /// or with unusable data.
    home: Option<Arc<dyn DatabaseHome>>,
    /// A copy of the identity record, which names the cluster that this node's snapshots belong to.
    record: Mutex<Arc<IdentityRecord>>,
    source: Mutex<Option<Arc<dyn Source>>>,
    /// Verified snapshots that raft has not accepted or rejected yet, by number.
    candidates: Mutex<BTreeMap<u64, (Candidate, oneshot::Sender<InstallResult>)>>,
    receiving: AtomicBool,
    /// Describes the snapshot that is being taken or received.
    pub progress: Mutex<Option<String>>,
    next: AtomicU64,
    pub taken: AtomicU64,
    pub sent: AtomicU64,
    pub sent_failed: AtomicU64,
    pub installed: AtomicU64,
    pub refused: AtomicU64,
}

impl Snapshots {
    /// Returns the free space of the data directory, or 0 if it is unknown.
    pub fn free_bytes(&self) -> u64 {
        self.home.as_ref().and_then(|home| home.free_bytes().ok()).unwrap_or(0)
    }

    pub fn new(home: Option<Arc<dyn DatabaseHome>>, record: IdentityRecord) -> Self {
        Self {
            home,
            record: Mutex::new(Arc::new(record)),
            source: Mutex::default(),
            candidates: Mutex::default(),
            receiving: AtomicBool::new(false),
            progress: Mutex::default(),
            next: AtomicU64::new(1),
            taken: AtomicU64::new(0),
            sent: AtomicU64::new(0),
            sent_failed: AtomicU64::new(0),
            installed: AtomicU64::new(0),
            refused: AtomicU64::new(0),
        }
    }

    pub fn record(&self) -> Arc<IdentityRecord> {
        self.record.lock().clone()
    }

    /// Updates the identity record after a snapshot was installed, which may change the cluster's generation.
    pub fn set_record(&self, record: IdentityRecord) {
        *self.record.lock() = Arc::new(record);
    }

    /// Takes a snapshot on a new thread and reports the result with [`Event::SnapshotTaken`].
    pub fn take(hub: &Arc<Hub>) {
        let own = hub.clone();
        let taking = std::thread::Builder::new().name("okno-copy".into()).spawn(move || {
            let hub = own;
            let of = SnapshotOrigin::new(&hub.snapshots.record());
            // Limit reading to the sending rate, because the live database shares the disk.
            let mut limit = RateLimit::new(hub.settings.raft.snapshot_bytes_per_second.0);
            let mut read = 0;
            let mut keep_going = |bytes| {
                read += bytes;
                hub.snapshots.show(format!("preparing a snapshot: {} read", size(read)));
                std::thread::sleep(limit.delay_for(bytes));
                !hub.is_stopping()
            };
            let taken = match &hub.snapshots.home {
                Some(home) => home.take(&of, &mut keep_going),
                None => Err(SnapshotError::Aborted),
            };
            *hub.snapshots.progress.lock() = None;
            let result = taken.and_then(|source| Ok((steps::snapshot_info(source.manifest())?, source)));
            match result {
                Ok((info, source)) => {
                    tracing::info!(
                        index = info.index,
                        bytes = source.manifest().total_bytes(),
                        "a copy is ready to be sent"
                    );
                    hub.snapshots.taken.fetch_add(1, Relaxed);
                    *hub.snapshots.source.lock() = Some(source);
                    hub.push(Event::SnapshotTaken(Some(info)));
                }
                Err(SnapshotError::Storage(error @ (StorageError::Io { .. } | StorageError::Engine(_)))) => {
                    // The disk is full or failing. Raft and apply use the same disk and will find out which.
                    tracing::error!(%error, "no copy can be taken for a member that needs one");
                    hub.push(Event::SnapshotTaken(None));
                }
                Err(SnapshotError::Storage(error @ StorageError::Corrupt { .. })) => {
                    // Taking a snapshot reads all data, so it can be the first to find corruption.
                    hub.push(Event::SnapshotTaken(None));
                    hub.quarantine(&format!("taking a copy found damage: {error}"), REMEDY_REBUILD);
                }
                Err(error) => {
                    tracing::warn!(%error, "no copy was taken");
                    hub.push(Event::SnapshotTaken(None));
                }
            }
        });
        if let Err(error) = taking {
            tracing::error!(%error, "no thread to take a copy");
            hub.push(Event::SnapshotTaken(None));
        }
    }

    fn show(&self, progress: String) {
        *self.progress.lock() = Some(progress);
    }

    pub fn drop_snapshot(&self) {
        *self.source.lock() = None;
    }

    /// Sends the snapshot that raft's message names and reports the result with [`Event::SnapshotSent`].
    pub fn send(hub: &Arc<Hub>, message: Message) {
        let to = message.to;
        let index = message.get_snapshot().get_metadata().index;
        let source = hub.snapshots.source.lock().clone().filter(|s| s.manifest().index == index);
        let transport = hub.transport.get().cloned();
        let (Some(source), Some(transport)) = (source, transport) else {
            return hub.push(Event::SnapshotSent { to, installed: false });
        };
        let limits = SnapshotLimits { bytes_per_second: hub.settings.raft.snapshot_bytes_per_second.0 };
        let sending = transport.send_snapshot(to, source, message.encode_to_vec().into(), limits);
        let own = hub.clone();
        hub.runtime.spawn(async move {
            let result = sending.await;
            let count = if result.is_ok() { &own.snapshots.sent } else { &own.snapshots.sent_failed };
            count.fetch_add(1, Relaxed);
            match &result {
                Ok(()) => tracing::info!(to, index, "a copy was sent and installed"),
                Err(why) => tracing::warn!(to, index, %why, "a copy was not installed"),
            }
            own.push(Event::SnapshotSent { to, installed: result.is_ok() });
        });
    }

    /// Takes a staged snapshot for installation.
    pub fn claim(&self, number: u64) -> Option<(Candidate, oneshot::Sender<InstallResult>)> {
        self.candidates.lock().remove(&number)
    }

    /// Deletes a staged snapshot that raft does not need, and notifies its sender.
    pub fn discard(&self, number: u64) {
        if let Some((candidate, sender)) = self.claim(number) {
            drop(candidate);
            self.refused.fetch_add(1, Relaxed);
            let _ = sender.send(Err("raft has no need of it".into()));
        }
    }

    /// Starts receiving a snapshot from a member. `Err` holds the reason for refusing it.
    pub fn receive(
        hub: &Arc<Hub>,
        from: NodeId,
        manifest: &[u8],
        message: &[u8],
    ) -> Result<Box<dyn SnapshotSink>, String> {
        let home = hub.snapshots.home.clone().ok_or("this node takes no copies")?;
        let message = Message::decode(message).map_err(|_| "raft's message is malformed")?;
        let manifest = steps::check_offer(from, manifest, &message)?;
        let (applied, _) = hub.reader.applied();
        if let Err(why) = snapshot::check(&manifest, &hub.snapshots.record(), applied, level::known()) {
            if matches!(why, SnapshotError::Old { .. }) {
                hub.push(Event::SnapshotNotNeeded { from, message: Box::new(message) });
            }
            return Err(why.to_string());
        }
        if hub.snapshots.receiving.swap(true, AcqRel) {
            return Err("another copy is being received".into());
        }
        let busy = Receiving(hub.clone());
        // The previous sender may have disconnected before raft decided on its snapshot.
        if !hub.snapshots.candidates.lock().is_empty() {
            return Err("a copy that was received is not judged yet".into());
        }
        let place = home.incoming().map_err(|e| busy.fail(e.into()))?;
        let stopping = hub.clone();
        let receiver =
            Receiver::begin(manifest, place, &mut |_| !stopping.is_stopping()).map_err(|e| busy.fail(e))?;
        busy.wait_for_space(&*home, &receiver)?;
        Ok(Box::new(Sink { busy, home, from, message, receiver: Some(receiver) }))
    }
}

/// Removes what an interrupted transfer has left. Returns false if a snapshot is being received or waits to be installed.
pub fn discard_incoming(hub: &Arc<Hub>) -> Result<bool, StorageError> {
    if hub.snapshots.receiving.swap(true, AcqRel) {
        return Ok(false);
    }
    let _busy = Receiving(hub.clone());
    hub.snapshots.home.iter().try_for_each(|home| empty_incoming(&**home))?;
    Ok(hub.snapshots.candidates.lock().is_empty())
}

fn empty_incoming(home: &dyn DatabaseHome) -> Result<(), StorageError> {
    let mut staging = home.incoming()?;
    staging.list()?.iter().try_for_each(|name| staging.remove(name))
}

/// A guard that marks a snapshot transfer as in progress.
struct Receiving(Arc<Hub>);

impl Receiving {
    fn wait_for_space(&self, home: &dyn DatabaseHome, receiver: &Receiver) -> Result<(), String> {
        let total = receiver.manifest().total_bytes();
        // Both databases need some space to work in.
        let needed = total.saturating_add(total / 10) - receiver.received_bytes();
        let mut reason = String::new();
        for _ in (0..SPACE_CHECKS).take_while(|_| !self.0.is_stopping()) {
            let free = home.free_bytes().map_err(|error| self.fail(error.into()))?;
            if free >= needed {
                return Ok(());
            }
            reason =
                format!("a snapshot does not fit: it needs {}, and {} are free", size(needed), size(free));
            self.0.snapshots.show(reason.clone());
            std::thread::sleep(std::time::Duration::from_secs(1));
        }
        Err(reason)
    }

    /// Converts an error to text for the sender. An I/O error ends the process, unless the disk has filled up meanwhile and
    /// the received files can be removed.
    fn fail(&self, error: SnapshotError) -> String {
        let SnapshotError::Storage(StorageError::Io { source, .. }) = &error else {
            return error.to_string();
        };
        let text = format!("{error}: {source}");
        let is_full = source.kind() == std::io::ErrorKind::StorageFull;
        if !is_full || self.0.snapshots.home.iter().try_for_each(|home| empty_incoming(&**home)).is_err() {
            self.0.fatal.exit(EXIT_IO, &format!("receiving a copy: {text}"));
        }
        text
    }
}

impl Drop for Receiving {
    fn drop(&mut self) {
        *self.0.snapshots.progress.lock() = None;
        self.0.snapshots.receiving.store(false, Release);
    }
}

struct Sink {
    busy: Receiving,
    home: Arc<dyn DatabaseHome>,
    from: NodeId,
    message: Message,
    receiver: Option<Receiver>,
}

impl SnapshotSink for Sink {
    fn wanted(&self) -> Option<ChunkPosition> {
        self.receiver.as_ref().and_then(Receiver::wanted)
    }

    fn put(&mut self, at: ChunkPosition, data: &Bytes, crc: u32) -> Result<Option<String>, String> {
        let Some(receiver) = &mut self.receiver else { return Err("the copy is complete".into()) };
        let result = receiver.put(at, data, crc);
        let (received, total) = (size(receiver.received_bytes()), size(receiver.manifest().total_bytes()));
        self.busy.0.snapshots.show(format!("receiving a snapshot: {received} of {total}"));
        match result {
            Ok(ChunkResult::Taken) => Ok(None),
            Ok(ChunkResult::Refused(why) | ChunkResult::Damaged(why)) => Ok(Some(why)),
            Err(error) => Err(self.busy.fail(error)),
        }
    }

    fn finish(&mut self) -> Result<oneshot::Receiver<InstallResult>, String> {
        let receiver = self.receiver.take().ok_or("the copy is complete")?;
        let candidate = self.home.candidate(receiver).map_err(|e| self.busy.fail(e))?;
        let hub = &self.busy.0;
        let (sender, result_rx) = oneshot::channel();
        let number = hub.snapshots.next.fetch_add(1, Relaxed);
        hub.snapshots.candidates.lock().insert(number, (candidate, sender));
        let message = Box::new(std::mem::take(&mut self.message));
        hub.push(Event::SnapshotReceived { from: self.from, message, snapshot: number });
        Ok(result_rx)
    }
}

/// A rate limit in bytes per second, enforced by sleeping. 0 means no limit.
pub struct RateLimit {
    per_second: u64,
}

impl RateLimit {
    pub fn new(per_second: u64) -> Self {
        Self { per_second }
    }

    /// Returns how long to sleep after transferring `bytes`.
    pub fn delay_for(&mut self, bytes: u64) -> std::time::Duration {
        let micros = bytes.saturating_mul(1_000_000).checked_div(self.per_second).unwrap_or(0);
        std::time::Duration::from_micros(micros)
    }
}
