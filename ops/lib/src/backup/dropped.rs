//! Finds out what a restore drops: the history that the target holds beyond the restored entry.
//!
//! That history is rebuilt in a scratch database, by replaying the rest of the archive on a checkpoint of the restored
//! one. If the archive does not reach the newest backup, that backup is assembled instead. This crate does not interpret
//! entities, so the caller compares the two states.
//!
//! A fault of the later history never fails the restore, because it may be the reason for restoring an earlier moment.

use super::{
    BackupError, Observer, archive,
    ledger::{self, PENDING, WITHDRAWALS},
    manifest::{self, Manifest},
    restore::{Plan, apply},
    target::{remove, rename_durably},
    verify::{DbSnapshot, assemble, low_memory_options, no_genesis},
};
use okno_storage::{
    keys,
    rocks::RocksEngine,
    state::{StateStore, StateView},
};
use std::{
    fs::OpenOptions,
    io::{BufWriter, Write},
    os::unix::fs::OpenOptionsExt,
    path::Path,
    sync::Arc,
};

/// The name of the list of dropped changes in a restored data directory.
pub const LIST: &str = "dropped.csv";
/// The scratch databases in the work directory: the replayed checkpoint, and the newest backup.
const SCRATCH: [&str; 2] = ["replayed", "newest"];

/// The restored state, and the latest state of the same history.
pub struct Histories {
    pub restored: StateView,
    pub latest: StateView,
    /// The reason why `latest` does not reach the last entry on the target, if it does not.
    pub unread: Option<String>,
}

/// Compares the states. It writes the list of dropped changes, and returns the commands by which the new nodes withdraw
/// access again ([`ledger::Pending::withdrawals`]).
pub type Review<'a> =
    dyn FnMut(Histories, &mut dyn Write) -> Result<Vec<serde_json::Value>, BackupError> + 'a;

/// Calls `review` if the target holds entries after `index`, and leaves its results in `work` for [`install`]. The
/// restored database in `work` must be closed. Returns the index of the last erasure that it has read, or 0.
pub(super) fn review(
    plan: &Plan<'_>,
    (generation, index): (u64, u64),
    work: &Path,
    review: &mut Review<'_>,
    observer: &dyn Observer,
) -> Result<u64, BackupError> {
    let backups = manifest::readable(plan.folder)?.into_iter().filter(|made| made.generation == generation);
    let newest = backups.max_by_key(|made| made.index);
    let archived = archive::last_segment(plan.folder, generation, 0)?.map_or(0, |name| name.to);
    let end = archived.max(newest.as_ref().map_or(0, |made| made.index));
    if end <= index {
        return Ok(0);
    }
    let [replayed, assembled] = SCRATCH.map(|name| work.join(name));
    RocksEngine::open(work, &low_memory_options())?.checkpoint(&replayed)?;
    let (mut latest, mut reached) = (&replayed, replay_rest(plan, generation, &replayed, observer)?);
    if let Some(newest) = newest.filter(|made| made.index > reached.index) {
        match rebuild(plan, &newest, &assembled, observer) {
            Ok(further) => (latest, reached) = (&assembled, further),
            Err(BackupError::Stopped) => return Err(BackupError::Stopped),
            Err(error) => {
                // It may have filled the disk.
                remove(&assembled)?;
                reached.fault = Some(error);
            }
        }
    }
    let unread = (reached.index < end).then(|| {
        let cause =
            reached.fault.map_or_else(|| "the archive has a gap".to_owned(), |fault| fault.to_string());
        format!("entries {} to {end} cannot be read: {cause}", reached.index + 1)
    });
    let histories = Histories {
        restored: DbSnapshot::open(work)?.view(),
        latest: DbSnapshot::open(latest)?.view(),
        unread,
    };
    let erased =
        histories.latest.last_row(keys::TABLE_BY_INDEX)?.map_or(Ok(0), |key| keys::journal_index(&key))?;
    let path = work.join(LIST);
    let io = BackupError::io(&path);
    let mut list =
        BufWriter::new(OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path).map_err(&io)?);
    let withdrawals = review(histories, &mut list)?;
    list.flush().and_then(|()| list.get_ref().sync_all()).map_err(&io)?;
    if !withdrawals.is_empty() {
        ledger::write(&work.join(WITHDRAWALS), &withdrawals)?;
    }
    remove(&replayed)?;
    remove(&assembled).map(|()| erased)
}

/// The last entry that a scratch database has, and the fault that ended its replay.
struct Reached {
    index: u64,
    fault: Option<BackupError>,
}

fn rebuild(
    plan: &Plan<'_>,
    backup: &Manifest,
    into: &Path,
    observer: &dyn Observer,
) -> Result<Reached, BackupError> {
    assemble(plan.folder, backup, plan.identities, into, observer)?;
    replay_rest(plan, backup.generation, into, observer)
}

/// Applies the archive to a database as far as it is readable.
fn replay_rest(
    plan: &Plan<'_>,
    generation: u64,
    database: &Path,
    observer: &dyn Observer,
) -> Result<Reached, BackupError> {
    let engine = RocksEngine::open(database, &low_memory_options())?;
    let mut state = StateStore::open(Arc::new(engine.clone()), no_genesis())?;
    let (from, chain) = (state.position().index, hex::encode(state.position().chain));
    let read =
        archive::read(plan.folder, generation, (from, &chain), plan.identities, observer, |_, entries| {
            let applied = state.position().index;
            let entries =
                entries.into_iter().map(|archived| archived.entry).filter(|entry| entry.index > applied);
            apply(&mut state, &entries.collect::<Vec<_>>()).map(|()| true)
        });
    engine.flush()?;
    match read {
        Err(BackupError::Stopped) => Err(BackupError::Stopped),
        read => Ok(Reached { index: state.position().index, fault: read.err() }),
    }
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
