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
const FORMAT_VERSION: u32 = 3;
const STATE: &str = "state";

/// The position up to which the journal has been processed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct JournalPosition {
    pub index: u64,
    /// The journal's hash chain at `index`, which identifies the history that was processed.
    pub chain: [u8; 32],
}

/// The metadata of one fact file: its length, its checksum, and whether it contains retractions.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
struct FileMeta {
    bytes: u64,
    checksum: u32,
    retractions: bool,
}

/// The metadata of one day's files, indexed by [`FactKind`].
type Day = [FileMeta; FactKind::ALL.len()];

#[derive(Serialize, Deserialize)]
struct State {
    place: JournalPosition,
    names: Vec<String>,
    days: BTreeMap<Date, Arc<Day>>,
}

/// The single writer of a fact store. Readers use a [`View`].
pub struct Store {
    current: View,
    unsaved: BTreeSet<PathBuf>,
    saved: JournalPosition,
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
        let mut store = Self {
            current: View::empty(folder),
            unsaved: BTreeSet::new(),
            saved: JournalPosition::default(),
        };
        match fs::read(folder.join(STATE)).ok().as_deref().and_then(decode_state) {
            Some(State { place, names, days }) => {
                (store.current.place, store.saved) = (place, place);
                (store.current.names, store.current.days) = (Arc::new(Names::of(names)), Arc::new(days));
            }
            None => store.clear()?,
        }
        Ok(store)
    }

    /// Deletes all stored facts. Reads through earlier views fail from then on.
    pub fn clear(&mut self) -> Result<(), Error> {
        let folder = self.current.folder.clone();
        *self = Self {
            current: View::empty(&folder),
            unsaved: BTreeSet::new(),
            saved: JournalPosition::default(),
        };
        let gone = |removed: std::io::Result<()>| match removed {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        };
        gone(fs::remove_file(folder.join(STATE)))?;
        gone(fs::remove_dir_all(&folder))?;
        Ok(make(&folder)?)
    }

    pub fn place(&self) -> JournalPosition {
        self.current.place
    }

    /// Returns true if a reader has detected corruption.
    pub fn is_damaged(&self) -> bool {
        self.current.damaged.load(Ordering::Relaxed)
    }

    /// Returns an immutable snapshot of the current contents.
    pub fn view(&self) -> View {
        self.current.clone()
    }

    /// Atomically adds the facts extracted from the journal up to `place`.
    pub fn add(&mut self, facts: &[Fact], place: JournalPosition) -> Result<(), Error> {
        let mut more: BTreeMap<(Date, FactKind), (Vec<u8>, bool)> = BTreeMap::new();
        let names = &mut self.current.names;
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
            let (path, length) =
                (path_of(&self.current.folder, *day, *kind), self.current.file_meta(*day, *kind).bytes);
            if length == 0 {
                path.parent().map(make).transpose()?;
            }
            let file = File::options().write(true).create(true).truncate(false).open(&path)?;
            file.write_all_at(bytes, length)?;
            self.unsaved.insert(path);
        }
        for ((day, kind), (bytes, retractions)) in more {
            let day = Arc::make_mut(&mut self.current.days).entry(day).or_default();
            let meta = &mut Arc::make_mut(day)[kind as usize];
            meta.bytes += bytes.len() as u64;
            meta.checksum = crc32c::crc32c_append(meta.checksum, &bytes);
            meta.retractions |= retractions;
        }
        self.current.place = place;
        Ok(())
    }

    /// Makes the current contents durable against a crash or power loss.
    pub fn save(&mut self) -> Result<(), Error> {
        if self.saved == self.current.place {
            return Ok(());
        }
        let months: BTreeSet<&Path> = self.unsaved.iter().filter_map(|path| path.parent()).collect();
        for path in self.unsaved.iter().map(PathBuf::as_path).chain(months) {
            File::open(path)?.sync_all()?;
        }
        self.unsaved.clear();
        let View { place, names, days, folder, .. } = &self.current;
        let state = State { place: *place, names: names.list.clone(), days: days.as_ref().clone() };
        let body = bincode::serialize(&state).map_err(|error| Error::File(error.to_string()))?;
        let next = folder.join("state.next");
        let mut file = File::create(&next)?;
        file.write_all(
            &[&FORMAT_VERSION.to_le_bytes(), &crc32c::crc32c(&body).to_le_bytes(), body.as_slice()].concat(),
        )?;
        file.sync_all()?;
        fs::rename(next, folder.join(STATE))?;
        self.saved = *place;
        Ok(())
    }
}

fn decode_state(bytes: &[u8]) -> Option<State> {
    let (checksum, body) = bytes.strip_prefix(&FORMAT_VERSION.to_le_bytes())?.split_first_chunk()?;
    (u32::from_le_bytes(*checksum) == crc32c::crc32c(body)).then(|| bincode::deserialize(body).ok())?
}
