//! The settings of an office's queue: service groups and ticket prefixes, priority and fairness, booking,
//! hours, breaks and timeouts.
//!
//! An office without its own settings uses [`QueueSettings::default`], where the reasons for the defaults are
//! given.

use super::types::{PER_OFFICE_MAX, SpecialDay};
use crate::{
    entity::Refusal,
    limits::SYSTEM_MAX,
    purpose::Purpose,
    refusal::{FIELD_INVALID, refuse},
    since::Since,
    time::MINUTE_MS,
    validators::{expect_code, expect_len, expect_one_letter},
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, ops::RangeInclusive};

/// The maximum number of services with their own slot length, and of services in one group.
pub const SERVICES_MAX: usize = 500;
/// The maximum number of external queue systems per office. The constant below limits the connectors of each.
pub const EXTERNAL_SYSTEMS_MAX: usize = 8;
pub const EXTERNAL_CONNECTORS_MAX: usize = 8;
/// The maximum number of an office's extra closed days, and of its special days.
pub const CLOSED_DAYS_MAX: usize = 64;
/// The maximum number of planned breaks per office.
const BREAKS_MAX: usize = 600;
/// The number of minutes in a day.
const DAY_MINUTES: u16 = 24 * 60;
/// The permitted range of `fairness_minutes`. The ranges of the other numeric settings follow.
const FAIRNESS_MINUTES: RangeInclusive<u16> = 0..=240;
const NORM_MINUTES: RangeInclusive<u16> = 1..=240;
const CALLS: RangeInclusive<u8> = 1..=10;
const PUT_OFF_MINUTES: RangeInclusive<u16> = 1..=240;
const PUT_OFFS: RangeInclusive<u8> = 0..=20;
const GRACE_SECONDS: RangeInclusive<u32> = 0..=3_600;
const BREAK_MINUTES: RangeInclusive<u16> = 1..=480;
const CLOSE_AFTER_MINUTES: RangeInclusive<u16> = 0..=480;
const KIOSK_PAUSE_SECONDS: RangeInclusive<u16> = 0..=60;
const STEP_MINUTES: RangeInclusive<u16> = 1..=480;
const HORIZON_DAYS: RangeInclusive<u16> = 1..=365;
const EARLY_MINUTES: RangeInclusive<u16> = 0..=480;
const LATE_MINUTES: RangeInclusive<u16> = 0..=240;
const WALK_IN_PERCENT: RangeInclusive<u8> = 0..=90;
const WEIGHT: RangeInclusive<u8> = 1..=100;

/// A group of services whose tickets share a prefix and wait in the same queue.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ServiceGroup {
    pub letter: String,
    pub name: String,
    /// The codes of the group's services. Services in no group use the catalogue's prefix.
    pub services: Vec<String>,
}

/// A category of citizens whose tickets get a head start in the queue (R-Q12).
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct PriorityCategory {
    pub code: String,
    /// The head start as a percentage of the fairness bound, 1 to 100.
    pub weight: u8,
}

/// When an office is open on a weekday.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct DayHours {
    /// The weekday, from 1 (Monday) to 7 (Sunday).
    pub weekday: u8,
    /// The opening time, in minutes from local midnight.
    pub opens_minute: u16,
    pub closes_minute: u16,
}

/// The booking slot length of one service.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ServiceSlots {
    pub service: String,
    pub step_minutes: u16,
}

/// An external queue system that may act in the office's queue (R-Q13).
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ExternalSystem {
    pub system: String,
    /// The ids of the connectors that may act for the system.
    pub connectors: Vec<String>,
}

/// A break that a window takes at the same time every day.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct PlannedBreak {
    /// The window's number. If it is empty, all windows take the break.
    pub window: String,
    /// The start, in minutes from local midnight.
    pub from_minute: u16,
    pub until_minute: u16,
}

/// How many visitors a slot holds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Capacity {
    /// If true, a slot holds as many visitors as the windows have room for. Otherwise it holds one for each service.
    pub by_windows: bool,
    /// The share of the windows' time that is kept for visitors without a booking, if `by_windows` is set.
    pub walk_in_percent: u8,
    pub breaks: Vec<PlannedBreak>,
}

impl Default for Capacity {
    fn default() -> Self {
        // An office keeps the rule of earlier releases until it switches.
        Self { by_windows: false, walk_in_percent: 50, breaks: Vec::new() }
    }
}

