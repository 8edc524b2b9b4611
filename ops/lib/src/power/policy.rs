//! The power policy: a pure state machine that takes UPS readings and the time, and produces alarms and the
//! decision to shut down. It reads no clock and does no I/O.
//!
//! Each UPS feeds some of the host's power supply units, and the host needs a minimum number of them. The
//! host *runs on battery* when the UPSs on mains feed fewer than that. It *must shut down* when the UPSs that
//! can still be relied on (see `Critical`) feed fewer than that.
//!
//! Invariants:
//!
//! - Alarms are a function of the state, and only their start and end are reported, so a flapping UPS causes
//!   one notice.
//! - The time on battery counts from the first mains failure until mains has been back continuously for
//!   [`PowerSection::steady`].
//! - The decision to shut down is made once and never reversed.

use super::{
    reading::{PollError, PollOutcome, PowerSource, Reading, ReadingWarning, Weakness},
    settings::PowerSection,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    time::Duration,
};

/// How long a [`ReadingWarning`] or [`Weakness`] stays active after it was last seen, so that an intermittent
/// one causes a single alarm.
const WARNING_HOLD_MS: u64 = 60_000;
/// The number of times that mains must return and fail again, within one period on battery, to count as
/// flapping.
const FLAPS: u32 = 3;
/// How long a UPS must report that it is off before it counts as feeding nothing. Some report this for a few
/// seconds before calibrating (compare `OFFDURATION` in `upsmon`).
const OFF_COUNTS_MS: u64 = 30_000;

fn ms(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// A message in Russian for office staff, and in English for engineers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AlarmText {
    pub russian: String,
    pub english: String,
}

impl AlarmText {
    fn new(russian: impl Into<String>, english: impl Into<String>) -> Self {
        Self { russian: russian.into(), english: english.into() }
    }
}

/// The kinds of power alarm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum PowerAlarm {
    /// This host is running on battery.
    OnBattery,
    /// The node has decided to shut down.
    PowerFailing,
    /// One of several UPSs is running on battery.
    UpsOnBattery,
    UpsLost,
    UpsUnreliable,
    /// The UPS could not take over from mains now, or not for long.
    UpsBatteryWeak,
}

impl PowerAlarm {
    pub fn name(self) -> &'static str {
        match self {
            Self::OnBattery => "ON_BATTERY",
            Self::PowerFailing => "BATTERY_LOW",
            Self::UpsOnBattery => "UPS_ON_BATTERY",
            Self::UpsLost => "UPS_UNREACHABLE",
            Self::UpsUnreliable => "UPS_UNRELIABLE",
            Self::UpsBatteryWeak => "UPS_BATTERY_WEAK",
        }
    }
}

/// A power alarm, which stays active until it is cleared.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Condition {
    pub kind: PowerAlarm,
    /// The name of the UPS, if the alarm concerns a specific one.
    pub ups: Option<String>,
    pub text: AlarmText,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    Raise(Condition),
    /// Clears an alarm. The condition's text announces that it has ended.
    Clear(Condition),
    /// Shuts the node down, irreversibly: it refuses new work, finishes work in progress, and exits.
    Leave(AlarmText),
}

/// The current values of the power metrics.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Figures {
    pub sources: usize,
    pub on_battery: bool,
    pub on_battery_ms: u64,
    pub failing: bool,
    pub sources_on_battery: usize,
    pub sources_lost: usize,
    /// The lowest battery charge among the UPSs that report one.
    pub charge_min: Option<u8>,
    pub runtime_min_s: Option<u32>,
}

/// The reason why a UPS can no longer be relied on to power the host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Critical {
    Forced,
    Low,
    Runtime(u32),
    Charge(u8),
    TooLong,
    LostOnBattery,
}

/// The policy's state for one UPS.
#[derive(Debug, Default)]
struct State {
    /// Time of the last reading.
    last_reading_ms: Option<u64>,
    /// The reason why polling has failed since the last reading, if it has.
    poll_error: Option<PollError>,
    /// The time since which polls have succeeded without interruption. It determines when the "unreachable"
    /// alarm clears.
    reachable_since_ms: Option<u64>,
    lost: bool,
    last: Option<Reading>,
    /// The power source that the UPS last reported.
    supply: Option<PowerSource>,
    battery: Option<Battery>,
    low: Option<(u64, Critical)>,
    off_since_ms: Option<u64>,
    warnings: BTreeMap<ReadingWarning, u64>,
    /// The reason why the UPS could not take over from mains, and when it was last seen.
    weak: Option<(Weakness, u64)>,
}

