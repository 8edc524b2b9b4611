//! Lets a read wait for the messages that are on their way to an entity.
//!
//! No commit spans two entities, so a reader who has seen the sender's commit may find the target unchanged.

use crate::{depth::REQUESTS_PER_TARGET_MAX, query::Query};
use okno_storage::{commit::EntityKey, error::StorageError};
use tokio::sync::broadcast::error::RecvError;

impl Query {
    /// Waits until this node has applied the delivery of every message that is in its outbox for `target` now. The
    /// caller must bound the wait, because the messages for a quarantined entity stay parked.
    pub async fn wait_delivered(&self, target: &EntityKey) -> Result<(), StorageError> {
        let mut applied = self.subscribe();
        let mut pending = self.snapshot()?.view.outbox_of(target, REQUESTS_PER_TARGET_MAX as usize)?;
        while let Some(message) = pending.last() {
            if self.snapshot()?.view.message(&message.key)?.is_none() {
                pending.pop();
            } else if matches!(applied.recv().await, Err(RecvError::Closed)) {
                break;
            }
        }
        Ok(())
    }
}
