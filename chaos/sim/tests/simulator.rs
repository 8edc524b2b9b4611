//! Tests of the simulator: runs are deterministic, small batches and recorded seeds pass, enabled faults are
//! injected, and failing runs are minimised.

use okno_checks::invariants::Invariant;
use okno_sim::{BatchConfig, Config, Kind, Run, batch, config::parse_kinds, minimise};

/// The default batch size, which takes a few seconds on one core. `OKNO_SEEDS` overrides it.
const SEEDS: u64 = 100;

fn seeds() -> u64 {
    std::env::var("OKNO_SEEDS").ok().and_then(|n| n.parse().ok()).unwrap_or(SEEDS)
}

#[test]
fn a_seed_gives_the_same_run_twice() {
    let mut hashes = std::collections::BTreeSet::new();
    for seed in 0..6 {
        let first = Run::new(Config::new(seed)).execute();
        let again = Run::new(Config { trace: true, ..Config::new(seed) }).execute();
        assert!(first.same(&again), "seed {seed}: {:016x}, then {:016x}", first.trace_hash, again.trace_hash);
        assert!(!again.trace.is_empty(), "a trace that was asked for is there");
        hashes.insert(first.trace_hash);
    }
    assert_eq!(hashes.len(), 6, "different seeds are different runs");
}

#[test]
fn a_seed_gives_the_same_run_on_any_thread() {
    let config = |threads| BatchConfig {
        run: Config { steps: 1_000, ..Config::new(0) },
        first_seed: 500,
        seeds: 12,
        threads,
        until_failure: false,
    };
    let (alone, together) = (batch(&config(1), |_| {}), batch(&config(3), |_| {}));
    assert_eq!((alone.steps, alone.operations), (together.steps, together.operations));
    assert_eq!((alone.outcomes, alone.injected), (together.outcomes, together.injected));
}

#[test]
fn every_invariant_holds_in_a_quick_batch() {
    let config = BatchConfig {
        run: Config::new(0),
        first_seed: 1_000,
        seeds: seeds(),
        threads: 2,
        until_failure: false,
    };
    let report = batch(&config, |_| {});
    let shown: Vec<String> = report
        .failed
        .iter()
        .map(|f| format!("{} -> {}: {}", f.config, f.failure.id(), f.failure.detail))
        .collect();
    assert!(report.held(), "{:?} {}", report.gaps, shown.join("\n"));
    assert!(report.steps_min >= 1_000, "{}", report.steps_min);
    let of_lasting = [Invariant::QuorumServes, Invariant::HealthTrue];
    assert_eq!(of_lasting.map(|id| report.held[&id]), [report.injected[&Kind::Lasting]; 2]);
    assert_eq!(report.held[&Invariant::FailsOver], report.injected[&Kind::Failover]);
    assert_eq!(report.held.get(&Invariant::FloodContained), report.injected.get(&Kind::Flood));
    let staged = [Invariant::FailsOver, Invariant::FloodContained];
    for (id, held) in report.held.iter().filter(|(id, _)| !of_lasting.contains(id) && !staged.contains(id)) {
        assert_eq!(*held, report.runs, "{}", id.id());
    }
    // Check coverage: leaders change, messages and timers occur, and some callers get unknown outcomes.
    let f = report.stats;
    let reached = [f.terms, f.sent, f.consumed, f.timers_set, f.timers_fired, f.acknowledged, f.markers];
    assert!(reached.iter().all(|n| *n > 20), "{f:?}");
    // Check coverage of halls and channels: visitors served or returning, unattended windows, lapsed
    // deliveries and forged verdicts. Rare events are required only of larger batches (`gaps`).
    let (hall, exchange) = (report.facts.hall, report.facts.exchange);
    let reached = [hall.taken, hall.slots, exchange.answered];
    assert!(reached.iter().all(|n| *n > 20), "{:?}", report.facts);
    let lapsed = exchange.unheard + exchange.overdue + exchange.gone;
    let fewer = [hall.served, hall.came_back, hall.unattended, lapsed, exchange.old_tokens, exchange.letters];
    let new = [hall.outside, exchange.within_answered, exchange.within_expired, exchange.acknowledged];
    assert!(new.iter().all(|n| *n > 0), "{:?}", report.facts);
    assert!(fewer.iter().all(|n| *n > 0), "{:?}", report.facts);
    let paper = report.facts.custody;
    assert!([paper.arrivals, paper.issued_elsewhere, paper.refused].iter().all(|n| *n > 5), "{paper:?}");
    assert!(report.outcomes.get("unknown").is_some_and(|n| *n > 20), "{:?}", report.outcomes);
}

