//! Writes part of another store's state directly into this one, bypassing apply. An office server uses this
//! to maintain its replica; cluster nodes never do.
//!
//! The caller must pause apply, and call `StateStore::reload` before applying again.

use crate::{
    commit::{CommitId, EntityKey, Record, RequestKey},
    engine::{Batch, Cf, Read},
    error::StorageError,
    keys,
    rows::{self, Head, MarkV1},
    state::{AppliedPosition, RememberedRequest},
};
use std::ops::ControlFlow;

/// The placeholder head of every replicated entity. Commits decided on the replica never refer to the source
/// store's commit ids.
const REPLICA_HEAD: CommitId = CommitId { term: 0, counter: 1 };

/// Writes an entity's root as of the log index `index`.
pub fn put_root(batch: &mut Batch, entity: &EntityKey, index: u64, root: &Record) {
    batch.put(
        Cf::Entity,
        keys::root(entity),
        rows::root(Head { id: REPLICA_HEAD, index }, root.tag, &root.body),
    );
}

/// Writes a request's stored reply.
pub fn put_request(
    batch: &mut Batch,
    key: &RequestKey,
    known: &RememberedRequest,
) -> Result<(), StorageError> {
    batch.put(Cf::Request, keys::request(key), rows::request(&known.hash, known.index, &known.reply)?);
    Ok(())
}

/// Replaces every stored reply for which `replace` returns another.
pub fn replace_replies(
    read: &dyn Read,
    batch: &mut Batch,
    replace: impl Fn(&Record) -> Option<Record>,
) -> Result<(), StorageError> {
    let mut result = Ok(());
    read.scan(Cf::Request, &[], keys::END, &mut |key, row| {
        result = rows::parse_request(&keys::owned(row)).and_then(|known| {
            if let Some(reply) = replace(&known.reply) {
                batch.put(Cf::Request, key.to_vec(), rows::request(&known.hash, known.index, &reply)?);
            }
            Ok(())
        });
        if result.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    result
}

/// Writes the position from which apply continues, and the feature level.
pub fn put_position(batch: &mut Batch, mark: &AppliedPosition, level: u32) -> Result<(), StorageError> {
    batch.put(
        Cf::Meta,
        keys::MARK.to_vec(),
        rows::mark(&MarkV1(mark.index, mark.term, mark.chain, mark.time_ms))?,
    );
    batch.put(Cf::Meta, keys::NODE_MARK.to_vec(), rows::node_mark(mark.index, &mark.conf_state)?);
    batch.put(Cf::Meta, keys::LEVEL.to_vec(), rows::level(level)?);
    Ok(())
}
