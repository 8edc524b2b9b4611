//! Finds the person who made a request in each of its records.

use super::{
    Match,
    record::{Content, Record, complainant},
};
use crate::Snapshot;
use okno_domain::{
    case::{self, Case},
    entity::EntityRef,
    privacy::{
        Party, PrivacyRequest,
        request::{RequestKind, Subject},
    },
    registry::AnyEvent,
};
use okno_storage::error::StorageError;

/// The number of a case's commits that are read at once.
const HISTORY_PAGE: usize = 500;

/// Passes each event of a case to `visit` with its time, oldest first.
pub(super) fn visit_events(
    snapshot: &Snapshot,
    case: &EntityRef,
    mut visit: impl FnMut(i64, &case::Event),
) -> Result<(), StorageError> {
    let mut after = 0;
    loop {
        let commits = snapshot.history(case, after, HISTORY_PAGE)?;
        for commit in &commits {
            for event in &commit.events {
                if let AnyEvent::Case(event) = event {
                    visit(commit.time_ms, event);
                }
            }
        }
        match commits.last() {
            Some(last) if commits.len() == HISTORY_PAGE => after = last.index,
            _ => return Ok(()),
        }
    }
}

/// Returns the person of `subject` in a case. A draft's applicants may have been reordered or removed since `since_ms`.
fn party_in(
    snapshot: &Snapshot,
    case: &Case,
    subject: &Subject,
    since_ms: i64,
) -> Result<Party, StorageError> {
    let mut index = usize::from(subject.party).checked_sub(1);
    visit_events(snapshot, &subject.record, |at_ms, event| {
        if let (case::Event::ApplicantsReplaced(replaced), true) = (event, at_ms >= since_ms) {
            let own = index.and_then(|index| replaced.before.get(index));
            index = replaced.after.iter().position(|one| Some(one) == own);
        }
    })?;
    let is_own = |party: &Party| {
        index.is_some_and(|index| usize::from(party.position) == index + 1)
            && party.representative == subject.representative
    };
    Ok(Party::all(case.applicants()).into_iter().find(is_own).unwrap_or_default())
}

/// Returns when the person of `one` last withdrew their consent for that case. The case only knows that somebody did.
pub(super) fn consent_withdrawn_ms(snapshot: &Snapshot, one: &Match) -> Result<Option<i64>, StorageError> {
    let Content::Case(case) = &one.record.content else { return Ok(None) };
    let mut after = None;
    while case.restrictions().consent_withdrawn_ms.is_some() {
        let page = snapshot.privacy_requests(false, after.as_ref(), usize::MAX)?;
        let requests = page.items.iter().filter_map(|(_, request)| request.head().registered.as_ref());
        for request in requests.filter(|request| request.kind == RequestKind::ConsentWithdrawal) {
            for subject in request.subjects.iter().filter(|subject| subject.record == one.record.entity) {
                if party_in(snapshot, case, subject, request.at_ms)? == one.party {
                    return Ok(Some(request.at_ms));
                }
            }
        }
        after = page.next;
        if after.is_none() {
            break;
        }
    }
    Ok(None)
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