#[derive(Debug)]
struct Battery {
    since_ms: u64,
    /// The time at which mains returned, while it has not yet been stable for long enough.
    back_ms: Option<u64>,
    flaps: u32,
}

pub struct PowerPolicy {
    /// This node's id, for alarm texts.
    node: u64,
    rules: PowerSection,
    began_ms: u64,
    states: Vec<State>,
    active: BTreeMap<(PowerAlarm, Option<usize>), AlarmText>,
    on_battery_since: Option<u64>,
    shutdown_reason: Option<AlarmText>,
}

impl PowerPolicy {
    pub fn new(node: u64, rules: PowerSection, now_ms: u64) -> Self {
        let states = rules.ups.iter().map(|_| State::default()).collect();
        Self {
            node,
            rules,
            began_ms: now_ms,
            states,
            active: BTreeMap::new(),
            on_battery_since: None,
            shutdown_reason: None,
        }
    }

    /// Processes the outcome of polling the UPS at index `index`, and returns the resulting actions.
    pub fn on_poll(&mut self, index: usize, on_poll: PollOutcome, now_ms: u64) -> Vec<Action> {
        let rules = &self.rules;
        if let Some(state) = self.states.get_mut(index) {
            match on_poll {
                PollOutcome::Reading(reading) => state.take(reading, rules, now_ms),
                PollOutcome::PollError(poll_error) => {
                    state.poll_error = Some(poll_error);
                    state.reachable_since_ms = None;
                }
            }
        }
        self.tick(now_ms)
    }

    /// Advances the time to `now_ms`, and returns the resulting actions.
    pub fn tick(&mut self, now_ms: u64) -> Vec<Action> {
        for state in &mut self.states {
            state.age(&self.rules, self.began_ms, now_ms);
        }
        let on_battery = self.lacks(|state| state.battery.is_some(), now_ms);
        match (on_battery, self.on_battery_since) {
            (true, None) => {
                let began = self.states.iter().filter_map(|s| s.battery.as_ref()).map(|b| b.since_ms).max();
                self.on_battery_since = Some(began.unwrap_or(now_ms));
            }
            (false, Some(_)) => self.on_battery_since = None,
            _ => {}
        }
        let mut actions = Vec::new();
        let critical = |state: &State| state.critical(&self.rules, self.began_ms, now_ms).is_some();
        if self.shutdown_reason.is_none() && self.lacks(critical, now_ms) {
            let text = self.describe_shutdown(now_ms);
            self.shutdown_reason = Some(text.clone());
            actions.push(Action::Leave(text));
        }
        // Put the alarms first, so that the reason is reported before the node shuts down.
        let mut alarm_actions = self.diff_alarms();
        alarm_actions.append(&mut actions);
        alarm_actions
    }

    /// Returns the reason why the node must not open its data yet, or `None` if it may start. `left_before`
    /// is true if the node shut down for lack of power and the host has not rebooted since; mains must then
    /// be confirmed first.
    pub fn start_blocked(&self, left_before: bool, now_ms: u64) -> Option<AlarmText> {
        let rules = &self.rules;
        let good = |state: &State| {
            let last = state.last.as_ref();
            if last.is_some_and(|last| last.forced) {
                return false;
            }
            if left_before {
                let silent = state.silent(rules, self.began_ms, now_ms);
                return state.supply == Some(PowerSource::Mains) && state.battery.is_none() && !silent;
            }
            !(state.supply == Some(PowerSource::Battery) && state.low.is_some())
        };
        if self.units_fed(good) >= rules.needs {
            return None;
        }
        let (mut russian, mut english) =
            ("ожидание питания от сети".to_owned(), "waiting for mains".to_owned());
        for (source, state) in rules.ups.iter().zip(&self.states).filter(|(_, state)| !good(state)) {
            let status_text = state.status_text();
            let _ = write!(russian, "; {}: {status_text}", source.name);
            let _ = write!(english, "; {}: {status_text}", source.name);
        }
        Some(AlarmText { russian, english })
    }

    /// Returns true once every UPS has been polled at least once.
    pub fn all_polled(&self) -> bool {
        self.states.iter().all(|state| state.last.is_some() || state.poll_error.is_some())
    }

    pub fn on_battery(&self) -> bool {
        self.on_battery_since.is_some()
    }

