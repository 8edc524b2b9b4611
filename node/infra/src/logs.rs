//! Process logging. Logs always go to standard error, as JSON in production or as text for a terminal. The
//! newest lines are also held in memory for troubleshooting, and the log filter can be changed while the node
//! runs.

use crate::log_output::LogOutput;
use okno_cluster::shell::raft_log;
use okno_settings::{InvalidSetting, plain, section};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::{
    collections::VecDeque,
    fmt,
    io::IsTerminal,
    sync::{Arc, LazyLock},
    time::{Duration, SystemTime},
};
use tracing::{
    Event, Level, Subscriber,
    field::{Field, Visit},
};
use tracing_subscriber::{
    EnvFilter, Layer, Registry,
    filter::LevelFilter,
    layer::{Context, SubscriberExt},
    reload,
    util::SubscriberInitExt,
};

/// The maximum number of log lines held in memory. It covers hours on a healthy node and minutes on a failing
/// one.
const RING_LINES_MAX: usize = 4_000;
/// The maximum total size of the log lines held in memory.
const RING_BYTES_MAX: usize = 2 * 1024 * 1024;
/// The maximum length of a field value in an in-memory log line. Longer values are truncated.
const VALUE_CHARS_MAX: usize = 1_000;
/// The maximum duration of a temporary log filter, after which the configured filter is restored.
pub const FILTER_DURATION_MAX: Duration = Duration::from_secs(24 * 3_600);
/// The maximum length of a log filter, which is one line of directives.
const FILTER_BYTES_MAX: usize = 4_096;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    Json,
    Text,
}

plain! { LogFormat: "json or text"; }

section! {
    /// The process log, which is written to standard error.
    pub struct LogSection {
        /// The log format: JSON for programs, or text for people.
        format: LogFormat = LogFormat::Json;
        /// The log filter, as `tracing` directives, for example `info,okno_cluster=debug`.
        /// `okno::request=debug` logs every request. The `raft` library logs every vote, and `okno_cluster`
        /// logs the outcomes.
        filter: String = "info,raft=warn".into();
    }
    check = check_filter;
}

fn check_filter(log: &LogSection) -> Result<(), InvalidSetting> {
    let expected = |error| format!("expected directives such as info,okno_cluster=debug: {error}");
    parse(&log.filter).map(drop).map_err(|error| InvalidSetting::new("filter", expected(error)))
}

/// A callback that replaces the subscriber's filter, or returns an error message.
type ApplyFilter = Box<dyn Fn(EnvFilter) -> Result<(), String> + Send + Sync>;

/// A handle to the active log filter and the in-memory log. Invariant: `current` is the filter that the
/// subscriber last received.
pub struct Logs {
    configured: String,
    apply: ApplyFilter,
    current: Mutex<ActiveFilter>,
    pub ring: Arc<Ring>,
}

#[derive(Clone)]
struct ActiveFilter {
    filter: String,
    until: Option<SystemTime>,
    /// The number of filter changes so far. An expiring timer restores the configured filter only if its own
    /// change is still the latest.
    change: u64,
}

/// The active log filter, the configured one, and the time at which the active one expires.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FilterStatus {
    pub filter: String,
    pub configured: String,
    pub until: Option<SystemTime>,
}

/// Library names that a filter may list without a level, which enables all their output.
const LIBRARIES: &[&str] = &[
    "actix",
    "axum",
    "h2",
    "hyper",
    "log",
    "mio",
    "notify",
    "opentelemetry",
    "raft",
    "rustls",
    "slog",
    "tokio",
    "tonic",
    "tower",
    "webpki",
];

/// Returns an error message for the first directive that looks misspelt. `EnvFilter` accepts any word as a
/// target, so `infos` would enable only a module of that name and silence everything else.
pub fn find_typo(directives: &str) -> Option<String> {
    directives.split(',').find_map(misspelt_directive)
}

fn misspelt_directive(directive: &str) -> Option<String> {
    let directive = directive.trim();
    let end = directive.find(['=', '[']).unwrap_or(directive.len());
    let target = directive[..end].trim();
    let invalid_char = |c: char| !(c.is_ascii_alphanumeric() || "_:-.".contains(c));
    let part = target.starts_with("okno") || target.contains(['_', ':']) || LIBRARIES.contains(&target);
    let known = end < directive.len() || part || target.is_empty() || target.parse::<LevelFilter>().is_ok();
    (!known || target.contains(invalid_char)).then(|| {
        format!(
            "{target:?} is neither a level (off, error, warn, info, debug, trace) nor a part of the program"
        )
    })
}

