//! Runs drills one at a time and reports their results.
//!
//! Invariants:
//! - Missing prerequisites are announced before anything runs, and appear in the report.
//! - A drill fails if it panics. If its faults did not take effect, it neither passes nor fails.
//! - Everything a drill started is cleaned up before the next one begins.

use crate::bench::Bench;
use crate::drill::{Drill, NoFault};
use crate::harness::cluster;
use crate::{Options, cleanup, finish};
use futures::FutureExt;
use okno_checks::invariants::{CheckResult, Invariant};
use okno_checks::promises::Verdict;
use okno_checks::report::{DrillReport, Outcome};
use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::time::{Duration, Instant};

/// The timeout of a drill, not counting its power outage and the steps that [`Bench::allow`] adds.
pub const DRILL_WITHIN: Duration = Duration::from_secs(150);

/// A progress notification to the caller of [`run`].
#[derive(Debug)]
pub enum Progress<'a> {
    /// A drill lacks prerequisites. This is reported before any drill runs.
    Missing {
        drill: &'a Drill,
        missing: &'a [String],
    },
    Begins {
        drill: &'a Drill,
        number: usize,
        of: usize,
    },
    Ended {
        report: &'a DrillReport,
    },
}

impl std::fmt::Debug for Drill {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

/// Runs the drills in order, blocking until they finish. A signal triggers cleanup and exits the program.
pub fn run(drills: &[&Drill], options: &Options, mut notify: impl FnMut(Progress<'_>)) -> Vec<DrillReport> {
    cleanup::on_signals();
    if let Some(folder) = &options.bin_dir {
        cluster::use_binaries_of(folder);
    }
    let missing: Vec<Vec<String>> = drills.iter().map(|drill| drill.missing()).collect();
    for (drill, missing) in drills.iter().zip(&missing) {
        if !missing.is_empty() {
            notify(Progress::Missing { drill, missing });
        }
    }
    let mut reports = Vec::new();
    for (number, (drill, missing)) in (1..).zip(drills.iter().zip(&missing)) {
        let report = if missing.is_empty() {
            notify(Progress::Begins { drill, number, of: drills.len() });
            // Wait for any other cluster on this host first, so that the wait does not count against the
            // drill.
            drop(cluster::exclusive_lock());
            run_one(drill, options, DRILL_WITHIN)
        } else {
            let mut report = blank(drill, options);
            report.verdict = Outcome::Skipped;
            report.explanation = format!("not run: {}", missing.join("; "));
            report
        };
        notify(Progress::Ended { report: &report });
        reports.push(report);
    }
    reports
}

fn blank(drill: &Drill, options: &Options) -> DrillReport {
    DrillReport::begin(drill.name, drill.faults, options.seed, drill.scenario.to_owned(), drill.expected)
}

fn keep_logs(cluster: &cluster::Cluster, drill: &str) -> std::io::Result<std::path::PathBuf> {
    let folder = tempfile::Builder::new().prefix(&format!("okno-{drill}-logs-")).tempdir()?.keep();
    for node in cluster.ids() {
        std::fs::write(folder.join(format!("node-{node}.log")), cluster.log(node))?;
    }
    Ok(folder)
}

fn run_one(drill: &Drill, options: &Options, within: Duration) -> DrillReport {
    let began = Instant::now();
    let mut report = blank(drill, options);
    let mut problems = Vec::new();
    // Use two threads, so that the load continues while a drill blocks on a command.
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .expect("a runtime can be made");
    let mut bench = Bench::new(options.clone());
    let (allowed, mut unfinished) = (bench.allowed.clone(), None);
    let limit = || within + options.wait + allowed.get();
    let procedure = async {
        let run = AssertUnwindSafe((drill.run)(&mut bench)).catch_unwind();
        let overdue = async {
            while let Some(left) = limit().checked_sub(began.elapsed()) {
                tokio::time::sleep(left).await;
            }
        };
        let ended = tokio::select! {
            ended = run => Some(ended),
            () = overdue => None,
        };
        let is_complete = matches!(ended, Some(Ok(())));
        match ended {
            Some(Ok(())) => {}
            Some(Err(panic)) => match panic.downcast_ref::<NoFault>() {
                Some(NoFault(why)) => bench.missed(why),
                None => problems.push(text_of(&*panic)),
            },
            // The cluster is in the middle of a fault, which the final checks would take for a loss.
            None => {
                return unfinished =
                    Some(format!("the drill could not finish within {:?}, so it proves nothing", limit()));
            }
        }
        // Run the final checks even if the drill itself failed.
        let checks =
            AssertUnwindSafe(finish::checks(&mut bench, &mut report, is_complete)).catch_unwind().await;
        if let Err(panic) = checks {
            problems.push(format!("the final checks could not be made: {}", text_of(&*panic)));
        }
    };
    runtime.block_on(procedure);
    conclude(&bench, &mut report, problems);
    if let Some(why) = unfinished {
        let is_broken = report.invariants.iter().any(|verdict| !verdict.held);
        let rest = if is_broken { format!(". {}", report.explanation) } else { String::new() };
        (report.verdict, report.explanation) =
            (if is_broken { Outcome::Broken } else { Outcome::Interrupted }, why + &rest);
    }
    if let Some(cluster) = bench.cluster.as_ref().filter(|_| report.verdict != Outcome::Held) {
        report.explanation.push_str(&match keep_logs(cluster, drill.name) {
            Ok(folder) => format!(". The nodes' logs are in {}", folder.display()),
            Err(error) => format!(". The nodes' logs could not be kept: {error}"),
        });
    }
    let dropped = std::panic::catch_unwind(AssertUnwindSafe(|| {
        let _context = runtime.enter();
        drop(bench);
    }));
    if let Err(panic) = dropped {
        report.verdict = Outcome::Broken;
        report.explanation.push_str(&format!(" Not all could be cleaned up: {}.", text_of(&*panic)));
    }
    runtime.shutdown_background();
    report.took_ms = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
    report
}

/// Copies the bench's observations into the report and decides whether the drill passed.
fn conclude(bench: &Bench, report: &mut DrillReport, mut problems: Vec<String>) {
    report.injected.clone_from(&bench.injected);
    report.figures.extend(bench.measurements.clone());
    report.redundancy_ms = bench.redundancy.map(|took| u64::try_from(took.as_millis()).unwrap_or(u64::MAX));
    report.timeline.marks.clone_from(&bench.marks);
    report.invariants = merged(&bench.results);
    let mut missed = bench.missed.clone();
    if bench.injected.is_empty() && missed.is_empty() {
        missed.push("no fault was injected".to_owned());
    }
    for (kind, _) in bench.injected.iter().filter(|(_, count)| **count == 0) {
        missed.push(format!("{kind} was to be injected and never happened"));
    }
    if report.acknowledged == 0 && problems.is_empty() && missed.is_empty() {
        problems.push("no write was acknowledged: nothing was put to the test".to_owned());
    }
    if report.lost + report.duplicated > 0 {
        problems.push(format!("{} acknowledged writes lost, {} there twice", report.lost, report.duplicated));
    }
    for broken in report.invariants.iter().filter(|verdict| !verdict.held) {
        problems.push(format!("{} is broken: {}", broken.id.id(), broken.detail));
    }
    let unkept = report.promises.iter().filter(|result| result.verdict != Verdict::Kept);
    problems.extend(unkept.map(|result| format!("the promise `{}` was not kept", result.promise.id())));
    report.verdict = match (problems.is_empty(), missed.is_empty()) {
        (false, _) => Outcome::Broken,
        (true, false) => Outcome::NoFault,
        (true, true) => Outcome::Held,
    };
    if !missed.is_empty() {
        problems.push(format!("the drill could not cause its fault: {}", missed.join("; ")));
    }
    report.explanation = problems.join(". ");
}

/// Merges the results into one per invariant, which holds only if all its checks passed.
fn merged(verdicts: &[CheckResult]) -> Vec<CheckResult> {
    let mut by_id: BTreeMap<Invariant, CheckResult> = BTreeMap::new();
    for verdict in verdicts {
        let entry = by_id.entry(verdict.id).or_insert_with(|| CheckResult {
            id: verdict.id,
            held: true,
            detail: String::new(),
        });
        // Put the failure first, because that is what a reader looks for.
        let text = if entry.detail.is_empty() {
            verdict.detail.clone()
        } else if verdict.held || !entry.held {
            format!("{}; {}", entry.detail, verdict.detail)
        } else {
            format!("{}; {}", verdict.detail, entry.detail)
        };
        entry.detail = text;
        entry.held &= verdict.held;
    }
    by_id.into_values().collect()
}

fn text_of(panic: &(dyn std::any::Any + Send)) -> String {
    panic
        .downcast_ref::<String>()
        .cloned()
        .or_else(|| panic.downcast_ref::<NoFault>().map(|why| why.0.clone()))
        .or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()))
        .unwrap_or_else(|| "a panic without words".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::drill::Need;
    use std::sync::atomic::{AtomicBool, Ordering};

    fn drill(run: for<'a> fn(&'a mut Bench) -> futures::future::LocalBoxFuture<'a, ()>) -> Drill {
        Drill { name: "test", faults: &[1], needs: &[], scenario: "s", expected: "e", run }
    }

