//! Follows people through a case's journal, for requests and cases from below feature level 10 and for corrected values.

use super::{
    Match,
    record::{Content, Record, complainant},
};
use crate::{Snapshot, query::events, work::entity_key};
use okno_domain::{
    case::{Case, Event, copies::Backfill, handover::HandoverEvent},
    catalogue::Catalogue,
    entity::{EntityRef, Kind},
    people::Applicant,
    privacy::{
        Party, PrivacyRequest,
        request::{RequestKind, Subject},
    },
    registry::AnyEvent,
};
use okno_storage::error::StorageError;
use std::{collections::BTreeSet, sync::Arc};

/// The number of a case's commits that are read at once.
const HISTORY_PAGE: usize = 500;

/// What a case's journal says about its members and its paper.
#[derive(Default)]
pub(super) struct Trace {
    /// The members after the opening and after each correction, with the time at which the cluster stored that.
    versions: Vec<(i64, Vec<Party>)>,
    registers: BTreeSet<EntityRef>,
}

impl Trace {
    pub fn of(snapshot: &Snapshot, case: &Case) -> Result<Self, StorageError> {
        let (mut trace, mut applicants, mut after) = (Self::default(), Vec::new(), 0);
        let Ok(key) = entity_key(&EntityRef { kind: Kind::Case, id: case.id().to_owned() }) else {
            return Ok(trace);
        };
        loop {
            let rows = snapshot.view.history(&key, after, HISTORY_PAGE)?;
            for row in &rows {
                for event in events(Kind::Case, &key, row)? {
                    if let AnyEvent::Case(event) = event {
                        trace.add(row.time_ms, event, &mut applicants);
                    }
                }
                after = row.index;
            }
            if rows.len() < HISTORY_PAGE {
                return Ok(trace);
            }
        }
    }

    fn add(&mut self, at_ms: i64, event: Event, applicants: &mut Vec<Arc<Applicant>>) {
        match event {
            Event::Opened(opened) => applicants.clone_from(&opened.opening.applicants),
            Event::ApplicantsReplaced(replaced) => *applicants = replaced.after,
            Event::ApplicantsCorrected(corrected) => {
                for (number, own) in (1..).zip(&mut *applicants) {
                    if let Some(one) = corrected.applicants.iter().find(|one| one.number == number) {
                        own.clone_from(&one.after);
                    }
                }
            }
            Event::Handover(event) => {
                if let HandoverEvent::Placed(placement) = *event {
                    self.registers.insert(EntityRef { kind: Kind::Transfer, id: placement.transfer });
                }
                return;
            }
            _ => return,
        }
        self.versions.push((at_ms, Party::follow(self.members(), applicants.iter().map(Arc::as_ref), &[])));
    }

    pub fn members(&self) -> &[Party] {
        self.versions.last().map_or(&[], |(_, members)| members)
    }

    /// Returns the values that corrections have replaced in a person's fields.
    pub fn former_fields(&self, case: &Case, person: &Party) -> BTreeSet<(String, String)> {
        let Some(own) = self.members().iter().find(|own| is_alike(own, person)) else {
            return BTreeSet::new();
        };
        let versions =
            self.versions.iter().rev().flat_map(|(_, members)| members).filter(|old| old.id == own.id);
        // A client may have said that a similar person is somebody else.
        let others = Vec::from_iter(
            case.people().into_iter().filter(|other| other.is_former() && other.id != person.id),
        );
        let versions = versions.take_while(|old| others.iter().all(|other| other.fields != old.fields));
        versions.flat_map(|old| old.fields.clone()).filter(|field| !person.fields.contains(field)).collect()
    }
}

/// Compares two members without their ids, which a trace assigns on its own.
fn is_alike(one: &Party, other: &Party) -> bool {
    (one.position, one.representative, &one.fields) == (other.position, other.representative, &other.fields)
}

/// Returns the person of `subject` in a case. A request from below feature level 10 names the position that they had at `since_ms`.
fn party_in(
    snapshot: &Snapshot,
    case: &Case,
    subject: &Subject,
    since_ms: i64,
) -> Result<Party, StorageError> {
    let mut people = case.people().into_iter();
    if subject.member != 0 {
        return Ok(people.find(|one| one.id == subject.member).unwrap_or_default());
    }
    let trace = Trace::of(snapshot, case)?;
    let then = trace.versions.iter().rfind(|(at_ms, _)| *at_ms < since_ms).or(trace.versions.first());
    let named = then
        .iter()
        .flat_map(|(_, members)| members)
        .find(|one| (one.position, one.representative) == (subject.party, subject.representative));
    let Some(now) = named.and_then(|named| trace.members().iter().find(|one| one.id == named.id)) else {
        return Ok(Party::default());
    };
    Ok(people.find(|one| is_alike(one, now)).unwrap_or_else(|| Party { id: 0, ..now.clone() }))
}

/// Returns the requests of a kind about a case, newest first, each with the person who made it.
pub(super) fn requests_about(
    snapshot: &Snapshot,
    case: &Case,
    kind: RequestKind,
    open_only: bool,
) -> Result<Vec<(i64, Party)>, StorageError> {
    let (mut found, mut after) = (Vec::new(), None);
    loop {
        let page = snapshot.privacy_requests(open_only, after.as_ref(), usize::MAX)?;
        let requests = page.items.iter().filter_map(|(_, request)| request.head().registered.as_ref());
        for request in requests.filter(|request| request.kind == kind) {
            for subject in request.subjects.iter().filter(|subject| subject.record.id == case.id()) {
                found.push((request.at_ms, party_in(snapshot, case, subject, request.at_ms)?));
            }
        }
        after = page.next;
        if after.is_none() {
            return Ok(found);
        }
    }
}

impl Snapshot {
    /// Returns what a case from below feature level 10 still lacks of its former parties and copies, and one from below level 12
    /// of the people whom its requests name.
    pub(crate) fn backfill_of(
        &self,
        id: &str,
        catalogue: &Catalogue,
    ) -> Result<Option<Backfill>, StorageError> {
        let Some(case) = self.entity::<Case>(id)?.map(|read| read.value) else { return Ok(None) };
        let trace = Trace::of(self, &case)?;
        let mut former = Vec::from_iter(trace.members().iter().filter(|one| one.is_former()).cloned());
        for exchange in case.exchanges() {
            let Some((_, kind)) = catalogue.data_kind(&exchange.kind) else { continue };
            if let Some(person) = self.body(&exchange.body)?.and_then(|body| case.stranger_in(kind, &body))
                && former.iter().all(|known| !known.is_same(&person))
            {
                former.push(person);
            }
        }
        let entries =
            super::erasure::entries_of(self, catalogue, &case)?.into_iter().map(|entry| entry.entity);
        Ok(case.lacking_of(Backfill { former, holders: entries.chain(trace.registers).collect() }))
    }
}

/// Loads a request's records, each with the person in it.
pub fn matches_of(snapshot: &Snapshot, request: &PrivacyRequest) -> Result<Vec<Match>, StorageError> {
    let since_ms = request.head().registered.as_ref().map_or(0, |registered| registered.at_ms);
    let mut found = Vec::new();
    for subject in request.subjects() {
        let Some(record) = Record::load(snapshot, subject.record.clone())? else { continue };
        let party = match &record.content {
            Content::Case(case) => party_in(snapshot, case, subject, since_ms)?,
            Content::Complaint(complaint) => Party::named(complainant(complaint)),
            Content::Entry(_) | Content::Erased(_) => Party::default(),
        };
        found.push(Match { record, party, doubtful: false });
    }
    Ok(found)
}
