//! Shared helpers for benchmarks: evenly paced calls, latency summaries and node metrics.

pub use okno_bench::{percentile, within_target};
use okno_drills::{harness::http, limits};
use okno_e2e::cluster::Cluster;
use serde_json::{Value, json};
use std::{
    cell::Cell,
    collections::BTreeMap,
    time::{Duration, Instant},
};

const WARM_UP_SECONDS: u32 = 3;
/// The length of a baseline. One stall of 0.3 s delays less than 1 % of its turns, so it does not set the p99.
const BASELINE_SECONDS: u32 = 45;

/// A load generator that makes one call per turn.
pub trait Worker {
    async fn turn(&mut self);
}

/// Runs `rate` evenly spaced turns per second for `seconds`. Returns each turn's latency from its scheduled
/// time, including any wait for a free worker. The timer's resolution is one millisecond.
pub async fn paced(workers: &mut [impl Worker], rate: u32, seconds: u32) -> Vec<Duration> {
    let (next, turns) = (Cell::new(0), rate * seconds);
    let begun = Instant::now();
    let working = workers.iter_mut().map(async |worker| {
        let mut took = Vec::new();
        while next.get() < turns {
            let number = next.replace(next.get() + 1);
            let moment = begun + Duration::from_secs(1) * number / rate;
            tokio::time::sleep_until(moment.into()).await;
            worker.turn().await;
            took.push(moment.elapsed());
        }
        took
    });
    futures::future::join_all(working).await.concat()
}

/// Returns the latencies without background work, after a warm-up that opens the connections.
pub async fn baseline(workers: &mut [impl Worker], rate: u32) -> Vec<Duration> {
    paced(workers, rate, WARM_UP_SECONDS).await;
    paced(workers, rate, BASELINE_SECONDS).await
}

/// Count, median, 99th percentile and the longest, in milliseconds.
pub fn summary(times: &[Duration]) -> Value {
    json!({
        "count": times.len(),
        "p50_ms": percentile(times, 50).map(millis),
        "p99_ms": percentile(times, 99).map(millis),
        "worst_ms": percentile(times, 100).map(millis),
    })
}

/// Converts a duration to milliseconds, rounded to two decimals.
pub fn millis(time: Duration) -> f64 {
    (time.as_secs_f64() * 1e5).round() / 1e2
}

/// Returns `one / other` rounded to two decimals, or `None` if either is missing or `other` is zero.
pub fn ratio(one: Option<Duration>, other: Option<Duration>) -> Option<f64> {
    let (one, other) = (one?.as_secs_f64(), other?.as_secs_f64());
    (other > 0.0).then(|| (one / other * 100.0).round() / 100.0)
}

/// A node's Prometheus metrics, keyed by name with labels.
#[derive(Debug, Default)]
pub struct Metrics(BTreeMap<String, f64>);

impl Metrics {
    pub async fn of(cluster: &Cluster, node: u64) -> Self {
        let text = http::get(cluster.entry(node).health, "/metrics").await.expect("a node shows its figures");
        let samples = text.lines().filter(|line| !line.starts_with('#')).filter_map(|line| {
            let (name, value) = line.rsplit_once(' ')?;
            Some((name.to_owned(), value.parse().ok()?))
        });
        Self(samples.collect())
    }

    pub fn get(&self, name: &str) -> Option<f64> {
        self.0.get(name).copied()
    }

    /// Returns the samples of a family, keyed by the value of the label `key`.
    pub fn by_label(&self, family: &str, key: &str) -> BTreeMap<String, f64> {
        let (begin, key) = (format!("{family}{{"), format!("{key}=\""));
        let of_family = self.0.iter().filter(|(name, _)| name.starts_with(&begin));
        let labelled = of_family.filter_map(|(name, value)| {
            let (_, rest) = name.split_once(&key)?;
            Some((rest.split_once('"')?.0.to_owned(), *value))
        });
        labelled.collect()
    }
}

/// Resident memory of a node, MiB.
pub fn resident_mib(cluster: &Cluster, node: u64) -> u64 {
    cluster.pid(node).and_then(limits::resident).expect("it runs") >> 20
}
