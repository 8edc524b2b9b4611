//! Finds imported cases by the number that they had in another system.

use crate::{
    CaseFilter,
    query::{Snapshot, after_prefix},
};
use okno_domain::{
    case::{
        Case,
        import::{OldCase, number_words},
    },
    directory::Directory,
    entity::{EntityRef, Kind},
    rows,
};
use okno_storage::error::StorageError;

/// The maximum number of cases found. Each office may have used the same number.
const FOUND_MAX: usize = 500;

/// What the cluster already has of a row that is to be imported.
#[derive(Debug)]
pub enum ImportTarget {
    New(EntityRef),
    /// A case was imported under the row's office and number.
    Known(EntityRef, Box<Case>),
    /// The row comes from this cluster's own export, or names another office than it did before.
    Twin(Box<Case>),
    Erased,
}

impl Snapshot {
    /// Looks for the case that a row describes. Returns `None` if the cluster has no key yet.
    pub fn import_target(
        &self,
        directory: &Directory,
        old: &OldCase,
    ) -> Result<Option<ImportTarget>, StorageError> {
        let Some(key) = directory.key() else { return Ok(None) };
        let this = EntityRef { kind: Kind::Case, id: key.imported_case_id(&old.office, &old.old_number) };
        if let Some(case) = self.entity::<Case>(&this.id)? {
            return Ok(Some(ImportTarget::Known(this, Box::new(case.value))));
        }
        if self.tombstone(&this)?.is_some() {
            return Ok(Some(ImportTarget::Erased));
        }
        let mut alike = self.cases_by_old_number(&old.old_number)?;
        alike.retain(|case| number_words(case.old_number()) == number_words(&old.old_number));
        if let Ok(number) = old.old_number.parse() {
            let own = self.list_cases(&CaseFilter::Number(number), None, 1)?.cases.pop();
            alike.extend(own.map(|read| read.value).filter(|case| case.imported().is_none()));
        }
        let twin = alike.into_iter().find(|case| case.is_same_application(old) && case.has_applicant_of(old));
        Ok(Some(twin.map_or(ImportTarget::New(this), |case| ImportTarget::Twin(Box::new(case)))))
    }

    /// Returns the cases whose old number has the letters and digits of `text`.
    pub fn cases_by_old_number(&self, text: &str) -> Result<Vec<Case>, StorageError> {
        let row = rows::case_by_old_number(text);
        let mut cases = Vec::new();
        for (_, entity) in
            self.view.rows(row.table.number(), &row.key, &after_prefix(&row.key), None, FOUND_MAX)?
        {
            cases.extend(self.entity::<Case>(entity.id())?.map(|read| read.value));
        }
        Ok(cases)
    }
}
