//! Purges this node's disk and the bucket on request. A purge may take hours, so it runs apart from the calls that wait for it.

use super::scan_deadline;
use crate::{
    blobs::purge_bucket,
    call::NodeCall,
    failure::{Failure, Result},
    node_backend::NodeBackend,
};
use okno_proto::v1;
use std::{sync::Arc, time::Duration};
use tokio::sync::watch;

/// The purges that callers have asked for. They are numbered from 1, and run one at a time.
#[derive(Debug, Default)]
struct State {
    started: u64,
    finished: u64,
    /// The failure of the purge that finished last.
    failure: Option<Failure>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Purges(watch::Sender<State>);

pub(super) async fn purge_node(
    call: NodeCall,
    Purges(state): Purges,
    message: v1::PurgeNodeRequest,
) -> Result<v1::PurgeNodeResponse> {
    // A purge that is already running may have begun before the caller's erasure. An unknown ticket is from before
    // a restart.
    let next = state.borrow().started + 1;
    let ticket = if (1..next).contains(&message.ticket) { message.ticket } else { next };
    let (mut changes, until) = (state.subscribe(), scan_deadline(&call.context));
    loop {
        let starts = state.send_if_modified(|state| {
            let starts = state.started < ticket && state.started == state.finished;
            state.started += u64::from(starts);
            starts
        });
        if starts {
            tokio::spawn(run(call.node.clone(), state.clone()));
        }
        let outcome = Some(changes.borrow_and_update())
            .filter(|now| now.finished >= ticket)
            .map(|now| now.failure.clone());
        let done = match outcome {
            Some(Some(failure)) => return Err(failure),
            Some(None) => true,
            None if tokio::time::timeout_at(until.into(), changes.changed()).await.is_ok() => continue,
            None => false,
        };
        return Ok(v1::PurgeNodeResponse { node_id: call.node_id, done, ticket });
    }
}

async fn run(backend: Arc<NodeBackend>, state: watch::Sender<State>) {
    let purge = async {
        backend.purge_keeping(Duration::ZERO).await?;
        purge_bucket(&backend).await
    };
    let failure = tokio::select! {
        () = backend.stop.cancelled() => return,
        purged = purge => purged.err(),
    };
    state.send_modify(|state| (state.finished, state.failure) = (state.started, failure));
}
