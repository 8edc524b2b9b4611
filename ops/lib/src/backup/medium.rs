//! The two kinds of place that hold a backup target, a directory and a bucket, behind one set of blocking operations.
//!
//! Both name their files by paths. In a bucket, a path is the bucket's URL followed by the object's key, so it reads
//! well in messages. Code that touches a target must use a [`Medium`] and never `std::fs`.

use super::{
    BackupError,
    objects::SyncingFile,
    target::{self, make_folder, sync_folder},
};
use okno_bucket::{Bucket, BucketError, Upload};
use serde::{Serialize, de::DeserializeOwned};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Read, Write},
    os::unix::fs::{MetadataExt, fchown, lchown},
    path::{Path, PathBuf},
    time::UNIX_EPOCH,
};
use uuid::Uuid;

const JSON_BYTES_MAX: u64 = 1024 * 1024;
/// The time without a write after which a temporary file counts as abandoned.
const ABANDONED_AFTER_MS: i64 = 3_600_000;

#[derive(Debug, Clone)]
pub enum Medium {
    Directory,
    Bucket(Bucket),
}

/// The size of a stored file, and the time of its last write in milliseconds since the Unix epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stat {
    pub size: u64,
    pub modified_ms: i64,
}

impl Stat {
    fn of(file: &fs::Metadata) -> Self {
        let since = file.modified().ok().and_then(|at| at.duration_since(UNIX_EPOCH).ok());
        Self { size: file.len(), modified_ms: since.map_or(0, |since| since.as_millis() as i64) }
    }
}

/// The size of a stored file, and a reader of its bytes.
pub type Opened = (u64, Box<dyn Read>);

/// Returns true if the medium failed. Any other read error comes from decrypting what the medium returned.
pub fn is_failure(error: &io::Error) -> bool {
    error.raw_os_error().is_some() || BucketError::within(error).is_some()
}

/// Returns the key of the object that `path` names.
pub(super) fn key(bucket: &Bucket, path: &Path) -> String {
    path.strip_prefix(bucket.url()).unwrap_or(path).to_string_lossy().into_owned()
}

/// Returns the prefix of the keys in the folder `path`.
fn prefix(bucket: &Bucket, path: &Path) -> String {
    Some(key(bucket, path)).filter(|key| !key.is_empty()).map(|key| key + "/").unwrap_or_default()
}

/// Returns `None` only if nothing is there. A share calls a file stale that another host has just removed.
fn metadata(path: &Path) -> Result<Option<fs::Metadata>, BackupError> {
    use io::ErrorKind::{NotADirectory, NotFound, StaleNetworkFileHandle};
    match path.metadata() {
        Err(error) if matches!(error.kind(), NotFound | NotADirectory | StaleNetworkFileHandle) => Ok(None),
        found => found.map(Some).map_err(BackupError::io(path)),
    }
}

fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new("."))
}

/// Creates a directory and its missing ancestors durably.
fn make_folders(path: &Path) -> Result<(), BackupError> {
    let missing: Vec<&Path> =
        path.ancestors().take_while(|up| !up.as_os_str().is_empty() && !up.is_dir()).collect();
    missing.into_iter().rev().try_for_each(|folder| {
        make_folder(folder)?;
        give_to_owner(folder, |user, group| lchown(folder, user, group));
        Ok(())
    })
}

/// Gives what root has just created to the owner of its folder, so that a command run as root does not lock the nodes out.
fn give_to_owner(path: &Path, chown: impl FnOnce(Option<u32>, Option<u32>) -> io::Result<()>) {
    if let (Ok(folder), Ok(new)) = (parent(path).metadata(), path.symlink_metadata())
        && new.uid() == 0
        && folder.uid() != 0
    {
        // A share that refuses this has mapped root to another user.
        drop(chown(Some(folder.uid()), Some(folder.gid())));
    }
}

/// Creates a file that does not exist, for reading and writing.
pub(super) fn create_new(path: &Path) -> io::Result<File> {
    let file = File::create_new(path)?;
    give_to_owner(path, |user, group| fchown(&file, user, group));
    Ok(file)
}

