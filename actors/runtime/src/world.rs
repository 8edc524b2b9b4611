//! A cache of the applied catalogue and directory, together called the world. Every decision may read them in
//! addition to its own entity.
//!
//! Invariant: once a commit to either has been acknowledged on this node, every later decision sees it. The
//! apply listener and the acknowledging shard raise `required`, and the next reader reloads the entity
//! whose last commit has changed.

use crate::{load::load_state, work::entity_key};
use arc_swap::ArcSwap;
use okno_domain::{
    catalogue::Catalogue,
    directory::Directory,
    entity::{Entity, EntityRef},
    registry::{Kind, Registered},
};
use okno_storage::{
    error::StorageError,
    level,
    state::{StateReader, StateView},
};
use parking_lot::Mutex;
use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

/// The catalogue and the directory as of one applied index.
#[derive(Debug, Clone)]
pub struct World {
    /// The log index up to which both are known to be current.
    pub index: u64,
    pub catalogue: Arc<Catalogue>,
    pub directory: Arc<Directory>,
}

impl World {
    /// Returns the catalogue as it stands at a moment.
    pub fn at(&self, now_ms: i64) -> okno_domain::catalogue::Dated<'_> {
        okno_domain::catalogue::Dated { catalogue: &self.catalogue, directory: &self.directory, now_ms }
    }
}

/// True for kinds whose entities are part of the [`World`].
pub fn is_world(kind: &str) -> bool {
    kind == Kind::Catalogue.name() || kind == Kind::Directory.name()
}

/// Caches the current [`World`] and reloads it when a commit has made it stale.
pub struct Worlds {
    current: ArcSwap<World>,
    required: AtomicU64,
    /// The source for reloads. `None` in tests of pure code, where the world is fixed.
    reader: Option<StateReader>,
    /// The feature level to report when there is no reader.
    fixed_level: u32,
    /// Held while the world is reloaded.
    loading: Mutex<Heads>,
}

/// The log indexes of the last commits of the cached entities, or `None` for an entity that must be loaded.
#[derive(Default, Clone, Copy)]
struct Heads {
    catalogue: Option<u64>,
    directory: Option<u64>,
}

impl Worlds {
    /// Creates the cache from the applied state.
    pub fn open(reader: StateReader) -> Result<Self, StorageError> {
        let empty = World {
            index: 0,
            catalogue: Arc::new(Catalogue::empty(okno_domain::catalogue::ENTITY_ID)),
            directory: Arc::new(Directory::empty(okno_domain::directory::ENTITY_ID)),
        };
        let (world, heads) = match load(&reader, &empty, Heads::default()) {
            Ok(loaded) => loaded,
            // A newer release wrote the data. This node will close itself and report that, so it never
            // decides anything.
            Err(_) if reader.level() > level::known() => (empty, Heads::default()),
            Err(error) => return Err(error),
        };
        Ok(Self {
            required: AtomicU64::new(world.index),
            current: ArcSwap::from_pointee(world),
            reader: Some(reader),
            fixed_level: 0,
            loading: Mutex::new(heads),
        })
    }

    /// Creates a world that never changes, at the given feature level.
    pub fn fixed(catalogue: Catalogue, directory: Directory, level: u32) -> Self {
        Self {
            current: ArcSwap::from_pointee(World {
                index: 0,
                catalogue: Arc::new(catalogue),
                directory: Arc::new(directory),
            }),
            required: AtomicU64::new(0),
            reader: None,
            fixed_level: level,
            loading: Mutex::default(),
        }
    }

    /// Returns the replicated feature level, which determines the format in which decisions may be written.
    pub fn level(&self) -> u32 {
        self.reader.as_ref().map_or(self.fixed_level, StateReader::level)
    }

    /// Returns the reader of the applied state, or `None` for a fixed world.
    pub(crate) const fn reader(&self) -> Option<&StateReader> {
        self.reader.as_ref()
    }

    /// Returns true if the applied settings of a channel name the connector. Settings that cannot be read name nobody.
    pub fn channel_names(&self, channel: &str, connector: &str) -> bool {
        let Some(reader) = &self.reader else { return false };
        match crate::query::Snapshot::of(reader.view()).and_then(|snapshot| snapshot.channel_head(channel)) {
            Ok(head) => head.is_some_and(|head| head.settings.connectors.iter().any(|own| own == connector)),
            Err(error) => {
                tracing::error!(%error, channel, "the channel's settings cannot be read");
                false
            }
        }
    }

