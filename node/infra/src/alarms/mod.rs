//! Alarms: conditions that an operator must see for as long as they last. An alarm clears itself when its
//! cause is gone, and is never acknowledged by hand.
//!
//! [`kinds`] lists the kinds of alarm and who is notified of each. An alarm is reported in `/metrics` and to
//! the other members. Some kinds are also sent to every attached workstation.

mod duties;
pub mod kinds;

pub use duties::{Duty, Outcome};
pub use kinds::{KINDS, Kind, Severity};

use parking_lot::Mutex;
use std::{borrow::Cow, collections::BTreeMap, time::SystemTime};

/// The maximum length of an alarm's texts. Longer ones are truncated, because every gossip message carries
/// the alarms.
const REASON_CHARS_MAX: usize = 500;
/// The maximum number of active alarms. [`KINDS`] has fewer rows, so this only limits kinds that are not in
/// that table.
const ACTIVE_MAX: usize = 128;
/// The maximum number of offices, channels or other items that one alarm lists.
const LISTED_MAX: usize = 10;

/// A condition that needs an operator's attention.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Alarm {
    /// A stable upper-case name, such as `DISK_FULL`. At most one alarm of each kind is active at a time.
    pub kind: Cow<'static, str>,
    pub severity: Severity,
    /// The description for engineers, including measured values.
    pub reason: String,
    /// The Russian description for clerks and operators.
    pub text_ru: String,
}

impl Alarm {
    /// Creates an alarm with the severity and Russian text that [`KINDS`] defines for `kind`. An unknown kind
    /// becomes a warning with `reason` as its text.
    pub fn new(kind: impl Into<Cow<'static, str>>, reason: impl Into<String>) -> Self {
        let (kind, reason) = (kind.into(), reason.into());
        let (severity, text_ru) = match kinds::find(&kind) {
            Some(known) => (known.severity, known.text_ru.to_owned()),
            None => (Severity::Warning, reason.clone()),
        };
        Self { kind, severity, reason, text_ru }
    }

    /// Replaces the alarm's Russian text.
    #[must_use]
    pub fn with_text_ru(mut self, text: impl Into<String>) -> Self {
        self.text_ru = text.into();
        self
    }
}

impl<K: Into<Cow<'static, str>>, R: Into<String>> From<(K, R)> for Alarm {
    fn from((kind, reason): (K, R)) -> Self {
        Self::new(kind, reason)
    }
}

/// An active alarm and the time at which it was raised.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ActiveAlarm {
    pub alarm: Alarm,
    pub since: SystemTime,
}

/// The active alarms of this node. Invariants: there is at most one per kind, and at most [`ACTIVE_MAX`] in
/// total. `since` is when the kind was raised, even if its reason has changed since.
#[derive(Debug, Default)]
pub struct Alarms {
    active: Mutex<BTreeMap<Cow<'static, str>, ActiveAlarm>>,
    /// The kinds that are never raised, because the operator has accepted their conditions.
    accepted: Vec<String>,
    duties: Mutex<duties::Records>,
}

impl Alarms {
    pub fn accepting(accepted: Vec<String>) -> Self {
        Self { accepted, ..Self::default() }
    }

    /// Raises an alarm. If one of the same kind is already active, updates it and retains its start time.
    pub fn raise(&self, alarm: impl Into<Alarm>) {
        let mut alarm: Alarm = alarm.into();
        if self.accepted.iter().any(|kind| *kind == alarm.kind) {
            return;
        }
        truncate(&mut alarm.reason);
        truncate(&mut alarm.text_ru);
        let mut active = self.active.lock();
        if let Some(before) = active.get_mut(&alarm.kind) {
            before.alarm = alarm;
            return;
        }
        tracing::warn!(alarm = %alarm.kind, severity = alarm.severity.name(), reason = alarm.reason, "alarm");
        if active.len() < ACTIVE_MAX {
            active.insert(alarm.kind.clone(), ActiveAlarm { alarm, since: SystemTime::now() });
        }
    }

    /// Clears the alarm of this kind, if it is active.
    pub fn clear(&self, kind: &str) {
        if self.active.lock().remove(kind).is_some() {
            tracing::info!(alarm = kind, "alarm over");
        }
    }

    /// Raises the alarm if `reason` is given, and clears it otherwise.
    pub fn set(&self, kind: &'static str, reason: Option<String>) {
        match reason {
            Some(reason) => self.raise((kind, reason)),
            None => self.clear(kind),
        }
    }

    pub fn is_active(&self, kind: &str) -> bool {
        self.active.lock().contains_key(kind)
    }

    /// Returns the reason of the alarm of this kind, if it is active.
    pub fn reason(&self, kind: &str) -> Option<String> {
        self.active.lock().get(kind).map(|active| active.alarm.reason.clone())
    }

    /// Returns the active alarms, sorted by kind.
    pub fn list(&self) -> Vec<ActiveAlarm> {
        self.active.lock().values().cloned().collect()
    }
}

/// Formats a reason that lists the first of `items` after `what`. Returns `None` if there are none.
pub fn listing(what: &str, items: impl IntoIterator<Item = String>) -> Option<String> {
    let items: Vec<_> = items.into_iter().collect();
    let (listed, others) = items.split_at(items.len().min(LISTED_MAX));
    let more = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
    (!listed.is_empty()).then(|| format!("{what}: {}{more}", listed.join(", ")))
}

fn truncate(text: &mut String) {
    if let Some((offset, _)) = text.char_indices().nth(REASON_CHARS_MAX) {
        text.truncate(offset);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_alarm_per_kind_stays_active_with_its_start_time() {
        let alarms = Alarms::default();
        alarms.raise((kinds::DISK_FULL, "3 % free"));
        let first = alarms.list();
        alarms.raise((kinds::DISK_FULL, "2 % free"));
        alarms.raise(Alarm::new("MADE_UP", "x".repeat(2_000)).with_text_ru("ы".repeat(2_000)));
        let now = alarms.list();
        assert_eq!(now.len(), 2);
        assert_eq!((now[0].alarm.reason.as_str(), now[0].since), ("2 % free", first[0].since));
        assert_eq!(now[0].alarm.severity, Severity::Alarm);
        assert_eq!(now[1].alarm.reason.chars().count(), REASON_CHARS_MAX);
        assert_eq!(now[1].alarm.text_ru.chars().count(), REASON_CHARS_MAX);
        alarms.set(kinds::DISK_FULL, None);
        alarms.clear("MADE_UP");
        assert!(alarms.list().is_empty());
    }

    #[test]
    fn an_accepted_kind_is_not_raised() {
        let alarms = Alarms::accepting(vec![kinds::BACKUP_ABSENT.into()]);
        alarms.raise((kinds::BACKUP_ABSENT, "x"));
        alarms.raise((kinds::DISK_LOW, "x"));
        assert!(!alarms.is_active(kinds::BACKUP_ABSENT) && alarms.is_active(kinds::DISK_LOW));
    }

    #[test]
    fn unknown_alarm_kinds_are_bounded() {
        let alarms = Alarms::default();
        for n in 0..ACTIVE_MAX * 2 {
            alarms.raise((format!("KIND_{n}"), "x"));
        }
        assert_eq!(alarms.list().len(), ACTIVE_MAX);
    }
}