/// The settings for appointments. A service's slots follow a fixed grid that starts when the office opens.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BookingSettings {
    pub enabled: bool,
    /// The slot length for services not listed in `services`.
    pub step_minutes: u16,
    pub services: Vec<ServiceSlots>,
    /// How far ahead one can book.
    pub horizon_days: u16,
    /// How long before the slot a visitor may check in.
    pub early_minutes: u16,
    /// How long after its start a slot is held for its visitor.
    pub late_minutes: u16,
    /// If true, a visitor who arrives after `late_minutes` gets an ordinary ticket. Otherwise they are
    /// refused.
    pub late_joins_queue: bool,
    /// The head start of a visitor with a booking, expressed like a category's weight. 0 gives none.
    pub weight: u8,
    /// How long before the slot a booking can still be cancelled.
    pub cancel_minutes: u16,
    #[serde(with = "Since::<9>")]
    pub capacity: Capacity,
}

impl Default for BookingSettings {
    fn default() -> Self {
        Self {
            enabled: true,
            // This equals the waiting time norm, and a visit takes about as long.
            step_minutes: 15,
            services: Vec::new(),
            // Horizons longer than two weeks have been seen to increase no-shows.
            horizon_days: 14,
            early_minutes: 30,
            late_minutes: 10,
            // Nobody who has come to the office is sent home.
            late_joins_queue: true,
            // Some regions promise a booked visitor a wait of at most five minutes.
            weight: 100,
            cancel_minutes: 0,
            capacity: Capacity::default(),
        }
    }
}

/// All settings of an office's queue, stored in the directory as `queue-settings:<office>`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueueSettings {
    pub office: String,
    pub groups: Vec<ServiceGroup>,
    /// Priority categories in addition to those in the office's own record, which have weight 100.
    pub categories: Vec<PriorityCategory>,
    /// The fairness bound: regardless of weights, nobody is called before a visitor who arrived this much
    /// earlier (ADR 0013).
    pub fairness_minutes: u16,
    /// The target waiting time that actual waits are measured against.
    pub norm_minutes: u16,
    /// The number of calls required before a visitor may be marked as a no-show.
    pub calls_before_no_show: u8,
    pub put_off_minutes_max: u16,
    /// The maximum number of times one visitor may be deferred.
    pub put_offs_max: u8,
    /// How long a called visitor waits at an unattended window before returning to the head of the queue.
    pub unattended_grace_seconds: u32,
    pub break_minutes_max: u16,
    /// The weekly hours. The office is closed on unlisted weekdays, or always open if the list is empty.
    pub hours: Vec<DayHours>,
    pub closed_days: Vec<Date>,
    /// How long after closing time the day's remaining tickets are closed.
    pub close_after_minutes: u16,
    pub booking: BookingSettings,
    /// If true, free windows are automatically given their next visitor, by workload.
    pub auto_call: bool,
    /// A kiosk that requests the same kind of ticket again within this time is refused. 0 disables the check.
    pub kiosk_pause_seconds: u16,
    /// The external queue systems that may act in this queue. If empty, none may.
    pub outside: Vec<ExternalSystem>,
    /// If true, the office's kiosks accept a rating only with the receipt's code.
    #[serde(with = "Since::<9>")]
    pub rating_needs_code: bool,
}

impl Default for QueueSettings {
    fn default() -> Self {
        Self {
            office: String::new(),
            groups: Vec::new(),
            categories: Vec::new(),
            // Twice the waiting time norm. If waits are within the norm, priority visitors always go first;
            // if they are much longer, nobody is overtaken indefinitely.
            fairness_minutes: 30,
            // Set by Decree 601 and Rules 1376.
            norm_minutes: 15,
            // By default, one unanswered call is enough to mark a no-show. An office that calls each visitor
            // three times would set 3.
            calls_before_no_show: 1,
            put_off_minutes_max: 60,
            put_offs_max: 3,
            unattended_grace_seconds: 60,
            break_minutes_max: 60,
            hours: Vec::new(),
            closed_days: Vec::new(),
            close_after_minutes: 120,
            booking: BookingSettings::default(),
            auto_call: false,
            // Disabled by default, because the request id already distinguishes a kiosk's retry from a second
            // visitor.
            kiosk_pause_seconds: 0,
            // The office must explicitly choose who may call its visitors.
            outside: Vec::new(),
            // A scanner reads only the number from a receipt, and few visitors would type a code.
            rating_needs_code: false,
        }
    }
}

