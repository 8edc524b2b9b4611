//! The days of the past.

use crate::fixtures::{OFFSET_MINUTES, REGION};
use anyhow::Result;
use jiff::civil::{Date, Weekday};
use okno_domain::{
    catalogue::Catalogue,
    time::{HOUR_MS, local_date, local_hour_ms, plus_days},
};

/// The number of working days before today.
pub const WORKING_DAYS: usize = 20;
/// The hours in which visitors come on a working day, and on a Saturday or a holiday.
const FULL_HOURS: (i8, i8) = (8, 19);
const SHORT_HOURS: (i8, i8) = (9, 14);
/// Somebody who tries the demo at night still finds this many hours of today's work, unless midnight is nearer.
const TODAY_HOURS_MIN: i64 = 4;

pub struct Day {
    pub date: Date,
    pub opens_ms: i64,
    pub closes_ms: i64,
    /// The number of later days on which papers travel. It is `None` if they do not travel on this day, and 0 today.
    pub rounds_left: Option<usize>,
    /// The opening and closing minutes, if the weekly hours do not open the offices.
    pub special_minutes: Option<(u16, u16)>,
}

impl Day {
    pub fn is_today(&self) -> bool {
        self.rounds_left == Some(0)
    }
}

pub fn hour_ms(date: Date, hour: i8) -> i64 {
    local_hour_ms(date, hour, OFFSET_MINUTES)
}

/// Returns the days in their order. Saturdays and holidays have a short shift, so that no week's chart is empty.
pub fn until(catalogue: &Catalogue, now_ms: i64) -> Result<Vec<Day>> {
    let mut date = local_date(now_ms, OFFSET_MINUTES);
    let opens_ms = (now_ms - TODAY_HOURS_MIN * HOUR_MS).clamp(hour_ms(date, 0), hour_ms(date, FULL_HOURS.0));
    let mut days = vec![Day {
        date,
        opens_ms,
        closes_ms: now_ms,
        rounds_left: Some(0),
        special_minutes: Some((0, 24 * 60)),
    }];
    let mut rounds = 0;
    while rounds < WORKING_DAYS {
        date = plus_days(date, -1);
        if date.weekday() == Weekday::Sunday {
            continue;
        }
        let is_working = catalogue.is_working_day(date, REGION)?;
        let (opens, closes) = if is_working { FULL_HOURS } else { SHORT_HOURS };
        rounds += usize::from(is_working);
        let minute = |hour: i8| u16::from(hour.unsigned_abs()) * 60;
        let is_usual = is_working && date.weekday() != Weekday::Saturday;
        days.push(Day {
            date,
            opens_ms: hour_ms(date, opens),
            closes_ms: hour_ms(date, closes),
            rounds_left: is_working.then_some(rounds),
            special_minutes: (!is_usual).then(|| (minute(opens), minute(closes + 1))),
        });
    }
    days.reverse();
    Ok(days)
}

/// Returns the first weekday after `date` that is a working day.
pub fn next_working(catalogue: &Catalogue, mut date: Date) -> Result<Date> {
    loop {
        date = plus_days(date, 1);
        if !matches!(date.weekday(), Weekday::Saturday | Weekday::Sunday)
            && catalogue.is_working_day(date, REGION)?
        {
            return Ok(date);
        }
    }
}
