//! The catalogue of metric families, with the name, type and help text of each. Names follow the Prometheus
//! conventions. `docs/operator/metrics.md` is generated from it, and alert rules and dashboards may use only
//! these names.

use super::Sample;
use std::{borrow::Cow, fmt::Write};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Counter,
    Gauge,
    Histogram,
}

impl Kind {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Counter => "counter",
            Self::Gauge => "gauge",
            Self::Histogram => "histogram",
        }
    }

    pub fn guess(family: &str) -> Self {
        if family.ends_with("_total") { Self::Counter } else { Self::Gauge }
    }
}

/// The name, type and help text of one metric family.
#[derive(Debug)]
pub struct Family {
    pub name: &'static str,
    pub kind: Kind,
    pub help: &'static str,
}

/// The help text of a family that is missing from the catalogue. A test fails if it appears.
pub const UNDESCRIBED: &str = "Not described yet";

/// Metrics that are exported under a different name than their source gives them. Each entry maps the derived
/// name to the exported name and a scale factor, or to `None` if a more detailed family replaces the metric.
pub const RENAMED: &[(&str, Option<(&str, f64)>)] = &[
    ("okno_storage_rocksdb_writes", Some(("okno_storage_rocksdb_writes_total", 1.0))),
    ("okno_storage_rocksdb_syncs", Some(("okno_storage_rocksdb_syncs_total", 1.0))),
    ("okno_storage_rocksdb_written_bytes", Some(("okno_storage_rocksdb_written_bytes_total", 1.0))),
    (
        "okno_storage_rocksdb_delayed_write_rate",
        Some(("okno_storage_rocksdb_delayed_write_bytes_per_second", 1.0)),
    ),
    ("okno_storage_rocksdb_background_errors", Some(("okno_storage_rocksdb_background_errors_total", 1.0))),
    ("okno_power_battery_charge_percent", Some(("okno_power_battery_charge_ratio", 0.01))),
    ("okno_runtime_timers_overdue_ms", Some(("okno_runtime_timers_overdue_seconds", 0.001))),
    (
        "okno_clients_certificate_ends_seconds",
        Some(("okno_clients_certificate_expiry_timestamp_seconds", 1.0)),
    ),
    ("okno_peers_certificate_ends_seconds", Some(("okno_peers_certificate_expiry_timestamp_seconds", 1.0))),
];
/// The prefix of metrics that are not exported, because the table file counts per level include them.
const HIDDEN_PREFIX: &str = "okno_storage_rocksdb_l0_files_";

macro_rules! described {
    ($($kind:ident $name:literal $help:literal;)*) => {
        pub const DESCRIBED: &[Family] = &[$(Family { name: $name, kind: Kind::$kind, help: $help }),*];
    };
}

