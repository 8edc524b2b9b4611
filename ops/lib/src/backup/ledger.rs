//! The ledger of erased records, which keeps a restore from bringing them back (ADR 0024).
//!
//! ```text
//! <target>/erasures/<h₀>/<cluster id>/<after>-<through>   that cluster's erasures in this range of its log
//! <target>/<cluster id>/erased.json                       the index of its last recorded erasure
//! <data directory>/erase-again/                           what a restored or recovered node has yet to repeat
//! ```
//!
//! All clusters that descend from one founding share h₀, so a restore finds the erasures of every one of them. The
//! ledger lies outside their folders, and pruning never touches it. It is not encrypted, because a recovered node has
//! no secret key, and so it holds no names and no free text.
//!
//! A file never changes. Nodes write without a lock, and ranges may overlap.

use super::{
    BackupError, archive,
    manifest::Manifest,
    medium::Medium,
    target::{Folder, Record, Target, make_folder, names, remove, sync_folder},
};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};
use uuid::Uuid;

/// The maximum number of records in one file.
pub const RECORDS_MAX: usize = 1_000;
/// The name of the directory of [`Pending`] in a data directory.
pub const PENDING: &str = "erase-again";
/// The name of the file of [`Pending::withdrawals`].
pub(super) const WITHDRAWALS: &str = "withdrawals";
pub(super) const FOLDER: &str = "erasures";
const ORIGIN: &str = "origin";
/// The file in which a standby notes, for each cluster, the index up to which its data has that cluster's erasures.
const SETTLED: &str = "settled";
const UNVERIFIED: &str = "unverified";
/// The newest format that this binary writes and reads.
const FORMAT: u32 = 1;
const FILE_BYTES_MAX: u64 = 8 * 1024 * 1024;
/// The maximum size of a file that [`read`] accepts. It fits the withdrawal of every right in the largest directory.
const LOCAL_BYTES_MAX: u64 = 256 * 1024 * 1024;

/// One erased record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erased {
    /// The index of the erasure in its cluster's log.
    pub index: u64,
    /// The entity's key, such as `case/<id>`.
    pub entity: String,
    pub at_ms: i64,
    /// Why it was erased: `term`, `request`, or `restore` if this was a repetition.
    pub ground: String,
    /// The id of the act of destruction, or empty.
    pub act: String,
    /// What the tombstone says about the record, such as its number. This crate does not interpret it.
    pub summary: serde_json::Value,
}

#[derive(Serialize, Deserialize)]
struct Content<T> {
    format: u32,
    content: T,
}

/// Encodes a file: a line with the SHA-256 of the rest, and then JSON.
fn encode(content: impl Serialize) -> Vec<u8> {
    let json =
        serde_json::to_vec(&Content { format: FORMAT, content }).expect("plain values have a JSON form");
    [hex::encode(Sha256::digest(&json)).as_bytes(), b"\n", &json].concat()
}

fn decode<T: for<'a> Deserialize<'a>>(path: &Path, bytes: &[u8]) -> Result<T, BackupError> {
    let place = path.display().to_string();
    let damaged = |detail: &str| {
        let advice = "a restore needs this list of erasures: see the runbook erasure-ledger";
        BackupError::damaged(&place, format!("{detail}; {advice}"))
    };
    let (sum, json) = bytes.split_at_checked(65).ok_or_else(|| damaged("it is cut off"))?;
    if sum != format!("{}\n", hex::encode(Sha256::digest(json))).as_bytes() {
        return Err(damaged("it does not match its SHA-256"));
    }
    let file: Content<serde_json::Value> =
        serde_json::from_slice(json).map_err(|e| damaged(&e.to_string()))?;
    if file.format > FORMAT {
        return Err(BackupError::Newer { place, found: file.format, known: FORMAT });
    }
    serde_json::from_value(file.content).map_err(|error| damaged(&error.to_string()))
}

/// Writes a local file durably, in the ledger's checksummed format.
pub(super) fn write(path: &Path, content: impl Serialize) -> Result<(), BackupError> {
    Medium::Directory.write(path, &encode(content))
}

