//! Converts an office's queue settings between protobuf and domain types. Absent fields get the domain's
//! defaults. The directory refuses values that are out of bounds, and reports the bounds.

use crate::{
    failure::Failure,
    wire::{Converted, date},
};
use jiff::civil::Date;
use okno_domain::{
    directory::{
        BookingSettings, CLOSED_DAYS_MAX, Capacity, Command, DayHours, ExternalSystem, PlannedBreak,
        PriorityCategory, QueueSettings, ServiceGroup, ServiceSlots, SpecialDay, Timetable,
    },
    time::plus_days,
    typed,
};
use okno_proto::v1;

/// The number of days ahead for which opening hours are returned. No holiday lasts longer.
const DAYS_AHEAD: i32 = 31;

/// Converts a number to its field's type. The directory checks the actual bounds.
fn number<T: TryFrom<u32>>(path: &str, value: u32) -> Converted<T> {
    T::try_from(value).map_err(|_| Failure::field(path, "слишком большое число", "expected a smaller number"))
}

fn number_or<T: TryFrom<u32>>(path: &str, value: Option<u32>, default: T) -> Converted<T> {
    value.map_or(Ok(default), |value| number(path, value))
}

/// Builds the command that stores the settings. If they omit `special_days`, the existing special days are
/// retained.
pub fn command(mut settings: Option<v1::QueueSettings>) -> Converted<Command> {
    let special = settings.as_mut().and_then(|settings| settings.special_days.take());
    let settings = Box::new(from(settings)?);
    let Some(special) = special else { return Ok(Command::PutQueueSettings(settings)) };
    let days = special.days.iter().map(|own| {
        Ok(SpecialDay {
            day: date("settings.special_days", &own.day)?,
            opens_minute: number("settings.special_days.opens_minute", own.opens_minute)?,
            closes_minute: number("settings.special_days.closes_minute", own.closes_minute)?,
        })
    });
    Ok(Command::PutTimetable { settings, days: days.collect::<Converted<_>>()? })
}

fn open_day(day: Date, opens_minute: u16, closes_minute: u16) -> v1::OpenDay {
    let (opens_minute, closes_minute) = (u32::from(opens_minute), u32::from(closes_minute));
    v1::OpenDay { day: day.to_string(), opens_minute, closes_minute }
}

/// Returns the upcoming days, starting with `today`, on which the office issues tickets.
pub fn open_days(timetable: &Timetable<'_>, today: Date) -> Vec<v1::OpenDay> {
    let days = (0..DAYS_AHEAD).map(|days| plus_days(today, days));
    days.filter_map(|day| timetable.receiving(day).map(|(opens, closes)| open_day(day, opens, closes)))
        .collect()
}

/// Parses the dates whose opening hours a caller requests.
pub fn days_from(days: &[String]) -> Converted<Vec<Date>> {
    if days.len() > CLOSED_DAYS_MAX {
        return Err(Failure::field("days", "не больше 64 дат", "expected at most 64 dates"));
    }
    days.iter().map(|day| date("days", day)).collect()
}

/// Returns the opening hours of each given day. Both times are zero for a closed day.
pub fn opening_of(timetable: &Timetable<'_>, days: Vec<Date>) -> Vec<v1::OpenDay> {
    let hours = |day| timetable.receiving(day).unwrap_or_default();
    days.into_iter().map(|day| (day, hours(day))).map(|(day, (from, to))| open_day(day, from, to)).collect()
}

