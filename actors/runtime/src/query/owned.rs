//! What an office owns. An office that has any of it closes only in favour of a successor, whose staff then reach it.

use crate::CaseFilter;
use crate::query::{Snapshot, after_prefix};
use okno_domain::{
    entity::Kind,
    rows::{Table, case_by_office_prefix},
};
use okno_storage::error::StorageError;

impl Snapshot {
    /// Returns the kinds of record that nobody could reach once the office is removed.
    pub fn owned_by(&self, office: &str) -> Result<Vec<Kind>, StorageError> {
        let mut owned = Vec::new();
        for kind in Kind::ALL {
            owned.extend(self.owns(office, *kind)?.then_some(*kind));
        }
        Ok(owned)
    }

    fn owns(&self, office: &str, kind: Kind) -> Result<bool, StorageError> {
        let has_cases = |filter| Ok::<_, StorageError>(!self.list_cases(&filter, None, 1)?.cases.is_empty());
        let has_rows = |table: Table| {
            let from = case_by_office_prefix(office);
            Ok::<_, StorageError>(
                !self.view.rows(table.number(), &from, &after_prefix(&from), None, 1)?.is_empty(),
            )
        };
        Ok(match kind {
            Kind::Case => {
                has_cases(CaseFilter::Office(office.to_owned()))?
                    || has_cases(CaseFilter::Held { office: office.to_owned(), state: None })?
            }
            Kind::Complaint => has_rows(Table::ComplaintByDay)?,
            Kind::Draft => self.drafts()?.contains_key(office),
            Kind::Transfer => has_rows(Table::TransferUnfinished)? || has_rows(Table::TransferIncoming)?,
            // Its bookings stay listed as hindered, so that staff can cancel them and tell the visitors.
            Kind::Queue => false,
            // These exist only with one of its cases, drafts or complaints.
            Kind::Mark | Kind::Entry | Kind::File => false,
            // The directory refuses to remove an office that has people or windows, and a server without them has no work.
            Kind::Directory | Kind::Account | Kind::Outpost => false,
            // These belong to the region.
            Kind::Catalogue
            | Kind::Channel
            | Kind::Form
            | Kind::Register
            | Kind::Guide
            | Kind::Feed
            | Kind::Reporting
            | Kind::Signatory
            | Kind::PrivacyRequest
            | Kind::Canary => false,
        })
    }
}
