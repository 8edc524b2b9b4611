//! The report of a drill, which is written as JSON for programs and rendered as a page for people.

use crate::invariants::CheckResult as Held;
use crate::promises::{Promise, PromiseResult};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// Every invariant held, and every configured fault occurred.
    Held,
    /// An invariant was violated, or the drill could not carry out its scenario.
    Broken,
    /// The drill did not run, because a prerequisite is missing. The report says which.
    Skipped,
    /// No invariant was violated, but the drill could not cause its fault, so it proves nothing.
    NoFault,
    /// No invariant was violated, but a signal ended the live drill early.
    Interrupted,
}

/// The actions and measurements of one drill. Times are milliseconds on the drill's single monotonic clock.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DrillReport {
    pub name: String,
    /// The numbers of the rows in the fault list that this drill covers.
    pub faults: Vec<u32>,
    pub seed: u64,
    pub verdict: Outcome,
    pub scenario: String,
    pub expected: String,
    /// The number of writes acknowledged to clients. The next two fields count those that were lost or
    /// duplicated.
    pub acknowledged: u64,
    pub lost: u64,
    pub duplicated: u64,
    /// The longest time without an acknowledged write around the fault.
    pub downtime_ms: Option<u64>,
    /// The longest time from the end of a fault until the next acknowledged write. Unlike the downtime, it leaves out
    /// how long the drill kept the fault up.
    #[serde(default)]
    pub after_fault_ms: Option<u64>,
    /// The time from the fault until every node had caught up again.
    pub redundancy_ms: Option<u64>,
    /// The number of errors that clients saw, by reason code.
    pub errors: BTreeMap<String, u64>,
    /// The number of faults injected, by kind.
    pub injected: BTreeMap<String, u64>,
    pub invariants: Vec<Held>,
    /// The results of the standing promises. It is empty if the drill ended before it could judge them.
    #[serde(default)]
    pub promises: Vec<PromiseResult>,
    /// Other measurements by name. Each name ends with its unit.
    pub figures: BTreeMap<String, f64>,
    pub timeline: Timeline,
    /// The reason why the drill failed or was skipped.
    pub explanation: String,
    pub took_ms: u64,
    /// The further results of a drill on a running cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub live: Option<Live>,
}

impl DrillReport {
    /// Creates the report of a drill that has not run yet. Its outcome is `Broken` until the drill proves
    /// otherwise.
    pub fn begin(name: &str, faults: &[u32], seed: u64, scenario: String, expected: &str) -> Self {
        Self {
            name: name.to_owned(),
            faults: faults.to_vec(),
            seed,
            verdict: Outcome::Broken,
            scenario,
            expected: expected.to_owned(),
            acknowledged: 0,
            lost: 0,
            duplicated: 0,
            downtime_ms: None,
            after_fault_ms: None,
            redundancy_ms: None,
            errors: BTreeMap::new(),
            injected: BTreeMap::new(),
            invariants: Vec::new(),
            promises: Vec::new(),
            figures: BTreeMap::new(),
            timeline: Timeline::default(),
            explanation: String::new(),
            took_ms: 0,
            live: None,
        }
    }

    /// Returns the result of a standing promise, if the drill has judged it.
    pub fn promise(&self, promise: Promise) -> Option<&PromiseResult> {
        self.promises.iter().find(|result| result.promise == promise)
    }

    /// Returns true if the counts of acknowledged, lost and duplicated writes are measurements.
    pub fn loss_measured(&self) -> bool {
        self.verdict != Outcome::Skipped && self.live.as_ref().is_none_or(|live| live.loss_measured)
    }
}

/// A text in Russian and in English.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Text {
    pub ru: String,
    pub en: String,
}

impl Text {
    pub fn new(ru: impl Into<String>, en: impl Into<String>) -> Self {
        Self { ru: ru.into(), en: en.into() }
    }
}

/// The results of a drill on a running cluster that the summary for management shows.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Live {
    pub cluster: String,
    /// The start of the drill, in RFC 3339 and UTC.
    pub started: String,
    pub title: Text,
    /// True if the drill worked on a copy and caused no fault in the running cluster.
    pub rehearsal: bool,
    /// False if the drill could not write canary records or read them back.
    pub loss_measured: bool,
    /// The period whose acknowledged work the cluster lost or, in a rehearsal, a restore would have lost. After a fault, the
    /// latter is the figure of the promise `archive`.
    pub rpo_ms: Option<u64>,
    pub rpo_limit_ms: u64,
    /// The time until the service worked again.
    pub rto_ms: Option<u64>,
    pub rto_limit_ms: u64,
    /// The time at which the drill stopped calling the cluster as a client.
    pub observed_ms: u64,
    /// The start and the end of each noticeable wait for the service.
    pub outages: Vec<(u64, u64)>,
    pub steps: Vec<Step>,
    /// The reasons for any outcome other than `Held`.
    pub findings: Vec<Text>,
    /// The limits of what the drill shows.
    pub notes: Vec<Text>,
}

/// One step of a live drill.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Step {
    pub at_ms: u64,
    /// The end of a step that has a duration.
    pub until_ms: Option<u64>,
    pub what: Text,
}

/// A drill's throughput, latency and events over time, which the report page charts.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Timeline {
    pub bucket_ms: u64,
    /// The number of acknowledged writes in each bucket, followed by each bucket's maximum latency.
    pub acknowledged: Vec<u64>,
    pub latency_max_ms: Vec<f64>,
    pub marks: Vec<Marker>,
}

/// An event on the timeline: a fault, its end, or a reaction of the cluster.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Marker {
    pub at_ms: u64,
    pub what: String,
    /// The end time of a fault that has a duration.
    pub until_ms: Option<u64>,
}
