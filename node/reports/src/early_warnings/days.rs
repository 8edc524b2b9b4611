//! A time scale that counts only working time, so that weekends and the January holidays do not make anyone
//! appear slow.

use jiff::civil::Date;
use okno_domain::time::{DAY_MS, HOUR_MS, local_date, local_hour_ms, plus_days};

/// How far back the warnings look, in calendar days: one week, plus eight weeks to compare it with.
pub const LOOKBACK_DAYS: i32 = 63;
/// How far ahead the warnings look, in calendar days: enough for several working days across the longest
/// holidays.
pub const LOOKAHEAD_DAYS: i32 = 21;
/// The hours at which a working day is assumed to start and end.
const HOURS: (i8, i8) = (9, 18);

/// A calendar of the days around the current time, which converts instants to working time.
#[derive(Debug, Clone)]
pub struct WorkingTime {
    pub now_ms: i64,
    pub today: Date,
    pub offset_minutes: i32,
    /// The local midnight at which the calendar starts.
    first_ms: i64,
    /// For each day of the calendar: the number of working days before it, and whether it is a working day.
    known: Vec<(u32, bool)>,
}

impl WorkingTime {
    pub fn new(now_ms: i64, offset_minutes: i32, works: impl Fn(Date) -> bool) -> Self {
        let today = local_date(now_ms, offset_minutes);
        let mut before = 0;
        let day = |days| {
            let works = works(plus_days(today, days));
            before += u32::from(works);
            (before - u32::from(works), works)
        };
        let known = (-LOOKBACK_DAYS..=LOOKAHEAD_DAYS).map(day).collect();
        let first_ms = local_hour_ms(plus_days(today, -LOOKBACK_DAYS), 0, offset_minutes);
        Self { now_ms, today, offset_minutes, first_ms, known }
    }

    /// Converts an instant to fractional working days since the start of the calendar. Instants outside it
    /// are clamped.
    pub fn at(&self, at_ms: i64) -> f64 {
        let since_ms = (at_ms - self.first_ms).clamp(0, self.known.len() as i64 * DAY_MS - 1);
        let (before, works) = self.known[(since_ms / DAY_MS) as usize];
        let hour = (since_ms % DAY_MS) as f64 / HOUR_MS as f64;
        let part = (hour - f64::from(HOURS.0)) / f64::from(HOURS.1 - HOURS.0);
        f64::from(before) + if works { part.clamp(0.0, 1.0) } else { 0.0 }
    }

    pub fn now(&self) -> f64 {
        self.at(self.now_ms)
    }

    /// Returns the end of a day, in working days since the start of the calendar.
    pub fn end_of(&self, day: Date) -> f64 {
        self.at(local_hour_ms(day, 23, self.offset_minutes))
    }

    /// Converts working days to working hours.
    pub fn hours(days: f64) -> f64 {
        days * f64::from(HOURS.1 - HOURS.0)
    }
}
