//! Turns the node's [`TimeGuard`], and raises its alarms.

use okno_cluster::ClusterHandle;
use okno_infra::{
    alarms::{Alarms, Duty, kinds},
    time_guard::TimeGuard,
};
use std::{sync::Arc, time::Duration};
use tokio_util::sync::CancellationToken;

const INTERVAL: Duration = Duration::from_secs(1);

/// Returns the other members' clocks and this node's, as differences from this node's, in ascending order.
fn offsets(cluster: &ClusterHandle) -> Vec<i64> {
    let status = cluster.status();
    let others = status.members.iter().filter(|member| member.id != status.node_id);
    let mut offsets = Vec::from_iter(others.filter_map(|member| member.clock_offset_ms).chain([0]));
    offsets.sort_unstable();
    offsets
}

/// Returns the lower median of the members' clocks, without a step that is being held.
pub fn agreed_ms(guard: &TimeGuard, cluster: &ClusterHandle) -> i64 {
    let (offsets, wall_ms, accepted_ms) =
        (offsets(cluster), okno_ops::backup::now_ms(), guard.now_ms(cluster));
    let agreed_ms = wall_ms + offsets[(offsets.len() - 1) / 2];
    if wall_ms - accepted_ms > okno_cluster::core::clock::STEP_MS {
        agreed_ms.min(accepted_ms)
    } else {
        agreed_ms
    }
}

fn span(ms: i64) -> humantime::FormattedDuration {
    humantime::format_duration(Duration::from_secs(ms.unsigned_abs() / 60_000 * 60))
}

fn turn(guard: &TimeGuard, cluster: &ClusterHandle, alarms: &Alarms) {
    // A full disk has its own alarm, and the next turn tries again.
    drop(guard.tick(cluster, false));
    let latest_ms = okno_ops::backup::now_ms() + offsets(cluster).last().copied().unwrap_or(0);
    let lead = TimeGuard::lead(cluster, latest_ms);
    let ahead = lead.map(|(lead_ms, before)| {
        let entry = match before {
            Ok(index) => format!("entry {index} is the last one before the step"),
            Err(index) => format!("the journal is unreadable at {index}"),
        };
        format!("replicated time is {} ahead of all clocks; {entry}", span(lead_ms))
    });
    alarms.set(kinds::TIME_AHEAD, ahead);
    let jumped = guard.probation(cluster).filter(|_| lead.is_none()).and_then(|one| {
        let unreadable =
            one.unreadable.map(|index| format!("the journal is unreadable at {index}, and may hide a step"));
        unreadable.or(one.jumps.map(|(before, ms)| {
            format!("the clocks went {} ahead after entry {before}, and nobody has confirmed that", span(ms))
        }))
    });
    alarms.set(kinds::TIME_JUMPED, jumped);
}

pub async fn run(
    guard: Arc<TimeGuard>,
    cluster: Arc<ClusterHandle>,
    alarms: Arc<Alarms>,
    stop: CancellationToken,
) {
    while !stop.is_cancelled() {
        alarms.progress(Duty::quick("clock checks"));
        tokio::task::block_in_place(|| turn(&guard, &cluster, &alarms));
        stop.run_until_cancelled(tokio::time::sleep(INTERVAL)).await;
    }
}
