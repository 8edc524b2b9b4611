# Alert rules for Okno. Load them into Prometheus beside a scrape job for each cluster, with every node as a target and a
# name that begins with `okno`:
#
#   scrape_configs:
#     - job_name: okno
#       scrape_interval: 15s
#       static_configs: [{targets: ["node-1:7402", "node-2:7402", "node-3:7402"]}]
#
# Rules group by job. Runbooks are linked where the package puts them, so that they can be read on any
# node without a network; where your people read them elsewhere, put that address in place of
# file:///usr/share/doc/okno/. Tested by rules_test.yml; every family named here is in docs/operator/metrics.md (a test compares).
groups:
  - name: okno-cluster
    rules:
      - alert: OknoNodeDown
        expr: 'up{job=~"okno.*"} == 0'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A node does not answer
          description: '{{ $labels.instance }} has not answered Prometheus for a minute.'
          runbook_url: file:///usr/share/doc/okno/runbooks/member-down.md
      - alert: OknoNoLeader
        expr: '(max by (job) (okno_cluster_leader) or max by (job) (up{job=~"okno.*"})) == 0'
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: The cluster has no leader
          description: 'Nothing can be changed until a leader is elected; nodes that are up still answer reads with consistency LOCAL.'
          runbook_url: file:///usr/share/doc/okno/runbooks/no-leader.md
      - alert: OknoMemberDisconnected
        expr: 'okno_cluster_member_connected == 0'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Two members do not hear each other
          description: '{{ $labels.instance }} has no connection to member {{ $labels.member }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/member-down.md
      - alert: OknoQuorumAtRisk
        expr: 'count by (job) (up{job=~"okno.*"} == 1 unless on (job, instance) okno_cluster_phase{phase="quarantined"} == 1) <= floor(max by (job) (okno_cluster_members) / 2) + 1 and on (job) max by (job) (okno_cluster_members) > 1'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: One more lost node stops the work
          description: 'Nodes that answer and have not closed themselves: {{ $value }}, a bare majority or less.'
          runbook_url: file:///usr/share/doc/okno/runbooks/quorum-at-risk.md
      - alert: OknoNodeQuarantined
        expr: 'okno_cluster_phase{phase="quarantined"} == 1'
        labels: {severity: critical}
        annotations:
          summary: A node closed itself
          description: '{{ $labels.instance }} found its data wrong and takes no part; oknoctl status shows reason and remedy.'
          runbook_url: file:///usr/share/doc/okno/runbooks/node-quarantined.md
      - alert: OknoNodeNotServing
        expr: 'okno_cluster_phase{phase=~"starting|pinning"} == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A node does not get ready
          description: '{{ $labels.instance }} has been {{ $labels.phase }} for five minutes.'
          runbook_url: file:///usr/share/doc/okno/runbooks/node-not-serving.md
      - alert: OknoApplyLag
        expr: 'max by (job) (okno_cluster_commit_index) - on (job) group_right () okno_cluster_applied_index > 20000'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A node falls behind
          description: '{{ $labels.instance }} is {{ $value }} entries behind.'
          runbook_url: file:///usr/share/doc/okno/runbooks/apply-lag.md
      - alert: OknoLeaderChanges
        expr: 'changes(okno_cluster_term[15m]) > 3'
        labels: {severity: warning}
        annotations:
          summary: Leadership changes again and again
          description: '{{ $value }} new terms within 15 minutes on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/leader-changes.md
      - alert: OknoClockDeviates
        expr: 'okno_alarm{kind="CLOCK_DEVIATES"} == 1'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A clock is off
          description: 'The clock of {{ $labels.instance }} is off the other members'' by more than 500 ms.'
          runbook_url: file:///usr/share/doc/okno/runbooks/clock-deviates.md
      - alert: OknoClocksApart
        expr: 'okno_alarm{kind="CLOCK_STEP"} == 1'
        labels: {severity: critical}
        annotations:
          summary: Changes are refused because clocks do not agree
          description: 'The leader {{ $labels.instance }} can stamp nothing: clocks went ahead by more than 10 minutes and no majority of them agrees.'
          runbook_url: file:///usr/share/doc/okno/runbooks/clock-deviates.md
      - alert: OknoDataDiffers
        expr: 'okno_alarm{kind=~"HASH_DIFFERS|HASH_TIE|SCRUB_DAMAGE"} == 1'
        labels: {severity: critical}
        annotations:
          summary: Data of the nodes differ or are damaged
          description: '{{ $labels.kind }} stands on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/damaged-data.md
      - alert: OknoFilesAtRisk
        expr: 'okno_alarm{kind=~"FILES_CLOSED|FILES_LOST"} == 1'
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A node keeps no files, or a file has no sound copy
          description: '{{ $labels.kind }} stands on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/files.md
      - alert: OknoFilesLacking
        expr: 'okno_alarm{kind="FILES_LACKING"} == 1'
        labels: {severity: warning}
        annotations:
          summary: A node lacks files
          description: '{{ $labels.instance }} has not fetched some files for ten minutes.'
          runbook_url: file:///usr/share/doc/okno/runbooks/files.md
  - name: okno-service
    rules:
      - alert: OknoCallsFailing
        expr: 'sum by (job) (rate(okno_calls_total{code=~"Internal|Unavailable|ResourceExhausted|Aborted|DeadlineExceeded"}[5m])) / sum by (job) (rate(okno_calls_total[5m])) > 0.05'
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Calls fail
          description: '{{ $value | humanizePercentage }} of calls end without a result.'
          runbook_url: file:///usr/share/doc/okno/runbooks/calls-failing.md
      - alert: OknoUnknownOutcomes
        expr: 'sum by (job) (rate(okno_runtime_calls_unknown_total[5m])) > 0.1'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Outcomes of changes are unknown
          description: '{{ $value }} changes a second end without anybody knowing their outcome.'
          runbook_url: file:///usr/share/doc/okno/runbooks/calls-failing.md
      - alert: OknoSlowCalls
        expr: 'histogram_quantile(0.99, sum by (job, le) (rate(okno_call_seconds_bucket{method=~".*/(OpenCase|AddDocument|AdvanceCase|TakeTicket|CallNext|BeginService|FinishService)"}[5m]))) > 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Changes take long
          description: 'p99 of changes is {{ $value }} s.'
          runbook_url: file:///usr/share/doc/okno/runbooks/slow-calls.md
      - alert: OknoVisitorsWaitLong
        expr: 'max by (job) (okno_queue_oldest_waiting_seconds) > 900'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A visitor waits more than 15 minutes
          description: 'The visitor who waits longest has waited {{ $value | humanizeDuration }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/visitors-wait.md
      - alert: OknoEntityQuarantined
        expr: 'max by (job) (okno_entities_quarantined) > 0'
        labels: {severity: warning}
        annotations:
          summary: Entities are closed after repeated failures
          description: '{{ $value }} entities are closed until an administrator releases them.'
          runbook_url: file:///usr/share/doc/okno/runbooks/entity-quarantined.md
      - alert: OknoDeadLetters
        expr: 'max by (job) (okno_dead_letters) > 0'
        labels: {severity: warning}
        annotations:
          summary: Messages between entities were given up
          description: '{{ $value }} messages lie among the dead letters.'
          runbook_url: file:///usr/share/doc/okno/runbooks/dead-letters.md
      - alert: OknoTimersOverdue
        expr: 'max by (job) (okno_runtime_timers_overdue_seconds) > 300'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Timers do not fire
          description: 'The oldest due timer is {{ $value | humanizeDuration }} late: deadlines of cases may be marked late.'
          runbook_url: file:///usr/share/doc/okno/runbooks/timers-overdue.md
      - alert: OknoConnectionsTurnedAway
        expr: 'rate(okno_clients_connections_turned_away_total[5m]) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Clients are turned away
          description: '{{ $labels.instance }} has as many connections as it may.'
          runbook_url: file:///usr/share/doc/okno/runbooks/connections.md
      - alert: OknoSecurityLogFailed
        expr: 'okno_security_log_failed == 1'
        labels: {severity: critical}
        annotations:
          summary: The security log cannot be written
          description: '{{ $labels.instance }} refuses reads of personal data, because they cannot be recorded.'
          runbook_url: file:///usr/share/doc/okno/runbooks/security-log.md
  - name: okno-queue-channels
    rules:
      - alert: OknoWindowUnattended
        # Windows that nobody closed for the night are no trouble: somebody must be waiting.
        expr: 'max by (job) (okno_queue_windows{state="unattended"}) > 0 and on (job) sum by (job) (max by (job, state) (okno_queue_tickets{state=~"waiting|called"})) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Windows stand unattended while visitors wait
          description: '{{ $value }} windows have lost their workstations.'
          runbook_url: file:///usr/share/doc/okno/runbooks/window-unattended.md
      - alert: OknoChannelBreakerOpen
        expr: 'max by (job, channel) (okno_channel_breaker) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: An outside system fails again and again
          description: 'The breaker of channel {{ $labels.channel }} has not been closed for five minutes.'
          runbook_url: file:///usr/share/doc/okno/runbooks/channel-breaker.md
      - alert: OknoChannelBehind
        # Messages that a connector works on for days are not meant: others must be waiting.
        expr: 'max by (job, channel) (okno_channel_oldest_seconds) > 4 * 3600 and on (job, channel) max by (job, channel) (okno_channel_messages{state="waiting"}) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Requests to an outside system are old
          description: 'The oldest message of channel {{ $labels.channel }} is {{ $value | humanizeDuration }} old.'
          runbook_url: file:///usr/share/doc/okno/runbooks/channel-behind.md
      - alert: OknoChannelUnserved
        # A pause and an open breaker are told by themselves; what is out shows that somebody works.
        expr: 'max by (job, channel) (okno_channel_messages{state="waiting"}) > 0 unless on (job, channel) (max by (job, channel) (okno_channel_messages{state="out"}) > 0 or max by (job, channel) (increase(okno_channel_handed_out_total[15m])) > 0 or max by (job, channel) (okno_channel_paused) > 0 or max by (job, channel) (okno_channel_breaker) > 0)'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Nobody takes a channel's messages
          description: '{{ $value }} messages of channel {{ $labels.channel }} wait and none has been handed out for a quarter of an hour.'
          runbook_url: file:///usr/share/doc/okno/runbooks/channel-unserved.md
      - alert: OknoChannelPaused
        expr: 'min_over_time((max by (job, channel) (okno_channel_paused))[4h:1m]) > 0'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A channel has been paused for hours
          description: 'Channel {{ $labels.channel }} has been paused or drained for four hours: was it forgotten?'
          runbook_url: file:///usr/share/doc/okno/runbooks/channel-unserved.md
      - alert: OknoChannelDeadLetters
        expr: 'max by (job, channel) (okno_channel_messages{state="dead"}) > 0'
        labels: {severity: warning}
        annotations:
          summary: Requests to an outside system were given up
          description: '{{ $value }} messages of channel {{ $labels.channel }} lie among the dead letters.'
          runbook_url: file:///usr/share/doc/okno/runbooks/channel-dead-letters.md
      - alert: OknoConnectorDown
        expr: 'okno_connector_running == 0'
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: A connector beside a node does not run
          description: 'Connector {{ $labels.connector }} of {{ $labels.instance }} has not run for three minutes.'
          runbook_url: file:///usr/share/doc/okno/runbooks/connector-fails.md
      - alert: OknoConnectorRestarts
        expr: 'increase(okno_connector_starts_total[15m]) > 5'
        labels: {severity: warning}
        annotations:
          summary: A connector is started again and again
          description: 'Connector {{ $labels.connector }} of {{ $labels.instance }} was started {{ $value | humanize }} times within 15 minutes.'
          runbook_url: file:///usr/share/doc/okno/runbooks/connector-fails.md
  - name: okno-storage
    rules:
      - alert: OknoDiskLow
        expr: 'okno_disk_level == 1'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Little room on a disk
          description: '{{ $labels.instance }} has little room left.'
          runbook_url: file:///usr/share/doc/okno/runbooks/disk-space.md
      - alert: OknoDiskFull
        expr: 'okno_disk_level >= 2'
        labels: {severity: critical}
        annotations:
          summary: No room on a disk
          description: '{{ $labels.instance }} takes no new work (level {{ $value }}).'
          runbook_url: file:///usr/share/doc/okno/runbooks/disk-space.md
      - alert: OknoDiskFillsUp
        # A young node writes its first files: that says nothing of the day to come.
        expr: 'predict_linear(okno_disk_free_bytes[6h], 86400) < 0 and okno_disk_free_bytes offset 1h'
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: A disk will be full within a day
          description: '{{ $labels.instance }} runs out of room within 24 hours at this rate.'
          runbook_url: file:///usr/share/doc/okno/runbooks/disk-space.md
      - alert: OknoDiskSlow
        expr: 'rate(okno_cluster_raft_persist_seconds_total[5m]) / rate(okno_cluster_raft_fsyncs_total[5m]) > 0.1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A disk is slow
          description: 'A write of the log takes {{ $value | humanizeDuration }} on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/disk-slow.md
      - alert: OknoDatabaseStalled
        expr: 'okno_storage_rocksdb_write_stopped == 1 or okno_storage_rocksdb_delayed_write_bytes_per_second > 0'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The database slows writes down
          description: 'Compaction does not keep up on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/database-stalled.md
      - alert: OknoDatabaseErrors
        expr: 'increase(okno_storage_rocksdb_background_errors_total[10m]) > 0'
        labels: {severity: critical}
        annotations:
          summary: The database has errors in the background
          description: 'Flushes or compactions failed on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/database-stalled.md
      - alert: OknoDescriptorsLow
        # With none left a node cannot even count them: what it told last stands.
        expr: 'last_over_time(process_open_fds{job=~"okno.*"}[15m]) / last_over_time(process_max_fds{job=~"okno.*"}[15m]) > 0.8'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: File descriptors run out
          description: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its descriptors.'
          runbook_url: file:///usr/share/doc/okno/runbooks/descriptors.md
  - name: okno-safety
    rules:
      - alert: OknoBackupOverdue
        expr: 'min by (job) (okno_backup_age_seconds) > 86400'
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No backup within 24 hours
          description: 'The newest whole backup is {{ $value | humanizeDuration }} old.'
          runbook_url: file:///usr/share/doc/okno/runbooks/backup-overdue.md
      - alert: OknoBackupAbsent
        expr: 'count by (job) (up{job=~"okno.*"} == 1) unless on (job) okno_backup_age_seconds'
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: No node makes backups
          description: 'Nothing is known of backups: is a target configured?'
          runbook_url: file:///usr/share/doc/okno/runbooks/backup-overdue.md
      - alert: OknoBackupDamaged
        expr: 'max by (job) (okno_backup_damaged_files) > 0'
        labels: {severity: critical}
        annotations:
          summary: Backups are damaged
          description: '{{ $value }} files of the backup target do not match their sums.'
          runbook_url: file:///usr/share/doc/okno/runbooks/backup-damaged.md
      - alert: OknoArchiveBehind
        expr: 'max by (job) (okno_archive_lag_seconds) > 60 unless on (job) (okno_archive_lag_seconds <= 60 and on (job, instance) okno_archive_writes == 1)'
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The archive of the log is behind
          description: '{{ $value | humanizeDuration }} of changes could not be restored if all nodes were lost now.'
          runbook_url: file:///usr/share/doc/okno/runbooks/archive-behind.md
      - alert: OknoOnBattery
        expr: 'okno_alarm{kind="ON_BATTERY"} == 1'
        labels: {severity: warning}
        annotations:
          summary: Mains lost
          description: '{{ $labels.instance }} runs on battery.'
          runbook_url: file:///usr/share/doc/okno/runbooks/on-battery.md
      - alert: OknoBatteryLow
        # A node whose battery is low is gone within seconds; the alert does not end with it.
        expr: 'last_over_time(okno_alarm{kind="BATTERY_LOW"}[15m]) == 1'
        labels: {severity: critical}
        annotations:
          summary: Battery low
          description: '{{ $labels.instance }} stops intake and goes down in order.'
          runbook_url: file:///usr/share/doc/okno/runbooks/battery-low.md
      - alert: OknoUpsUnreachable
        expr: 'okno_alarm{kind="UPS_UNREACHABLE"} == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The UPS does not answer
          description: '{{ $labels.instance }} would not learn of a power cut.'
          runbook_url: file:///usr/share/doc/okno/runbooks/ups-unreachable.md
      - alert: OknoCertificateExpires
        expr: 'min by (job, instance) ({__name__=~"okno_(clients|peers)_certificate_expiry_timestamp_seconds"}) - time() < 14 * 86400'
        labels: {severity: warning}
        annotations:
          summary: A certificate ends soon
          description: 'A certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/certificates.md
      - alert: OknoCertificateFiles
        expr: 'okno_alarm{kind=~"TLS_.*_(FILES|CERTIFICATE)"} == 1'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Certificate files are not right
          description: '{{ $labels.kind }} stands on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/certificates.md
      - alert: OknoCallerCertificateEnds
        expr: 'okno_alarm{kind="TLS_CLIENTS_CALLERS"} == 1'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A caller's certificate ends soon
          description: 'Somebody who calls {{ $labels.instance }} will not be let in soon: oknoctl certificate list.'
          runbook_url: file:///usr/share/doc/okno/runbooks/certificates.md
      - alert: OknoRevocationListOver
        expr: 'okno_alarm{kind=~"TLS_.*_REVOCATION_LISTS"} == 1'
        labels: {severity: critical}
        annotations:
          summary: A revocation list is over
          description: '{{ $labels.kind }} stands on {{ $labels.instance }}: it takes no new connections on that side.'
          runbook_url: file:///usr/share/doc/okno/runbooks/certificates.md
      - alert: OknoRevocationListEnds
        expr: 'okno_alarm{kind=~"TLS_.*_REVOCATION_ENDS"} == 1'
        labels: {severity: warning}
        annotations:
          summary: A revocation list ends soon
          description: '{{ $labels.kind }} stands on {{ $labels.instance }}: once the list is over it takes no new connections on that side.'
          runbook_url: file:///usr/share/doc/okno/runbooks/certificates.md