    pub fn metrics(&self, now_ms: u64) -> Figures {
        let last = || self.states.iter().filter_map(|state| state.last.as_ref());
        Figures {
            sources: self.states.len(),
            on_battery: self.on_battery(),
            on_battery_ms: self.on_battery_since.map_or(0, |since| now_ms.saturating_sub(since)),
            failing: self.shutdown_reason.is_some(),
            sources_on_battery: self.states.iter().filter(|state| state.battery.is_some()).count(),
            sources_lost: self.states.iter().filter(|state| state.lost).count(),
            charge_min: last().filter_map(|reading| reading.charge).min(),
            runtime_min_s: last().filter_map(|reading| reading.runtime_s).min(),
        }
    }

    /// Returns the total power units fed by the UPSs for which `holds` is true.
    fn units_fed(&self, holds: impl Fn(&State) -> bool) -> u32 {
        let held = self.rules.ups.iter().zip(&self.states).filter(|(_, state)| holds(state));
        held.map(|(source, _)| source.supplies).fold(0, u32::saturating_add)
    }

    /// Returns true if some UPS `fails` and the others feed fewer power units than the host needs. A UPS that
    /// is merely off is not enough: the host is running, so it has power from elsewhere.
    fn lacks(&self, fails: impl Fn(&State) -> bool, now_ms: u64) -> bool {
        let gives = |state: &State| !fails(state) && !state.feeds_nothing(now_ms);
        self.states.iter().any(&fails) && self.units_fed(gives) < self.rules.needs
    }

    fn describe_shutdown(&self, now_ms: u64) -> AlarmText {
        let (mut russian, mut english) = (String::new(), String::new());
        for (source, state) in self.rules.ups.iter().zip(&self.states) {
            let Some(why) = state.critical(&self.rules, self.began_ms, now_ms) else { continue };
            let (of_it, of_it_english) = self.critical_text(why, state);
            let parted = if russian.is_empty() { "" } else { "; " };
            let _ = write!(russian, "{parted}{}: {of_it}", source.name);
            let _ = write!(english, "{parted}{}: {of_it_english}", source.name);
        }
        AlarmText { russian, english }
    }

    fn critical_text(&self, why: Critical, state: &State) -> (String, String) {
        match why {
            Critical::Forced => {
                ("объявлено принудительное отключение".into(), "forced shutdown is announced".into())
            }
            Critical::Low => ("батарея разряжена".into(), "the battery is low".into()),
            Critical::Runtime(left) => {
                (format!("батареи хватит на {left} с"), format!("the battery lasts for {left} s"))
            }
            Critical::Charge(left) => {
                (format!("заряд батареи {left} %"), format!("the battery's charge is {left} %"))
            }
            Critical::TooLong => {
                let seconds = self.rules.battery_max.as_secs();
                (format!("от батареи уже {seconds} с"), format!("on battery for {seconds} s"))
            }
            Critical::LostOnBattery => {
                let status_text = state.status_text();
                (
                    format!("нет связи при работе от батареи ({status_text})"),
                    format!("communication lost while on battery ({status_text})"),
                )
            }
        }
    }

    /// Compares the alarms that should be active with those that are, and returns the actions that raise or
    /// clear them.
    fn diff_alarms(&mut self) -> Vec<Action> {
        let now = self.conditions();
        let mut actions = Vec::new();
        let over: Vec<_> = self.active.keys().filter(|key| !now.contains_key(*key)).copied().collect();
        for key in over {
            self.active.remove(&key);
            let (kind, index) = key;
            actions.push(Action::Clear(self.condition(kind, index, self.cleared_text(kind, index))));
        }
        for (key, text) in now {
            if let std::collections::btree_map::Entry::Vacant(free) = self.active.entry(key) {
                free.insert(text.clone());
                actions.push(Action::Raise(self.condition(key.0, key.1, text)));
            }
        }
        actions
    }

    fn condition(&self, kind: PowerAlarm, index: Option<usize>, text: AlarmText) -> Condition {
        Condition { kind, ups: index.map(|index| self.rules.ups[index].name.clone()), text }
    }

