//! Masks the cursors of lists whose index keys contain names or telephone numbers. Page tokens are not
//! encrypted and appear in URLs and logs, so a masked cursor holds only the case and the position of the row
//! among that case's rows in the index.

use crate::{
    query::{ListCursor, Snapshot},
    work::entity_ref,
};
use okno_domain::{case::Case, exchange::sha256, rows::Table};
use okno_storage::{commit::EntityKey, error::StorageError};

/// Returns true if the keys of this table contain personal data.
pub(crate) const fn is_personal(table: Table) -> bool {
    matches!(table, Table::CaseByName | Table::CaseByPhone)
}

impl Snapshot {
    /// Masks a cursor so that it is safe to put in a page token. Returns `None` if the case has no such row.
    pub(crate) fn mask_cursor(
        &self,
        table: Table,
        cursor: &ListCursor,
    ) -> Result<Option<ListCursor>, StorageError> {
        let index_keys = self.index_keys(table, &cursor.entity)?;
        let number = index_keys.iter().position(|key| *key == cursor.key);
        let number = number.and_then(|number| u8::try_from(number).ok());
        Ok(number.map(|number| ListCursor {
            key: vec![number, check_byte(&cursor.key)],
            entity: cursor.entity.clone(),
        }))
    }

    /// Restores a masked cursor. Returns `None` if the row no longer exists because the applicants' data was
    /// corrected.
    pub(crate) fn unmask_cursor(
        &self,
        table: Table,
        masked: &ListCursor,
    ) -> Result<Option<ListCursor>, StorageError> {
        let [number, expected] = masked.key[..] else { return Ok(None) };
        let found = self.index_keys(table, &masked.entity)?.into_iter().nth(usize::from(number));
        let found = found.filter(|key| check_byte(key) == expected);
        Ok(found.map(|key| ListCursor { key, entity: masked.entity.clone() }))
    }

    /// Returns a case's index keys in `table`, in key order.
    fn index_keys(&self, table: Table, entity: &str) -> Result<Vec<Vec<u8>>, StorageError> {
        let Some(this) = EntityKey::parse(entity).ok().and_then(|key| entity_ref(&key)) else {
            return Ok(Vec::new());
        };
        let case = self.entity::<Case>(&this.id)?;
        Ok(case.map_or_else(Vec::new, |case| case.value.keys_in(table).into_iter().collect()))
    }
}

/// Returns a one-byte checksum of a key. It detects nearly every correction and is far too short to reveal a
/// name.
fn check_byte(key: &[u8]) -> u8 {
    sha256(key)[0]
}
