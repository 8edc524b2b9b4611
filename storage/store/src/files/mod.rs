//! Files beside the log: `blobs/` in the data directory. A file is named by the SHA-256 of its plain bytes and lies sealed
//! under this node's [`Key`]. Every call blocks, and takes and gives plain bytes.
//!
//! ```text
//! blobs/key-id            which key sealed them
//! blobs/ab/abcdef…        whole files, by their first byte
//! blobs/partial/<name>    what is on its way: uploads, copies from other members
//! ```
//!
//! Invariants: a file has its name only when it is whole and on the disk; no plain byte is written; nothing here decides
//! that a file goes. Unlike the database's, an error here is never final: other members have the file.

mod key;
mod partial;
mod reader;
mod seal;

pub use key::{KEY_NAME, Key};
pub use partial::{Partial, Whole};
pub use reader::Reader;
pub use seal::PIECE_BYTES;

use sha2::{Digest, Sha256};
use std::{
    fs::{self, DirBuilder, File},
    io::{self, Read, Write},
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
    time::SystemTime,
};

/// The folder in the data directory.
pub const FOLDER: &str = "blobs";
const PARTIAL: &str = "partial";
const KEY_ID: &str = "key-id";

/// SHA-256 of a file's plain bytes.
pub type Id = [u8; 32];

#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("the file is not here")]
    Missing,
    /// What lies there is not what was written.
    #[error("the file is damaged: {0}")]
    Damaged(&'static str),
    /// The bytes that were given are another file's.
    #[error("the bytes have the SHA-256 {}, not the expected one", hex::encode(.found))]
    Mismatch { found: Id },
    #[error("{0}")]
    Key(String),
    #[error(transparent)]
    Io(io::Error),
}

impl From<io::Error> for FileError {
    /// Finds again what went through [`Read`].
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

/// The files of one node. Cheap to clone; any number of threads may use it.
#[derive(Debug, Clone)]
pub struct Files {
    folder: PathBuf,
    key: Key,
}

impl Files {
    /// Opens `blobs/` in this data directory, or makes it. Refuses a key other than the one that sealed what lies there.
    pub fn open(data_dir: &Path, key: Key) -> Result<Self, FileError> {
        let files = Self { folder: data_dir.join(FOLDER), key };
        make_folder(&files.folder)?;
        let (mark, ours) = (files.folder.join(KEY_ID), files.key.id());
        if fs::read(&mark).is_ok_and(|found| found == ours.as_bytes()) {
            return Ok(files);
        }
        // The mark may be what is damaged, or there is nothing to lose: the files themselves say.
        let some = files.list(None, 16)?;
        if !some.is_empty() && !some.iter().any(|id| files.read(id).is_ok()) {
            let folder = files.folder.display();
            return Err(FileError::Key(format!("the files in {folder} were sealed with another key")));
        }
        let mut file = File::create(mark)?;
        file.write_all(ours.as_bytes())?;
        file.sync_all()?;
        Ok(files)
    }

    /// The same with the key in this file, which is made if neither it nor any file is there yet. The key may not lie in
    /// the data directory: whoever takes that away must not get both.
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

    /// Where the file lies, or would.
    pub fn path(&self, id: &Id) -> PathBuf {
        path(&self.folder, id)
    }

    /// Is something there under this name? [`Files::verify`] says whether it is sound.
    pub fn has(&self, id: &Id) -> bool {
        self.path(id).is_file()
    }

    /// When it was written, by this machine's clock.
    pub fn written_at(&self, id: &Id) -> Result<SystemTime, FileError> {
        Ok(fs::metadata(self.path(id)).map_err(missing)?.modified()?)
    }

    /// The plain bytes. Each piece is proven when it is read.
    pub fn read(&self, id: &Id) -> Result<Reader, FileError> {
        Reader::of_whole(File::open(self.path(id)).map_err(missing)?, &self.key, id)
    }