/// Reads a file that [`write()`] made. Returns `None` if it is missing.
pub(super) fn read<T: for<'a> Deserialize<'a>>(path: &Path) -> Result<Option<T>, BackupError> {
    Medium::Directory.read(path, LOCAL_BYTES_MAX)?.map(|bytes| decode(path, &bytes)).transpose()
}

fn range(name: &str) -> Option<(u64, u64)> {
    let (after, through) = name.split_once('-')?;
    Some((after.parse().ok()?, through.parse().ok()?))
}

/// Returns the paths of all files of the ledgers on a target.
pub(super) fn files(target: &Target) -> Result<Vec<PathBuf>, BackupError> {
    let all = target.medium().sizes(&target.root().join(FOLDER))?.into_keys();
    let name = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let is_own = |path: &PathBuf| {
        range(&name(path)).is_some() && path.parent().is_some_and(|up| Uuid::try_parse(&name(up)).is_ok())
    };
    Ok(all.filter(is_own).collect())
}

/// Reads and verifies one of the [`files`]. Returns `None` if it is gone.
pub(super) fn read_file(target: &Target, path: &Path) -> Result<Option<Vec<u8>>, BackupError> {
    verified(target.medium(), path)
}

fn verified(medium: &Medium, path: &Path) -> Result<Option<Vec<u8>>, BackupError> {
    medium
        .read(path, FILE_BYTES_MAX)?
        .map(|bytes| decode::<Vec<Erased>>(path, &bytes).map(|_| bytes))
        .transpose()
}

/// The erasures of one family of clusters on one target.
#[derive(Debug)]
pub struct Ledger {
    medium: Medium,
    folder: PathBuf,
}

impl Ledger {
    pub fn on(target: &Target, genesis: &[u8; 32]) -> Self {
        Self {
            medium: target.medium().clone(),
            folder: target.root().join(FOLDER).join(hex::encode(genesis)),
        }
    }

    fn of(&self, cluster: Uuid) -> PathBuf {
        self.folder.join(cluster.to_string())
    }

    /// Returns the log index up to which the cluster's erasures are recorded without a gap, given that they are up to
    /// `known`.
    pub fn reached(&self, cluster: Uuid, known: u64) -> Result<u64, BackupError> {
        let names = self.medium.names_after(&self.of(cluster), &format!("{known:020}"))?;
        let extend =
            |reached: u64, (after, through)| if after <= reached { reached.max(through) } else { reached };
        Ok(names.iter().filter_map(|name| range(name)).fold(known, extend))
    }

    /// Records the cluster's next erasures after the index `after`. Returns the index that is then reached.
    pub fn append(&self, cluster: Uuid, after: u64, records: &[Erased]) -> Result<u64, BackupError> {
        let Some(through) = records.last().map(|last| last.index) else { return Ok(after) };
        // If the file exists, another node has written the same records.
        self.medium.create(&self.of(cluster).join(format!("{after:020}-{through:020}")), &encode(records))?;
        Ok(through)
    }

    /// Returns the records of the first file that has erasures of `cluster` after the index `after`.
    pub fn next_records(&self, cluster: Uuid, after: u64) -> Result<Vec<Erased>, BackupError> {
        let names = self.medium.names(&self.of(cluster))?;
        let Some(name) = names.iter().find(|name| range(name).is_some_and(|(_, through)| through > after))
        else {
            return Ok(Vec::new());
        };
        let path = self.of(cluster).join(name);
        self.medium.read(&path, FILE_BYTES_MAX)?.map_or(Ok(Vec::new()), |bytes| decode(&path, &bytes))
    }

    /// Removes the damaged files of a running cluster, which then writes their records again.
    pub fn remove_damaged(&self, cluster: Uuid) -> Result<(), BackupError> {
        for name in self.medium.names(&self.of(cluster))?.iter().filter(|name| range(name).is_some()) {
            let path = self.of(cluster).join(name);
            match verified(&self.medium, &path) {
                Err(error @ BackupError::Damaged { .. }) => {
                    tracing::warn!(%error, "a file of the erasure ledger is written again");
                    self.medium.remove(&[path])?;
                }
                other => drop(other?),
            }
        }
        Ok(())
    }
}

/// The log index that a cluster's ledger has reached. It lies outside the ledger, so that a lost end is noticed.
#[derive(Serialize, Deserialize)]
struct End(u64);

