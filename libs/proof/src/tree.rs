//! The Merkle tree of RFC 9162, section 2.1, with SHA-256.

use crate::Hash;
use sha2::{Digest, Sha256};

/// Returns the hash of a leaf with these bytes.
pub fn leaf_hash(bytes: &[u8]) -> Hash {
    Hash(Sha256::new().chain_update([0]).chain_update(bytes).finalize().into())
}

fn node_hash(left: &Hash, right: &Hash) -> Hash {
    Hash(Sha256::new().chain_update([1]).chain_update(left.0).chain_update(right.0).finalize().into())
}

/// A tree with all its nodes.
///
/// It is built from the leaves up, and a last node without a sibling moves up unchanged. This gives the same tree as
/// the RFC's split at the largest power of two.
#[derive(Debug, Clone)]
pub struct Tree {
    /// The leaf hashes come first. The last level has at most one node.
    levels: Vec<Vec<Hash>>,
}

impl Tree {
    pub fn new(leaf_hashes: Vec<Hash>) -> Self {
        let mut levels = vec![leaf_hashes];
        while let Some(level) = levels.last().filter(|level| level.len() > 1) {
            let parent = |pair: &[Hash]| pair.get(1).map_or(pair[0], |right| node_hash(&pair[0], right));
            levels.push(level.chunks(2).map(parent).collect());
        }
        Self { levels }
    }

    pub fn root(&self) -> Hash {
        self.levels.last().and_then(|level| level.first()).copied().unwrap_or_else(|| Hash::of(&[]))
    }

    /// Returns the inclusion proof of the leaf at `position`, or `None` if there is no such leaf.
    pub fn path(&self, position: usize) -> Option<Vec<Hash>> {
        self.levels[0].get(position)?;
        let siblings = self.levels.iter().enumerate();
        Some(siblings.filter_map(|(height, level)| level.get((position >> height) ^ 1).copied()).collect())
    }
}

/// Returns true if `path` proves that `leaf` is at `position` in the tree of `size` leaves with this root
/// (section 2.1.3.2).
pub fn includes(root: &Hash, size: u64, position: u64, leaf: &Hash, path: &[Hash]) -> bool {
    if position >= size {
        return false;
    }
    let (mut at, mut last, mut hash) = (position, size - 1, *leaf);
    for sibling in path {
        if last == 0 {
            return false;
        }
        if at & 1 == 1 || at == last {
            hash = node_hash(sibling, &hash);
            while at & 1 == 0 && at != 0 {
                (at, last) = (at >> 1, last >> 1);
            }
        } else {
            hash = node_hash(&hash, sibling);
        }
        (at, last) = (at >> 1, last >> 1);
    }
    last == 0 && hash == *root
}
