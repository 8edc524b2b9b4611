//! The node's blob store, which holds files outside the raft log. Each file is named by the SHA-256 of its
//! plaintext and encrypted with this node's [`Key`]. All calls block, and take and return plaintext.
//!
//! ```text
//! blobs/key-id            identifies the encryption key
//! blobs/ab/abcdef…        complete files, grouped by their first byte
//! blobs/partial/<name>    incomplete uploads and replicas from other members
//! ```
//!
//! Invariants: a file gets its final name only when it is complete and synced, no plaintext is written to
//! disk, and this module never decides to delete a file. Unlike a database error, an error here is not fatal,
//! because other members have the file.

mod key;
mod partial;
mod reader;
mod seal;

pub use key::{KEY_NAME, Key};
pub use partial::{CompleteFile, Partial};
pub use reader::Reader;
pub use seal::CHUNK_BYTES;

use digest_io::IoWrapper;
use sha2::{Digest, Sha256};
use std::{
    fs::{self, DirBuilder, File},
    io::{self, Read, Write},
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
    time::SystemTime,
};

/// The name of the blob store's folder in the data directory.
pub const FOLDER: &str = "blobs";
const PARTIAL: &str = "partial";
const KEY_ID: &str = "key-id";

/// A file's id: the SHA-256 of its plaintext.
pub type Id = [u8; 32];

#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("the file is not here")]
    Missing,
    /// The stored file is corrupt.
    #[error("the file is damaged: {0}")]
    Damaged(&'static str),
    /// The supplied bytes do not have the expected id.
    #[error("the bytes have the SHA-256 {}, not the expected one", hex::encode(.found))]
    Mismatch { found: Id },
    #[error("{0}")]
    Key(String),
    #[error(transparent)]
    Io(io::Error),
}

impl From<io::Error> for FileError {
    /// Recovers a `FileError` that was wrapped in an I/O error by [`Read`], and wraps any other.
    fn from(error: io::Error) -> Self {
        error.downcast::<Self>().unwrap_or_else(Self::Io)
    }
}

impl From<FileError> for io::Error {
    fn from(error: FileError) -> Self {
        match error {
            FileError::Io(error) => error,
            FileError::Missing => Self::new(io::ErrorKind::NotFound, error),
            other => Self::new(io::ErrorKind::InvalidData, other),
        }
    }
}

/// One node's encrypted, content-addressed file store. It is cheap to clone and thread-safe.
#[derive(Debug, Clone)]
pub struct Files {
    folder: PathBuf,
    key: Key,
}

impl Files {
    /// Opens or creates `blobs/` in the data directory. Fails if its files were encrypted with a different
    /// key.
    pub fn open(data_dir: &Path, key: Key) -> Result<Self, FileError> {
        let files = Self { folder: data_dir.join(FOLDER), key };
        make_folder(&files.folder)?;
        let (key_id_path, ours) = (files.folder.join(KEY_ID), files.key.id());
        if fs::read(&key_id_path).is_ok_and(|found| found == ours.as_bytes()) {
            return Ok(files);
        }
        // The key id file may be missing or corrupt, or the store empty. Try the key on the files themselves.
        let some = files.list(None, 16)?;
        if !some.is_empty() && !some.iter().any(|id| files.read(id).is_ok()) {
            let folder = files.folder.display();
            return Err(FileError::Key(format!("the files in {folder} were sealed with another key")));
        }
        let mut file = File::create(key_id_path)?;
        file.write_all(ours.as_bytes())?;
        file.sync_all()?;
        Ok(files)
    }

    /// Opens the store with the key in the file `key`, creating the key if neither it nor any stored file
    /// exists. The key must be outside the data directory, so that stealing that directory does not yield
    /// both.
    pub fn open_with_key_at(data_dir: &Path, key: &Path) -> Result<Self, FileError> {
        let real = |path: &Path| fs::canonicalize(path).or_else(|_| std::path::absolute(path));
        if real(key.parent().filter(|up| !up.as_os_str().is_empty()).unwrap_or(Path::new(".")))?
            .starts_with(real(data_dir)?)
        {
            let key = key.display();
            return Err(FileError::Key(format!(
                "the key {key} lies in the data directory, beside the files"
            )));
        }
        let unused = list(&data_dir.join(FOLDER), None, 1)?.is_empty();
        Self::open(data_dir, if unused { Key::read_or_make(key)? } else { Key::read(key)? })
    }

