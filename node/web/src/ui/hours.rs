//! An office's opening hours, as visitors read them.

use super::{Language, time};
use jiff::{
    ToSpan,
    civil::{Date, DateTime},
};
use maud::{Html, html};
use okno_client::v1::OpenDay;

/// The number of days for which hours are displayed.
const DAYS: i32 = 7;

/// Formats minutes since midnight as `09:30`.
pub fn clock(minute: u32) -> String {
    format!("{:02}:{:02}", minute / 60, minute % 60)
}

fn minute_of(at: DateTime) -> u32 {
    u32::from(at.hour().unsigned_abs()) * 60 + u32::from(at.minute().unsigned_abs())
}

fn on(days: &[OpenDay], day: Date) -> Option<&OpenDay> {
    let day = day.to_string();
    days.iter().find(|open| open.day == day)
}

fn is_whole_day(open: &OpenDay) -> bool {
    open.opens_minute == 0 && open.closes_minute >= 24 * 60
}

/// Returns true if the office is open for all 24 hours of this day.
pub fn is_open_all_day(days: &[OpenDay], day: Date) -> bool {
    on(days, day).is_some_and(is_whole_day)
}

fn of_day(l: Language, open: Option<&OpenDay>) -> String {
    match open {
        None => l.t("выходной", "closed").to_owned(),
        Some(open) if is_whole_day(open) => l.t("круглосуточно", "24 hours").to_owned(),
        Some(open) => format!("{}–{}", clock(open.opens_minute), clock(open.closes_minute)),
    }
}

/// Returns the minute at which the office closes, if it is open at this local time.
pub fn open_until(days: &[OpenDay], now: DateTime) -> Option<u32> {
    let today = on(days, now.date())?;
    (today.opens_minute..today.closes_minute).contains(&minute_of(now)).then_some(today.closes_minute)
}

/// Returns the day and minute of the next opening.
pub fn next_opening(days: &[OpenDay], now: DateTime) -> Option<(Date, u32)> {
    let openings = days.iter().filter_map(|open| Some((open.day.parse::<Date>().ok()?, open.opens_minute)));
    openings.filter(|opening| *opening > (now.date(), minute_of(now))).min()
}

/// Names a day as "today", "tomorrow" or by its date.
pub fn near_day(l: Language, day: Date, today: Date) -> String {
    if day == today {
        l.t("сегодня", "today").to_owned()
    } else if day == today.saturating_add(1.days()) {
        l.t("завтра", "tomorrow").to_owned()
    } else {
        time::long_day(day, l)
    }
}

/// Renders the hours of the coming week, today first. `days` are the days on which the office is open.
pub fn week(l: Language, days: &[OpenDay], offset_minutes: i32) -> Html {
    let today = time::today(offset_minutes);
    html! {
        ul.hours { @for day in (0..DAYS).map(|ahead| today.saturating_add(ahead.days())) {
            li {
                span { (time::long_day(day, l)) } " "
                span { (of_day(l, on(days, day))) }
            }
        } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date;

    #[test]
    fn a_whole_day_is_named_in_words() {
        let hours = |opens_minute| {
            of_day(
                Language::Russian,
                Some(&OpenDay { day: String::new(), opens_minute, closes_minute: 1_440 }),
            )
        };
        assert_eq!([hours(0), hours(540)], ["круглосуточно", "09:00–24:00"]);
    }

    #[test]
    fn a_closed_office_names_its_next_opening() {
        let days = ["2026-12-25", "2026-12-28"].map(|day| OpenDay {
            day: day.into(),
            opens_minute: 540,
            closes_minute: 1_080,
        });
        let friday = date(2026, 12, 25);
        let state = |hour: i8| {
            (open_until(&days, friday.at(hour, 0, 0, 0)), next_opening(&days, friday.at(hour, 0, 0, 0)))
        };
        assert_eq!(state(8), (None, Some((friday, 540))));
        assert_eq!(state(9).0, Some(1_080));
        assert_eq!(state(18), (None, Some((date(2026, 12, 28), 540))));
    }
}