/// Parses filter directives, or returns an error message.
///
/// The Raft library logs under the target `raft`. The target `slog` and module paths such as `raft::raft` are
/// accepted as aliases, but an explicit directive for `raft` takes precedence. A directive for `okno_node`
/// also applies to `okno_api` and `okno_infra`, unless the filter names them.
fn parse(directives: &str) -> Result<EnvFilter, String> {
    let raft_alias = |directive: &str| {
        let (target, level) = directive.split_at(directive.find(['=', '[']).unwrap_or(directive.len()));
        let raft = target.trim() == "slog" || target.trim().starts_with("raft::");
        raft.then(|| format!("{}{level}", raft_log::TARGET))
    };
    let renamed = directives.split(',').filter_map(raft_alias);
    let others = directives.split(',').filter(|directive| raft_alias(directive).is_none());
    let node_levels =
        directives.split(',').filter_map(|directive| directive.trim().strip_prefix("okno_node"));
    let node_levels = node_levels.filter(|level| level.is_empty() || level.starts_with('='));
    let libraries =
        node_levels.flat_map(|level| ["okno_api", "okno_infra"].map(|name| format!("{name}{level}")));
    let all: Vec<String> = renamed.chain(libraries).chain(others.map(str::to_owned)).collect();
    EnvFilter::try_new(all.join(",")).map_err(|error| error.to_string())
}

static OUTPUT: LazyLock<LogOutput<std::io::Stderr>> = LazyLock::new(|| LogOutput::new(std::io::stderr()));

/// Returns the number of lines that standard error did not take.
pub fn dropped_lines() -> u64 {
    OUTPUT.dropped()
}

pub fn check_output() -> Result<(), &'static str> {
    if OUTPUT.is_full() { Err("nobody reads standard error, so lines are dropped") } else { Ok(()) }
}

/// Installs the global `tracing` subscriber. Fails if the filter is invalid or a subscriber is already
/// installed.
pub fn install(section: &LogSection) -> Result<Arc<Logs>, String> {
    let filter = parse(&section.filter).map_err(|error| format!("log.filter: {error}"))?;
    let colours = std::io::stderr().is_terminal();
    let (filter, handle) = reload::Layer::<EnvFilter, Registry>::new(filter);
    let output = tracing_subscriber::fmt::layer().with_writer(|| &*OUTPUT).with_ansi(colours);
    let output = match section.format {
        LogFormat::Json => {
            output.json().flatten_event(true).with_current_span(true).with_span_list(false).boxed()
        }
        LogFormat::Text => output.with_target(true).boxed(),
    };
    let ring = Arc::new(Ring::default());
    tracing_subscriber::registry()
        .with(filter)
        .with(output)
        .with(RingLayer(ring.clone()))
        .try_init()
        .map_err(|error| error.to_string())?;
    let apply: ApplyFilter = Box::new(move |filter| handle.reload(filter).map_err(|error| error.to_string()));
    Ok(Logs::new(section.filter.clone(), apply, ring))
}

impl Logs {
    fn new(configured: String, apply: ApplyFilter, ring: Arc<Ring>) -> Arc<Self> {
        let current = ActiveFilter { filter: configured.clone(), until: None, change: 0 };
        Arc::new(Self { configured, apply, current: Mutex::new(current), ring })
    }

    pub fn filter(&self) -> FilterStatus {
        let current = self.current.lock().clone();
        FilterStatus { filter: current.filter, configured: self.configured.clone(), until: current.until }
    }

    /// Replaces the log filter, or returns why the new one is invalid. An empty `filter` selects the
    /// configured one. If `duration` is given, the configured filter is restored after that time, at most
    /// [`FILTER_DURATION_MAX`]. Must be called within a tokio runtime.
    pub fn set(self: &Arc<Self>, filter: &str, duration: Option<Duration>) -> Result<FilterStatus, String> {
        if filter.len() > FILTER_BYTES_MAX {
            return Err(format!("longer than {FILTER_BYTES_MAX} bytes"));
        }
        let duration = duration.map(|duration| duration.min(FILTER_DURATION_MAX));
        let change = {
            let mut current = self.current.lock();
            if let Some(invalid) = find_typo(filter) {
                return Err(invalid);
            }
            let filter = if filter.is_empty() { self.configured.as_str() } else { filter };
            (self.apply)(parse(filter)?)?;
            let until = duration.map(|duration| SystemTime::now() + duration);
            *current = ActiveFilter { filter: filter.to_owned(), until, change: current.change + 1 };
            current.change
        };
        if let Some(duration) = duration {
            let logs = self.clone();
            tokio::spawn(async move {
                tokio::time::sleep(duration).await;
                logs.restore(change);
            });
        }
        Ok(self.filter())
    }