    /// Returns the path of a file, whether or not it exists.
    pub fn path(&self, id: &Id) -> PathBuf {
        path(&self.folder, id)
    }

    /// Returns true if a file with this id exists. [`Files::verify`] checks its contents.
    pub fn has(&self, id: &Id) -> bool {
        self.path(id).is_file()
    }

    /// Returns the file's modification time by this host's clock.
    pub fn written_at(&self, id: &Id) -> Result<SystemTime, FileError> {
        Ok(fs::metadata(self.path(id)).map_err(missing)?.modified()?)
    }

    /// Durably sets [`Self::written_at`].
    pub fn touch(&self, id: &Id, at: SystemTime) -> Result<(), FileError> {
        let file = fs::File::open(self.path(id)).map_err(missing)?;
        file.set_modified(at)?;
        Ok(file.sync_all()?)
    }

    /// Opens a file for reading its plaintext. Each chunk is authenticated as it is read.
    pub fn read(&self, id: &Id) -> Result<Reader, FileError> {
        Reader::open_complete(File::open(self.path(id)).map_err(missing)?, &self.key, id)
    }

    /// Reads the whole file and checks its hash against its id. Returns its size in bytes.
    pub fn verify(&self, id: &Id) -> Result<u64, FileError> {
        let (mut reader, mut hash) = (self.read(id)?, IoWrapper(Sha256::new()));
        let size = io::copy(&mut reader, &mut hash)?;
        if Id::from(hash.0.finalize()) == *id { Ok(size) } else { Err(FileError::Damaged("another SHA-256")) }
    }

    /// Durably stores everything that `plain` yields, replacing any existing replica, and returns the id and
    /// size. If `expected` is given, content with another id is rejected.
    pub fn put(&self, expected: Option<&Id>, mut plain: impl Read) -> Result<(Id, u64), FileError> {
        let name = seal::random::<32>()?;
        let mut write = || {
            let (mut partial, mut piece) = (self.partial(&name)?, Vec::with_capacity(CHUNK_BYTES));
            while plain.by_ref().take(CHUNK_BYTES as u64).read_to_end(&mut piece)? > 0 {
                partial.append(&piece)?;
                piece.clear();
            }
            let complete = partial.finish()?;
            let (found, size) = (*complete.id(), complete.size());
            if expected.is_some_and(|expected| *expected != found) {
                return Err(FileError::Mismatch { found });
            }
            self.store(complete).map(|()| (found, size))
        };
        write().inspect_err(|_| drop(self.forget_partial(&name)))
    }

    /// Opens the partial file with this name, creating it if necessary. Only one caller may use a name at a
    /// time.
    pub fn partial(&self, name: &[u8; 32]) -> Result<Partial, FileError> {
        make_folder(&self.folder)?;
        make_folder(&self.folder.join(PARTIAL))?;
        Partial::open(self.partial_path(name), &self.key)
    }

    /// Tests that an upload could be written.
    pub fn probe(&self) -> Result<(), FileError> {
        make_folder(&self.folder)?;
        make_folder(&self.folder.join(PARTIAL))?;
        Ok(probe_directory(&self.folder.join(PARTIAL))?)
    }

    pub fn has_partial(&self, name: &[u8; 32]) -> bool {
        self.partial_path(name).is_file()
    }

    pub fn forget_partial(&self, name: &[u8; 32]) -> Result<(), FileError> {
        remove(&self.partial_path(name)).map(drop)
    }

    /// Removes the partial files not modified since `before`. Returns the number and total size of those that
    /// remain.
    pub fn sweep_partials(&self, before: SystemTime) -> Result<(usize, u64), FileError> {
        let (mut count, mut bytes) = (0, 0);
        for name in names(&self.folder.join(PARTIAL))? {
            // The partial file may have been completed meanwhile.
            let Ok(metadata) = fs::metadata(self.partial_path(&name)) else { continue };
            if metadata.modified()? < before {
                self.forget_partial(&name)?;
            } else {
                (count, bytes) = (count + 1, bytes + metadata.len());
            }
        }
        Ok((count, bytes))
    }

