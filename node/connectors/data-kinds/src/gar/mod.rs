//! Addresses of one region from the state's register (GAR). It is a download, not a kind of SMEV: imported into a file beside
//! the connector, and looked up in memory.
//!
//! `archive`: from the download into the file · `search`: from what people type to addresses · `words`: how they type

mod archive;
mod search;
mod words;

pub use archive::{import, update};

use crate::Error;
use okno_client::state::Answer;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
    time::SystemTime,
};

const FILE: &str = "addresses.json";

/// What is in force, by the register's `OBJECTID`.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Region {
    number: u8,
    /// The day of the newest download in it, `YYYY.MM.DD`.
    version: String,
    /// Region, districts, towns, streets.
    places: BTreeMap<u64, Entry>,
    houses: BTreeMap<u64, Entry>,
    /// With the `ID` of the record that says so.
    parents: BTreeMap<u64, (u64, u64)>,
    postcodes: BTreeMap<u64, (u64, u32)>,
}

#[derive(Debug, Serialize, Deserialize)]
struct Entry {
    /// The `ID` of its record: a delta ends records, not objects.
    record: u64,
    guid: uuid::Uuid,
    /// `ул`; empty for a house, whose name has its kinds in it.
    kind: Box<str>,
    name: Box<str>,
}

impl Region {
    fn read(folder: &Path) -> Result<Self, Error> {
        let path = folder.join(FILE);
        let file = std::fs::File::open(&path).map_err(|error| not_imported(&path, &error))?;
        serde_json::from_reader(std::io::BufReader::new(file)).map_err(|error| Error::at(&path, error))
    }

    fn write(&self, folder: &Path) -> Result<(), Error> {
        std::fs::create_dir_all(folder).map_err(|error| Error::at(folder, error))?;
        crate::replace(&folder.join(FILE), |out| Ok(serde_json::to_writer(out, self)?))
    }
}

fn not_imported(path: &Path, error: &std::io::Error) -> Error {
    Error::at(path, format!("{error}; import the address register: okno-smev addresses import"))
}

/// The imported register. It is read when first asked, and again when its file has changed.
#[derive(Debug)]
pub struct Register {
    folder: Option<PathBuf>,
    held: Mutex<Option<(Stamp, Arc<search::Index>)>>,
}

type Stamp = (Option<SystemTime>, u64);

impl Register {
    pub fn at(folder: Option<PathBuf>) -> Self {
        Self { folder, held: Mutex::new(None) }
    }

    /// The addresses that a text of at most 300 characters may mean, the ten likeliest.
    pub fn answer(&self, text: &str) -> Result<Answer, Error> {
        if text.chars().count() > search::TEXT_MAX {
            return Err(Error::Fields(format!("адрес длиннее {} знаков", search::TEXT_MAX)));
        }
        Ok(self.index()?.answer(text))
    }

    fn index(&self) -> Result<Arc<search::Index>, Error> {
        let unnamed = || Error::Setup("the settings name no folder `addresses` in [kinds]".to_owned());
        let folder = self.folder.as_ref().ok_or_else(unnamed)?;
        let path = folder.join(FILE);
        let file = path.metadata().map_err(|error| not_imported(&path, &error))?;
        let stamp = (file.modified().ok(), file.len());
        let mut held = self.held.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, index)) = held.as_ref().filter(|(read, _)| *read == stamp) {
            return Ok(Arc::clone(index));
        }
        // The old one goes first: two regions need not fit into memory.
        *held = None;
        let index = Arc::new(search::Index::of(Region::read(folder)?));
        *held = Some((stamp, Arc::clone(&index)));
        Ok(index)
    }
}
