//! The staging area for the files of an incoming snapshot: a real directory or an in-memory model.

use crate::error::StorageError;
use bytes::Bytes;
use std::{
    fs::{self, File, OpenOptions},
    io,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

/// A flat directory of append-only files. A crash may lose any suffix of the data appended since the last
/// sync.
pub trait Staging: Send {
    /// Returns the names of all files, sorted.
    fn list(&self) -> Result<Vec<String>, StorageError>;
    /// Returns a file's size, or `None` if it does not exist.
    fn size(&self, name: &str) -> Result<Option<u64>, StorageError>;
    /// Reads up to `max` bytes from `offset`. Returns no bytes at the end of the file.
    fn read(&self, name: &str, offset: u64, max: usize) -> Result<Bytes, StorageError>;
    /// Appends to a file, creating it if necessary. The file stays open for the next append.
    fn append(&mut self, name: &str, data: &[u8]) -> Result<(), StorageError>;
    /// Removes the file if it exists.
    fn remove(&mut self, name: &str) -> Result<(), StorageError>;
    /// Syncs the file and its directory entry to stable storage.
    fn sync(&mut self, name: &str) -> Result<(), StorageError>;
}

/// A [`Staging`] backed by a directory, which is created if necessary.
pub struct DirectoryStaging {
    path: PathBuf,
    /// The name and handle of the file last appended to.
    open: Option<(String, File)>,
}

pub(crate) fn io_error(path: &Path) -> impl Fn(io::Error) -> StorageError + '_ {
    move |source| StorageError::Io { path: path.to_owned(), source }
}

pub(crate) fn sync_directory(path: &Path) -> Result<(), StorageError> {
    File::open(path).and_then(|dir| dir.sync_all()).map_err(io_error(path))
}

/// Returns the sorted names in an existing directory.
pub(crate) fn names(path: &Path) -> Result<Vec<String>, StorageError> {
    let mut names = Vec::new();
    for entry in fs::read_dir(path).map_err(io_error(path))? {
        // Skip names that are not UTF-8, since no manifest can contain them.
        if let Ok(name) = entry.map_err(io_error(path))?.file_name().into_string() {
            names.push(name);
        }
    }
    names.sort();
    Ok(names)
}

pub(crate) fn remove_directory(path: &Path) -> Result<(), StorageError> {
    match fs::remove_dir_all(path) {
        Err(e) if e.kind() != io::ErrorKind::NotFound => Err(io_error(path)(e)),
        _ => Ok(()),
    }
}

impl DirectoryStaging {
    pub fn new(path: impl Into<PathBuf>) -> Result<Self, StorageError> {
        let path = path.into();
        fs::create_dir_all(&path).map_err(io_error(&path))?;
        if let Some(parent) = path.parent().filter(|p| !p.as_os_str().is_empty()) {
            sync_directory(parent)?;
        }
        Ok(Self { path, open: None })
    }
}

impl Staging for DirectoryStaging {
    fn list(&self) -> Result<Vec<String>, StorageError> {
        names(&self.path)
    }

    fn size(&self, name: &str) -> Result<Option<u64>, StorageError> {
        let path = self.path.join(name);
        match fs::metadata(&path) {
            Ok(found) => Ok(Some(found.len())),
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(e) => Err(io_error(&path)(e)),
        }
    }

    fn read(&self, name: &str, offset: u64, max: usize) -> Result<Bytes, StorageError> {
        read_at(&self.path.join(name), offset, max)
    }

    fn append(&mut self, name: &str, data: &[u8]) -> Result<(), StorageError> {
        use std::io::Write as _;
        let path = self.path.join(name);
        if self.open.as_ref().is_none_or(|(open, _)| open != name) {
            let file = OpenOptions::new().create(true).append(true).open(&path).map_err(io_error(&path))?;
            self.open = Some((name.to_owned(), file));
        }
        match &mut self.open {
            Some((_, file)) => file.write_all(data).map_err(io_error(&path)),
            None => Ok(()),
        }
    }

    fn remove(&mut self, name: &str) -> Result<(), StorageError> {
        self.open = None;
        let path = self.path.join(name);
        match fs::remove_file(&path) {
            Err(e) if e.kind() == io::ErrorKind::IsADirectory => remove_directory(&path),
            Err(e) if e.kind() != io::ErrorKind::NotFound => Err(io_error(&path)(e)),
            _ => Ok(()),
        }
    }

    fn sync(&mut self, name: &str) -> Result<(), StorageError> {
        self.open = None;
        let path = self.path.join(name);
        File::open(&path).and_then(|file| file.sync_all()).map_err(io_error(&path))?;
        sync_directory(&self.path)
    }
}

pub(crate) fn read_at(path: &Path, offset: u64, max: usize) -> Result<Bytes, StorageError> {
    let file = File::open(path).map_err(io_error(path))?;
    let mut bytes = vec![0; max];
    let mut filled = 0;
    while filled < max {
        match file.read_at(&mut bytes[filled..], offset + filled as u64).map_err(io_error(path))? {
            0 => break,
            n => filled += n,
        }
    }
    bytes.truncate(filled);
    Ok(bytes.into())
}
