//! A checkpoint: the root of the tree over a range of journal rows. Each one names the one before it, and the ranges
//! follow each other without gaps.

use crate::{Document, Hash, Leaf, Signed, Time, tree};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Checkpoint {
    /// The position in the sequence of checkpoints, from 1.
    pub number: u64,
    /// The hash of the previous checkpoint's text, or `None` for the first.
    pub previous: Option<Hash>,
    /// The id and generation of the signing cluster. A restore or recovery changes both.
    pub cluster: String,
    pub generation: u64,
    /// The signing node's clock.
    pub signed_at: Time,
    /// The indexes of the first and last row. The tree has a leaf for every row between them.
    pub first: u64,
    pub last: u64,
    pub root: Hash,
    /// The rows after which a restore or recovery continued the journal. This states that whatever followed such a
    /// row in the old cluster was given up.
    pub restored_after: Vec<u64>,
    /// The newest committed record of each node's security log.
    pub security_logs: Vec<LogHead>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LogHead {
    pub node: u64,
    pub sequence: u64,
    pub sha256: String,
}

impl Document for Checkpoint {
    const FORMAT: &'static str = "okno-checkpoint-1";

    fn signed_at(&self) -> Time {
        self.signed_at
    }
}

impl Checkpoint {
    pub fn covers(&self, index: u64) -> bool {
        (self.first..=self.last).contains(&index)
    }

    /// Returns true if `path` proves that the tree has this row.
    pub fn includes(&self, leaf: &Leaf, path: &[Hash]) -> bool {
        self.covers(leaf.index) && {
            let size = (self.last - self.first).saturating_add(1);
            tree::includes(&self.root, size, leaf.index - self.first, &leaf.hash(), path)
        }
    }

    /// Returns true if this checkpoint directly follows `before`, whose text is in `signed`.
    pub fn follows(&self, before: &Self, signed: &Signed) -> bool {
        self.previous == Some(signed.hash())
            && before.number.checked_add(1) == Some(self.number)
            && before.last.checked_add(1) == Some(self.first)
    }
}
