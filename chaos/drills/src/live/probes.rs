//! Acts as a client during a live drill: writes numbered canary records one after another, and notes every wait.
//!
//! The client begins at the node that the fault will hit, because that node's clients wait longest. It has its own connections,
//! so that it learns nothing from the drill's other calls.
//!
//! A cluster below the feature level of canary records is only read, and its loss is then not measured.

use super::LiveError;
use super::cluster::{self, ClusterState, Seen};
use okno_client::{CallError, CallOptions, Client, Route, Settings, v1 as proto};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;
use tokio_util::sync::{CancellationToken, DropGuard};

/// The feature level that adds canary records.
const CANARY_LEVEL: u32 = 9;
/// The highest record number that the cluster accepts. It is reserved for the record that ends a run.
const NUMBER_MAX: u32 = 20_000;
const PROBE_EVERY: Duration = Duration::from_millis(100);
const PROBE_WITHIN: Duration = Duration::from_secs(10);

/// A call that succeeded.
#[derive(Debug, Clone, Copy)]
pub(super) struct Answer {
    pub number: u32,
    /// The record's log index, or 0 for a read.
    pub index: u64,
    /// The start of the first call after the previous answer.
    pub asked: Instant,
    pub at: Instant,
}

#[derive(Debug, Default)]
pub(super) struct Observed {
    pub answers: Vec<Answer>,
    /// The start of the first call after the last answer, if there has been one.
    pub waiting_since: Option<Instant>,
    pub errors: BTreeMap<String, u64>,
    /// The leaders reported for each term.
    pub leaders: BTreeMap<u64, BTreeSet<u64>>,
}

pub(super) struct Probes {
    /// The id of the canary's run, or `None` if the cluster is only read.
    pub run: Option<String>,
    observed: Arc<Mutex<Observed>>,
    calls: JoinHandle<()>,
    stop: DropGuard,
}

impl Probes {
    /// Makes the first call, which also excludes other drills, and continues in the background. The calls go to `node` for
    /// as long as it answers.
    pub async fn start(client: &Client, state: &ClusterState, node: u64) -> Result<Self, LiveError> {
        let start = state.nodes.get(&node).map_or(0, |(endpoint, _)| *endpoint);
        let caller = Client::new(Settings { route: Route::Spread, start, ..client.settings().clone() })?;
        let run = (state.level >= CANARY_LEVEL).then(|| uuid::Uuid::new_v4().to_string());
        let asked = Instant::now();
        let index = call(&caller, run.as_deref(), 1, false).await.map_err(|error| {
            LiveError::Unsafe(match error.reason() {
                "DRILL_RUNNING" => {
                    "another drill is running, or was killed less than a minute ago".to_owned()
                }
                _ => format!("the first call failed: {error}"),
            })
        })?;
        let first = Answer { number: 1, index, asked, at: Instant::now() };
        let observed = Arc::new(Mutex::new(Observed { answers: vec![first], ..Observed::default() }));
        let stop = CancellationToken::new();
        for (endpoint, _) in state.nodes.values() {
            let watch = watch_leader(client.clone(), *endpoint, Arc::clone(&observed));
            tokio::spawn(stop.clone().run_until_cancelled_owned(watch));
        }
        let calls = tokio::spawn(keep_calling(caller, run.clone(), Arc::clone(&observed), stop.clone()));
        Ok(Self { run, observed, calls, stop: stop.drop_guard() })
    }

    pub fn with<T>(&self, read: impl FnOnce(&Observed) -> T) -> T {
        read(&lock(&self.observed))
    }

    /// Waits for the call in flight, and returns everything that was observed.
    pub async fn stop(self) -> Observed {
        drop(self.stop);
        // The task neither panics nor is aborted.
        let _ = self.calls.await;
        std::mem::take(&mut *lock(&self.observed))
    }
}

/// Writes the record that ends a run, so that the next drill need not wait.
pub(super) async fn finish(client: &Client, run: Option<&str>) -> Result<(), CallError> {
    call(client, run, NUMBER_MAX, true).await.map(drop)
}

/// Returns the acknowledged records that a node's canary lacks.
pub(super) fn missing(run: &str, answers: &[Answer], canary: &proto::GetCanaryResponse) -> Vec<Answer> {
    let has = |number| {
        canary.run == run && canary.spans.iter().any(|span| (span.first..=span.last).contains(&number))
    };
    answers.iter().filter(|answer| !has(answer.number)).copied().collect()
}

/// Writes a record, or makes a linearizable read that touches no personal data. Returns the record's log index.
async fn call(client: &Client, run: Option<&str>, number: u32, last: bool) -> Result<u64, CallError> {
    let options = CallOptions { deadline: Some(PROBE_WITHIN), ..CallOptions::default() };
    let Some(run) = run else {
        let request = proto::ListServicesRequest { page_size: 1, ..Default::default() };
        return client.call_with(request, options).await.map(|_| 0);
    };
    let request = proto::WriteCanaryRequest { meta: None, run: run.to_owned(), number, last };
    Ok(client.call_with(request, options).await?.response.meta.map_or(0, |meta| meta.applied_index))
}

fn lock(observed: &Mutex<Observed>) -> MutexGuard<'_, Observed> {
    observed.lock().unwrap_or_else(PoisonError::into_inner)
}

async fn keep_calling(
    client: Client,
    run: Option<String>,
    observed: Arc<Mutex<Observed>>,
    stop: CancellationToken,
) {
    for number in 2..NUMBER_MAX {
        if stop.run_until_cancelled(tokio::time::sleep(PROBE_EVERY)).await.is_none() {
            return;
        }
        let asked = *lock(&observed).waiting_since.get_or_insert_with(Instant::now);
        let result = call(&client, run.as_deref(), number, false).await;
        let mut observed = lock(&observed);
        match result {
            Ok(index) => {
                observed.waiting_since = None;
                observed.answers.push(Answer { number, index, asked, at: Instant::now() });
            }
            Err(error) => *observed.errors.entry(error.reason().to_owned()).or_default() += 1,
        }
    }
}

async fn watch_leader(client: Client, endpoint: usize, observed: Arc<Mutex<Observed>>) {
    loop {
        if let Seen::Status(status) = cluster::status(&client, endpoint).await
            && status.leader != 0
        {
            lock(&observed).leaders.entry(status.term).or_default().insert(status.leader);
        }
        tokio::time::sleep(PROBE_EVERY).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_acknowledged_record_is_missing_if_it_is_in_no_span_of_its_run() {
        let now = Instant::now();
        let answers = [1, 2, 3, 5].map(|number| Answer { number, index: 0, asked: now, at: now });
        let spans = [(1, 1), (3, 4)].map(|(first, last)| proto::CanarySpan { first, last }).into();
        let canary = proto::GetCanaryResponse { run: "a".into(), spans, ..Default::default() };
        let lost =
            |run| missing(run, &answers, &canary).iter().map(|answer| answer.number).collect::<Vec<_>>();
        assert_eq!(lost("a"), [2, 5]);
        assert_eq!(lost("b"), [1, 2, 3, 5]);
    }
}
