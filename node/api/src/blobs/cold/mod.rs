//! The cold tier (ADR 0025). Old files move to a bucket, and a node's replicas of them become a bounded cache.
//!
//! Invariants:
//!
//! - A move is committed only after the object was read back from the bucket.
//! - A node evicts a replica only after it has read the object back itself.
//! - No upload and no read of a local file waits for the bucket.

mod cache;
mod leader;
mod mend;

pub(crate) use leader::purge_bucket;

use super::{BlobStore, FilesSection, disk_failure, unavailable};
use crate::{failure::Failure, node_backend::NodeBackend};
pub use okno_bucket::cold::Retained;
use okno_bucket::{
    Bucket, BucketError,
    cold::{Cache, ColdFile, ColdStore},
};
use okno_cluster::NodePhase;
use okno_domain::{
    entity::Kind,
    file::{Cold, FileId},
};
use okno_infra::alarms::kinds;
use okno_runtime::query::Snapshot;
use okno_storage::{
    files::{FileError, Id},
    state::StateView,
};
use parking_lot::Mutex;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};
use tokio::sync::{Semaphore, broadcast::error::RecvError, watch};

/// The maximum number of concurrent downloads for readers. It keeps a slow bucket from occupying the file threads.
const DOWNLOADS_MAX: usize = 16;
/// The time for which a reader waits for its turn to download.
const DOWNLOAD_WAIT: Duration = Duration::from_secs(5);
/// The maximum number of erased files whose objects wait for deletion. A pass over the bucket finds the rest.
const ERASED_MAX: usize = 100_000;
/// The bounds of [`interval`].
const INTERVAL_MIN: Duration = Duration::from_millis(500);
const INTERVAL_MAX: Duration = Duration::from_secs(30);
/// The pause of a task that has found nothing to do.
const IDLE: Duration = Duration::from_millis(500);

/// Reports what the retained backups may name, or `None` if that is unknown. It blocks.
pub type Backups = Arc<dyn Fn() -> Option<Retained> + Send + Sync>;

/// The activities that can fail. The alarm names the problem of the first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Activity {
    Check,
    Lead,
    Compare,
    Read,
}

pub(super) struct ColdTier {
    /// `None` if no bucket is configured.
    store: Option<ColdStore>,
    cache: Mutex<Cache>,
    suspects: mend::Suspects,
    /// The erased files whose objects the leader has yet to delete.
    erased: Mutex<BTreeSet<Id>>,
    /// True if erasures may have been missed, so that the leader must look at all objects.
    sweep_due: AtomicBool,
    problems: Mutex<BTreeMap<Activity, String>>,
    downloads: Arc<Semaphore>,
    /// The number of files in the bucket at the last comparison.
    known: AtomicU64,
    moved: AtomicU64,
    fetched: AtomicU64,
    evicted: AtomicU64,
    deleted: AtomicU64,
}

impl ColdTier {
    pub(super) fn new(settings: &FilesSection) -> std::io::Result<Self> {
        let bucket = settings.bucket.is_set().then(|| Bucket::new(&settings.bucket)).transpose()?;
        Ok(Self {
            store: bucket.map(ColdStore),
            cache: Mutex::default(),
            suspects: mend::Suspects::default(),
            erased: Mutex::default(),
            sweep_due: AtomicBool::new(true),
            problems: Mutex::default(),
            downloads: Arc::new(Semaphore::new(DOWNLOADS_MAX)),
            known: AtomicU64::default(),
            moved: AtomicU64::default(),
            fetched: AtomicU64::default(),
            evicted: AtomicU64::default(),
            deleted: AtomicU64::default(),
        })
    }

    pub(super) fn is_set(&self) -> bool {
        self.store.is_some()
    }

    /// Notes that a file is being read, so that the cache keeps it longer.
    pub(super) fn touch(&self, id: &Id) {
        self.cache.lock().touch(id);
    }

