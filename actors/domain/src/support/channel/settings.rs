//! A channel's settings: which connectors may serve it, and its delivery policies (R-I1, R-I4). They are
//! loaded from the module file, validated as a whole, and versioned.

use crate::{
    catalogue::{Problem, Text},
    entity::Refusal,
    refusal::{CHANNEL_SETTINGS_INVALID, refuse},
    time::DAY_MS,
};
use serde::{Deserialize, Serialize};

pub use crate::validators::is_code;

/// The maximum number of connectors per channel. It counts certificates, not processes.
pub const CONNECTORS_MAX: usize = 32;
/// The upper limit for messages in flight: the capacity of one connector times the number of connectors.
pub const PARALLEL_MAX: u16 = 1_024;
/// The upper limit for a channel's backlog, including dead letters. Each message takes about 500 bytes of the
/// leader's memory; bodies take none.
pub const DEPTH_MAX: u32 = 100_000;
/// The upper limit for a channel's pending inbound messages; see [`Inbound`].
pub const INBOUND_MAX: u32 = 100_000;
/// The number of remembered inbound messages from which a new one displaces the oldest that a case has taken. At most half
/// are those that nobody had to handle.
pub const REMEMBERED_MAX: usize = 400_000;
/// The upper limit for durations in the settings, other than those in days: a week.
pub const SPAN_MAX_MS: u32 = 7 * DAY_MS as u32;
/// The shortest lease. It must allow for network delay and a garbage collection pause.
pub const LEASE_MIN_MS: u32 = 1_000;
/// The upper limit for failed attempts before a message becomes a dead letter.
pub const ATTEMPTS_MAX: u32 = 1_000;
/// The upper limit for how long the ids of inbound messages are remembered, in days.
pub const REMEMBER_DAYS_MAX: u16 = 400;

/// The ordering guarantee for dispatching a channel's messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum Order {
    /// Messages are dispatched in arrival order, as many at once as allowed.
    #[default]
    Free,
    /// Like `Free`, but messages with the same key are dispatched one at a time, in arrival order.
    Key,
    /// Messages are dispatched one at a time. A message that is being retried blocks all later ones.
    Strict,
}

impl Order {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Free => "free",
            Self::Key => "key",
            Self::Strict => "strict",
        }
    }
}

/// A rate limit of `messages` per `per_ms`, evenly spread, with bursts of up to `burst`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rate {
    pub messages: u32,
    pub per_ms: u32,
    pub burst: u32,
}

/// The retry policy for failed messages. The delay starts at `base_ms` and doubles up to `max_ms`, with
/// jitter in its upper half. It is never shorter than the connector requested.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retry {
    /// The number of failed attempts after which a message becomes a dead letter.
    pub attempts: u32,
    pub base_ms: u32,
    pub max_ms: u32,
}

/// The settings of the circuit breaker, which stops dispatching while the external system is down.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct BreakerSettings {
    /// The number of consecutive failures that open the breaker.
    pub failures: u32,
    /// How long the breaker stays open. It doubles with each failed probe, up to `open_max_ms`.
    pub open_ms: u32,
    pub open_max_ms: u32,
    /// The number of messages in flight at once while probing whether the external system has recovered.
    pub probes: u16,
}

/// The retention settings for inbound messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inbound {
    /// The maximum number of inbound messages that are being routed or parked. At the limit, new ones are refused.
    pub depth: u32,
    /// The number of days within which a repeated external id is recognised as a duplicate.
    pub remember_days: u16,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    pub title: Text,
    /// The certificate ids of the connectors that may serve the channel (`okno://<cluster>/connector/<id>`).
    pub connectors: Vec<String>,
    pub order: Order,
    /// The maximum number of messages in flight.
    pub parallel: u16,
    pub depth: u32,
    /// A delivery must be acknowledged within this time.
    pub ack_ms: u32,
    /// An acknowledged message must be settled, or have its progress reported, within this time.
    pub work_ms: u32,
    /// The default expiry for requests that set none. If `None`, they wait forever.
    pub expires_ms: Option<u32>,
    pub rate: Option<Rate>,
    pub retry: Retry,
    pub breaker: Option<BreakerSettings>,
    pub inbound: Inbound,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            title: Text::default(),
            connectors: Vec::new(),
            order: Order::Free,
            // This allows eight connectors with eight messages each.
            parallel: 64,
            depth: 10_000,
            ack_ms: 5_000,
            work_ms: 300_000,
            expires_ms: None,
            rate: None,
            retry: Retry { attempts: 8, base_ms: 1_000, max_ms: 600_000 },
            breaker: Some(BreakerSettings { failures: 5, open_ms: 10_000, open_max_ms: 300_000, probes: 1 }),
            inbound: Inbound { depth: 20_000, remember_days: 30 },
        }
    }
}

