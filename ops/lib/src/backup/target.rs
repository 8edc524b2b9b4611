//! The backup target: a directory on a separate medium, and helpers for writing to it durably.
//!
//! ```text
//! <target>/okno-target.json          marks the directory as a target and gives its format
//! <target>/restored/<cluster id>     a cluster restored from this target (see `generation`)
//! <target>/<cluster id>/
//!     backup.lock archive.lock files.lock       flock held by the writer; released on exit
//!     objects/<recipients>/ab/<sha-256>[.age]   backup files, named by their content
//!     backups/<id>/manifest.json manifest.sha256
//!     archive/<generation>/<from>-<to>-<chain>.seg[.age]
//!     files/<recipients>/ab/<sha-256>[.age]     scans, signatures, printed forms (see `files`)
//!     tmp/                                      incomplete files; cleared by the next lock holder
//! ```
//!
//! A target must be initialized with `oknoctl backup init`. This distinguishes it from an empty mount point
//! whose medium is missing, under which nothing is ever written.

use super::BackupError;
use crate::volume;
use serde::{Deserialize, Serialize};
use std::{
    fs::{self, File, OpenOptions},
    io::{self, Write},
    os::{fd::AsRawFd, unix::fs::MetadataExt},
    path::{Path, PathBuf},
};
use uuid::Uuid;

/// The newest target format that this binary writes and reads.
pub const TARGET_FORMAT: u32 = 1;
const MARKER: &str = "okno-target.json";

#[derive(Serialize, Deserialize)]
struct Marker {
    format: u32,
}

/// An initialized backup target.
#[derive(Debug, Clone)]
pub struct Target {
    root: PathBuf,
}

/// The kinds of write access to a cluster's folder. Each has its own lock, held by one process at a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Work {
    /// Writing backups and removing them.
    Backup,
    /// Writing the log archive.
    Archive,
    /// Archiving the files (scans and forms) that are added between backups.
    Files,
}

impl Work {
    fn name(self) -> &'static str {
        match self {
            Self::Backup => "backup",
            Self::Archive => "archive",
            Self::Files => "files",
        }
    }
}

impl Target {
    /// Initializes an empty or missing directory as a target. Opens it if it already is one.
    pub fn init(root: &Path) -> Result<Self, BackupError> {
        fs::create_dir_all(root).map_err(BackupError::io(root))?;
        if root.join(MARKER).exists() {
            return Self::open(root);
        }
        if let Some(name) = volume::contents(root).map_err(BackupError::io(root))?.first() {
            return Err(BackupError::Refused(format!(
                "{} holds {name:?}: a target is prepared in an empty directory",
                root.display()
            )));
        }
        let text = serde_json::to_vec(&Marker { format: TARGET_FORMAT }).expect("a number has a JSON form");
        write_atomically(&root.join(format!(".{MARKER}.new")), &root.join(MARKER), &text)?;
        Self::open(root)
    }

    /// The target that holds this folder.
    pub fn of(folder: &Folder) -> Self {
        Self { root: folder.path.parent().unwrap_or(&folder.path).to_owned() }
    }

    pub fn open(root: &Path) -> Result<Self, BackupError> {
        let path = root.join(MARKER);
        let text = match fs::read(&path) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Err(BackupError::Refused(format!(
                    "{} is not a backup target: its medium is not mounted, or it was never prepared (`oknoctl backup \
                     init --target {}`)",
                    root.display(),
                    root.display()
                )));
            }
            Err(source) => return Err(BackupError::Io { path, source }),
        };
        let marker: Marker = serde_json::from_slice(&text)
            .map_err(|error| BackupError::damaged(path.display().to_string(), error.to_string()))?;
        if marker.format > TARGET_FORMAT {
            return Err(BackupError::Newer {
                place: path.display().to_string(),
                found: marker.format,
                known: TARGET_FORMAT,
            });
        }
        Ok(Self { root: root.to_owned() })
    }

    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Returns true if the target is on a different device than `data`. A backup on the same device would be
    /// lost together with the data.
    pub fn on_another_medium(&self, data: &Path) -> Result<bool, BackupError> {
        let device = |path: &Path| path.metadata().map(|m| m.dev()).map_err(BackupError::io(path));
        Ok(device(&self.root)? != device(data)?)
    }

    /// Returns the sorted ids of the clusters that have a folder on this target.
    pub fn clusters(&self) -> Result<Vec<Uuid>, BackupError> {
        let mut found: Vec<Uuid> =
            names(&self.root)?.iter().filter_map(|n| Uuid::try_parse(n).ok()).collect();
        found.sort();
        Ok(found)
    }

    pub fn folder(&self, cluster: Uuid) -> Folder {
        Folder { path: self.root.join(cluster.to_string()), cluster }
    }

    /// Returns the folder of the given cluster. With `None`, the target must hold exactly one cluster.
    pub fn choose(&self, cluster: Option<Uuid>) -> Result<Folder, BackupError> {
        let clusters = self.clusters()?;
        let list = || clusters.iter().map(Uuid::to_string).collect::<Vec<_>>().join(", ");
        match (cluster, clusters.as_slice()) {
            (Some(cluster), _) if clusters.contains(&cluster) => Ok(self.folder(cluster)),
            (Some(cluster), _) => Err(BackupError::Refused(format!(
                "{} holds nothing of cluster {cluster}; it holds: {}",
                self.root.display(),
                if clusters.is_empty() { "nothing".to_owned() } else { list() }
            ))),
            (None, [one]) => Ok(self.folder(*one)),
            (None, []) => Err(BackupError::Refused(format!("{} holds no backup", self.root.display()))),
            (None, _) => Err(BackupError::Refused(format!(
                "{} holds backups of several clusters, name one with --of: {}",
                self.root.display(),
                list()
            ))),
        }
    }
}

