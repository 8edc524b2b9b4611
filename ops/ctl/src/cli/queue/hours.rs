//! Converts opening hours between the API's representation and the text that people write: `monday =
//! "09:00-18:00"`, `mon-fri 9:00-18:00`, `2027-01-04 09:00-15:00`.

use okno_client::v1::{DayHours, OpenDay};
use serde_json::{Map, Value, json};

const DAYS: [(&str, &str); 7] = [
    ("monday", "понедельник"),
    ("tuesday", "вторник"),
    ("wednesday", "среда"),
    ("thursday", "четверг"),
    ("friday", "пятница"),
    ("saturday", "суббота"),
    ("sunday", "воскресенье"),
];
/// The usual Russian abbreviations of the weekdays.
const SHORT: [&str; 7] = ["пн", "вт", "ср", "чт", "пт", "сб", "вс"];
const CLOSED: &str = "closed";
const ALWAYS: &str = "always";

/// Formats weekly hours as a table from weekday to time range, or as `"always"` if there are none.
pub fn format_weekly(hours: &[DayHours]) -> Value {
    let of = |weekday: usize| {
        let hours = hours.iter().find(|hours| hours.weekday as usize == weekday);
        hours.map_or(CLOSED.to_owned(), |hours| format_range(hours.opens_minute, hours.closes_minute))
    };
    let days: Map<String, Value> =
        (1..).zip(DAYS).map(|(weekday, (name, _))| (name.to_owned(), of(weekday).into())).collect();
    if hours.is_empty() { ALWAYS.into() } else { Value::Object(days) }
}

fn format_range(opens: u32, closes: u32) -> String {
    let clock = |minutes: u32| format!("{:02}:{:02}", minutes / 60, minutes % 60);
    format!("{}-{}", clock(opens), clock(closes))
}

/// Formats special days (dates with their own hours) as a list of texts.
pub fn format_special(days: &[OpenDay]) -> Value {
    days.iter()
        .map(|own| format!("{} {}", own.day, format_range(own.opens_minute, own.closes_minute)))
        .collect()
}

/// Parses a list of special-day texts into the API's JSON form. A value that is not a list is returned
/// unchanged.
pub fn parse_special(days: &Value) -> Result<Value, String> {
    let Value::Array(days) = days else { return Ok(days.clone()) };
    let own = |day: &Value| {
        let text = day.as_str().unwrap_or_default();
        let (day, (opens, closes)) = day_and_time(text).ok_or_else(|| {
            format!("{text:?}: expected a day with its hours, such as \"2027-01-04 09:00-15:00\"")
        })?;
        Ok(json!({"day": day, "opens_minute": opens, "closes_minute": closes}))
    };
    Ok(json!({"days": days.iter().map(own).collect::<Result<Vec<_>, String>>()?}))
}

/// Splits `2027-01-04=9:00-15:00` or `04.01.2027 09:00–15:00` into the date text and the minutes of opening
/// and closing. The cluster parses the date.
pub fn day_and_time(text: &str) -> Option<(&str, (u32, u32))> {
    let (day, time) = text.trim().split_once(['=', ' '])?;
    Some((day, parse_range(time)?))
}

/// Parses a table from weekday to time range into the API's list of hours. A value that is already a list is
/// returned unchanged.
pub fn parse_weekly(hours: &Value) -> Result<Value, String> {
    let days = match hours {
        Value::String(text) if text == ALWAYS => return Ok(json!([])),
        Value::Object(days) => days,
        other => return Ok(other.clone()),
    };
    let mut all = Vec::new();
    for (name, time) in days {
        let weekdays = weekdays(name).ok_or_else(|| format!("{name:?} is no day"))?;
        let text = time.as_str().unwrap_or_default();
        if text == CLOSED {
            continue;
        }
        let (opens, closes) =
            parse_range(text).ok_or_else(|| format!("{name}: expected \"09:00-18:00\" or \"{CLOSED}\""))?;
        all.extend(
            weekdays.map(|day| json!({"weekday": day, "opens_minute": opens, "closes_minute": closes})),
        );
    }
    // Reject a week with no open day, because the cluster treats an empty list as always open.
    if all.is_empty() {
        return Err(format!("no day is left; for an office that never closes say hours={ALWAYS}"));
    }
    all.sort_by_key(|day| day["weekday"].as_u64());
    Ok(all.into())
}

/// Parses `mon-fri 9:00-18:00` or `сб closed` into a table from weekday to time range.
pub fn parse_days_and_time(text: &str) -> Option<Value> {
    let text = text.replace(['–', '—'], "-");
    let (days, time) = text.trim().split_once([' ', '='])?;
    let time = time.trim();
    if time != CLOSED {
        parse_range(time)?;
    }
    let days = weekdays(days)?.map(|day| (DAYS[day - 1].0.to_owned(), time.into()));
    Some(Value::Object(days.collect()))
}

/// Parses a weekday (`monday`, `mon`, `пн` or `1`), or a range of two joined by a hyphen. Monday is 1.
fn weekdays(text: &str) -> Option<std::ops::RangeInclusive<usize>> {
    let day = |text: &str| {
        let text = text.trim().to_lowercase();
        let is = |(index, (english, russian)): (usize, (&str, &str))| {
            let begins =
                text.chars().count() >= 3 && (english.starts_with(&text) || russian.starts_with(&text));
            (begins || SHORT[index] == text || (index + 1).to_string() == text).then_some(index + 1)
        };
        DAYS.into_iter().enumerate().find_map(is)
    };
    let (from, to) = text.split_once('-').unwrap_or((text, text));
    Some(day(from)?..=day(to)?).filter(|days| !days.is_empty())
}

/// Parses a range such as `9:00-18:00` into minutes from midnight.
fn parse_range(text: &str) -> Option<(u32, u32)> {
    let text = text.replace(['–', '—'], "-");
    let minutes = |text: &str| {
        let (hours, minutes) = text.trim().split_once([':', '.'])?;
        let (hours, minutes): (u32, u32) = (hours.parse().ok()?, minutes.parse().ok()?);
        (hours <= 24 && minutes < 60).then(|| hours * 60 + minutes)
    };
    let (from, to) = text.split_once('-')?;
    Some((minutes(from)?, minutes(to)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hours_beyond_a_day_are_refused() {
        assert_eq!(parse_range("9:00–18.30"), Some((540, 1_110)));
        assert_eq!(parse_range("9:00-99999999:00"), None);
    }
}
