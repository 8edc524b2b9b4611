//! The modules of a running connector, which are read again when their files or the installed schemas change.

use crate::{Error, Kind, Kinds, Setup, gar};
use std::{
    hash::{DefaultHasher, Hash, Hasher},
    sync::{Arc, Mutex, PoisonError, RwLock},
};

/// The newest valid version of the modules in a folder.
#[derive(Debug)]
pub struct LiveKinds {
    setup: Setup,
    /// The address register is large, so all versions share it.
    addresses: Arc<gar::Register>,
    current: RwLock<Arc<Kinds>>,
    /// The fingerprint of the files that were last read, and the reason if they were refused.
    last: Mutex<(u64, Option<Error>)>,
}

impl LiveKinds {
    /// Reads every module, as [`Kinds::open`] does.
    pub fn open(setup: &Setup) -> Result<Self, Error> {
        let addresses = Arc::new(gar::Register::at(setup.addresses.clone()));
        let last = Mutex::new((fingerprint(setup), None));
        let current = RwLock::new(Arc::new(Kinds::open_with(setup, &addresses)?));
        Ok(Self { setup: setup.clone(), addresses, current, last })
    }

    pub fn current(&self) -> Arc<Kinds> {
        Arc::clone(&self.current.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Reads the modules again if a file has changed. While a module is broken, the earlier version of all
    /// modules stays in use and every call returns the error.
    pub fn refresh(&self) -> Result<(), Error> {
        // A failed attempt is repeated, because its cause may be a permission or a passing I/O error.
        self.reload(true)
    }

    fn reload(&self, retry: bool) -> Result<(), Error> {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let found = fingerprint(&self.setup);
        if found != last.0 || (retry && last.1.is_some()) {
            let opened = Kinds::open_with(&self.setup, &self.addresses).map(|kinds| {
                *self.current.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(kinds);
            });
            *last = (found, opened.err());
        }
        match &last.1 {
            Some(error) => Err(Error::Setup(format!("the changed modules are not in use: {error}"))),
            None => Ok(()),
        }
    }

    /// Returns the kind with this code.
    pub fn get(&self, code: &str) -> Option<Arc<Kind>> {
        self.find(|kinds| kinds.get(code))
    }

    /// Returns the kind that serves inbound requests with this namespace and root element.
    pub fn incoming(&self, namespace: &str, root: &str) -> Option<Arc<Kind>> {
        self.find(|kinds| kinds.incoming(namespace, root))
    }

    /// Refreshes the modules, and then checks their schemas as [`Kinds::check_schemas`] does.
    pub fn check_schemas(&self) -> Result<(), Error> {
        self.refresh()?;
        self.current().check_schemas()
    }

    /// Looks at the folder before it gives up, because the module may have been installed a moment ago.
    fn find(&self, pick: impl Fn(&Kinds) -> Option<&Kind>) -> Option<Arc<Kind>> {
        let look = || {
            let kinds = self.current();
            kinds.kinds.get(pick(&kinds)?.code()).cloned()
        };
        look().or_else(|| self.reload(false).ok().and_then(|()| look()))
    }
}

/// Hashes the names, sizes and modification times of the modules' files and the installed schemas.
fn fingerprint(setup: &Setup) -> u64 {
    let mut hasher = DefaultHasher::new();
    let folders = crate::entries(&setup.modules).unwrap_or_default().into_iter().chain(setup.schemas.clone());
    for path in folders.flat_map(|folder| crate::entries(&folder).unwrap_or_default()) {
        if let Ok(file) = path.metadata()
            && file.is_file()
        {
            (&path, file.len(), file.modified().ok()).hash(&mut hasher);
        }
    }
    hasher.finish()
}
