//! Parses a module file (R-I4), which holds a channel's settings and the processes that it adds to services.
//! It does no I/O: it takes text and returns settings or problems. The format is described in
//! `docs/client-developer/channels.md`. An unknown key is an error.

use crate::{
    catalogue::{
        Catalogue, GroupSpec, Problem, Process, RequestSpec, SendOrder, SourceFile, Text, Wait,
        files::{TextV1, line_of, syntax},
    },
    channel::settings::{BreakerSettings, Inbound, Order, Rate, Retry, Settings, is_code},
    feed,
    kinds::{self, KindsModule},
};
use serde::{Deserialize, de::IgnoredAny};
use std::sync::Arc;

/// The only version of the file format so far; each file states it.
pub const FORMAT: u32 = 1;
/// The maximum size of a module file, including comments. It is several times what the content can need.
pub const BYTES_MAX: usize = 256 * 1024;

/// A parsed module. It is installed with `Configure` on the channel and `LoadProcesses` on the catalogue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Module {
    /// The code of the module's channel, as in `channel/<code>`.
    pub code: String,
    pub settings: Settings,
    /// The module's processes. They are validated against the catalogue when loaded.
    pub processes: Vec<Arc<Process>>,
}

/// The full contents of a module file: a channel, data kinds for a channel
/// (`docs/administrator/requests.md`), or both.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Contents {
    pub channel: Option<Module>,
    /// The module's data kinds. They are validated against other modules when loaded.
    pub kinds: Option<Arc<KindsModule>>,
    pub feeds: Vec<(feed::Source, feed::Settings)>,
}

/// Parses a module file that must define a channel.
pub fn read(file: &SourceFile) -> Result<Module, Vec<Problem>> {
    read_all(file)?.channel.ok_or_else(|| vec![missing(file, "channel")])
}

fn missing(file: &SourceFile, key: &str) -> Problem {
    let (key, expected) = (key.to_owned(), format!("a table [{key}]"));
    Problem { file: file.path.clone(), line: None, key, expected, found: "none".to_owned() }
}

/// Parses and validates a module file. Returns either its contents or all problems.
pub fn read_all(file: &SourceFile) -> Result<Contents, Vec<Problem>> {
    let problem = |key: &str, expected: String, found: String| Problem {
        file: file.path.clone(),
        line: line_of(&file.text, key),
        key: key.to_owned(),
        expected,
        found,
    };
    if file.text.len() > BYTES_MAX {
        return Err(vec![problem("", format!("at most {BYTES_MAX} bytes"), file.text.len().to_string())]);
    }
    let parsed: FileV1 = toml::from_str(&file.text).map_err(|error| vec![syntax(file, &error)])?;
    if parsed.format != FORMAT {
        return Err(vec![problem("format", FORMAT.to_string(), parsed.format.to_string())]);
    }
    let code = parsed.channel.as_ref().map(|channel| channel.code.clone()).unwrap_or_default();
    let mut problems = Vec::new();
    if parsed.module.is_none() && !parsed.kind.is_empty() {
        problems.push(missing(file, "module"));
    }
    let kinds = parsed.module.map(|head| Arc::new(kinds::files::module(head, parsed.kind, &code)));
    for found in kinds.iter().flat_map(|kinds| kinds.problems(&Catalogue::default())) {
        problems.push(problem(&found.key, found.expected, found.found));
    }
    let feeds = feed::files::read(parsed.feed, kinds.as_deref(), |key, expected, found| {
        problems.push(problem(key, expected, found));
    });
    let Some(channel) = parsed.channel else {
        if kinds.is_none() || !parsed.process.is_empty() {
            problems.push(missing(file, "channel"));
        }
        return if problems.is_empty() {
            Ok(Contents { channel: None, kinds, feeds })
        } else {
            Err(problems)
        };
    };
    if !is_code(&code) {
        problems.push(problem(
            "channel.code",
            "a code of 1 to 64 of a-z, 0-9, '.', '-', '_'".to_owned(),
            code.clone(),
        ));
    }
    let settings = Settings::from(channel);
    for found in settings.problems() {
        problems.push(problem(&format!("channel.{}", found.key), found.expected, found.found));
    }
    if !problems.is_empty() {
        return Err(problems);
    }
    let processes = parsed.process.into_iter().map(|process| {
        let asks = process.ask.into_iter().map(Into::into).collect();
        Arc::new(Process { module: code.clone(), service: process.service, asks, claimed: Vec::new() })
    });
    Ok(Contents { channel: Some(Module { processes: processes.collect(), code, settings }), kinds, feeds })
}

