//! Interprets the opening hours that the cluster reports for the coming days. The cluster enforces them
//! itself, so this only informs visitors before they choose anything.

use jiff::{ToSpan, civil::DateTime};
use okno_client::v1::OpenDay;

/// Returns a day's opening and closing times, or `None` if the date is invalid or out of range.
fn hours(day: &OpenDay) -> Option<(DateTime, DateTime)> {
    let midnight = day.day.parse::<jiff::civil::Date>().ok()?.at(0, 0, 0, 0);
    let after = |minutes: u32| midnight.checked_add(i64::from(minutes).minutes()).ok();
    Some((after(day.opens_minute)?, after(day.closes_minute)?))
}

/// Returns true if the office is open at `now`, in its local time. The pages and their node are the same
/// binary, so an empty `days` means that the office stays closed, not that the node lacks the field.
pub fn is_open(days: &[OpenDay], now: DateTime) -> bool {
    days.iter().filter_map(hours).any(|(opens, closes)| (opens..closes).contains(&now))
}

/// Returns the first opening time after `now`.
pub fn next_opening(days: &[OpenDay], now: DateTime) -> Option<DateTime> {
    days.iter().filter_map(hours).map(|(opens, _)| opens).find(|opens| *opens > now)
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date;

    #[test]
    fn closed_offices_say_when_they_open() {
        // The office is open from 8:30 to 17:00. Thursday the 24th is a day off.
        let day = |day: &str| OpenDay { day: day.into(), opens_minute: 510, closes_minute: 1_020 };
        let days = ["2026-12-22", "2026-12-23", "2026-12-25"].map(day);
        let (tuesday, wednesday) = (date(2026, 12, 22), date(2026, 12, 23));
        assert!(!is_open(&days, tuesday.at(8, 29, 59, 0)));
        assert!(is_open(&days, tuesday.at(8, 30, 0, 0)));
        assert!(!is_open(&days, tuesday.at(17, 0, 0, 0)));
        assert_eq!(next_opening(&days, tuesday.at(7, 0, 0, 0)), Some(tuesday.at(8, 30, 0, 0)));
        // If the day was ended early, the next opening is tomorrow's.
        assert_eq!(next_opening(&days, tuesday.at(12, 0, 0, 0)), Some(wednesday.at(8, 30, 0, 0)));
        let friday = date(2026, 12, 25).at(8, 30, 0, 0);
        assert_eq!(next_opening(&days, wednesday.at(17, 0, 0, 0)), Some(friday));
        let round_the_clock = [OpenDay { day: "2026-12-22".into(), opens_minute: 0, closes_minute: 1_440 }];
        assert!(is_open(&round_the_clock, tuesday.at(23, 59, 59, 0)));
        let noon = tuesday.at(12, 0, 0, 0);
        assert!(!is_open(&[], noon) && next_opening(&[], noon).is_none(), "closed for longer than is told");
    }
}
