//! Finds the files that a replicated state references, without depending on the domain crate. Each referenced
//! file has one row with an empty key and value, which belongs to the entity `file/<SHA-256>`.

use okno_storage::{commit::EntityKey, error::StorageError, files::Id, state::StateView};

/// The domain's table number for file rows, and (`KIND`) its entity kind. The node checks that both match the
/// domain's definitions.
pub const TABLE: u16 = 44;
pub const KIND: &str = "file";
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

/// Returns the log index at which a file was last stored, held or released.
pub fn touched_at(view: &StateView, id: &Id) -> Result<u64, StorageError> {
    Ok(view.root(&key(id))?.map_or(0, |(index, _)| index))
}

/// Returns up to `limit` referenced files with ids greater than `after`, in id order.
pub fn page(view: &StateView, after: Option<&Id>, limit: usize) -> Result<Vec<Id>, StorageError> {
    ids_after(view, after.map(|id| key(id)), limit)
}

fn ids_after(view: &StateView, after: Option<EntityKey>, limit: usize) -> Result<Vec<Id>, StorageError> {
    let rows = view.rows(TABLE, &[], &[], after.as_ref().map(|entity| (&[][..], entity)), limit)?;
    Ok(rows.iter().filter_map(|(_, entity)| id_of(entity)).collect())
}

/// Returns the referenced files whose ids start with the byte `first`.
pub fn in_partition(view: &StateView, first: u8) -> Result<Vec<Id>, StorageError> {
    let (mut found, mut after) = (Vec::new(), key(&[first]));
    loop {
        let before = found.len();
        found.extend(ids_after(view, Some(after), PAGE)?.into_iter().take_while(|id| id[0] == first));
        match found.last() {
            Some(last) if found.len() - before == PAGE => after = key(last),
            _ => return Ok(found),
        }
    }
}

/// Calls `visit` for every referenced file, in id order.
pub fn for_each(view: &StateView, mut visit: impl FnMut(&Id)) -> Result<(), StorageError> {
    let mut after = None;
    loop {
        let ids = page(view, after.as_ref(), PAGE)?;
        ids.iter().for_each(&mut visit);
        after = ids.last().copied();
        if after.is_none() {
            return Ok(());
        }
    }
}