/// One cluster's directory on a target.
#[derive(Debug, Clone)]
pub struct Folder {
    path: PathBuf,
    pub cluster: Uuid,
}

impl Folder {
    pub fn path(&self) -> &Path {
        &self.path
    }
    pub fn backups(&self) -> PathBuf {
        self.path.join("backups")
    }
    pub fn objects(&self) -> PathBuf {
        self.path.join("objects")
    }
    pub fn files(&self) -> PathBuf {
        self.path.join("files")
    }
    /// Returns the directory of a generation's log archive. Each generation has its own, because a forced
    /// recovery starts a new history, under the same or a different cluster id.
    pub fn archive(&self, generation: u64) -> PathBuf {
        self.path.join("archive").join(generation.to_string())
    }
    pub fn tmp(&self) -> PathBuf {
        self.path.join("tmp")
    }

    /// Acquires the exclusive lock for `work`, recording `holder` in the lock file, and deletes the temporary
    /// files of an interrupted holder.
    pub fn lock_exclusive(&self, work: Work, holder: &str) -> Result<WorkLock, BackupError> {
        for folder in [self.path.clone(), self.backups(), self.objects(), self.tmp()] {
            make_folder(&folder)?;
        }
        let guard = self.lock(work, holder, libc::LOCK_EX)?;
        for name in names(&self.tmp())? {
            if name.starts_with(work.name()) {
                remove(&self.tmp().join(name))?;
            }
        }
        Ok(guard)
    }

    /// Acquires a shared lock that blocks backup writers while backups are being read. Returns `None` on a
    /// read-only medium, where no lock is needed.
    pub fn lock_shared(&self) -> Result<Option<WorkLock>, BackupError> {
        match self.lock(Work::Backup, "", libc::LOCK_SH) {
            Ok(guard) => Ok(Some(guard)),
            Err(BackupError::Io { source, .. })
                if matches!(source.raw_os_error(), Some(libc::EROFS | libc::EACCES | libc::EPERM)) =>
            {
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    #[allow(unsafe_code)]
    fn lock(&self, work: Work, holder: &str, how: libc::c_int) -> Result<WorkLock, BackupError> {
        let path = self.path.join(format!("{}.lock", work.name()));
        let mut file = OpenOptions::new()
            .create(true)
            .truncate(false)
            .read(true)
            .write(true)
            .open(&path)
            .map_err(BackupError::io(&path))?;
        // SAFETY: flock takes a descriptor, which `file` keeps open, and touches no memory.
        if unsafe { libc::flock(file.as_raw_fd(), how | libc::LOCK_NB) } != 0 {
            let who = fs::read_to_string(&path).unwrap_or_default();
            let who = if who.trim().is_empty() { "another process" } else { who.trim() };
            return Err(BackupError::Busy { holder: format!("{} ({who})", path.display()) });
        }
        if how == libc::LOCK_EX {
            // The holder's name is only for error messages. The kernel enforces the lock itself.
            file.set_len(0)
                .and_then(|()| file.write_all(holder.as_bytes()))
                .map_err(BackupError::io(&path))?;
        }
        Ok(WorkLock { _file: file, temporary: self.tmp(), work, count: 0 })
    }
}

/// A lock on one kind of [`Work`] in a folder. It is released on drop.
#[derive(Debug)]
pub struct WorkLock {
    _file: File,
    temporary: PathBuf,
    work: Work,
    count: u64,
}

impl WorkLock {
    /// Returns a unique path for a temporary file.
    pub fn temporary(&mut self) -> PathBuf {
        self.count += 1;
        self.temporary.join(format!("{}-{}", self.work.name(), self.count))
    }
}

/// Writes `bytes` to `path` atomically and durably, by way of the file `temporary`.
pub fn write_atomically(temporary: &Path, path: &Path, bytes: &[u8]) -> Result<(), BackupError> {
    let mut file = File::create(temporary).map_err(BackupError::io(temporary))?;
    file.write_all(bytes).and_then(|()| file.sync_all()).map_err(BackupError::io(temporary))?;
    drop(file);
    rename_durably(temporary, path)
}

/// Renames a complete, synced file or directory to `path`, and syncs the parent directory.
pub fn rename_durably(temporary: &Path, path: &Path) -> Result<(), BackupError> {
    fs::rename(temporary, path).map_err(BackupError::io(path))?;
    sync_folder(path.parent().unwrap_or(Path::new(".")))
}

pub fn sync_folder(path: &Path) -> Result<(), BackupError> {
    File::open(path).and_then(|folder| folder.sync_all()).map_err(BackupError::io(path))
}

/// Creates a directory and syncs its parent, so that it survives a power cut.
pub fn make_folder(path: &Path) -> Result<(), BackupError> {
    if path.is_dir() {
        return Ok(());
    }
    fs::create_dir_all(path).map_err(BackupError::io(path))?;
    sync_folder(path.parent().unwrap_or(Path::new(".")))
}

/// Returns the sorted names in a directory. A missing directory counts as empty.
pub fn names(path: &Path) -> Result<Vec<String>, BackupError> {
    let entries = match fs::read_dir(path) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(source) => return Err(BackupError::Io { path: path.to_owned(), source }),
    };
    let mut names = Vec::new();
    for entry in entries {
        names.push(entry.map_err(BackupError::io(path))?.file_name().to_string_lossy().into_owned());
    }
    names.sort();
    Ok(names)
}

/// Removes a file, or a directory with its contents. A missing path is not an error.
pub fn remove(path: &Path) -> Result<(), BackupError> {
    let removed = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
    match removed {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other.map_err(BackupError::io(path)),
    }
}
