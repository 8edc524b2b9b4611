//! Prometheus metrics. Label values are methods, codes and other fixed names, and never identify an entity or
//! a person.
//!
//! A metric is either registered with the `prometheus` library or comes from a source, which is a callback
//! that runs at each scrape. [`catalogue`] defines the name, type and meaning of every metric family, and a
//! test compares it with a running node's output.

pub mod catalogue;
mod process;

use self::catalogue::Kind;
use prometheus::{
    Encoder, Histogram, HistogramOpts, HistogramVec, IntCounter, IntCounterVec, Opts, Registry, TextEncoder,
};
use std::{
    borrow::Cow,
    collections::BTreeMap,
    fmt::Write,
    sync::{Arc, OnceLock},
    time::Duration,
};

/// The number of gRPC status codes (0 to 16).
const CODES: usize = 17;

/// The number of calls of all methods, which tests read without the cost of a scrape.
#[cfg(feature = "test-faults")]
pub static CALLS: std::sync::atomic::AtomicU64 = std::sync::atomic::AtomicU64::new(0);

/// A latency histogram and status code counters for each gRPC method. A series is created at its first use, after which
/// recording a call takes only atomic updates.
#[derive(Clone)]
pub struct MethodMetrics {
    seconds: HistogramVec,
    ended: IntCounterVec,
    methods: Arc<Vec<MethodSeries>>,
}

#[derive(Default)]
struct MethodSeries {
    path: String,
    seconds: OnceLock<Histogram>,
    codes: [OnceLock<IntCounter>; CODES],
}

impl MethodMetrics {
    /// Registers the metrics of `methods`, which are gRPC paths. The series of those marked true exist from the
    /// start, because `rate` cannot see the first increase of a new series.
    pub fn register<'a>(
        registry: &Registry,
        methods: impl Iterator<Item = (&'a str, bool)>,
    ) -> prometheus::Result<Self> {
        // The buckets range from a commit on a fast disk to a failover.
        let buckets = vec![
            0.0005, 0.001, 0.002, 0.004, 0.008, 0.015, 0.03, 0.06, 0.12, 0.25, 0.5, 1.0, 2.0, 4.0, 8.0, 15.0,
        ];
        let seconds = HistogramVec::new(
            HistogramOpts::new("okno_call_seconds", "Time from a call's arrival to its response")
                .buckets(buckets),
            &["method"],
        )?;
        let ended = IntCounterVec::new(
            Opts::new("okno_calls_total", "Calls by method and gRPC code"),
            &["method", "code"],
        )?;
        registry.register(Box::new(seconds.clone()))?;
        registry.register(Box::new(ended.clone()))?;
        let (paths, watched): (Vec<_>, Vec<_>) = methods.unzip();
        let methods =
            paths.into_iter().map(|path| MethodSeries { path: path.to_owned(), ..MethodSeries::default() });
        let metrics = Self { seconds, ended, methods: Arc::new(methods.collect()) };
        for (method, watched) in metrics.methods.iter().zip(watched) {
            if watched {
                for code in 0..CODES {
                    metrics.series(method, code);
                }
            }
        }
        Ok(metrics)
    }

    fn series<'a>(&self, method: &'a MethodSeries, code: usize) -> (&'a Histogram, &'a IntCounter) {
        let path = method.path.as_str();
        let counter = method.codes[code].get_or_init(|| {
            let code = tonic::Code::from_i32(i32::try_from(code).unwrap_or_default());
            self.ended.with_label_values(&[path, &format!("{code:?}")])
        });
        (method.seconds.get_or_init(|| self.seconds.with_label_values(&[path])), counter)
    }

    /// Counts a call of the method at position `index` in the list given to [`Self::register`].
    pub fn observe(&self, index: usize, code: u8, elapsed: Duration) {
        let (seconds, ended) = self.series(&self.methods[index], usize::from(code).min(CODES - 1));
        seconds.observe(elapsed.as_secs_f64());
        ended.inc();
        #[cfg(feature = "test-faults")]
        CALLS.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
    }
}

/// One Prometheus sample: a full metric name, labels and a value.
#[derive(Debug, Clone, PartialEq)]
pub struct Sample {
    /// The exported name. For a histogram it ends in `_bucket`, `_sum` or `_count`.
    pub name: Cow<'static, str>,
    /// The labels without braces, such as `family="log",level="0"`. Values come from constants in the program
    /// and from the member list.
    pub labels: String,
    pub value: f64,
}

impl Sample {
    pub fn plain(name: impl Into<Cow<'static, str>>, value: f64) -> Self {
        Self { name: name.into(), labels: String::new(), value }
    }

    pub fn labelled(name: impl Into<Cow<'static, str>>, labels: String, value: f64) -> Self {
        Self { name: name.into(), labels, value }
    }
}