/// Renders these settings as the channel section of a module file.
pub fn write(code: &str, settings: &Settings) -> String {
    use std::fmt::Write;
    let text = |text: &str| toml::Value::from(text).to_string();
    let list = toml::Value::from(settings.connectors.clone());
    let Text { ru, en } = &settings.title;
    let mut out = format!(
        "format = {FORMAT}\n\n[channel]\ncode = {}\ntitle = {{ ru = {}, en = {} }}\nconnectors = {list}\norder = {}\n\
         parallel = {}\ndepth = {}\n",
        text(code),
        text(ru),
        text(en),
        text(settings.order.name()),
        settings.parallel,
        settings.depth,
    );
    // Writing to a String cannot fail.
    if let Some(expires_ms) = settings.expires_ms {
        let _ = writeln!(out, "expires_ms = {expires_ms}");
    }
    let _ = write!(out, "\n[channel.lease]\nack_ms = {}\nwork_ms = {}\n", settings.ack_ms, settings.work_ms);
    if let Some(Rate { messages, per_ms, burst }) = settings.rate {
        let _ = write!(out, "\n[channel.rate]\nmessages = {messages}\nper_ms = {per_ms}\nburst = {burst}\n");
    }
    let Retry { attempts, base_ms, max_ms } = settings.retry;
    let _ = write!(out, "\n[channel.retry]\nattempts = {attempts}\nbase_ms = {base_ms}\nmax_ms = {max_ms}\n");
    match settings.breaker {
        None => out.push_str("\n[channel.breaker]\nfailures = 0\n"),
        Some(BreakerSettings { failures, open_ms, open_max_ms, probes }) => {
            let _ = write!(
                out,
                "\n[channel.breaker]\nfailures = {failures}\nopen_ms = {open_ms}\nopen_max_ms = {open_max_ms}\n\
                 probes = {probes}\n"
            );
        }
    }
    let Inbound { depth, remember_days } = settings.inbound;
    let _ = write!(out, "\n[channel.inbound]\ndepth = {depth}\nremember_days = {remember_days}\n");
    out
}