    /// Ensures that every later read returns a world at least as new as `index`.
    pub fn require(&self, index: u64) {
        self.required.fetch_max(index, Ordering::AcqRel);
    }

    /// Makes the next reload read the entity of this kind, even if its last commit is the same. An office's
    /// replica needs this, because it can receive an entity's root before all of its parts.
    pub(crate) fn forget(&self, kind: Kind) {
        let mut heads = self.loading.lock();
        match kind {
            Kind::Catalogue => heads.catalogue = None,
            Kind::Directory => heads.directory = None,
            _ => {}
        }
    }

    /// Returns the current world like [`Worlds::current`], but falls back to the cached one if storage fails.
    /// Use it only for queries.
    pub fn last(&self) -> Arc<World> {
        self.current().unwrap_or_else(|error| {
            tracing::error!(%error, "catalogue and directory cannot be loaded");
            self.current.load_full()
        })
    }

    /// Returns the world, reloading it if the catalogue or directory has changed. A reload takes a few
    /// milliseconds. After an error nothing may be decided on this node, because a stale world would refuse
    /// valid commands.
    pub fn current(&self) -> Result<Arc<World>, StorageError> {
        let world = self.current.load();
        let required = self.required.load(Ordering::Acquire);
        let Some(reader) = self.reader.as_ref().filter(|_| world.index < required) else {
            return Ok(Arc::clone(&world));
        };
        let mut heads = self.loading.lock();
        let world = self.current.load_full();
        if world.index >= required {
            return Ok(world);
        }
        let (mut fresh, loaded) = load(reader, &world, *heads)?;
        *heads = loaded;
        // A view opened now includes `required`, even if the applied index stored by an idle batch is lower.
        fresh.index = fresh.index.max(required);
        let fresh = Arc::new(fresh);
        self.current.store(Arc::clone(&fresh));
        Ok(fresh)
    }
}

/// Returns the applied world. It shares with `cached` each entity whose last commit is still the one in `heads`.
fn load(reader: &StateReader, cached: &World, heads: Heads) -> Result<(World, Heads), StorageError> {
    let view = reader.view();
    let index = view.position()?.index;
    let (catalogue, catalogue_head) =
        load_one(&view, okno_domain::catalogue::ENTITY_ID, &cached.catalogue, heads.catalogue)?;
    let (directory, directory_head) =
        load_one(&view, okno_domain::directory::ENTITY_ID, &cached.directory, heads.directory)?;
    Ok((
        World { index, catalogue, directory },
        Heads { catalogue: catalogue_head, directory: directory_head },
    ))
}

/// The number of commits up to which folding their events into a copy is preferred to loading all parts.
const FOLDED_MAX: usize = 64;

fn load_one<E: Registered + Clone>(
    view: &StateView,
    id: &str,
    cached: &Arc<E>,
    head: Option<u64>,
) -> Result<(Arc<E>, Option<u64>), StorageError> {
    let this = EntityRef { kind: E::KIND, id: id.to_owned() };
    if let (Some(head), Ok(key)) = (head, entity_key(&this))
        && let Some((stored, _)) = view.root(&key)?
    {
        if stored == head {
            return Ok((Arc::clone(cached), Some(head)));
        }
        let commits = view.history(&key, head, FOLDED_MAX)?;
        if commits.last().is_some_and(|last| last.index == stored) {
            let mut state = E::clone(cached);
            for row in &commits {
                let meta = okno_domain::entity::EventMeta {
                    time_ms: row.decided_ms,
                    origin: crate::query::origin(row),
                };
                for event in crate::query::events(E::KIND, &key, row)?
                    .into_iter()
                    .filter_map(|event| E::event_from(event).ok())
                {
                    state.evolve(&event, &meta);
                }
            }
            return Ok((Arc::new(state), Some(stored)));
        }
    }
    Ok(match load_state::<E>(view, &this)? {
        Some(loaded) => (Arc::new(loaded.state), Some(loaded.head_index)),
        None => (Arc::new(<E as Entity>::empty(id)), None),
    })
}