fn from(settings: Option<v1::QueueSettings>) -> Converted<QueueSettings> {
    let settings = settings.ok_or_else(|| Failure::field("settings", "обязательное поле", "required"))?;
    let default = QueueSettings::default();
    let groups = settings.groups.into_iter().map(|group| ServiceGroup {
        letter: typed::ticket(&group.letter),
        name: crate::wire::plain_name(group.name),
        services: group.services,
    });
    let categories = settings.categories.into_iter().map(|category| {
        let weight = number("settings.categories.weight", category.weight)?;
        Ok(PriorityCategory { code: category.code, weight })
    });
    let hours = settings.hours.into_iter().map(|hours| {
        Ok(DayHours {
            weekday: number("settings.hours.weekday", hours.weekday)?,
            opens_minute: number("settings.hours.opens_minute", hours.opens_minute)?,
            closes_minute: number("settings.hours.closes_minute", hours.closes_minute)?,
        })
    });
    let closed_days = settings.closed_days.iter().map(|day| date("settings.closed_days", day));
    Ok(QueueSettings {
        office: settings.office,
        groups: groups.collect(),
        categories: categories.collect::<Converted<_>>()?,
        fairness_minutes: number_or(
            "settings.fairness_minutes",
            settings.fairness_minutes,
            default.fairness_minutes,
        )?,
        norm_minutes: number_or("settings.norm_minutes", settings.norm_minutes, default.norm_minutes)?,
        calls_before_no_show: number_or(
            "settings.calls_before_no_show",
            settings.calls_before_no_show,
            default.calls_before_no_show,
        )?,
        put_off_minutes_max: number_or(
            "settings.put_off_minutes_max",
            settings.put_off_minutes_max,
            default.put_off_minutes_max,
        )?,
        put_offs_max: number_or("settings.put_offs_max", settings.put_offs_max, default.put_offs_max)?,
        unattended_grace_seconds: settings
            .unattended_grace_seconds
            .unwrap_or(default.unattended_grace_seconds),
        break_minutes_max: number_or(
            "settings.break_minutes_max",
            settings.break_minutes_max,
            default.break_minutes_max,
        )?,
        hours: hours.collect::<Converted<_>>()?,
        closed_days: closed_days.collect::<Converted<_>>()?,
        close_after_minutes: number_or(
            "settings.close_after_minutes",
            settings.close_after_minutes,
            default.close_after_minutes,
        )?,
        booking: booking_from(settings.booking.unwrap_or_default())?,
        auto_call: settings.auto_call.unwrap_or(default.auto_call),
        kiosk_pause_seconds: number_or(
            "settings.kiosk_pause_seconds",
            settings.kiosk_pause_seconds,
            default.kiosk_pause_seconds,
        )?,
        outside: settings
            .outside
            .into_iter()
            .map(|outside| ExternalSystem { system: outside.system, connectors: outside.connectors })
            .collect(),
        rating_needs_code: settings.rating_needs_code.unwrap_or(default.rating_needs_code),
    })
}

fn booking_from(booking: v1::BookingSettings) -> Converted<BookingSettings> {
    let default = BookingSettings::default();
    let services = booking.services.into_iter().map(|slots| {
        let step_minutes = number("settings.booking.services.step_minutes", slots.step_minutes)?;
        Ok(ServiceSlots { service: slots.service, step_minutes })
    });
    let of = |name: &str, value, default| number_or(&format!("settings.booking.{name}"), value, default);
    Ok(BookingSettings {
        enabled: booking.enabled.unwrap_or(default.enabled),
        step_minutes: of("step_minutes", booking.step_minutes, default.step_minutes)?,
        services: services.collect::<Converted<_>>()?,
        horizon_days: of("horizon_days", booking.horizon_days, default.horizon_days)?,
        early_minutes: of("early_minutes", booking.early_minutes, default.early_minutes)?,
        late_minutes: of("late_minutes", booking.late_minutes, default.late_minutes)?,
        late_joins_queue: booking.late_joins_queue.unwrap_or(default.late_joins_queue),
        weight: number_or("settings.booking.weight", booking.weight, default.weight)?,
        cancel_minutes: of("cancel_minutes", booking.cancel_minutes, default.cancel_minutes)?,
        capacity: Capacity {
            by_windows: booking.by_windows.unwrap_or(default.capacity.by_windows),
            walk_in_percent: number_or(
                "settings.booking.walk_in_percent",
                booking.walk_in_percent,
                default.capacity.walk_in_percent,
            )?,
            breaks: booking.breaks.iter().map(|text| break_from(text)).collect::<Converted<_>>()?,
        },
    })
}

