//! Closes an office in favour of its successor.
//!
//! A closed office takes no new work. It stays in the directory, because it owns its records for good. The successor's officers
//! and heads inherit it among their offices, and so reach its cases, registers and complaints. The paper of its open cases moves
//! to the successor when the leader recounts them.

use super::{Directory, Event, Office, Person};
use crate::refusal::{FIELD_INVALID, OFFICE_CLOSED, OFFICE_IN_USE, Refusal, refuse};
use std::{collections::BTreeMap, sync::Arc};

/// Returns the person with exactly those closed offices whose successors they work in.
pub(super) fn with_inherited(person: &Person, successions: &BTreeMap<&str, &str>) -> Person {
    let own = person.offices.iter().map(String::as_str).filter(|office| !successions.contains_key(office));
    let inherited = successions
        .iter()
        .filter(|(_, next)| person.offices.iter().any(|own| own == *next))
        .map(|(closed, _)| *closed);
    Person { offices: own.chain(inherited).map(str::to_owned).collect(), ..person.clone() }
}

impl Directory {
    /// Returns the successor of a closed office. It is never closed itself.
    pub fn successor(&self, code: &str) -> Option<&str> {
        Some(self.office(code)?.details.successor.as_str()).filter(|successor| !successor.is_empty())
    }

    /// Returns the office that receives this office's visitors.
    pub fn serving(&self, code: &str) -> Option<&Office> {
        self.office(self.successor(code).unwrap_or(code))
    }

    pub(crate) fn expect_open(&self, code: &str) -> Result<(), Refusal> {
        let Some(next) = self.serving(code).filter(|next| next.code != code) else { return Ok(()) };
        Err(Refusal {
            text_ru: format!("Офис закрыт, его дела ведёт {}", next.name),
            text_en: format!("The office has closed, and {} has its cases", next.name),
            ..refuse(OFFICE_CLOSED).with("successor", &next.code)
        })
    }

    pub(super) fn successions(&self) -> BTreeMap<&str, &str> {
        self.offices()
            .map(|office| (&*office.code, &*office.details.successor))
            .filter(|(_, next)| !next.is_empty())
            .collect()
    }

    pub(super) fn expect_vacated(&self, code: &str) -> Result<(), Refusal> {
        let people =
            self.people().filter(|person| person.offices.iter().any(|office| office == code)).count();
        let windows = self.windows(code).count();
        if people + windows > 0 {
            return Err(refuse(OFFICE_IN_USE)
                .with("people", people.to_string())
                .with("windows", windows.to_string()));
        }
        Ok(())
    }

    pub(super) fn close_office(&self, code: &str, successor: &str) -> Result<Vec<Event>, Refusal> {
        self.known_office(code).and(self.known_office(successor)).and(self.expect_open(successor))?;
        if code == successor {
            return Err(Refusal {
                text_ru: "Офис не может быть своим преемником".into(),
                text_en: "An office cannot be its own successor".into(),
                ..refuse(FIELD_INVALID).with("successor", code)
            });
        }
        let mut successions = self.successions();
        if successions.insert(code, successor).is_none() {
            self.expect_vacated(code)?;
        }
        successions.values_mut().filter(|next| **next == code).for_each(|next| *next = successor);
        let offices = self.offices().filter_map(|office| {
            let (next, mut closed) = (
                successions.get(&*office.code).filter(|next| **next != office.details.successor)?,
                office.clone(),
            );
            closed.details.successor = (*next).to_owned();
            Some(Event::OfficePut(Arc::new(closed)))
        });
        let people = self
            .people()
            .filter_map(|person| Some(with_inherited(person, &successions)).filter(|new| new != person));
        Ok(offices.chain(people.map(|person| Event::PersonPut(Arc::new(person)))).collect())
    }

    pub fn open_offices(&self) -> impl Iterator<Item = &Office> {
        self.offices().filter(|office| office.details.successor.is_empty())
    }
}
