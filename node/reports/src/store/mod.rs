//! A node's on-disk store of facts. It has one append-only file per day and kind of fact
//! (`2026-11/21.accepted`). A `state` file records how far the journal has been processed, and each file's
//! length and checksum.
//!
//! Invariants:
//!
//! - `state` is replaced atomically, after the files it describes are durable. A crash therefore loses only
//!   work that is redone.
//! - Bytes beyond a file's recorded length are ignored.
//! - All data is derived from the journal, so any fault can be fixed with [`Store::clear`].

pub(crate) mod record;
mod view;

pub use view::{Difference, View};

use crate::{Error, Fact, FactKind};
use jiff::civil::Date;
use record::Names;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io::{ErrorKind, Write},
    os::unix::fs::{DirBuilderExt, FileExt},
    path::{Path, PathBuf},
    sync::{Arc, atomic::Ordering},
};

/// The store's format version. Increment it whenever the records or the meaning of facts change; a store with
/// another version is rebuilt.
const FORM: u32 = 1;
const STATE: &str = "state";

/// The position up to which the journal has been processed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Place {
    pub index: u64,
    /// The journal's hash chain at `index`, which identifies the history that was processed.
    pub chain: [u8; 32],
}

/// The metadata of one fact file: its length, its checksum, and whether it contains retractions.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
struct Shelf {
    bytes: u64,
    checksum: u32,
    retractions: bool,
}

/// The metadata of one day's files, indexed by [`FactKind`].
type Day = [Shelf; FactKind::ALL.len()];

#[derive(Serialize, Deserialize)]
struct State {
    place: Place,
    names: Vec<String>,
    days: BTreeMap<Date, Arc<Day>>,
}

/// The single writer of a fact store. Readers use a [`View`].
pub struct Store {
    now: View,
    unsaved: BTreeSet<PathBuf>,
    saved: Place,
}

fn path_of(folder: &Path, day: Date, kind: FactKind) -> PathBuf {
    folder.join(format!("{:04}-{:02}/{:02}.{}", day.year(), day.month(), day.day(), kind.name()))
}

fn make(folder: &Path) -> std::io::Result<()> {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(folder)
}

impl Store {
    /// Opens the store as it was last saved. If its state cannot be read, the store is cleared.
    pub fn open(folder: &Path) -> Result<Self, Error> {
        let mut store = Self { now: View::empty(folder), unsaved: BTreeSet::new(), saved: Place::default() };
        match fs::read(folder.join(STATE)).ok().as_deref().and_then(state_of) {
            Some(State { place, names, days }) => {
                (store.now.place, store.saved) = (place, place);
                (store.now.names, store.now.days) = (Arc::new(Names::of(names)), Arc::new(days));
            }
            None => store.clear()?,
        }
        Ok(store)
    }

    /// Deletes all stored facts. Reads through earlier views fail from then on.
    pub fn clear(&mut self) -> Result<(), Error> {
        let folder = self.now.folder.clone();
        *self = Self { now: View::empty(&folder), unsaved: BTreeSet::new(), saved: Place::default() };
        let gone = |removed: std::io::Result<()>| match removed {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        };
        gone(fs::remove_file(folder.join(STATE)))?;
        gone(fs::remove_dir_all(&folder))?;
        Ok(make(&folder)?)
    }

    pub fn place(&self) -> Place {
        self.now.place
    }

    /// Returns true if a reader has detected corruption.
    pub fn is_damaged(&self) -> bool {
        self.now.damaged.load(Ordering::Relaxed)
    }

    /// Returns an immutable snapshot of the current contents.
    pub fn view(&self) -> View {
        self.now.clone()
    }

    /// Atomically adds the facts extracted from the journal up to `place`.
    pub fn add(&mut self, facts: &[Fact], place: Place) -> Result<(), Error> {
        let mut more: BTreeMap<(Date, FactKind), (Vec<u8>, bool)> = BTreeMap::new();
        let names = &mut self.now.names;
        for fact in facts {
            let (bytes, retractions) = more.entry((fact.day, fact.kind)).or_default();
            record::pack(
                fact,
                |text| names.find(text).unwrap_or_else(|| Arc::make_mut(names).add(text)),
                bytes,
            );
            *retractions |= fact.retracts;
        }
        for ((day, kind), (bytes, _)) in &more {
            let (path, held) = (path_of(&self.now.folder, *day, *kind), self.now.shelf(*day, *kind).bytes);
            if held == 0 {
                path.parent().map(make).transpose()?;
            }
            let file = File::options().write(true).create(true).truncate(false).open(&path)?;
            file.write_all_at(bytes, held)?;
            self.unsaved.insert(path);
        }
        for ((day, kind), (bytes, retractions)) in more {
            let day = Arc::make_mut(&mut self.now.days).entry(day).or_default();
            let shelf = &mut Arc::make_mut(day)[kind as usize];
            shelf.bytes += bytes.len() as u64;
            shelf.checksum = crc32c::crc32c_append(shelf.checksum, &bytes);
            shelf.retractions |= retractions;
        }
        self.now.place = place;
        Ok(())
    }

    /// Makes the current contents durable against a crash or power loss.
    pub fn save(&mut self) -> Result<(), Error> {
        if self.saved == self.now.place {
            return Ok(());
        }
        let months: BTreeSet<&Path> = self.unsaved.iter().filter_map(|path| path.parent()).collect();
        for path in self.unsaved.iter().map(PathBuf::as_path).chain(months) {
            File::open(path)?.sync_all()?;
        }
        self.unsaved.clear();
        let View { place, names, days, folder, .. } = &self.now;
        let state = State { place: *place, names: names.list.clone(), days: days.as_ref().clone() };
        let body = bincode::serialize(&state).map_err(|error| Error::File(error.to_string()))?;
        let next = folder.join("state.next");
        let mut file = File::create(&next)?;
        file.write_all(
            &[&FORM.to_le_bytes(), &crc32c::crc32c(&body).to_le_bytes(), body.as_slice()].concat(),
        )?;
        file.sync_all()?;
        fs::rename(next, folder.join(STATE))?;
        self.saved = *place;
        Ok(())
    }
}

fn state_of(bytes: &[u8]) -> Option<State> {
    let (checksum, body) = bytes.strip_prefix(&FORM.to_le_bytes())?.split_first_chunk()?;
    (u32::from_le_bytes(*checksum) == crc32c::crc32c(body)).then(|| bincode::deserialize(body).ok())?
}
