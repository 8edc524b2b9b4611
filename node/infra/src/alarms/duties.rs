//! Supervises background duties. A duty reports the outcome of each attempt. An alarm is active while one keeps failing, is
//! paused or has fallen silent, and names it with its cause and its last success.
//!
//! Work that reports nothing has failed. A duty's deadline runs from its first call of [`Alarms::progress`],
//! [`Alarms::rest`] or [`Alarms::report`], and each further call renews it. None of them does I/O, and any thread may call them.

use super::{Alarms, kinds};
use crate::metrics::Sample;
use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant, SystemTime},
};

const WATCH_EVERY: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Duty {
    pub name: &'static str,
    pub alarm: &'static str,
    /// The alarm needs failures this far apart without a success between them, because one failure may be an election.
    pub patience: Duration,
    /// The longest time without a report or progress.
    pub within: Duration,
}

impl Duty {
    /// The deadline leaves time for a step of work at a low priority on a busy host.
    pub const fn new(name: &'static str) -> Self {
        Self {
            name,
            alarm: kinds::DUTY_FAILS,
            patience: Duration::from_secs(45),
            within: Duration::from_secs(300),
        }
    }

    /// Returns a duty whose steps take no time worth mentioning, so that its alarm comes within a minute.
    pub const fn quick(name: &'static str) -> Self {
        Self { within: Duration::from_secs(45), ..Self::new(name) }
    }
}

pub enum Outcome {
    Done,
    /// Nothing was due, or the duty is not this node's now, as when another node leads.
    Idle,
    Failed(String),
    /// The duty cannot be done in full until somebody acts.
    Paused(String),
}

impl<T, E: std::fmt::Display> From<&Result<T, E>> for Outcome {
    fn from(result: &Result<T, E>) -> Self {
        result.as_ref().map_or_else(|error| Self::Failed(error.to_string()), |_| Self::Done)
    }
}

#[derive(Debug, Default)]
pub(super) struct Record {
    succeeded: Option<SystemTime>,
    failing_since: Option<Instant>,
    /// What the last report says is wrong.
    problem: Option<String>,
    /// The time until the deadline. The watcher counts it down, so a process that was paused blames no duty.
    left: Duration,
    is_overdue: bool,
}

impl Record {
    fn last_success(&self) -> String {
        let last = self.succeeded.map(|at| humantime::format_rfc3339_seconds(at).to_string());
        format!("last success: {}", last.as_deref().unwrap_or("none since the start"))
    }

    /// Returns the duty's part of its alarm's reason.
    fn reason(&self, Duty { name, within, .. }: &Duty) -> Option<String> {
        let silence = || {
            format!("{name}: it hangs, with no progress for {} s ({})", within.as_secs(), self.last_success())
        };
        if self.is_overdue { Some(silence()) } else { self.problem.clone() }
    }
}

pub(super) type Records = BTreeMap<Duty, Record>;

impl Alarms {
    /// Declares a duty, or says that its work advances.
    pub fn progress(&self, duty: Duty) {
        self.rest(duty, Duration::ZERO);
    }

    /// Says that a duty does nothing for `pause`, after which its deadline runs again.
    pub fn rest(&self, duty: Duty, pause: Duration) {
        let mut duties = self.duties.lock();
        let record = duties.entry(duty).or_default();
        record.left = pause.saturating_add(duty.within);
        if std::mem::take(&mut record.is_overdue) {
            self.update(&duties, duty.alarm);
        }
    }

    /// Sleeps between two turns of a duty; see [`Self::rest`].
    pub async fn sleep(&self, duty: Duty, pause: Duration) {
        self.rest(duty, pause);
        tokio::time::sleep(pause).await;
    }

    /// Lifts the deadline of a duty that has ended, or waits for an event. Its last report stays in force.
    pub fn retire(&self, duty: Duty) {
        self.rest(duty, Duration::MAX);
    }

    /// Raises the alarms of the duties that miss their deadlines. It never returns.
    pub async fn watch_duties(self: Arc<Self>) {
        loop {
            tokio::time::sleep(WATCH_EVERY).await;
            self.count_down(WATCH_EVERY);
        }
    }