/// Exactly the enabled kinds of fault are injected.
#[test]
fn only_configured_kinds_happen() {
    let kinds = parse_kinds("loss,crash").expect("names of kinds");
    let run = Config { kinds: kinds.clone(), ..Config::new(0) };
    let config = BatchConfig { run, first_seed: 0, seeds: 40, threads: 2, until_failure: false };
    let report = batch(&config, |_| {});
    let happened: std::collections::BTreeSet<Kind> = report.injected.keys().copied().collect();
    assert_eq!(happened, kinds);
    assert_eq!(report.failures, 0);
}

#[test]
fn files_outlast_a_loss_of_power_between_file_and_commit() {
    let kinds = parse_kinds("upload,file-power-loss,clocks-together").expect("names of kinds");
    let run = Config { kinds, ..Config::new(0) };
    let report =
        batch(&BatchConfig { run, first_seed: 0, seeds: 60, threads: 2, until_failure: false }, |_| {});
    assert_eq!(report.failures, 0, "{:?}", report.failed);
    let f = report.stats;
    let cuts = report.injected.get(&Kind::FilePowerLoss).copied().unwrap_or(0);
    let reached = [cuts, f.files_stored, f.files_fetched, f.files_removed, f.files_dropped, f.files_unsynced];
    assert!(reached.iter().all(|n| *n > 0), "{reached:?}");
}

#[test]
fn an_office_loses_and_regains_its_link() {
    let run = Config { office: Some(true), ..Config::new(0) };
    let config = BatchConfig { run: run.clone(), first_seed: 0, seeds: 32, threads: 2, until_failure: false };
    let report = batch(&config, |_| {});
    assert_eq!(report.failures, 0, "{:?}", report.failed);
    let never = Kind::ALL.iter().filter(|kind| kind.is_of_office() && !report.injected.contains_key(kind));
    assert_eq!(never.collect::<Vec<_>>(), [] as [&Kind; 0]);
    let f = report.facts.office;
    let reached = [
        f.linked,
        f.offline,
        f.crossed,
        f.receipts_offline,
        f.tickets_offline,
        f.tasks,
        f.reunions,
        f.admitted,
        f.waits,
    ];
    assert!(reached.iter().all(|n| *n > 20), "{f:?}");
    let (first, again) = (Run::new(run.clone()).execute(), Run::new(Config { trace: true, ..run }).execute());
    assert!(first.same(&again) && first.facts == again.facts, "the same seed, the same office");
}

#[test]
fn erased_cases_leave_nothing_and_an_offline_office_revives_none() {
    let run = Config::with_erasure(0);
    assert_eq!(run.to_string().parse::<Config>().expect("its own line"), run);
    let report =
        batch(&BatchConfig { run, first_seed: 0, seeds: 12, threads: 2, until_failure: false }, |_| {});
    assert_eq!(report.failures, 0, "{:?}", report.failed);
    assert!(report.stats.erased > 12 && report.stats.discarded > 12, "{:?}", report.stats);
}

#[test]
fn invariants_hold_for_every_cluster_size_and_from_an_empty_start() {
    for nodes in [1, 3, 5] {
        for seed in 0..6 {
            let report = Run::new(Config { nodes: Some(nodes), ..Config::new(7_000 + seed) }).execute();
            assert_eq!(report.nodes, nodes);
            assert_eq!(report.failure, None, "{}", report.config);
        }
    }
}

#[test]
fn recorded_runs_hold() {
    let mut played = 0;
    for line in include_str!("../seeds.txt").lines() {
        let line = line.split('#').next().unwrap_or_default().trim();
        if line.is_empty() {
            continue;
        }
        let config: Config = line.parse().unwrap_or_else(|error| panic!("{line}: {error}"));
        let report = Run::new(config).execute();
        assert_eq!(report.failure, None, "{line}");
        played += 1;
    }
    assert!(played > 0);
}

/// Minimisation shrinks a failing run. Correct code has no failing runs, so any run that injects a particular
/// kind of fault counts as failing here.
#[test]
fn a_failing_run_is_made_smaller() {
    let config = Config::new(3);
    let failure = okno_sim::Failure { invariant: Some(Invariant::Progress), detail: "as asked".into() };
    let mut fails = |tried: &Config| {
        let report = Run::new(tried.clone()).execute();
        report.injected.contains_key(&wanted()).then(|| failure.clone())
    };
    let first = (0..200)
        .map(|seed| Config { seed, ..config.clone() })
        .find(|config| fails(config).is_some())
        .expect("the kind happens within 200 seeds");
    let found = minimise::minimise_by(&first, &first, failure.clone(), &mut fails);
    assert_eq!(found.config.kinds, [wanted()].into());
    assert!(found.config.steps < first.steps);
    assert!(Run::new(found.config.clone()).execute().injected.contains_key(&wanted()));
}

const fn wanted() -> Kind {
    Kind::PowerLoss
}
