//! Lists the cases whose sets are with an authority.

use crate::{
    load::load_partial,
    query::{ListCursor, Snapshot},
};
use okno_domain::{
    case::{Case, State},
    catalogue::Catalogue,
    directory::Person,
    entity::{EntityRef, Kind},
    rows::{Table, case_by_state_prefix},
};
use okno_storage::{commit::EntityKey, error::StorageError};

/// The maximum number of cases whose roots one page reads. There is no index by authority, because a case's
/// authority is in the catalogue.
const SCANNED_MAX: usize = 20_000;
// One key range covers both states in which a set can be with an authority.
const _: () = assert!(State::AtAuthority.number() + 1 == State::Suspended.number());

impl Snapshot {
    /// Returns up to `limit` unblocked cases that are with the person's authority, and the cursor of the next page.
    pub fn authority_sets(
        &self,
        person: &Person,
        catalogue: &Catalogue,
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
