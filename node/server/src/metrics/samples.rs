//! Converts the state of the node's components into Prometheus samples at each scrape.

use super::row_counts::RowCounts;
use okno_cluster::{ClusterHandle, NodePhase, api::Role};
use okno_infra::metrics::Sample;
use okno_runtime::timers::{LATE_MS, Lateness};
use okno_storage::rocks::RocksEngine;
use std::time::Instant;

/// The names of all node phases, which are the values of the `phase` label.
const PHASES: [&str; 5] = ["starting", "pinning", "serving", "quarantined", "stopping"];

/// Returns samples of the cluster's status as this node sees it.
pub fn cluster(cluster: &ClusterHandle) -> Vec<Sample> {
    let status = cluster.status();
    let own = status.node_id;
    let leads = matches!(status.role, Role::Leader { ready: true });
    let known = matches!(status.role, Role::Leader { .. } | Role::Follower { leader: Some(_) });
    let mut out = vec![
        Sample::plain("okno_cluster_term", status.term as f64),
        Sample::plain("okno_cluster_commit_index", status.commit as f64),
        Sample::plain("okno_cluster_applied_index", status.applied as f64),
        Sample::plain("okno_cluster_last_index", status.last_index as f64),
        Sample::plain("okno_cluster_leader", f64::from(u8::from(leads))),
        Sample::plain("okno_cluster_leader_known", f64::from(u8::from(known))),
        Sample::plain("okno_cluster_members", status.members.len() as f64),
        Sample::plain("okno_cluster_feature_level", f64::from(status.level)),
        Sample::plain("okno_cluster_time_seconds", status.time_ms as f64 / 1e3),
    ];
    let phase = phase_name(&status.phase);
    for name in PHASES {
        let value = f64::from(u8::from(name == phase));
        out.push(Sample::labelled("okno_cluster_phase", format!("phase=\"{name}\""), value));
    }
    for member in status.members.iter().filter(|member| member.id != own) {
        let label = format!("member=\"{}\"", member.id);
        let connected = f64::from(u8::from(member.connected));
        out.push(Sample::labelled("okno_cluster_member_connected", label.clone(), connected));
        if let Some(offset) = member.clock_offset_ms {
            let name = "okno_cluster_member_clock_offset_seconds";
            out.push(Sample::labelled(name, label, offset as f64 / 1e3));
        }
    }
    let (buckets, seconds) = cluster.append_times();
    let name = "okno_cluster_raft_append_seconds";
    let count = buckets.last().map_or(0, |(_, count)| *count);
    for (bound, up_to) in buckets {
        let bound = if bound.is_finite() { bound.to_string() } else { "+Inf".to_owned() };
        out.push(Sample::labelled(format!("{name}_bucket"), format!("le=\"{bound}\""), up_to as f64));
    }
    out.push(Sample::plain(format!("{name}_sum"), seconds));
    out.push(Sample::plain(format!("{name}_count"), count as f64));
    out
}

fn phase_name(phase: &NodePhase) -> &'static str {
    match phase {
        NodePhase::Starting => "starting",
        NodePhase::Pinning { .. } => "pinning",
        NodePhase::Serving => "serving",
        NodePhase::Quarantined { .. } => "quarantined",
        NodePhase::Closed { .. } => "closed",
        NodePhase::Stopping => "stopping",
    }
}

/// Returns RocksDB samples per column family and level. A separate source exports the totals.
pub fn storage(engine: &RocksEngine) -> Vec<Sample> {
    let mut out = vec![Sample::plain("okno_storage_rocksdb_wal_bytes", engine.wal_bytes() as f64)];
    for (family, what, value) in engine.family_metrics() {
        let name = match what {
            "table_bytes" => "okno_storage_rocksdb_table_bytes",
            "live_bytes" => "okno_storage_rocksdb_live_bytes",
            "keys" => "okno_storage_rocksdb_keys",
            // The other values are exported only as totals.
            _ => continue,
        };
        out.push(Sample::labelled(name, format!("family=\"{family}\""), value as f64));
    }
    for (family, level, files) in engine.level_files() {
        let labels = format!("family=\"{family}\",level=\"{level}\"");
        out.push(Sample::labelled("okno_storage_rocksdb_table_files", labels, files as f64));
    }
    out
}

/// Returns the histogram of how late timers fired.
pub fn lateness(late: &Lateness) -> Vec<Sample> {
    let mut out = Vec::new();
    let mut count = 0;
    for (index, in_bucket) in late.counts.iter().enumerate() {
        count += in_bucket;
        let bound = LATE_MS.get(index).map_or_else(|| "+Inf".to_owned(), |ms| (*ms as f64 / 1e3).to_string());
        let bound = format!("le=\"{bound}\"");
        out.push(Sample::labelled("okno_runtime_timers_late_seconds_bucket", bound, count as f64));
    }
    out.push(Sample::plain("okno_runtime_timers_late_seconds_sum", late.sum_ms as f64 / 1e3));
    out.push(Sample::plain("okno_runtime_timers_late_seconds_count", count as f64));
    out
}

/// Returns samples of the latest background count of stored rows.
pub fn row_counts(counts: &RowCounts) -> Vec<Sample> {
    let mut out = vec![
        Sample::plain("okno_entities_quarantined", counts.quarantined as f64),
        Sample::plain("okno_dead_letters", counts.dead_letters as f64),
        Sample::plain("okno_queue_oldest_waiting_seconds", counts.oldest_waiting_ms as f64 / 1e3),
    ];
    for (state, count) in &counts.tickets {
        let labels = format!("state=\"{state}\"");
        out.push(Sample::labelled("okno_queue_tickets", labels, *count as f64));
    }
    for (state, count) in &counts.windows {
        let labels = format!("state=\"{state}\"");
        out.push(Sample::labelled("okno_queue_windows", labels, *count as f64));
    }
    out
}

/// Returns samples of the program's version and uptime.
pub fn program(started: Instant) -> Vec<Sample> {
    vec![
        Sample::labelled("okno_build_info", format!("version=\"{}\"", env!("CARGO_PKG_VERSION")), 1.0),
        Sample::plain("okno_uptime_seconds", started.elapsed().as_secs_f64()),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lateness_is_cumulative() {
        let mut late = Lateness::default();
        late.counts[0] = 2;
        late.counts[4] = 1;
        late.counts[LATE_MS.len()] = 1;
        late.sum_ms = 90_000_000;
        let samples = lateness(&late);
        let value = |labels: &str| samples.iter().find(|one| one.labels == labels).expect("a bucket").value;
        assert_eq!((value("le=\"0.05\""), value("le=\"1\""), value("le=\"+Inf\"")), (2.0, 3.0, 4.0));
        assert_eq!(samples.last().map(|one| one.value), Some(4.0));
    }
}
