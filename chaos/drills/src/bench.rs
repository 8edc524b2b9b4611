//! The test bench of a drill: a cluster under a recorded load, a timeline of what was done to it, and the
//! observations.
//!
//! A drill calls [`Bench::start`] (or [`Bench::prepare`] and [`Bench::begin`]). It then brackets each fault
//! with [`Bench::fault`] and [`Bench::fault_ended`], and counts it with [`Bench::injected`] once it is known to have
//! taken effect. Finally it waits with [`Bench::recovered`] and [`Bench::redundant`]. The standing
//! [`promises`] bind throughout, unless the drill calls [`Bench::outage`] or [`Bench::waive`]. The runner performs the
//! final checks. A failed expectation panics (`assert!`) and is shown in the report.
//!
//! Invariants:
//! - Dropping the bench undoes everything that was started or changed. The cluster is dropped before the
//!   values given to [`Bench::retain`].
//! - Times are milliseconds since the bench was created, on one monotonic clock.

use crate::Options;
use crate::harness::cluster::Cluster;
use crate::harness::members::oknoctl;
use crate::harness::plan::Plan;
use crate::harness::{desk, eventually, people, queue};
use crate::load::{Load, Staff};
use crate::promises::{self, FaultId, Limits, Promise, Promises, Subject};
use crate::watch::Watch;
use okno_checks::invariants::{CheckResult, Invariant};
use okno_checks::report::Marker;
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use std::any::Any;
use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

/// The number of acknowledged writes required before a drill injects faults.
pub const WARM_UP_WRITES: u64 = 150;
/// The warm-up timeout. Warm-up takes about a second, but a busy host needs longer.
const WARM_UP_WITHIN: Duration = Duration::from_secs(30);

/// A first backup copies the programs at the lowest priority, so it is slow on a busy host.
const FIRST_BACKUP_WITHIN: Duration = Duration::from_secs(300);
/// The longest wait for a write or an upload. The product's target is 3 s, but a two-core host that runs three nodes and their
/// load gets more, and the report shows the actual time.
const WAIT_MAX: Duration = Duration::from_secs(15);
/// The alarms that describe a trial cluster, and may come later than the first look at it. Its target is on the same disk,
/// nothing is encrypted, and the certificates and lists that a drill issues end within days.
const TRIAL_ALARMS: [&str; 7] = [
    "BACKUP_TARGET",
    "DATA_UNENCRYPTED",
    "TLS_CLIENTS_CALLERS",
    "TLS_CLIENTS_CERTIFICATE",
    "TLS_CLIENTS_REVOCATION_ENDS",
    "TLS_PEERS_CERTIFICATE",
    "TLS_PEERS_REVOCATION_ENDS",
];

/// A handle to a fault that has begun.
#[derive(Debug, Clone, Copy)]
pub struct Fault {
    pub began: Instant,
    mark: usize,
    /// It is `None` for a fault before the load.
    known_as: Option<FaultId>,
}

pub struct Bench {
    /// The time that the drill's steps have added to its limit.
    pub(crate) allowed: std::rc::Rc<std::cell::Cell<Duration>>,
    pub options: Options,
    /// The source of all random choices of the drill.
    pub rng: ChaCha8Rng,
    began: Instant,
    pub(crate) marks: Vec<Marker>,
    pub(crate) faults: Vec<Fault>,
    pub(crate) injected: BTreeMap<String, u64>,
    /// The reasons why faults did not take effect.
    pub(crate) missed: Vec<String>,
    pub(crate) measurements: BTreeMap<String, f64>,
    pub(crate) results: Vec<CheckResult>,
    pub(crate) redundancy: Option<Duration>,
    /// The nodes that the final checks skip, each with the reason.
    pub(crate) absent: BTreeMap<u64, String>,
    /// True after a forced recovery, which skips ticket numbers.
    pub(crate) recovered_by_force: bool,
    // These fields are declared in drop order.
    pub(crate) promises: Option<Promises>,
    pub(crate) load: Option<Load>,
    pub(crate) watch: Option<Watch>,
    pub(crate) cluster: Option<Cluster>,
    resources: Vec<Box<dyn Any>>,
}

