//! `CheckAuditTrail`: how complete this node's copy of the audit trail is.

use crate::{
    call::NodeCall,
    failure::{Failure, Result},
    wire::timestamp,
};
use okno_infra::{error_chain, security_log::trail::LogStatus};
use okno_proto::v1;
use tokio::sync::Semaphore;

/// A verification reads the whole trail and outlives a caller that gives up, so only one runs at a time.
static VERIFYING: Semaphore = Semaphore::const_new(1);

pub async fn check_audit_trail(
    call: NodeCall,
    message: v1::CheckAuditTrailRequest,
) -> Result<v1::CheckAuditTrailResponse> {
    let busy = |_| Failure::exhausted("OVERLOADED", "the audit trail is being verified already".to_owned());
    let permit = message.verify.then(|| VERIFYING.try_acquire()).transpose().map_err(busy)?;
    let behind = call.node.trail.catch_up().await;
    let (meta, trail) = (call.read_meta(), call.node.trail.clone());
    let checked = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        trail.status(message.verify).map_err(|error| error_chain(&error))
    });
    let logs = checked.await.unwrap_or_else(|error| Err(error.to_string()));
    let mut logs = logs.map_err(|detail| Failure::Internal { detail })?;
    for log in logs.iter_mut().filter(|log| behind.contains(&log.node)) {
        log.problems.push("the node did not hand over its newest records".to_owned());
    }
    let logs = logs.into_iter().map(log_status).collect();
    Ok(v1::CheckAuditTrailResponse { meta, logs, siem_backlog: call.security.siem().backlog() })
}

fn log_status(LogStatus { node, first, last, committed, problems }: LogStatus) -> v1::AuditLogStatus {
    let time = |(sequence, ms): (u64, u64)| timestamp(i64::try_from(ms).ok().filter(|_| sequence > 0)?);
    v1::AuditLogStatus {
        node,
        first_sequence: first.0,
        last_sequence: last.0,
        first_at: time(first),
        last_at: time(last),
        committed_sequence: committed,
        problems,
    }
}
