//! Executes one run, from its configuration to its report.

use crate::{
    clients::fixtures,
    config::{Config, Kind},
    failover, flood, liveness,
    monitor::Stats,
    office,
    services::Facts,
    world::World,
};
use okno_checks::{
    history::Outcome,
    invariants::{CheckResult, Invariant},
};
use std::{
    any::Any,
    cell::RefCell,
    collections::BTreeMap,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Once,
};

/// The factor by which a run may exceed its configured steps while waiting for an absent member.
const STEPS_FACTOR_MAX: u64 = 4;

/// Why a run failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    /// The violated invariant. A panic outside any entity is reported as a violation of
    /// [`Invariant::NeighboursUnharmed`].
    pub invariant: Option<Invariant>,
    pub detail: String,
}

impl Failure {
    /// Returns the id under which reports list the failure.
    pub fn id(&self) -> &'static str {
        self.invariant.map_or("panic", Invariant::id)
    }
}

#[derive(Debug, Clone)]
pub struct RunReport {
    pub config: Config,
    pub nodes: usize,
    pub trace_hash: u64,
    /// The number of events delivered, including those after the faults ended.
    pub steps: u64,
    pub virtual_ms: u64,
    /// The number of injected faults by kind.
    pub injected: BTreeMap<Kind, u64>,
    /// The number of client operations by outcome.
    pub outcomes: BTreeMap<String, u64>,
    pub operations: u64,
    pub stats: Stats,
    /// Event counts from the hall, channel and office checkers, in runs that have them.
    pub facts: Facts,
    /// The name, highest observed size and limit of each monitored resource.
    pub peaks: Vec<(&'static str, usize, usize)>,
    pub results: Vec<CheckResult>,
    pub failure: Option<Failure>,
    /// The last lines of the readable trace, if it was enabled.
    pub trace: Vec<String>,
}

impl RunReport {
    /// Returns true if two reports agree on the results that the seed determines.
    pub fn same(&self, other: &Self) -> bool {
        (self.trace_hash, self.steps, self.virtual_ms) == (other.trace_hash, other.steps, other.virtual_ms)
            && self.outcomes == other.outcomes
            && self.injected == other.injected
            && self.failure == other.failure
    }
}

pub struct Run {
    config: Config,
}

impl Run {
    pub fn new(config: Config) -> Self {
        Self { config }
    }