    /// Counts a replica that was fetched from another member towards the cache.
    pub(super) fn cached(&self, file: &ColdFile) {
        let mut cache = self.cache.lock();
        cache.insert(file.id, file.size, false);
        cache.touch(&file.id);
    }

    fn passed_check(&self) -> bool {
        !self.problems.lock().contains_key(&Activity::Check)
    }

    pub(super) fn metrics(&self) -> [(&'static str, f64); 7] {
        [
            ("bucket_objects", self.known.load(Relaxed)),
            ("in_bucket", self.known.load(Relaxed)),
            ("cache_bytes", self.cache.lock().bytes()),
            ("bucket_moved_total", self.moved.load(Relaxed)),
            ("bucket_fetched_total", self.fetched.load(Relaxed)),
            ("bucket_deleted_total", self.deleted.load(Relaxed)),
            ("cache_evicted_total", self.evicted.load(Relaxed)),
        ]
        .map(|(name, value)| (name, value as f64))
    }

    /// Returns the part of a node's status that concerns the bucket.
    pub(super) fn status(&self) -> okno_proto::v1::GetFilesStatusResponse {
        okno_proto::v1::GetFilesStatusResponse {
            in_bucket: self.known.load(Relaxed),
            cache_bytes: self.cache.lock().bytes(),
            bucket_problem: self.problems.lock().values().next().cloned().unwrap_or_default(),
            ..Default::default()
        }
    }

    /// Returns the number of files that are missing or damaged in the bucket, and the first ids.
    pub(super) fn broken(&self) -> (u64, Vec<Id>) {
        self.suspects.broken()
    }
}

pub(super) fn cold_file(id: FileId, size: u64, cold: &Cold) -> ColdFile {
    ColdFile { id: id.0, size, name: cold.name.clone(), key: *cold.key.expose() }
}

/// Returns where a file is in the bucket, or `None` if it has not been moved there.
fn look_up(state: &Snapshot, id: &Id) -> Result<Option<ColdFile>, Failure> {
    let found = state.cold_file(FileId(*id)).map_err(|error| unavailable(error.to_string()))?;
    Ok(found.map(|(size, cold)| cold_file(FileId(*id), size, &cold)))
}

/// Runs blocking work on the file threads, with the node's current state.
async fn with_state<T: Send + 'static>(
    backend: &Arc<NodeBackend>,
    work: impl FnOnce(&Snapshot) -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    let node = backend.clone();
    backend
        .files
        .blocking(move || work(&node.query.snapshot().map_err(|error| node.storage_failure(error))?))
        .await?
}

/// Waits until the node has applied everything that was committed before the call.
async fn catch_up(backend: &NodeBackend) -> Result<(), Failure> {
    let caught_up = backend.cluster.read_index(Instant::now() + backend.platform.limits().command).await;
    caught_up.map(drop).map_err(|error| unavailable(error.to_string()))
}

/// Returns the interval of the bucket's test and of the search for old files.
fn interval(settings: &FilesSection) -> Duration {
    (settings.move_after / 2).clamp(INTERVAL_MIN, INTERVAL_MAX)
}

/// Returns true if the error concerns one object, and not the whole bucket.
fn is_of_object(error: &BucketError) -> bool {
    matches!(error, BucketError::NotFound | BucketError::WrongBytes(_))
}

fn out_of_reach(cause: impl std::fmt::Display) -> Failure {
    Failure::not_applied(
        "FILE_OUT_OF_REACH",
        Duration::from_secs(5),
        format!("the file is in the bucket, but {cause}"),
    )
}

impl BlobStore {
    /// Records the outcome of an activity, and updates the alarm.
    fn report(&self, activity: Activity, problem: Option<String>) {
        let mut problems = self.cold.problems.lock();
        match problem {
            Some(problem) => problems.insert(activity, problem),
            None => problems.remove(&activity),
        };
        self.alarms.set(kinds::BUCKET_FAILS, problems.values().next().cloned());
    }

