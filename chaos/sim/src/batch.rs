//! Runs many seeds on a few threads and aggregates their results.

use crate::{
    config::{Config, Kind},
    monitor::Stats,
    run::{Failure, Run, RunReport},
    services::Facts,
};
use okno_checks::invariants::Invariant;
use parking_lot::Mutex;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
};

/// The number of failed runs retained in a report. Further failures are only counted.
pub const FAILURES_MAX: usize = 64;
/// The minimum share of operations that must succeed. Below it, a batch proves nothing about a working
/// cluster.
const SUCCEEDED_MIN: f64 = 0.5;
/// The minimum number of runs from which a batch must have injected every enabled kind of fault.
pub const KINDS_FROM_RUNS: u64 = 200;

/// The minimum number of office runs from which a batch must have injected every enabled office fault.
const OFFICES_FROM_RUNS: u64 = 60;

/// The minimum number of runs from which a batch must have seen the rare events (one in several hundred
/// runs).
const RARE_FROM_RUNS: u64 = 2_000;

#[derive(Debug, Clone)]
pub struct BatchConfig {
    /// The configuration of every run. Its seed is ignored.
    pub run: Config,
    pub first_seed: u64,
    pub seeds: u64,
    pub threads: usize,
    /// Stops the batch at the first failure.
    pub until_failure: bool,
}

/// A run that failed.
#[derive(Debug, Clone)]
pub struct Failed {
    pub config: Config,
    pub failure: Failure,
}

#[derive(Debug, Clone, Default)]
pub struct BatchReport {
    pub runs: u64,
    pub steps: u64,
    pub virtual_ms: u64,
    pub operations: u64,
    /// The number of client operations by outcome.
    pub outcomes: BTreeMap<String, u64>,
    pub injected: BTreeMap<Kind, u64>,
    /// The kinds of fault that were enabled.
    pub kinds: BTreeSet<Kind>,
    /// The number of runs in which each invariant was checked and held.
    pub held: BTreeMap<Invariant, u64>,
    pub stats: Stats,
    /// Event counts for halls, channels and offices.
    pub facts: Facts,
    /// The highest size seen and the limit of each bounded resource, by name.
    pub peaks: BTreeMap<&'static str, (usize, usize)>,
    /// The [`FAILURES_MAX`] failed runs with the lowest seeds, in seed order.
    pub failed: Vec<Failed>,
    pub failures: u64,
    /// Coverage gaps: descriptions of what should have happened in the batch but did not.
    pub gaps: Vec<String>,
    /// The step count of the shortest run.
    pub steps_min: u64,
}

impl BatchReport {
    /// Returns true if every invariant held in every run and the batch has no coverage gaps.
    pub fn held(&self) -> bool {
        self.failures == 0 && self.gaps.is_empty()
    }

    fn add(&mut self, report: RunReport) {
        self.steps_min = if self.runs == 0 { report.steps } else { self.steps_min.min(report.steps) };
        self.runs += 1;
        self.steps += report.steps;
        self.virtual_ms += report.virtual_ms;
        self.operations += report.operations;
        for (name, count) in report.outcomes {
            *self.outcomes.entry(name).or_default() += count;
        }
        for (kind, count) in report.injected {
            *self.injected.entry(kind).or_default() += count;
        }
        for verdict in report.results.iter().filter(|verdict| verdict.held) {
            *self.held.entry(verdict.id).or_default() += 1;
        }
        for (name, value, bound) in report.peaks {
            let peak = self.peaks.entry(name).or_insert((value, bound));
            if value > peak.0 {
                *peak = (value, bound);
            }
        }
        self.stats.add(&report.stats);
        self.facts.hall.add(&report.facts.hall);
        self.facts.exchange.add(&report.facts.exchange);
        self.facts.office.add(&report.facts.office);
        self.facts.custody.add(&report.facts.custody);
        if let Some(failure) = report.failure {
            self.failures += 1;
            self.failed.push(Failed { config: report.config, failure });
            self.failed.sort_by_key(|failed| failed.config.seed);
            self.failed.truncate(FAILURES_MAX);
        }
    }

    /// Merges in the report of another batch of the same kind of runs, and recomputes the coverage gaps.
    pub fn merge(&mut self, other: Self) {
        self.steps_min = match (self.runs, other.runs) {
            (0, _) => other.steps_min,
            (_, 0) => self.steps_min,
            _ => self.steps_min.min(other.steps_min),
        };
        self.runs += other.runs;
        self.steps += other.steps;
        self.virtual_ms += other.virtual_ms;
        self.operations += other.operations;
        for (name, count) in other.outcomes {
            *self.outcomes.entry(name).or_default() += count;
        }
        for (kind, count) in other.injected {
            *self.injected.entry(kind).or_default() += count;
        }
        for (id, count) in other.held {
            *self.held.entry(id).or_default() += count;
        }
        self.stats.add(&other.stats);
        self.facts.hall.add(&other.facts.hall);
        self.facts.exchange.add(&other.facts.exchange);
        self.facts.office.add(&other.facts.office);
        self.facts.custody.add(&other.facts.custody);
        for (name, (value, bound)) in other.peaks {
            let peak = self.peaks.entry(name).or_insert((value, bound));
            if value > peak.0 {
                *peak = (value, bound);
            }
        }
        self.failures += other.failures;
        self.failed.extend(other.failed);
        self.failed.sort_by_key(|failed| failed.config.seed);
        self.failed.truncate(FAILURES_MAX);
        self.kinds.extend(other.kinds);
        self.gaps = self.coverage_gaps();
    }