    /// Restores the configured filter, unless the filter has been changed again since change number `change`.
    fn restore(&self, change: u64) {
        let mut current = self.current.lock();
        if current.change != change {
            return;
        }
        let outcome = parse(&self.configured).and_then(|filter| (self.apply)(filter));
        match outcome {
            Ok(()) => {
                *current =
                    ActiveFilter { filter: self.configured.clone(), until: None, change: current.change + 1 };
            }
            Err(error) => tracing::error!(error, "the log filter of the settings cannot be given back"),
        }
    }
}

/// A ring buffer of the newest log lines, as JSON, oldest first. It is limited by line count and by total
/// size.
#[derive(Default)]
pub struct Ring {
    lines: Mutex<Lines>,
}

#[derive(Default)]
struct Lines {
    buffer: VecDeque<String>,
    bytes: usize,
}

impl Ring {
    fn push(&self, line: String) {
        let mut lines = self.lines.lock();
        lines.bytes += line.len();
        lines.buffer.push_back(line);
        while lines.buffer.len() > RING_LINES_MAX || lines.bytes > RING_BYTES_MAX {
            let Some(evicted) = lines.buffer.pop_front() else { return };
            lines.bytes -= evicted.len();
        }
    }

    /// Returns all buffered lines, each ending with a newline.
    pub fn text(&self) -> String {
        let lines = self.lines.lock();
        let mut text = String::with_capacity(lines.bytes + lines.buffer.len());
        for line in &lines.buffer {
            text.push_str(line);
            text.push('\n');
        }
        text
    }
}

/// A `tracing` layer that copies the events that pass the filter into the ring buffer.
struct RingLayer(Arc<Ring>);

impl<S: Subscriber> Layer<S> for RingLayer {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let metadata = event.metadata();
        // Trace lines about individual requests and messages would evict the useful ones.
        if *metadata.level() == Level::TRACE {
            return;
        }
        let mut fields = Fields(serde_json::Map::new());
        let time = humantime::format_rfc3339_millis(SystemTime::now()).to_string();
        fields.0.insert("time".into(), time.into());
        fields.0.insert("level".into(), metadata.level().as_str().into());
        fields.0.insert("target".into(), metadata.target().into());
        event.record(&mut fields);
        self.0.push(serde_json::Value::Object(fields.0).to_string());
    }
}

struct Fields(serde_json::Map<String, serde_json::Value>);

impl Fields {
    fn text(&mut self, field: &Field, value: &str) {
        let value: String = value.chars().take(VALUE_CHARS_MAX).collect();
        self.0.insert(field.name().into(), value.into());
    }
}

