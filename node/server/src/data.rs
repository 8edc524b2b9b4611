//! A node's data directory. `okno init` creates it once, only one process opens it at a time, and it must
//! match the settings.
//!
//! ```text
//! <data>/identity         the node's identity (two slots, checksummed)
//! <data>/db/              RocksDB
//! <data>/security.log     the security log; its rotated files are beside it
//! <data>/security.end     the head of the security log's hash chain at the last rotation
//! <data>/security.siem    the last record of the security log that the SIEM has received
//! <data>/trail/           copies of the other nodes' security logs, and the indexes of all logs
//! <data>/moved.json       new member addresses, if `okno move` was run
//! <data>/quarantine.json  the reason for the node's quarantine, if its data failed a check
//! <data>/standbys.json    the cluster's standbys, once the node has seen one
//! <data>/promoted.json    the cluster that this one has replaced, if it was a standby
//! <data>/lock             locked while a process uses the directory
//! ```
//!
//! A node id cannot be reused once its data are lost, so a missing identity is never recreated.

use crate::settings::Settings;
use okno_ops::volume;
use okno_pki::atomic;
use okno_storage::{
    error::{ENGINE, StorageError},
    identity::{FileIdentityMedium, Identity, IdentityExt, IdentityRecord, Member},
    rocks::{RocksEngine, RocksOptions},
};
use std::{
    ffi::OsString,
    fs::{DirBuilder, File, OpenOptions, Permissions},
    io::{self, Write},
    os::{
        fd::AsRawFd,
        unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt, chown},
    },
    path::{Path, PathBuf},
};
use uuid::Uuid;

const DATABASE: &str = "db";

#[derive(Debug, thiserror::Error)]
pub enum DataError {
    #[error("{path}: cannot be used")]
    Io {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    #[error(
        "{path} is not empty (it holds {found:?}): `okno init` makes a node once, in an empty directory; a node id dies \
         with its data and is never initialised again"
    )]
    NotEmpty { path: PathBuf, found: OsString },
    #[error("{path} is in use by another process")]
    Locked { path: PathBuf },
    #[error(
        "{path} has no identity. A new node is made by `okno init` with a node id that was never used; an id that \
         was in the cluster before does not come back over an empty directory"
    )]
    NoIdentity { path: PathBuf },
    #[error("{path} belongs to {found}, but the settings say {expected}")]
    Foreign { path: PathBuf, found: String, expected: String },
    #[error("members: {0}")]
    Members(String),
    #[error(transparent)]
    Storage(#[from] StorageError),
}

/// The parameters of `okno init`.
#[derive(Debug, Clone)]
pub struct InitOptions {
    pub directory: PathBuf,
    pub cluster: Uuid,
    pub node_id: u64,
    /// The complete initial member list, which must be the same on all nodes.
    pub members: Vec<Member>,
    /// True if the node joins an existing cluster and is therefore not in the initial member list.
    pub join: bool,
}

/// Initialises a node by creating its identity and an empty database directory. Refuses a directory that
/// contains anything other than the entries of a fresh volume, such as `lost+found`.
pub fn init(plan: &InitOptions) -> Result<IdentityRecord, DataError> {
    let listed = plan.members.iter().any(|member| member.node_id == plan.node_id);
    if !listed && !plan.join {
        return Err(DataError::Members(format!(
            "node {} itself is not among them; a node that joins a cluster that is there is made with --join",
            plan.node_id
        )));
    }
    if listed && plan.join {
        return Err(DataError::Members(format!(
            "node {} is a founder; a founder's id dies with its data: join under an id that was never used",
            plan.node_id
        )));
    }
    let directory = &plan.directory;
    let io = |source| DataError::Io { path: directory.clone(), source };
    DirBuilder::new().recursive(true).mode(0o700).create(directory).map_err(io)?;
    if let Some(found) = volume::contents(directory).map_err(io)?.first() {
        return Err(DataError::NotEmpty { path: directory.clone(), found: found.clone() });
    }
    restrict_permissions(directory);
    let _lock = Lock::take(directory)?;
    DirBuilder::new().mode(0o700).create(directory.join(DATABASE)).map_err(io)?;
    let record = IdentityRecord {
        live_directory: DATABASE.into(),
        later: IdentityExt { joined: plan.join, ..IdentityExt::default() },
        ..IdentityRecord::new(plan.cluster, plan.node_id, Uuid::new_v4(), plan.members.clone())
    };
    // Create the identity last. A directory without one is not a node, so an interrupted init is detected.
    let identity = Identity::create(Box::new(FileIdentityMedium::new(directory.join("identity"))?), record)?;
    for name in ["lock", DATABASE, "identity"] {
        chown_to_owner(directory, name);
    }
    File::open(directory).and_then(|directory| directory.sync_all()).map_err(io)?;
    Ok(identity.record().clone())
}