impl Bench {
    pub(crate) fn new(options: Options) -> Self {
        Self {
            allowed: Default::default(),
            rng: ChaCha8Rng::seed_from_u64(options.seed),
            options,
            began: Instant::now(),
            marks: Vec::new(),
            faults: Vec::new(),
            injected: BTreeMap::new(),
            missed: Vec::new(),
            measurements: BTreeMap::new(),
            results: Vec::new(),
            redundancy: None,
            absent: BTreeMap::new(),
            recovered_by_force: false,
            promises: None,
            load: None,
            watch: None,
            cluster: None,
            resources: Vec::new(),
        }
    }

    // ---- The cluster and its load ----

    /// Starts a cluster, puts it under the default load, and waits for warm-up.
    pub async fn start(&mut self, plan: Plan) {
        self.prepare(plan);
        self.begin().await;
    }

    /// Prepares the cluster's files without starting any node.
    pub fn prepare(&mut self, mut plan: Plan) -> &mut Cluster {
        if plan.binary.is_none() {
            plan.binary.clone_from(&self.options.binary);
        }
        if let Some(mutant) = &self.options.mutant {
            plan.env.insert("OKNO_MUTANT".to_owned(), mutant.into());
        }
        self.cluster.insert(Cluster::prepare_as(&plan))
    }

    /// Starts all nodes of a prepared cluster, loads its fixtures, and puts it under load.
    pub async fn begin(&mut self) {
        self.begin_with(Staff::default()).await;
    }

    /// Like [`Bench::begin`], but with the given mix of simulated users.
    pub async fn begin_with(&mut self, staff: Staff) {
        let cluster = self.cluster.as_mut().expect("prepared before");
        if cluster.target().is_none() {
            cluster.prepare_primary().await;
        }
        cluster.start_all();
        cluster.wait_ready().await;
        // Only the founding processes raise a new cluster's feature level, a second after founding. If all
        // were killed before that, the cluster would wait for an operator's `level raise`.
        queue::wait_level(cluster).await;
        cluster.fill().await;
        // The archive begins after a backup.
        self.take_backup().await;
        self.begin_load(staff).await;
        self.progress(WARM_UP_WRITES, WARM_UP_WITHIN).await;
    }

    /// Puts a cluster that serves and has a backup under load, and begins to check its promises.
    pub async fn begin_load(&mut self, staff: Staff) {
        let cluster = self.cluster.as_ref().expect("started before");
        let status = cluster.status(cluster.leader().await).await.expect("the leader answers");
        let subject = Subject {
            client: cluster.admin().client,
            context: cluster.file.context.clone(),
            cluster_id: status.cluster,
            level: status.level,
            first_endpoint: 0,
            target: cluster.target(),
            usual_problems: TRIAL_ALARMS.map(str::to_owned).into(),
        };
        let started = Promises::start(subject, Limits { wait: WAIT_MAX, lag: promises::LAG_MAX }).await;
        let promises = self.promises.insert(started.expect("a trial cluster serves"));
        assert!(promises.unmeasured().is_empty(), "promises cannot be measured: {:?}", promises.unmeasured());
        self.watch = Some(Watch::start(cluster));
        self.load = Some(Load::start(cluster, &staff, self.options.seed));
        self.note("load begins");
    }

    /// Takes a backup and returns its id, retrying while a node is busy with a backup of its own.
    pub async fn take_backup(&mut self) -> String {
        self.allow(FIRST_BACKUP_WITHIN);
        let cluster = &*self.cluster();
        let take = async || oknoctl(cluster, &["backup", "now"]).await.result();
        let made = eventually("a backup", FIRST_BACKUP_WITHIN, take).await;
        made["backup"]["id"].as_str().expect("an id").to_owned()
    }

    pub fn cluster(&mut self) -> &mut Cluster {
        self.cluster.as_mut().expect("a drill starts its cluster first")
    }