impl Record for End {
    const FILE: &'static str = "erased.json";
}

/// Records how far the ledger of a cluster with backups or an archive reaches. It replaces an unreadable record.
pub fn note_end(folder: &Folder, reached: u64) -> Result<(), BackupError> {
    let is_due = folder.record().map_or(true, |known| known.map_or(0, |End(index)| index) < reached);
    let is_restorable = || {
        Ok::<_, BackupError>(!folder.backup_ids()?.is_empty() || !archive::generations(folder)?.is_empty())
    };
    if is_due && is_restorable()? { folder.put_record(&End(reached)) } else { Ok(()) }
}

/// Describes the erasures that the ledger of a backup's family has lost. Of the cluster of `folder`, only those after the index `known` count, and one is at `last`.
pub(super) fn gap(
    folder: &Folder,
    backup: &Manifest,
    known: u64,
    last: u64,
) -> Result<Option<String>, BackupError> {
    let target = Target::of(folder);
    let ledger = Ledger::on(&target, &backup.chain_start()?);
    for one in ledger
        .medium
        .names(&ledger.folder)?
        .iter()
        .filter_map(|name| Uuid::try_parse(name).ok())
        .chain([folder.cluster])
    {
        let (mut reached, last) = if one == folder.cluster { (known, last) } else { (0, 0) };
        let last = match target.folder(one).record() {
            Err(error @ BackupError::Damaged { .. }) => return Ok(Some(error.to_string())),
            end => end?.map_or(last, |End(index)| index.max(last)),
        };
        for (after, through) in
            ledger.medium.names(&ledger.of(one))?.iter().filter_map(|name| range(name)).chain([(last, last)])
        {
            if after > reached {
                return Ok(Some(format!(
                    "{} lacks the erasures of entries {} to {after}",
                    ledger.of(one).display(),
                    reached + 1
                )));
            }
            reached = reached.max(through);
        }
    }
    Ok(None)
}

/// Where a restored or recovered node's data comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// The data has this cluster's erasures up to `index`.
    pub cluster: Uuid,
    pub index: u64,
    /// True if the pending erasures were taken from a ledger when the data was made.
    pub has_ledger: bool,
}

/// The erasures and withdrawals that a node must repeat before it serves. The directory exists until it has.
#[derive(Debug, Clone)]
pub struct Pending {
    directory: PathBuf,
    pub origin: Origin,
}

impl Pending {
    /// Creates the directory in `data`, durably. Erasures that are already pending there stay.
    pub fn create(data: &Path, origin: Origin) -> Result<Self, BackupError> {
        let directory = data.join(PENDING);
        make_folder(&directory)?;
        Medium::Directory.write(&directory.join(ORIGIN), &encode(origin))?;
        Ok(Self { directory, origin })
    }

    /// Returns `None` if nothing is pending in the data directory.
    pub fn open(data: &Path) -> Result<Option<Self>, BackupError> {
        let (directory, path) = (data.join(PENDING), data.join(PENDING).join(ORIGIN));
        let Some(bytes) = Medium::Directory.read(&path, FILE_BYTES_MAX)? else { return Ok(None) };
        Ok(Some(Self { directory, origin: decode(&path, &bytes)? }))
    }

    /// Copies the ledger's files whose erasures the data may lack. Returns the number of new files.
    pub fn add(&self, ledger: &Ledger) -> Result<usize, BackupError> {
        let (mut added, settled) = (0, self.settled()?);
        for cluster in
            ledger.medium.names(&ledger.folder)?.iter().filter_map(|name| Uuid::try_parse(name).ok())
        {
            let known = settled.get(&cluster).copied().unwrap_or(0);
            let files = ledger.medium.names(&ledger.of(cluster))?;
            for name in files.iter().filter(|name| range(name).is_some_and(|(_, through)| through > known)) {
                let copy = self.directory.join(format!("{cluster}_{name}"));
                if !copy.exists()
                    && let Some(bytes) = verified(&ledger.medium, &ledger.of(cluster).join(name))?
                {
                    Medium::Directory.write(&copy, &bytes)?;
                    added += 1;
                }
            }
        }
        Ok(added)
    }

