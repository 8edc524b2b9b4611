//! The identities of a case's members, stored as the parts `party:N`.
//!
//! Without these parts, ids follow from positions. The first correction that moves, adds or removes somebody stores them. A part
//! holds details only for a former member, whom the case's history still names.

use crate::{
    case::{Case, Event, get},
    mutants::{self, Fault},
    people::{Applicant, RepresentationBasis, hidden_key},
    privacy::Party,
    refusal::{FIELD_INVALID, Refusal, refuse},
    rows::{self, Row},
    typed,
};
use std::{collections::BTreeSet, sync::Arc};

/// The highest id that a correction may assign. An id is one byte of an index key.
pub(crate) const ID_MAX: u32 = 120;

impl Case {
    /// Returns the members in the order of the applicants, and then the former ones.
    pub fn members(&self) -> Vec<Party> {
        let (mut members, stored) =
            (Party::members(self.applicants()), || self.parties.iter().map(|(_, party)| &**party));
        for member in &mut members {
            let own = stored()
                .find(|own| (own.position, own.representative) == (member.position, member.representative));
            member.id = own.map_or(member.id, |own| own.id);
        }
        members.extend(stored().filter(|party| party.is_former()).cloned());
        members
    }

    /// Returns everybody whose personal data the case holds.
    pub fn people(&self) -> Vec<Party> {
        self.members().into_iter().filter(Party::is_person).collect()
    }

    /// Returns one member for each applicant: the person or organisation for whom the case is.
    pub fn parties(&self) -> Vec<Party> {
        self.members().into_iter().filter(Party::is_applicant).collect()
    }

    pub(crate) fn party(&self, id: u32) -> Result<Party, Refusal> {
        let parties = self.parties();
        parties.iter().find(|party| party.id == id).cloned().ok_or_else(|| {
            let known: Vec<_> = parties.iter().map(|party| party.id.to_string()).collect();
            refuse(FIELD_INVALID).with("party_id", format!("one of {}", known.join(", ")))
        })
    }

    /// Returns the names by which a caller is checked: of those who have this number, or of all parties for a case's number.
    pub fn caller_name(&self, number: &str) -> String {
        let (members, phone, number) =
            (self.members(), typed::phone_key(&typed::phone(number)), typed::applicant_number(number));
        let has_it = |one: &&Party| {
            one.has_identifier(&number)
                || phone.is_some() && typed::phone_key(one.field("contact.phone")) == phone
        };
        let mut names: Vec<_> =
            members.iter().filter(|one| !one.is_former()).filter(has_it).map(Party::name).collect();
        if names.is_empty() {
            names = self.applicants().map(Applicant::display_name).collect();
        }
        names.dedup();
        names.join(", ")
    }

    /// Returns true if both cases are for the same party, or have the same parent or guardian. An attorney serves strangers.
    pub fn shares_party_with(&self, other: &Self) -> bool {
        use RepresentationBasis::{Guardian, Parent};
        let [own, others] = [self, other].map(|case| {
            let is_family = |one: &Party| match &*case.applicants[usize::from(one.position) - 1] {
                Applicant::AuthorisedRepresentative(own) => matches!(own.basis, Parent | Guardian),
                _ => false,
            };
            Vec::from_iter(
                Party::members(case.applicants())
                    .into_iter()
                    .filter(|one| !one.representative || is_family(one)),
            )
        });
        own.iter().any(|one| others.iter().any(|other| one.is_same(other)))
    }

    /// Returns when a member last withdrew their consent, in whichever capacity. A withdrawal from below feature level 10
    /// counts for everybody.
    pub fn consent_withdrawn_ms(&self, member: &Party) -> Option<i64> {
        let restrictions = self.restrictions();
        let is_own = |id: u32| {
            id == member.id || self.members().iter().any(|other| other.id == id && other.is_same(member))
        };
        let own = restrictions.withdrawals.iter().filter(|(id, _)| is_own(**id)).map(|(_, at_ms)| *at_ms);
        own.chain(restrictions.consent_withdrawn_ms).max()
    }

    /// Returns the event that gives the case these members, unless it has them.
    pub(crate) fn identify(&self, members: Vec<Party>) -> Option<Event> {
        let is_known = members == self.members() && self.parties.is_empty();
        let parts = members
            .into_iter()
            .map(|one| Arc::new(if one.is_former() { one } else { Party { fields: Vec::new(), ..one } }));
        let changed: Vec<_> = parts.filter(|part| get(&self.parties, part.id) != Some(part)).collect();
        (!is_known && !changed.is_empty()).then_some(Event::Identified(changed))
    }

    /// Returns the rows by which only the privacy search finds a former member.
    pub(crate) fn party_rows(&self, id: u8, opened_ms: i64) -> Vec<Row> {
        let party = get(&self.parties, id.into()).filter(|_| !mutants::is_active(Fault::ForgetFormerParties));
        let texts = party
            .iter()
            .flat_map(|one| one.identifiers().into_iter().chain(one.name_parts().next().map(str::to_owned)));
        let keys: BTreeSet<_> = texts.filter_map(|text| hidden_key(&text)).collect();
        keys.iter().map(|key| rows::case_by_further_applicant(key, opened_ms, id)).collect()
    }
}