    /// Extends the drill's time limit by that of a step, so that the step's own limit decides.
    pub fn allow(&self, step: Duration) {
        self.allowed.set(self.allowed.get() + step);
    }

    /// Returns the drill's temporary directory, which is deleted at the end.
    pub fn scratch(&self) -> &Path {
        self.cluster.as_ref().expect("a drill starts its cluster first").scratch()
    }

    /// Retains a resource, such as a mount, namespace or proxy, until the cluster is dropped. Resources are
    /// dropped in reverse order.
    pub fn retain(&mut self, what: impl Any) {
        self.resources.push(Box::new(what));
    }

    // ---- Timeline and observations ----

    /// Returns the milliseconds since the bench was created.
    pub fn now_ms(&self) -> u64 {
        self.ms(Instant::now())
    }

    pub(crate) fn ms(&self, moment: Instant) -> u64 {
        u64::try_from(moment.saturating_duration_since(self.began).as_millis()).unwrap_or(u64::MAX)
    }

    /// Records the start of a fault that is about to be injected.
    pub fn fault(&mut self, what: impl Into<String>) -> Fault {
        let what = what.into();
        let known_as = self.promises.as_ref().map(|promises| promises.fault_began(&what));
        let fault = Fault { began: Instant::now(), mark: self.marks.len(), known_as };
        self.faults.push(fault);
        self.note(what);
        fault
    }

    /// Records the start of a fault that leaves no sound majority, so that no promise binds until its end.
    pub fn outage(&mut self, what: impl Into<String>) -> Fault {
        let fault = self.fault(what);
        self.waive(fault, &Promise::ALL, "no majority is sound");
        fault
    }

    /// Lets promises that cannot be kept during a fault bind only before and after it. The report prints "waived while", and
    /// the reason.
    pub fn waive(&self, fault: Fault, waived: &[Promise], reason: &str) {
        if let Some((promises, id)) = self.promises.as_ref().zip(fault.known_as) {
            promises.waive(id, waived, reason);
        }
    }

    /// Lets `doctor` go on naming a kind of problem after the drill, because its cause stays. The report prints the reason.
    pub fn leave_alarm(&self, kind: &str, reason: &str) {
        self.promises.as_ref().expect("under load").leave(Some(kind), reason);
    }

    /// Records the end of a fault.
    pub fn fault_ended(&mut self, fault: Fault) {
        if let Some((promises, id)) = self.promises.as_ref().zip(fault.known_as) {
            promises.fault_ended(id);
        }
        self.marks[fault.mark].until_ms = Some(self.now_ms());
    }

    /// Records an event other than a fault on the timeline.
    pub fn note(&mut self, what: impl Into<String>) {
        let at_ms = self.now_ms();
        self.marks.push(Marker { at_ms, what: what.into(), until_ms: None });
    }

    /// Counts faults that are known to have taken effect. The drill has no result if any kind ends with a count
    /// of 0, or if nothing was counted, so register a kind with 0 before attempting it.
    pub fn injected(&mut self, kind: &str, count: u64) {
        *self.injected.entry(kind.to_owned()).or_default() += count;
    }

    /// Records that a fault did not take effect. The drill continues, but cannot pass.
    pub fn missed(&mut self, why: impl Into<String>) {
        self.missed.push(why.into());
    }

    /// Records a measurement. The name must include the unit.
    pub fn measure(&mut self, name: &str, value: f64) {
        self.measurements.insert(name.to_owned(), value);
    }

    /// Records a drill's own result for an invariant, in addition to the final checks.
    pub fn check(&mut self, id: Invariant, held: bool, detail: impl Into<String>) {
        self.results.push(CheckResult { id, held, detail: detail.into() });
    }

    /// Excludes a node from the final checks because it exited or quarantined itself as expected.
    pub fn absent(&mut self, node: u64, why: impl Into<String>) {
        self.absent.insert(node, why.into());
    }

    // ---- Waiting ----

    /// Returns the number of writes acknowledged so far.
    pub fn acknowledged(&self) -> u64 {
        self.load.as_ref().map_or(0, Load::acknowledged)
    }