    fn run_alone(drill: &Drill) -> DrillReport {
        run(&[drill], &Options::default(), |_| {}).pop().expect("one report for one drill")
    }

    #[test]
    fn an_expectation_that_does_not_hold_breaks_the_drill_and_all_is_cleaned_up() {
        static CLEANED: AtomicBool = AtomicBool::new(false);
        let report = run_alone(&drill(|bench| {
            Box::pin(async move {
                bench.injected("fault", 1);
                bench.retain(cleanup::register("a mount", || CLEANED.store(true, Ordering::SeqCst)));
                panic!("the leader was not replaced");
            })
        }));
        assert_eq!(report.verdict, Outcome::Broken);
        assert!(report.explanation.contains("the leader was not replaced"), "{}", report.explanation);
        assert!(CLEANED.load(Ordering::SeqCst));
        assert!(!cleanup::registered().contains(&"a mount".to_owned()));
    }

    #[test]
    fn a_drill_whose_fault_never_happened_does_not_pass() {
        let none = run_alone(&drill(|_| Box::pin(async {})));
        assert_eq!(none.verdict, Outcome::NoFault);
        assert!(none.explanation.contains("no fault was injected"), "{}", none.explanation);
        let zero = run_alone(&drill(|bench| {
            Box::pin(async move {
                bench.injected("cut", 1);
                bench.injected("heal", 0);
            })
        }));
        assert_eq!(zero.verdict, Outcome::NoFault);
        assert!(zero.explanation.contains("heal was to be injected"), "{}", zero.explanation);
        assert_eq!(zero.injected["cut"], 1);
    }

