//! The data directory of a standby's member. It has no `identity` until the promotion, so it is never taken for a node.
//!
//! ```text
//! standby.json       what the member follows, and the cut once it is decided
//! db/                the replica, which becomes the node's database where it is
//! seeding/ seeded/   a backup that is being read, and one that replaces `db` at the next start
//! promoted.json      where the node came from; it replaces `standby.json`
//! ```

use super::{refuse, site::Cut};
use crate::{
    backup::{
        BackupError,
        medium::Medium,
        target::{remove, sync_folder},
    },
    volume,
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{
    collections::BTreeMap,
    fs::{DirBuilder, File, OpenOptions, TryLockError},
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
};
use uuid::Uuid;

const RECORD: &str = "standby.json";
const PROMOTED: &str = "promoted.json";

/// A member's place in its standby.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seat {
    /// The cluster that the standby follows.
    pub of: Uuid,
    /// The id that the standby has once it is promoted.
    pub cluster: Uuid,
    pub node: u64,
    /// The peer address of each member.
    pub members: BTreeMap<u64, String>,
}

/// The generation and the first hash h₀ of the cluster that is followed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Lineage {
    pub generation: u64,
    pub genesis: [u8; 32],
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Record {
    pub seat: Seat,
    /// A random id of this directory. A member that loses its data must not become the same node again.
    pub directory: Uuid,
    /// It is known once a backup has been read.
    pub lineage: Option<Lineage>,
    /// The cut and the new cluster's generation. Once they are here, the promotion needs the target no more.
    pub decided: Option<(Cut, u64)>,
}

/// The origin of a node that was a standby's member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Promoted {
    pub seat: Seat,
    pub cut: Cut,
}

pub(super) fn load<T: DeserializeOwned>(path: &Path) -> Result<Option<T>, BackupError> {
    Medium::Directory.read_json(path)
}

pub(super) fn save(path: &Path, value: &impl Serialize) -> Result<(), BackupError> {
    Medium::Directory.write_json(path, value)
}

impl Promoted {
    /// Returns the origin of the node of `cluster` in `data`, if it was promoted. Call it only if the node has its
    /// identity, because it removes the standby's record that a crash may have left.
    pub fn open(data: &Path, cluster: Uuid) -> Result<Option<Self>, BackupError> {
        let promoted: Option<Self> = load(&data.join(PROMOTED))?;
        if promoted.is_some() && data.join(RECORD).exists() {
            remove(&data.join(RECORD))?;
            sync_folder(data)?;
        }
        Ok(promoted.filter(|promoted| promoted.seat.cluster == cluster))
    }

    pub(super) fn save(&self, data: &Path) -> Result<(), BackupError> {
        save(&data.join(PROMOTED), self)
    }
}

/// A member's locked data directory.
#[derive(Debug)]
pub(super) struct Local {
    pub path: PathBuf,
    pub record: Record,
    _lock: File,
}

/// Takes the same lock as a running node.
fn lock(data: &Path) -> Result<File, BackupError> {
    let path = data.join("lock");
    let file = OpenOptions::new().create(true).truncate(false).write(true).open(&path);
    let file = file.map_err(BackupError::io(&path))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => refuse(format!("{} is in use by another process", data.display())),
        Err(TryLockError::Error(error)) => Err(BackupError::io(&path)(error)),
    }
}

impl Local {
    /// Opens the directory of `seat`, which may be missing or empty.
    pub fn open(data: &Path, seat: Seat) -> Result<Self, BackupError> {
        DirBuilder::new().recursive(true).mode(0o700).create(data).map_err(BackupError::io(data))?;
        let names = volume::contents(data).map_err(BackupError::io(data))?;
        let is_own = |name: &str| name == "lock" || name.contains(RECORD);
        if !data.join(RECORD).exists()
            && let Some(name) = names.iter().find(|name| !is_own(&name.to_string_lossy()))
        {
            return refuse(format!(
                "{} is not empty (it holds {name:?}): a standby begins in an empty directory",
                data.display()
            ));
        }
        let lock = lock(data)?;
        let record = match load::<Record>(&data.join(RECORD))? {
            Some(record) if record.decided.is_some() => record,
            Some(record) if record.seat.of == seat.of => Record { seat, ..record },
            Some(Record { lineage: Some(_), seat: other, .. }) => {
                return refuse(format!(
                    "{} holds a copy of cluster {}, but standby.of is {}: correct the setting, or empty the directory",
                    data.display(),
                    other.of,
                    seat.of
                ));
            }
            _ => Record { seat, directory: Uuid::new_v4(), lineage: None, decided: None },
        };
        let local = Self { path: data.to_owned(), record, _lock: lock };
        local.save()?;
        Ok(local)
    }

    /// Opens the directory of a stopped member without its settings.
    pub fn reopen(data: &Path) -> Result<Self, BackupError> {
        if data.join("identity").exists() {
            return refuse(format!("{} belongs to a node already: start it", data.display()));
        }
        let Some(record) = load::<Record>(&data.join(RECORD))? else {
            return refuse(format!("{} is not the data directory of a standby", data.display()));
        };
        Ok(Self { path: data.to_owned(), record, _lock: lock(data)? })
    }

    pub fn save(&self) -> Result<(), BackupError> {
        save(&self.path.join(RECORD), &self.record)
    }
}
