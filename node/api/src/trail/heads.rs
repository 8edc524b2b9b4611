//! Commits the head of this node's security log to the cluster, and raises an alarm if the log no longer has a head
//! that was committed. A loss is carried on in every later head, so new records do not hide it.

use super::ClusterTrail;
use crate::{node_backend::NodeBackend, sessions::now_ms};
use okno_domain::{level, time::DAY_MS};
use okno_infra::alarms::Duty;
use okno_infra::{
    alarms::kinds,
    error_chain,
    security_log::trail::{Anchor, SegmentName, Trail},
};
use okno_runtime::{
    call::SystemResult,
    sys::{TrailHead, TrailLoss},
};
use std::time::{Duration, Instant};

/// The interval between comparisons of the log with its committed head.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// How long the alarm for lost records lasts. `CheckAuditTrail` reports the loss after that too.
const LOSS_ALARM_MS: i64 = 14 * DAY_MS;

pub fn anchor_of(head: &TrailHead) -> Option<Anchor> {
    Some(Anchor {
        segment: SegmentName::parse(&head.segment)?,
        sequence: head.sequence,
        hash: head.hash.clone(),
    })
}

pub fn describe_loss(lost: &TrailLoss) -> String {
    let found = jiff::Timestamp::from_millisecond(lost.found_ms).unwrap_or_default();
    format!("the committed record {} was found cut off or replaced at {found:.0}", lost.sequence)
}

impl ClusterTrail {
    /// Returns the committed head of a node's log. A restored cluster starts new logs, so the heads of earlier
    /// generations do not count.
    pub(super) fn committed(&self, node: u64) -> Result<Option<TrailHead>, String> {
        let head = self.query.trail_head(node).map_err(|error| error_chain(&error))?;
        Ok(head.filter(|head| head.generation == self.cluster.origin().0))
    }

    /// Compares this node's log with its committed head, and updates the alarm. Returns the head to commit, if
    /// there is a new one.
    async fn compare(&self) -> Result<Option<TrailHead>, String> {
        let (node, now_ms) = (self.cluster.node_id(), now_ms());
        let before = self.committed(node)?;
        let anchor = before.as_ref().and_then(anchor_of);
        let since_ms = now_ms - LOSS_ALARM_MS;
        let read = move |files: &Trail| {
            let intact = anchor.map_or(Ok(true), |anchor| files.has(&anchor))?;
            Ok((intact, files.head()?, files.branches(u64::try_from(since_ms).unwrap_or_default())?))
        };
        let (intact, head, mut reasons) = self.blocking(read).await?;
        let lost = before.as_ref().and_then(|before| match intact {
            true => before.lost,
            false => Some(TrailLoss { sequence: before.sequence, found_ms: now_ms }),
        });
        let recent = lost.filter(|lost| lost.found_ms >= since_ms);
        reasons.extend(
            recent.map(|lost| format!("the committed record {} was cut off or replaced", lost.sequence)),
        );
        self.alarms.set(kinds::AUDIT_TRAIL_CUT, (!reasons.is_empty()).then(|| reasons.join("; ")));
        let (segment, sequence, hash) = match head {
            Some(head) => (head.segment.to_string(), head.sequence, head.hash),
            None if intact => return Ok(None),
            None => Default::default(),
        };
        let head = TrailHead { node, generation: self.cluster.origin().0, segment, sequence, hash, lost };
        Ok((before.as_ref() != Some(&head)).then_some(head))
    }
}

pub async fn keep_committing(backend: &NodeBackend, interval: Duration) {
    let mut due = Instant::now() + interval;
    loop {
        const DUTY: Duty = Duty::new("audit trail");
        backend.alarms.progress(DUTY);
        match backend.trail.compare().await {
            Ok(Some(_)) if backend.platform.level() >= level::ACCESS => {
                if Instant::now() >= due {
                    let committed = commit(backend).await;
                    backend.alarms.report(DUTY, &committed);
                    if committed.is_ok() {
                        due = Instant::now() + interval;
                    }
                }
            }
            other => backend.alarms.report(DUTY, &other),
        }
        tokio::time::sleep(CHECK_INTERVAL.min(interval)).await;
    }
}

async fn commit(backend: &NodeBackend) -> Result<(), String> {
    let deadline = Instant::now() + backend.platform.limits().command;
    // A node that has just started may not have applied its own last head, and must not replace it unchecked.
    backend.platform.read_index(deadline).await.map_err(|error| error.to_string())?;
    let Some(head) = backend.trail.compare().await? else { return Ok(()) };
    match backend.internal_system(head.op().ok_or("it is larger than a commit")?, deadline).await {
        SystemResult::Done { .. } => Ok(()),
        other => Err(format!("{other:?}")),
    }
}