impl Visit for Fields {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.text(field, &format!("{value:?}"));
    }
    fn record_str(&mut self, field: &Field, value: &str) {
        self.text(field, value);
    }
    fn record_u64(&mut self, field: &Field, value: u64) {
        self.0.insert(field.name().into(), value.into());
    }
    fn record_i64(&mut self, field: &Field, value: i64) {
        self.0.insert(field.name().into(), value.into());
    }
    fn record_bool(&mut self, field: &Field, value: bool) {
        self.0.insert(field.name().into(), value.into());
    }
    fn record_f64(&mut self, field: &Field, value: f64) {
        self.0.insert(field.name().into(), value.into());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn logs() -> (Arc<Logs>, Arc<Mutex<Vec<String>>>) {
        let given: Arc<Mutex<Vec<String>>> = Arc::default();
        let seen = given.clone();
        let apply: ApplyFilter = Box::new(move |filter| {
            seen.lock().push(filter.to_string());
            Ok(())
        });
        (Logs::new("info".into(), apply, Arc::default()), given)
    }

    #[tokio::test]
    async fn a_temporary_filter_reverts_unless_another_was_set() {
        let (logs, given) = logs();
        logs.set("debug", Some(Duration::from_millis(20))).expect("good");
        assert!(logs.filter().until.is_some());
        let deadline = tokio::time::Instant::now() + Duration::from_secs(20);
        while logs.filter().filter != "info" {
            assert!(tokio::time::Instant::now() < deadline, "it did not return");
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        assert_eq!(logs.filter().until, None);
        logs.set("debug", Some(Duration::from_secs(3_600))).expect("good");
        let change = logs.current.lock().change;
        logs.set("warn", None).expect("good");
        // Simulate the expiry of the earlier filter's timer.
        logs.restore(change);
        assert_eq!(logs.filter().filter, "warn");
        logs.set("", None).expect("good");
        assert_eq!(logs.filter().filter, "info");
        assert_eq!(*given.lock(), ["debug", "info", "debug", "warn", "info"]);
    }

    #[tokio::test]
    async fn a_bad_filter_changes_nothing() {
        let (logs, given) = logs();
        assert!(logs.set("okno=nonsense=x", None).is_err());
        assert!(logs.set(&"x".repeat(FILTER_BYTES_MAX + 1), None).is_err());
        assert_eq!(logs.filter().filter, "info");
        assert!(given.lock().is_empty());
    }

    #[test]
    fn a_misspelt_level_is_reported() {
        for good in [
            "info",
            "INFO,raft=warn",
            "warn, okno_cluster",
            "",
            "off",
            "h2,info",
            "okno::tls=debug",
            "[span]=info",
        ] {
            assert_eq!((parse(good).err(), find_typo(good)), (None, None), "{good}");
        }
        for invalid in ["infos", "info,warning", "info raft=warn", "info;raft=warn", "verbose", "инфо"] {
            let message = find_typo(invalid).expect(invalid);
            assert!(message.contains("neither a level"), "{message}");
        }
    }

    /// A directive for `okno_node` also applies to the node's library crates, unless the filter names them.
    #[test]
    fn a_directive_for_the_node_covers_its_libraries() {
        let filter = parse("warn,okno_node=debug,okno_infra=error").expect("valid").to_string();
        assert!(filter.contains("okno_api=debug") && filter.contains("okno_infra=error"), "{filter}");
        assert!(!filter.contains("okno_infra=debug"), "{filter}");
    }

    #[test]
    fn a_filter_holds_back_the_lines_of_raft() {
        let raft = raft_log::logger();
        let configured = parse(&LogSection::default().filter).expect("good");
        let (filter, handle) = reload::Layer::<EnvFilter, Registry>::new(configured);
        let ring = Arc::new(Ring::default());
        let subscriber = tracing_subscriber::registry().with(filter).with(RingLayer(ring.clone()));
        tracing::subscriber::with_default(subscriber, || {
            let mut before = 0;
            let mut passed = |directives: &str| {
                if !directives.is_empty() {
                    handle.reload(parse(directives).expect("good")).expect("the subscriber is there");
                }
                slog::info!(raft, "info");
                slog::warn!(raft, "warn");
                let text = ring.text();
                let lines: Vec<serde_json::Value> =
                    text.lines().skip(before).map(|line| serde_json::from_str(line).expect("JSON")).collect();
                before += lines.len();
                assert!(lines.iter().all(|line| line["target"] == "raft"), "{lines:?}");
                let messages = lines.iter().filter_map(|line| line["message"].as_str());
                messages.map(str::to_owned).collect::<Vec<_>>().join(" ")
            };
            assert_eq!(passed(""), "warn");
            assert_eq!(passed("info"), "info warn");
            assert_eq!(passed("warn,raft=debug"), "info warn");
            assert_eq!(passed("info,slog=warn"), "warn");
            assert_eq!(passed("info, raft::raft=off"), "");
            assert_eq!(passed("info,raft=info,slog=warn"), "info warn");
        });
    }

    #[test]
    fn the_ring_keeps_the_newest_lines_within_its_bounds() {
        let ring = Arc::new(Ring::default());
        let subscriber = tracing_subscriber::registry().with(RingLayer(ring.clone()));
        tracing::subscriber::with_default(subscriber, || {
            tracing::info!(index = 7_u64, entity = "case/1", "first");
            for n in 0..RING_LINES_MAX {
                tracing::debug!(n, "more");
            }
            tracing::trace!("not kept");
            tracing::warn!(detail = "x".repeat(VALUE_CHARS_MAX * 3), "last");
        });
        let text = ring.text();
        assert_eq!(text.lines().count(), RING_LINES_MAX);
        let last: serde_json::Value =
            serde_json::from_str(text.lines().last().expect("a line")).expect("JSON");
        assert_eq!((last["level"].as_str(), last["message"].as_str()), (Some("WARN"), Some("last")));
        assert_eq!(last["detail"].as_str().map(str::len), Some(VALUE_CHARS_MAX));
        for _ in 0..RING_LINES_MAX {
            ring.push("y".repeat(1_024));
        }
        assert!(ring.text().len() <= RING_BYTES_MAX + RING_LINES_MAX);
    }
}
