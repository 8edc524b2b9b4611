//! One run of a live drill: its steps, its findings and its report.

use super::cluster::LiveCluster;
use super::console::Console;
use super::{Action, LiveDrill, millis};
use crate::promises::{self, Answer, Findings, PromiseResult, Promises, Span, Verdict, Writes};
use okno_checks::invariants::{CheckResult, Invariant};
use okno_checks::report::{DrillReport, Live, Marker, Outcome, Step, Text};
use std::time::{Duration, Instant, SystemTime};

const BUCKET_MS: u64 = 250;
/// The shortest wait that the summary draws as an outage.
const NOTICEABLE: Duration = Duration::from_millis(250);
const OUTAGES_MAX: usize = 200;

pub(super) struct Run<'a> {
    pub cluster: &'a LiveCluster,
    pub console: &'a Console,
    pub report: DrillReport,
    pub live: Live,
    began: Instant,
    failed: bool,
    missed: bool,
    cut_short: bool,
}

impl<'a> Run<'a> {
    pub fn begin(drill: &LiveDrill, cluster: &'a LiveCluster, console: &'a Console) -> Self {
        let rehearsal = matches!(drill.action, Action::Rehearse(_));
        let expected = if rehearsal {
            "The copy serves within the allowed time and has every archived canary record."
        } else {
            "The service continues, no acknowledged canary record is lost, and all members end with the same data."
        };
        let scenario = format!("{}, on the running cluster {}.", drill.title, cluster.name());
        let live = Live {
            cluster: cluster.name().to_owned(),
            started: humantime::format_rfc3339_seconds(SystemTime::now()).to_string(),
            title: Text::new(drill.title_ru, drill.title),
            rehearsal,
            ..Live::default()
        };
        let report = DrillReport::begin(drill.name, drill.faults, 0, scenario, expected);
        Self {
            cluster,
            console,
            report,
            live,
            began: Instant::now(),
            failed: false,
            missed: false,
            cut_short: false,
        }
    }

    pub fn ms(&self, moment: Instant) -> u64 {
        millis(moment.saturating_duration_since(self.began))
    }

    pub fn say(&self, text: &str) {
        self.console.say(format!("{:>6.1} s  {text}", self.began.elapsed().as_secs_f64()));
    }

    /// Shows and records a step that begins now, and returns its index for [`Run::step_ended`].
    pub fn step(&mut self, ru: impl Into<String>, en: impl Into<String>) -> usize {
        let what = Text::new(ru, en);
        self.say(&what.en);
        self.live.steps.push(Step { at_ms: self.ms(Instant::now()), until_ms: None, what });
        self.live.steps.len() - 1
    }

    pub fn step_ended(&mut self, step: usize) {
        self.live.steps[step].until_ms = Some(self.ms(Instant::now()));
    }

    /// Records a reason why the drill has failed.
    pub fn fail(&mut self, why: Text) {
        self.failed = true;
        self.say(&format!("FAILED: {}", why.en));
        self.live.findings.push(why);
    }

    /// Records a reason why the drill has not tested its fault.
    pub fn no_fault(&mut self, why: Text) {
        self.missed = true;
        self.live.findings.push(why);
    }

    /// Records that a signal has ended a step early.
    pub fn interrupted(&mut self) {
        if !std::mem::replace(&mut self.cut_short, true) {
            self.step("Учение прервано", "The drill is interrupted");
            self.live.findings.push(Text::new(
                "Учение прервано до окончания.",
                "The drill was interrupted before its end.",
            ));
        }
    }

    /// Records the result of an invariant. `ru` describes its violation.
    pub fn check(&mut self, id: Invariant, result: Result<String, String>, ru: &str) {
        if let Err(why) = &result {
            self.fail(Text::new(format!("{ru} ({why})."), format!("{} is broken: {why}.", id.id())));
        }
        let held = result.is_ok();
        self.report.invariants.push(CheckResult { id, held, detail: result.unwrap_or_else(|why| why) });
    }

