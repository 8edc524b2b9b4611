//! Background writers for tests, with a check that every acknowledged write is in every node's own store
//! exactly once.

use crate::harness::cluster::Cluster;
use crate::harness::desk::{self, Desk};
use crate::harness::people;
use futures::{StreamExt, TryStreamExt};
use okno_client::{Call, CallError, Class, Client};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;

/// The number of documents that a writer adds per case, far below the per-case limit.
const DOCUMENTS: u32 = 40;
/// The number of concurrent reads during the check.
const READS: usize = 16;

/// A record of the writers' acknowledged and attempted writes.
#[derive(Debug, Default)]
pub struct Ledger {
    /// The acknowledged document numbers, by case and document reference.
    pub cases: BTreeMap<String, BTreeMap<String, u32>>,
    /// The references of writes with an unknown outcome. Each may be stored once or not at all.
    pub in_doubt: BTreeSet<String>,
    /// The start and end time of each acknowledged write, on the writers' shared clock.
    pub writes: Vec<(Instant, Instant)>,
    /// The highest log index of any acknowledged write.
    pub index_highest: u64,
    /// The total number of retries across all calls.
    pub retries: u64,
    /// Errors that a healthy or briefly interrupted cluster should never return.
    pub faults: Vec<String>,
}

/// A group of running background writers.
pub struct Load {
    ledger: Arc<Mutex<Ledger>>,
    stop: Arc<AtomicBool>,
    writers: Vec<JoinHandle<()>>,
}

impl Load {
    /// Starts `count` officers, each adding documents to its own cases, one call at a time.
    pub fn start(cluster: &Cluster, count: usize) -> Self {
        assert!(count <= people::WRITERS_MAX);
        Self::start_with(Self::desks(cluster, count))
    }

    /// Like [`Load::start`], but each writer pauses between writes. The data volume then depends on the
    /// test's duration, not on the host's speed.
    pub fn start_unhurried(cluster: &Cluster, count: usize, rest: Duration) -> Self {
        Self::begin(Self::desks(cluster, count), rest)
    }

    fn desks(cluster: &Cluster, count: usize) -> Vec<Desk> {
        (0..count).map(|n| cluster.desk("operator", &people::writer(n))).collect()
    }

    /// Like [`Load::start`], but with the given clients, which must be officers of the busy office.
    pub fn start_with(desks: Vec<Desk>) -> Self {
        Self::begin(desks, Duration::ZERO)
    }

    fn begin(desks: Vec<Desk>, rest: Duration) -> Self {
        let ledger = Arc::new(Mutex::new(Ledger::default()));
        let stop = Arc::new(AtomicBool::new(false));
        let writers = desks
            .into_iter()
            .enumerate()
            .map(|(number, desk)| {
                let writer = Writer { number, client: desk.client, ledger: Arc::clone(&ledger), rest };
                tokio::spawn(writer.work(Arc::clone(&stop)))
            })
            .collect();
        Self { ledger, stop, writers }
    }

    pub fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until `count` more writes were acknowledged.
    pub async fn progress(&self, count: usize) {
        let target = self.ledger().writes.len() + count;
        crate::harness::eventually(&format!("{count} more writes"), Duration::from_secs(60), async || {
            let ledger = self.ledger();
            if ledger.writes.len() >= target {
                Ok(())
            } else {
                Err(format!("{} of {target}", ledger.writes.len()))
            }
        })
        .await;
    }

    /// Waits until a write begun after `moment` is acknowledged, and returns the time since `moment`.
    pub async fn first_write_after(&self, moment: Instant, within: Duration) -> Duration {
        crate::harness::eventually("a write begun afterwards", within, async || {
            self.ledger().first_write_after(moment).ok_or("none yet")
        })
        .await
    }

    /// Stops the writers after their current calls and returns the ledger. Panics if any write failed.
    pub async fn finish(self) -> Ledger {
        self.stop.store(true, Ordering::Relaxed);
        for writer in self.writers {
            writer.await.expect("a writer never panics");
        }
        let ledger = std::mem::take(&mut *self.ledger.lock().unwrap_or_else(PoisonError::into_inner));
        assert!(ledger.faults.is_empty(), "writers met faults: {:#?}", ledger.faults);
        ledger
    }
}

impl Ledger {
    pub fn first_write_after(&self, moment: Instant) -> Option<Duration> {
        let answered = self.writes.iter().filter(|(begun, _)| *begun > moment).map(|(_, answered)| *answered);
        answered.min().map(|answered| answered - moment)
    }