    /// Returns, for each cluster, the index up to which the data is known to have its erasures.
    fn settled(&self) -> Result<BTreeMap<Uuid, u64>, BackupError> {
        let path = self.directory.join(SETTLED);
        let noted = Medium::Directory.read(&path, FILE_BYTES_MAX)?.map(|bytes| decode(&path, &bytes));
        let mut settled: BTreeMap<Uuid, u64> = noted.transpose()?.unwrap_or_default();
        let own = settled.entry(self.origin.cluster).or_default();
        *own = self.origin.index.max(*own);
        Ok(settled)
    }

    /// Drops the files whose records the data has erased, for good. A standby does this while it follows, so that its
    /// promotion has only the latest erasures to repeat.
    pub fn settle(
        &self,
        is_erased: impl Fn(&Erased) -> Result<bool, BackupError>,
    ) -> Result<(), BackupError> {
        let (mut settled, mut done) = (self.settled()?, Vec::new());
        for file in self.files()? {
            let named = file.split_once('_').and_then(|(id, rest)| Uuid::try_parse(id).ok().zip(range(rest)));
            let Some((cluster, (after, through))) = named else { continue };
            let known = settled.entry(cluster).or_default();
            let all_erased = || -> Result<bool, BackupError> {
                self.records(&file)?.iter().try_fold(true, |all, record| Ok(all && is_erased(record)?))
            };
            if through <= *known || (after <= *known && all_erased()?) {
                *known = through.max(*known);
                done.push(self.directory.join(file));
            }
        }
        Medium::Directory.write(&self.directory.join(SETTLED), &encode(settled))?;
        Medium::Directory.remove(&done)
    }

    /// Returns true if a standby has prepared the data. It has purged its disk as a running node does, so the node need
    /// not wait for a purge.
    pub fn is_warm(&self) -> bool {
        self.directory.join(SETTLED).exists()
    }

    /// Returns true if the restore has left the check of the rows to the node.
    pub fn is_unverified(&self) -> bool {
        !matches!(self.directory.join(UNVERIFIED).try_exists(), Ok(false))
    }

    /// Returns the id of the backup that is yet to be verified. Version 0.4.0 has left it empty.
    pub fn unverified_backup(&self) -> String {
        std::fs::read_to_string(self.directory.join(UNVERIFIED)).unwrap_or_default()
    }

    /// Records the id of the backup whose rows the node has to check, or that they are verified.
    pub fn set_unverified(&self, backup: Option<&str>) -> Result<(), BackupError> {
        let path = self.directory.join(UNVERIFIED);
        match backup {
            Some(id) => Medium::Directory.write(&path, id.as_bytes()),
            None => remove(&path).and_then(|()| sync_folder(&self.directory)),
        }
    }

    /// Returns the names of the files for [`Pending::records`].
    pub fn files(&self) -> Result<Vec<String>, BackupError> {
        let is_copy = |name: &String| name.split_once('_').is_some_and(|(_, rest)| range(rest).is_some());
        Ok(names(&self.directory)?.into_iter().filter(is_copy).collect())
    }

    pub fn records(&self, file: &str) -> Result<Vec<Erased>, BackupError> {
        let path = self.directory.join(file);
        decode(&path, &Medium::Directory.read(&path, FILE_BYTES_MAX)?.unwrap_or_default())
    }

    /// Returns the commands that withdraw again the access that was withdrawn after the restored moment. This crate does
    /// not interpret them.
    pub fn withdrawals(&self) -> Result<Vec<serde_json::Value>, BackupError> {
        Ok(read(&self.directory.join(WITHDRAWALS))?.unwrap_or_default())
    }

    /// Counts the pending records by the cluster that erased them.
    pub fn counts(&self) -> Result<BTreeMap<Uuid, usize>, BackupError> {
        let mut counts = BTreeMap::new();
        for file in self.files()? {
            if let Some(cluster) = file.split('_').next().and_then(|id| Uuid::try_parse(id).ok()) {
                *counts.entry(cluster).or_default() += self.records(&file)?.len();
            }
        }
        Ok(counts)
    }

    /// Removes the directory, once every erasure is repeated and purged.
    pub fn finish(&self) -> Result<(), BackupError> {
        remove(&self.directory)?;
        sync_folder(self.directory.parent().unwrap_or(&self.directory))
    }
}
