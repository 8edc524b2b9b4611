//! Data kinds (виды сведений) defined by configuration. A module is a folder with settings, XML schemas, and
//! templates that write and read the messages of its kinds (docs/administrator/modules.md).
//!
//! No code here is specific to one kind, and none uses the network. All calls block, for a fraction of a
//! millisecond on a typical message.

pub mod cli;
pub mod draft;
mod error;
mod files;
pub mod gar;
mod kind;
mod live;
mod module;
mod outgoing;
mod reading;
mod remainder;
pub mod schemas;
mod template;
mod testing;
mod tree;

pub use error::Error;
pub use kind::{Incoming, Kind, MessageInfo};
pub use live::LiveKinds;
pub use module::Serves;
pub use outgoing::{Document, Envelope, zip_files};
pub use reading::add_verdict;
pub use tree::XML_BYTES_MAX;

use serde::Deserialize;
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
};

/// Limit on the number of modules in one folder.
const MODULES_MAX: usize = 1_000;

/// The locations of modules, schemas and addresses: the `[kinds]` section of a connector's settings file.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Setup {
    /// A folder of folders, each with a `module.toml`.
    pub modules: PathBuf,
    /// Where the state's schemas are installed. Left out: only those that lie in a module are known.
    pub schemas: Option<PathBuf>,
    /// Where the address register is imported.
    pub addresses: Option<PathBuf>,
    /// For trials: sends messages that have no schema without validation. Messages that have one are still
    /// validated.
    #[serde(default)]
    pub without_schemas: bool,
    /// Overrides for the `[connector]` settings of modules, by module code.
    #[serde(default)]
    pub settings: BTreeMap<String, toml::Table>,
}

impl Setup {
    /// Resolves relative paths against `folder`.
    #[must_use]
    pub fn relative_to(mut self, folder: &Path) -> Self {
        self.modules = folder.join(&self.modules);
        self.schemas = self.schemas.map(|path| folder.join(path));
        self.addresses = self.addresses.map(|path| folder.join(path));
        self
    }
}

/// All kinds of all modules of a folder.
#[derive(Debug)]
pub struct Kinds {
    kinds: BTreeMap<String, Arc<Kind>>,
    without_schemas: bool,
}

impl Kinds {
    /// Loads the modules in `folder`, using only the schemas that they contain.
    pub fn load(folder: &Path) -> Result<Self, Error> {
        Self::open(&Setup { modules: folder.to_owned(), ..Setup::default() })
    }

    /// Reads every module and compiles its templates. A broken module is an error. A missing schema is not;
    /// it is looked up again for each message that needs it.
    pub fn open(setup: &Setup) -> Result<Self, Error> {
        Self::open_with(setup, &Arc::new(gar::Register::at(setup.addresses.clone())))
    }

    fn open_with(setup: &Setup, addresses: &Arc<gar::Register>) -> Result<Self, Error> {
        let mut folders = entries(&setup.modules)?;
        folders.retain(|folder| folder.join(module::FILE).is_file());
        if folders.is_empty() || folders.len() > MODULES_MAX {
            let message = format!("expected 1 to {MODULES_MAX} folders with a {}", module::FILE);
            return Err(Error::at(&setup.modules, message));
        }
        let mut kinds = BTreeMap::<String, Arc<Kind>>::new();
        for folder in &folders {
            for kind in module::read(folder, setup, addresses)? {
                if let Some(other) = kinds.get(kind.code()) {
                    let message =
                        format!("the kind {} is also in the module {}", kind.code(), other.module());
                    return Err(Error::at(folder, message));
                }
                kinds.insert(kind.code().to_owned(), Arc::new(kind));
            }
        }
        match setup.settings.keys().find(|code| kinds.values().all(|kind| kind.module() != *code)) {
            Some(code) => {
                Err(Error::at(&setup.modules, format!("settings name a module {code}, and there is none")))
            }
            None => Ok(Self { kinds, without_schemas: setup.without_schemas }),
        }
    }

    pub fn get(&self, code: &str) -> Option<&Kind> {
        self.kinds.get(code).map(Arc::as_ref)
    }

    /// Iterates over the kinds in order of their codes.
    pub fn iter(&self) -> impl Iterator<Item = &Kind> {
        self.kinds.values().map(Arc::as_ref)
    }

    /// Fails if a kind's sample request violates its schema with the installed settings, as every real request would.
    pub fn check_settings(&self) -> Result<(), Error> {
        let id = "00000000-0000-1000-8000-000000000001".to_owned();
        let about = MessageInfo { id, now: jiff::Timestamp::now(), test: false };
        for kind in self.iter() {
            if let Err(Error::Invalid(why)) = kind.request(&kind.sample(), &about) {
                let code = kind.code();
                return Err(Error::Setup(format!(
                    "the sample request of {code} violates its schema; check the module's settings: {why}"
                )));
            }
        }
        Ok(())
    }

    /// Fails if the messages of a kind cannot be sent, because its schema is broken, or is missing and required.
    pub fn check_schemas(&self) -> Result<(), Error> {
        let remote: Vec<&Kind> = self.iter().filter(|kind| !kind.is_local()).collect();
        let mut missing = Vec::new();
        for kind in &remote {
            if !kind.has_schema()? && !self.without_schemas {
                missing.push(kind.code());
            }
        }
        if missing.is_empty() {
            return Ok(());
        }
        Err(Error::Setup(format!(
            "{} of {} kinds have no schema, so their messages become dead letters; run `okno-smev schemas install FOLDER` \
             for {}",
            missing.len(),
            remote.len(),
            missing.join(", ")
        )))
    }

    /// Returns the kind that serves inbound requests with this namespace and root element, if any.
    pub fn incoming(&self, namespace: &str, root: &str) -> Option<&Kind> {
        self.iter()
            .find(|kind| kind.serves().is_some() && kind.namespace() == namespace && kind.root() == root)
    }
}

/// Lists a folder's entries, sorted by name.
fn entries(folder: &Path) -> Result<Vec<PathBuf>, Error> {
    let listed = std::fs::read_dir(folder).and_then(|list| list.map(|entry| Ok(entry?.path())).collect());
    let mut paths: Vec<PathBuf> = listed.map_err(|error| Error::at(folder, error))?;
    paths.sort();
    Ok(paths)
}

/// Writes a file so that a reader sees the old one or the new one, also after a loss of power.
fn write_atomically(
    path: &Path,
    write: impl FnOnce(&mut dyn std::io::Write) -> std::io::Result<()>,
) -> Result<(), Error> {
    let part = path.with_extension("part");
    let written = std::fs::File::create(&part).and_then(|file| {
        let mut out = std::io::BufWriter::new(file);
        write(&mut out)?;
        out.into_inner()?.sync_all()?;
        std::fs::rename(&part, path)
    });
    written.map_err(|error| Error::at(path, error))
}
