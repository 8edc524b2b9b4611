//! Finds out what a restore drops: the history that the target holds beyond the restored entry, in the restored cluster and
//! in every cluster that came after it.
//!
//! The end of each history is rebuilt in a scratch database, one at a time. This crate does not interpret entities, so the
//! caller compares each with the restored state.
//!
//! A fault of a later history never fails the restore, because it may be the reason for restoring an earlier moment.

use super::{
    BackupError, Observer,
    crypt::Identities,
    cutoff,
    ledger::{self, PENDING, WITHDRAWALS},
    lineage::{self, Lineage, end_of},
    manifest,
    planted::{self, Planted},
    route::Route,
    target::{Folder, remove, rename_durably},
    verify::{DbSnapshot, assemble, low_memory_options},
};
use okno_storage::{keys, rocks::RocksEngine, state::StateView};
use std::{
    collections::BTreeMap,
    fs::OpenOptions,
    io::{BufWriter, Write},
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
};
use uuid::Uuid;

/// The name of the list of dropped changes in a restored data directory.
pub const LIST: &str = "dropped.csv";
/// The scratch databases in the work directory: the replayed checkpoint, and a later backup.
const SCRATCH: [&str; 2] = ["replayed", "newest"];
/// The number of backups from which a later cluster is rebuilt in turn, while they are damaged. Each may take hours.
const BACKUPS_TRIED: usize = 3;

/// The restored state, and the latest state of one cluster.
pub struct Histories {
    pub restored: StateView,
    pub cluster: Uuid,
    pub latest: StateView,
    /// The last entry that both states share.
    pub shared: u64,
    /// The entry up to which the cluster's history is in the restored state, or was reviewed as its predecessor's.
    pub reviewed: u64,
}

/// Compares the restored state with the later ones, and writes the list of dropped changes.
pub trait Review {
    fn compare(&mut self, histories: Histories, list: &mut dyn Write) -> Result<(), BackupError>;
    /// Notes that a history, or its end, cannot be compared.
    fn unread(&mut self, reason: String);
    /// Returns the commands by which the new nodes withdraw access again ([`ledger::Pending::withdrawals`]).
    fn finish(&mut self, list: &mut dyn Write) -> Result<Vec<serde_json::Value>, BackupError>;
}

/// A scratch database with as much of a cluster's history as can be read.
struct Rebuilt {
    database: PathBuf,
    index: u64,
    fault: Option<BackupError>,
}

struct Reviewer<'a> {
    /// The restored database.
    work: &'a Path,
    identities: &'a Identities,
    observer: &'a dyn Observer,
    review: &'a mut dyn Review,
    list: &'a mut dyn Write,
    /// The entry up to which each cluster was reviewed.
    reached: BTreeMap<Uuid, u64>,
}

/// Calls `review` if the target holds history after the route's entry `index`, and leaves its results in `work` for
/// [`install`]. The restored database in `work` must be closed. Returns the index of the last erasure that it has read in the
/// restored cluster, or 0.
pub(super) fn review(
    (route, index): (&Route, u64),
    work: &Path,
    identities: &Identities,
    review: &mut dyn Review,
    observer: &dyn Observer,
) -> Result<u64, BackupError> {
    let own = route.stretch_of(index);
    let end = end_of(&own.folder, own.generation)?;
    let mut later = lineage::later(&own.folder, &route.backup.genesis, own.generation)?;
    later.retain(|_| !planted::is(Planted::LaterClustersAreIgnored));
    let set_aside = cutoff::all_set_aside(own, &later)?;
    if end <= index && later.is_empty() && set_aside.is_empty() {
        return Ok(0);
    }
    let path = work.join(LIST);
    let io = BackupError::io(&path);
    let mut list =
        BufWriter::new(OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path).map_err(&io)?);
    let mut reviewer =
        Reviewer { work, identities, observer, review, list: &mut list, reached: BTreeMap::new() };
    let mut erased = 0;
    if end > index {
        let rebuilt = reviewer.rebuild_own(&own.folder, own.generation, route);
        erased = reviewer.compare(&own.folder, rebuilt, end)?;
    }
    for cluster in &later {
        if cluster.folder.backup_ids()?.is_empty() && !lineage::has_segments(&cluster.folder)? {
            let cluster = cluster.folder.cluster;
            reviewer
                .review
                .unread(format!("cluster {cluster} has run, and has neither a backup nor an archive"));
            continue;
        }
        let rebuilt = reviewer.rebuild_later(&cluster.folder);
        reviewer.compare(&cluster.folder, rebuilt, end_of(&cluster.folder, cluster.generation)?)?;
    }
    set_aside.into_iter().for_each(|reason| review.unread(reason));
    let withdrawals = review.finish(&mut list)?;
    list.flush().and_then(|()| list.get_ref().sync_all()).map_err(&io)?;
    if !withdrawals.is_empty() {
        ledger::write(&work.join(WITHDRAWALS), &withdrawals)?;
    }
    Ok(erased)
}