    fn count_down(&self, passed: Duration) {
        let (mut duties, mut missed) = (self.duties.lock(), Vec::new());
        for (duty, record) in duties.iter_mut().filter(|(_, record)| !record.is_overdue) {
            record.is_overdue = record.left < passed;
            record.left = record.left.saturating_sub(passed);
            missed.extend(record.is_overdue.then_some(duty.alarm));
        }
        missed.into_iter().for_each(|alarm| self.update(&duties, alarm));
    }

    fn update(&self, duties: &Records, alarm: &'static str) {
        let sharing = duties.iter().filter(|(duty, _)| duty.alarm == alarm);
        let reasons = Vec::from_iter(sharing.filter_map(|(duty, record)| record.reason(duty)));
        self.set(alarm, (!reasons.is_empty()).then(|| reasons.join("; ")));
    }

    pub fn report(&self, duty: Duty, outcome: impl Into<Outcome>) {
        self.report_at(duty, outcome.into(), Instant::now());
    }

    fn report_at(&self, duty: Duty, outcome: Outcome, now: Instant) {
        let mut duties = self.duties.lock();
        let (record, name) = (duties.entry(duty).or_default(), duty.name);
        let failing_since = record.failing_since.take();
        let problem = match outcome {
            Outcome::Done => {
                record.succeeded = Some(SystemTime::now());
                None
            }
            Outcome::Idle => None,
            Outcome::Paused(reason) => Some(format!("{name}: {reason}")),
            Outcome::Failed(reason) => {
                if failing_since.is_none() {
                    tracing::warn!(duty = name, reason, "a duty failed, and is tried again");
                }
                let since = *record.failing_since.insert(failing_since.unwrap_or(now));
                (now - since >= duty.patience)
                    .then(|| format!("{name}: {reason} ({})", record.last_success()))
            }
        };
        record.left = duty.within;
        if std::mem::take(&mut record.is_overdue) || record.problem != problem {
            record.problem = problem;
            self.update(&duties, duty.alarm);
        }
    }

    /// Returns the time of each duty's last success.
    pub fn duty_samples(&self) -> Vec<Sample> {
        let sample = |(duty, record): (&Duty, &Record)| {
            let at = record.succeeded?.duration_since(SystemTime::UNIX_EPOCH).ok()?;
            let label = format!("duty=\"{}\"", duty.name);
            Some(Sample::labelled("okno_duty_last_success_timestamp_seconds", label, at.as_secs() as f64))
        };
        self.duties.lock().iter().filter_map(sample).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_alarm_names_the_duties_that_keep_failing_or_are_paused() {
        let (alarms, start) = (Alarms::default(), Instant::now());
        let after = |name, second, outcome| {
            alarms.report_at(Duty::new(name), outcome, start + Duration::from_secs(second));
            alarms.list().pop().map(|active| active.alarm.reason).unwrap_or_default()
        };
        let failed = || Outcome::Failed("no space".into());
        assert_eq!(after("mail", 0, failed()), "");
        assert_eq!(after("mail", 40, Outcome::Done), "");
        assert_eq!(after("mail", 9_000, failed()), "", "one failure is no alarm, however long the pause was");
        assert!(after("mail", 9_045, failed()).starts_with("mail: no space (last success: 20"));
        assert!(after("terms", 9_046, Outcome::Paused("wait".into())).ends_with("Z); terms: wait"));
        assert_eq!(after("mail", 9_047, Outcome::Idle), "terms: wait");
        assert_eq!(after("terms", 9_048, Outcome::Done), "");
        assert_eq!(alarms.duty_samples().len(), 2);
    }

    #[test]
    fn a_duty_that_falls_silent_is_named_until_it_goes_on() {
        let (alarms, duty) = (Alarms::default(), Duty::quick("mail"));
        let after = |seconds| {
            (0..seconds).for_each(|_| alarms.count_down(WATCH_EVERY));
            alarms.list().pop().map(|active| active.alarm.reason).unwrap_or_default()
        };
        alarms.progress(duty);
        assert_eq!(after(45), "");
        assert_eq!(
            after(1),
            "mail: it hangs, with no progress for 45 s (last success: none since the start)"
        );
        alarms.rest(duty, Duration::from_secs(100));
        assert_eq!(after(145), "");
        assert_ne!(after(1), "");
        alarms.report(duty, Outcome::Idle);
        assert_eq!(after(45), "");
        alarms.report(duty, Outcome::Paused("wait".into()));
        alarms.retire(duty);
        assert_eq!(after(1_000), "mail: wait");
    }
}