    /// Reads the file through and checks it against its name; returns its size in bytes.
    pub fn verify(&self, id: &Id) -> Result<u64, FileError> {
        let (mut reader, mut hash) = (self.read(id)?, Sha256::new());
        let size = io::copy(&mut reader, &mut hash)?;
        if Id::from(hash.finalize()) == *id { Ok(size) } else { Err(FileError::Damaged("another SHA-256")) }
    }

    /// Keeps all that `plain` gives, in place of a copy that may be there; on the disk when it returns. With `expected`,
    /// other bytes are refused. Returns id and size.
    pub fn put(&self, expected: Option<&Id>, mut plain: impl Read) -> Result<(Id, u64), FileError> {
        let name = seal::random::<32>()?;
        let mut write = || {
            let (mut partial, mut piece) = (self.partial(&name)?, Vec::with_capacity(PIECE_BYTES));
            while plain.by_ref().take(PIECE_BYTES as u64).read_to_end(&mut piece)? > 0 {
                partial.append(&piece)?;
                piece.clear();
            }
            let whole = partial.finish()?;
            let (found, size) = (*whole.id(), whole.size());
            if expected.is_some_and(|expected| *expected != found) {
                return Err(FileError::Mismatch { found });
            }
            self.keep(whole).map(|()| (found, size))
        };
        write().inspect_err(|_| drop(self.forget_partial(&name)))
    }

    /// What has come under this name so far; begins it if nothing has. One user of a name at a time.
    pub fn partial(&self, name: &[u8; 32]) -> Result<Partial, FileError> {
        make_folder(&self.folder)?;
        make_folder(&self.folder.join(PARTIAL))?;
        Partial::open(self.partial_path(name), &self.key)
    }

    pub fn has_partial(&self, name: &[u8; 32]) -> bool {
        self.partial_path(name).is_file()
    }

    pub fn forget_partial(&self, name: &[u8; 32]) -> Result<(), FileError> {
        remove(&self.partial_path(name)).map(drop)
    }

    /// Removes what nobody went on with since `before`; returns how many stay, and their bytes.
    pub fn sweep_partials(&self, before: SystemTime) -> Result<(usize, u64), FileError> {
        let (mut count, mut bytes) = (0, 0);
        for name in names(&self.folder.join(PARTIAL))? {
            // It may have been finished meanwhile.
            let Ok(facts) = fs::metadata(self.partial_path(&name)) else { continue };
            if facts.modified()? < before {
                self.forget_partial(&name)?;
            } else {
                (count, bytes) = (count + 1, bytes + facts.len());
            }
        }
        Ok((count, bytes))
    }

    /// Gives a whole file its name, in place of a copy that may be there; on the disk when it returns.
    pub fn keep(&self, whole: Whole) -> Result<(), FileError> {
        let to = self.path(whole.id());
        let folder = to.parent().unwrap_or(&self.folder);
        let from = whole.close()?;
        make_folder(folder)?;
        fs::rename(from, &to)?;
        self.sync_name(folder)
    }

    /// Makes sure that a file which is there stays after a loss of power: whoever named it may have ended before syncing.
    pub fn settle(&self, id: &Id) -> Result<(), FileError> {
        self.sync_name(self.path(id).parent().unwrap_or(&self.folder))
    }

    /// Returns whether it was there.
    pub fn remove(&self, id: &Id) -> Result<bool, FileError> {
        remove(&self.path(id))
    }

    /// The next `limit` ids behind `after`, in order.
    pub fn list(&self, after: Option<&Id>, limit: usize) -> Result<Vec<Id>, FileError> {
        list(&self.folder, after, limit)
    }

    /// The upper folder, too: another thread may have made the lower one and not synced it yet.
    fn sync_name(&self, folder: &Path) -> Result<(), FileError> {
        File::open(folder)?.sync_all()?;
        Ok(File::open(&self.folder)?.sync_all()?)
    }

    fn partial_path(&self, name: &[u8; 32]) -> PathBuf {
        self.folder.join(PARTIAL).join(hex::encode(name))
    }
}

/// As [`Files::has`], for those who have no key.
pub fn lies_in(data_dir: &Path, id: &Id) -> bool {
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
    found.truncate(limit);
    Ok(found)
}

/// What in a folder is named by 32 bytes; other names are not ours.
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
