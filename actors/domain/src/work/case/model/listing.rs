//! Indexes a case by its applicants' names and telephone numbers, and by its officer.
//!
//! These rows belong to the applicant and officer parts, and were introduced with a feature level. A case has
//! them only from [`Event::Listed`] on, which touches all those parts. The event is needed because rows are
//! diffed before and after each event: without it, an older case would appear to have rows that were never
//! written.

use crate::{
    case::ledger::List,
    case::ledger::claims::Standing,
    case::{Assignment, Case, Event, officer::is_done, part_name},
    entity::{Context, Decision, PartName, Row},
    level,
    rows::{self, Table},
};
use std::{collections::BTreeSet, sync::Arc};

impl Case {
    /// Returns false if the case was opened before these indexes existed and has yet to be indexed in the
    /// background.
    pub fn is_listed(&self) -> bool {
        self.listed
    }

    /// Extends a decision to give an older case the index rows and case number that the cluster's feature
    /// level now allows.
    pub(crate) fn with_upgrade(&self, mut decision: Decision<Self>, context: &Context<'_>) -> Decision<Self> {
        if !self.listed && level::allows(context.level, level::NUMBERS) {
            let opener = self.root.opened.as_ref().filter(|opened| opened.by.kind == "operator");
            let own = opener.map(|opened| Arc::new(Assignment::own(&opened.by.id, opened.at_ms)));
            let officer = self.officer.clone().or(own);
            decision.events.push(listed(self.applicants.len(), officer));
        }
        self.with_number(decision, context)
    }

    /// Returns the event that gives a case the index rows of feature level 11, if it lacks them.
    pub fn missing_search_rows(&self, level: u32) -> Option<Event> {
        let applicants = u32::try_from(self.applicants.len()).unwrap_or(u32::MAX);
        (self.root.opened.is_some() && !self.ledger().indexed && level::allows(level, level::LEDGERS))
            .then(|| crate::case::ledger::Entry::Indexed { applicants }.into())
    }

    /// Returns the case's keys in the name or telephone index, in index order.
    pub fn keys_in(&self, table: Table) -> BTreeSet<Vec<u8>> {
        let parts = (1..).zip(&self.applicants).map(|(number, _)| part_name("applicant", number));
        let rows = parts.flat_map(|part| self.part_rows(&part));
        rows.filter(|row| row.table == table).map(|row| row.key).collect()
    }

    /// Returns the index rows of a part.
    pub(crate) fn part_rows(&self, part: &str) -> Vec<Row> {
        if part.starts_with("imported:") {
            return self.imported().map(|imported| imported.row()).into_iter().collect();
        }
        let opened_ms = self.root.opened.as_ref().map_or(0, |opened| opened.at_ms);
        if let Some(id) = part.strip_prefix("party:") {
            return self.party_rows(id.parse().unwrap_or(0), opened_ms);
        }
        if part.starts_with("copies:") {
            return self
                .recorded
                .iter()
                .flat_map(|own| own.payment.iter().chain(&own.issuers).chain(&own.opener))
                .map(|key| rows::case_by_applicant(key, opened_ms))
                .collect();
        }
        if part.starts_with("ledger:") {
            return self
                .ledger()
                .lists
                .keys
                .iter()
                .chain(&self.ledger().indexed.then(|| List::Service.key(&self.root.service)))
                .chain(&self.ledger().queued.keys())
                .chain(&self.has_claim(Standing::Claimed).then(|| List::Claimed.key("")))
                .map(|key| rows::case_by_further_applicant(key, opened_ms, 0))
                .collect();
        }
        if part.starts_with("complex:") {
            return self.complex_rows();
        }
        if part.starts_with("restrictions:") {
            return self.restrictions().row().into_iter().collect();
        }
        // A correction may list the keys before the case itself is listed.
        if let Some(number) = part.strip_prefix("keys:") {
            return self.key_rows(number.parse().unwrap_or(0), opened_ms);
        }
        let (true, Some(_), Some((kind, number))) = (self.listed, &self.root.opened, part.split_once(':'))
        else {
            return Vec::new();
        };
        let office = &self.root.office;
        match kind {
            "applicant" => {
                let number: u8 = number.parse().unwrap_or(0);
                let applicant = number.checked_sub(1).and_then(|at| self.applicants.get(usize::from(at)));
                let Some(applicant) = applicant else { return Vec::new() };
                let (names, phones) = (applicant.name_keys(), applicant.phone_keys());
                let mut found = Vec::new();
                for office in [office.as_str()].into_iter().chain(self.other_holder()) {
                    found
                        .extend(names.iter().map(|name| rows::case_by_name(office, name, opened_ms, number)));
                    found.extend(
                        phones.iter().map(|phone| rows::case_by_phone(office, phone, opened_ms, number)),
                    );
                }
                // Released data has at most 9 of these rows. Only a represented organisation loses some, and only the holder's.
                found.truncate(9);
                if self.ledger().indexed {
                    found.extend(
                        names
                            .iter()
                            .map(|name| rows::case_by_name(rows::ALL_OFFICES, name, opened_ms, number)),
                    );
                    found.extend(
                        phones
                            .iter()
                            .map(|phone| rows::case_by_phone(rows::ALL_OFFICES, phone, opened_ms, number)),
                    );
                    for own in [office.as_str()].into_iter().chain(self.other_holder()) {
                        found.extend(rows::case_by_fragments(own, own == office, &names, number));
                    }
                }
                found
            }
            "request" => self.request_row(number.parse().unwrap_or(0)).into_iter().collect(),
            "officer" if !is_done(self.state()) => {
                let officer = self.officer.iter().filter(|assignment| !assignment.officer.is_empty());
                let due = self
                    .root
                    .due
                    .as_ref()
                    .filter(|_| self.state().term_runs())
                    .map(|due| due.deadlines.execution.date);
                let set = (self.ledger().indexed && self.is_at_authority())
                    .then(|| rows::case_at_authority(&self.root.service, rows::KeyDay::of(due), opened_ms));
                officer
                    .map(|assignment| rows::case_by_officer(&assignment.officer, opened_ms))
                    .chain(set)
                    .collect()
            }
            _ => Vec::new(),
        }
    }
}

impl Assignment {
    /// Returns the implicit assignment of a case to the operator who opened it.
    pub(crate) fn own(officer: &str, opened_ms: i64) -> Self {
        Self { officer: officer.to_owned(), since_ms: opened_ms, by_load: false }
    }
}

pub(crate) fn listed(applicants: usize, officer: Option<Arc<Assignment>>) -> Event {
    Event::Listed { applicants: u32::try_from(applicants).unwrap_or(u32::MAX), officer }
}

/// Returns the parts that get their rows with [`Event::Listed`].
pub(crate) fn parts(applicants: u32) -> Vec<PartName> {
    let applicants = (1..=applicants).map(|number| part_name("applicant", number));
    applicants.chain([part_name("officer", 1)]).collect()
}
