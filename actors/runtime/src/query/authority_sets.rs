//! Lists the cases whose sets are with an authority.

use crate::{
    load::load_partial,
    query::{ListCursor, Snapshot},
};
use okno_domain::{
    case::{Case, State},
    catalogue::Dated,
    directory::Person,
    entity::{EntityRef, Kind},
    rows::{Table, case_by_state_prefix},
};
use okno_storage::{commit::EntityKey, error::StorageError};

/// The maximum number of cases whose roots one page reads. It applies until all cases have their rows in the index
/// of sets.
const SCANNED_MAX: usize = 20_000;
// One key range covers both states in which a set can be with an authority.
const _: () = assert!(State::AtAuthority.number() + 1 == State::Suspended.number());

impl Snapshot {
    /// Like [`Self::authority_sets`], but reads only the sets of the person's services, the most urgent first.
    pub fn indexed_sets(
        &self,
        person: &Person,
        catalogue: Dated<'_>,
        after: Option<&ListCursor>,
        limit: usize,
    ) -> Result<(Vec<Case>, Option<ListCursor>), StorageError> {
        let (mut found, last) = (Vec::new(), after.and_then(|after| EntityKey::parse(&after.entity).ok()));
        for service in catalogue
            .services()
            .filter(|one| catalogue.editions(&one.code).any(|edition| person.receives(edition)))
        {
            let from = okno_domain::rows::case_by_office_prefix(&service.code);
            let seen = after.map(|after| [&from[..], &after.key].concat());
            let rows = self.view.rows(
                Table::CaseAtAuthority.number(),
                &from,
                &super::after_prefix(&from),
                seen.as_deref().zip(last.as_ref()),
                limit + 1,
            )?;
            found.extend(rows.into_iter().map(|(key, entity)| (key.slice(from.len()..), entity)));
        }
        found.sort();
        let next = found
            .get(limit - 1)
            .filter(|_| found.len() > limit)
            .map(|(due, entity)| ListCursor { key: due.to_vec(), entity: entity.to_string() });
        let mut cases = Vec::new();
        for (_, entity) in found.iter().take(limit) {
            cases.extend(
                self.entity::<Case>(entity.id())?
                    .map(|read| read.value)
                    .filter(|case| case.is_with(person, catalogue) && !case.is_blocked()),
            );
        }
        Ok((cases, next))
    }

    /// Returns up to `limit` unblocked cases that are with the person's authority, and the cursor of the next page.
    pub fn authority_sets(
        &self,
        person: &Person,
        catalogue: Dated<'_>,
        after: Option<&ListCursor>,
        limit: usize,
    ) -> Result<(Vec<Case>, Option<ListCursor>), StorageError> {
        let (from, to) = (case_by_state_prefix(State::AtAuthority, None), [State::Suspended.number() + 1]);
        let after =
            after.and_then(|after| Some((after.key.as_slice(), EntityKey::parse(&after.entity).ok()?)));
        let after = after.as_ref().map(|(key, entity)| (*key, entity));
        let rows = self.view.rows(Table::CaseByState.number(), &from, &to, after, SCANNED_MAX)?;
        let mut cases = Vec::new();
        for (scanned, (key, entity)) in (1..).zip(rows) {
            let this = EntityRef { kind: Kind::Case, id: entity.id().to_owned() };
            let root = load_partial::<Case>(&self.view, &this, |_| Vec::new())?;
            if root.is_some_and(|(case, _)| case.is_with(person, catalogue)) {
                let whole = self.entity::<Case>(&this.id)?.map(|read| read.value);
                cases.extend(whole.filter(|case| !case.restrictions().is_blocked()));
            }
            if cases.len() == limit || scanned == SCANNED_MAX {
                return Ok((cases, Some(ListCursor { key: key.to_vec(), entity: entity.to_string() })));
            }
        }
        Ok((cases, None))
    }
}