    fn conditions(&self) -> BTreeMap<(PowerAlarm, Option<usize>), AlarmText> {
        let mut found = BTreeMap::new();
        let node = self.node;
        if self.on_battery() {
            let seconds = self.rules.battery_max.as_secs();
            let (left_ru, left) = if seconds < 120 {
                (format!("{seconds} с"), format!("{seconds} s"))
            } else {
                (format!("{} мин", seconds / 60), format!("{} min", seconds / 60))
            };
            found.insert(
                (PowerAlarm::OnBattery, None),
                AlarmText::new(
                    format!("Сервер {node} работает от батареи: сети нет. Завершайте начатое; не позже чем через {left_ru} он остановится"),
                    format!("node {node} runs on battery: mains is lost; it stops after at most {left}"),
                ),
            );
        }
        if let Some(why) = &self.shutdown_reason {
            found.insert(
                (PowerAlarm::PowerFailing, None),
                AlarmText::new(
                    format!("Сервер {node} останавливается: питание заканчивается ({})", why.russian),
                    format!("node {node} leaves: its power is failing ({})", why.english),
                ),
            );
        }
        let several = self.states.len() > 1;
        for (index, (source, state)) in self.rules.ups.iter().zip(&self.states).enumerate() {
            let name = &source.name;
            let mut activate = |kind, russian: String, english: String| {
                found.insert((kind, Some(index)), AlarmText { russian, english });
            };
            if several && state.battery.is_some() {
                activate(
                    PowerAlarm::UpsOnBattery,
                    format!("Сервер {node}: источник {name} работает от батареи"),
                    format!("node {node}: {name} runs on battery"),
                );
            }
            if state.lost {
                let status_text = state.status_text();
                activate(
                    PowerAlarm::UpsLost,
                    format!("Сервер {node}: нет связи с источником питания {name} ({status_text})"),
                    format!("node {node}: {name} is not heard ({status_text})"),
                );
            }
            if !state.warnings.is_empty() {
                let join = |text: fn(ReadingWarning) -> &'static str| {
                    state.warnings.keys().map(|warning| text(*warning)).collect::<Vec<_>>().join("; ")
                };
                activate(
                    PowerAlarm::UpsUnreliable,
                    format!(
                        "Сервер {node}: источнику питания {name} нельзя верить: {}",
                        join(ReadingWarning::russian)
                    ),
                    format!("node {node}: {name} cannot be believed: {}", join(ReadingWarning::english)),
                );
            }
            if let Some((weakness, _)) = state.weak {
                activate(
                    PowerAlarm::UpsBatteryWeak,
                    format!("Сервер {node}: {}", weakness.russian(name)),
                    format!("node {node}: {}", weakness.english(name)),
                );
            }
        }
        found
    }

    fn cleared_text(&self, kind: PowerAlarm, index: Option<usize>) -> AlarmText {
        let node = self.node;
        let name = index.map_or("", |index| self.rules.ups[index].name.as_str());
        match kind {
            PowerAlarm::OnBattery => AlarmText::new(
                format!("Сервер {node} снова питается от сети"),
                format!("node {node} is on mains again"),
            ),
            // This alarm never clears, because the node shuts down.
            PowerAlarm::PowerFailing => AlarmText::new("", ""),
            PowerAlarm::UpsOnBattery => AlarmText::new(
                format!("Сервер {node}: источник {name} снова питается от сети"),
                format!("node {node}: {name} is on mains again"),
            ),
            PowerAlarm::UpsLost => AlarmText::new(
                format!("Сервер {node}: связь с источником питания {name} восстановлена"),
                format!("node {node}: {name} is heard again"),
            ),
            PowerAlarm::UpsUnreliable => AlarmText::new(
                format!("Сервер {node}: источник питания {name} снова сообщает правдоподобное"),
                format!("node {node}: what {name} says is plausible again"),
            ),
            PowerAlarm::UpsBatteryWeak => AlarmText::new(
                format!("Сервер {node}: источник {name} снова готов к отключению сети"),
                format!("node {node}: {name} can stand in for mains again"),
            ),
        }
    }
}