    /// Records the acknowledged canary records, and those of them that are lost or were applied twice.
    pub fn count(&mut self, acknowledged: &[Answer], lost: &[Answer], repeated: u32) {
        let (all, gone) = (acknowledged.len(), lost.len());
        self.live.loss_measured = true;
        (self.report.acknowledged, self.report.lost) = (all as u64, gone as u64);
        self.report.duplicated = repeated.into();
        let text = format!("{gone} of {all} acknowledged canary records are missing");
        self.check(Invariant::Acknowledged, holds(gone == 0, text), "Потеряны подтверждённые записи");
        let text = format!("{repeated} canary records were applied twice");
        self.check(Invariant::OnceARequest, holds(repeated == 0, text), "Записи задвоены");
    }

    pub fn note_no_canary(&mut self) {
        self.live.notes.push(Text::new(
            "Потери не измерены: для контрольных записей нужен уровень возможностей 9.",
            "The loss was not measured: canary records need feature level 9.",
        ));
    }

    /// Ends the observation of the promises, and lets the next drill begin. It waits for their verdicts only if `settle` is set.
    pub async fn findings(
        &mut self,
        mut promises: Promises,
        settle: bool,
        endpoints: &[Option<usize>],
    ) -> Findings {
        promises.stop().await;
        if settle
            && self
                .console
                .during("waiting for the archive and for doctor", 1, promises.settle())
                .await
                .is_none()
        {
            self.interrupted();
        }
        let canary = promises.run().map(str::to_owned);
        let findings = promises.conclude(endpoints).await;
        if let Err(error) = promises::release(&self.cluster.client, canary.as_deref()).await {
            self.say(&format!(
                "the next drill must wait for a minute, because the last record failed: {error}"
            ));
        }
        findings
    }

    /// Records the results of the standing promises.
    pub fn judged(&mut self, results: Vec<PromiseResult>) {
        for broken in results.iter().filter(|result| result.verdict == Verdict::Broken) {
            let Text { ru, en } = broken.text();
            self.fail(Text::new(ru + ".", en + "."));
        }
        self.report.promises = results;
    }

    /// Adds the canary's waits to the report. Returns the longest one that ended after `since`.
    pub fn observed(&mut self, observed: &Writes, since: Instant) -> Duration {
        let now = observed.stopped.unwrap_or_else(Instant::now);
        self.live.observed_ms = self.ms(now);
        let buckets = usize::try_from(self.live.observed_ms / BUCKET_MS + 1).unwrap_or(1);
        let (mut counts, mut latencies) = (vec![0; buckets], vec![0.0_f64; buckets]);
        for answer in &observed.answers {
            let bucket = usize::try_from(self.ms(answer.at) / BUCKET_MS).unwrap_or(0).min(buckets - 1);
            counts[bucket] += 1;
            latencies[bucket] = latencies[bucket].max((answer.at - answer.asked).as_secs_f64() * 1e3);
        }
        let timeline = &mut self.report.timeline;
        (timeline.bucket_ms, timeline.acknowledged, timeline.latency_max_ms) = (BUCKET_MS, counts, latencies);
        self.report.errors.clone_from(&observed.errors);
        let waits = observed.waits(now).map(|Span { from, to }| (from, to)).filter(|(_, to)| *to > since);
        let outages = waits.clone().filter(|(from, to)| *to - *from >= NOTICEABLE).take(OUTAGES_MAX);
        self.live.outages = outages.map(|(from, to)| (self.ms(from), self.ms(to))).collect();
        waits.map(|(from, to)| to - from).max().unwrap_or_default()
    }

    pub fn end(self) -> DrillReport {
        let Self { mut report, live, .. } = self;
        report.verdict = match (self.failed, self.cut_short, self.missed) {
            (true, ..) => Outcome::Broken,
            (_, true, _) => Outcome::Interrupted,
            (_, _, true) => Outcome::NoFault,
            _ => Outcome::Held,
        };
        report.took_ms = millis(self.began.elapsed());
        report.explanation = live.findings.iter().map(|text| text.en.as_str()).collect::<Vec<_>>().join(" ");
        let mark =
            |step: &Step| Marker { at_ms: step.at_ms, what: step.what.en.clone(), until_ms: step.until_ms };
        report.timeline.marks = live.steps.iter().map(mark).collect();
        for (name, value) in [("rpo_ms", live.rpo_ms), ("rto_ms", live.rto_ms)] {
            report.figures.extend(value.map(|ms| (name.to_owned(), ms as f64)));
        }
        report.live = Some(live);
        report
    }
}

pub(super) fn holds(held: bool, detail: String) -> Result<String, String> {
    if held { Ok(detail) } else { Err(detail) }
}
