//! The four standing promises, which every drill checks during its faults, on trial and live clusters alike.
//!
//! | Promise | Observer |
//! |---|---|
//! | Writes go on, and none is lost. | `canary` |
//! | The target's listing is close behind the acknowledged writes. | `archive` |
//! | Small uploads succeed. | `uploads` |
//! | `doctor` names a lasting fault or broken promise, and clears afterwards. | `doctor`, `members` |
//!
//! A runner calls [`Promises::start`], tells it of each fault, and ends with [`Promises::stop`], [`Promises::settle`] and
//! [`Promises::conclude`]. The observers only record, and `judge` decides. The promises bind while a majority is sound. Only
//! the runner can waive one, with a reason that the report prints, so that a failing cluster cannot excuse itself.

mod archive;
pub(crate) mod canary;
mod doctor;
mod judge;
mod members;
mod oknoctl;
mod uploads;

pub use archive::Target;
pub use canary::{Answer, Loss, Writes};
pub use okno_checks::promises::{Promise, PromiseResult, Verdict};

use crate::harness::POLL;
use okno_checks::report::Text;
use okno_client::{CallError, Client, Route, Settings};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use tokio::task::{JoinHandle, JoinSet};
use tokio_util::sync::CancellationToken;

/// The largest lag of the archive that the product promises (R-R6).
pub const LAG_MAX: Duration = Duration::from_secs(10);
/// The feature level that adds canary records and an administrator's uploads.
const LEVEL: u32 = 9;

/// The cluster whose promises are checked.
pub struct Subject {
    /// An administrator's client.
    pub client: Client,
    /// The context file for `oknoctl doctor`.
    pub context: PathBuf,
    pub cluster_id: String,
    pub level: u32,
    /// The endpoint at which the calls begin. They stay there for as long as it answers.
    pub first_endpoint: usize,
    /// The backup target. Without it, a node is asked to list its own.
    pub target: Option<Target>,
    /// The kinds of problem that describe the installation and no fault. Those that `doctor` names at the start are added.
    pub usual_problems: BTreeSet<String>,
}

#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// The longest wait for a write or an upload.
    pub wait: Duration,
    /// The largest lag of the archive.
    pub lag: Duration,
}

/// A period of time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Span {
    pub from: Instant,
    pub to: Instant,
}

/// A handle to a fault that the promises know of.
#[derive(Debug, Clone, Copy)]
pub struct FaultId(usize);

#[derive(Debug)]
struct Fault {
    what: String,
    began: Instant,
    ended: Option<Instant>,
    /// The promises that do not bind during the fault, with the reasons.
    waivers: BTreeMap<Promise, String>,
}

/// Everything that the runner has said and the observers have recorded.
#[derive(Debug, Default)]
struct Record {
    faults: Vec<Fault>,
    /// The reasons why promises cannot be measured on this cluster.
    unmeasured: BTreeMap<Promise, Text>,
    writes: Writes,
    members: members::Members,
    listings: archive::Listings,
    uploads: uploads::Uploads,
    doctor: doctor::Diagnoses,
}

#[derive(Clone, Default)]
struct Shared(Arc<Mutex<Record>>);

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Record> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The running observers. Dropping it ends them.
pub struct Promises {
    client: Client,
    context: PathBuf,
    limits: Limits,
    /// The id of the canary's run, or `None` if the cluster is only read.
    run: Option<String>,
    record: Shared,
    upload_now: Arc<Notify>,
    stop: CancellationToken,
    writer: Option<JoinHandle<()>>,
    observers: JoinSet<()>,
}

/// What the observers have found.
pub struct Findings {
    pub results: Vec<PromiseResult>,
    pub writes: Writes,
    /// What the search for the canary records found, or `None` if the cluster was only read.
    pub loss: Option<Result<Loss, String>>,
    /// The leaders reported for each term.
    pub leaders: BTreeMap<u64, BTreeSet<u64>>,
    /// The last log index that the target was seen to have.
    pub archived_to: u64,
}