described! {
    Gauge "okno_alarm" "1 while an alarm of this kind is active on this node";
    Gauge "okno_archive_index" "Index of the last log entry archived to the backup target";
    Gauge "okno_archive_lag_seconds" "Age of the oldest applied entry that is not archived yet";
    Gauge "okno_archive_writes" "1 if this node archives the log";
    Gauge "okno_attendance_untold" "Workstations whose loss or return the leader has not yet reported to their queues";
    Gauge "okno_attendance_workstations" "Workstations at windows that the leader receives heartbeats from; 0 on other nodes";
    Gauge "okno_backup_age_seconds" "Age of the state captured by the latest complete backup; absent before the first backup";
    Gauge "okno_backup_bytes" "Size of the latest backup";
    Gauge "okno_backup_damaged_files" "Damaged files found by the last scrub of the backup target; absent before the first scrub";
    Counter "okno_backup_failed_total" "Failed backups on this node";
    Gauge "okno_backup_last_duration_seconds" "Duration of the latest backup";
    Gauge "okno_backup_new_bytes" "Bytes that the latest backup had to copy to the target";
    Gauge "okno_backup_rehearsal_age_seconds" "Time since the last rehearsal of a restore; absent unless that one succeeded";
    Gauge "okno_backup_rehearsal_duration_seconds" "Time that the rehearsed restore took";
    Gauge "okno_backup_restorable_from_timestamp_seconds" "Start of the newest period that can be restored without a gap";
    Gauge "okno_backup_restorable_to_timestamp_seconds" "End of that period, as of the last survey of the target";
    Gauge "okno_backup_scrub_age_seconds" "Time since the last scrub of the backup target; absent before the first scrub";
    Counter "okno_backup_taken_total" "Backups completed by this node";
    Gauge "okno_backup_target_free_bytes" "Free space of the backup directory";
    Counter "okno_board_cut_total" "Board streams closed because the board read nothing for 30 s";
    Counter "okno_board_entries_coalesced_total" "Changes not sent to a board because a later change of the same ticket superseded them";
    Counter "okno_board_entries_total" "Entries sent to boards";
    Counter "okno_board_frames_total" "Frames sent to boards, including heartbeats";
    Gauge "okno_board_halls" "Offices whose board is watched on this node";
    Gauge "okno_board_streams" "Open board streams on this node";
    Gauge "okno_build_info" "Always 1; the version is in a label";
    Histogram "okno_call_seconds" "Time from a call's arrival to its response";
    Counter "okno_calls_total" "Calls by method and gRPC code";
    Gauge "okno_channel_breaker" "State of a channel's circuit breaker: 0 closed, 1 half open, 2 open";
    Counter "okno_channel_ended_total" "Channel messages that were answered or abandoned";
    Counter "okno_channel_failed_total" "Failed delivery attempts of channel messages";
    Counter "okno_channel_handed_out_total" "Channel messages dispatched to connectors, including redeliveries";
    Counter "okno_channel_lapsed_total" "Expired delivery leases of a channel, by reason: unheard (not acknowledged), overdue, gone";
    Gauge "okno_channel_leases" "Delivery leases tracked by this node, by phase; only the leader tracks them";
    Gauge "okno_channel_letters_parked" "Inbound messages of a channel that are parked for manual handling";
    Gauge "okno_channel_messages" "Messages of a channel, by state";
    Gauge "okno_channel_oldest_seconds" "Age of a channel's oldest message, excluding dead ones; 0 if there is none";
    Gauge "okno_channel_paused" "1 while a channel is paused or drained";
    Gauge "okno_channel_streams" "Open connector streams on this node, by channel";
    Gauge "okno_clients_certificate_expiry_timestamp_seconds" "Expiry of this node's certificate for clients, in Unix time";
    Gauge "okno_clients_connections" "Open client connections";
    Counter "okno_clients_connections_total" "Client connections accepted";
    Counter "okno_clients_connections_turned_away_total" "Client connections closed because a limit was reached";
    Counter "okno_clients_handshakes_failed_total" "Failed TLS handshakes with clients";
    Gauge "okno_cluster_applied_index" "Index of the last log entry applied to the state";
    Counter "okno_cluster_apply_entries_total" "Log entries applied";
    Counter "okno_cluster_apply_seconds_total" "Time that the apply thread spent applying log entries";
    Counter "okno_cluster_apply_slices_total" "Write batches of the apply thread";
    Gauge "okno_cluster_commit_index" "Index of the last log entry known to be committed";
    Gauge "okno_cluster_feature_level" "Replicated feature level";
    Counter "okno_cluster_forwards_received_total" "Forwarded calls received from other members";
    Counter "okno_cluster_forwards_sent_total" "Calls forwarded to the leader";
    Gauge "okno_cluster_last_index" "Index of the last entry in this node's log";
    Gauge "okno_cluster_leader" "1 if this node is the leader and is ready, otherwise 0";
    Gauge "okno_cluster_leader_known" "1 if this node is the leader or knows the leader, otherwise 0";
    Counter "okno_cluster_markers_passed_over_total" "Digest markers skipped because a newer marker replaced them in the queue";
    Gauge "okno_cluster_member_clock_offset_seconds" "A member's clock minus this node's";
    Gauge "okno_cluster_member_connected" "1 while this node's stream to the member is up";
    Gauge "okno_cluster_members" "Members of the cluster";
    Counter "okno_cluster_peer_frames_total" "Frames sent to members";
    Counter "okno_cluster_peer_messages_dropped_total" "Messages to members dropped because a queue limit was reached";
    Counter "okno_cluster_peer_messages_total" "Messages sent to members";
    Gauge "okno_cluster_phase" "1 for the node's current phase";
    Gauge "okno_cluster_proposals_in_flight" "Proposals awaiting an outcome";
    Gauge "okno_cluster_proposals_in_flight_bytes" "Total size of the proposals awaiting an outcome";
    Histogram "okno_cluster_raft_append_seconds" "Duration of Raft log writes, including fsync";
    Counter "okno_cluster_raft_disk_full_messages_total" "Raft messages with entries that were dropped because the disk is full";
    Counter "okno_cluster_raft_elections_total" "Elections started by this node";
    Gauge "okno_cluster_raft_entries_per_fsync" "Average number of log entries per fsync since the node started";
    Counter "okno_cluster_raft_entries_total" "Entries written to this node's log";
    Counter "okno_cluster_raft_fsyncs_total" "Fsyncs of this node's log";
    Gauge "okno_cluster_raft_log_first_index" "Index of the first entry retained in this node's log";
    Counter "okno_cluster_raft_messages_dropped_total" "Incoming Raft messages dropped because the inbox did not accept them";
    Counter "okno_cluster_raft_messages_refused_total" "Raft messages rejected by validation";
    Counter "okno_cluster_raft_persist_seconds_total" "Time spent writing and syncing the log";
    Counter "okno_cluster_raft_proposals_total" "Proposals submitted to Raft";
    Counter "okno_cluster_raft_reads_total" "Linearizable reads attempted, whether confirmed or not";
    Counter "okno_cluster_raft_slow_appends_total" "Log writes that took longer than disk_slow";
    Counter "okno_cluster_raft_turns_total" "Iterations of the Raft thread's loop";
    Gauge "okno_cluster_reads_in_flight" "Reads awaiting confirmation";
    Counter "okno_cluster_snapshots_failed_total" "Snapshots from this node that failed to be sent or installed";
    Counter "okno_cluster_snapshots_installed_total" "Snapshots from other members installed on this node";
    Counter "okno_cluster_snapshots_sent_total" "Snapshots sent by this node and installed by the receiver";
    Counter "okno_cluster_snapshots_taken_total" "Snapshots created by this node for other members";
    Gauge "okno_cluster_term" "Raft term";
    Gauge "okno_cluster_time_seconds" "Replicated cluster time, in Unix time";
    Gauge "okno_connector_running" "1 while a connector process supervised by this node is running";
    Counter "okno_connector_starts_total" "Starts of a connector supervised by this node, including failed starts";
    Gauge "okno_dead_letters" "Messages between entities whose delivery was abandoned; the count is capped at 1000";
    Gauge "okno_disk_free_bytes" "Free space on the data directory's file system";
    Gauge "okno_disk_level" "Disk space level: 0 normal, 1 low, 2 new work refused, 3 writes stopped";
    Gauge "okno_disk_reserve_bytes" "Disk space reserved for the final writes when the disk fills up";
    Gauge "okno_disk_size_bytes" "Size of the data directory's file system";
    Gauge "okno_disk_slow" "1 while the disk responds slowly";
    Gauge "okno_door_delay_seconds" "Time that a call waits for a network thread; 0 unless the node is busy";
    Gauge "okno_door_limit" "Calls that this node lets run at once; it falls under overload";
    Counter "okno_door_refused_total" "Calls that this node turned away on arrival because their caller had had its share";
    Gauge "okno_door_waiting" "Calls that wait for a place on this node";
    Gauge "okno_duty_last_success_timestamp_seconds" "Time of each background duty's last success on this node";
    Gauge "okno_entities_quarantined" "Entities quarantined after repeated failures; the count is capped at 1000";
    Counter "okno_feed_delivered_total" "Feed messages accepted by the recipient";
    Counter "okno_feed_given_up_total" "Feed messages rejected by the recipient or discarded manually";
    Gauge "okno_feed_messages" "Messages held by a feed; those beyond 2,048 wait in the journal";
    Gauge "okno_feed_oldest_seconds" "Age of the oldest event held by a feed; 0 if there is none";
    Counter "okno_files_bucket_deleted_total" "Objects that this node deleted from the bucket of old files";
    Counter "okno_files_bucket_fetched_total" "Files that this node fetched from the bucket";
    Counter "okno_files_bucket_moved_total" "Files that this node moved to the bucket";
    Gauge "okno_files_bucket_objects" "Files that are in the bucket, as of the last count";
    Gauge "okno_files_cache_bytes" "Size of this node's replicas of files that are in the bucket";
    Counter "okno_files_cache_evicted_total" "Replicas removed from this node because their files are in the bucket";
    Counter "okno_files_damaged_total" "Damaged file replicas found on this node";
    Counter "okno_files_fetched_total" "Files that this node fetched from other members";
    Gauge "okno_files_in_bucket" "The former name of okno_files_bucket_objects, whose ending Prometheus reserves for histograms";
    Gauge "okno_files_known" "Files stored in the cluster, as of the last count";
    Gauge "okno_files_known_bytes" "Total size of the files stored in the cluster, as of the last count";
    Gauge "okno_files_lacking" "Files that this node has yet to fetch";
    Gauge "okno_files_lost" "Files with no intact copy on any reachable member or in the bucket";
    Counter "okno_files_removed_total" "File replicas removed because nothing references them";
    Counter "okno_files_scrub_bytes_total" "Bytes read by the file scrubber";
    Counter "okno_files_scrub_passes_total" "Completed passes of the file scrubber";
    Gauge "okno_files_unfinished_bytes" "Size of incomplete uploads and replicas on this disk, as of the last count";
    Counter "okno_files_uploaded_bytes_total" "Bytes of the uploads completed on this node";
    Counter "okno_files_uploaded_total" "Uploads completed on this node";
    Counter "okno_log_lines_dropped_total" "Log lines dropped because the reader of standard error did not take them";
    Counter "okno_multiplex_calls_total" "Calls that arrived on streams of concurrent calls";
    Gauge "okno_outpost_alone_seconds" "Time that an office has been offline, as seen by the cluster; 0 if it is online";
    Gauge "okno_outpost_numbers" "Case numbers in the blocks reserved for an office server, as of the last sync";
    Gauge "okno_outpost_oldest_task_seconds" "Age of an office's oldest open task; 0 if there is none";
    Gauge "okno_outpost_tasks" "Open tasks resulting from an office's offline work";
    Gauge "okno_peers_certificate_expiry_timestamp_seconds" "Expiry of this node's certificate for peers, in Unix time";
    Gauge "okno_peers_connections" "Open peer connections";
    Counter "okno_peers_connections_total" "Peer connections accepted";
    Counter "okno_peers_connections_turned_away_total" "Peer connections closed because a limit was reached";
    Counter "okno_peers_handshakes_failed_total" "Failed TLS handshakes with peers";
    Gauge "okno_power_battery_charge_ratio" "Charge of the weakest battery, 0 to 1";
    Gauge "okno_power_battery_runtime_seconds" "Remaining runtime of the weakest battery";
    Gauge "okno_power_failing" "1 while the node is shutting down or has stopped intake because power is failing";
    Gauge "okno_power_on_battery" "1 while the node runs on battery";
    Gauge "okno_power_on_battery_seconds" "Time that the node has been running on battery";
    Gauge "okno_power_supplies" "Monitored power supplies";
    Gauge "okno_power_supplies_lost" "Monitored power supplies that do not respond";
    Gauge "okno_power_supplies_on_battery" "Monitored power supplies that are on battery";
    Gauge "okno_queue_oldest_waiting_seconds" "Longest current wait of a visitor, across all offices";
    Gauge "okno_queue_tickets" "Tickets of each office's latest day, by state";
    Gauge "okno_queue_windows" "Windows that are open, on a break or unattended, across all offices";
    Counter "okno_runtime_activations_total" "Entities loaded into memory";
    Gauge "okno_runtime_admission_limit" "Commands that the leader lets run at once; it falls under overload";
    Counter "okno_runtime_admission_refused_total" "Commands that the leader turned away because their caller had had its share";
    Gauge "okno_runtime_admission_waiting" "Commands that wait for a place at the leader";
    Gauge "okno_runtime_background_budget" "Units of background work that the leader admits each second: 50 to 100,000";
    Gauge "okno_runtime_background_reference_seconds" "The p99 of interactive commands without background work, as the leader estimates it";
    Counter "okno_runtime_background_shed_total" "Background commands refused to leave room for interactive ones";
    Counter "okno_runtime_background_wait_seconds_total" "Time that background work has waited for the budget";
    Counter "okno_runtime_call_retries_total" "Calls retried within the node";
    Gauge "okno_runtime_callers_waiting" "Calls waiting for their outcome";
    Counter "okno_runtime_calls_done_total" "Changes acknowledged to callers of this node";
    Counter "okno_runtime_calls_forwarded_total" "Changes forwarded to the leader";
    Counter "okno_runtime_calls_local_total" "Changes dispatched to entities on this node";
    Counter "okno_runtime_calls_not_applied_total" "Changes that were not applied and may be retried";
    Counter "okno_runtime_calls_received_total" "Forwarded changes received from other members";
    Counter "okno_runtime_calls_refused_total" "Changes refused by a rule";
    Counter "okno_runtime_calls_unknown_total" "Changes that ended with an unknown outcome";
    Counter "okno_runtime_courier_buried_total" "Messages moved to the dead-letter queue";
    Counter "okno_runtime_courier_delivered_total" "Messages delivered between entities";
    Counter "okno_runtime_courier_failed_total" "Failed message deliveries that will be retried";
    Gauge "okno_runtime_courier_in_flight" "Messages being delivered";
    Gauge "okno_runtime_courier_parked" "Messages parked until a quarantine ends";
    Gauge "okno_runtime_entities_resident" "Entities in memory";
    Gauge "okno_runtime_message_depth_max" "Largest number of pending messages for a single entity";
    Gauge "okno_runtime_message_targets" "Entities with pending messages";
    Counter "okno_runtime_panics_total" "Panics caught in entities";
    Counter "okno_runtime_passivations_total" "Idle entities evicted from memory";
    Counter "okno_runtime_proposals_total" "Commits proposed by entities";
    Counter "okno_runtime_rebuilds_total" "Entities rebuilt from storage";
    Counter "okno_runtime_refusals_total" "Commands refused by entities";
    Counter "okno_runtime_remembered_total" "Repeated requests answered with the stored reply of an earlier attempt";
    Counter "okno_runtime_timers_fired_total" "Timers fired";
    Gauge "okno_runtime_timers_in_flight" "Timers being fired";
    Histogram "okno_runtime_timers_late_seconds" "Delay between a timer's due time and its firing";
    Gauge "okno_runtime_timers_overdue_seconds" "Time by which the oldest timer in flight is overdue";
    Gauge "okno_runtime_timers_parked" "Timers parked until a quarantine ends";
    Counter "okno_scrub_bytes_total" "Bytes read by the scrubber";
    Counter "okno_scrub_damage_total" "Corruptions found by the scrubber";
    Gauge "okno_scrub_last_pass_timestamp_seconds" "End of the last completed scrubber pass, in Unix time";
    Gauge "okno_scrub_orphans" "Index rows that refer to a missing row, as of the last scrub";
    Counter "okno_scrub_passes_total" "Completed passes of the scrubber";
    Counter "okno_scrub_rows_total" "Rows read by the scrubber";
    Counter "okno_security_events_dropped_total" "Security events dropped because the queue was full";
    Counter "okno_security_events_total" "Security events recorded";
    Gauge "okno_security_log_failed" "1 once the security log cannot be written";
    Gauge "okno_security_siem_backlog" "Security events that wait to be sent to the SIEM; 0 if none is configured";
    Gauge "okno_signer_up" "1 while the signer on this node's host answers; absent if none is configured";
    Gauge "okno_standby_files_missing" "On a standby's host, files that it is known to lack";
    Gauge "okno_standby_follows" "1 on a standby's host until it is promoted";
    Gauge "okno_standby_index" "On a standby's host, index of the last log entry that it has applied";
    Gauge "okno_standby_known" "Standbys that this node knows";
    Gauge "okno_standby_lag_seconds" "Age of a standby's data: of this host, or on a node of the member that is furthest behind";
    Gauge "okno_standby_silent_members" "Members of a standby that have stopped reporting";
    Counter "okno_storage_rocksdb_background_errors_total" "Errors in flushes and compactions";
    Gauge "okno_storage_rocksdb_block_cache_bytes" "Memory used by the block cache";
    Gauge "okno_storage_rocksdb_delayed_write_bytes_per_second" "Rate to which writes are throttled; 0 if they are not throttled";
    Gauge "okno_storage_rocksdb_keys" "Estimated number of keys, by column family";
    Gauge "okno_storage_rocksdb_live_bytes" "Estimated size of live data, by column family";
    Gauge "okno_storage_rocksdb_memtable_bytes" "Memory used by memtables";
    Gauge "okno_storage_rocksdb_pending_compaction_bytes" "Bytes awaiting compaction";
    Counter "okno_storage_rocksdb_syncs_total" "Syncs of the write-ahead log";
    Gauge "okno_storage_rocksdb_table_bytes" "Size of SST files, by column family";
    Gauge "okno_storage_rocksdb_table_files" "SST files, by column family and level";
    Gauge "okno_storage_rocksdb_wal_bytes" "Size of the write-ahead log files";
    Gauge "okno_storage_rocksdb_write_stopped" "1 while writes are stopped until compaction catches up";
    Counter "okno_storage_rocksdb_writes_total" "Batches written to RocksDB";
    Counter "okno_storage_rocksdb_written_bytes_total" "Bytes written to RocksDB in batches";
    Counter "okno_traces_spans_dropped_total" "Spans dropped because the queue was full";
    Counter "okno_traces_spans_failed_total" "Spans that could not be exported to the trace collector";
    Counter "okno_traces_spans_sent_total" "Spans accepted by the trace collector";
    Gauge "okno_uptime_seconds" "Time since the node was started";
    Gauge "okno_workstations_attached" "Workstations attached to this node";
}