    /// Returns the coverage gaps: faults never injected, events never seen, or too few successful operations.
    fn coverage_gaps(&self) -> Vec<String> {
        let mut gaps = Vec::new();
        let office = &self.facts.office;
        if office.runs >= OFFICES_FROM_RUNS {
            let missing =
                self.kinds.iter().filter(|kind| kind.is_of_office() && !self.injected.contains_key(kind));
            let seen = [
                ("receipts given alone", office.receipts_offline),
                ("requests on both sides", office.crossed),
                ("tasks", office.tasks),
            ];
            let unseen = seen.iter().filter(|(_, n)| *n == 0 && self.kinds.len() == Kind::ALL.len());
            let never: Vec<&str> =
                missing.map(|kind| kind.id()).chain(unseen.map(|(what, _)| *what)).collect();
            if !never.is_empty() {
                gaps.push(format!("never in an office: {}", never.join(", ")));
            }
        }
        if self.runs - office.runs >= KINDS_FROM_RUNS * 3 / 4 && self.runs >= KINDS_FROM_RUNS {
            let missing: Vec<&str> = self
                .kinds
                .iter()
                .filter(|kind| !kind.is_of_office() && !self.injected.contains_key(kind))
                .map(|kind| kind.id())
                .collect();
            if !missing.is_empty() {
                gaps.push(format!("kinds that never happened: {}", missing.join(", ")));
            }
            let (hall, exchange) = (&self.facts.hall, &self.facts.exchange);
            let seen = [
                ("visitors served", hall.served),
                ("visitors returned to the head", hall.to_head),
                ("events of outside queue systems", hall.outside),
                ("strangers who spoke for one", hall.foreign),
                ("deliveries that lapsed", exchange.lapsed),
                ("messages buried", exchange.buried),
                ("files committed", self.stats.files_stored),
                ("files fetched by a member", self.stats.files_fetched),
                ("files removed", self.stats.files_removed),
                ("copies of files dropped", self.stats.files_dropped),
                ("copies of files lost unsynced", self.stats.files_unsynced),
                ("old tokens", exchange.old_tokens),
                ("deliveries that lapsed unheard", exchange.unheard),
                ("deliveries that lapsed overdue", exchange.overdue),
                ("deliveries of an earlier leader that lapsed", exchange.overdue_anew),
                ("requests within requests that were answered", exchange.within_answered),
                ("requests within requests that expired", exchange.within_expired),
            ];
            let rare = [
                ("deliveries of a connector that said goodbye", exchange.gone),
                ("requests as deep as they may lie", exchange.deepest / 3),
                ("asks beyond a bound", exchange.impossible),
            ];
            let rare = rare.iter().filter(|_| self.runs >= RARE_FROM_RUNS);
            let unseen: Vec<&str> =
                seen.iter().chain(rare).filter(|(_, n)| *n == 0).map(|(what, _)| *what).collect();
            if self.kinds.len() == Kind::ALL.len() && !unseen.is_empty() {
                gaps.push(format!("never seen: {}", unseen.join(", ")));
            }
        }
        let done = self.outcomes.get("done").copied().unwrap_or(0);
        if self.operations > 0 && (done as f64) < SUCCEEDED_MIN * self.operations as f64 {
            gaps.push(format!("only {done} of {} operations succeeded", self.operations));
        }
        gaps
    }
}

/// Runs the seeds from `first_seed` on and aggregates the results. A run does not depend on which thread
/// executes it.
pub fn batch(config: &BatchConfig, progress: impl Fn(u64) + Sync) -> BatchReport {
    let next = AtomicU64::new(0);
    let stop = AtomicBool::new(false);
    let total = Mutex::new(BatchReport::default());
    std::thread::scope(|scope| {
        for _ in 0..config.threads.max(1) {
            scope.spawn(|| {
                while !stop.load(Relaxed) {
                    let at = next.fetch_add(1, Relaxed);
                    if at >= config.seeds {
                        return;
                    }
                    let seed = config.first_seed.wrapping_add(at);
                    let report = Run::new(Config { seed, trace: false, ..config.run.clone() }).execute();
                    if report.failure.is_some() && config.until_failure {
                        stop.store(true, Relaxed);
                    }
                    let mut total = total.lock();
                    total.add(report);
                    progress(total.runs);
                }
            });
        }
    });
    let mut total = total.into_inner();
    total.kinds = config.run.kinds.clone();
    total.gaps = total.coverage_gaps();
    total
}
