//! Finds the cases that a change of one case may concern.

use super::{CaseFilter, Snapshot};
use okno_application::limits::BATCH_MAX;
use okno_domain::{
    case::{
        Case,
        ledger::{List, claims::Claimants, money::Payment, rehearsal::Cases},
    },
    entity::Entity,
};
use okno_storage::error::StorageError;
use std::collections::BTreeMap;

/// The number of cases with one payment that are read.
const SAME_PAYMENT_MAX: usize = 2 * BATCH_MAX;
/// The number of such pages that are searched for them. Receipts with one number and different dates share an index key.
const SAME_NUMBER_PAGES_MAX: usize = 50;

impl Snapshot {
    /// Returns the wanted ones of the cases that may be linked to this one, by their numbers. Those that were linked below feature
    /// level 12 may be on no list, and are found by their first applicant.
    pub fn related(&self, case: &Case, is_wanted: impl Fn(&Case) -> bool) -> Result<Vec<Case>, StorageError> {
        let (head, mut found) = (case.head(), BTreeMap::new());
        let keys = [
            (!head.details.batch.is_empty()).then(|| List::Batch.key(&head.details.batch)),
            Some(List::Linked.key(case.id())),
            case.moved_from().map(|id| List::Linked.key(id)),
            head.applicant_keys.first().copied(),
        ];
        for key in keys.into_iter().flatten().filter(|_| case.has_linked_cases()) {
            let mut after = None;
            loop {
                let page = self.list_cases(&CaseFilter::Applicant(key), after.as_ref(), BATCH_MAX)?;
                let members = page.cases.into_iter().map(|read| read.value).filter(|one| is_wanted(one));
                let number = |one: &Case| one.head().public_number().map(|number| number.to_string());
                found.extend(members.map(|one| ((number(&one), one.id().to_owned()), one)));
                after = page.next;
                if after.is_none() {
                    break;
                }
            }
        }
        Ok(found.into_values().collect())
    }
}

impl Cases for Snapshot {
    type Error = StorageError;

    fn case(&self, id: &str) -> Result<Case, StorageError> {
        Ok(self.entity::<Case>(id)?.map_or_else(|| Case::empty(id), |read| read.value))
    }

    fn linked(&self, case: &Case) -> Result<Vec<Case>, StorageError> {
        let mut linked = self.related(case, |one| case.is_linked_to(one))?;
        for id in case.linked_ids() {
            if linked.iter().all(|one| one.id() != id) {
                linked.extend(Some(self.case(id)?).filter(|one| one.head().opened.is_some()));
            }
        }
        Ok(linked)
    }

    fn claimants(&self, case: &Case) -> Result<Claimants, StorageError> {
        let (mut found, mut is_cut) = (BTreeMap::new(), false);
        let own = case.payments();
        let is_claimant = |other: &Case| {
            other.bound_payments().iter().any(|theirs| own.iter().any(|one| one.is_same(theirs)))
        };
        for key in own.iter().flat_map(Payment::keys) {
            let (mut after, mut count) = (None, 0);
            for _ in 0..SAME_NUMBER_PAGES_MAX {
                let page = self.list_cases(&CaseFilter::Applicant(key), after.as_ref(), SAME_PAYMENT_MAX)?;
                for other in page.cases.into_iter().map(|read| read.value).filter(is_claimant) {
                    count += 1;
                    found.insert(other.id().to_owned(), other);
                }
                after = page.next;
                if after.is_none() || count >= SAME_PAYMENT_MAX {
                    break;
                }
            }
            is_cut |= after.is_some();
        }
        Ok(Claimants { cases: found.into_values().collect(), is_cut })
    }
}
