//! The backup target: a directory on a separate medium, or a bucket. Both have the same layout. This module also has
//! helpers for writing to local directories durably.
//!
//! ```text
//! <target>/okno-target.json          marks the directory as a target and gives its format
//! <target>/restored/<cluster id>     a cluster restored from this target (see `generation`)
//! <target>/erasures/                 the ids of erased records (see `ledger`)
//! <target>/<cluster id>/
//!     backup.lease/ backup.lock                 held by the writer of backups (see `lock`)
//!     objects/<recipients>/ab/<sha-256>[.age]   backup files, named by their content
//!     backups/<id>/manifest.json manifest.sha256
//!     archive/<generation>/<from>-<to>-<chain>.seg[.age]
//!     sidecars/<generation>/                    facts about each segment (see `sidecar`)
//!     *.json                                    the retention policy, the lineage, the last scrub, rehearsal and pulls, and a cut-off
//!     files/<recipients>/ab/<sha-256>[.age]     scans, signatures, printed forms (see `files`)
//!     scan-lists/<from>-<to>-<recipients>       the scans that were added since the last backup
//!     tmp/                                      incomplete files, which expire by their age
//! ```
//!
//! A target must be initialized with `oknoctl backup init`. This distinguishes it from an empty mount point
//! whose medium is missing, under which nothing is ever written.

pub use super::lock::{Work, WorkLock};
use super::{
    BackupError, lineage,
    manifest::{DAMAGED, FILE, Manifest, SUM},
    medium::{self, Medium, Staged, Temporary},
    planted::{self, Planted},
};
use crate::volume;
use okno_bucket::{Bucket, BucketError};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{
    fs::{self, File},
    io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};
use uuid::Uuid;

/// The newest target format that this binary writes and reads.
pub const TARGET_FORMAT: u32 = 1;
const MARKER: &str = "okno-target.json";
const MARKER_BYTES_MAX: u64 = 64 * 1024;

#[derive(Serialize, Deserialize)]
struct Marker {
    format: u32,
}

/// An initialized backup target.
#[derive(Debug, Clone)]
pub struct Target {
    root: PathBuf,
    medium: Medium,
}

/// The place of a target, which may be unavailable or not initialized.
#[derive(Debug, Clone)]
pub struct Place {
    root: PathBuf,
    medium: Medium,
}

impl Place {
    /// Returns the directory, or the bucket's URL.
    pub fn root(&self) -> &Path {
        &self.root
    }

    pub fn medium(&self) -> &Medium {
        &self.medium
    }
}

impl<P: AsRef<Path> + ?Sized> From<&P> for Place {
    fn from(directory: &P) -> Self {
        Self { root: directory.as_ref().to_owned(), medium: Medium::Directory }
    }
}

impl From<Bucket> for Place {
    fn from(bucket: Bucket) -> Self {
        Self { root: bucket.url().into(), medium: Medium::Bucket(bucket) }
    }
}

impl Target {
    /// Initializes an empty or missing directory, or an empty bucket or prefix, as a target. Opens it if it already is
    /// one. A bucket must pass a test of its conditional writes, on which the locks depend.
    pub fn init(place: impl Into<Place>) -> Result<Self, BackupError> {
        let place = place.into();
        let Place { root, medium } = &place;
        let contents = match medium {
            Medium::Directory => fs::create_dir_all(root)
                .and_then(|()| volume::contents(root))
                .map_err(BackupError::io(root))?,
            Medium::Bucket(bucket) => {
                bucket.probe().map_err(|error| match error {
                    BucketError::IgnoresConditions(_) => BackupError::Refused(format!(
                        "{}: {error}. Two nodes could damage the backups there: update the server or use another",
                        root.display()
                    )),
                    other => BackupError::bucket(root)(other),
                })?;
                medium
                    .names(root)?
                    .into_iter()
                    .filter(|name| name != okno_bucket::PROBES)
                    .map(Into::into)
                    .collect()
            }
        };
        if medium.stat(&root.join(MARKER))?.is_none() {
            if let Medium::Bucket(bucket) = medium {
                bucket
                    .expect_unversioned()
                    .map_err(|error| BackupError::Refused(format!("{}: {error}", root.display())))?;
            }
            if let Some(name) = contents.first() {
                return Err(BackupError::Refused(format!(
                    "{} holds {name:?}: a target is prepared in an empty directory. If this is a copy of a target, also copy \
                     its {MARKER}",
                    root.display()
                )));
            }
            let text =
                serde_json::to_vec(&Marker { format: TARGET_FORMAT }).expect("a number has a JSON form");
            medium.write(&root.join(MARKER), &text)?;
        }
        Self::open(place)
    }