/// Gives a file that root created to the owner of `directory`, who will run the node. Errors are ignored:
/// some containers and mounts forbid changing the owner, and there the creator runs the node.
fn chown_to_owner(directory: &Path, name: &str) {
    let path = directory.join(name);
    if let (Ok(owner), Ok(created)) = (directory.metadata(), path.metadata())
        && created.uid() == 0
        && owner.uid() != 0
    {
        let _ = chown(path, Some(owner.uid()), Some(owner.gid()));
    }
}

/// Atomically and durably writes `text` and a newline to the file `name` in `directory`.
pub fn write_atomically(directory: &Path, name: &str, mut text: Vec<u8>) -> io::Result<()> {
    text.push(b'\n');
    let temporary = format!("{name}.new");
    atomic::write_through(&directory.join(&temporary), &directory.join(name), 0o666, |file| {
        chown_to_owner(directory, &temporary);
        file.write_all(&text)
    })?;
    File::open(directory)?.sync_all()
}

/// Removes the permissions of other users from `directory`, because a fresh volume is open to everyone.
/// Errors are ignored: on some mounts, or in another user's directory, the mode cannot be changed, and the
/// database directory has its own mode anyway.
fn restrict_permissions(directory: &Path) {
    if let Ok(found) = directory.metadata() {
        let mode = found.permissions().mode() & !0o007;
        let _ = std::fs::set_permissions(directory, Permissions::from_mode(mode));
    }
}

/// An exclusive lock on the data directory. The kernel releases it when the process exits.
#[derive(Debug)]
pub struct Lock {
    _file: File,
}

impl Lock {
    #[allow(unsafe_code)]
    pub fn take(directory: &Path) -> Result<Self, DataError> {
        let path = directory.join("lock");
        let file = OpenOptions::new()
            .create(true)
            .truncate(false)
            .write(true)
            .open(&path)
            .map_err(|source| DataError::Io { path: path.clone(), source })?;
        // SAFETY: flock takes a descriptor, which `file` keeps open, and touches no memory.
        if unsafe { libc::flock(file.as_raw_fd(), libc::LOCK_EX | libc::LOCK_NB) } != 0 {
            return Err(DataError::Locked { path: directory.to_owned() });
        }
        Ok(Self { _file: file })
    }
}

/// A locked data directory and its identity.
pub struct DataDirectory {
    pub path: PathBuf,
    pub identity: Identity,
    lock: Lock,
}

impl DataDirectory {
    /// Locks the directory and reads its identity.
    pub fn open(path: &Path) -> Result<Self, DataError> {
        if !path.join("identity").exists() {
            return Err(DataError::NoIdentity { path: path.to_owned() });
        }
        let lock = Lock::take(path)?;
        let identity = Identity::open(Box::new(FileIdentityMedium::new(path.join("identity"))?))?;
        Ok(Self { path: path.to_owned(), identity, lock })
    }

    /// Checks that the directory's cluster id and node id match the settings.
    pub fn check(&self, settings: &Settings) -> Result<(), DataError> {
        let record = self.identity.record();
        let foreign =
            |found: String, expected: String| DataError::Foreign { path: self.path.clone(), found, expected };
        if let Some(cluster) = settings.cluster.id
            && cluster != record.cluster
        {
            return Err(foreign(format!("cluster {}", record.cluster), format!("cluster.id = {cluster}")));
        }
        if settings.node.id != record.node_id {
            return Err(foreign(
                format!("node {}", record.node_id),
                format!("node.id = {}", settings.node.id),
            ));
        }
        Ok(())
    }

    /// Returns the path of the live database that `identity` names, and whether it has ever been opened.
    /// Fails if the database is missing, because opening it would create an empty one, and a node that lost
    /// its log must not rejoin as if it never had one.
    pub fn database(&self) -> Result<(PathBuf, bool), DataError> {
        let record = self.identity.record();
        let path = self.path.join(&record.live_directory);
        let missing = |path, detail: &str| StorageError::Directory { path, detail: detail.to_owned() };
        if !path.is_dir() {
            return Err(missing(path, "the database that `identity` names is not there").into());
        }
        // RocksDB creates and syncs `CURRENT`, which names the manifest, when it first opens a database.
        let created = path.join("CURRENT").exists();
        // `identity` is updated only while a database is open, so an update proves that one existed.
        if record.sequence > 0 && !created {
            let io = |source| DataError::Io { path: path.clone(), source };
            return Err(match std::fs::read_dir(&path).map_err(io)?.next() {
                None => missing(path, "the database that `identity` names is empty").into(),
                Some(_) => {
                    let detail = "its file CURRENT is missing".to_owned();
                    StorageError::Corrupt { what: ENGINE, detail }.into()
                }
            });
        }
        Ok((path, created))
    }