    /// Waits for `writes` more writes to be acknowledged. Panics on timeout.
    pub async fn progress(&mut self, writes: u64, within: Duration) {
        self.allow(within);
        let aim = self.acknowledged() + writes;
        eventually(&format!("{writes} more writes"), within, async || {
            let have = self.acknowledged();
            if have >= aim { Ok(()) } else { Err(format!("{} missing", aim - have)) }
        })
        .await;
    }

    /// Waits until a write begun after the fault is acknowledged, and returns the time since the fault. On
    /// timeout, records a progress violation and panics.
    pub async fn recovered(&mut self, fault: Fault, within: Duration) -> Duration {
        self.served_since(fault.began, within).await
    }

    /// Like [`Bench::recovered`], but measured from any instant, such as the end of a fault.
    pub async fn served_since(&mut self, moment: Instant, within: Duration) -> Duration {
        self.allow(within);
        let until = Instant::now() + within;
        loop {
            let first = self.load.as_ref().expect("under load").first_write_after(moment);
            if let Some(after) = first {
                let (took, allowed) = (after.as_millis(), within.as_millis());
                let text = format!("a write was acknowledged after {took} ms; {allowed} ms are allowed");
                self.check(Invariant::Progress, true, text);
                return after;
            }
            if Instant::now() > until {
                let text = format!("no write was acknowledged within {within:?}");
                self.check(Invariant::Progress, false, text.clone());
                panic!("{text}");
            }
            tokio::time::sleep(crate::harness::POLL).await;
        }
    }

    /// Writes and reads `rounds` times through each of these nodes, without retries or failover, and checks that no call
    /// fails. Returns the median time of a write.
    pub async fn reads_and_writes(&mut self, nodes: &[u64], rounds: u32) -> Duration {
        self.allow(Duration::from_secs(5) * rounds);
        let cluster = &*self.cluster();
        let calls = nodes.iter().map(async |node| {
            let (officer, mut outcomes) = (cluster.desk_at(*node, "operator", people::OFFICER), Vec::new());
            for visitor in 0..rounds {
                let pair = async {
                    let began = Instant::now();
                    let case_id = officer.once(desk::open(people::QUIET_OFFICE, visitor)).await?.case_id;
                    let took = began.elapsed();
                    officer.once(okno_client::v1::GetCaseRequest { read: None, case_id }).await.map(|_| took)
                };
                outcomes.push(pair.await.map_err(|error| format!("node {node}: {error}")));
            }
            outcomes
        });
        let outcomes = futures::future::join_all(calls).await.concat();
        let failed = Vec::from_iter(outcomes.iter().filter_map(|outcome| outcome.as_ref().err()));
        let detail = format!("of {} writes, each with a read, these failed: {failed:?}", outcomes.len());
        self.check(Invariant::QuorumServes, failed.is_empty(), detail);
        let mut times = Vec::from_iter(outcomes.into_iter().flatten());
        times.sort_unstable();
        times.get(times.len() / 2).copied().unwrap_or_default()
    }

    /// Waits until every node not marked absent is serving and has applied what the leader had committed at
    /// the time of the call. Records and returns the time since the fault as the time without full
    /// redundancy.
    pub async fn redundant(&mut self, fault: Fault, within: Duration) -> Duration {
        self.allow(within);
        let members: Vec<u64> =
            self.cluster().ids().into_iter().filter(|node| !self.absent.contains_key(node)).collect();
        let cluster = self.cluster.as_ref().expect("started");
        let caught_up = tokio::time::timeout(within, crate::watch::caught_up(cluster, &members)).await;
        let took = fault.began.elapsed();
        match caught_up {
            Ok(()) => {
                self.redundancy = Some(self.redundancy.map_or(took, |before| before.max(took)));
                self.note("every node has caught up");
                took
            }
            Err(_) => {
                let text = format!("nodes {members:?} had not all caught up within {within:?}");
                self.check(Invariant::Progress, false, text.clone());
                panic!("{text}");
            }
        }
    }
}