    /// The target that holds this folder.
    pub fn of(folder: &Folder) -> Self {
        Self { root: folder.path.parent().unwrap_or(&folder.path).to_owned(), medium: folder.medium.clone() }
    }

    pub fn open(place: impl Into<Place>) -> Result<Self, BackupError> {
        let Place { root, medium } = place.into();
        let path = root.join(MARKER);
        let Some(text) = medium.read(&path, MARKER_BYTES_MAX)? else {
            let (cause, cause_ru) = if medium.is_bucket() {
                ("it was emptied", "его очистили")
            } else {
                ("its medium is not mounted", "носитель не подключён")
            };
            let (root, command) =
                (root.display(), format!("`oknoctl backup init --target {}`", root.display()));
            return Err(BackupError::Unfit {
                english: format!(
                    "{root} is not a backup target: {cause}, or it was never prepared ({command})"
                ),
                russian: format!(
                    "{root} не является хранилищем копий: {cause_ru} или оно не подготовлено ({command})"
                ),
            });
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
        Ok(Self { root, medium })
    }

    /// Returns the medium through which all paths under [`Target::root`] are read and written.
    pub fn medium(&self) -> &Medium {
        &self.medium
    }

    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Returns true if the target is on a different device than `data`. A backup on the same device would be
    /// lost together with the data.
    pub fn on_another_medium(&self, data: &Path) -> Result<bool, BackupError> {
        let device = |path: &Path| path.metadata().map(|m| m.dev()).map_err(BackupError::io(path));
        Ok(self.medium.is_bucket() || device(&self.root)? != device(data)?)
    }

    /// Returns the sorted ids of the clusters that have a folder on this target.
    pub fn clusters(&self) -> Result<Vec<Uuid>, BackupError> {
        let mut found: Vec<Uuid> =
            self.medium.names(&self.root)?.iter().filter_map(|n| Uuid::try_parse(n).ok()).collect();
        found.sort();
        Ok(found)
    }

    pub fn folder(&self, cluster: Uuid) -> Folder {
        Folder { path: self.root.join(cluster.to_string()), medium: self.medium.clone(), cluster }
    }

    /// Returns the folders of the clusters that can be restored, and have no successor that can. A backup counts even if it
    /// is unreadable, and so does the archive of a restored cluster. A rehearsal counts only on a target without a real cluster.
    pub fn latest(&self) -> Result<Vec<Folder>, BackupError> {
        let (mut real, mut rehearsals) = (Vec::new(), Vec::new());
        for folder in self.clusters()?.into_iter().map(|cluster| self.folder(cluster)) {
            let is_latest = match folder.newest()? {
                Some(own) => {
                    let successors = lineage::successors(&folder, &own.genesis, own.generation)?;
                    !successors.iter().any(|other| other.has_backup && other.replaces(Some(own.created_ms)))
                        && lineage::dependent(&folder, &own)?.is_none()
                }
                None => !folder.backup_ids()?.is_empty() || lineage::is_last_continuation(&folder)?,
            };
            let list = if folder.is_rehearsal()? { &mut rehearsals } else { &mut real };
            list.extend(is_latest.then_some(folder));
        }
        Ok(if real.is_empty() { rehearsals } else { real })
    }

    /// Returns the folder of the given cluster. With `None`, the target must hold exactly one cluster.
    pub fn choose(&self, cluster: Option<Uuid>) -> Result<Folder, BackupError> {
        let clusters = self.clusters()?;
        let list = || {
            let latest = self.latest().unwrap_or_default();
            let line = |cluster: &Uuid| match self.folder(*cluster).newest() {
                Ok(Some(newest)) => {
                    let Manifest { cluster_name, generation, time, .. } = newest;
                    let mark = match (self.folder(*cluster).is_rehearsal(), &latest[..]) {
                        (Ok(true), _) => ", A REHEARSAL",
                        (_, [only]) if only.cluster == *cluster => ", THE LATEST",
                        _ if latest.iter().any(|one| one.cluster == *cluster) => ", not replaced",
                        _ => "",
                    };
                    format!(
                        "\n  {cluster}  {cluster_name}, generation {generation}, newest backup of {time}{mark}"
                    )
                }
                _ => match self.folder(*cluster).record() {
                    Ok(Some(lineage::Lineage { replaces, after, .. })) => format!(
                        "\n  {cluster}  CONTINUES {replaces} after entry {after}, without a backup of its own"
                    ),
                    _ => format!("\n  {cluster}  no readable backup"),
                },
            };
            clusters.iter().map(line).collect::<String>()
        };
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
                "{} holds backups of several clusters, name one with --of:{}",
                self.root.display(),
                list()
            ))),
        }
    }
}

