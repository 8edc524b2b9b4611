//! Runs `oknoctl doctor` as an operator would, and records the problems that it names.

use super::{Promise, Shared, Span, oknoctl};
use okno_checks::report::Text;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tokio_util::sync::CancellationToken;

const PAUSE: Duration = Duration::from_secs(3);
const PAUSE_WHILE_CLEARING: Duration = Duration::from_millis(500);
const ANSWER_WITHIN: Duration = Duration::from_secs(30);
/// Some alarms stay for a minute after their cause, so that they do not flap.
pub(super) const CLEARS_WITHIN: Duration = Duration::from_secs(150);

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Problem {
    pub kind: String,
    /// `node 2`, an endpoint, or the like.
    pub place: String,
    pub reason: String,
}

/// One run of `doctor`.
#[derive(Debug)]
pub(super) struct Diagnosis {
    pub span: Span,
    /// The problems that are not usual, or the reason why there is no answer.
    pub problems: Result<Vec<Problem>, String>,
}

#[derive(Debug, Default)]
pub(super) struct Diagnoses {
    /// The kinds of problem that were there before any fault.
    pub usual: BTreeSet<String>,
    /// The kinds that may stay after the faults, with the reasons. `None` stands for all.
    pub left: BTreeMap<Option<String>, String>,
    pub runs: Vec<Diagnosis>,
    /// What `doctor` still named when the wait for it ended, or `None` if nobody has waited.
    pub remaining: Option<Vec<String>>,
}

async fn examine(context: &Path) -> Result<Vec<Problem>, String> {
    let arguments = [OsStr::new("--config"), context.as_os_str(), OsStr::new("doctor")];
    let output = tokio::time::timeout(ANSWER_WITHIN, oknoctl::run(arguments)).await;
    let output = output.map_err(|_| format!("no answer within {ANSWER_WITHIN:?}"))?;
    let problems = output.json.as_ref().and_then(|json| json["problems"].as_array());
    let problems =
        problems.ok_or_else(|| output.error.clone().unwrap_or_else(|| "it printed no JSON".into()))?;
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let mut found = Vec::new();
    for problem in problems {
        for at in problem["places"].as_array().into_iter().flatten() {
            found.push(Problem {
                kind: text(&problem["kind"]),
                place: text(&at["place"]),
                reason: text(&at["reason"]),
            });
        }
    }
    Ok(found)
}

async fn examine_and_record(context: &Path, record: &Shared) -> Result<Vec<Problem>, String> {
    let from = Instant::now();
    let mut problems = examine(context).await;
    let doctor = &mut record.lock().doctor;
    if let Ok(problems) = &mut problems {
        problems.retain(|problem| !doctor.usual.contains(&problem.kind));
    }
    doctor.runs.push(Diagnosis { span: Span { from, to: Instant::now() }, problems: problems.clone() });
    problems
}

/// Notes the problems that are there before any fault. The error says why `doctor` cannot be checked.
pub(super) async fn begin(context: &Path, record: &Shared) -> Result<(), Text> {
    let problems = examine(context).await.map_err(|why| {
        Text::new(
            format!("oknoctl doctor не работает ({why})"),
            format!("oknoctl doctor does not work ({why})"),
        )
    })?;
    // A member that is away for a moment, as right after a start, is nothing usual.
    let lasting = problems.into_iter().map(|problem| problem.kind).filter(|kind| !kind.starts_with("NODE_"));
    record.lock().doctor.usual.extend(lasting);
    Ok(())
}

pub(super) async fn watch(context: PathBuf, record: Shared, stop: CancellationToken) {
    while stop.run_until_cancelled(tokio::time::sleep(PAUSE)).await.is_some() {
        drop(examine_and_record(&context, &record).await);
    }
}

/// Waits until `doctor` names nothing but what was there before the faults or may stay.
pub(super) async fn wait_until_clear(context: &Path, record: &Shared) {
    let left = record.lock().doctor.left.clone();
    if left.contains_key(&None) || record.lock().unmeasured.contains_key(&Promise::Doctor) {
        return;
    }
    let until = Instant::now() + CLEARS_WITHIN;
    loop {
        let remaining: Vec<String> = match examine_and_record(context, record).await {
            Ok(problems) => (problems.iter())
                .filter(|problem| !left.contains_key(&Some(problem.kind.clone())))
                .map(|Problem { kind, place, reason }| format!("{kind} ({place}: {reason})"))
                .collect(),
            Err(why) => vec![format!("nothing, because it failed: {why}")],
        };
        if remaining.is_empty() || Instant::now() > until {
            return record.lock().doctor.remaining = Some(remaining);
        }
        tokio::time::sleep(PAUSE_WHILE_CLEARING).await;
    }
}
