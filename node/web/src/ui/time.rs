//! Formats times and dates as offices write them: 22.12.2026, 09:05. Each office has a fixed UTC offset.

use super::Language;
use jiff::{
    Timestamp,
    civil::{Date, DateTime},
    tz::Offset,
};
use maud::{Html, html};

/// Converts a timestamp to milliseconds since the Unix epoch.
pub fn millis(moment: Option<&prost_types::Timestamp>) -> Option<i64> {
    moment.map(|moment| moment.seconds * 1_000 + i64::from(moment.nanos) / 1_000_000)
}

/// Returns the current time. On an office server it is the server's own, which ignores a wrong host clock.
pub fn now_ms() -> i64 {
    okno_client::clock::now_ms()
}

/// Converts a timestamp to an office's local date and time.
pub fn local(moment: Option<&prost_types::Timestamp>, offset_minutes: i32) -> Option<DateTime> {
    let moment = Timestamp::from_millisecond(millis(moment)?).ok()?;
    let offset = Offset::from_seconds(offset_minutes * 60).ok()?;
    Some(offset.to_datetime(moment))
}

/// Formats a timestamp as local time, `09:05`, or as an empty string if it is missing or invalid.
pub fn clock(moment: Option<&prost_types::Timestamp>, offset_minutes: i32) -> String {
    local(moment, offset_minutes).map(|at| at.strftime("%H:%M").to_string()).unwrap_or_default()
}

/// Formats a timestamp as local date and time, `22.12.2026 09:05`.
pub fn moment(moment: Option<&prost_types::Timestamp>, offset_minutes: i32) -> String {
    local(moment, offset_minutes).map(|at| at.strftime("%d.%m.%Y %H:%M").to_string()).unwrap_or_default()
}

/// Formats a timestamp as a local date, `22.12.2026`.
pub fn date(moment: Option<&prost_types::Timestamp>, offset_minutes: i32) -> String {
    local(moment, offset_minutes).map(|at| at.strftime("%d.%m.%Y").to_string()).unwrap_or_default()
}

/// Reformats an ISO date from the API, `2026-12-22` → `22.12.2026`. Other text is returned unchanged.
pub fn day(date: &str) -> String {
    date.parse::<Date>().map_or_else(|_| date.to_owned(), |date| date.strftime("%d.%m.%Y").to_string())
}

/// Returns the current local date and time at an office.
pub fn now(offset_minutes: i32) -> DateTime {
    let now = Timestamp::from_millisecond(now_ms()).unwrap_or_default();
    Offset::from_seconds(offset_minutes * 60).unwrap_or(Offset::UTC).to_datetime(now)
}

/// Parses a date of this century as people type it: `1.2.2026`, `1.2.26`, `01/02/2026`, `2026-02-01` or `01022026`.
pub fn parse_date(text: &str) -> Option<Date> {
    okno_application::typed::short_date(text).filter(|date| date.year() >= 2_000)
}

/// Returns the current local date at an office.
pub fn today(offset_minutes: i32) -> Date {
    now(offset_minutes).date()
}

/// Formats a date with its weekday and month name, e.g. `вторник, 22 декабря`.
pub fn long_day(date: Date, l: Language) -> String {
    const DAYS: [&str; 7] =
        ["понедельник", "вторник", "среда", "четверг", "пятница", "суббота", "воскресенье"];
    const MONTHS: [&str; 12] = [
        "января",
        "февраля",
        "марта",
        "апреля",
        "мая",
        "июня",
        "июля",
        "августа",
        "сентября",
        "октября",
        "ноября",
        "декабря",
    ];
    if l == Language::English {
        return date.strftime("%A, %-d %B").to_string();
    }
    let weekday = usize::from(date.weekday().to_monday_zero_offset().unsigned_abs());
    let month = usize::from(date.month().unsigned_abs()) - 1;
    format!("{}, {} {}", DAYS[weekday], date.day(), MONTHS[month])
}

/// Renders the time elapsed since `since`, which the script keeps counting up. It names its unit, because `27:36`
/// reads as a time of day.
pub fn running(l: Language, since: Option<&prost_types::Timestamp>) -> Html {
    running_within(l, since, u32::MAX, "")
}

/// Renders a running timer like [`running`], which is flagged with `late_label` once it exceeds `minutes`.
pub fn running_within(
    l: Language,
    since: Option<&prost_types::Timestamp>,
    minutes: u32,
    late_label: &str,
) -> Html {
    let Some(since) = millis(since) else { return html! {} };
    let seconds = (now_ms() - since).max(0) / 1_000;
    let norm = i64::from(minutes) * 60;
    let text = match seconds / 60 {
        0 => format!("{seconds}\u{a0}{}", l.t("с", "s")),
        whole => format!("{whole}\u{a0}{}", l.t("мин", "min")),
    };
    html! {
        time.late[seconds > norm] data-running=(seconds) data-norm=[(!late_label.is_empty()).then_some(norm)]
            data-late=[(!late_label.is_empty()).then_some(late_label)] { (text) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_displayed_in_the_offices_zone() {
        let at = prost_types::Timestamp { seconds: 1_798_000_000, nanos: 0 };
        assert_eq!(moment(Some(&at), 0), "23.12.2026 04:26");
        assert_eq!(moment(Some(&at), 7 * 60), "23.12.2026 11:26");
        assert_eq!(clock(Some(&at), -5 * 60), "23:26");
        assert_eq!(clock(None, 0), "");
        assert_eq!((day("2026-12-22"), day("")), ("22.12.2026".to_owned(), String::new()));
        let date = jiff::civil::date(2026, 12, 22);
        for text in
            ["22.12.2026", " 22/12/2026", "22\u{a0}12\u{a0}2026", "2026-12-22", "22122026", "22.12.26"]
        {
            assert_eq!(parse_date(text), Some(date), "{text:?}");
        }
        assert_eq!((parse_date(""), parse_date("22.12.99"), parse_date("31.02.2026")), (None, None, None));
        assert_eq!(long_day(date, Language::Russian), "вторник, 22 декабря");
        assert_eq!(long_day(date, Language::English), "Tuesday, 22 December");
    }
}