    /// Asserts that every acknowledged write is in each given node's own store exactly once.
    pub async fn assert_on(&self, cluster: &Cluster, nodes: &[u64]) {
        for node in nodes {
            let from = cluster.wait_applied(*node, self.index_highest).await;
            let auditor = cluster.desk_at(*node, "auditor", "revizor");
            let faults: Vec<String> = futures::stream::iter(&self.cases)
                .map(|(case, documents)| {
                    let auditor = auditor.clone();
                    async move { self.check_case(&auditor, *node, from, case, documents).await }
                })
                .buffer_unordered(READS)
                .try_collect::<Vec<_>>()
                .await
                .unwrap_or_else(|error: CallError| panic!("reading from node {node}: {error}"))
                .into_iter()
                .flatten()
                .collect();
            assert!(
                faults.is_empty(),
                "node {node}: {} faults: {:#?}",
                faults.len(),
                &faults[..faults.len().min(20)]
            );
        }
    }

    async fn check_case(
        &self,
        auditor: &Desk,
        node: u64,
        from: u64,
        case: &str,
        documents: &BTreeMap<String, u32>,
    ) -> Result<Vec<String>, CallError> {
        let mut faults = Vec::new();
        let (meta, found) = match auditor.case_local(case).await {
            Ok(found) => found,
            Err(error) if error.problem().code == tonic::Code::NotFound => {
                return Ok(vec![format!("case {case} is missing")]);
            }
            Err(error) => return Err(error),
        };
        if meta.served_by != node || meta.applied_index < from {
            faults.push(format!("case {case} was read at {meta:?}, expected node {node} from index {from}"));
        }
        let mut numbers: BTreeMap<&str, Vec<u32>> = BTreeMap::new();
        for document in &found.documents {
            numbers.entry(&document.reference).or_default().push(document.number);
        }
        for (reference, found) in &numbers {
            if found.len() > 1 {
                faults.push(format!("case {case}: document {reference} is there as {found:?}"));
            }
            if !documents.contains_key(*reference) && !self.in_doubt.contains(*reference) {
                faults.push(format!("case {case}: nobody was told of document {reference}"));
            }
        }
        for (reference, number) in documents {
            match numbers.get(reference.as_str()) {
                None => faults.push(format!("case {case}: document {reference} is missing")),
                Some(found) if found == &[*number] => {}
                Some(found) => {
                    faults.push(format!("case {case}: {reference} is {found:?}, told as {number}"))
                }
            }
        }
        Ok(faults)
    }

    pub fn documents(&self) -> usize {
        self.cases.values().map(BTreeMap::len).sum()
    }
}

struct Writer {
    number: usize,
    client: Client,
    ledger: Arc<Mutex<Ledger>>,
    /// The pause between two writes.
    rest: Duration,
}

impl Writer {
    async fn work(self, stop: Arc<AtomicBool>) {
        let mut visitor = 0_u32;
        while !stop.load(Ordering::Relaxed) {
            let request = desk::open(people::BUSY_OFFICE, self.number as u32 * 10_000 + visitor);
            let Some(opened) = self.write("a case", request).await else { continue };
            let case = opened.case_id;
            self.ledger().cases.insert(case.clone(), BTreeMap::new());
            for document in 0..DOCUMENTS {
                if stop.load(Ordering::Relaxed) {
                    break;
                }
                let reference = format!("{}-{visitor}-{document}", self.number);
                let Some(added) = self.write(&reference, desk::document(&case, &reference)).await else {
                    continue;
                };
                let mut ledger = self.ledger();
                let documents = ledger.cases.get_mut(&case).expect("entered above");
                documents.insert(reference, added.document_number);
            }
            visitor += 1;
        }
    }

    async fn write<C: Call>(&self, what: &str, request: C) -> Option<C::Response> {
        if !self.rest.is_zero() {
            tokio::time::sleep(self.rest).await;
        }
        let begun = Instant::now();
        let outcome = self.client.call(request).await;
        let mut ledger = self.ledger();
        match outcome {
            Ok(answer) => {
                ledger.writes.push((begun, Instant::now()));
                ledger.index_highest = ledger.index_highest.max(C::hints(&answer.response).applied_index);
                ledger.retries += u64::from(answer.attempts - 1);
                Some(answer.response)
            }
            Err(error) => {
                if error.class() == Class::Unknown {
                    ledger.in_doubt.insert(what.to_owned());
                }
                // Any error is a fault, because the deadline is longer than any outage that a test causes.
                ledger.faults.push(format!("{what}: {error} after {} attempts", error.problem().attempts));
                None
            }
        }
    }

    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