// ---- the file format, version 1 ----

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FileV1 {
    format: u32,
    channel: Option<ChannelV1>,
    #[serde(default)]
    process: Vec<ProcessV1>,
    module: Option<kinds::files::ModuleV1>,
    #[serde(default)]
    kind: Vec<kinds::files::KindV1>,
    #[serde(default)]
    feed: Vec<feed::files::FeedV1>,
    /// The section for the connector, which reads the same file. It is ignored here.
    #[serde(rename = "connector")]
    _connector: Option<IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ChannelV1 {
    code: String,
    title: TextV1,
    connectors: Vec<String>,
    order: Option<OrderV1>,
    parallel: Option<u16>,
    depth: Option<u32>,
    expires_ms: Option<u32>,
    lease: Option<LeaseV1>,
    rate: Option<RateV1>,
    retry: Option<RetryV1>,
    breaker: Option<BreakerV1>,
    inbound: Option<InboundV1>,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum OrderV1 {
    Free,
    Key,
    Strict,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LeaseV1 {
    ack_ms: Option<u32>,
    work_ms: Option<u32>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RateV1 {
    messages: u32,
    per_ms: u32,
    burst: Option<u32>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RetryV1 {
    attempts: Option<u32>,
    base_ms: Option<u32>,
    max_ms: Option<u32>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct BreakerV1 {
    /// The failure threshold, or 0 to disable the circuit breaker.
    failures: Option<u32>,
    open_ms: Option<u32>,
    open_max_ms: Option<u32>,
    probes: Option<u16>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct InboundV1 {
    depth: Option<u32>,
    remember_days: Option<u16>,
}

impl From<ChannelV1> for Settings {
    fn from(file: ChannelV1) -> Self {
        let defaults = Self::default();
        let retry = file.retry.map_or(defaults.retry, |retry| Retry {
            attempts: retry.attempts.unwrap_or(defaults.retry.attempts),
            base_ms: retry.base_ms.unwrap_or(defaults.retry.base_ms),
            max_ms: retry.max_ms.unwrap_or(defaults.retry.max_ms),
        });
        let breaker = match (file.breaker, defaults.breaker) {
            (Some(breaker), _) if breaker.failures == Some(0) => None,
            (Some(breaker), Some(defaults)) => Some(BreakerSettings {
                failures: breaker.failures.unwrap_or(defaults.failures),
                open_ms: breaker.open_ms.unwrap_or(defaults.open_ms),
                open_max_ms: breaker.open_max_ms.unwrap_or(defaults.open_max_ms),
                probes: breaker.probes.unwrap_or(defaults.probes),
            }),
            (_, defaults) => defaults,
        };
        let inbound = file.inbound.map_or(defaults.inbound, |inbound| Inbound {
            depth: inbound.depth.unwrap_or(defaults.inbound.depth),
            remember_days: inbound.remember_days.unwrap_or(defaults.inbound.remember_days),
        });
        Self {
            title: Text::from(file.title),
            connectors: file.connectors,
            order: match file.order {
                None | Some(OrderV1::Free) => Order::Free,
                Some(OrderV1::Key) => Order::Key,
                Some(OrderV1::Strict) => Order::Strict,
            },
            parallel: file.parallel.unwrap_or(defaults.parallel),
            depth: file.depth.unwrap_or(defaults.depth),
            ack_ms: file.lease.as_ref().and_then(|lease| lease.ack_ms).unwrap_or(defaults.ack_ms),
            work_ms: file.lease.as_ref().and_then(|lease| lease.work_ms).unwrap_or(defaults.work_ms),
            expires_ms: file.expires_ms,
            rate: file.rate.map(|rate| Rate {
                messages: rate.messages,
                per_ms: rate.per_ms,
                burst: rate.burst.unwrap_or(1),
            }),
            retry,
            breaker,
            inbound,
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ProcessV1 {
    service: String,
    ask: Vec<AskV1>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AskV1 {
    code: String,
    title: TextV1,
    requests: Vec<RequestV1>,
    #[serde(default = "all")]
    wait: WaitV1,
    #[serde(default = "parallel")]
    order: AskOrderV1,
    #[serde(default = "yes")]
    blocking: bool,
    #[serde(default)]
    mandatory: bool,
    expires_ms: Option<i64>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RequestV1 {
    channel: String,
    kind: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum WaitV1 {
    All,
    Any,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum AskOrderV1 {
    Parallel,
    Sequential,
}

const fn all() -> WaitV1 {
    WaitV1::All
}

const fn parallel() -> AskOrderV1 {
    AskOrderV1::Parallel
}

const fn yes() -> bool {
    true
}

impl From<AskV1> for GroupSpec {
    fn from(ask: AskV1) -> Self {
        Self {
            code: ask.code,
            title: Text::from(ask.title),
            requests: ask
                .requests
                .into_iter()
                .map(|request| RequestSpec { channel: request.channel, kind: request.kind })
                .collect(),
            wait: match ask.wait {
                WaitV1::All => Wait::All,
                WaitV1::Any => Wait::Any,
            },
            order: match ask.order {
                AskOrderV1::Parallel => SendOrder::Parallel,
                AskOrderV1::Sequential => SendOrder::Sequential,
            },
            blocking: ask.blocking,
            mandatory: ask.mandatory,
            expires_ms: ask.expires_ms,
        }
    }
}