/// Returns a path for a temporary file in `folder` that no other writer uses.
pub(super) fn temporary_in(folder: &Path) -> PathBuf {
    folder.join(format!(".{}", Uuid::new_v4()))
}

/// Returns true for a name that [`temporary_in`] gives.
pub(super) fn is_temporary(name: &str) -> bool {
    name.strip_prefix('.').is_some_and(|name| Uuid::try_parse(name).is_ok())
}

/// Creates a small file in an existing folder atomically, unless it exists. A power cut may lose it or its content.
pub(super) fn create_unsynced(path: &Path, bytes: &[u8]) -> Result<bool, BackupError> {
    let temporary = Temporary(temporary_in(parent(path)));
    create_new(&temporary.0).and_then(|mut file| file.write_all(bytes)).map_err(BackupError::io(path))?;
    temporary.link(path)
}

/// The path of a temporary file or folder, which is removed on drop if it is still there.
pub(super) struct Temporary(pub PathBuf);

impl Temporary {
    /// Gives the file a second name. Returns false if that name is taken.
    fn link(&self, path: &Path) -> Result<bool, BackupError> {
        let linked = match fs::hard_link(&self.0, path) {
            // Some network file systems have no hard links. There, an empty file reserves the name.
            Err(error) if !matches!(error.kind(), io::ErrorKind::AlreadyExists | io::ErrorKind::NotFound) => {
                create_new(path)
                    .and_then(|_| fs::rename(&self.0, path).inspect_err(|_| drop(fs::remove_file(path))))
            }
            linked => linked,
        };
        match linked {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(false),
            other => other.map(|()| true).map_err(BackupError::io(path)),
        }
    }
}

impl Drop for Temporary {
    fn drop(&mut self) {
        // What stays is removed by its age.
        if let Err(error) = target::remove(&self.0) {
            tracing::debug!(%error, "a temporary file stays");
        }
    }
}

impl Medium {
    pub fn is_bucket(&self) -> bool {
        matches!(self, Self::Bucket(_))
    }

    /// Opens a file, and returns its size and a reader. Returns `None` if it is missing.
    pub fn open(&self, path: &Path) -> Result<Option<Opened>, BackupError> {
        let opened: io::Result<Opened> = match self {
            Self::Directory => {
                File::open(path).and_then(|file| Ok((file.metadata()?.len(), Box::new(file) as _)))
            }
            Self::Bucket(bucket) => match bucket.download(&key(bucket, path)) {
                Ok(download) => Ok((download.size(), Box::new(download))),
                Err(error) => Err(error.into()),
            },
        };
        match opened {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            other => other.map(Some).map_err(BackupError::io(path)),
        }
    }

    /// Reads a whole file. Returns `None` if it is missing. A file of more than `bytes_max` counts as damaged.
    pub fn read(&self, path: &Path, bytes_max: u64) -> Result<Option<Vec<u8>>, BackupError> {
        let Some((size, reader)) = self.open(path)? else { return Ok(None) };
        if size > bytes_max {
            return Err(BackupError::damaged(
                path.display().to_string(),
                format!("is too large: {size} bytes"),
            ));
        }
        let mut bytes = Vec::new();
        reader.take(bytes_max).read_to_end(&mut bytes).map_err(BackupError::io(path))?;
        Ok(Some(bytes))
    }

    /// Reads a small JSON file. Returns `None` only if it is missing.
    pub fn read_json<T: DeserializeOwned>(&self, path: &Path) -> Result<Option<T>, BackupError> {
        let Some(bytes) = self.read(path, JSON_BYTES_MAX)? else { return Ok(None) };
        serde_json::from_slice(&bytes).map(Some).map_err(|error| {
            BackupError::damaged(path.display().to_string(), format!("is unreadable: {error}"))
        })
    }

    pub fn write_json(&self, path: &Path, value: &impl Serialize) -> Result<(), BackupError> {
        self.write(path, &serde_json::to_vec_pretty(value).expect("plain values have a JSON form"))
    }

