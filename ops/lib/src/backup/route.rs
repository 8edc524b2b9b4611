//! The way to a moment: a backup, and the archives that are replayed after it.
//!
//! A restored cluster archives its log from the entry at which it parts from its predecessor, and continues the same hash
//! chain. So a route may begin at a predecessor's backup, and cross into the archives of the clusters that followed.

use super::{
    BackupError, Observer,
    archive::{self, Archived},
    crypt::Identities,
    inventory::Archive,
    lineage::{self, Lineage},
    manifest::{self, Manifest},
    restore::Until,
    target::{Folder, Target},
    verify::{low_memory_options, no_genesis},
};
use okno_storage::{
    log::{EntryKind, LogEntry},
    rocks::RocksEngine,
    state::StateStore,
};
use std::{path::Path, sync::Arc};

/// The number of entries applied per batch.
const BATCH_ENTRIES: usize = 512;

/// One cluster's part of a route.
#[derive(Debug, Clone)]
pub struct Stretch {
    pub folder: Folder,
    pub generation: u64,
    /// The last entry that the next cluster shares, or `u64::MAX` for the last one.
    through: u64,
}

#[derive(Debug, Clone)]
pub struct Route {
    pub backup: Manifest,
    /// The clusters in their order. The first has the backup.
    stretches: Vec<Stretch>,
}

/// What a route is replayed into.
pub(super) trait Sink {
    /// Returns the last entry's index, and the hash chain after it. The chain is empty if it is not known.
    fn reached(&self) -> (u64, String);
    /// Takes the next entries. If they end a segment, `chain` is what the cluster had after them.
    fn take(&mut self, entries: Vec<Archived>, chain: Option<&str>) -> Result<(), BackupError>;
}

/// Why a replay has ended.
pub(super) enum Ended {
    /// At the moment asked for.
    Limit,
    /// At the end of the archive, or at a gap in it.
    Archive,
    /// At a segment that cannot be read.
    Damage(BackupError),
}

impl Route {
    /// Returns the route from one of a folder's own backups.
    pub fn from_backup(folder: &Folder, backup: Manifest) -> Self {
        let stretch = Stretch { folder: folder.clone(), generation: backup.generation, through: u64::MAX };
        Self { backup, stretches: vec![stretch] }
    }

    /// Returns the route from the `named` backup, or else from the newest one that is not later than `until`. It looks among
    /// the predecessors' backups if the folder has none that fits.
    pub fn choose(folder: &Folder, named: Option<&str>, until: Until) -> Result<Self, BackupError> {
        match (Self::find(folder, |own, parting| fitting_backup(own, named, until, parting))?, named) {
            (Some(route), _) => Ok(route),
            (None, Some(id)) => Manifest::load(folder, id).map(|backup| Self::from_backup(folder, backup)),
            (None, None) => {
                Err(BackupError::Refused("there is no backup, or none before the moment asked for".into()))
            }
        }
    }

    /// Returns the route from the newest readable backup before the entry `index`. It passes over all that it cannot read.
    pub(super) fn older(folder: &Folder, index: u64) -> Result<Option<Self>, BackupError> {
        let newest = |own: &Folder, parting: Option<Lineage>| {
            let is_shared = |one: &Manifest| {
                parting.is_none_or(|at| one.index <= at.after && one.generation == at.replaces_generation)
            };
            Ok(manifest::readable(own)?.into_iter().rfind(|one| one.index < index && is_shared(one)))
        };
        match Self::find(folder, newest) {
            Err(BackupError::Damaged { .. }) => Ok(None),
            found => found,
        }
    }

    /// Goes back through the lineage until `pick` finds a backup. For a predecessor, it is told where the route leaves that.
    fn find(
        folder: &Folder,
        pick: impl Fn(&Folder, Option<Lineage>) -> Result<Option<Manifest>, BackupError>,
    ) -> Result<Option<Self>, BackupError> {
        let (mut own, mut later) = (folder.clone(), Vec::<Stretch>::new());
        let mut parting: Option<Lineage> = None;
        loop {
            let through = parting.map_or(u64::MAX, |parting| parting.after);
            if let Some(backup) = pick(&own, parting)? {
                let first = Stretch { folder: own, generation: backup.generation, through };
                return Ok(Some(Self { backup, stretches: [first].into_iter().chain(later).collect() }));
            }
            let is_new = |record: &Lineage| later.iter().all(|one| one.folder.cluster != record.replaces);
            let Some(record) = own.record::<Lineage>()?.filter(is_new) else { return Ok(None) };
            let generation =
                parting.map_or_else(|| lineage::generation_of(&own), |one| Ok(one.replaces_generation))?;
            let predecessor = Target::of(&own).folder(record.replaces);
            later.insert(0, Stretch { folder: own, generation, through });
            // A cluster may part from its predecessor before that one's own beginning.
            (own, parting) = (predecessor, Some(Lineage { after: record.after.min(through), ..record }));
        }
    }

    /// Returns the folder that has the backup.
    pub fn source(&self) -> &Folder {
        &self.stretches[0].folder
    }

    /// Returns the cluster that wrote an entry.
    pub fn stretch_of(&self, index: u64) -> &Stretch {
        let own = self.stretches.iter().find(|stretch| index <= stretch.through);
        own.expect("the last stretch has no end")
    }

    /// Returns the last index that is known to have been archived, even if its segment is gone.
    pub(super) fn end(&self) -> Result<u64, BackupError> {
        let last = self.stretch_of(u64::MAX);
        let shared =
            self.stretches.iter().map(|stretch| stretch.through).rfind(|through| *through < u64::MAX);
        Ok(Archive::end_of(&last.folder, last.generation)?.max(shared.unwrap_or(0)))
    }