impl Reviewer<'_> {
    /// Replays the rest of the restored cluster's archive on a checkpoint of the restored database. If that does not reach
    /// the newest backup, it starts from that backup instead.
    fn rebuild_own(&self, folder: &Folder, generation: u64, route: &Route) -> Result<Rebuilt, BackupError> {
        let database = self.work.join(SCRATCH[0]);
        RocksEngine::open(self.work, &low_memory_options())?.checkpoint(&database)?;
        let rest = Route::from_backup(folder, manifest::Manifest { generation, ..route.backup.clone() });
        let (index, fault) = rest.replay_to_end(&database, self.identities, self.observer)?;
        let mut rebuilt = Rebuilt { database, index, fault };
        let backups = manifest::readable(folder)?.into_iter().filter(|made| made.generation == generation);
        if let Some(newest) = backups.max_by_key(|made| made.index).filter(|made| made.index > index) {
            match self.rebuild(&Route::from_backup(folder, newest)) {
                Ok(further) => rebuilt = further,
                Err(BackupError::Stopped) => return Err(BackupError::Stopped),
                Err(error) => rebuilt.fault = Some(error),
            }
        }
        Ok(rebuilt)
    }

    /// Rebuilds a later cluster from the newest backup that can be read, which may be a predecessor's.
    fn rebuild_later(&self, folder: &Folder) -> Result<Rebuilt, BackupError> {
        let (mut before, mut fault) = (u64::MAX, None);
        for _ in 0..BACKUPS_TRIED {
            let Some(route) = Route::older(folder, before)? else { break };
            match self.rebuild(&route) {
                Err(error @ BackupError::Damaged { .. }) => {
                    (before, fault) = (route.backup.index, fault.or(Some(error)))
                }
                rebuilt => return rebuilt,
            }
        }
        Err(fault.unwrap_or_else(|| BackupError::Refused("no readable backup leads to it".to_owned())))
    }

    fn rebuild(&self, route: &Route) -> Result<Rebuilt, BackupError> {
        let database = self.work.join(SCRATCH[1]);
        let replayed = assemble(route.source(), &route.backup, self.identities, &database, self.observer)
            .and_then(|()| route.replay_to_end(&database, self.identities, self.observer));
        if replayed.is_err() {
            // It may have filled the disk.
            remove(&database)?;
        }
        replayed.map(|(index, fault)| Rebuilt { database, index, fault })
    }

    /// Passes one cluster's history to the review, and names what is missing of it before the entry `end`. Returns the index
    /// of its last erasure, or 0.
    fn compare(
        &mut self,
        folder: &Folder,
        rebuilt: Result<Rebuilt, BackupError>,
        end: u64,
    ) -> Result<u64, BackupError> {
        let (cluster, mut erased) = (folder.cluster, 0);
        match rebuilt.and_then(|rebuilt| Ok((self.open(folder, &rebuilt)?, rebuilt))) {
            Ok((histories, Rebuilt { index, fault, .. })) => {
                if index < end {
                    let cause =
                        fault.map_or_else(|| "the archive has a gap".to_owned(), |fault| fault.to_string());
                    self.review.unread(format!(
                        "in cluster {cluster}, entries {} to {end} cannot be read: {cause}",
                        index + 1
                    ));
                }
                let last = histories.latest.last_row(keys::TABLE_BY_INDEX)?;
                erased = last.map_or(Ok(0), |key| keys::journal_index(&key))?;
                self.reached.insert(cluster, index);
                self.review.compare(histories, self.list)?;
            }
            Err(BackupError::Stopped) => return Err(BackupError::Stopped),
            Err(error) => {
                self.review.unread(format!("the history of cluster {cluster} cannot be read: {error}"))
            }
        }
        SCRATCH.iter().try_for_each(|name| remove(&self.work.join(name)))?;
        Ok(erased)
    }

    fn open(&self, folder: &Folder, rebuilt: &Rebuilt) -> Result<Histories, BackupError> {
        let (restored, latest) =
            (DbSnapshot::open(self.work)?.view(), DbSnapshot::open(&rebuilt.database)?.view());
        let shared = last_shared(&restored, &latest)?;
        // Without the record, the predecessor's changes are only listed twice.
        let lineage = folder.record::<Lineage>().unwrap_or_default();
        let inherited = lineage.and_then(|own| Some(own.after.min(*self.reached.get(&own.replaces)?)));
        let reviewed = inherited.map_or(shared, |index| index.max(shared));
        Ok(Histories { restored, cluster: folder.cluster, latest, shared, reviewed })
    }
}

/// Returns the last index at which two states have the same hash chain.
fn last_shared(one: &StateView, other: &StateView) -> Result<u64, BackupError> {
    let chain = |view: &StateView, index: u64| {
        view.journal(index - 1, 1).map(|rows| rows.first().map(|row| row.chain))
    };
    let (mut shared, mut at_most) = (0, one.position()?.index.min(other.position()?.index));
    // The newest rows come first, because an old one may be the damage for which the data is restored.
    let mut index = at_most;
    while shared < at_most {
        if chain(one, index)? == chain(other, index)? {
            shared = index;
        } else {
            at_most = index - 1;
        }
        index = shared + (at_most - shared).div_ceil(2);
    }
    Ok(shared)
}

/// Moves the results of a review from a node's work directory to their places, if there are any.
pub(super) fn install(work: &Path, directory: &Path) -> Result<(), BackupError> {
    for (name, place) in [(WITHDRAWALS, work.join(PENDING)), (LIST, directory.to_owned())] {
        if work.join(name).exists() {
            rename_durably(&work.join(name), &place.join(name))?;
        }
    }
    Ok(())
}