/// The metrics that the `prometheus` library's process collector exports.
pub const PROCESS_METRICS: &[&str] = &[
    "process_cpu_seconds_total",
    "process_max_fds",
    "process_open_fds",
    "process_resident_memory_bytes",
    "process_start_time_seconds",
    "process_threads",
    "process_virtual_memory_bytes",
];

pub fn find(family: &str) -> Option<&'static Family> {
    DESCRIBED.iter().find(|row| row.name == family)
}

/// Returns the family name of a sample, by removing the `_bucket`, `_sum` or `_count` suffix of a known
/// histogram.
pub fn family_of(sample: &str) -> &str {
    ["_bucket", "_sum", "_count"]
        .iter()
        .filter_map(|end| sample.strip_suffix(end))
        .find(|base| find(base).is_some_and(|row| row.kind == Kind::Histogram))
        .unwrap_or(sample)
}

/// Converts a source's metric into a sample with its exported name and scale. Returns `None` if the metric is
/// not exported.
pub fn sample(prefix: &str, name: &str, value: f64) -> Option<Sample> {
    let name = name.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
    let derived = format!("okno_{prefix}_{name}");
    if derived.starts_with(HIDDEN_PREFIX) {
        return None;
    }
    match RENAMED.iter().find(|(from, _)| *from == derived) {
        Some((_, Some((to, factor)))) => Some(Sample::plain(Cow::Borrowed(*to), value * factor)),
        Some((_, None)) => None,
        None => Some(Sample::plain(derived, value)),
    }
}