    /// Passes the archived entries after the sink's position to it, up to `until`.
    pub(super) fn replay(
        &self,
        sink: &mut impl Sink,
        until: Until,
        identities: &Identities,
        observer: &dyn Observer,
    ) -> Result<Ended, BackupError> {
        let is_wanted = |archived: &Archived| match until {
            Until::Backup => false,
            Until::End => true,
            Until::Index(index) => archived.entry.index <= index,
            Until::Time(ms) => archived.time_ms <= ms,
        };
        for Stretch { folder, generation, through } in &self.stretches {
            let (index, chain) = sink.reached();
            if until == Until::Backup || until == Until::Index(index) {
                return Ok(Ended::Limit);
            }
            if index >= *through {
                continue;
            }
            let (mut is_at_limit, mut is_taking) = (false, false);
            let take = |header: archive::SegmentHeader, mut entries: Vec<Archived>| {
                // The first segment may begin before the backup, and the last may go on in a history that was dropped.
                let (reached, _) = sink.reached();
                entries.retain(|one| (reached + 1..=*through).contains(&one.entry.index));
                let wanted = entries.iter().take_while(|one| is_wanted(one)).count();
                is_at_limit = wanted < entries.len();
                entries.truncate(wanted);
                let is_whole = entries.last().is_some_and(|last| last.entry.index == header.to);
                is_taking = true;
                sink.take(entries, is_whole.then_some(header.chain.as_str()))?;
                is_taking = false;
                // The next segment may be damaged, or need another key.
                is_at_limit |= until == Until::Index(sink.reached().0);
                Ok(!is_at_limit && header.to < *through)
            };
            match archive::read(folder, *generation, (index, &chain), identities, observer, take) {
                Err(damage @ BackupError::Damaged { .. }) if !is_taking => return Ok(Ended::Damage(damage)),
                read => read?,
            };
            if is_at_limit {
                return Ok(Ended::Limit);
            }
            if sink.reached().0 < *through {
                break;
            }
        }
        Ok(Ended::Archive)
    }

    /// Replays the whole archive into a closed database. Returns the index that it reaches, and the fault that stopped it.
    pub(super) fn replay_to_end(
        &self,
        database: &Path,
        identities: &Identities,
        observer: &dyn Observer,
    ) -> Result<(u64, Option<BackupError>), BackupError> {
        let engine = RocksEngine::open(database, &low_memory_options())?;
        let mut state = StateStore::open(Arc::new(engine.clone()), no_genesis())?;
        let fault = match self.replay(&mut state, Until::End, identities, observer) {
            Err(BackupError::Stopped) => return Err(BackupError::Stopped),
            Ok(Ended::Damage(fault)) | Err(fault) => Some(fault),
            Ok(Ended::Limit | Ended::Archive) => None,
        };
        engine.flush()?;
        Ok((state.position().index, fault))
    }
}

/// Returns a folder's backup for a route. For a predecessor, `parting` says where the route leaves it. An unreadable newer
/// backup is an error, so that it is never silently skipped.
fn fitting_backup(
    folder: &Folder,
    named: Option<&str>,
    until: Until,
    parting: Option<Lineage>,
) -> Result<Option<Manifest>, BackupError> {
    let through = parting.map_or(u64::MAX, |parting| parting.after);
    if let Some(id) = named {
        if !folder.backup_ids()?.iter().any(|own| own == id) {
            return Ok(None);
        }
        let backup = Manifest::load(folder, id)?;
        if backup.index > through {
            return Err(BackupError::Refused(format!(
                "backup {id} is later than entry {through}, after which the next cluster has another history"
            )));
        }
        return Ok(Some(backup));
    }
    let last = if let Until::Index(index) = until { index.min(through) } else { through };
    for (id, backup) in
        manifest::list(folder)?.into_iter().rev().filter(|(id, _)| Manifest::order(id).0 <= last)
    {
        let backup = backup.map_err(|error| {
            BackupError::damaged(
                format!("backup {id}"),
                format!("{error}; name an older one with --backup to do without it"),
            )
        })?;
        let is_late = matches!(until, Until::Time(ms) if backup.time_ms > ms);
        if !is_late && parting.is_none_or(|parting| parting.replaces_generation == backup.generation) {
            return Ok(Some(backup));
        }
    }
    Ok(None)
}

impl Sink for StateStore {
    fn reached(&self) -> (u64, String) {
        (self.position().index, hex::encode(self.position().chain))
    }

    fn take(&mut self, entries: Vec<Archived>, chain: Option<&str>) -> Result<(), BackupError> {
        apply(self, &Vec::from_iter(entries.into_iter().map(|archived| archived.entry)))?;
        let (index, own) = self.reached();
        if chain.is_some_and(|chain| chain != own) {
            return Err(BackupError::damaged(
                format!("archive segment up to entry {index}"),
                "applying it gives another hash chain than the cluster had",
            ));
        }
        Ok(())
    }
}

pub(crate) fn apply(state: &mut StateStore, entries: &[LogEntry]) -> Result<(), BackupError> {
    let mut rest = entries;
    while !rest.is_empty() {
        let slice = &rest[..rest.len().min(BATCH_ENTRIES)];
        let last = slice.last().map_or(0, |entry| entry.index);
        let applied = state.apply(slice, last)?;
        let done = usize::try_from(applied.last + 1 - applied.first).unwrap_or(usize::MAX);
        if done == 1 && slice[0].kind == EntryKind::Configuration {
            // Ignore the old cluster's membership changes. The new cluster's members are written at the end.
            let conf_state = state.position().conf_state.clone();
            state.set_conf_state(conf_state)?;
        }
        rest = rest.get(done..).unwrap_or_default();
    }
    Ok(())
}
