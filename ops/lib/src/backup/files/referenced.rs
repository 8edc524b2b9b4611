//! Finds the files that a replicated state references, without depending on the domain crate. Each referenced
//! file has one row with an empty key and value, which belongs to the entity `file/<SHA-256>`. A file that was moved to the bucket of
//! old files has a second such row.

use okno_storage::{commit::EntityKey, error::StorageError, files::Id, state::StateView};
use std::collections::BTreeSet;

/// The domain's table number for file rows, and (`KIND`) its entity kind. The node checks that both match the
/// domain's definitions.
pub const TABLE: u16 = 44;
pub const KIND: &str = "file";
/// The table of the files that were moved to the bucket.
pub const COLD_TABLE: u16 = 45;
/// The number of rows read at a time.
const PAGE: usize = 1_024;

/// Returns the id of the file that an entity represents, or `None` if it is not a file entity.
pub fn id_of(entity: &EntityKey) -> Option<Id> {
    let mut id = [0; 32];
    (entity.kind() == KIND && hex::decode_to_slice(entity.id(), &mut id).is_ok()).then_some(id)
}

fn key(bytes: &[u8]) -> EntityKey {
    EntityKey::parse(&format!("{KIND}/{}", hex::encode(bytes))).expect("1 to 32 bytes make a key")
}

pub fn contains(view: &StateView, id: &Id) -> Result<bool, StorageError> {
    Ok(view.row(TABLE, &[], &key(id))?.is_some())
}

/// Returns true if the file is referenced and was not moved to the bucket, so that the nodes must hold it.
pub fn is_local(view: &StateView, id: &Id) -> Result<bool, StorageError> {
    Ok(contains(view, id)? && view.row(COLD_TABLE, &[], &key(id))?.is_none())
}

/// Returns the log index at which a file was last stored, held or released.
pub fn touched_at(view: &StateView, id: &Id) -> Result<u64, StorageError> {
    Ok(view.root(&key(id))?.map_or(0, |(index, _)| index))
}

/// Returns up to `limit` referenced files with ids greater than `after`, in id order.
pub fn page(view: &StateView, after: Option<&Id>, limit: usize) -> Result<Vec<Id>, StorageError> {
    ids_after(view, TABLE, after.map(|id| key(id)), limit)
}

fn ids_after(
    view: &StateView,
    table: u16,
    after: Option<EntityKey>,
    limit: usize,
) -> Result<Vec<Id>, StorageError> {
    let rows = view.rows(table, &[], &[], after.as_ref().map(|entity| (&[][..], entity)), limit)?;
    Ok(rows.iter().filter_map(|(_, entity)| id_of(entity)).collect())
}

/// The referenced files whose ids start with one byte.
pub struct InPartition {
    /// The files that the nodes hold.
    pub local: Vec<Id>,
    /// The files that were moved to the bucket.
    pub cold: BTreeSet<Id>,
}

pub fn in_partition(view: &StateView, first: u8) -> Result<InPartition, StorageError> {
    let (mut local, cold) =
        (rows_of(view, TABLE, first)?, BTreeSet::from_iter(rows_of(view, COLD_TABLE, first)?));
    local.retain(|id| !cold.contains(id));
    Ok(InPartition { local, cold })
}

fn rows_of(view: &StateView, table: u16, first: u8) -> Result<Vec<Id>, StorageError> {
    let (mut found, mut after) = (Vec::new(), key(&[first]));
    loop {
        let before = found.len();
        found.extend(ids_after(view, table, Some(after), PAGE)?.into_iter().take_while(|id| id[0] == first));
        match found.last() {
            Some(last) if found.len() - before == PAGE => after = key(last),
            _ => return Ok(found),
        }
    }
}

/// Calls `visit` for every referenced file that the nodes must hold, in id order. Returns the number of the others,
/// which are in the bucket.
pub fn for_each(view: &StateView, mut visit: impl FnMut(&Id)) -> Result<u64, StorageError> {
    let (mut cold, mut next) = (0, page(view, None, 1)?.pop());
    while let Some([first, ..]) = next {
        let found = in_partition(view, first)?;
        found.local.iter().for_each(&mut visit);
        cold += found.cold.len() as u64;
        let mut last = [u8::MAX; 32];
        last[0] = first;
        next = page(view, Some(&last), 1)?.pop();
    }
    Ok(cold)
}