impl State {
    fn take(&mut self, reading: Reading, rules: &PowerSection, now_ms: u64) {
        for warning in &reading.warnings {
            self.warnings.insert(*warning, now_ms);
        }
        if !reading.has_status {
            self.poll_error = Some(PollError::Malformed("neither mains nor battery".into()));
            self.reachable_since_ms = None;
            self.last = Some(reading);
            return;
        }
        self.last_reading_ms = Some(now_ms);
        self.poll_error = None;
        self.reachable_since_ms.get_or_insert(now_ms);
        let off = reading.weak == Some(Weakness::Off);
        self.off_since_ms = off.then(|| self.off_since_ms.unwrap_or(now_ms));
        if let Some(weakness) = reading.weak.filter(|_| !off || self.feeds_nothing(now_ms)) {
            self.weak = Some((weakness, now_ms));
        }
        self.supply = reading.supply.or(self.supply);
        match self.supply {
            Some(PowerSource::Battery) => {
                let battery =
                    self.battery.get_or_insert(Battery { since_ms: now_ms, back_ms: None, flaps: 0 });
                if battery.back_ms.take().is_some() {
                    battery.flaps += 1;
                    if battery.flaps >= FLAPS {
                        self.warnings.insert(ReadingWarning::Flapping, now_ms);
                    }
                }
                let why = if reading.low {
                    Some(Critical::Low)
                } else if let Some(left) =
                    reading.runtime_s.filter(|left| u64::from(*left) <= rules.runtime_min.as_secs())
                {
                    Some(Critical::Runtime(left))
                } else {
                    reading.charge.filter(|left| *left <= rules.charge_min).map(Critical::Charge)
                };
                self.low = why.map(|why| (self.low.map_or(now_ms, |(since, _)| since), why));
            }
            Some(PowerSource::Mains) => {
                if let Some(battery) = &mut self.battery {
                    battery.back_ms.get_or_insert(now_ms);
                }
                self.low = None;
            }
            None => {}
        }
        self.last = Some(reading);
    }

    fn age(&mut self, rules: &PowerSection, began_ms: u64, now_ms: u64) {
        if self.silent(rules, began_ms, now_ms) {
            self.lost = true;
        } else if self.reachable_since_ms.is_some_and(|at| now_ms.saturating_sub(at) >= ms(rules.steady)) {
            self.lost = false;
        }
        let last_reading_ms = self.last_reading_ms.unwrap_or(0);
        let back_for_good = |battery: &Battery| {
            // Only time covered by readings counts towards stable mains.
            battery.back_ms.is_some_and(|back| last_reading_ms.saturating_sub(back) >= ms(rules.steady))
        };
        if self.battery.as_ref().is_some_and(back_for_good) {
            self.battery = None;
        }
        self.warnings.retain(|_, seen| now_ms.saturating_sub(*seen) < WARNING_HOLD_MS);
        if self.weak.is_some_and(|(_, seen)| now_ms.saturating_sub(seen) >= WARNING_HOLD_MS) {
            self.weak = None;
        }
    }

    fn feeds_nothing(&self, now_ms: u64) -> bool {
        self.off_since_ms.is_some_and(|since| now_ms.saturating_sub(since) >= OFF_COUNTS_MS)
    }

    fn silent(&self, rules: &PowerSection, began_ms: u64, now_ms: u64) -> bool {
        now_ms.saturating_sub(self.last_reading_ms.unwrap_or(began_ms)) >= ms(rules.lost_after)
    }

    fn critical(&self, rules: &PowerSection, began_ms: u64, now_ms: u64) -> Option<Critical> {
        if self.last.as_ref().is_some_and(|last| last.forced) {
            return Some(Critical::Forced);
        }
        let calibrates = self.last.as_ref().is_some_and(|last| last.weak == Some(Weakness::Calibration));
        if calibrates && self.silent(rules, began_ms, now_ms) {
            return Some(Critical::LostOnBattery);
        }
        let battery = self.battery.as_ref()?;
        if battery.back_ms.is_some() {
            return None;
        }
        if let Some((since, why)) = self.low
            && now_ms.saturating_sub(since) >= ms(rules.confirm)
        {
            return Some(why);
        }
        if self.silent(rules, began_ms, now_ms) {
            return Some(Critical::LostOnBattery);
        }
        (now_ms.saturating_sub(battery.since_ms) >= ms(rules.battery_max)).then_some(Critical::TooLong)
    }

    /// Describes the UPS's last reading or poll error, for use in messages.
    fn status_text(&self) -> String {
        if let Some(poll_error) = &self.poll_error {
            return poll_error.to_string();
        }
        let Some(last) = &self.last else { return "not heard yet".into() };
        let mut text: BTreeSet<&str> = BTreeSet::new();
        text.insert(match last.supply {
            Some(PowerSource::Mains) => "mains",
            Some(PowerSource::Battery) => "on battery",
            None => "neither mains nor battery",
        });
        if last.low {
            text.insert("low");
        }
        if last.forced {
            text.insert("forced shutdown");
        }
        text.into_iter().collect::<Vec<_>>().join(", ")
    }
}
