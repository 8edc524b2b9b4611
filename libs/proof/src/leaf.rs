//! The fields of a journal row that a checkpoint covers. Erasure changes none of them, so the tree of an old
//! checkpoint can always be rebuilt.

use crate::{Hash, Time, tree};
use serde::{Deserialize, Serialize};

/// One journal row.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Leaf {
    /// The row's index in the log.
    pub index: u64,
    /// The index of the entity's previous row, or 0 for its first. It is `None` if the row belongs to no history,
    /// because its commit changed nothing or was not applied.
    pub previous: Option<u64>,
    /// When the action happened. For an office that worked offline it is earlier than `recorded`.
    pub time: Time,
    /// The replicated time at which the cluster recorded the action.
    pub recorded: Time,
    /// The entity's key, such as `case/<id>`, or empty if the row is not a commit.
    pub entity: String,
    /// The author, as `<kind>/<id>`.
    pub principal: String,
    pub workstation: String,
    /// The hash of the events as they were first stored.
    pub events_sha256: Hash,
    /// The journal's hash chain after this row.
    pub chain: Hash,
}

impl Leaf {
    /// Encodes the fields in their order. Numbers have 8 bytes, big-endian; a text follows its length; and a missing
    /// `previous` has all bits set.
    pub fn bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(256);
        bytes.extend(self.index.to_be_bytes());
        bytes.extend(self.previous.unwrap_or(u64::MAX).to_be_bytes());
        bytes.extend(self.time.0.to_be_bytes());
        bytes.extend(self.recorded.0.to_be_bytes());
        for text in [&self.entity, &self.principal, &self.workstation] {
            bytes.extend((text.len() as u64).to_be_bytes());
            bytes.extend(text.as_bytes());
        }
        bytes.extend(self.events_sha256.0);
        bytes.extend(self.chain.0);
        bytes
    }

    pub fn hash(&self) -> Hash {
        tree::leaf_hash(&self.bytes())
    }
}