impl QueueSettings {
    /// Returns how many milliseconds earlier a priority ticket is treated as having arrived: `weight` per
    /// cent of `fairness_minutes`.
    pub fn head_start_ms(&self, weight: u8) -> i64 {
        i64::from(self.fairness_minutes) * MINUTE_MS * i64::from(weight.min(100)) / 100
    }

    /// Returns the ticket prefix of a service's group, if the office defines one.
    pub fn prefix(&self, service: &str) -> Option<char> {
        let group = self.groups.iter().find(|group| group.services.iter().any(|known| known == service))?;
        group.letter.chars().next()
    }

    /// Returns true if the connector may report events of this external queue system.
    pub fn may_report(&self, system: &str, connector: &str) -> bool {
        let mut systems = self.outside.iter().filter(|outside| outside.system == system);
        systems.any(|outside| outside.connectors.iter().any(|known| known == connector))
    }

    /// Returns the minutes between two slots of a service.
    pub fn step_minutes(&self, service: &str) -> u16 {
        let own = self.booking.services.iter().find(|slots| slots.service == service);
        own.map_or(self.booking.step_minutes, |slots| slots.step_minutes)
    }
}

/// Validates queue settings. `before` holds the current ones: a group that already has a prefix reserved for
/// a purpose may retain it.
pub(super) fn check(settings: &QueueSettings, before: Option<&QueueSettings>) -> Result<(), Refusal> {
    let at_most = |field: &str, have: usize, max: usize| {
        if have > max {
            Err(refuse(FIELD_INVALID).with(field, format!("at most {max} entries")))
        } else {
            Ok(())
        }
    };
    at_most("settings.groups", settings.groups.len(), PER_OFFICE_MAX)?;
    let mut prefixes = BTreeSet::new();
    let mut services = BTreeSet::new();
    for group in &settings.groups {
        expect_one_letter("settings.groups.letter", &group.letter)?;
        expect_len("settings.groups.name", &group.name, 300)?;
        at_most("settings.groups.services", group.services.len(), SERVICES_MAX)?;
        once("settings.groups.letter", prefixes.insert(&group.letter))?;
        let unchanged = before.is_some_and(|now| now.groups.iter().any(|known| known.letter == group.letter));
        if !unchanged && group.letter.chars().any(Purpose::has_prefix) {
            return Err(refuse(FIELD_INVALID).with("settings.groups.letter", Purpose::OTHER_PREFIXES));
        }
        for service in &group.services {
            expect_code("settings.groups.services", service, 64)?;
            once("settings.groups.services", services.insert(service))?;
        }
    }
    at_most("settings.categories", settings.categories.len(), PER_OFFICE_MAX)?;
    let mut categories = BTreeSet::new();
    for category in &settings.categories {
        if category.code.trim().is_empty() {
            return Err(refuse(FIELD_INVALID).with("settings.categories.code", "not empty"));
        }
        expect_len("settings.categories.code", &category.code, 64)?;
        once("settings.categories.code", categories.insert(&category.code))?;
        within("settings.categories.weight", category.weight, &WEIGHT)?;
    }
    within("settings.fairness_minutes", settings.fairness_minutes, &FAIRNESS_MINUTES)?;
    within("settings.norm_minutes", settings.norm_minutes, &NORM_MINUTES)?;
    within("settings.calls_before_no_show", settings.calls_before_no_show, &CALLS)?;
    within("settings.put_off_minutes_max", settings.put_off_minutes_max, &PUT_OFF_MINUTES)?;
    within("settings.put_offs_max", settings.put_offs_max, &PUT_OFFS)?;
    within("settings.unattended_grace_seconds", settings.unattended_grace_seconds, &GRACE_SECONDS)?;
    within("settings.break_minutes_max", settings.break_minutes_max, &BREAK_MINUTES)?;
    within("settings.close_after_minutes", settings.close_after_minutes, &CLOSE_AFTER_MINUTES)?;
    within("settings.kiosk_pause_seconds", settings.kiosk_pause_seconds, &KIOSK_PAUSE_SECONDS)?;
    at_most("settings.hours", settings.hours.len(), 7)?;
    let mut weekdays = BTreeSet::new();
    for hours in &settings.hours {
        within("settings.hours.weekday", hours.weekday, &(1..=7))?;
        once("settings.hours.weekday", weekdays.insert(hours.weekday))?;
        within_day("settings.hours", hours.opens_minute, hours.closes_minute)?;
    }
    at_most("settings.closed_days", settings.closed_days.len(), CLOSED_DAYS_MAX)?;
    at_most("settings.outside", settings.outside.len(), EXTERNAL_SYSTEMS_MAX)?;
    let mut systems = BTreeSet::new();
    for outside in &settings.outside {
        expect_code("settings.outside.system", &outside.system, SYSTEM_MAX)?;
        once("settings.outside.system", systems.insert(&outside.system))?;
        at_most("settings.outside.connectors", outside.connectors.len(), EXTERNAL_CONNECTORS_MAX)?;
        let mut connectors = BTreeSet::new();
        for connector in &outside.connectors {
            expect_code("settings.outside.connectors", connector, 64)?;
            once("settings.outside.connectors", connectors.insert(connector))?;
        }
    }
    booking(&settings.booking, at_most)
}

