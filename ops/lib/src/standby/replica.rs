//! The database of a standby's member. A verified backup seeds it, and the archive's entries are applied to it with the
//! normal apply code. Making it a node's database takes one write, whatever its size.

use super::{
    local::{Lineage, Local, Promoted},
    refuse,
    site::Cut,
};
use crate::backup::{
    BackupError, NoObserver, Observer, archive,
    crypt::Identities,
    ledger::{Erased, Ledger, Origin, PENDING, Pending},
    lineage,
    manifest::Manifest,
    medium::Medium,
    member::{self, NewMember},
    route,
    target::{Folder, Target, remove, rename_durably, sync_folder},
    verify::{assemble, check_against_manifest, no_genesis},
};
use okno_storage::{
    commit::EntityKey,
    identity::Member,
    rocks::{RocksEngine, RocksOptions},
    state::{AppliedPosition, StateReader, StateStore},
};
use std::sync::Arc;
use uuid::Uuid;

/// The name of the part that an erased record keeps. The node checks that it matches the domain's.
pub const TOMBSTONE_PART: &str = "erased:0001";
const SEEDING: &str = "seeding";
const SEEDED: &str = "seeded";

pub(super) struct Replica {
    engine: RocksEngine,
    state: StateStore,
    of: Uuid,
    lineage: Lineage,
    /// The first index of the last segment that was read, from which the archive is listed.
    segment: u64,
}

/// Reads and verifies a backup. It becomes the replica when that is next opened.
pub(super) fn seed(
    local: &mut Local,
    folder: &Folder,
    manifest: &Manifest,
    identities: &Identities,
    observer: &dyn Observer,
) -> Result<(), BackupError> {
    let work = local.path.join(SEEDING);
    remove(&work)?;
    assemble(folder, manifest, identities, &work, observer)?;
    check_against_manifest(&work, manifest, observer)?;
    let mut genesis = [0; 32];
    hex::decode_to_slice(&manifest.genesis, &mut genesis)
        .map_err(|_| BackupError::damaged(&manifest.id, "has no beginning of the hash chain"))?;
    if folder.is_rehearsal()? {
        lineage::mark_rehearsal(&Medium::Directory, &local.path)?;
    }
    local.record.lineage = Some(Lineage { generation: manifest.generation, genesis });
    local.save()?;
    sync_folder(&work)?;
    rename_durably(&work, &local.path.join(SEEDED))
}

/// Returns the error for an archive whose entries after `reached` are missing.
pub(super) fn gap(reached: u64, end: u64) -> BackupError {
    let detail = format!(
        "entry {} is missing, but there are entries up to {end}; the standby goes on by itself after a new backup \
         (`oknoctl backup now`)",
        reached + 1
    );
    BackupError::damaged("a gap in the archive", detail)
}

impl Replica {
    /// Opens the replica. Returns `None` if no backup has been read yet.
    pub fn open(local: &Local, options: &RocksOptions) -> Result<Option<Self>, BackupError> {
        let (database, seeded) = (local.path.join(member::DATABASE), local.path.join(SEEDED));
        if seeded.exists() {
            // The list of erasures describes the former database, which may have had more of them.
            remove(&local.path.join(PENDING))?;
            remove(&database)?;
            rename_durably(&seeded, &database)?;
        }
        remove(&local.path.join(SEEDING))?;
        let Some(lineage) = local.record.lineage.filter(|_| database.exists()) else { return Ok(None) };
        let engine = RocksEngine::open(database, options)?;
        let state = StateStore::open(Arc::new(engine.clone()), no_genesis())?;
        Ok(Some(Self { engine, state, of: local.record.seat.of, lineage, segment: 0 }))
    }

    pub fn position(&self) -> &AppliedPosition {
        self.state.position()
    }

    pub fn reader(&self) -> StateReader {
        self.state.reader()
    }

    pub fn generation(&self) -> u64 {
        self.lineage.generation
    }

    /// Returns true if the replica has reached `index`, and cannot show that its hash chain there is `chain`.
    pub fn differs(&self, index: u64, chain: &str) -> Result<bool, BackupError> {
        if !(1..=self.position().index).contains(&index) {
            return Ok(false);
        }
        let rows = self.reader().view().journal(index - 1, 1)?;
        Ok(rows.first().is_none_or(|row| hex::encode(row.chain) != chain))
    }

    /// Returns the archive's last index, or 0. Fails if the archive ends here with another hash chain.
    pub fn archive_end(&mut self, folder: &Folder) -> Result<u64, BackupError> {
        let Some(last) = archive::last_segment(folder, self.lineage.generation, self.segment)? else {
            return Ok(0);
        };
        if last.to <= self.position().index {
            self.segment = last.from;
        }
        if last.to == self.position().index && !hex::encode(self.position().chain).starts_with(&last.chain) {
            return Err(diverged(last.to));
        }
        Ok(last.to)
    }

