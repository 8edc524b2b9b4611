//! Finds imported cases by the number that they had in another system.

use crate::{
    CaseFilter,
    query::{Snapshot, after_prefix},
};
use okno_domain::{
    case::{
        Case, Event,
        import::{OldCase, number_words},
    },
    directory::Directory,
    entity::{EntityRef, Kind},
    erasure::is_take_back,
    number::CaseNumber,
    registry::AnyEvent,
    rows,
};
use okno_storage::error::StorageError;

/// The number of a case's first commits in which its acceptance is sought.
const COMMITS_MAX: usize = 500;

/// What the cluster already has of a row that is to be imported.
#[derive(Debug)]
pub enum ImportTarget {
    New(EntityRef),
    /// A case was imported under the row's office and number.
    Known(EntityRef, Box<Case>),
    /// The row comes from this cluster's own export, or names another office than it did before.
    Twin(Box<Case>),
    Erased,
    /// The same row was imported before, and a head has annulled its case.
    Annulled,
}

impl Snapshot {
    /// Looks for the case that a row describes. Returns `None` if the cluster has no key yet.
    pub fn import_target(
        &self,
        directory: &Directory,
        old: &OldCase,
    ) -> Result<Option<ImportTarget>, StorageError> {
        let Some(key) = directory.key() else { return Ok(None) };
        let id_of = |office: &str, attempt: u32| {
            let office = if attempt == 0 { office.to_owned() } else { format!("{office}\0{attempt}") };
            EntityRef { kind: Kind::Case, id: key.imported_case_id(&office, &old.old_number) }
        };
        // A corrected row takes the next id, but only after an annulment. The new case would escape a block.
        let gives_way = |case: &Case| case.is_annulled() && !case.is_blocked();
        let (mut attempt, mut earlier) = (0, None);
        let this = loop {
            let this = id_of(&old.office, attempt);
            match self.entity::<Case>(&this.id)?.map(|read| read.value) {
                Some(case) if !gives_way(&case) => {
                    return Ok(Some(ImportTarget::Known(this, Box::new(case))));
                }
                Some(case) => {
                    earlier = earlier.or(case.is_imported_from(old).then_some(ImportTarget::Annulled))
                }
                None => match self.tombstone(&this)? {
                    Some(tombstone) if is_take_back(&tombstone.act) => {}
                    Some(_) => earlier = Some(ImportTarget::Erased),
                    None => break this,
                },
            }
            attempt += 1;
        };
        if earlier.is_some() {
            return Ok(earlier);
        }
        if self.last_erasure()?.is_some() {
            let number = old
                .old_number
                .parse::<CaseNumber>()
                .ok()
                .map(|number| self.erased_by_number("", &number.to_string()));
            let mut others = Vec::from_iter(number.transpose()?.flatten());
            for office in directory.offices() {
                for other in (0..).map(|attempt| id_of(&office.code, attempt)) {
                    if self.tombstone(&other)?.is_none() {
                        break;
                    }
                    others.push(other);
                }
            }
            for other in others {
                if self.is_erased_twin(&other, old)? {
                    return Ok(Some(ImportTarget::Erased));
                }
            }
        }
        let mut alike = self.cases_by_old_number(&old.old_number)?;
        alike.retain(|case| number_words(case.old_number()) == number_words(&old.old_number));
        if let Ok(number) = old.old_number.parse() {
            let own = self.list_cases(&CaseFilter::Number(number), None, 1)?.cases.pop();
            alike.extend(own.map(|read| read.value).filter(|case| case.imported().is_none()));
        }
        let twin = alike
            .into_iter()
            .find(|case| !gives_way(case) && case.is_same_application(old) && case.has_applicant_of(old));
        Ok(Some(twin.map_or(ImportTarget::New(this), |case| ImportTarget::Twin(Box::new(case)))))
    }

    /// Returns the cases whose old number has the letters and digits of `text`.
    pub fn cases_by_old_number(&self, text: &str) -> Result<Vec<Case>, StorageError> {
        let row = rows::case_by_old_number(text);
        let mut cases = Vec::new();
        for (_, entity) in
            self.view.rows(row.table.number(), &row.key, &after_prefix(&row.key), None, usize::MAX)?
        {
            cases.extend(self.entity::<Case>(entity.id())?.map(|read| read.value));
        }
        Ok(cases)
    }

    /// Returns true if a case is erased, and had the row's service and day of acceptance. Its redacted journal keeps that day.
    fn is_erased_twin(&self, case: &EntityRef, old: &OldCase) -> Result<bool, StorageError> {
        if self
            .tombstone(case)?
            .is_none_or(|tombstone| tombstone.record.service != old.service || is_take_back(&tombstone.act))
        {
            return Ok(false);
        }
        let due = self.history(case, 0, COMMITS_MAX)?.into_iter().flat_map(|commit| commit.events).find_map(
            |event| match event {
                AnyEvent::Case(Event::Stepped(stepped)) => stepped.due,
                AnyEvent::Case(Event::Imported(imported)) => Some(imported.due.clone()),
                _ => None,
            },
        );
        Ok(due.is_none_or(|due| due.accepted_on == old.accepted_on))
    }
}
