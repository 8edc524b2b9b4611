//! Working-day arithmetic on the loaded production calendars.
//!
//! - A term in days starts on the day after the triggering event (Civil Code 191).
//! - A last day that is a day off moves to the next working day (Civil Code 193).
//! - A pause moves the term's unadjusted end. Days off are skipped once, after all pauses.
//! - A year without a calendar is an error and is never guessed. A region that has calendars of its own needs
//!   one for every year.
//! - A result based on a provisional calendar is flagged as provisional.

use super::{
    entity::Catalogue,
    model::{Calendar, CalendarKey, DayKind, Service, ServiceTerms, Term},
};
use crate::{
    directory::Directory,
    entity::Refusal,
    refusal::{CALENDAR_YEAR_MISSING, DATE_OUT_OF_RANGE, refuse},
};
use jiff::civil::{Date, Weekday};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::BTreeSet;

/// The longest supported term, in days: three years. No service has a longer one, and it bounds the
/// day-by-day iteration.
pub const TERM_DAYS_MAX: u16 = 1_096;

/// How many days before a term needs a calendar its absence is reported.
pub const CALENDAR_NOTICE_DAYS: u16 = 60;

/// The longest run of days off that is skipped before the calendar is considered invalid.
const DAYS_OFF_RUN_MAX: u16 = 366;

/// The reason a date could not be computed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CatalogueError {
    #[error("no production calendar for {}", key(.year, .region))]
    YearMissing { year: i16, region: String },
    #[error("date out of range near {near}")]
    OutOfRange { near: Date },
}

fn key(year: &i16, region: &str) -> String {
    CalendarKey { region: region.to_owned(), year: *year }.to_string()
}

impl From<CatalogueError> for Refusal {
    fn from(error: CatalogueError) -> Self {
        match error {
            CatalogueError::YearMissing { year, region } => {
                let of_ru =
                    if region.is_empty() { String::new() } else { format!(" региона {region}") };
                let of_en = if region.is_empty() { String::new() } else { format!(" of region {region}") };
                let mut refusal = refuse(CALENDAR_YEAR_MISSING).with("year", year.to_string());
                refusal.text_ru = format!(
                    "Не загружен производственный календарь{of_ru} на {year} год: срок не может быть вычислен"
                );
                refusal.text_en = format!(
                    "No production calendar{of_en} is loaded for {year}: the deadline cannot be computed"
                );
                if region.is_empty() { refusal } else { refusal.with("region", region) }
            }
            CatalogueError::OutOfRange { near } => refuse(DATE_OUT_OF_RANGE).with("near", near.to_string()),
        }
    }
}

/// The computed last day of a term.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deadline {
    pub date: Date,
    /// The notes of the provisional calendars that the date is based on, if any.
    pub provisional: Option<String>,
}

/// A service's two deadlines: the authority's, and the one by which the result must be at the office.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceDeadlines {
    /// The deadline for execution by the authority.
    pub execution: Deadline,
    /// The deadline for the result to reach the office: execution plus delivery.
    pub ready: Deadline,
}

/// A period that does not count towards a term.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pause {
    /// The day the pause began, which is the last day that counts.
    pub since: Date,
    /// The day the pause ended. Counting continues on the next day.
    pub resumed: Date,
}

/// A SHA-256 of the inputs that all deadlines share: the calendars, and each office's region and UTC offset.
pub type DeadlineBasis = [u8; 32];

/// The type of a day in a production calendar.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DayType {
    Working,
    /// A working day that is one hour shorter.
    Short,
    Off,
}

impl Calendar {
    /// Returns the day's type if this calendar lists it explicitly. A regional calendar lists only its
    /// additions.
    pub(crate) fn listed_type(&self, date: Date) -> Option<DayType> {
        if self.holidays.iter().any(|holiday| holiday.date == date)
            || self.moved.iter().any(|moved| moved.to == date)
        {
            Some(DayType::Off)
        } else if self.short.contains(&date) {
            Some(DayType::Short)
        } else if self.moved.iter().any(|moved| moved.from == date) {
            Some(DayType::Working)
        } else {
            None
        }
    }

    /// Returns the year's counts of (working days, short days among them, days off), for comparison with the
    /// published totals.
    pub fn counts(&self) -> (u16, u16, u16) {
        let (mut working, mut short, mut off) = (0, 0, 0);
        let mut day = Date::new(self.year, 1, 1).ok();
        while let Some(date) = day.filter(|date| date.year() == self.year) {
            match self.listed_type(date).unwrap_or_else(|| by_weekday(date)) {
                DayType::Working => working += 1,
                DayType::Short => {
                    working += 1;
                    short += 1;
                }
                DayType::Off => off += 1,
            }
            day = date.tomorrow().ok();
        }
        (working, short, off)
    }

    /// Returns the year's working hours for a 40-hour week: eight a day, and one less on short days.
    pub fn hours_of_40(&self) -> u32 {
        let (working, short, _) = self.counts();
        u32::from(working) * 8 - u32::from(short)
    }
}

