//! Computes an office's opening hours from its weekly hours, its closed days, its region's production
//! calendar, and its special days, which override the calendar.
//!
//! - The office is closed on holidays and transferred days off, regardless of its weekly hours. Ordinary
//!   Saturdays and Sundays follow the weekly hours.
//! - A weekend day that the state makes a working day has the hours of the day it replaces (order 588н of
//!   2009), unless the office is open on that weekday anyway.
//! - On a shortened day, the office closes an hour earlier (Labour Code 95).
//! - A year without a calendar still has the holidays that the law fixes by date (Labour Code 112).

use super::{Directory, queue_settings::QueueSettings, types::SpecialDay};
use crate::{
    catalogue::{Catalogue, DayType},
    level,
    time::{MINUTE_MS, local_hour_ms, plus_days},
};
use jiff::civil::Date;

/// The feature level from which the calendar applies. Below it, an office had no way to declare that it works
/// on a holiday.
const CALENDAR_SINCE: u32 = level::CALENDARS;
/// How much earlier an office closes on a shortened day.
const SHORTENED_MINUTES: u16 = 60;
const DAY_MINUTES: u16 = 24 * 60;

/// An office's opening hours on one date.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OpeningHours {
    Closed,
    /// The opening and closing times, in milliseconds since the epoch.
    Hours {
        opens_ms: i64,
        closes_ms: i64,
    },
}

/// Opening and closing times, in minutes from local midnight.
type Minutes = (u16, u16);

/// Computes one office's opening hours for any date.
#[derive(Debug, Clone, Copy)]
pub struct Timetable<'a> {
    settings: &'a QueueSettings,
    special: &'a [SpecialDay],
    /// The catalogue and the office's region. `None` below the feature level at which the calendar applies.
    catalogue: Option<(&'a Catalogue, &'a str)>,
    offset_minutes: i32,
}

impl Directory {
    /// Returns an office's timetable as it applies at this feature level.
    pub fn timetable<'a>(&'a self, office: &str, catalogue: &'a Catalogue, level: u32) -> Timetable<'a> {
        let known = self.office(office);
        let region = known.map_or("", |office| &office.region);
        Timetable {
            settings: self.queue_settings(office),
            special: self.special_days(office),
            catalogue: level::allows(level, CALENDAR_SINCE).then_some((catalogue, region)),
            offset_minutes: known.map_or(0, |office| office.utc_offset_minutes),
        }
    }
}

impl Timetable<'_> {
    /// Returns true if the office has no weekly hours, closed days or special days configured.
    pub fn is_always_open(&self) -> bool {
        self.settings.hours.is_empty() && self.settings.closed_days.is_empty() && self.special.is_empty()
    }

    /// Returns the hours for which appointments can be booked on a day.
    pub fn opening(&self, day: Date) -> OpeningHours {
        self.on(day, self.minutes(day))
    }

    /// Returns the hours during which walk-in visitors get tickets on a day. An office without configured
    /// hours turns nobody away, even on a holiday.
    pub fn receives(&self, day: Date) -> OpeningHours {
        self.on(day, self.receiving(day))
    }

    /// Returns the walk-in hours in minutes from local midnight, or `None` if there are none that day.
    pub fn receiving(&self, day: Date) -> Option<(u16, u16)> {
        let without_hours = self.settings.hours.is_empty() && !self.settings.closed_days.contains(&day);
        self.minutes(day).or(without_hours.then_some((0, DAY_MINUTES)))
    }

    /// Returns when a day's remaining tickets are closed: a configured time after closing, and at midnight at
    /// the latest.
    pub fn day_ends_ms(&self, day: Date) -> i64 {
        let midnight_ms = self.midnight_ms(day);
        match self.receives(day) {
            OpeningHours::Closed => midnight_ms,
            OpeningHours::Hours { closes_ms, .. } => {
                midnight_ms.min(closes_ms + i64::from(self.settings.close_after_minutes) * MINUTE_MS)
            }
        }
    }

    /// Returns the local midnight at the end of a day.
    pub fn midnight_ms(&self, day: Date) -> i64 {
        local_hour_ms(plus_days(day, 1), 0, self.offset_minutes)
    }

    fn on(&self, day: Date, minutes: Option<Minutes>) -> OpeningHours {
        let begins_ms = local_hour_ms(day, 0, self.offset_minutes);
        minutes.map_or(OpeningHours::Closed, |(opens, closes)| OpeningHours::Hours {
            opens_ms: begins_ms + i64::from(opens) * MINUTE_MS,
            closes_ms: begins_ms + i64::from(closes) * MINUTE_MS,
        })
    }

    /// Returns a day's opening hours, or `None` if the office is closed.
    fn minutes(&self, day: Date) -> Option<Minutes> {
        if self.settings.closed_days.contains(&day) {
            return None;
        }
        if let Some(own) = self.special.iter().find(|own| own.day == day) {
            return Some((own.opens_minute, own.closes_minute));
        }
        match self.calendar_entry(day) {
            None => self.of_weekday(day),
            Some((DayType::Off, _)) => None,
            Some((kind, instead_of)) => {
                let (opens, closes) =
                    self.of_weekday(day).or_else(|| instead_of.and_then(|other| self.of_weekday(other)))?;
                let earlier = closes.saturating_sub(SHORTENED_MINUTES);
                let shortened = kind == DayType::Short && !self.settings.hours.is_empty() && earlier > opens;
                Some((opens, if shortened { earlier } else { closes }))
            }
        }
    }

    fn of_weekday(&self, day: Date) -> Option<Minutes> {
        if self.settings.hours.is_empty() {
            return Some((0, DAY_MINUTES));
        }
        let weekday = day.weekday().to_monday_one_offset().unsigned_abs();
        let hours = self.settings.hours.iter().find(|hours| hours.weekday == weekday)?;
        Some((hours.opens_minute, hours.closes_minute))
    }

    /// Returns the day's type in the production calendar and, if its day off was transferred, the date that
    /// became the day off instead. Returns `None` for an ordinary day. The regional calendar overrides the
    /// national one.
    fn calendar_entry(&self, day: Date) -> Option<(DayType, Option<Date>)> {
        let (catalogue, region) = self.catalogue?;
        let country = catalogue.calendar(day.year(), "");
        let regional = catalogue.calendar(day.year(), region).filter(|_| !region.is_empty());
        if country.is_none()
            && crate::catalogue::calendar_review::STATUTORY.contains(&(day.month(), day.day()))
        {
            return Some((DayType::Off, None));
        }
        regional.into_iter().chain(country).find_map(|calendar| {
            let moved = calendar.moved.iter().find(|moved| moved.from == day);
            Some((calendar.listed_type(day)?, moved.map(|moved| moved.to)))
        })
    }
}