/// Renders the catalogue as a Markdown table for `docs/operator/metrics.md`.
pub fn markdown() -> String {
    let mut text = String::from("| Metric | Type | Meaning |\n|---|---|---|\n");
    for row in DESCRIBED {
        let _ = writeln!(text, "| `{}` | {} | {} |", row.name, row.kind.name(), row.help);
    }
    for name in PROCESS_METRICS {
        let _ = writeln!(
            text,
            "| `{name}` | {} | Standard Prometheus process metric |",
            Kind::guess(name).name()
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_follow_the_conventions() {
        for pair in DESCRIBED.windows(2) {
            assert!(pair[0].name < pair[1].name, "{} and {}: in order, once", pair[0].name, pair[1].name);
        }
        for row in DESCRIBED {
            let plain = row
                .name
                .bytes()
                .all(|byte| byte.is_ascii_lowercase() || byte == b'_' || byte.is_ascii_digit());
            assert!(plain && row.name.starts_with("okno_"), "{}", row.name);
            assert_eq!(row.kind == Kind::Counter, row.name.ends_with("_total"), "{}", row.name);
            for unit in ["_ms", "_us", "_millis", "_kb", "_mb", "_minutes", "_hours", "_percent"] {
                assert!(!row.name.ends_with(unit), "{}: base units only", row.name);
            }
            assert!(!row.help.is_empty() && !row.help.ends_with('.'), "{}", row.name);
        }
        for (_, exported) in RENAMED {
            if let Some((to, _)) = exported {
                assert!(find(to).is_some(), "{to}");
            }
        }
    }
}
