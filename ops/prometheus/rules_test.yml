# `promtool test rules rules_test.yml`: every alert fires on its fault and on nothing else.
rule_files: [rules.yml]
evaluation_interval: 1m
tests:
  - name: all is well
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_cluster_term{job="okno",instance="n1"}', values: '5x200'}
      - {series: 'okno_cluster_commit_index{job="okno",instance="n1"}', values: '1000+100x200'}
      - {series: 'okno_cluster_applied_index{job="okno",instance="n1"}', values: '1000+100x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="starting"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="pinning"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="serving"}', values: '1x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="quarantined"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="stopping"}', values: '0x200'}
      - {series: 'okno_cluster_member_connected{job="okno",instance="n1",member="2"}', values: '1x200'}
      - {series: 'okno_cluster_member_connected{job="okno",instance="n1",member="3"}', values: '1x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="CLOCK_DEVIATES",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="HASH_DIFFERS",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="ON_BATTERY",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="BATTERY_LOW",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="UPS_UNREACHABLE",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="TLS_CLIENTS_FILES",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="MEMBER_DOWN",severity="warning"}', values: '0x200'}
      - {series: 'okno_calls_total{job="okno",instance="n1",method="/okno.v1.CaseService/AddDocument",code="Ok"}', values: '0+1000x200'}
      - {series: 'okno_calls_total{job="okno",instance="n1",method="/okno.v1.CaseService/AddDocument",code="Unavailable"}', values: '0x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n1",method="/okno.v1.CaseService/AddDocument",le="0.5"}', values: '0+1000x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n1",method="/okno.v1.CaseService/AddDocument",le="1"}', values: '0+1000x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n1",method="/okno.v1.CaseService/AddDocument",le="2"}', values: '0+1000x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n1",method="/okno.v1.CaseService/AddDocument",le="+Inf"}', values: '0+1000x200'}
      - {series: 'okno_runtime_calls_unknown_total{job="okno",instance="n1"}', values: '0x200'}
      - {series: 'okno_queue_oldest_waiting_seconds{job="okno",instance="n1"}', values: '300x200'}
      - {series: 'okno_entities_quarantined{job="okno",instance="n1"}', values: '0x200'}
      - {series: 'okno_dead_letters{job="okno",instance="n1"}', values: '0x200'}
      - {series: 'okno_runtime_timers_overdue_seconds{job="okno",instance="n1"}', values: '0x200'}
      - {series: 'okno_clients_connections_turned_away_total{job="okno",instance="n1"}', values: '7x200'}
      - {series: 'okno_security_log_failed{job="okno",instance="n1"}', values: '0x200'}
      - {series: 'okno_disk_level{job="okno",instance="n1"}', values: '0x200'}
      - {series: 'okno_disk_free_bytes{job="okno",instance="n1"}', values: '1e12-1e6x200'}
      - {series: 'okno_cluster_raft_persist_seconds_total{job="okno",instance="n1"}', values: '0+0.5x200'}
      - {series: 'okno_cluster_raft_fsyncs_total{job="okno",instance="n1"}', values: '0+100x200'}
      - {series: 'okno_storage_rocksdb_write_stopped{job="okno",instance="n1"}', values: '0x200'}
      - {series: 'okno_storage_rocksdb_delayed_write_bytes_per_second{job="okno",instance="n1"}', values: '0x200'}
      - {series: 'okno_storage_rocksdb_background_errors_total{job="okno",instance="n1"}', values: '0x200'}
      - {series: 'process_open_fds{job="okno",instance="n1"}', values: '300x200'}
      - {series: 'process_max_fds{job="okno",instance="n1"}', values: '1024x200'}
      - {series: 'okno_clients_certificate_expiry_timestamp_seconds{job="okno",instance="n1"}', values: '3e7x200'}
      - {series: 'okno_peers_certificate_expiry_timestamp_seconds{job="okno",instance="n1"}', values: '3e7x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_cluster_term{job="okno",instance="n2"}', values: '5x200'}
      - {series: 'okno_cluster_commit_index{job="okno",instance="n2"}', values: '1000+100x200'}
      - {series: 'okno_cluster_applied_index{job="okno",instance="n2"}', values: '1000+100x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="starting"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="pinning"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="serving"}', values: '1x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="quarantined"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="stopping"}', values: '0x200'}
      - {series: 'okno_cluster_member_connected{job="okno",instance="n2",member="1"}', values: '1x200'}
      - {series: 'okno_cluster_member_connected{job="okno",instance="n2",member="3"}', values: '1x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="CLOCK_DEVIATES",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="HASH_DIFFERS",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="ON_BATTERY",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="BATTERY_LOW",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="UPS_UNREACHABLE",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="TLS_CLIENTS_FILES",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="MEMBER_DOWN",severity="warning"}', values: '0x200'}
      - {series: 'okno_calls_total{job="okno",instance="n2",method="/okno.v1.CaseService/AddDocument",code="Ok"}', values: '0+1000x200'}
      - {series: 'okno_calls_total{job="okno",instance="n2",method="/okno.v1.CaseService/AddDocument",code="Unavailable"}', values: '0x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n2",method="/okno.v1.CaseService/AddDocument",le="0.5"}', values: '0+1000x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n2",method="/okno.v1.CaseService/AddDocument",le="1"}', values: '0+1000x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n2",method="/okno.v1.CaseService/AddDocument",le="2"}', values: '0+1000x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n2",method="/okno.v1.CaseService/AddDocument",le="+Inf"}', values: '0+1000x200'}
      - {series: 'okno_runtime_calls_unknown_total{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_queue_oldest_waiting_seconds{job="okno",instance="n2"}', values: '300x200'}
      - {series: 'okno_entities_quarantined{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_dead_letters{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_runtime_timers_overdue_seconds{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_clients_connections_turned_away_total{job="okno",instance="n2"}', values: '7x200'}
      - {series: 'okno_security_log_failed{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_disk_level{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_disk_free_bytes{job="okno",instance="n2"}', values: '1e12-1e6x200'}
      - {series: 'okno_cluster_raft_persist_seconds_total{job="okno",instance="n2"}', values: '0+0.5x200'}
      - {series: 'okno_cluster_raft_fsyncs_total{job="okno",instance="n2"}', values: '0+100x200'}
      - {series: 'okno_storage_rocksdb_write_stopped{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_storage_rocksdb_delayed_write_bytes_per_second{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_storage_rocksdb_background_errors_total{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'process_open_fds{job="okno",instance="n2"}', values: '300x200'}
      - {series: 'process_max_fds{job="okno",instance="n2"}', values: '1024x200'}
      - {series: 'okno_clients_certificate_expiry_timestamp_seconds{job="okno",instance="n2"}', values: '3e7x200'}
      - {series: 'okno_peers_certificate_expiry_timestamp_seconds{job="okno",instance="n2"}', values: '3e7x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_cluster_term{job="okno",instance="n3"}', values: '5x200'}
      - {series: 'okno_cluster_commit_index{job="okno",instance="n3"}', values: '1000+100x200'}
      - {series: 'okno_cluster_applied_index{job="okno",instance="n3"}', values: '1000+100x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="starting"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="pinning"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="serving"}', values: '1x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="quarantined"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="stopping"}', values: '0x200'}
      - {series: 'okno_cluster_member_connected{job="okno",instance="n3",member="1"}', values: '1x200'}
      - {series: 'okno_cluster_member_connected{job="okno",instance="n3",member="2"}', values: '1x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="CLOCK_DEVIATES",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="HASH_DIFFERS",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="ON_BATTERY",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="BATTERY_LOW",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="UPS_UNREACHABLE",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="TLS_CLIENTS_FILES",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="MEMBER_DOWN",severity="warning"}', values: '0x200'}
      - {series: 'okno_calls_total{job="okno",instance="n3",method="/okno.v1.CaseService/AddDocument",code="Ok"}', values: '0+1000x200'}
      - {series: 'okno_calls_total{job="okno",instance="n3",method="/okno.v1.CaseService/AddDocument",code="Unavailable"}', values: '0x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n3",method="/okno.v1.CaseService/AddDocument",le="0.5"}', values: '0+1000x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n3",method="/okno.v1.CaseService/AddDocument",le="1"}', values: '0+1000x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n3",method="/okno.v1.CaseService/AddDocument",le="2"}', values: '0+1000x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n3",method="/okno.v1.CaseService/AddDocument",le="+Inf"}', values: '0+1000x200'}
      - {series: 'okno_runtime_calls_unknown_total{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_queue_oldest_waiting_seconds{job="okno",instance="n3"}', values: '300x200'}
      - {series: 'okno_entities_quarantined{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_dead_letters{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_runtime_timers_overdue_seconds{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_clients_connections_turned_away_total{job="okno",instance="n3"}', values: '7x200'}
      - {series: 'okno_security_log_failed{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_disk_level{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_disk_free_bytes{job="okno",instance="n3"}', values: '1e12-1e6x200'}
      - {series: 'okno_cluster_raft_persist_seconds_total{job="okno",instance="n3"}', values: '0+0.5x200'}
      - {series: 'okno_cluster_raft_fsyncs_total{job="okno",instance="n3"}', values: '0+100x200'}
      - {series: 'okno_storage_rocksdb_write_stopped{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_storage_rocksdb_delayed_write_bytes_per_second{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_storage_rocksdb_background_errors_total{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'process_open_fds{job="okno",instance="n3"}', values: '300x200'}
      - {series: 'process_max_fds{job="okno",instance="n3"}', values: '1024x200'}
      - {series: 'okno_clients_certificate_expiry_timestamp_seconds{job="okno",instance="n3"}', values: '3e7x200'}
      - {series: 'okno_peers_certificate_expiry_timestamp_seconds{job="okno",instance="n3"}', values: '3e7x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
      - {series: 'okno_archive_lag_seconds{job="okno",instance="n2"}', values: '4x200'}
      - {series: 'okno_archive_writes{job="okno",instance="n1"}', values: '0x200'}
      - {series: 'okno_archive_writes{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_archive_writes{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="waiting"}', values: '3x200'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="out"}', values: '2x200'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="asking"}', values: '0x200'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="dead"}', values: '0x200'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n1",channel="egrn"}', values: '600x200'}
      - {series: 'okno_channel_breaker{job="okno",instance="n1",channel="egrn"}', values: '0x200'}
      - {series: 'okno_channel_paused{job="okno",instance="n1",channel="egrn"}', values: '0x200'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n1",channel="egrn"}', values: '0+10x200'}
      - {series: 'okno_queue_tickets{job="okno",instance="n1",state="waiting"}', values: '5x200'}
      - {series: 'okno_queue_tickets{job="okno",instance="n1",state="called"}', values: '0x200'}
      - {series: 'okno_queue_windows{job="okno",instance="n1",state="open"}', values: '9x200'}
      - {series: 'okno_queue_windows{job="okno",instance="n1",state="break"}', values: '1x200'}
      - {series: 'okno_queue_windows{job="okno",instance="n1",state="unattended"}', values: '0x200'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="waiting"}', values: '3x200'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="out"}', values: '2x200'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="asking"}', values: '0x200'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="dead"}', values: '0x200'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n2",channel="egrn"}', values: '600x200'}
      - {series: 'okno_channel_breaker{job="okno",instance="n2",channel="egrn"}', values: '0x200'}
      - {series: 'okno_channel_paused{job="okno",instance="n2",channel="egrn"}', values: '0x200'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n2",channel="egrn"}', values: '0+10x200'}
      - {series: 'okno_queue_tickets{job="okno",instance="n2",state="waiting"}', values: '5x200'}
      - {series: 'okno_queue_tickets{job="okno",instance="n2",state="called"}', values: '0x200'}
      - {series: 'okno_queue_windows{job="okno",instance="n2",state="open"}', values: '9x200'}
      - {series: 'okno_queue_windows{job="okno",instance="n2",state="break"}', values: '1x200'}
      - {series: 'okno_queue_windows{job="okno",instance="n2",state="unattended"}', values: '0x200'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="waiting"}', values: '3x200'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="out"}', values: '2x200'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="asking"}', values: '0x200'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="dead"}', values: '0x200'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n3",channel="egrn"}', values: '600x200'}
      - {series: 'okno_channel_breaker{job="okno",instance="n3",channel="egrn"}', values: '0x200'}
      - {series: 'okno_channel_paused{job="okno",instance="n3",channel="egrn"}', values: '0x200'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n3",channel="egrn"}', values: '0+10x200'}
      - {series: 'okno_queue_tickets{job="okno",instance="n3",state="waiting"}', values: '5x200'}
      - {series: 'okno_queue_tickets{job="okno",instance="n3",state="called"}', values: '0x200'}
      - {series: 'okno_queue_windows{job="okno",instance="n3",state="open"}', values: '9x200'}
      - {series: 'okno_queue_windows{job="okno",instance="n3",state="break"}', values: '1x200'}
      - {series: 'okno_queue_windows{job="okno",instance="n3",state="unattended"}', values: '0x200'}
      - {series: 'okno_connector_running{job="okno",instance="n1",connector="egrn"}', values: '1x200'}
      - {series: 'okno_connector_starts_total{job="okno",instance="n1",connector="egrn"}', values: '1x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 100m
        exp_samples: []
  - name: a node is gone, two of three are a bare majority
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_cluster_member_connected{job="okno",instance="n1",member="2"}', values: '1x200'}
      - {series: 'okno_cluster_member_connected{job="okno",instance="n1",member="3"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_cluster_member_connected{job="okno",instance="n2",member="1"}', values: '1x200'}
      - {series: 'okno_cluster_member_connected{job="okno",instance="n2",member="3"}', values: '1x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_cluster_member_connected{job="okno",instance="n3",member="1"}', values: '1x200'}
      - {series: 'okno_cluster_member_connected{job="okno",instance="n3",member="2"}', values: '1x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="OknoNodeDown"}', value: 1}
          - {labels: '{alertname="OknoMemberDisconnected"}', value: 1}
          - {labels: '{alertname="OknoQuorumAtRisk"}', value: 1}
  - name: a node is gone for less than the alerts wait
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1 1 1 1 1 1 1 1 1 0 1x100'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: nobody leads
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoNoLeader"}', value: 1}
  - name: all nodes are gone
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x10 0x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x10 stale'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x10 stale'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x10 0x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x10 stale'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x10 stale'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x10 0x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x10 stale'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x10 stale'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x10 stale'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoNodeDown"}', value: 3}
          - {labels: '{alertname="OknoNoLeader"}', value: 1}
  - name: a node is quarantined
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="starting"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="pinning"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="serving"}', values: '1x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="quarantined"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="stopping"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="starting"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="pinning"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="serving"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="quarantined"}', values: '1x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="stopping"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="starting"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="pinning"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="serving"}', values: '1x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="quarantined"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="stopping"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="OknoNodeQuarantined"}', value: 1}
          - {labels: '{alertname="OknoQuorumAtRisk"}', value: 1}
  - name: a node does not get ready
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="starting"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="pinning"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="serving"}', values: '1x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="quarantined"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="stopping"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="starting"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="pinning"}', values: '1x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="serving"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="quarantined"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="stopping"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="starting"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="pinning"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="serving"}', values: '1x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="quarantined"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="stopping"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="OknoNodeNotServing"}', value: 1}
  - name: a node starts, which takes a while
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="starting"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="pinning"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="serving"}', values: '1x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="quarantined"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n1",phase="stopping"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="starting"}', values: '1x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="pinning"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="serving"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="quarantined"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n2",phase="stopping"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="starting"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="pinning"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="serving"}', values: '1x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="quarantined"}', values: '0x200'}
      - {series: 'okno_cluster_phase{job="okno",instance="n3",phase="stopping"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples: []
  - name: a node falls behind
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_cluster_commit_index{job="okno",instance="n1"}', values: '1000+1000x200'}
      - {series: 'okno_cluster_applied_index{job="okno",instance="n1"}', values: '1000+1000x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_cluster_commit_index{job="okno",instance="n2"}', values: '1000+100x200'}
      - {series: 'okno_cluster_applied_index{job="okno",instance="n2"}', values: '1000+1000x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_cluster_commit_index{job="okno",instance="n3"}', values: '1000+100x200'}
      - {series: 'okno_cluster_applied_index{job="okno",instance="n3"}', values: '1000x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 60m
        exp_samples:
          - {labels: '{alertname="OknoApplyLag"}', value: 1}
  - name: leadership wanders
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_cluster_term{job="okno",instance="n1"}', values: '5+1x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_cluster_term{job="okno",instance="n2"}', values: '5x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_cluster_term{job="okno",instance="n3"}', values: '5x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="OknoLeaderChanges"}', value: 1}
  - name: a clock is off
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="CLOCK_DEVIATES",severity="warning"}', values: '1x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="CLOCK_DEVIATES",severity="warning"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="CLOCK_DEVIATES",severity="warning"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoClockDeviates"}', value: 1}
  - name: hashes differ
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="HASH_DIFFERS",severity="warning"}', values: '1x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="HASH_DIFFERS",severity="warning"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="HASH_DIFFERS",severity="warning"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoDataDiffers"}', value: 1}
  - name: calls fail
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_calls_total{job="okno",instance="n1",method="/okno.v1.CaseService/AddDocument",code="Ok"}', values: '0+1000x200'}
      - {series: 'okno_calls_total{job="okno",instance="n1",method="/okno.v1.CaseService/AddDocument",code="Unavailable"}', values: '0+100x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_calls_total{job="okno",instance="n2",method="/okno.v1.CaseService/AddDocument",code="Ok"}', values: '0+1000x200'}
      - {series: 'okno_calls_total{job="okno",instance="n2",method="/okno.v1.CaseService/AddDocument",code="Unavailable"}', values: '0+100x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_calls_total{job="okno",instance="n3",method="/okno.v1.CaseService/AddDocument",code="Ok"}', values: '0+1000x200'}
      - {series: 'okno_calls_total{job="okno",instance="n3",method="/okno.v1.CaseService/AddDocument",code="Unavailable"}', values: '0+100x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="OknoCallsFailing"}', value: 1}
  - name: outcomes are unknown
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_runtime_calls_unknown_total{job="okno",instance="n1"}', values: '0+60x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_runtime_calls_unknown_total{job="okno",instance="n2"}', values: '0+60x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_runtime_calls_unknown_total{job="okno",instance="n3"}', values: '0+60x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="OknoUnknownOutcomes"}', value: 1}
  - name: changes take long
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n1",method="/okno.v1.CaseService/AddDocument",le="0.5"}', values: '0+900x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n1",method="/okno.v1.CaseService/AddDocument",le="1"}', values: '0+900x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n1",method="/okno.v1.CaseService/AddDocument",le="2"}', values: '0+1000x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n1",method="/okno.v1.CaseService/AddDocument",le="+Inf"}', values: '0+1000x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n2",method="/okno.v1.CaseService/AddDocument",le="0.5"}', values: '0+900x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n2",method="/okno.v1.CaseService/AddDocument",le="1"}', values: '0+900x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n2",method="/okno.v1.CaseService/AddDocument",le="2"}', values: '0+1000x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n2",method="/okno.v1.CaseService/AddDocument",le="+Inf"}', values: '0+1000x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n3",method="/okno.v1.CaseService/AddDocument",le="0.5"}', values: '0+900x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n3",method="/okno.v1.CaseService/AddDocument",le="1"}', values: '0+900x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n3",method="/okno.v1.CaseService/AddDocument",le="2"}', values: '0+1000x200'}
      - {series: 'okno_call_seconds_bucket{job="okno",instance="n3",method="/okno.v1.CaseService/AddDocument",le="+Inf"}', values: '0+1000x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="OknoSlowCalls"}', value: 1}
  - name: a visitor waits
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_queue_oldest_waiting_seconds{job="okno",instance="n1"}', values: '1000x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_queue_oldest_waiting_seconds{job="okno",instance="n2"}', values: '300x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_queue_oldest_waiting_seconds{job="okno",instance="n3"}', values: '300x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoVisitorsWaitLong"}', value: 1}
  - name: an entity is quarantined
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_entities_quarantined{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_entities_quarantined{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_entities_quarantined{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoEntityQuarantined"}', value: 1}
  - name: dead letters
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_dead_letters{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_dead_letters{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_dead_letters{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoDeadLetters"}', value: 1}
  - name: timers are overdue
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_runtime_timers_overdue_seconds{job="okno",instance="n1"}', values: '400x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_runtime_timers_overdue_seconds{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_runtime_timers_overdue_seconds{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="OknoTimersOverdue"}', value: 1}
  - name: clients are turned away
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_clients_connections_turned_away_total{job="okno",instance="n1"}', values: '0+10x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_clients_connections_turned_away_total{job="okno",instance="n2"}', values: '7x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_clients_connections_turned_away_total{job="okno",instance="n3"}', values: '7x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="OknoConnectionsTurnedAway"}', value: 1}
  - name: the security log fails
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_security_log_failed{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_security_log_failed{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_security_log_failed{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="OknoSecurityLogFailed"}', value: 1}
  - name: little room
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_disk_level{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_disk_level{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_disk_level{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoDiskLow"}', value: 1}
  - name: no room
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_disk_level{job="okno",instance="n1"}', values: '2x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_disk_level{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_disk_level{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="OknoDiskFull"}', value: 1}
  - name: a disk fills up
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_disk_free_bytes{job="okno",instance="n1"}', values: '1e12-3e9x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_disk_free_bytes{job="okno",instance="n2"}', values: '1e12-1e6x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_disk_free_bytes{job="okno",instance="n3"}', values: '1e12-1e6x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 100m
        exp_samples:
          - {labels: '{alertname="OknoDiskFillsUp"}', value: 1}
  - name: a slow disk
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_cluster_raft_persist_seconds_total{job="okno",instance="n1"}', values: '0+20x200'}
      - {series: 'okno_cluster_raft_fsyncs_total{job="okno",instance="n1"}', values: '0+100x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_cluster_raft_persist_seconds_total{job="okno",instance="n2"}', values: '0+0.5x200'}
      - {series: 'okno_cluster_raft_fsyncs_total{job="okno",instance="n2"}', values: '0+100x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_cluster_raft_persist_seconds_total{job="okno",instance="n3"}', values: '0+0.5x200'}
      - {series: 'okno_cluster_raft_fsyncs_total{job="okno",instance="n3"}', values: '0+100x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="OknoDiskSlow"}', value: 1}
  - name: writes are slowed down
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_storage_rocksdb_delayed_write_bytes_per_second{job="okno",instance="n1"}', values: '1e6x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_storage_rocksdb_delayed_write_bytes_per_second{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_storage_rocksdb_delayed_write_bytes_per_second{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoDatabaseStalled"}', value: 1}
  - name: background errors
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_storage_rocksdb_background_errors_total{job="okno",instance="n1"}', values: '0x5 1x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_storage_rocksdb_background_errors_total{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_storage_rocksdb_background_errors_total{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="OknoDatabaseErrors"}', value: 1}
  - name: descriptors run out
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'process_open_fds{job="okno",instance="n1"}', values: '900x200'}
      - {series: 'process_max_fds{job="okno",instance="n1"}', values: '1024x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'process_open_fds{job="okno",instance="n2"}', values: '300x200'}
      - {series: 'process_max_fds{job="okno",instance="n2"}', values: '1024x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'process_open_fds{job="okno",instance="n3"}', values: '300x200'}
      - {series: 'process_max_fds{job="okno",instance="n3"}', values: '1024x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="OknoDescriptorsLow"}', value: 1}
  - name: no descriptor is left to count them with
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'process_open_fds{job="okno",instance="n1"}', values: '900x6 stale'}
      - {series: 'process_max_fds{job="okno",instance="n1"}', values: '1024x6 stale'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'process_open_fds{job="okno",instance="n2"}', values: '300x200'}
      - {series: 'process_max_fds{job="okno",instance="n2"}', values: '1024x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'process_open_fds{job="okno",instance="n3"}', values: '300x200'}
      - {series: 'process_max_fds{job="okno",instance="n3"}', values: '1024x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="OknoDescriptorsLow"}', value: 1}
  - name: the backup is old
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '90000x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="OknoBackupOverdue"}', value: 1}
  - name: no backup for years
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '9000000000x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="OknoBackupOverdue"}', value: 1}
  - name: nobody tells of backups
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 150m
        exp_samples:
          - {labels: '{alertname="OknoBackupAbsent"}', value: 1}
  - name: the archive is behind
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
      - {series: 'okno_archive_lag_seconds{job="okno",instance="n2"}', values: '100x200'}
      - {series: 'okno_archive_writes{job="okno",instance="n1"}', values: '0x200'}
      - {series: 'okno_archive_writes{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_archive_writes{job="okno",instance="n3"}', values: '0x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoArchiveBehind"}', value: 1}
  - name: the target is away and nobody archives
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
      - {series: 'okno_archive_lag_seconds{job="okno",instance="n1"}', values: '1+60x200'}
      - {series: 'okno_archive_lag_seconds{job="okno",instance="n2"}', values: '1+60x200'}
      - {series: 'okno_archive_lag_seconds{job="okno",instance="n3"}', values: '1+60x200'}
      - {series: 'okno_archive_writes{job="okno",instance="n1"}', values: '0x200'}
      - {series: 'okno_archive_writes{job="okno",instance="n2"}', values: '1 0x200'}
      - {series: 'okno_archive_writes{job="okno",instance="n3"}', values: '0x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoArchiveBehind"}', value: 1}
  - name: one node sees the archive late and another writes it
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
      - {series: 'okno_archive_lag_seconds{job="okno",instance="n1"}', values: '100x200'}
      - {series: 'okno_archive_lag_seconds{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_archive_writes{job="okno",instance="n1"}', values: '0x200'}
      - {series: 'okno_archive_writes{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_archive_writes{job="okno",instance="n3"}', values: '0x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples: []
  - name: files of the backups are damaged
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
      - {series: 'okno_archive_lag_seconds{job="okno",instance="n2"}', values: '4x200'}
      - {series: 'okno_backup_damaged_files{job="okno",instance="n1"}', values: '0x2 3x200'}
      - {series: 'okno_backup_damaged_files{job="okno",instance="n2"}', values: '0x2 3x200'}
      - {series: 'okno_archive_writes{job="okno",instance="n1"}', values: '0x200'}
      - {series: 'okno_archive_writes{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_archive_writes{job="okno",instance="n3"}', values: '0x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoBackupDamaged"}', value: 1}
  - name: mains lost
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="ON_BATTERY",severity="warning"}', values: '1x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="ON_BATTERY",severity="warning"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="ON_BATTERY",severity="warning"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="OknoOnBattery"}', value: 1}
  - name: battery low
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="ON_BATTERY",severity="warning"}', values: '1x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="BATTERY_LOW",severity="warning"}', values: '1x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="ON_BATTERY",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="BATTERY_LOW",severity="warning"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="ON_BATTERY",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="BATTERY_LOW",severity="warning"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="OknoOnBattery"}', value: 1}
          - {labels: '{alertname="OknoBatteryLow"}', value: 1}
  - name: the battery was low and the node is gone
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="ON_BATTERY",severity="warning"}', values: '1x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="BATTERY_LOW",severity="warning"}', values: '0 1 stale'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="ON_BATTERY",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="BATTERY_LOW",severity="warning"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="ON_BATTERY",severity="warning"}', values: '0x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="BATTERY_LOW",severity="warning"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="OknoOnBattery"}', value: 1}
          - {labels: '{alertname="OknoBatteryLow"}', value: 1}
  - name: the UPS is silent
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="UPS_UNREACHABLE",severity="warning"}', values: '1x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="UPS_UNREACHABLE",severity="warning"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="UPS_UNREACHABLE",severity="warning"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="OknoUpsUnreachable"}', value: 1}
  - name: a certificate ends
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_peers_certificate_expiry_timestamp_seconds{job="okno",instance="n1"}', values: '1e6x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_peers_certificate_expiry_timestamp_seconds{job="okno",instance="n2"}', values: '3e7x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_peers_certificate_expiry_timestamp_seconds{job="okno",instance="n3"}', values: '3e7x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoCertificateExpires"}', value: 1}
  - name: certificate files are wrong
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="TLS_CLIENTS_FILES",severity="warning"}', values: '1x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="TLS_CLIENTS_FILES",severity="warning"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="TLS_CLIENTS_FILES",severity="warning"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoCertificateFiles"}', value: 1}
  - name: a caller's certificate ends soon
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="TLS_CLIENTS_CALLERS",severity="warning"}', values: '1x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="TLS_CLIENTS_CALLERS",severity="warning"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="TLS_CLIENTS_CALLERS",severity="warning"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoCallerCertificateEnds"}', value: 1}
  - name: a revocation list is over
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="TLS_CLIENTS_REVOCATION_LISTS",severity="alarm"}', values: '1x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="TLS_CLIENTS_REVOCATION_LISTS",severity="alarm"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="TLS_CLIENTS_REVOCATION_LISTS",severity="alarm"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoRevocationListOver"}', value: 1}
  - name: a revocation list ends soon
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="TLS_PEERS_REVOCATION_ENDS",severity="warning"}', values: '1x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="TLS_PEERS_REVOCATION_ENDS",severity="warning"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="TLS_PEERS_REVOCATION_ENDS",severity="warning"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoRevocationListEnds"}', value: 1}
  - name: the clocks do not agree and nothing can be stamped
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="CLOCK_STEP",severity="alarm"}', values: '1x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="CLOCK_STEP",severity="alarm"}', values: '0x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n3",kind="CLOCK_STEP",severity="alarm"}', values: '0x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoClocksApart"}', value: 1}
  - name: alarms about restores, time, memory and revocations
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="BACKUP_GAP",severity="alarm"}', values: '1x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="BACKUP_UPKEEP",severity="alarm"}', values: '1x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="HISTORY_FORKED",severity="alarm"}', values: '1x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="SITE_UNARCHIVED",severity="alarm"}', values: '1x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="TIME_JUMPED",severity="alarm"}', values: '1x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="MEMORY_HIGH",severity="alarm"}', values: '1x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="TLS_REVOCATION_UNDONE",severity="alarm"}', values: '1x200'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoBackupGap"}', value: 1}
          - {labels: '{alertname="OknoBackupUpkeep"}', value: 1}
          - {labels: '{alertname="OknoHistoryForked"}', value: 1}
          - {labels: '{alertname="OknoSiteUnarchived"}', value: 1}
          - {labels: '{alertname="OknoTimeInDoubt"}', value: 1}
          - {labels: '{alertname="OknoMemoryHigh"}', value: 1}
          - {labels: '{alertname="OknoRevocationUndone"}', value: 1}
  - name: a security log is cut and the audit trail is not copied
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n1"}', values: '3600x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="AUDIT_TRAIL_CUT",severity="alarm"}', values: '1x10 0x190'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="AUDIT_TRAIL_BEHIND",severity="warning"}', values: '1x10 0x190'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoAuditTrailCut"}', value: 1}
          - {labels: '{alertname="OknoAuditTrailBehind"}', value: 1}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples: []
  - name: the bucket fails and has lost files
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n1"}', values: '3600x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="BUCKET_DAMAGED",severity="alarm"}', values: '1x10 0x190'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="BUCKET_FAILS",severity="warning"}', values: '1x10 0x190'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoBucketDamaged"}', value: 1}
          - {labels: '{alertname="OknoBucketFails"}', value: 1}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples: []
  - name: a file is lost and a node lacks others
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n1"}', values: '3600x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="FILES_LOST",severity="alarm"}', values: '1x10 0x190'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="FILES_LACKING",severity="warning"}', values: '1x10 0x190'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoFilesAtRisk"}', value: 1}
          - {labels: '{alertname="OknoFilesLacking"}', value: 1}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples: []
  - name: the virus scanner is down and a file exceeds its limit
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n1"}', values: '3600x200'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="SCANNER_DOWN",severity="alarm"}', values: '1x10 0x190'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="SCANNER_LIMIT",severity="warning"}', values: '1x10 0x190'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoVirusScannerDown"}', value: 1}
          - {labels: '{alertname="OknoVirusScannerLimit"}', value: 1}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples: []
  - name: a young node writes its first files
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x200'}
      - {series: 'okno_disk_free_bytes{job="okno",instance="n1"}', values: '_x50 1e12-3e9x150'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x200'}
      - {series: 'okno_disk_free_bytes{job="okno",instance="n2"}', values: '1e12-1e6x200'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x200'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x200'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x200'}
      - {series: 'okno_disk_free_bytes{job="okno",instance="n3"}', values: '1e12-1e6x200'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x200'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 100m
        exp_samples: []
  - name: a window is left while visitors wait
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_queue_tickets{job="okno",instance="n1",state="waiting"}', values: '5x300'}
      - {series: 'okno_queue_tickets{job="okno",instance="n1",state="called"}', values: '0x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n1",state="open"}', values: '9x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n1",state="break"}', values: '1x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n1",state="unattended"}', values: '0x20 1x280'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'okno_queue_tickets{job="okno",instance="n2",state="waiting"}', values: '5x300'}
      - {series: 'okno_queue_tickets{job="okno",instance="n2",state="called"}', values: '0x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n2",state="open"}', values: '9x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n2",state="break"}', values: '1x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n2",state="unattended"}', values: '0x20 1x280'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_queue_tickets{job="okno",instance="n3",state="waiting"}', values: '5x300'}
      - {series: 'okno_queue_tickets{job="okno",instance="n3",state="called"}', values: '0x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n3",state="open"}', values: '9x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n3",state="break"}', values: '1x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n3",state="unattended"}', values: '0x20 1x280'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 24m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="OknoWindowUnattended"}', value: 1}
  - name: windows are left for the night
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_queue_tickets{job="okno",instance="n1",state="waiting"}', values: '0x300'}
      - {series: 'okno_queue_tickets{job="okno",instance="n1",state="called"}', values: '0x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n1",state="open"}', values: '9x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n1",state="break"}', values: '1x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n1",state="unattended"}', values: '3x300'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'okno_queue_tickets{job="okno",instance="n2",state="waiting"}', values: '0x300'}
      - {series: 'okno_queue_tickets{job="okno",instance="n2",state="called"}', values: '0x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n2",state="open"}', values: '9x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n2",state="break"}', values: '1x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n2",state="unattended"}', values: '3x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_queue_tickets{job="okno",instance="n3",state="waiting"}', values: '0x300'}
      - {series: 'okno_queue_tickets{job="okno",instance="n3",state="called"}', values: '0x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n3",state="open"}', values: '9x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n3",state="break"}', values: '1x300'}
      - {series: 'okno_queue_windows{job="okno",instance="n3",state="unattended"}', values: '3x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 100m
        exp_samples: []
  - name: a breaker opens, tries and opens again
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="waiting"}', values: '9x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n1",channel="egrn"}', values: '0x10 2x5 1x1 2x283'}
      - {series: 'okno_channel_paused{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="fns",state="waiting"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="fns",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="fns",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="fns",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n1",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n1",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n1",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n1",channel="fns"}', values: '0+10x300'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="waiting"}', values: '9x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n2",channel="egrn"}', values: '0x10 2x5 1x1 2x283'}
      - {series: 'okno_channel_paused{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="fns",state="waiting"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="fns",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="fns",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="fns",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n2",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n2",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n2",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n2",channel="fns"}', values: '0+10x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="waiting"}', values: '9x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n3",channel="egrn"}', values: '0x10 2x5 1x1 2x283'}
      - {series: 'okno_channel_paused{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="fns",state="waiting"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="fns",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="fns",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="fns",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n3",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n3",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n3",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n3",channel="fns"}', values: '0+10x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 14m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="OknoChannelBreakerOpen"}', value: 1}
  - name: a breaker closes at the first probe
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="waiting"}', values: '9x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n1",channel="egrn"}', values: '0x10 2x1 1x1 0x287'}
      - {series: 'okno_channel_paused{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n1",channel="egrn"}', values: '0+10x300'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="waiting"}', values: '9x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n2",channel="egrn"}', values: '0x10 2x1 1x1 0x287'}
      - {series: 'okno_channel_paused{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n2",channel="egrn"}', values: '0+10x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="waiting"}', values: '9x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n3",channel="egrn"}', values: '0x10 2x1 1x1 0x287'}
      - {series: 'okno_channel_paused{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n3",channel="egrn"}', values: '0+10x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 60m
        exp_samples: []
  - name: a backlog is old though some of it goes out
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="waiting"}', values: '900x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="out"}', values: '2x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n1",channel="egrn"}', values: '0+60x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n1",channel="egrn"}', values: '0+10x300'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="waiting"}', values: '900x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="out"}', values: '2x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n2",channel="egrn"}', values: '0+60x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n2",channel="egrn"}', values: '0+10x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="waiting"}', values: '900x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="out"}', values: '2x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n3",channel="egrn"}', values: '0+60x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n3",channel="egrn"}', values: '0+10x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 200m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 280m
        exp_samples:
          - {labels: '{alertname="OknoChannelBehind"}', value: 1}
  - name: one message is worked on for days
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="waiting"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="out"}', values: '1x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n1",channel="egrn"}', values: '86400+60x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n1",channel="egrn"}', values: '7x300'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="waiting"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="out"}', values: '1x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n2",channel="egrn"}', values: '86400+60x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n2",channel="egrn"}', values: '7x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="waiting"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="out"}', values: '1x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n3",channel="egrn"}', values: '86400+60x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n3",channel="egrn"}', values: '7x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 280m
        exp_samples: []
  - name: nobody takes messages
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="waiting"}', values: '0x30 4x270'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n1",channel="egrn"}', values: '7x300'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="waiting"}', values: '0x30 4x270'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n2",channel="egrn"}', values: '7x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="waiting"}', values: '0x30 4x270'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n3",channel="egrn"}', values: '7x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 34m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 45m
        exp_samples:
          - {labels: '{alertname="OknoChannelUnserved"}', value: 1}
  - name: a strict channel has its one message out
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="waiting"}', values: '4x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="out"}', values: '1x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n1",channel="egrn"}', values: '7x300'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="waiting"}', values: '4x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="out"}', values: '1x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n2",channel="egrn"}', values: '7x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="waiting"}', values: '4x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="out"}', values: '1x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n3",channel="egrn"}', values: '7x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 100m
        exp_samples: []
  - name: a channel is paused and forgotten
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="waiting"}', values: '4x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n1",channel="egrn"}', values: '0x30 1x270'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n1",channel="egrn"}', values: '7x300'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="waiting"}', values: '4x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n2",channel="egrn"}', values: '0x30 1x270'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n2",channel="egrn"}', values: '7x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="waiting"}', values: '4x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="dead"}', values: '0x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n3",channel="egrn"}', values: '0x30 1x270'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n3",channel="egrn"}', values: '7x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 200m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 280m
        exp_samples:
          - {labels: '{alertname="OknoChannelPaused"}', value: 1}
  - name: requests were given up on two channels
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="waiting"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="egrn",state="dead"}', values: '0x10 2x290'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n1",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n1",channel="egrn"}', values: '0+10x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="fns",state="waiting"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="fns",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="fns",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n1",channel="fns",state="dead"}', values: '1x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n1",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n1",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n1",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n1",channel="fns"}', values: '0+10x300'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="waiting"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="egrn",state="dead"}', values: '0x10 2x290'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n2",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n2",channel="egrn"}', values: '0+10x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="fns",state="waiting"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="fns",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="fns",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n2",channel="fns",state="dead"}', values: '1x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n2",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n2",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n2",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n2",channel="fns"}', values: '0+10x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="waiting"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="egrn",state="dead"}', values: '0x10 2x290'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n3",channel="egrn"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n3",channel="egrn"}', values: '0+10x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="fns",state="waiting"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="fns",state="out"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="fns",state="asking"}', values: '0x300'}
      - {series: 'okno_channel_messages{job="okno",instance="n3",channel="fns",state="dead"}', values: '1x300'}
      - {series: 'okno_channel_oldest_seconds{job="okno",instance="n3",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_breaker{job="okno",instance="n3",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_paused{job="okno",instance="n3",channel="fns"}', values: '0x300'}
      - {series: 'okno_channel_handed_out_total{job="okno",instance="n3",channel="fns"}', values: '0+10x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="OknoChannelDeadLetters"}', value: 1}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoChannelDeadLetters"}', value: 2}
  - name: a connector is gone
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_connector_running{job="okno",instance="n1",connector="egrn"}', values: '1x10 0x290'}
      - {series: 'okno_connector_starts_total{job="okno",instance="n1",connector="egrn"}', values: '1x300'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 12m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoConnectorDown"}', value: 1}
  - name: a connector was started again once
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_connector_running{job="okno",instance="n1",connector="egrn"}', values: '1x10 0x1 1x288'}
      - {series: 'okno_connector_starts_total{job="okno",instance="n1",connector="egrn"}', values: '1x11 2x288'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 13m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples: []
  - name: the ledger of erasures is behind
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="ERASURE_LEDGER_BEHIND"}', values: '0x15 1x280'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 12m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="OknoErasureLedger"}', value: 1}
  - name: the restored data is damaged
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="RESTORE_DAMAGED"}', values: '0x15 1x280'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 12m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="OknoRestoreDamaged"}', value: 1}
  - name: the standby goes silent, and later the site is fenced
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n1"}', values: '3600x300'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="STANDBY_SILENT"}', values: '0x200 1x30 0x60'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="SITE_FENCED"}', values: '0x250 1x40'}
      - {series: 'up{job="okno-standby",instance="b1"}', values: '1x300'}
      - {series: 'okno_standby_follows{job="okno-standby",instance="b1"}', values: '1x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 190m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 220m
        exp_samples:
          - {labels: '{alertname="OknoStandby"}', value: 1}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 260m
        exp_samples:
          - {labels: '{alertname="OknoSiteClosed"}', value: 1}
  - name: the data is not encrypted
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="DATA_UNENCRYPTED"}', values: '0x15 1x280'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 12m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="OknoDataUnencrypted"}', value: 1}
  - name: checkpoints are not signed
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="CHECKPOINTS_FAIL"}', values: '0x15 1x280'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 12m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="OknoCheckpointsFail"}', value: 1}
  - name: the SIEM is unreachable
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="SIEM_BEHIND"}', values: '0x15 1x280'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 12m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="OknoSiemBehind"}', value: 1}
  - name: an office server receives no responses
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_alarm{job="okno",instance="n1",kind="OFFICE_EXCHANGE_FAILS"}', values: '0x15 1x280'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 12m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="OknoOfficeExchangeFails"}', value: 1}
  - name: the alarm NO_LEADER is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="NO_LEADER"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoNodeWithoutLeader"}', value: 1}
  - name: the alarm SIGNER_DOWN is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="SIGNER_DOWN"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoSignerFails"}', value: 1}
  - name: the alarm SIGNER_NEEDS_RENEWAL is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="SIGNER_NEEDS_RENEWAL"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoSignerNeedsRenewal"}', value: 1}
  - name: the alarm CONNECTOR_ABSENT is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="CONNECTOR_ABSENT"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoConnectorMissing"}', value: 1}
  - name: the alarm CONNECTOR_PROBLEM is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="CONNECTOR_PROBLEM"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoConnectorProblem"}', value: 1}
  - name: the alarm CHANNEL_PARKED is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="CHANNEL_PARKED"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoChannelParked"}', value: 1}
  - name: the alarm FEED_BEHIND is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="FEED_BEHIND"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoFeedBehind"}', value: 1}
  - name: the alarm OFFICE_WORKS_ALONE is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="OFFICE_WORKS_ALONE"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoOfficeOffline"}', value: 1}
  - name: the alarm OFFICE_TASKS_WAIT is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="OFFICE_TASKS_WAIT"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoOfficeTasksWait"}', value: 1}
  - name: the alarm OFFICE_CASE_TOO_LARGE is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="OFFICE_CASE_TOO_LARGE"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoOfficeCaseTooLarge"}', value: 1}
  - name: the alarm BACKUP_ABSENT is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="BACKUP_ABSENT"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoBackupTrouble"}', value: 1}
  - name: the alarm SCAN_PROGRAM_MISSING is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="SCAN_PROGRAM_MISSING"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoScanHost"}', value: 1}
  - name: the alarm DUTY_FAILS is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="DUTY_FAILS"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoDutyFails"}', value: 1}
  - name: the alarm MEMBER_SLOW is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="MEMBER_SLOW"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoMemberSlow"}', value: 1}
  - name: the alarm PURGE_FAILS is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="PURGE_FAILS"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoPurgeFails"}', value: 1}
  - name: the alarm ACCESS_LEGACY is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="ACCESS_LEGACY"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoAccessLegacy"}', value: 1}
  - name: the alarm TICKETS_EXHAUSTED is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="TICKETS_EXHAUSTED"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 2m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoTicketsExhausted"}', value: 1}
  - name: the alarm CALENDAR_MISSING is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="CALENDAR_MISSING"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoCalendarMissing"}', value: 1}
  - name: the alarm SECURITY_LOG_FILES is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="SECURITY_LOG_FILES"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoSecurityLogFiles"}', value: 1}
  - name: the alarm UPS_ON_BATTERY is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="UPS_ON_BATTERY"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoUpsOnBattery"}', value: 1}
  - name: the alarm UPS_BATTERY_WEAK is raised
    interval: 1m
    input_series:
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x20'}
      - {series: 'okno_alarm{job="okno",instance="n2",kind="UPS_BATTERY_WEAK"}', values: '0x2 1x17'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="OknoUpsBatteryWeak"}', value: 1}
  - name: a connector ends again and again
    interval: 1m
    input_series:
      - {series: 'up{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n1"}', values: '1x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n1"}', values: '3x300'}
      - {series: 'okno_connector_running{job="okno",instance="n1",connector="egrn"}', values: '1x300'}
      - {series: 'okno_connector_starts_total{job="okno",instance="n1",connector="egrn"}', values: '1x10 2+1x280'}
      - {series: 'up{job="okno",instance="n2"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n2"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n2"}', values: '3x300'}
      - {series: 'up{job="okno",instance="n3"}', values: '1x300'}
      - {series: 'okno_cluster_leader{job="okno",instance="n3"}', values: '0x300'}
      - {series: 'okno_cluster_members{job="okno",instance="n3"}', values: '3x300'}
      - {series: 'okno_backup_age_seconds{job="okno",instance="n2"}', values: '3600x300'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 12m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="OknoConnectorRestarts"}', value: 1}