impl Settings {
    /// Returns the maximum number of messages in flight, given the ordering.
    pub fn slots(&self) -> usize {
        if self.order == Order::Strict { 1 } else { usize::from(self.parallel) }
    }

    /// Returns all validation problems, with keys as written in the module file.
    pub fn problems(&self) -> Vec<Problem> {
        let mut checker = Checker::default();
        for (key, text) in [("title.ru", &self.title.ru), ("title.en", &self.title.en)] {
            let length = text.chars().count();
            checker.must(
                !text.trim().is_empty()
                    && length <= crate::catalogue::check::TEXT_MAX
                    && !text.chars().any(char::is_control),
                key,
                "a line of text",
                text,
            );
        }
        checker.must(
            (1..=CONNECTORS_MAX).contains(&self.connectors.len()),
            "connectors",
            &format!("1 to {CONNECTORS_MAX} ids"),
            self.connectors.len(),
        );
        for (n, id) in self.connectors.iter().enumerate() {
            checker.must(
                is_code(id) && !self.connectors[..n].contains(id),
                &format!("connectors[{n}]"),
                "a code named once",
                id,
            );
        }
        checker.within("parallel", u32::from(self.parallel), 1, u32::from(PARALLEL_MAX));
        checker.within("depth", self.depth, 1, DEPTH_MAX);
        checker.within("lease.ack_ms", self.ack_ms, LEASE_MIN_MS, 60_000);
        checker.within("lease.work_ms", self.work_ms, LEASE_MIN_MS, SPAN_MAX_MS);
        if let Some(expires_ms) = self.expires_ms {
            checker.within("expires_ms", expires_ms, 1_000, u32::MAX);
        }
        if let Some(rate) = &self.rate {
            checker.within("rate.messages", rate.messages, 1, 1_000_000);
            checker.within("rate.per_ms", rate.per_ms, 1, SPAN_MAX_MS);
            checker.within("rate.burst", rate.burst, 1, 100_000);
        }
        checker.within("retry.attempts", self.retry.attempts, 1, ATTEMPTS_MAX);
        checker.within("retry.base_ms", self.retry.base_ms, 10, SPAN_MAX_MS);
        checker.within("retry.max_ms", self.retry.max_ms, self.retry.base_ms, SPAN_MAX_MS);
        if let Some(breaker) = &self.breaker {
            checker.within("breaker.failures", breaker.failures, 1, 10_000);
            checker.within("breaker.open_ms", breaker.open_ms, 100, SPAN_MAX_MS);
            checker.within("breaker.open_max_ms", breaker.open_max_ms, breaker.open_ms, SPAN_MAX_MS);
            checker.within("breaker.probes", u32::from(breaker.probes), 1, u32::from(PARALLEL_MAX));
        }
        checker.within("inbound.depth", self.inbound.depth, 1, INBOUND_MAX);
        checker.within(
            "inbound.remember_days",
            u32::from(self.inbound.remember_days),
            1,
            u32::from(REMEMBER_DAYS_MAX),
        );
        checker.0
    }
}

/// Returns the refusal of invalid settings, with a detail for each problem.
pub fn refusal(problems: &[Problem]) -> Refusal {
    let mut refusal = refuse(CHANNEL_SETTINGS_INVALID);
    for problem in problems.iter().take(crate::catalogue::check::PROBLEMS_MAX) {
        let detail = format!("expected {}, found {}", problem.expected, problem.found);
        refusal.details.entry(problem.location()).or_insert(detail);
    }
    refusal
}

#[derive(Default)]
struct Checker(Vec<Problem>);

impl Checker {
    fn must(&mut self, holds: bool, key: &str, expected: &str, found: impl std::fmt::Display) {
        if !holds {
            self.0.push(Problem {
                file: String::new(),
                line: None,
                key: key.to_owned(),
                expected: expected.to_owned(),
                found: found.to_string().chars().take(60).collect(),
            });
        }
    }

    fn within(&mut self, key: &str, found: u32, min: u32, max: u32) {
        self.must((min..=max).contains(&found), key, &format!("{min} to {max}"), found);
    }
}