    /// Durably moves a complete file to its final name, replacing any existing replica.
    pub fn store(&self, complete: CompleteFile) -> Result<(), FileError> {
        let to = self.path(complete.id());
        let folder = to.parent().unwrap_or(&self.folder);
        let from = complete.close()?;
        make_folder(folder)?;
        fs::rename(from, &to)?;
        self.sync_folders(folder)
    }

    /// Syncs an existing file's directory entry, in case the process that stored it ended before doing so.
    pub fn sync_entry(&self, id: &Id) -> Result<(), FileError> {
        self.sync_folders(self.path(id).parent().unwrap_or(&self.folder))
    }

    /// Removes a file. Returns true if it existed.
    pub fn remove(&self, id: &Id) -> Result<bool, FileError> {
        remove(&self.path(id))
    }

    /// Lists up to `limit` file ids after `after`, in order.
    pub fn list(&self, after: Option<&Id>, limit: usize) -> Result<Vec<Id>, FileError> {
        Ok(list(&self.folder, after, limit)?.into_iter().take(limit).collect())
    }

    /// Lists the ids after `after` up to the end of the first folder that has any, so that a pass reads no folder many times.
    pub fn next_folder(&self, after: Option<&Id>) -> Result<Vec<Id>, FileError> {
        list(&self.folder, after, 1)
    }

    /// Syncs `folder` and its parent, since another thread may have created `folder` without syncing yet.
    fn sync_folders(&self, folder: &Path) -> Result<(), FileError> {
        File::open(folder)?.sync_all()?;
        Ok(File::open(&self.folder)?.sync_all()?)
    }

    fn partial_path(&self, name: &[u8; 32]) -> PathBuf {
        self.folder.join(PARTIAL).join(hex::encode(name))
    }
}

/// Creates, writes and syncs a file in a directory, and leaves nothing there.
pub fn probe_directory(directory: &Path) -> io::Result<()> {
    let path = directory.join("probe");
    let mut file = File::create(&path)?;
    fs::remove_file(path)?;
    file.write_all(&[0])?;
    file.sync_data()
}

/// Like [`Files::has`], but needs no key.
pub fn exists_in(data_dir: &Path, id: &Id) -> bool {
    path(&data_dir.join(FOLDER), id).is_file()
}

fn path(folder: &Path, id: &Id) -> PathBuf {
    let name = hex::encode(id);
    folder.join(&name[..2]).join(name)
}

fn list(folder: &Path, after: Option<&Id>, limit: usize) -> Result<Vec<Id>, FileError> {
    let mut found = Vec::new();
    for first in after.map_or(0, |id| id[0])..=u8::MAX {
        if found.len() >= limit {
            break;
        }
        let mut ids = names(&folder.join(hex::encode([first])))?;
        ids.retain(|id| id[0] == first && after.is_none_or(|after| id > after));
        ids.sort_unstable();
        found.extend(ids);
    }

    Ok(found)
}

/// Lists the entries of a folder whose names are 32 hex-encoded bytes, ignoring all others.
fn names(folder: &Path) -> Result<Vec<Id>, FileError> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        other => other?,
    };
    let mut found = Vec::new();
    for entry in entries {
        let mut id = [0; 32];
        if hex::decode_to_slice(entry?.file_name().as_encoded_bytes(), &mut id).is_ok() {
            found.push(id);
        }
    }
    Ok(found)
}

fn make_folder(folder: &Path) -> io::Result<()> {
    match DirBuilder::new().mode(0o700).create(folder) {
        Ok(()) => File::open(folder.join(".."))?.sync_all(),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        Err(error) => Err(error),
    }
}

fn remove(path: &Path) -> Result<bool, FileError> {
    match fs::remove_file(path).map_err(missing) {
        Ok(()) => Ok(true),
        Err(FileError::Missing) => Ok(false),
        Err(error) => Err(error),
    }
}

fn missing(error: io::Error) -> FileError {
    if error.kind() == io::ErrorKind::NotFound { FileError::Missing } else { FileError::Io(error) }
}
