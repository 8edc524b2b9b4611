//! Reads dates and times as other systems write them.

use super::cells::is_digits;
use jiff::{
    ToSpan as _,
    civil::{Date, Time, date},
};
use okno_application::typed;

const DAY_MINUTES: f64 = 1_440.0;
const MOSCOW_MINUTES: i32 = 180;
/// What databases and spreadsheets write for an absent date.
const ZERO_DATES: &str = "01.01.0001 0001-01-01 00.00.0000 0000-00-00 01.01.1753 1753-01-01 30.12.1899 1899-12-30 \
                          31.12.1899 1899-12-31 00.01.1900 01.01.1900 1900-01-01";

/// A cell's text, taken apart.
pub(super) struct Moment<'a> {
    pub day: &'a str,
    pub time: Option<Time>,
    /// The stated offset from UTC, in minutes.
    pub zone: Option<i32>,
}

impl<'a> Moment<'a> {
    /// Reads a time such as `9:30`, `2:30 p.m.` or `06:30:00+03`, alone or after a date, or the fraction of a day. Returns
    /// `None` if the time is unreadable.
    pub fn of(text: &'a str) -> Option<Self> {
        let Some(colon) = text.find(':') else {
            let is_serial = text.starts_with("0.") || text.starts_with("0,") || serial_days(text).is_some();
            let days = text.replace(',', ".").parse::<f64>().ok().filter(|_| is_serial);
            let minutes =
                days.map(|days| (days.fract() * DAY_MINUTES).round() as i64).filter(|minutes| *minutes > 0);
            let time = minutes.and_then(|minutes| Time::midnight().checked_add(minutes.minutes()).ok());
            return Some(Self { day: text, time, zone: None });
        };
        let day = text[..colon].trim_end_matches(|letter: char| letter.is_ascii_digit());
        let tail = text[colon..]
            .trim_start_matches(|letter: char| letter.is_ascii_digit() || ":.,".contains(letter));
        let clock: Vec<&str> =
            text[day.len()..text.len() - tail.len()].trim_end_matches(['.', ',']).split(':').collect();
        let (mut hour, minute): (i8, i8) =
            (clock[0].parse().ok()?, clock.get(1).filter(|two| two.len() == 2)?.parse().ok()?);
        let tail = tail.to_lowercase().replace([' ', '.', '(', ')'], "");
        let mut tail = tail.as_str();
        for (mark, hours) in [("am", 0), ("pm", 12)] {
            if let Some(rest) = tail.strip_prefix(mark) {
                (tail, hour) = (rest, if hour > 12 { hour } else { hour % 12 + hours });
            }
        }
        // Without seconds, `10:00-10:15` is a range and not a zone.
        let is_range = clock.len() == 2 && (tail.starts_with(['-', '–', '—']) || tail.starts_with("до"));
        let zone = if is_range || ["", "ч"].contains(&tail) { None } else { Some(zone(tail)?) };
        let day = day.trim_end_matches([' ', ',', 'T', 'в', 'с']);
        Some(Self { day, time: Some(Time::new(hour, minute, 0, 0).ok()?), zone })
    }

    pub fn is_zero(&self) -> bool {
        ZERO_DATES.split(' ').any(|zero| zero == self.day)
    }

    /// Returns the day as written, or as the number that a date cell shows once it has lost its format.
    pub fn date(&self, counts_from_1904: bool) -> Option<Date> {
        let epoch = if counts_from_1904 { date(1904, 1, 1) } else { date(1899, 12, 30) };
        serial_days(self.day)
            .and_then(|days| epoch.checked_add(days.days()).ok())
            .or_else(|| typed::short_date(self.day))
    }

    pub fn is_ambiguous(&self) -> bool {
        okno_tables::values::is_ambiguous_date(self.day)
    }
}

/// Reads `z`, `utc`, `мск+4`, `+03` or `+03:00` as minutes ahead of UTC.
fn zone(text: &str) -> Option<i32> {
    let (name, shift) = text.split_at(text.find(['+', '-']).unwrap_or(text.len()));
    let base = match name {
        "" | "z" | "utc" | "gmt" => 0,
        "мск" | "msk" => MOSCOW_MINUTES,
        _ => return None,
    };
    let number: i32 = if shift.is_empty() { 0 } else { shift.replace(':', "").parse().ok()? };
    let minutes = if shift.len() <= 3 { number * 60 } else { number / 100 * 60 + number % 100 };
    (minutes.abs() <= 14 * 60).then_some(base + minutes)
}

fn serial_days(text: &str) -> Option<i32> {
    let (days, fraction) = text.split_once(['.', ',']).unwrap_or((text, "0"));
    days.parse().ok().filter(|_| days.len() == 5 && is_digits(days) && is_digits(fraction))
}

/// Reads a time such as `9-30` or `9.30`, which only a column of times may have.
pub(super) fn dashed_time(text: &str) -> Option<Time> {
    let (hour, minute) = text.split_once(['.', '-']).filter(|(_, minute)| minute.len() == 2)?;
    Time::new(hour.parse().ok()?, minute.parse().ok()?, 0, 0).ok()
}

/// Writes an ISO date as people read it.
pub(super) fn written_date(iso: &str) -> String {
    iso.parse::<Date>().map(|day| day.strftime("%d.%m.%Y").to_string()).unwrap_or_default()
}