/// Parses a break such as `13:00-14:00`, or `12.00 – 12.45 3` for window 3.
fn break_from(text: &str) -> Converted<PlannedBreak> {
    let minute = |text: &str| {
        let (hour, minute) = text.split_once([':', '.'])?;
        let (hour, minute): (u16, u16) = (hour.parse().ok()?, minute.parse().ok()?);
        (hour <= 24 && minute < 60).then(|| hour * 60 + minute)
    };
    let parsed = text.split_once(['-', '–', '—']).and_then(|(from, rest)| {
        let (until, window) = rest.trim().split_once(char::is_whitespace).unwrap_or((rest.trim(), ""));
        let (from_minute, until_minute) = (minute(from.trim())?, minute(until)?);
        Some(PlannedBreak { window: window.trim().to_owned(), from_minute, until_minute })
    });
    parsed.ok_or_else(|| {
        Failure::field(
            "settings.booking.breaks",
            "нужно время и, если перерыв не у всех, номер окна: 12:00-12:45 3",
            "expected a time and, unless all windows take the break, a window: 12:00-12:45 3",
        )
    })
}

fn break_text(one: &PlannedBreak) -> String {
    let [from, until] =
        [one.from_minute, one.until_minute].map(|minute| format!("{:02}:{:02}", minute / 60, minute % 60));
    format!("{from}-{until} {}", one.window).trim_end().to_owned()
}

/// Fills in the settings that older programs do not know from those in force, so that they do not reset them.
pub fn retain_unknown(settings: &mut v1::QueueSettings, present: &QueueSettings) {
    settings.rating_needs_code.get_or_insert(present.rating_needs_code);
    let (booking, capacity) = (settings.booking.get_or_insert_default(), &present.booking.capacity);
    if booking.by_windows.is_none() && booking.breaks.is_empty() {
        booking.breaks = capacity.breaks.iter().map(break_text).collect();
    }
    booking.by_windows.get_or_insert(capacity.by_windows);
    booking.walk_in_percent.get_or_insert(u32::from(capacity.walk_in_percent));
}

/// Converts the settings in force, including defaults, to protobuf.
pub fn to_proto(office: &str, settings: &QueueSettings, special: &[SpecialDay]) -> v1::QueueSettings {
    v1::QueueSettings {
        office: office.to_owned(),
        groups: settings
            .groups
            .iter()
            .map(|group| v1::ServiceGroup {
                letter: group.letter.clone(),
                name: group.name.clone(),
                services: group.services.clone(),
            })
            .collect(),
        categories: settings
            .categories
            .iter()
            .map(|category| v1::PriorityCategory {
                code: category.code.clone(),
                weight: u32::from(category.weight),
            })
            .collect(),
        fairness_minutes: Some(u32::from(settings.fairness_minutes)),
        norm_minutes: Some(u32::from(settings.norm_minutes)),
        calls_before_no_show: Some(u32::from(settings.calls_before_no_show)),
        put_off_minutes_max: Some(u32::from(settings.put_off_minutes_max)),
        put_offs_max: Some(u32::from(settings.put_offs_max)),
        unattended_grace_seconds: Some(settings.unattended_grace_seconds),
        break_minutes_max: Some(u32::from(settings.break_minutes_max)),
        hours: settings
            .hours
            .iter()
            .map(|hours| v1::DayHours {
                weekday: u32::from(hours.weekday),
                opens_minute: u32::from(hours.opens_minute),
                closes_minute: u32::from(hours.closes_minute),
            })
            .collect(),
        closed_days: settings.closed_days.iter().map(ToString::to_string).collect(),
        close_after_minutes: Some(u32::from(settings.close_after_minutes)),
        booking: Some(booking(&settings.booking)),
        auto_call: Some(settings.auto_call),
        kiosk_pause_seconds: Some(u32::from(settings.kiosk_pause_seconds)),
        outside: settings
            .outside
            .iter()
            .map(|outside| v1::OutsideSystem {
                system: outside.system.clone(),
                connectors: outside.connectors.clone(),
            })
            .collect(),
        rating_needs_code: Some(settings.rating_needs_code),
        // Omitted if empty, so that a cluster below the feature level of special days accepts the settings
        // that it returned.
        special_days: (!special.is_empty()).then(|| v1::SpecialDays {
            days: special.iter().map(|own| open_day(own.day, own.opens_minute, own.closes_minute)).collect(),
        }),
    }
}