    #[test]
    fn a_tool_that_fails_is_no_crash_and_hides_no_broken_invariant() {
        let refused = run_alone(&drill(|_| Box::pin(async { drop(crate::tools::run("false", ["cut"])) })));
        assert_eq!(refused.verdict, Outcome::NoFault);
        assert!(refused.explanation.starts_with("the drill could not cause its fault"), "{refused:?}");
        let both = run_alone(&drill(|bench| {
            Box::pin(async move {
                bench.missed("the file survived");
                bench.check(Invariant::FilesKept, false, "a file is lost");
            })
        }));
        assert_eq!(both.verdict, Outcome::Broken);
        assert!(both.explanation.contains("a file is lost") && both.explanation.contains("survived"));
    }

    #[test]
    fn a_drill_that_runs_out_of_time_says_so_and_its_steps_extend_the_limit() {
        let options = Options { wait: Duration::ZERO, ..Options::default() };
        let endless = drill(|bench| {
            bench.allow(Duration::from_millis(30));
            Box::pin(std::future::pending())
        });
        let report = run_one(&endless, &options, Duration::from_millis(10));
        assert_eq!(
            (report.verdict, &*report.explanation),
            (Outcome::Interrupted, "the drill could not finish within 40ms, so it proves nothing")
        );
    }

    #[test]
    fn a_drill_under_no_load_proves_nothing() {
        let report = run_alone(&drill(|bench| Box::pin(async move { bench.injected("cut", 1) })));
        assert_eq!(report.verdict, Outcome::Broken);
        assert!(report.explanation.contains("no write was acknowledged"), "{}", report.explanation);
    }

    #[test]
    fn a_broken_invariant_fails_the_drill_and_is_reported_first() {
        let report = run_alone(&drill(|bench| {
            Box::pin(async move {
                bench.injected("cut", 1);
                bench.check(Invariant::Refused, true, "one was refused");
                bench.check(Invariant::Refused, false, "another got in");
            })
        }));
        assert_eq!(report.verdict, Outcome::Broken);
        let told: Vec<_> = report.invariants.iter().map(|v| (v.id, v.held, v.detail.as_str())).collect();
        assert_eq!(told, [(Invariant::Refused, false, "another got in; one was refused")]);
    }

    #[test]
    fn missing_prerequisites_are_reported_and_the_drill_is_skipped() {
        static RAN: AtomicBool = AtomicBool::new(false);
        let mut wants = drill(|_| Box::pin(async { RAN.store(true, Ordering::SeqCst) }));
        wants.needs = &[Need::FaultyBinary];
        let folder = tempfile::tempdir().unwrap();
        let options = Options { bin_dir: Some(folder.path().to_owned()), ..Options::default() };
        let mut said = Vec::new();
        let reports = run(&[&wants], &options, |progress| {
            said.push(match progress {
                Progress::Missing { missing, .. } => missing.join(", "),
                Progress::Begins { .. } => "begins".to_owned(),
                Progress::Ended { report } => format!("{:?}", report.verdict),
            });
        });
        assert_eq!(reports[0].verdict, Outcome::Skipped);
        assert!(reports[0].explanation.contains("okno-faulty is not there"), "{}", reports[0].explanation);
        assert!(said[0].contains("okno-faulty is not there"), "{said:?}");
        assert_eq!(said[1..], ["Skipped"]);
        assert!(!RAN.load(Ordering::SeqCst));
    }
}
