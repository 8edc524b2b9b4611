//! The two promotions that do not involve the primary: a rehearsal in a spare directory, and the promotion of one member
//! after the target was lost.

use super::{
    local::{Local, Seat},
    refuse,
    replica::{self, Replica},
    site::Cut,
    witness::Witness,
};
use crate::{
    backup::{
        BackupError, Observer, Phase,
        crypt::Identities,
        generation, manifest,
        target::{Folder, Target},
        verify::low_memory_options,
    },
    volume,
};
use okno_storage::{identity::Member, recover::recovered_generation};
use std::{
    path::Path,
    time::{Duration, Instant},
};
use uuid::Uuid;

/// A data directory that has become a cluster of one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewCluster {
    pub seat: Seat,
    pub generation: u64,
    /// The last entry of the old cluster that it has, and that entry's time.
    pub index: u64,
    pub time_ms: i64,
    /// The number of records that the node erases again before it serves.
    pub erasures: usize,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rehearsed {
    pub cluster: NewCluster,
    pub backup: String,
    pub replayed: u64,
    /// The time for the work that a real standby has done in advance, and (`promoting`) for the rest.
    pub seeding: Duration,
    pub promoting: Duration,
}

fn finish(
    mut local: Local,
    replica: &Replica,
    target: Option<&Target>,
    generation: u64,
) -> Result<NewCluster, BackupError> {
    let (index, time_ms) = (replica.position().index, replica.position().time_ms);
    let erasures = replica.follow_ledger(&local, target)?.counts()?.values().sum();
    replica.decide(&mut local, Cut::Alone(index), generation)?;
    replica.become_node(&local, target.is_some())?;
    Ok(NewCluster { seat: local.record.seat, generation, index, time_ms, erasures })
}

/// Builds a standby's database in the empty directory `into` and promotes it. It only reads the target, and copies no
/// scans.
pub fn rehearse(
    folder: &Folder,
    identities: &Identities,
    into: &Path,
    member: Member,
    observer: &dyn Observer,
) -> Result<Rehearsed, BackupError> {
    if let Some(name) = volume::contents(into).map_err(BackupError::io(into))?.first() {
        return refuse(format!(
            "{} is not empty (it holds {name:?}): a rehearsal needs a spare directory",
            into.display()
        ));
    }
    let Some(manifest) = manifest::readable(folder)?.pop() else {
        return refuse(format!("cluster {} has no backup on the target yet", folder.cluster));
    };
    let (began, target, node) = (Instant::now(), Target::of(folder), member.node_id);
    let seat = Seat {
        of: folder.cluster,
        cluster: Uuid::new_v4(),
        node,
        members: [(node, member.peer_address)].into(),
    };
    let mut local = Local::open(into, seat)?;
    replica::seed(&mut local, folder, &manifest, identities, observer)?;
    let mut replica =
        Replica::open(&local, &low_memory_options())?.ok_or_else(|| BackupError::missing(into))?;
    let catch_up = |replica: &mut Replica| {
        let end = replica.archive_end(folder)?;
        replica.replay(folder, end, identities, |at| observer.progress(Phase::Replay, at.index, end))
    };
    catch_up(&mut replica)?;
    replica.follow_ledger(&local, Some(&target))?;
    let seeded = Instant::now();
    catch_up(&mut replica)?;
    let generation = generation::next(folder, manifest.generation)?.generation;
    let cluster = finish(local, &replica, Some(&target), generation)?;
    Ok(Rehearsed {
        replayed: cluster.index - manifest.index,
        cluster,
        backup: manifest.id,
        seeding: seeded - began,
        promoting: seeded.elapsed(),
    })
}

/// Turns the data directory of a stopped member into a cluster of one node, without the target. `confirm` gets the
/// index and the time of the member's data, and can still cancel.
pub fn promote_alone<E: From<BackupError>>(
    data: &Path,
    confirm: impl FnOnce(&Seat, u64, i64) -> Result<(), E>,
) -> Result<NewCluster, E> {
    let local = Local::reopen(data)?;
    let refused = |text: &str| BackupError::Refused(format!("{} {text}", data.display()));
    if local.record.decided.is_some() {
        return Err(refused("is being promoted already: start the service, and it finishes that").into());
    }
    let replica =
        Replica::open(&local, &low_memory_options())?.ok_or_else(|| refused("has no database yet"))?;
    confirm(&local.record.seat, replica.position().index, replica.position().time_ms)?;
    // The primary may still serve on this member's last grant.
    let mut witness = Witness::open(data)?;
    witness.fence()?;
    std::thread::sleep(witness.promises.lease / 10 * 11);
    let generation = recovered_generation(replica.generation(), local.record.seat.node);
    Ok(finish(local, &replica, None, generation)?)
}
