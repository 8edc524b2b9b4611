//! Loads entities from storage, both for activations and for queries.

use crate::{
    cell::{AnyCell, Cell, CellStart},
    codec::{self, CodecError, RecordKind, TIMERS_PART},
    sys::{SysCell, SysStart},
    work::{entity_key, entity_ref},
};
use okno_domain::{
    entity::{Entity, EntityRef},
    registry::Registered,
    with_kind,
};
use okno_storage::{
    commit::{CommitId, EntityKey, Record, TimerKey},
    error::StorageError,
    state::{StateReader, StateView, StoredEntity},
};

/// An entity's state, together with its last commit and its timers.
#[derive(Debug, Clone, PartialEq)]
pub struct LoadedState<E> {
    pub state: E,
    pub head: CommitId,
    /// The log index of the entity's last commit.
    pub head_index: u64,
    pub timers: Vec<TimerKey>,
}

/// Loads an entity of kind `E`. Returns `None` if it has no commits.
pub fn load_state<E: Registered>(
    view: &StateView,
    this: &EntityRef,
) -> Result<Option<LoadedState<E>>, StorageError> {
    let Ok(key) = entity_key(this) else { return Ok(None) };
    let Some(stored) = view.entity(&key)? else { return Ok(None) };
    from_stored::<E>(&this.id, &stored).map(Some).map_err(|error| unreadable(&key, &error))
}

/// Loads an entity partially: only the parts whose names fall in the ranges `[from, to)` returned by `ranges`.
/// The caller must not query the entity about other parts. Returns the entity and the log index of its last
/// commit, or `None` if it has no commits.
pub fn load_partial<E: Registered>(
    view: &StateView,
    this: &EntityRef,
    ranges: impl FnOnce(&E::Root) -> Vec<(String, String)>,
) -> Result<Option<(E, u64)>, StorageError> {
    let Ok(key) = entity_key(this) else { return Ok(None) };
    let Some((head_index, record)) = view.root(&key)? else { return Ok(None) };
    let root =
        codec::decode::<E::Root>(RecordKind::Root(E::KIND), &record).map_err(|e| unreadable(&key, &e))?;
    let mut parts = Vec::new();
    for (from, to) in ranges(&root) {
        for (name, record) in view.parts_between(&key, from.as_bytes(), to.as_bytes())? {
            parts.push(part::<E>(&name, &record).map_err(|error| unreadable(&key, &error))?);
        }
    }
    Ok(Some((E::load(&this.id, root, parts), head_index)))
}

fn part<E: Registered>(name: &[u8], record: &Record) -> Result<(String, E::Part), CodecError> {
    let name = std::str::from_utf8(name).map_err(|error| CodecError::Malformed {
        kind: RecordKind::Part(E::KIND).number(),
        detail: format!("name of a part: {error}"),
    })?;
    Ok((name.to_owned(), codec::decode::<E::Part>(RecordKind::Part(E::KIND), record)?))
}

pub(crate) fn from_stored<E: Registered>(
    id: &str,
    stored: &StoredEntity,
) -> Result<LoadedState<E>, CodecError> {
    let root = codec::decode::<E::Root>(RecordKind::Root(E::KIND), &stored.root)?;
    let mut timers = Vec::new();
    let mut parts = Vec::with_capacity(stored.parts.len());
    for (name, record) in &stored.parts {
        if name.as_ref() == TIMERS_PART {
            timers = codec::decode_timers(&stored.key, record)?;
            continue;
        }
        parts.push(part::<E>(name, record)?);
    }
    Ok(LoadedState {
        state: E::load(id, root, parts),
        head: stored.head,
        head_index: stored.head_index,
        timers,
    })
}

/// Converts a failure to decode a record with a valid checksum into a storage error.
pub fn unreadable(key: &EntityKey, error: &CodecError) -> StorageError {
    match error {
        CodecError::Newer { kind, version } => StorageError::Newer { kind: *kind, version: *version },
        CodecError::WrongType { .. } | CodecError::Malformed { .. } => {
            StorageError::Corrupt { what: "entity", detail: format!("{key}: {error}") }
        }
    }
}

/// The result of loading an entity for activation.
pub enum Loaded {
    Cell(Box<dyn AnyCell>),
    /// The entity is quarantined after repeated panics, until an operator releases it. Holds the reason.
    Quarantined(String),
    /// This binary does not know the entity's kind or cannot decode its rows. The fault affects only this
    /// entity.
    Unusable(String),
}

/// Creates cells. Production loads them from storage; tests supply their own entities.
pub trait CellFactory: Send + Sync + 'static {
    /// Loads the cell for `key`. `Err` means that storage itself failed, which is fatal for the node.
    fn load(&self, key: &EntityKey, term: u64) -> Result<Loaded, StorageError>;
}

/// A [`CellFactory`] that loads cells from the applied state.
pub struct StorageCells {
    reader: StateReader,
}

impl StorageCells {
    pub fn new(reader: StateReader) -> Self {
        Self { reader }
    }
}

impl CellFactory for StorageCells {
    fn load(&self, key: &EntityKey, term: u64) -> Result<Loaded, StorageError> {
        let view = self.reader.view();
        if key.is_system() {
            return Ok(match SysCell::load(SysStart::read(&view, key.clone(), term)?) {
                Ok(cell) => Loaded::Cell(Box::new(cell)),
                Err(error) => Loaded::Unusable(error.to_string()),
            });
        }
        if let Some(reason) = view.quarantined(key)? {
            return Ok(Loaded::Quarantined(reason));
        }
        let Some(this) = entity_ref(key) else {
            return Ok(Loaded::Unusable(format!("no entity kind is called {:?}", key.kind())));
        };
        Ok(with_kind!(this.kind, E => match cell_of::<E>(&view, this, term)? {
            Ok(cell) => Loaded::Cell(Box::new(cell)),
            Err(reason) => Loaded::Unusable(reason),
        }))
    }
}

/// Builds an entity's cell from a state view. The outer `Err` is a storage failure; the inner `Err` affects
/// only this entity.
pub fn cell_of<E: Registered>(
    view: &StateView,
    this: EntityRef,
    term: u64,
) -> Result<Result<Cell<E>, String>, StorageError> {
    let Ok(key) = entity_key(&this) else { return Ok(Err("not an entity key".into())) };
    let floor_ms = view.position()?.time_ms;
    let stored = view.entity(&key)?;
    // `load` runs domain code on stored bytes, so a panic in it is this entity's fault like any other.
    let loaded = std::panic::catch_unwind(|| {
        stored.as_ref().map(|stored| from_stored::<E>(&this.id, stored)).transpose()
    });
    let (state, head, timers) = match loaded {
        Ok(Ok(Some(loaded))) => (loaded.state, loaded.head, loaded.timers),
        Ok(Ok(None)) => (<E as Entity>::empty(&this.id), CommitId::NONE, Vec::new()),
        Ok(Err(error)) => return Ok(Err(error.to_string())),
        Err(panic) => return Ok(Err(format!("panic while loading: {}", crate::cell::panic_text(&*panic)))),
    };
    Ok(Ok(Cell::new(CellStart { this, key, term, state, timers, head, floor_ms })))
}