    /// Runs a call to the bucket on the file threads.
    async fn with_bucket<T: Send + 'static>(
        &self,
        call: impl FnOnce(&ColdStore) -> Result<T, BucketError> + Send + 'static,
    ) -> Result<T, BucketError> {
        let store = self.cold.store.clone().ok_or_else(no_bucket)?;
        let ended = |_| BucketError::Failed("the request ended early".into());
        self.blocking(move || call(&store)).await.map_err(ended)?
    }

    /// Copies a file from the bucket into the cache, replacing any local replica. Blocks.
    fn download(&self, file: &ColdFile) -> Result<(), Failure> {
        self.check_space(false)?;
        let (files, store) =
            (self.store()?, self.cold.store.as_ref().ok_or_else(|| out_of_reach(no_bucket()))?);
        let existed = files.has(&file.id);
        let error = match store.open(file).map(|plain| files.put(Some(&file.id), plain)) {
            Ok(Ok(_)) => {
                let mut cache = self.cold.cache.lock();
                cache.insert(file.id, file.size, !existed);
                cache.touch(&file.id);
                self.cold.fetched.fetch_add(1, Relaxed);
                return Ok(());
            }
            Ok(Err(FileError::Io(error))) => match BucketError::within(&error) {
                Some(error) => error.clone(),
                None => return Err(disk_failure(FileError::Io(error))),
            },
            Ok(Err(other)) => return Err(disk_failure(other)),
            Err(error) => error,
        };
        if is_of_object(&error) {
            self.cold.suspects.add(file.id, false);
        } else {
            self.report(Activity::Read, Some(format!("a file was not read: {error}")));
        }
        Err(out_of_reach(error))
    }

    /// Fetches a file from the bucket for a reader. The caller must hold the file's lock.
    pub(super) async fn fetch_cold(self: &Arc<Self>, file: ColdFile) -> Result<(), Failure> {
        let turn = tokio::time::timeout(DOWNLOAD_WAIT, self.cold.downloads.clone().acquire_owned()).await;
        let turn =
            turn.ok().and_then(Result::ok).ok_or_else(|| out_of_reach("too many downloads wait for it"))?;
        let blobs = self.clone();
        self.blocking(move || {
            let _turn = turn;
            blobs.download(&file)
        })
        .await?
    }

    /// Fetches a file into the cache for a backup, if it is in a working bucket. Returns true on success. Blocks.
    pub fn recall(&self, view: StateView, id: &Id) -> bool {
        let found = Snapshot::of(view).ok().and_then(|state| look_up(&state, id).ok()?);
        self.cold.passed_check() && found.is_some_and(|file| self.download(&file).is_ok())
    }

    /// Returns those of the neighbouring files `ids` that the bucket holds, as far as this node can tell. While the
    /// bucket is unreachable, all moved files count as held. Blocks.
    pub fn held_by_bucket(&self, view: StateView, ids: &[Id]) -> Result<BTreeSet<Id>, Failure> {
        let Some(store) = &self.cold.store else { return Ok(BTreeSet::new()) };
        let state = Snapshot::of(view).map_err(|error| unavailable(error.to_string()))?;
        let mut files = Vec::new();
        for id in ids.iter().filter(|id| !self.cold.suspects.is_broken(id)) {
            files.extend(look_up(&state, id)?);
        }
        drop(state);
        let mut held: BTreeSet<Id> = files.iter().map(|file| file.id).collect();
        if self.cold.passed_check() {
            for id in store.absent(&files).unwrap_or_default() {
                held.remove(&id);
            }
        }
        Ok(held)
    }

    /// Has the bucket's copy of a file checked, and replaced if necessary, because a replica was restored.
    pub(super) fn replica_restored(&self, id: &Id) {
        if self.cold.is_set() {
            self.cold.suspects.add(*id, true);
        }
    }
}

fn no_bucket() -> BucketError {
    BucketError::Settings("this node has no files.bucket in its settings".into())
}

/// Returns a duty of the cold tier. One turn may copy many large files, and failures are reported as `BUCKET_FAILS`.
const fn duty(name: &'static str) -> okno_infra::alarms::Duty {
    okno_infra::alarms::Duty { within: Duration::from_hours(12), ..okno_infra::alarms::Duty::new(name) }
}