fn by_weekday(date: Date) -> DayType {
    match date.weekday() {
        Weekday::Saturday | Weekday::Sunday => DayType::Off,
        _ => DayType::Working,
    }
}

/// Collects the notes of the provisional calendars used in a calculation.
#[derive(Default)]
struct ProvisionalNotes(Vec<String>);

impl ProvisionalNotes {
    fn add(&mut self, calendar: &Calendar) {
        if let Some(reason) = &calendar.provisional
            && !self.0.contains(reason)
        {
            self.0.push(reason.clone());
        }
    }

    fn into_note(self) -> Option<String> {
        if self.0.is_empty() { None } else { Some(self.0.join("; ")) }
    }
}

fn tomorrow(date: Date) -> Result<Date, CatalogueError> {
    date.tomorrow().map_err(|_| CatalogueError::OutOfRange { near: date })
}

impl Catalogue {
    /// Returns the type of a day in a region, or nationwide if `region` is empty. A regional calendar
    /// overrides the national one.
    pub fn day_type(&self, date: Date, region: &str) -> Result<DayType, CatalogueError> {
        self.day_type_noting(date, region, &mut ProvisionalNotes::default())
    }

    pub fn is_working_day(&self, date: Date, region: &str) -> Result<bool, CatalogueError> {
        Ok(self.day_type(date, region)? != DayType::Off)
    }

    /// Returns the last day of a term triggered by an event on `start`.
    pub fn deadline(&self, term: &Term, start: Date, region: &str) -> Result<Deadline, CatalogueError> {
        let mut notes = ProvisionalNotes::default();
        let date = self.term_end(term, start, region, &mut notes)?;
        Ok(Deadline { date, provisional: notes.into_note() })
    }

    /// Returns `date` if it is a working day, or else the next working day (Civil Code 193).
    pub fn next_working_day(&self, date: Date, region: &str) -> Result<Deadline, CatalogueError> {
        let mut notes = ProvisionalNotes::default();
        let date = self.roll(date, region, &mut notes)?;
        Ok(Deadline { date, provisional: notes.into_note() })
    }

    /// Returns `date` if it is a working day, or else the previous working day.
    pub fn last_working_day(&self, date: Date, region: &str) -> Result<Date, CatalogueError> {
        let mut day = date;
        for _ in 0..DAYS_OFF_RUN_MAX {
            if self.is_working_day(day, region)? {
                return Ok(day);
            }
            day = day.yesterday().map_err(|_| CatalogueError::OutOfRange { near: date })?;
        }
        Err(CatalogueError::OutOfRange { near: date })
    }

    /// Returns both deadlines of a service for a case accepted on `start`.
    pub fn service_deadlines(
        &self,
        service: &Service,
        start: Date,
        region: &str,
    ) -> Result<ServiceDeadlines, CatalogueError> {
        self.paused_deadlines(&service.terms(), start, &[], region)
    }

    /// Returns both deadlines of a case accepted on `start`, excluding `pauses`, which must be in
    /// chronological order. A pause that began after the term ended has no effect.
    pub fn paused_deadlines(
        &self,
        terms: &ServiceTerms,
        start: Date,
        pauses: &[Pause],
        region: &str,
    ) -> Result<ServiceDeadlines, CatalogueError> {
        let mut notes = ProvisionalNotes::default();
        let (mut from, mut left) = (start, terms.execution);
        for pause in pauses.iter().filter(|pause| pause.resumed > pause.since) {
            if pause.since > self.term_end(&left, from, region, &mut ProvisionalNotes::default())? {
                break;
            }
            let gone = self.count(left.kind, from, pause.since, region, &mut notes)?;
            left.days = left.days.saturating_sub(gone);
            from = pause.resumed;
        }
        let date = self.term_end(&left, from, region, &mut notes)?;
        self.with_delivery(&terms.delivery, Deadline { date, provisional: notes.into_note() }, region)
    }

    /// Returns the deadlines after a suspension for a case whose terms were not recorded. The execution days
    /// that remained on `suspended` continue from `resumed`. A term that had already ended is unchanged.
    pub fn resumed_deadlines(
        &self,
        service: &Service,
        before: &ServiceDeadlines,
        suspended: Date,
        resumed: Date,
        region: &str,
    ) -> Result<ServiceDeadlines, CatalogueError> {
        if suspended > before.execution.date || resumed <= suspended {
            return Ok(before.clone());
        }
        let left = self.days_between(service.execution.kind, suspended, before.execution.date, region)?;
        let execution = self.deadline(&Term { days: left, kind: service.execution.kind }, resumed, region)?;
        self.with_delivery(&service.delivery, execution, region)
    }

