//! Converts between timestamps and the offices' local time.

use super::OFFSET_MINUTES;

/// Formats a timestamp in the offices' local time.
pub fn local(at_ms: i64) -> String {
    let zone = jiff::tz::TimeZone::fixed(jiff::tz::offset(
        i8::try_from(OFFSET_MINUTES / 60).expect("a small offset"),
    ));
    jiff::Timestamp::from_millisecond(at_ms)
        .expect("a moment")
        .to_zoned_datetime(zone)
        .strftime("%Y-%m-%dT%H:%M")
        .to_string()
}

/// Parses a local time of the offices into a timestamp.
pub fn moment(text: &str) -> i64 {
    let civil: jiff::civil::DateTime = text.parse().expect("a local time like 2026-03-02T10:00");
    let utc = jiff::tz::TimeZone::UTC.to_timestamp(civil).expect("a moment");
    utc.as_millisecond() - i64::from(OFFSET_MINUTES) * 60_000
}
