//! Writing a share of another store's state into this one, beside apply: how an office's machine keeps its copy.
//!
//! No node does this. Whoever does has apply stand still, and calls `StateStore::reload` before it applies again.

use crate::{
    commit::{CommitId, EntityKey, Record, RequestKey},
    engine::{Batch, Cf},
    error::StorageError,
    keys,
    rows::{self, Head, MarkV1},
    state::{AppliedMark, RememberedRequest},
};

/// The head of every copied entity: nothing that is decided on the copy names the other store's commits.
const COPIED: CommitId = CommitId { term: 0, counter: 1 };

/// An entity's root as it stood at a log index.
pub fn put_root(batch: &mut Batch, entity: &EntityKey, index: u64, root: &Record) {
    batch.put(Cf::Entity, keys::root(entity), rows::root(Head { id: COPIED, index }, root.tag, &root.body));
}

/// A remembered reply.
pub fn put_request(
    batch: &mut Batch,
    key: &RequestKey,
    known: &RememberedRequest,
) -> Result<(), StorageError> {
    batch.put(Cf::Request, keys::request(key), rows::request(&known.hash, known.index, &known.reply)?);
    Ok(())
}

/// Where apply goes on from, and at which feature level.
pub fn put_mark(batch: &mut Batch, mark: &AppliedMark, level: u32) -> Result<(), StorageError> {
    batch.put(
        Cf::Meta,
        keys::MARK.to_vec(),
        rows::mark(&MarkV1(mark.index, mark.term, mark.chain, mark.time_ms))?,
    );
    batch.put(Cf::Meta, keys::NODE_MARK.to_vec(), rows::node_mark(mark.index, &mark.conf_state)?);
    batch.put(Cf::Meta, keys::LEVEL.to_vec(), rows::level(level)?);
    Ok(())
}