    /// Returns `None` if the file is missing.
    pub fn stat(&self, path: &Path) -> Result<Option<Stat>, BackupError> {
        match self {
            Self::Directory => Ok(metadata(path)?.filter(fs::Metadata::is_file).as_ref().map(Stat::of)),
            Self::Bucket(bucket) => {
                let found = bucket.stat(&key(bucket, path)).map_err(BackupError::bucket(path))?;
                Ok(found.map(|object| Stat { size: object.size, modified_ms: object.modified_ms }))
            }
        }
    }

    /// Returns the sorted names of the files and folders in a folder. A missing folder counts as empty.
    pub fn names(&self, folder: &Path) -> Result<Vec<String>, BackupError> {
        self.names_after(folder, "")
    }

    /// Like [`Medium::names`], but returns only the names that sort after `after`.
    pub fn names_after(&self, folder: &Path, after: &str) -> Result<Vec<String>, BackupError> {
        let mut names = match self {
            Self::Directory => target::unsorted_names(folder)?,
            Self::Bucket(bucket) => {
                let prefix = prefix(bucket, folder);
                let after = (!after.is_empty()).then(|| format!("{prefix}{after}"));
                let found =
                    bucket.list(&prefix, after.as_deref(), true).map_err(BackupError::bucket(folder))?;
                let keys = found.objects.into_iter().map(|object| object.key).chain(found.folders);
                keys.filter_map(|key| key.strip_prefix(&prefix).map(str::to_owned)).collect()
            }
        };
        names.retain(|name| name.as_str() > after);
        names.sort();
        Ok(names)
    }

    /// Returns the sizes of all files in a folder and its subfolders, by path.
    pub fn sizes(&self, folder: &Path) -> Result<BTreeMap<PathBuf, u64>, BackupError> {
        Ok(self.stats(folder)?.into_iter().map(|(path, found)| (path, found.size)).collect())
    }

    /// Returns the sizes and times of all files in a folder and its subfolders, by path.
    pub fn stats(&self, folder: &Path) -> Result<BTreeMap<PathBuf, Stat>, BackupError> {
        let mut stats = BTreeMap::new();
        match self {
            Self::Directory => {
                for path in target::names(folder)?.into_iter().map(|name| folder.join(name)) {
                    match metadata(&path)? {
                        Some(found) if found.is_dir() => stats.extend(self.stats(&path)?),
                        Some(found) => drop(stats.insert(path, Stat::of(&found))),
                        // The file was removed after it was listed.
                        None => {}
                    }
                }
            }
            Self::Bucket(bucket) => {
                let found =
                    bucket.list(&prefix(bucket, folder), None, false).map_err(BackupError::bucket(folder))?;
                let root = PathBuf::from(bucket.url());
                stats.extend(found.objects.into_iter().map(|object| {
                    (root.join(object.key), Stat { size: object.size, modified_ms: object.modified_ms })
                }));
            }
        }
        Ok(stats)
    }

    /// Creates a folder if it is missing. A bucket needs no folders.
    pub fn make_folder(&self, path: &Path) -> Result<(), BackupError> {
        if self.is_bucket() { Ok(()) } else { make_folders(path) }
    }

    /// Writes or replaces a small file atomically and durably. Its folder must exist.
    pub fn write(&self, path: &Path, bytes: &[u8]) -> Result<(), BackupError> {
        self.staged(path, bytes)?.commit()
    }

    /// Creates a small file, and its folder, atomically and durably. Returns false, and changes nothing, if the file
    /// already exists.
    pub fn create(&self, path: &Path, bytes: &[u8]) -> Result<bool, BackupError> {
        self.make_folder(parent(path))?;
        self.staged(path, bytes)?.commit_new()
    }

    fn staged(&self, path: &Path, bytes: &[u8]) -> Result<Staged, BackupError> {
        let mut staged = self.stage(parent(path), path)?;
        staged.write_all(bytes).map_err(BackupError::io(path))?;
        staged.sync()?;
        Ok(staged)
    }

    /// Removes the abandoned temporary files of a folder.
    pub(super) fn remove_abandoned(
        &self,
        folder: &Path,
        is_temporary: impl Fn(&str) -> bool,
    ) -> Result<(), BackupError> {
        if self.is_bucket() {
            return Ok(());
        }
        for path in self.names(folder)?.iter().filter(|name| is_temporary(name)).map(|name| folder.join(name))
        {
            let age_ms = metadata(&path)?.map_or(0, |found| super::now_ms() - Stat::of(&found).modified_ms);
            if age_ms > ABANDONED_AFTER_MS {
                target::remove(&path)?;
            }
        }
        Ok(())
    }