fn booking(booking: &BookingSettings) -> v1::BookingSettings {
    v1::BookingSettings {
        enabled: Some(booking.enabled),
        step_minutes: Some(u32::from(booking.step_minutes)),
        services: booking
            .services
            .iter()
            .map(|slots| v1::ServiceSlots {
                service: slots.service.clone(),
                step_minutes: u32::from(slots.step_minutes),
            })
            .collect(),
        horizon_days: Some(u32::from(booking.horizon_days)),
        early_minutes: Some(u32::from(booking.early_minutes)),
        late_minutes: Some(u32::from(booking.late_minutes)),
        late_joins_queue: Some(booking.late_joins_queue),
        weight: Some(u32::from(booking.weight)),
        cancel_minutes: Some(u32::from(booking.cancel_minutes)),
        by_windows: Some(booking.capacity.by_windows),
        walk_in_percent: Some(u32::from(booking.capacity.walk_in_percent)),
        breaks: booking.capacity.breaks.iter().map(break_text).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn absent_settings_use_defaults_and_displayed_ones_round_trip() {
        let wire = v1::QueueSettings { office: "tikhaya".into(), ..v1::QueueSettings::default() };
        let mut settings = from(Some(wire)).expect("nothing is wrong");
        assert_eq!(settings, QueueSettings { office: "tikhaya".into(), ..QueueSettings::default() });
        settings.groups.push(ServiceGroup {
            letter: "Ж".into(),
            name: "Земля".into(),
            services: vec!["paper".into()],
        });
        settings.categories.push(PriorityCategory { code: "veterans".into(), weight: 60 });
        settings.hours.push(DayHours { weekday: 1, opens_minute: 480, closes_minute: 1_200 });
        settings.closed_days.push(jiff::civil::date(2026, 5, 9));
        settings.booking.services.push(ServiceSlots { service: "paper".into(), step_minutes: 20 });
        settings.booking.enabled = false;
        settings.auto_call = true;
        settings.rating_needs_code = true;
        settings.outside.push(ExternalSystem { system: "hall2".into(), connectors: vec!["smev".into()] });
        assert_eq!(from(Some(to_proto("tikhaya", &settings, &[]))), Ok(settings.clone()));

        let put = |special| command(Some(to_proto("tikhaya", &settings, special)));
        assert_eq!(put(&[]), Ok(Command::PutQueueSettings(Box::new(settings.clone()))));
        let day = jiff::civil::date(2026, 11, 4);
        let days = vec![SpecialDay { day, opens_minute: 600, closes_minute: 900 }];
        assert_eq!(put(&days), Ok(Command::PutTimetable { settings: Box::new(settings.clone()), days }));
    }

    #[test]
    fn an_older_program_keeps_the_offices_rule_for_slots() {
        let mut present = QueueSettings::default();
        let breaks =
            ["13:00-14:00", " 9.30 – 9.45  12А"].map(|text| break_from(text).expect("a break")).to_vec();
        assert_eq!(breaks.iter().map(break_text).collect::<Vec<_>>(), ["13:00-14:00", "09:30-09:45 12А"]);
        assert!(["обед", "13-14", "13:00-9999:00"].iter().all(|text| break_from(text).is_err()));
        present.booking.capacity = Capacity { by_windows: true, walk_in_percent: 30, breaks };
        let mut older = v1::QueueSettings::default();
        retain_unknown(&mut older, &present);
        assert_eq!(from(Some(older)), Ok(present));
    }

    #[test]
    fn invalid_settings_are_refused_by_field() {
        let refused = |settings: v1::QueueSettings| match from(Some(settings)) {
            Err(Failure::Refused(refusal)) => refusal.details.into_keys().next().unwrap_or_default(),
            other => panic!("{other:?}"),
        };
        let large = v1::QueueSettings { norm_minutes: Some(70_000), ..v1::QueueSettings::default() };
        assert_eq!(refused(large), "settings.norm_minutes");
        let day = v1::QueueSettings { closed_days: vec!["9 мая".into()], ..v1::QueueSettings::default() };
        assert_eq!(refused(day), "settings.closed_days");
        let booking = v1::BookingSettings { weight: Some(300), ..v1::BookingSettings::default() };
        let weight = v1::QueueSettings { booking: Some(booking), ..v1::QueueSettings::default() };
        assert_eq!(refused(weight), "settings.booking.weight");
        assert!(from(None).is_err());
    }
}
