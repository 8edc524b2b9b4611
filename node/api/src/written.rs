//! Writes dates and lists for printed forms and histories.

use jiff::{Timestamp, civil::Date, tz::TimeZone};
use okno_domain::{directory::Directory, time::MINUTE_MS};

/// Formats a date as `25.12.2026`, or as an empty string for `None`.
pub fn day(date: Option<Date>) -> String {
    date.map(|date| date.strftime("%d.%m.%Y").to_string()).unwrap_or_default()
}

/// Formats a time as `25.12.2026 14:05`, in the office's time zone.
pub fn moment(directory: &Directory, office: &str, at_ms: i64) -> String {
    let offset = directory.office(office).map_or(0, |office| office.utc_offset_minutes);
    let local = Timestamp::from_millisecond(at_ms.saturating_add(i64::from(offset) * MINUTE_MS));
    local
        .map(|local| local.to_zoned_datetime(TimeZone::UTC).strftime("%d.%m.%Y %H:%M").to_string())
        .unwrap_or_default()
}

/// Joins the non-empty parts with commas.
pub fn joined<const N: usize>(parts: [String; N]) -> String {
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
}
