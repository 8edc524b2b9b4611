//! Supervises background duties. A duty reports the outcome of each attempt. An alarm is active while one keeps failing or is
//! paused, and names it with its cause and its last success.

use super::{Alarms, kinds};
use crate::metrics::Sample;
use std::{
    collections::BTreeMap,
    time::{Duration, Instant, SystemTime},
};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Duty {
    pub name: &'static str,
    pub alarm: &'static str,
    /// The alarm needs failures this far apart without a success between them, because one failure may be an election.
    pub patience: Duration,
}

impl Duty {
    pub const fn new(name: &'static str) -> Self {
        Self { name, alarm: kinds::DUTY_FAILS, patience: Duration::from_secs(45) }
    }
}

pub enum Outcome {
    Done,
    /// The duty is not this node's now, as when another node leads.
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
    /// The duty's part of its alarm's reason.
    problem: Option<String>,
}

pub(super) type Records = BTreeMap<Duty, Record>;

impl Alarms {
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
                (now - since >= duty.patience).then(|| {
                    let last = record.succeeded.map(|at| humantime::format_rfc3339_seconds(at).to_string());
                    format!(
                        "{name}: {reason} (last success: {})",
                        last.as_deref().unwrap_or("none since the start")
                    )
                })
            }
        };
        if record.problem != problem {
            record.problem = problem;
            let sharing = duties.iter().filter(|(other, _)| other.alarm == duty.alarm);
            let problems = Vec::from_iter(sharing.filter_map(|(_, record)| record.problem.as_deref()));
            self.set(duty.alarm, (!problems.is_empty()).then(|| problems.join("; ")));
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
}