    /// Creates an empty file and its folder. A power cut may lose it.
    pub fn touch(&self, path: &Path) -> Result<(), BackupError> {
        if self.is_bucket() {
            return self.write(path, b"");
        }
        make_folders(parent(path))?;
        match create_new(path) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(BackupError::io(path)(error)),
            _ => Ok(()),
        }
    }

    /// Begins to write the file `path`. A directory collects the bytes in a temporary file in the folder `work`.
    pub fn stage(&self, work: &Path, path: &Path) -> Result<Staged, BackupError> {
        let sink = match self {
            Self::Directory => {
                let temporary = Temporary(temporary_in(work));
                let file = create_new(&temporary.0).map_err(BackupError::io(path))?;
                Sink::File(SyncingFile::new(file), temporary)
            }
            Self::Bucket(bucket) => Sink::Upload(bucket.upload(&key(bucket, path))),
        };
        Ok(Staged { sink, path: path.to_owned() })
    }

    /// Removes files. A missing one is not an error.
    pub fn remove<P: AsRef<Path>>(&self, paths: &[P]) -> Result<(), BackupError> {
        match self {
            Self::Directory => paths.iter().try_for_each(|path| target::remove(path.as_ref())),
            Self::Bucket(bucket) => {
                let keys: Vec<String> = paths.iter().map(|path| key(bucket, path.as_ref())).collect();
                bucket.delete(&keys).map_err(BackupError::bucket(Path::new(&bucket.url())))
            }
        }
    }
}

/// A file that is being written. It is not visible under its name until it is committed, and is discarded on drop.
pub struct Staged {
    sink: Sink,
    path: PathBuf,
}

enum Sink {
    File(SyncingFile, Temporary),
    Upload(Upload),
}

impl Staged {
    /// Makes the written bytes durable in a directory. Call it before [`Staged::commit`].
    pub fn sync(&self) -> Result<(), BackupError> {
        match &self.sink {
            Sink::File(file, temporary) => file.sync().map_err(BackupError::io(&temporary.0)),
            Sink::Upload(_) => Ok(()),
        }
    }

    /// Gives the file its name atomically and durably, replacing any previous one.
    pub fn commit(self) -> Result<(), BackupError> {
        Self::commit_all(vec![self])
    }

    /// Gives the file its name durably, unless a file has that name. Returns false in that case, and that file is durable then.
    pub fn commit_new(self) -> Result<bool, BackupError> {
        let Self { sink, path } = self;
        match sink {
            Sink::File(file, temporary) => {
                drop(file);
                make_folders_for(&temporary, &path)?;
                let is_new = temporary.link(&path)?;
                drop(temporary);
                sync_folder(parent(&path)).map(|()| is_new)
            }
            Sink::Upload(upload) => upload.finish_new().map_err(BackupError::bucket(&path)),
        }
    }

    /// Commits files of one folder, which is synced only once.
    pub fn commit_all(files: Vec<Self>) -> Result<(), BackupError> {
        let mut folder = None;
        for Self { sink, path } in files {
            match sink {
                Sink::File(file, temporary) => {
                    drop(file);
                    make_folders_for(&temporary, &path)?;
                    fs::rename(&temporary.0, &path).map_err(BackupError::io(&path))?;
                    folder = Some(parent(&path).to_owned());
                }
                Sink::Upload(upload) => upload.finish().map_err(BackupError::bucket(&path))?,
            }
        }
        folder.map_or(Ok(()), |folder| sync_folder(&folder))
    }
}

fn make_folders_for(temporary: &Temporary, path: &Path) -> Result<(), BackupError> {
    // If the medium has gone, so has the temporary file, and no folder may be created.
    temporary.0.metadata().map_err(BackupError::io(&temporary.0))?;
    make_folders(parent(path))
}

impl Write for Staged {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.sink {
            Sink::File(file, _) => file.write(bytes),
            Sink::Upload(upload) => upload.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
