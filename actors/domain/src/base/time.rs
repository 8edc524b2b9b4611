//! Timestamps and local dates. Time is given in milliseconds since the Unix epoch. An office's local date is
//! derived from its fixed UTC offset. No time zone rules are needed, because Russia has had no summer time
//! since 2014.

use jiff::{
    Timestamp,
    civil::Date,
    tz::{Offset, TimeZone},
};

/// Milliseconds in a minute.
pub const MINUTE_MS: i64 = 60_000;
/// Milliseconds in an hour.
pub const HOUR_MS: i64 = 60 * MINUTE_MS;
/// Milliseconds in a day.
pub const DAY_MS: i64 = 24 * HOUR_MS;
/// The permitted UTC offsets of an office, in minutes. Russia uses UTC+2 (Kaliningrad) to UTC+12 (Kamchatka),
/// but all civil time zones are allowed so that a test region can be set up elsewhere.
pub const OFFSET_MINUTES: std::ops::RangeInclusive<i32> = -12 * 60..=14 * 60;

/// Returns an office's local date at a timestamp. Out-of-range timestamps, which the leader never stamps,
/// saturate to the first or last representable date.
pub fn local_date(at_ms: i64, offset_minutes: i32) -> Date {
    let shifted = at_ms.saturating_add(i64::from(offset_minutes) * MINUTE_MS);
    Timestamp::from_millisecond(shifted).map_or(if at_ms < 0 { Date::MIN } else { Date::MAX }, |moment| {
        moment.to_zoned_datetime(TimeZone::fixed(Offset::UTC)).date()
    })
}

/// Returns the timestamp of a local date and hour at an office.
pub fn local_hour_ms(date: Date, hour: i8, offset_minutes: i32) -> i64 {
    let midnight_utc_ms = TimeZone::fixed(Offset::UTC)
        .to_timestamp(date.at(0, 0, 0, 0))
        .map_or(i64::MAX / 2, Timestamp::as_millisecond);
    midnight_utc_ms + i64::from(hour) * HOUR_MS - i64::from(offset_minutes) * MINUTE_MS
}

/// Adds a positive or negative number of days to a date, saturating at the representable range.
pub fn plus_days(date: Date, days: i32) -> Date {
    date.saturating_add(jiff::Span::new().days(days))
}

/// Returns when one calendar year from `at_ms` ends: at the end of the same local date next year, or of the
/// last day of February if that date does not exist (Civil Code 192 and 194).
pub fn year_over_ms(at_ms: i64, offset_minutes: i32) -> i64 {
    let last = local_date(at_ms, offset_minutes).saturating_add(jiff::Span::new().years(1));
    local_hour_ms(plus_days(last, 1), 0, offset_minutes)
}