    /// Fails with the first calendar that is missing for a term that begins within [`CALENDAR_NOTICE_DAYS`]: an active
    /// service's execution with its delivery, a suspension, or the storage of a result.
    pub fn expect_calendars_ahead(
        &self,
        today: Date,
        regions: &BTreeSet<&str>,
    ) -> Result<(), CatalogueError> {
        let mut distinct = Vec::new();
        for service in self.services().filter(|service| service.active) {
            let suspensions = service.suspensions.iter().filter_map(|reason| reason.longest);
            let single = suspensions.chain(service.storage.as_ref().map(|storage| storage.term));
            for terms in
                single.map(|term| [term, Term::working(0)]).chain([[service.execution, service.delivery]])
            {
                if !distinct.contains(&terms) {
                    distinct.push(terms);
                }
            }
        }
        let start = crate::time::plus_days(today, CALENDAR_NOTICE_DAYS.into());
        for region in regions {
            for [first, second] in &distinct {
                self.day_type(today, region)?;
                let end = self.deadline(second, self.deadline(first, start, region)?.date, region)?.date;
                // A term in calendar days does not read the years that it passes through.
                self.days_between(DayKind::Working, today, end, region)?;
            }
        }
        Ok(())
    }

    /// Returns the digest of the inputs that all deadlines share. If it changes, deadlines must be
    /// recalculated.
    pub fn deadline_basis(&self, directory: &Directory) -> DeadlineBasis {
        let mut hasher = Sha256::new();
        self.calendars().for_each(|calendar| hasher.update(format!("{calendar:?}\n")));
        for office in directory.offices() {
            hasher.update(format!("{:?}\n", (&office.code, &office.region, office.utc_offset_minutes)));
            hasher.update(&office.details.successor);
        }
        for agreement in
            self.authorities().filter_map(|own| own.agreement.as_ref()).filter(|own| own.transfer.is_some())
        {
            hasher.update(format!("{:?}\n", (&agreement.contract, agreement.transfer)));
        }
        hasher.finalize().into()
    }

    /// Counts the days of a kind after `from`, up to and including `to`. Returns zero if `to` is not later.
    pub fn days_between(
        &self,
        kind: DayKind,
        from: Date,
        to: Date,
        region: &str,
    ) -> Result<u16, CatalogueError> {
        self.count(kind, from, to, region, &mut ProvisionalNotes::default())
    }

    fn count(
        &self,
        kind: DayKind,
        from: Date,
        to: Date,
        region: &str,
        notes: &mut ProvisionalNotes,
    ) -> Result<u16, CatalogueError> {
        let mut count = 0_u16;
        let mut date = from;
        while date < to {
            date = tomorrow(date)?;
            let counts =
                kind == DayKind::Calendar || self.day_type_noting(date, region, notes)? != DayType::Off;
            count = count.checked_add(u16::from(counts)).ok_or(CatalogueError::OutOfRange { near: date })?;
        }
        Ok(count)
    }

    fn with_delivery(
        &self,
        delivery: &Term,
        execution: Deadline,
        region: &str,
    ) -> Result<ServiceDeadlines, CatalogueError> {
        let mut ready = if delivery.days == 0 {
            execution.clone()
        } else {
            self.deadline(delivery, execution.date, region)?
        };
        if let Some(mark) = &execution.provisional {
            ready.provisional = Some(match ready.provisional.take() {
                Some(own) if own != *mark => format!("{mark}; {own}"),
                _ => mark.clone(),
            });
        }
        Ok(ServiceDeadlines { execution, ready })
    }

    fn term_end(
        &self,
        term: &Term,
        start: Date,
        region: &str,
        notes: &mut ProvisionalNotes,
    ) -> Result<Date, CatalogueError> {
        if term.days > TERM_DAYS_MAX {
            return Err(CatalogueError::OutOfRange { near: start });
        }
        let mut date = start;
        match term.kind {
            DayKind::Calendar => {
                for _ in 0..term.days {
                    date = tomorrow(date)?;
                }
            }
            DayKind::Working => {
                for _ in 0..term.days {
                    date = self.roll(tomorrow(date)?, region, notes)?;
                }
            }
        }
        self.roll(date, region, notes)
    }

    fn roll(&self, from: Date, region: &str, notes: &mut ProvisionalNotes) -> Result<Date, CatalogueError> {
        let mut date = from;
        for _ in 0..DAYS_OFF_RUN_MAX {
            if self.day_type_noting(date, region, notes)? != DayType::Off {
                return Ok(date);
            }
            date = tomorrow(date)?;
        }
        Err(CatalogueError::OutOfRange { near: from })
    }

    fn day_type_noting(
        &self,
        date: Date,
        region: &str,
        notes: &mut ProvisionalNotes,
    ) -> Result<DayType, CatalogueError> {
        let year = date.year();
        let country =
            self.calendar(year, "").ok_or(CatalogueError::YearMissing { year, region: String::new() })?;
        notes.add(country);
        let regional = match self.calendar(year, region) {
            Some(calendar) => Some(calendar),
            None if self.has_calendars_of(region) => {
                return Err(CatalogueError::YearMissing { year, region: region.to_owned() });
            }
            None => None,
        };
        let own = regional.and_then(|calendar| {
            notes.add(calendar);
            calendar.listed_type(date)
        });
        Ok(own.or_else(|| country.listed_type(date)).unwrap_or_else(|| by_weekday(date)))
    }
}
