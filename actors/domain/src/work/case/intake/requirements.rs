//! What the rules of its service require of a case: documents, requests and who may collect.
//!
//! Nothing here is stored. It follows from the case's edition, its parties, the facts of its answers and its day of acceptance.

use crate::{
    case::{Case, GroupState, State, StepKind},
    catalogue::{Dated, DocumentKind, DocumentNeed, Service},
    people::Applicant,
    time::local_date,
};
use jiff::civil::Date;
use okno_application::rules::{Party, PartyFact, Requirements};

/// A draft does not know its office's time zone, so its day is that of Moscow.
const DRAFT_OFFSET_MINUTES: i32 = 180;

fn party(applicant: &Applicant) -> Party<'_> {
    let (own, representative) = match applicant {
        Applicant::AuthorisedRepresentative(one) => (&*one.principal, one.basis.name()),
        Applicant::ForeignEntityRepresentative(_) => (applicant, "attorney"),
        own => (own, "none"),
    };
    let sex = match own {
        Applicant::Person(one) => one.sex,
        Applicant::ForeignPerson(one) => one.sex,
        _ => None,
    };
    let (role, kind) = (applicant.role(), applicant.receiver_kind().name());
    Party { role, kind, born: own.birth_date(), sex: sex.map_or("", |sex| sex.name()), representative }
}

impl Case {
    /// Applies the rules for the day of acceptance. A draft is judged for `today`.
    pub(crate) fn requirements_on(&self, service: &Service, today: Date) -> Requirements {
        let day = self.root.due.as_ref().map_or(today, |due| due.accepted_on);
        let facts = self.answers().map_or(&[][..], |answers| &answers.notes.facts);
        Requirements::of(&service.details.rules, &Vec::from_iter(self.applicants().map(party)), facts, day)
    }

    /// Applies the rules for the day of acceptance, or for the day of a draft's last change.
    pub fn requirements(&self, service: &Service) -> Requirements {
        self.requirements_on(service, local_date(self.root.changed_ms, DRAFT_OFFSET_MINUTES))
    }

    /// Returns the facts that the service's rules use and that a party has not given, each with the party's position from 0.
    pub fn unknown_facts(&self, service: &Service) -> Vec<(usize, PartyFact)> {
        let conditions = || service.details.rules.iter().flat_map(|rule| &rule.when);
        let unknown =
            |(at, one)| party(one).unknown_facts(conditions()).into_iter().map(move |fact| (at, fact));
        self.applicants().enumerate().flat_map(unknown).collect()
    }

    /// Returns the payer's position among the applicants, from 1.
    pub fn payer(&self, catalogue: Dated<'_>) -> usize {
        self.service(catalogue).map_or(0, |service| self.requirements(service).payer) + 1
    }

    /// Returns the required documents that the case lacks.
    pub fn lacking<'a>(&self, service: &'a Service, needs: &Requirements) -> Vec<&'a DocumentKind> {
        let required = service
            .documents
            .iter()
            .filter(|kind| needs.document(&kind.code).unwrap_or(kind.need == DocumentNeed::Required));
        required.filter(|kind| self.documents().all(|document| document.kind != kind.code)).collect()
    }

    /// Returns the documents that the applicant must still bring. Those of an imported case are unknown.
    pub fn owed_documents<'a>(&self, service: &'a Service) -> Vec<&'a DocumentKind> {
        let is_open = matches!(
            self.state(),
            State::Draft | State::Accepted | State::Interagency | State::AtAuthority | State::Suspended
        );
        if is_open && self.imported.is_none() {
            self.lacking(service, &self.requirements(service))
        } else {
            Vec::new()
        }
    }

    /// Returns the last day for missing documents: the day on which the case must go to the authority, or else be decided.
    pub fn documents_due(&self) -> Option<Date> {
        self.root.due.as_ref().map(|due| due.transfer.unwrap_or(due.deadlines.execution.date))
    }

    /// Returns true if the case is accepted, and neither its papers nor its files have left for the authority.
    pub fn is_correctable(&self) -> bool {
        let is_sent = matches!(self.sending(), Some((_, GroupState::Open | GroupState::Satisfied { .. })));
        self.awaits_transfer() && !is_sent && self.imported.is_none()
    }

    /// Returns the number of parties that have yet to collect, once one of them has.
    pub fn copies_left(&self) -> usize {
        if self.steps().any(|record| record.step.kind() == StepKind::HandOut) { self.owed().len() } else { 0 }
    }
}