impl Promises {
    /// Takes the first observations and continues in the background. The first write also excludes other drills. The error
    /// says why the drill cannot begin.
    pub async fn start(subject: Subject, limits: Limits) -> Result<Self, String> {
        let Subject { client, context, cluster_id, level, first_endpoint, target, usual_problems } = subject;
        // Each caller has its own connections, so that it learns nothing from the drill's other calls.
        let caller = |deadline| {
            let own = Settings {
                route: Route::Spread,
                start: first_endpoint,
                deadline,
                ..client.settings().clone()
            };
            Client::new(own).map_err(|error| error.to_string())
        };
        let (writer, uploader) = (caller(canary::CALL_WITHIN)?, caller(uploads::EVERY)?);
        let (record, stop) = (Shared::default(), CancellationToken::new());
        let source = target.map_or_else(|| archive::Source::Node(client.clone()), archive::Source::Target);
        record.lock().members.cluster_id = cluster_id;
        record.lock().doctor.usual = usual_problems;

        let run = (level >= LEVEL).then(|| uuid::Uuid::new_v4().to_string());
        let first_write = canary::begin(&writer, run.as_deref(), &record);
        first_write.await.map_err(|error| match error.reason() {
            "DRILL_RUNNING" => "another drill is running, or was killed less than a minute ago".to_owned(),
            _ => format!("the first call failed: {error}"),
        })?;
        let too_old = || Text::new("нужен уровень возможностей 9", "it needs feature level 9");
        let (listed, uploaded, examined) = tokio::join!(
            async { if run.is_some() { archive::begin(&source, &record).await } else { Err(too_old()) } },
            async { if run.is_some() { uploads::begin(&uploader, &record).await } else { Err(too_old()) } },
            doctor::begin(&context, &record),
        );

        let (mut observers, upload_now) = (JoinSet::new(), Arc::new(Notify::new()));
        for endpoint in 0..client.endpoints().len() {
            observers.spawn(members::watch(client.clone(), endpoint, record.clone()));
        }
        let mut unmeasured = BTreeMap::new();
        match listed {
            Ok(()) => drop(observers.spawn(archive::watch(source, record.clone()))),
            Err(why) => drop(unmeasured.insert(Promise::Archive, why)),
        }
        match uploaded {
            Ok(()) => {
                observers.spawn(uploads::keep_uploading(
                    uploader,
                    record.clone(),
                    upload_now.clone(),
                    stop.clone(),
                ));
            }
            Err(why) => drop(unmeasured.insert(Promise::Uploads, why)),
        }
        match examined {
            Ok(()) => drop(observers.spawn(doctor::watch(context.clone(), record.clone(), stop.clone()))),
            Err(why) => drop(unmeasured.insert(Promise::Doctor, why)),
        }
        if run.is_none() {
            unmeasured.insert(Promise::Writes, too_old());
        }
        record.lock().unmeasured = unmeasured;
        let writer = tokio::spawn(canary::keep_calling(writer, run.clone(), record.clone(), stop.clone()));
        Ok(Self { client, context, limits, run, record, upload_now, stop, writer: Some(writer), observers })
    }

    /// Returns the id of the canary's run, or `None` if the cluster is only read.
    pub fn run(&self) -> Option<&str> {
        self.run.as_deref()
    }

    /// Returns the reasons why promises cannot be measured on this cluster.
    pub fn unmeasured(&self) -> BTreeMap<Promise, Text> {
        self.record.lock().unmeasured.clone()
    }

    /// Returns how long the current write has waited.
    pub fn waiting(&self) -> Duration {
        self.record.lock().writes.waiting_since.map(|since| since.elapsed()).unwrap_or_default()
    }

    /// Records the start of a fault. Even a short one meets an upload.
    pub fn fault_began(&self, what: &str) -> FaultId {
        self.upload_now.notify_one();
        let faults = &mut self.record.lock().faults;
        faults.push(Fault {
            what: what.to_owned(),
            began: Instant::now(),
            ended: None,
            waivers: BTreeMap::new(),
        });
        FaultId(faults.len() - 1)
    }

    pub fn fault_ended(&self, fault: FaultId) {
        self.record.lock().faults[fault.0].ended = Some(Instant::now());
    }

    /// Lets these promises bind only before and after a fault. No waiver excuses a lost write.
    pub fn waive(&self, fault: FaultId, promises: &[Promise], reason: &str) {
        let waivers = promises.iter().map(|promise| (*promise, reason.to_owned()));
        self.record.lock().faults[fault.0].waivers.extend(waivers);
    }

    /// Lets `doctor` go on naming this kind of problem after the faults, or any problem if `kind` is `None`.
    pub fn leave(&self, kind: Option<&str>, reason: &str) {
        self.record.lock().doctor.left.insert(kind.map(str::to_owned), reason.to_owned());
    }

    /// Ends the writes and uploads, and waits for the write in flight.
    pub async fn stop(&mut self) {
        self.stop.cancel();
        if let Some(writer) = self.writer.take() {
            // The task neither panics nor is aborted.
            let _ = writer.await;
        }
        self.record.lock().writes.stopped = Some(Instant::now());
    }

    /// Waits until the last upload has ended, the target has the last write and `doctor` has cleared, each at most until its
    /// promise is broken. If this is cancelled, what it has not seen is reported as not measured.
    pub async fn settle(&self) {
        let caught_up = async {
            while !judge::is_decided(&self.record.lock(), self.limits, Instant::now()) {
                tokio::time::sleep(POLL).await;
            }
        };
        tokio::join!(caught_up, doctor::wait_until_clear(&self.context, &self.record));
    }

    /// Looks for the canary records through each of these endpoints, where `None` is any, and judges the promises.
    pub async fn conclude(mut self, endpoints: &[Option<usize>]) -> Findings {
        self.observers.shutdown().await;
        let (record, now) = (std::mem::take(&mut *self.record.lock()), Instant::now());
        let loss = match &self.run {
            Some(run) => Some(canary::read_back(&self.client, run, &record.writes.answers, endpoints).await),
            None => None,
        };
        Findings {
            results: judge::all(&record, loss.as_ref(), self.limits, now),
            archived_to: record.listings.reached(),
            writes: record.writes,
            leaders: record.members.leaders,
            loss,
        }
    }
}

impl Drop for Promises {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

/// Writes the record that ends a canary's run, so that the next drill need not wait.
pub async fn release(client: &Client, run: Option<&str>) -> Result<(), CallError> {
    canary::call(client, run, canary::NUMBER_MAX, true).await.map(drop)
}
