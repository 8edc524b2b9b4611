//! Checks that keep a membership change from losing files. Raft tracks only each member's log, not its files.
//!
//! A file that no reachable member has does not block a change. Otherwise a cluster that had lost a file
//! could never be repaired.

use super::peers;
use crate::{
    call::NodeWrite,
    failure::{Failure, Result},
    node_backend::NodeBackend,
};
use futures::{StreamExt, stream::FuturesUnordered};
use okno_domain::entity::RefusalClass;
use okno_storage::members::MemberChange;
use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, Instant},
};

/// The time that members get to fetch files committed just before a membership change.
const CATCH_UP: Duration = Duration::from_secs(1);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The interval between polls of the learners.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

fn any_files(backend: &NodeBackend) -> Result<bool> {
    let first = backend.query.snapshot().and_then(|view| view.files_by_id(None, 1));
    Ok(first.map_err(|error| backend.storage_failure(error))?.1.is_some())
}

/// Periodically reports to the cluster which learners it may promote automatically: those that have all files
/// committed before the previous poll. Every node runs this task, because any node may become the leader.
pub async fn poll_learners(backend: &Arc<NodeBackend>) {
    let mut any = false;
    loop {
        let index = backend.query.applied().0;
        if !any && any_files(backend) == Ok(true) {
            any = true;
            backend.cluster.set_complete(Some(BTreeSet::new()));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        if any {
            let learners: Vec<u64> = backend.cluster.members().learners().collect();
            let mut complete = BTreeSet::new();
            for node in learners {
                if peers::count(backend, node).await.is_ok_and(|count| count.compared_index >= index) {
                    complete.insert(node);
                }
            }
            backend.cluster.set_complete(Some(complete));
        }
    }
}

/// Refuses to promote a learner that lacks files, and refuses to remove a voter unless a quorum of the
/// remaining voters has all files.
pub async fn check(call: &NodeWrite, change: &MemberChange) -> Result<()> {
    let table = call.node.cluster.members();
    let (nodes, needed, reason, russian): (Vec<u64>, usize, _, _) = match change {
        MemberChange::Promote { node_id } if table.learners().any(|id| id == *node_id) => {
            (vec![*node_id], 1, "LEARNER_BEHIND", "Узел ещё не получил все файлы")
        }
        MemberChange::Remove { node_id } if table.voters().any(|id| id == *node_id) => {
            let remaining: Vec<u64> = table.voters().filter(|id| id != node_id).collect();
            let quorum = (remaining.len() / 2 + 1).min(remaining.len());
            (remaining, quorum, "FILES_BEHIND", "Остающиеся узлы ещё не получили все файлы")
        }
        _ => return Ok(()),
    };
    if !any_files(&call.node)? {
        return Ok(());
    }
    // A node that is cut off hears no member, and its refusal would be final (rule "refusals are reads").
    call.read_barrier(None).await?;
    let index = call.query.applied().0;
    let until = call.context.deadline.min(Instant::now() + CATCH_UP);
    loop {
        let mut counts = FuturesUnordered::new();
        for &node in &nodes {
            counts.push(async move { (node, peers::count(&call.node, node).await) });
        }
        // A silent member must not hold up a change for which the others suffice.
        let (mut complete, mut behind) = (0, Vec::new());
        while complete < needed
            && let Some((node, count)) = counts.next().await
        {
            match count {
                Ok(count) if count.compared_index >= index => complete += 1,
                Ok(count) if count.lacking > 0 => {
                    behind.push(format!("node {node} lacks {} files", count.lacking))
                }
                Ok(_) => behind.push(format!("node {node} is still fetching or comparing its files")),
                Err(_) => behind.push(format!("node {node} does not say which files it has")),
            }
        }
        if complete == needed {
            return Ok(());
        }
        behind.sort();
        if Instant::now() + RETRY_INTERVAL >= until {
            let text = format!("{}; see `oknoctl file status`", behind.join("; "));
            return Err(Failure::refused(
                RefusalClass::FailedPrecondition,
                reason,
                &format!("{russian}: {text}"),
                &text,
            ));
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}
