//! The snapshot manifest: a durable record that describes a snapshot and lists its files. It is sent before
//! them.

use crate::{
    codec::{self, corrupt, kind},
    error::StorageError,
    identity::IdentityRecord,
    members::Members,
};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_bytes::Bytes as Raw;
use sha2::{Digest, Sha256};
use uuid::Uuid;

const VERSION: u16 = 1;
const WHAT: &str = "snapshot manifest";
/// The maximum number of files in a snapshot. Its manifest then takes 13 MB, which one message between members can carry.
pub const FILES_MAX: usize = 262_144;
/// The maximum length of a file name in bytes. RocksDB's names are shorter than 30.
pub const FILE_NAME_BYTES_MAX: usize = 64;

/// The cluster and node from which a snapshot comes. These values are only in `identity`, not in the
/// database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SnapshotOrigin {
    pub cluster: Uuid,
    pub generation: u64,
    /// The hash chain's initial value. In a restored or recovered cluster it comes from the original cluster.
    pub genesis: [u8; 32],
    pub node_id: u64,
}

impl SnapshotOrigin {
    pub fn new(record: &IdentityRecord) -> Self {
        Self {
            cluster: record.cluster,
            generation: record.later.generation,
            genesis: record.genesis_chain(),
            node_id: record.node_id,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ManifestFile {
    /// The file name, without a directory.
    pub name: String,
    pub bytes: u64,
    pub sha256: [u8; 32],
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Manifest {
    pub cluster: Uuid,
    pub generation: u64,
    /// The hash chain's initial value h₀.
    pub genesis: [u8; 32],
    /// The node id of the member that took the snapshot.
    pub taken_by: u64,
    /// The snapshot index S. Exactly the entries up to and including it are applied.
    pub index: u64,
    pub term: u64,
    /// The hash chain's value at `index`.
    pub chain: [u8; 32],
    pub time_ms: i64,
    pub conf_state: Bytes,
    pub members: Members,
    /// The replicated feature level at `index`.
    pub level: u32,
    pub files: Vec<ManifestFile>,
}

impl Manifest {
    pub fn total_bytes(&self) -> u64 {
        self.files.iter().map(|f| f.bytes).sum()
    }

    /// Returns an id unique to this snapshot: the SHA-256 of the encoded manifest.
    pub fn id(&self) -> Result<[u8; 32], StorageError> {
        Ok(Sha256::digest(self.encode()?).into())
    }

    pub fn encode(&self) -> Result<Vec<u8>, StorageError> {
        let members = self.members.encode()?;
        let v1 = ManifestV1 {
            cluster: self.cluster.into_bytes(),
            generation: self.generation,
            genesis: self.genesis,
            taken_by: self.taken_by,
            index: self.index,
            term: self.term,
            chain: self.chain,
            time_ms: self.time_ms,
            conf_state: Raw::new(&self.conf_state),
            members: Raw::new(&members),
            level: self.level,
            files: self.files.iter().map(|f| FileV1(&f.name, f.bytes, f.sha256)).collect(),
        };
        // It may exceed the size limit of other records.
        let payload = bincode::Options::serialize(bincode::DefaultOptions::new(), &v1)
            .map_err(|why| StorageError::TooLarge(why.to_string()))?;
        Ok(codec::frame(crate::commit::RecordTag { kind: kind::MANIFEST, version: VERSION }, &payload))
    }

    /// Decodes an untrusted manifest. It rejects too many files, duplicate or unsorted names, and names that
    /// could escape their directory.
    pub fn decode(bytes: &[u8]) -> Result<Self, StorageError> {
        let (_version, payload) = codec::unframe_own(WHAT, bytes, kind::MANIFEST, VERSION)?;
        let v1: ManifestV1<'_> = codec::decode(WHAT, payload)?;
        if v1.files.len() > FILES_MAX {
            return Err(corrupt(WHAT, format!("{} files", v1.files.len())));
        }
        if !v1.files.windows(2).all(|w| w[0].0 < w[1].0) {
            return Err(corrupt(WHAT, "file names do not ascend"));
        }
        if let Some(FileV1(name, ..)) = v1.files.iter().find(|f| !is_safe_name(f.0)) {
            return Err(corrupt(WHAT, format!("file name {name:?}")));
        }
        Ok(Self {
            cluster: Uuid::from_bytes(v1.cluster),
            generation: v1.generation,
            genesis: v1.genesis,
            taken_by: v1.taken_by,
            index: v1.index,
            term: v1.term,
            chain: v1.chain,
            time_ms: v1.time_ms,
            conf_state: Bytes::copy_from_slice(v1.conf_state),
            members: Members::decode(v1.members)?,
            level: v1.level,
            files: v1
                .files
                .iter()
                .map(|FileV1(name, bytes, sha256)| ManifestFile {
                    name: (*name).to_owned(),
                    bytes: *bytes,
                    sha256: *sha256,
                })
                .collect(),
        })
    }
}

/// Returns true if a file name is safe. It may contain only letters, digits, dots, dashes and underscores,
/// and must not start with a dot or with the underscore that marks our own files.
fn is_safe_name(name: &str) -> bool {
    !name.is_empty()
        && name.len() <= FILE_NAME_BYTES_MAX
        && !name.starts_with(['.', '_'])
        && name.bytes().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'-' | b'_'))
}

/// The frozen format of a manifest's file entry: name, size and SHA-256.
#[derive(Serialize, Deserialize)]
struct FileV1<'a>(&'a str, u64, [u8; 32]);

/// The frozen version 1 format of [`Manifest`].
#[derive(Serialize, Deserialize)]
struct ManifestV1<'a> {
    cluster: [u8; 16],
    generation: u64,
    genesis: [u8; 32],
    taken_by: u64,
    index: u64,
    term: u64,
    chain: [u8; 32],
    time_ms: i64,
    #[serde(borrow)]
    conf_state: &'a Raw,
    #[serde(borrow)]
    members: &'a Raw,
    level: u32,
    #[serde(borrow)]
    files: Vec<FileV1<'a>>,
}