/// A small JSON file in a cluster's folder.
pub trait Record: Serialize + DeserializeOwned {
    const FILE: &'static str;
}

/// One cluster's directory on a target.
#[derive(Debug, Clone)]
pub struct Folder {
    path: PathBuf,
    medium: Medium,
    pub cluster: Uuid,
}

impl Folder {
    /// Returns the medium through which all paths of this folder are read and written.
    pub fn medium(&self) -> &Medium {
        &self.medium
    }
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

    /// Creates the folder with its main parts, before anything is written to it.
    pub(super) fn prepare(&self) -> Result<(), BackupError> {
        [self.backups(), self.objects(), self.tmp()].iter().try_for_each(|part| self.medium.make_folder(part))
    }

    /// Begins to write a file of this folder.
    pub(super) fn stage(&self, path: &Path) -> Result<Staged, BackupError> {
        self.medium.stage(&self.tmp(), path)
    }

    /// Removes what interrupted writers have left behind. It may hold erased data.
    pub(super) fn remove_abandoned(&self) -> Result<(), BackupError> {
        self.medium.remove_abandoned(&self.tmp(), |_| true)?;
        self.medium.remove_abandoned(&self.path, medium::is_temporary)
    }

    /// Reads a record. Returns `None` only if it is missing.
    pub fn record<T: Record>(&self) -> Result<Option<T>, BackupError> {
        match self.medium.read_json(&self.path.join(T::FILE)) {
            Err(_) if planted::is(Planted::UnreadableIsAbsent) => Ok(None),
            read => read,
        }
    }

    pub fn put_record<T: Record>(&self, record: &T) -> Result<(), BackupError> {
        self.medium.write_json(&self.path.join(T::FILE), record)
    }

    /// Returns the name of a folder that may hold a manifest, but is not named as a backup.
    pub fn renamed_backup(&self) -> Result<Option<String>, BackupError> {
        let has_manifest =
            |name: &String| !matches!(self.medium.stat(&self.backups().join(name).join(FILE)), Ok(None));
        Ok(self
            .medium
            .names(&self.backups())?
            .into_iter()
            .filter(|name| !Manifest::is_id(name) && name != lineage::GUARD)
            .find(has_manifest))
    }

    /// Returns the newest readable backup.
    pub fn newest(&self) -> Result<Option<Manifest>, BackupError> {
        for id in self.backup_ids()?.iter().rev() {
            match Manifest::load(self, id) {
                Err(error) if error.is_of_bucket() => return Err(error),
                Err(_) => {}
                Ok(manifest) => return Ok(Some(manifest)),
            }
        }
        Ok(None)
    }

    /// Returns the ids of the backups, oldest first. In a bucket, a backup exists for as long as its manifest does.
    /// Other names are ignored, because file servers and desktops add their own, such as `@eaDir`.
    pub fn backup_ids(&self) -> Result<Vec<String>, BackupError> {
        let mut ids = if self.medium.is_bucket() {
            let manifests =
                self.medium.sizes(&self.backups())?.into_keys().filter(|path| path.ends_with(FILE));
            manifests.filter_map(|path| Some(path.parent()?.file_name()?.to_str()?.to_owned())).collect()
        } else {
            names(&self.backups())?
        };
        ids.retain(|name| Manifest::is_id(name) || planted::is(Planted::ForeignNameIsBackup));
        ids.sort_by(|one, other| Manifest::order(one).cmp(&Manifest::order(other)));
        Ok(ids)
    }

    /// Deletes a backup's manifest. Its files then belong to no backup, and pruning removes them afterwards.
    pub(super) fn remove_backup(&self, id: &str) -> Result<(), BackupError> {
        let backup = self.backups().join(id);
        if self.medium.is_bucket() {
            return [FILE, SUM, DAMAGED]
                .into_iter()
                .try_for_each(|name| self.medium.remove(&[backup.join(name)]));
        }
        let gone = Temporary(medium::temporary_in(&self.tmp()));
        rename_durably(&backup, &gone.0)?;
        sync_folder(&self.backups())
    }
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
    let mut names = unsorted_names(path)?;
    names.sort();
    Ok(names)
}

pub(super) fn unsorted_names(path: &Path) -> Result<Vec<String>, BackupError> {
    let entries = match fs::read_dir(path) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(source) => return Err(BackupError::Io { path: path.to_owned(), source }),
    };
    let mut names = Vec::new();
    for entry in entries {
        names.push(entry.map_err(BackupError::io(path))?.file_name().to_string_lossy().into_owned());
    }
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