/// Runs the cold tier's tasks. The blob store must be open. `phase` is the node's phase as its clients see it.
pub(super) async fn run(backend: &Arc<NodeBackend>, backups: Backups, mut phase: watch::Receiver<NodePhase>) {
    if !backend.files.cold.is_set() {
        return expect_no_cold_files(backend).await;
    }
    // A restored state names erased files until the node serves. They must be neither missed nor uploaded again.
    let write = async {
        let serves = phase.wait_for(NodePhase::is_serving).await.is_ok();
        if serves {
            tokio::join!(mend::run(backend), leader::run(backend, backups));
        }
    };
    tokio::join!(check(backend), follow(backend), cache::run(backend), write);
}

/// Raises the alarm on a node without a bucket if other nodes have moved files to one.
async fn expect_no_cold_files(backend: &Arc<NodeBackend>) {
    loop {
        let any = with_state(backend, |state| {
            Ok(state.cold_files(None, 1).is_ok_and(|(page, _)| !page.is_empty()))
        });
        let problem =
            (any.await == Ok(true)).then(|| format!("files were moved to a bucket, but {}", no_bucket()));
        backend.files.report(Activity::Check, problem);
        tokio::time::sleep(INTERVAL_MAX).await;
    }
}

/// Tests the bucket from time to time.
async fn check(backend: &Arc<NodeBackend>) {
    let blobs = &backend.files;
    loop {
        let problem = blobs.with_bucket(|store| store.0.check()).await.err().map(|error| error.to_string());
        let versioned = blobs.with_bucket(|store| store.0.expect_unversioned()).await.err();
        blobs.alarms.set(
            okno_infra::alarms::kinds::BUCKET_VERSIONED,
            versioned.filter(|_| problem.is_none()).map(|error| error.to_string()),
        );
        if problem.is_none() {
            blobs.report(Activity::Read, None);
            // A bucket that comes back may have lost objects.
            if !blobs.cold.passed_check() {
                blobs.cold.suspects.compare_soon();
            }
        }
        blobs.report(Activity::Check, problem);
        backend.alarms.sleep(duty("bucket checks"), interval(&blobs.settings)).await;
    }
}

/// Follows the commits of files, to track the cache and to notice erasures.
async fn follow(backend: &Arc<NodeBackend>) {
    let (cold, mut slices) = (&backend.files.cold, backend.query.subscribe_beside_cases());
    let missed = || {
        cold.cache.lock().incomplete = true;
        cold.sweep_due.store(true, Relaxed);
    };
    missed();
    loop {
        let slice = match slices.recv().await {
            // An installed snapshot is reported as a slice without entries.
            Ok(slice) if !slice.entries.is_empty() => slice,
            Ok(_) | Err(RecvError::Lagged(_)) => {
                missed();
                continue;
            }
            Err(RecvError::Closed) => return,
        };
        let changed =
            slice.entries.iter().filter(|entry| entry.changed).filter_map(|entry| entry.entity.as_ref());
        let files = changed.filter(|entity| entity.kind() == Kind::File.name());
        let ids: Vec<FileId> = files.filter_map(|entity| FileId::parse(entity.id())).collect();
        if ids.is_empty() {
            continue;
        }
        let (blobs, leads) = (backend.files.clone(), leader::leads(backend));
        let noted = with_state(backend, move |state| {
            for id in ids {
                cache::track(&blobs, state, &id.0)?;
                blobs.cold.suspects.check_again(&id.0);
                if leads && leader::is_erased(state, id)? {
                    let mut erased = blobs.cold.erased.lock();
                    if erased.len() < ERASED_MAX {
                        erased.insert(id.0);
                    } else {
                        blobs.cold.sweep_due.store(true, Relaxed);
                    }
                }
            }
            Ok(())
        });
        if noted.await.is_err() {
            missed();
        }
    }
}
