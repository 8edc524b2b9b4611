//! Dated absences of officers and heads, and their substitutes (R-C13).
//!
//! An absence changes no rights. Its cause is not stored, because an illness is a special category of personal data.

use super::{Directory, Event, Person};
use crate::{
    access,
    entity::{Context, Refusal},
    refusal::{
        ABSENCE_DATES, ABSENCE_OVERLAPS, ABSENCE_ROLE, DIRECTORY_ENTRY_UNKNOWN, SUBSTITUTE_ABSENT,
        SUBSTITUTE_UNFIT, refuse,
    },
    time::{local_date, plus_days},
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum number of a person's current and planned absences.
const ABSENCES_MAX: usize = 20;
/// The greatest distance of an absence's days from today. Parental leave lasts a little over three years.
const DAYS_MAX: i32 = 4 * 366;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Absence {
    pub first_day: Date,
    pub last_day: Date,
    /// The id of the colleague who stands in. May be empty.
    pub substitute: String,
}

impl Absence {
    pub fn covers(&self, day: Date) -> bool {
        (self.first_day..=self.last_day).contains(&day)
    }

    fn overlaps(&self, other: &Self) -> bool {
        self.first_day <= other.last_day && other.first_day <= self.last_day
    }

    fn period(&self) -> String {
        format!("{} – {}", self.first_day, self.last_day)
    }
}

/// A person's absences, ordered by date. They do not overlap.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Absences {
    pub person: String,
    pub periods: Vec<Absence>,
}

impl Directory {
    /// Returns a person's absences, ordered by date. Those that have ended stay until the next one is entered.
    pub fn absences(&self, person: &str) -> &[Absence] {
        self.absences.get(person).map_or(&[], |all| &all.periods)
    }

    pub fn absence_on(&self, person: &str, day: Date) -> Option<&Absence> {
        self.absences(person).iter().find(|absence| absence.covers(day))
    }

    /// Returns the ids of the people for whom `substitute` stands in on that day.
    pub fn substituted_by<'a>(&'a self, substitute: &'a str, day: Date) -> impl Iterator<Item = &'a str> {
        self.absences.keys().map(String::as_str).filter(move |id| {
            self.absence_on(id, day).is_some_and(|absence| absence.substitute == substitute)
        })
    }

    /// Returns the date in the person's first office.
    pub fn today_of(&self, person: &Person, now_ms: i64) -> Date {
        let office = person.offices.first().and_then(|code| self.office(code));
        local_date(now_ms, office.map_or(0, |office| office.utc_offset_minutes))
    }

    /// Checks that the caller is an administrator, or the head of an office where the person works.
    pub(super) fn expect_superior(&self, person: &str, context: &Context<'_>) -> Result<(), Refusal> {
        let mut offices = self.person(person).into_iter().flat_map(|person| &person.offices);
        if context.origin.principal.kind == "operator"
            && offices.any(|office| access::head_of(context, office).is_ok())
        {
            return Ok(());
        }
        access::administrator(context)
    }

    /// Adds an absence, or replaces the one with the same first day.
    pub(super) fn put_absence(&self, id: &str, new: &Absence, now_ms: i64) -> Result<Vec<Event>, Refusal> {
        let person = self.person(id).ok_or_else(|| refuse(DIRECTORY_ENTRY_UNKNOWN).with("person", id))?;
        if !person.offices.iter().any(|office| person.works_on_cases_in(office)) {
            return Err(refuse(ABSENCE_ROLE));
        }
        let today = self.today_of(person, now_ms);
        if new.last_day < new.first_day.max(today)
            || new.first_day < plus_days(today, -DAYS_MAX)
            || new.last_day > plus_days(today, DAYS_MAX)
        {
            return Err(refuse(ABSENCE_DATES).with("period", new.period()));
        }
        let mut periods = self.absences(id).to_vec();
        periods.retain(|old| old.last_day >= today && old.first_day != new.first_day);
        if let Some(other) = periods.iter().find(|old| old.overlaps(new)) {
            return Err(refuse(ABSENCE_OVERLAPS).with("period", other.period()));
        }
        super::limit("absences", periods.len(), ABSENCES_MAX, false)?;
        self.check_substitute(person, new, today)?;
        periods.push(new.clone());
        periods.sort_by_key(|absence| absence.first_day);
        Ok(self.replace_absences(id, periods))
    }

    fn check_substitute(&self, absent: &Person, absence: &Absence, today: Date) -> Result<(), Refusal> {
        if absence.substitute.is_empty() {
            return Ok(());
        }
        let is_colleague = |other: &Person| {
            other.id != absent.id && absent.offices.iter().any(|office| other.works_on_cases_in(office))
        };
        if !self.person(&absence.substitute).is_some_and(is_colleague) {
            return Err(refuse(SUBSTITUTE_UNFIT));
        }
        match self
            .absences(&absence.substitute)
            .iter()
            .find(|own| own.last_day >= today && own.overlaps(absence))
        {
            Some(own) => Err(refuse(SUBSTITUTE_ABSENT).with("period", own.period())),
            None => Ok(()),
        }
    }

    pub(super) fn remove_absence(&self, id: &str, first_day: Date) -> Result<Vec<Event>, Refusal> {
        let mut periods = self.absences(id).to_vec();
        periods.retain(|absence| absence.first_day != first_day);
        if periods.len() == self.absences(id).len() {
            return Err(refuse(DIRECTORY_ENTRY_UNKNOWN).with("absence", first_day.to_string()));
        }
        Ok(self.replace_absences(id, periods))
    }

    /// Removes a leaver's absences and substitutions, so that a later holder of the id does not inherit them.
    pub(super) fn remove_from_absences(&self, id: &str) -> Vec<Event> {
        let changes = self.absences.values().flat_map(|all| {
            let mut periods = if all.person == id { Vec::new() } else { all.periods.clone() };
            periods.iter_mut().filter(|one| one.substitute == id).for_each(|one| one.substitute.clear());
            self.replace_absences(&all.person, periods)
        });
        changes.collect()
    }

    fn replace_absences(&self, id: &str, periods: Vec<Absence>) -> Vec<Event> {
        if self.absences(id) == periods {
            return Vec::new();
        }
        vec![Event::AbsencesPut(Arc::new(Absences { person: id.to_owned(), periods }))]
    }
}
