//! Lists of an office's transfer registers.

use super::{ListCursor, registers::ListPage};
use crate::query::{Snapshot, after_prefix};
use okno_domain::{
    rows::{self, Table},
    transfer::Transfer,
};
use okno_storage::error::StorageError;

impl Snapshot {
    /// Lists up to `limit` of an office's transfer registers, newest first, starting at the office's sequence
    /// number `from`. With `unfinished`, it lists only unfinished transfers. `office` must not contain a zero
    /// byte.
    pub fn transfers(
        &self,
        office: &str,
        unfinished: bool,
        from: u32,
        limit: usize,
    ) -> Result<Vec<Transfer>, StorageError> {
        let table = if unfinished { Table::TransferUnfinished } else { Table::TransferByOffice };
        let first = rows::transfer(table, office, from).key;
        let end = after_prefix(&rows::case_by_office_prefix(office));
        let page = self.found((table, &first, &end), None, limit, |_, _| true)?;
        Ok(page.items.into_iter().map(|(_, transfer)| transfer).collect())
    }

    /// Lists a page of the registers that are on their way to an office, oldest first.
    pub fn incoming_transfers(
        &self,
        office: &str,
        after: Option<&ListCursor>,
        limit: usize,
    ) -> Result<ListPage<Transfer>, StorageError> {
        let from = rows::case_by_office_prefix(office);
        self.found((Table::TransferIncoming, &from, &after_prefix(&from)), after, limit, |_, _| true)
    }
}