/// A callback that returns a component's metrics as short names and values. It runs at each scrape.
pub type Source = Box<dyn Fn() -> Vec<(&'static str, f64)> + Send + Sync>;
/// A callback that returns samples with full names and labels. It runs at each scrape.
pub type SampleSource = Box<dyn Fn() -> Vec<Sample> + Send + Sync>;

/// All metrics that `/metrics` exports.
pub struct Metrics {
    pub registry: Registry,
    sources: Vec<SampleSource>,
}

impl Metrics {
    pub fn new() -> prometheus::Result<Self> {
        let registry = Registry::new();
        registry.register(Box::new(process::Process::new()))?;
        Ok(Self { registry, sources: Vec::new() })
    }

    /// Adds a source whose metrics are exported as `okno_<prefix>_<name>`, unless [`catalogue::RENAMED`]
    /// gives another name.
    pub fn add(&mut self, prefix: &'static str, source: Source) {
        self.add_samples(Box::new(move || {
            source().into_iter().filter_map(|(name, value)| catalogue::sample(prefix, name, value)).collect()
        }));
    }

    pub fn add_samples(&mut self, source: SampleSource) {
        self.sources.push(source);
    }

    pub fn render(&self) -> String {
        let mut bytes = Vec::new();
        // Encoding into memory fails only for malformed families, which registration would have rejected.
        let mut text = match TextEncoder::new().encode(&self.registry.gather(), &mut bytes) {
            Ok(()) => String::from_utf8(bytes).unwrap_or_default(),
            Err(error) => format!("# {error}\n"),
        };
        // The samples of a family must be contiguous, even if they come from different sources.
        let mut families: BTreeMap<String, Vec<Sample>> = BTreeMap::new();
        for sample in self.sources.iter().flat_map(|source| source()) {
            families.entry(catalogue::family_of(&sample.name).to_owned()).or_default().push(sample);
        }
        for (family, samples) in families {
            let (kind, help) = catalogue::find(&family).map_or_else(
                || (Kind::guess(&family), catalogue::UNDESCRIBED),
                |known| (known.kind, known.help),
            );
            let _ = writeln!(text, "# HELP {family} {help}\n# TYPE {family} {}", kind.name());
            for Sample { name, labels, value } in samples {
                let _ = if labels.is_empty() {
                    writeln!(text, "{name} {value}")
                } else {
                    writeln!(text, "{name}{{{labels}}} {value}")
                };
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_ops::exposition::Exposition;

    #[test]
    fn only_watched_methods_have_series_before_their_first_call() {
        let metrics = Metrics::new().expect("registry");
        let paths = ["/okno.v1.CaseService/OpenCase", "/okno.v1.CaseService/GetCase"];
        let calls = MethodMetrics::register(&metrics.registry, paths.into_iter().zip([true, false]))
            .expect("registered");
        let counters = |method: &str| {
            let text = metrics.render();
            text.lines().filter(|line| line.starts_with("okno_calls_total") && line.contains(method)).count()
        };
        assert_eq!(counters("OpenCase"), CODES);
        assert!(!metrics.render().contains("GetCase"));
        calls.observe(1, 0, Duration::from_millis(1));
        assert_eq!(counters("GetCase"), 1);
    }

    #[test]
    fn calls_and_sources_are_shown() {
        let mut metrics = Metrics::new().expect("registry");
        let calls = MethodMetrics::register(
            &metrics.registry,
            [("/okno.v1.CaseService/AddDocument", true)].into_iter(),
        )
        .expect("registered");
        metrics
            .add("cluster", Box::new(|| vec![("raft_fsyncs_total", 3.0), ("raft_entries_per_fsync", 1.5)]));
        metrics.add("storage", Box::new(|| vec![("rocksdb_writes", 7.0), ("rocksdb_l0_files_log", 1.0)]));
        metrics.add("runtime", Box::new(|| vec![("timers_overdue_ms", 1_500.0)]));
        metrics.add_samples(Box::new(|| {
            vec![Sample::labelled(
                "okno_storage_rocksdb_table_files",
                "family=\"log\",level=\"0\"".into(),
                2.0,
            )]
        }));
        let index = 0;
        calls.observe(index, 0, Duration::from_millis(1));
        calls.observe(index, 99, Duration::from_millis(1));
        let text = metrics.render();
        for expected in [
            "okno_calls_total{code=\"Ok\",method=\"/okno.v1.CaseService/AddDocument\"} 1",
            "okno_call_seconds_count{method=\"/okno.v1.CaseService/AddDocument\"} 2",
            "# TYPE okno_cluster_raft_fsyncs_total counter\nokno_cluster_raft_fsyncs_total 3",
            "# TYPE okno_cluster_raft_entries_per_fsync gauge\nokno_cluster_raft_entries_per_fsync 1.5",
            "okno_storage_rocksdb_writes_total 7",
            "okno_runtime_timers_overdue_seconds 1.5",
            "okno_storage_rocksdb_table_files{family=\"log\",level=\"0\"} 2",
        ] {
            assert!(text.contains(expected), "{expected} is missing:\n{text}");
        }
        assert!(!text.contains("l0_files"), "told by level instead");
        let parsed = Exposition::parse(&text).expect("well-formed");
        for (name, family) in &parsed.families {
            if name.starts_with("okno_") {
                assert_ne!(family.help, catalogue::UNDESCRIBED, "{name}");
            }
        }
    }
}
