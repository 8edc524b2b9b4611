//! The last step of a restore: turns a restored database into the nodes of a new cluster, by writing its
//! founding record, its pins (the incarnation that each member must have) and each node's identity.
//!
//! Incarnations are derived from the new cluster's id, its members and the exact data (index and hash chain).
//! Hosts that restore independently therefore compute the same pins if they restored the same data, and
//! reject each other's handshake if they did not.

use super::{
    BackupError,
    target::{remove, rename_durably, sync_folder},
    verify::{low_memory_options, no_genesis},
};
use okno_storage::{
    engine::Engine,
    identity::{FileIdentityMedium, Identity, IdentityExt, IdentityRecord, Member},
    recover::{self, PlannedMember, RecoverPlan},
    rocks::RocksEngine,
    state::{AppliedPosition, StateStore},
};
use sha2::{Digest, Sha256};
use std::{path::Path, sync::Arc};
use uuid::Uuid;

/// The name of the live database directory, the same as `okno init` uses.
pub(crate) const DATABASE: &str = "db";

/// Describes one member of the new cluster, and the cluster whose data it receives.
#[derive(Debug, Clone)]
pub struct NewMember {
    pub cluster: Uuid,
    pub generation: u64,
    /// The id and generation of the cluster that was backed up.
    pub from: (Uuid, u64),
    /// The initial value h₀ of the hash chain, which the new cluster continues.
    pub genesis: [u8; 32],
    pub node_id: u64,
    /// All members, ordered by node id.
    pub members: Vec<Member>,
}

/// Rewrites the database so that it belongs to the new cluster. Returns the identity record of `new`, to be
/// passed to [`install`].
pub fn rewrite(database: &Path, new: &NewMember) -> Result<IdentityRecord, BackupError> {
    let engine = RocksEngine::open(database, &low_memory_options())?;
    let shared: Arc<dyn Engine> = Arc::new(engine.clone());
    let mark = StateStore::open(shared, no_genesis())?.position().clone();
    convert(&engine, &mark, new)
}

/// Like [`rewrite`], for an open database that stands at `mark`. It can be repeated.
pub(crate) fn convert(
    engine: &RocksEngine,
    mark: &AppliedPosition,
    new: &NewMember,
) -> Result<IdentityRecord, BackupError> {
    let members = new
        .members
        .iter()
        .map(|m| PlannedMember {
            node_id: m.node_id,
            incarnation: incarnation(new, mark, m.node_id),
            peer_address: m.peer_address.clone(),
        })
        .collect();
    let plan =
        RecoverPlan { cluster: new.cluster, generation: new.generation, members, node_id: new.node_id };
    let recovered = recover::convert(engine, &plan, &old_identity(new, mark))?;
    engine.flush()?;
    sync_folder(engine.path())?;
    Ok(recovered.identity)
}

/// Builds a placeholder identity for the old cluster, because a backup contains no node's identity.
fn old_identity(new: &NewMember, mark: &AppliedPosition) -> IdentityRecord {
    let (cluster, generation) = new.from;
    IdentityRecord {
        cluster,
        node_id: 0,
        incarnation: Uuid::nil(),
        members: Vec::new(),
        pins: Vec::new(),
        term: mark.term,
        vote: 0,
        synced_term: mark.term,
        synced_index: mark.index,
        live_directory: String::new(),
        sequence: 0,
        later: IdentityExt { generation, genesis: Some(new.genesis), ..IdentityExt::default() },
    }
}

fn incarnation(new: &NewMember, mark: &AppliedPosition, node_id: u64) -> Uuid {
    let mut hash = Sha256::new();
    hash.update(b"okno restored member");
    hash.update(new.cluster.as_bytes());
    hash.update(new.generation.to_be_bytes());
    hash.update(mark.index.to_be_bytes());
    hash.update(mark.chain);
    for member in &new.members {
        hash.update(member.node_id.to_be_bytes());
        hash.update((member.peer_address.len() as u64).to_be_bytes());
        hash.update(&member.peer_address);
    }
    hash.update(node_id.to_be_bytes());
    let digest = hash.finalize();
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&digest[..16]);
    uuid::Builder::from_random_bytes(bytes).into_uuid()
}

/// Moves a rewritten database into a data directory, then writes the identity file. The identity comes last
/// because it is what makes the directory a node.
pub fn install(
    directory: &Path,
    database: &Path,
    node_id: u64,
    first: &IdentityRecord,
) -> Result<(), BackupError> {
    rename_durably(database, &directory.join(DATABASE))?;
    write_identity(directory, node_id, first)
}

/// Writes the identity file of a directory whose database is in place. It appears whole or not at all.
pub(crate) fn write_identity(
    directory: &Path,
    node_id: u64,
    first: &IdentityRecord,
) -> Result<(), BackupError> {
    let incarnation = first.pins.iter().find(|(id, _)| *id == node_id).map(|(_, i)| *i);
    let incarnation = incarnation
        .ok_or_else(|| BackupError::Refused(format!("node {node_id} is not among the members")))?;
    let record = IdentityRecord { node_id, incarnation, live_directory: DATABASE.into(), ..first.clone() };
    let temporary = directory.join("identity.new");
    remove(&temporary)?;
    Identity::create(Box::new(FileIdentityMedium::new(&temporary)?), record)?;
    rename_durably(&temporary, &directory.join("identity"))
}
