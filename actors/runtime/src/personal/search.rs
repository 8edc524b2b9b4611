//! Finds the records of one person.
//!
//! A number identifies the person, and their cases then give their other numbers and their name. Whatever matches
//! only by name is marked as doubtful, because it may be a namesake's.

use super::{
    Personal,
    erasure::entries_of,
    record::{Content, Record, complainant, is_about},
};
use crate::CaseFilter;
use okno_domain::privacy::mentions;
use okno_domain::{
    case::Case,
    complaint::Complaint,
    entity::{EntityRef, Kind},
    entry::Entry,
    level,
    people::{NameQuery, applicant_key, hidden_key},
    privacy::{Party, request::RECORDS_MAX},
    register::words::Asked,
    typed::{self, name_key},
};
use okno_storage::error::StorageError;
use std::collections::BTreeSet;

/// A record with the person in it.
#[derive(Debug)]
pub struct Match {
    pub record: Record,
    pub party: Party,
    pub doubtful: bool,
}

/// Returns a person of whom only a number is known.
fn numbered(number: String) -> Party {
    Party { fields: vec![("snils".to_owned(), number)], ..Party::default() }
}

struct Search<'a> {
    data: Personal<'a>,
    found: Vec<Match>,
    partial: bool,
}

impl Search<'_> {
    fn has_room(&mut self) -> bool {
        self.partial |= self.found.len() >= RECORDS_MAX || !(self.data.in_time)();
        !self.partial
    }

    fn add(&mut self, record: Record, party: Party, doubtful: bool) {
        if self.found.iter().all(|known| known.record.entity != record.entity) && self.has_room() {
            self.found.push(Match { record, party, doubtful });
        }
    }

    /// Adds the cases of `filter` in which a party is `wanted`.
    fn cases(
        &mut self,
        filter: &CaseFilter,
        doubtful: bool,
        wanted: impl Fn(&Party) -> bool,
    ) -> Result<(), StorageError> {
        let mut after = None;
        while self.has_room() {
            let page = self.data.snapshot.list_cases(filter, after.as_ref(), RECORDS_MAX)?;
            for case in page.cases.into_iter().map(|read| read.value) {
                let mut parties = case.people();
                // Someone who applies for themselves and for a child is first of all an applicant.
                parties.sort_by_key(|party| (party.is_former(), party.representative));
                if let Some(party) = parties.into_iter().find(&wanted) {
                    let entity = EntityRef { kind: Kind::Case, id: case.id().to_owned() };
                    self.add(Record { entity, content: Content::Case(Box::new(case)) }, party, doubtful);
                }
            }
            after = page.next;
            if after.is_none() {
                break;
            }
        }
        Ok(())
    }

    /// Adds the cases that have one of `numbers`, and returns these together with the person's other numbers.
    fn by_numbers(&mut self, mut numbers: Vec<String>) -> Result<Vec<String>, StorageError> {
        let mut at = 0;
        while let Some(number) = numbers.get(at).cloned() {
            // A mistyped document number in one case must not lead to the person who really has it.
            let first = self.found.first().map(|first| first.party.clone()).unwrap_or_default();
            for key in [applicant_key(&number), hidden_key(&number)].into_iter().flatten() {
                let wanted = |party: &Party| party.has_identifier(&number) && !party.differs_from(&first);
                self.cases(&CaseFilter::Applicant(key), false, wanted)?;
            }
            for more in self.found.iter().flat_map(|one| one.party.identifiers()) {
                if numbers.iter().all(|known| name_key(known) != name_key(&more)) {
                    numbers.push(more);
                }
            }
            at += 1;
        }
        // A СНИЛС and a passport's number can be mistyped into someone else's, so another name raises a doubt.
        let first = self.found.first().map(|first| first.party.clone()).unwrap_or_default();
        let given = |party: &Party| name_key(party.field("name.first_name"));
        self.found.iter_mut().for_each(|one| one.doubtful = given(&one.party) != given(&first));

        Ok(numbers)
    }

    fn by_name(&mut self, person: &Party) -> Result<(), StorageError> {
        let Some(name) = NameQuery::parse(&person.name()) else { return Ok(()) };
        let current = self
            .data
            .world
            .directory
            .index_offices()
            .into_iter()
            .map(|office| CaseFilter::Name { office, name: name.clone() });
        for filter in
            current.chain(person.name_parts().next().and_then(hidden_key).map(CaseFilter::Applicant))
        {
            self.cases(&filter, true, |party| {
                // An import or a portal can store a mistyped СНИЛС, which does not prove that this is somebody else.
                let is_mistyped =
                    |snils: &str| !snils.is_empty() && okno_application::validators::snils(snils).is_err();
                person.is_named_in(&party.name())
                    && (!party.differs_from(person) || is_mistyped(party.field("snils")))
            })?;
        }
        Ok(())
    }

    /// Adds the complaints whose complainant has one of these numbers or names. One with their number or about their own case is theirs for sure.
    fn complaints(&mut self, numbers: &[String], names: &[Party]) -> Result<(), StorageError> {
        let names = Vec::from_iter(numbers.iter().cloned().map(numbered).chain(names.iter().cloned()));
        let keys = mentions::hashes(numbers.iter().cloned());
        let has_key = |one: &Complaint| !one.head().keys.is_disjoint(&keys);
        let is_named = |one: &Complaint| {
            has_key(one)
                || names.iter().any(|person| {
                    person.is_named_in(complainant(one)) || person.is_identified_by(&[complainant(one)])
                })
        };
        let found = self.data.complaints(names.iter().flat_map(mentions::terms_of).collect(), is_named)?;
        self.partial |= found.is_none();
        for record in found.into_iter().flatten() {
            let Content::Complaint(complaint) = &record.content else { continue };
            let text = complainant(complaint);
            let sure = has_key(complaint)
                || names.iter().any(|person| person.is_identified_by(&[text]))
                || self.own_cases().any(|(case, known)| {
                    !known.doubtful && is_about(complaint, case) && !known.party.is_ruled_out_by(text)
                });
            let party = Party::named(complainant(complaint));
            self.add(record, party, !sure);
        }
        Ok(())
    }

    fn own_cases(&self) -> impl Iterator<Item = (&Case, &Match)> {
        self.found.iter().filter_map(|one| match &one.record.content {
            Content::Case(case) => Some((&**case, one)),
            _ => None,
        })
    }

    /// Adds the entries that the person's cases have created, and those that have one of their numbers or names.
    fn entries(&mut self, numbers: &[String], names: &[Party]) -> Result<(), StorageError> {
        let mut fed = Vec::new();
        // An entry is about the first applicant.
        for (case, known) in
            self.own_cases().filter(|(_, one)| one.party.position == 1 && !one.party.representative)
        {
            let entries = entries_of(self.data.snapshot, &self.data.world.catalogue, case)?;
            fed.extend(
                entries.into_iter().map(|entry| (entry, Party::named(&known.party.name()), known.doubtful)),
            );
        }
        fed.into_iter().for_each(|(entry, party, doubtful)| self.add(entry, party, doubtful));
        let texts = |entry: &Entry| {
            entry.head().content.values.iter().map(|value| value.text.clone()).collect::<Vec<_>>()
        };
        for register in self.data.world.catalogue.registers() {
            for key in numbers.iter().map(|number| name_key(number)) {
                let has = |entry: &Entry| texts(entry).iter().any(|text| name_key(text) == key);
                self.search_register(&register.code, &key, (Party::default(), false), has)?;
            }
            for person in names {
                let has = |entry: &Entry| person.is_named_in(&texts(entry).join(" "));
                self.search_register(
                    &register.code,
                    person.name_parts().next().unwrap_or_default(),
                    (Party::named(&person.name()), true),
                    has,
                )?;
            }
        }
        Ok(())
    }

    fn search_register(
        &mut self,
        register: &str,
        word: &str,
        (party, doubtful): (Party, bool),
        wanted: impl Fn(&Entry) -> bool,
    ) -> Result<(), StorageError> {
        let (asked, mut after) = (Asked::parse(word), None);
        while asked.longest().is_some() && self.has_room() {
            let Some(page) = self.data.snapshot.register_entries(
                register,
                &asked,
                after.as_ref(),
                RECORDS_MAX,
                &wanted,
            )?
            else {
                break;
            };
            for (id, entry) in page.items {
                let record = Record {
                    entity: EntityRef { kind: Kind::Entry, id },
                    content: Content::Entry(Box::new(entry)),
                };
                self.add(record, party.clone(), doubtful);
            }
            after = page.next;
            if after.is_none() {
                break;
            }
        }
        Ok(())
    }

    fn run(&mut self, text: &str) -> Result<(), StorageError> {
        let (numbers, names) = if text.contains(char::is_numeric) {
            let typed = [typed::applicant_number(text)].into_iter().chain(typed::applicant_numbers(text));
            let numbers = self.by_numbers(typed.collect::<BTreeSet<_>>().into_iter().collect())?;
            let mut seen = BTreeSet::new();
            let sure =
                self.found.iter().filter(|one| !one.doubtful && seen.insert(name_key(&one.party.name())));
            (numbers, sure.map(|one| one.party.clone()).collect())
        } else {
            (Vec::new(), vec![Party::named(text)])
        };
        // The sure matches come first, so that namesakes cannot use up the room.
        self.complaints(&numbers, &names)?;
        self.entries(&numbers, &names)?;
        names.iter().try_for_each(|person| self.by_name(person))
    }
}

/// The result of a search.
#[derive(Debug)]
pub struct Found {
    pub records: Vec<Match>,
    pub copies: Vec<super::PersonalCopy>,
    /// True if the person may have further records.
    pub partial: bool,
}

impl Personal<'_> {
    /// Finds the records of the person who has this number or name.
    pub fn find(self, text: &str) -> Result<Found, StorageError> {
        let mut search = Search { data: self, found: Vec::new(), partial: false };
        search.run(text)?;
        let sure =
            search.found.iter().filter(|one| !one.doubtful && matches!(one.record.content, Content::Case(_)));
        let mut forms: Vec<_> = sure.map(|one| one.party.clone()).collect();
        // Somebody who has no case is known only by what was typed.

        forms.push(if text.contains(char::is_numeric) {
            numbered(typed::applicant_number(text))
        } else {
            Party::named(text)
        });
        // Until the backfill ends, older cases are not found by their former parties, or by the people in their requests.
        let awaits = |level| self.level >= level && self.world.directory.cases_level() < level;
        let partial = search.partial || awaits(level::PARTIES) || awaits(level::DELIVERIES);
        Ok(Found { records: search.found, copies: self.copies_about(&forms)?, partial })
    }
}