/// Drops the past days of a list that is too long.
pub(super) fn with_room<T: Clone>(days: &[T], day: impl Fn(&T) -> Date, now_ms: i64) -> Vec<T> {
    // Any earlier day has ended in every time zone.
    let yesterday = crate::time::local_date(now_ms - crate::time::DAY_MS, 0);
    days.iter().filter(|one| days.len() <= CLOSED_DAYS_MAX || day(one) >= yesterday).cloned().collect()
}

/// Validates special days. A special day that is also a closed day is closed.
pub(super) fn check_special(days: &[SpecialDay]) -> Result<(), Refusal> {
    const FIELD: &str = "settings.special_days";
    if days.len() > CLOSED_DAYS_MAX {
        return Err(refuse(FIELD_INVALID).with(FIELD, format!("at most {CLOSED_DAYS_MAX} entries")));
    }
    let mut known = BTreeSet::new();
    for own in days {
        once(FIELD, known.insert(own.day))?;
        within_day(FIELD, own.opens_minute, own.closes_minute)?;
    }
    Ok(())
}

fn within_day(field: &str, opens_minute: u16, closes_minute: u16) -> Result<(), Refusal> {
    if opens_minute < closes_minute && closes_minute <= DAY_MINUTES {
        Ok(())
    } else {
        Err(refuse(FIELD_INVALID).with(field, "opens before it closes, within the day"))
    }
}

fn booking(
    booking: &BookingSettings,
    at_most: impl Fn(&str, usize, usize) -> Result<(), Refusal>,
) -> Result<(), Refusal> {
    within("settings.booking.step_minutes", booking.step_minutes, &STEP_MINUTES)?;
    at_most("settings.booking.services", booking.services.len(), SERVICES_MAX)?;
    let mut services = BTreeSet::new();
    for slots in &booking.services {
        expect_code("settings.booking.services", &slots.service, 64)?;
        once("settings.booking.services", services.insert(&slots.service))?;
        within("settings.booking.services.step_minutes", slots.step_minutes, &STEP_MINUTES)?;
    }
    within("settings.booking.walk_in_percent", booking.capacity.walk_in_percent, &WALK_IN_PERCENT)?;
    at_most("settings.booking.breaks", booking.capacity.breaks.len(), BREAKS_MAX)?;
    for one in &booking.capacity.breaks {
        expect_len("settings.booking.breaks", &one.window, 16)?;
        within_day("settings.booking.breaks", one.from_minute, one.until_minute)?;
    }
    within("settings.booking.horizon_days", booking.horizon_days, &HORIZON_DAYS)?;
    within("settings.booking.early_minutes", booking.early_minutes, &EARLY_MINUTES)?;
    within("settings.booking.late_minutes", booking.late_minutes, &LATE_MINUTES)?;
    within("settings.booking.weight", booking.weight, &(0..=100))?;
    within("settings.booking.cancel_minutes", booking.cancel_minutes, &(0..=u16::MAX))
}

fn within<T: PartialOrd + std::fmt::Display>(
    field: &str,
    value: T,
    range: &RangeInclusive<T>,
) -> Result<(), Refusal> {
    if range.contains(&value) {
        Ok(())
    } else {
        Err(refuse(FIELD_INVALID).with(field, format!("{} to {}", range.start(), range.end())))
    }
}

fn once(field: &str, new: bool) -> Result<(), Refusal> {
    if new { Ok(()) } else { Err(refuse(FIELD_INVALID).with(field, "each once")) }
}
