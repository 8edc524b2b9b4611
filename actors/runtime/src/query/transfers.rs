//! Lists of an office's transfer registers.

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
        self.transfers_from(table, office, &first, limit)
    }

    /// Lists up to `limit` of the registers that are on their way to an office, oldest first.
    pub fn incoming_transfers(&self, office: &str, limit: usize) -> Result<Vec<Transfer>, StorageError> {
        self.transfers_from(Table::TransferIncoming, office, &rows::case_by_office_prefix(office), limit)
    }

    fn transfers_from(
        &self,
        table: Table,
        office: &str,
        first: &[u8],
        limit: usize,
    ) -> Result<Vec<Transfer>, StorageError> {
        let end = after_prefix(&rows::case_by_office_prefix(office));
        let mut found = Vec::new();
        for (_, entity) in self.view.rows(table.number(), first, &end, None, limit)? {
            found.extend(self.entity::<Transfer>(entity.id())?.map(|read| read.value));
        }
        Ok(found)
    }
}
