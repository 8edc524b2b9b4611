//! A cache of the applied catalogue and directory, together called the world. Every decision may read them in
//! addition to its own entity.
//!
//! Invariant: once a commit to either has been acknowledged on this node, every later decision sees it. The
//! apply listener and the acknowledging shard raise `required`, and the next reader reloads the cache.

use crate::load::load_state;
use arc_swap::ArcSwap;
use okno_domain::{
    catalogue::Catalogue,
    directory::Directory,
    entity::{Entity, EntityRef},
    registry::{Kind, Registered},
};
use okno_storage::{error::StorageError, level, state::StateReader};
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
    loading: Mutex<()>,
}

impl Worlds {
    /// Creates the cache from the applied state.
    pub fn open(reader: StateReader) -> Result<Self, StorageError> {
        let world = match load(&reader) {
            Ok(world) => world,
            // A newer release wrote the data. This node will close itself and report that, so it never
            // decides anything.
            Err(_) if reader.level() > level::known() => World {
                index: 0,
                catalogue: Arc::new(Catalogue::empty(okno_domain::catalogue::ENTITY_ID)),
                directory: Arc::new(Directory::empty(okno_domain::directory::ENTITY_ID)),
            },
            Err(error) => return Err(error),
        };
        Ok(Self {
            required: AtomicU64::new(world.index),
            current: ArcSwap::from_pointee(world),
            reader: Some(reader),
            fixed_level: 0,
            loading: Mutex::new(()),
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
            loading: Mutex::new(()),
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

    /// Ensures that every later read returns a world at least as new as `index`.
    pub fn require(&self, index: u64) {
        self.required.fetch_max(index, Ordering::AcqRel);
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
        let _one_at_a_time = self.loading.lock();
        let world = self.current.load_full();
        if world.index >= required {
            return Ok(world);
        }
        let mut fresh = load(reader)?;
        // A view opened now includes `required`, even if the applied index stored by an idle batch is lower.
        fresh.index = fresh.index.max(required);
        let fresh = Arc::new(fresh);
        self.current.store(Arc::clone(&fresh));
        Ok(fresh)
    }
}

fn load(reader: &StateReader) -> Result<World, StorageError> {
    let view = reader.view();
    let index = view.position()?.index;
    Ok(World {
        index,
        catalogue: Arc::new(load_one::<Catalogue>(&view, okno_domain::catalogue::ENTITY_ID)?),
        directory: Arc::new(load_one::<Directory>(&view, okno_domain::directory::ENTITY_ID)?),
    })
}

fn load_one<E: Registered>(view: &okno_storage::state::StateView, id: &str) -> Result<E, StorageError> {
    let this = EntityRef { kind: E::KIND, id: id.to_owned() };
    let loaded = load_state::<E>(view, &this)?;
    Ok(loaded.map_or_else(|| <E as Entity>::empty(id), |loaded| loaded.state))
}