    /// Verifies the archive after the replica's position without applying it. Returns the last index that can be
    /// reached, and the damage that ends the archive there, if any.
    pub fn reach(
        &self,
        folder: &Folder,
        identities: &Identities,
    ) -> Result<(u64, Option<BackupError>), BackupError> {
        let (mut reach, chain) = (self.position().index, hex::encode(self.position().chain));
        let (generation, after) = (self.lineage.generation, (reach, chain.as_str()));
        let read = archive::read_from(
            folder,
            (generation, self.segment),
            after,
            identities,
            &NoObserver,
            |header, _| {
                reach = header.to;
                Ok(true)
            },
        );
        match read {
            Ok(_) => Ok((reach, None)),
            Err(damage @ BackupError::Damaged { .. }) => Ok((reach, Some(damage))),
            Err(error) => Err(error),
        }
    }

    /// Applies the archive up to entry `end`, and fails if it cannot get there. `progress` gets each new position.
    pub fn replay(
        &mut self,
        folder: &Folder,
        end: u64,
        identities: &Identities,
        mut progress: impl FnMut(&AppliedPosition),
    ) -> Result<(), BackupError> {
        if self.position().index >= end {
            return Ok(());
        }
        let (index, chain) = (self.position().index, hex::encode(self.position().chain));
        let from = (self.lineage.generation, self.segment);
        archive::read_from(folder, from, (index, &chain), identities, &NoObserver, |header, entries| {
            let wanted = self.state.position().index + 1..=end;
            let entries: Vec<_> = entries
                .into_iter()
                .map(|one| one.entry)
                .filter(|entry| wanted.contains(&entry.index))
                .collect();
            route::apply(&mut self.state, &entries)?;
            let position = self.state.position();
            if position.index == header.to && hex::encode(position.chain) != header.chain {
                return Err(diverged(header.to));
            }
            self.segment = header.from;
            progress(position);
            Ok(position.index < end)
        })?;
        if self.position().index < end { Err(gap(self.position().index, end)) } else { Ok(()) }
    }

    /// Updates the list of the erasures that the replica lacks, which the node repeats before it serves. Without a
    /// target, the list only shrinks.
    pub fn follow_ledger(&self, local: &Local, target: Option<&Target>) -> Result<Pending, BackupError> {
        let origin = Origin { cluster: self.of, index: self.position().index, has_ledger: true };
        let pending = Pending::create(&local.path, origin)?;
        if let Some(target) = target {
            pending.add(&Ledger::on(target, &self.lineage.genesis))?;
        }
        pending.settle(|Erased { entity, .. }| {
            let Ok(key) = EntityKey::parse(entity) else { return Ok(false) };
            Ok(self.state.reader().view().part(&key, TOMBSTONE_PART.as_bytes())?.is_some())
        })?;
        Ok(pending)
    }

    /// Records the cut and the new generation, after everything up to the cut is on the disk.
    pub fn decide(&self, local: &mut Local, cut: Cut, generation: u64) -> Result<(), BackupError> {
        self.engine.flush()?;
        local.record.decided = Some((cut, generation));
        local.save()
    }

    /// Makes the directory a node, as its record has decided. After a crash it can be called again. A rehearsal's node
    /// does not count as promoted, so it never tells anybody that it replaces the primary.
    pub fn become_node(&self, local: &Local, rehearsal: bool) -> Result<(), BackupError> {
        let (seat, decided) = (&local.record.seat, local.record.decided);
        let Some((cut, generation)) = decided.filter(|(cut, _)| cut.index() == Some(self.position().index))
        else {
            return refuse(format!("{} does not hold the data of the promotion", local.path.display()));
        };
        let members =
            seat.members.iter().filter(|(id, _)| !matches!(cut, Cut::Alone(_)) || **id == seat.node);
        let new = NewMember {
            cluster: seat.cluster,
            generation,
            from: (seat.of, self.lineage.generation),
            genesis: self.lineage.genesis,
            node_id: seat.node,
            members: members
                .map(|(id, address)| Member { node_id: *id, peer_address: address.clone() })
                .collect(),
        };
        let identity = member::convert(&self.engine, self.position(), &new)?;
        lineage::Lineage {
            cluster: seat.cluster,
            replaces: seat.of,
            replaces_generation: self.generation(),
            after: self.position().index,
        }
        .save(&local.path)?;
        if rehearsal {
            lineage::mark_rehearsal(&Medium::Directory, &local.path)?;
        } else {
            Promoted { seat: seat.clone(), cut }.save(&local.path)?;
        }
        member::write_identity(&local.path, seat.node, &identity)
    }
}

fn diverged(index: u64) -> BackupError {
    let detail =
        format!("its hash chain at entry {index} is not the archive's; it is replaced after the next backup");
    BackupError::damaged("the standby's database", detail)
}