    /// Executes the run. A mutant is process-wide and must have been selected beforehand.
    pub fn execute(self) -> RunReport {
        let config = self.config;
        let outcome = catch_panics(|| simulate(&config));
        match outcome {
            Ok(report) => report,
            Err(panic) => RunReport {
                nodes: 0,
                trace_hash: 0,
                steps: 0,
                virtual_ms: 0,
                injected: BTreeMap::new(),
                outcomes: BTreeMap::new(),
                operations: 0,
                stats: Stats::default(),
                facts: Facts::default(),
                peaks: Vec::new(),
                results: Vec::new(),
                failure: Some(Failure { invariant: Some(Invariant::NeighboursUnharmed), detail: panic }),
                trace: Vec::new(),
                config,
            },
        }
    }
}

/// A kind of fault that has a world of its own, the test of whether a seed has it, and its run.
type Staged = (Kind, fn(&Config) -> bool, fn(&Config) -> World);
const STAGED: [Staged; 3] = [
    (Kind::Lasting, liveness::is_selected, liveness::run),
    (Kind::Failover, failover::is_selected, failover::run),
    (Kind::Flood, flood::is_selected, flood::run),
];

fn simulate(config: &Config) -> RunReport {
    if let Some((.., run)) = STAGED.iter().find(|(kind, ..)| config.kinds.iter().eq([kind])) {
        return report(config, run(config));
    }
    let mut world = World::new(config);
    // Keep going until an absent member has returned, because the rest of its fault needs active clients.
    let longest = STEPS_FACTOR_MAX * config.steps;
    let steps = config.steps * if world.office.is_some() { office::STEPS_FACTOR } else { 1 };
    let goes_on = |world: &World| world.steps < steps || world.steps < longest && world.is_somebody_away();
    while goes_on(&world) && !world.w.watch.broken() {
        world.inject_due_faults();
        world.step();
    }
    if !world.w.watch.broken() {
        world.heal();
        if world.settle() {
            world.compare();
        }
    }
    for (kind, is_selected, run) in STAGED {
        if world.w.watch.broken() || !is_selected(config) {
            continue;
        }
        let second = run(config);
        if second.w.watch.broken() {
            return report(config, second);
        }
        world.w.count(kind);
        world.w.trace.mix(second.w.trace.hash());
    }
    report(config, world)
}

fn report(config: &Config, mut world: World) -> RunReport {
    // A flood has no history of clients, and compares the stores with its own record.
    let is_judged = world.w.watch.broken() || config.kinds.iter().eq([&Kind::Flood]);
    let mut finals = |offices: &[&str]| if is_judged { Vec::new() } else { world.finals(offices) };
    let (finals, of_desks) = (finals(&fixtures::OFFICES), finals(&[fixtures::DESKS]));
    let clocks = std::mem::take(&mut world.clocks);
    let fastest = std::mem::take(&mut world.fastest);
    let nodes = world.w.tune.nodes;
    let recovered = world.was_recovered();
    let World { mut w, clients, steps, .. } = world;
    let mut histories = vec![clients.officers.history(&clocks, &fastest, finals)];
    histories.extend(clients.desks.map(|desks| desks.history(&clocks, &fastest, of_desks)));
    histories.iter_mut().for_each(|history| history.setting.recovered = recovered);
    let mut outcomes = BTreeMap::new();
    for operation in histories.iter().flat_map(|history| &history.operations) {
        let name = match operation.outcome {
            Outcome::Done { .. } => "done",
            Outcome::Refused(_) => "refused",
            Outcome::NotApplied(_) => "not_applied",
            Outcome::Unknown(_) => "unknown",
        };
        *outcomes.entry(name.to_owned()).or_default() += 1;
    }
    w.watch.lasting = w.injected.contains_key(&Kind::Lasting);
    w.watch.failover = w.injected.contains_key(&Kind::Failover);
    w.watch.flood = w.injected.contains_key(&Kind::Flood);
    let mut results = w.watch.results();
    for result in histories.iter().flat_map(crate::history_check::check_history) {
        match results.iter_mut().find(|known| known.id == result.id) {
            Some(known) if known.held => *known = result,
            Some(_) => {}
            None => results.push(result),
        }
    }
    let failure = results
        .iter()
        .find(|result| !result.held)
        .map(|result| Failure { invariant: Some(result.id), detail: result.detail.clone() });
    RunReport {
        config: config.clone(),
        nodes,
        trace_hash: w.trace.hash(),
        steps,
        virtual_ms: w.now / 1_000,
        injected: std::mem::take(&mut w.injected),
        outcomes,
        operations: histories.iter().map(|history| history.operations.len() as u64).sum(),
        stats: w.watch.stats,
        facts: w.watch.facts(),
        peaks: w.watch.peaks().collect(),
        results,
        failure,
        trace: w.trace.lines(),
    }
}

thread_local! {
    /// `Some` while a run executes on this thread, holding the location of its last panic.
    static PLAYING: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Calls `simulate`, catching panics without printing them. Raft panics by design on a corrupt log, and any other
/// panic becomes the run's failure.
fn catch_panics<T>(simulate: impl FnOnce() -> T) -> Result<T, String> {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let usual = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            let mine = PLAYING.with(|playing| {
                let mut playing = playing.borrow_mut();
                if let Some(place) = playing.as_mut() {
                    *place = info.location().map_or_else(String::new, ToString::to_string);
                }
                playing.is_some()
            });
            if !mine {
                usual(info);
            }
        }));
    });
    PLAYING.with(|playing| *playing.borrow_mut() = Some(String::new()));
    let outcome = catch_unwind(AssertUnwindSafe(simulate));
    let place = PLAYING.with(|playing| playing.borrow_mut().take()).unwrap_or_default();
    outcome.map_err(|panic| format!("{} at {place}", text(&*panic)))
}

fn text(panic: &(dyn Any + Send)) -> String {
    panic
        .downcast_ref::<&'static str>()
        .map(|text| (*text).to_owned())
        .or_else(|| panic.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "no text".to_owned())
}