    pub fn open_engine(&self, options: &RocksOptions) -> Result<RocksEngine, DataError> {
        Ok(RocksEngine::open(self.database()?.0, options)?)
    }

    /// Splits the directory into its identity and its lock.
    pub fn into_parts(self) -> (Identity, Lock) {
        (self.identity, self.lock)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    fn plan(directory: &Path, node_id: u64) -> InitOptions {
        InitOptions {
            directory: directory.to_owned(),
            cluster: Uuid::from_u128(7),
            node_id,
            members: okno_ops::members::parse("1=127.0.0.1:1,2=127.0.0.1:2,3=127.0.0.1:3").expect("members"),
            join: false,
        }
    }

    fn open(directory: &Path) -> Result<DataDirectory, DataError> {
        retry_while_locked(|| DataDirectory::open(directory))
    }

    /// Retries `open` until the lock is free. A child process forked by a concurrent test inherits the lock
    /// until it calls exec.
    pub(crate) fn retry_while_locked<T>(open: impl Fn() -> Result<T, DataError>) -> Result<T, DataError> {
        let until = std::time::Instant::now() + std::time::Duration::from_secs(10);
        loop {
            match open() {
                Err(DataError::Locked { .. }) if std::time::Instant::now() < until => {
                    std::thread::sleep(std::time::Duration::from_millis(5));
                }
                opened => return opened,
            }
        }
    }

    #[test]
    fn init_makes_a_node_once() {
        let root = tempfile::tempdir().expect("directory");
        let path = root.path().join("data");
        let created = init(&plan(&path, 2)).expect("made");
        assert_eq!((created.cluster, created.node_id, created.members.len()), (Uuid::from_u128(7), 2, 3));
        assert!(matches!(init(&plan(&path, 2)), Err(DataError::NotEmpty { .. })), "an id is made once");
        let opened = open(&path).expect("opened");
        assert_eq!(opened.identity.record().incarnation, created.incarnation);
        assert!(matches!(DataDirectory::open(&path), Err(DataError::Locked { .. })), "one process at a time");
        drop(opened);
        assert!(open(&path).is_ok(), "the lock goes with its holder");
    }

    #[test]
    fn another_clusters_or_nodes_directory_is_refused() {
        let root = tempfile::tempdir().expect("directory");
        init(&plan(root.path(), 2)).expect("made");
        let opened = open(root.path()).expect("opened");
        let mut settings = Settings::default();
        settings.cluster.id = Some(Uuid::from_u128(7));
        settings.node.id = 2;
        opened.check(&settings).expect("its own");
        settings.node.id = 3;
        let error = opened.check(&settings).expect_err("another node").to_string();
        assert!(error.contains("belongs to node 2") && error.contains("node.id = 3"), "{error}");
        settings.cluster.id = Some(Uuid::from_u128(8));
        assert!(matches!(opened.check(&settings), Err(DataError::Foreign { .. })), "another cluster");
    }

    #[test]
    fn empty_directories_and_lost_databases_are_refused() {
        let root = tempfile::tempdir().expect("directory");
        assert!(matches!(DataDirectory::open(root.path()), Err(DataError::NoIdentity { .. })));
        init(&plan(root.path(), 1)).expect("made");
        std::fs::remove_dir(root.path().join("db")).expect("removed");
        let opened = open(root.path()).expect("opened");
        assert!(matches!(opened.database(), Err(DataError::Storage(StorageError::Directory { .. }))));
    }

    #[test]
    fn a_fresh_volume_is_taken_and_closed_to_strangers() {
        let root = tempfile::tempdir().expect("directory");
        std::fs::create_dir(root.path().join("lost+found")).expect("made");
        std::fs::set_permissions(root.path(), Permissions::from_mode(0o755)).expect("it is ours");
        init(&plan(root.path(), 1)).expect("made");
        let mode = root.path().metadata().expect("there").permissions().mode();
        assert_eq!(mode & 0o777, 0o750);
        let again = init(&plan(root.path(), 1)).expect_err("a node is there").to_string();
        assert!(again.contains("it holds \"db\""), "{again}");
    }

    #[test]
    fn a_node_is_in_its_member_list_or_joins() {
        let root = tempfile::tempdir().expect("directory");
        assert!(init(&plan(&root.path().join("d"), 4)).is_err(), "a node outside of its member list");
        let join = |id| InitOptions { join: true, ..plan(&root.path().join(format!("j{id}")), id) };
        assert!(init(&join(2)).is_err(), "a founder does not join");
        assert!(init(&join(4)).expect("made").later.joined);
    }
}
