# Alert rules for Okno. Give each cluster a scrape job whose name begins with `okno` and whose targets are all its nodes:
#
#   scrape_configs:
#     - job_name: okno
#       scrape_interval: 15s
#       static_configs: [{targets: ["node-1:7402", "node-2:7402", "node-3:7402"]}]
#
# The rules group by job. Every alert has a Russian summary and runbook (`summary_ru`, `runbook_url_ru`) for use in
# Alertmanager templates. The links point to the files that the package installs, so that runbooks can be read on any node
# without a network. If you publish them elsewhere, replace file:///usr/share/doc/okno/ with that address.
# rules_test.yml tests the rules. Other tests check that every alarm of a node fires an alert, and that
# docs/operator/metrics.md lists every metric used here.
groups:
  - name: okno-cluster
    rules:
      - alert: OknoNodeDown
        expr: 'up{job=~"okno.*"} == 0'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A node is down
          summary_ru: Узел не отвечает
          description: '{{ $labels.instance }} has not answered Prometheus for a minute.'
          runbook_url: file:///usr/share/doc/okno/runbooks/member-down.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/member-down.md
      - alert: OknoNoLeader
        expr: '(max by (job) (okno_cluster_leader) or max by (job) (up{job=~"okno.*"})) == 0'
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: The cluster has no leader
          summary_ru: В кластере нет лидера
          description: 'Writes are stopped until a leader is elected; running nodes still serve reads with consistency LOCAL.'
          runbook_url: file:///usr/share/doc/okno/runbooks/no-leader.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/no-leader.md
      - alert: OknoMemberDisconnected
        expr: 'okno_cluster_member_connected == 0'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Two members are disconnected
          summary_ru: Нет связи между двумя узлами
          description: '{{ $labels.instance }} has no connection to member {{ $labels.member }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/member-down.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/member-down.md
      - alert: OknoQuorumAtRisk
        expr: 'count by (job) (up{job=~"okno.*"} == 1 unless on (job, instance) (okno_cluster_phase{phase="quarantined"} == 1 or okno_standby_follows)) <= floor(max by (job) (okno_cluster_members) / 2) + 1 and on (job) max by (job) (okno_cluster_members) > 1'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Quorum is at risk
          summary_ru: Кворум под угрозой
          description: 'Only {{ $value }} nodes are up and not quarantined, which is a bare majority or less.'
          runbook_url: file:///usr/share/doc/okno/runbooks/quorum-at-risk.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/quorum-at-risk.md
      - alert: OknoNodeQuarantined
        expr: 'okno_cluster_phase{phase="quarantined"} == 1'
        labels: {severity: critical}
        annotations:
          summary: A node is quarantined
          summary_ru: Узел в карантине
          description: '{{ $labels.instance }} found its data invalid and neither votes nor serves clients; oknoctl status shows the reason and remedy.'
          runbook_url: file:///usr/share/doc/okno/runbooks/node-quarantined.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/node-quarantined.md
      - alert: OknoNodeNotServing
        expr: 'okno_cluster_phase{phase=~"starting|pinning"} == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A node is not becoming ready
          summary_ru: Узел не переходит в рабочее состояние
          description: '{{ $labels.instance }} has been {{ $labels.phase }} for five minutes.'
          runbook_url: file:///usr/share/doc/okno/runbooks/node-not-serving.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/node-not-serving.md
      - alert: OknoApplyLag
        expr: 'max by (job) (okno_cluster_commit_index) - on (job) group_right () okno_cluster_applied_index > 20000'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A node is lagging
          summary_ru: Узел отстаёт
          description: '{{ $labels.instance }} is {{ $value }} entries behind.'
          runbook_url: file:///usr/share/doc/okno/runbooks/apply-lag.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/apply-lag.md
      - alert: OknoLeaderChanges
        expr: 'changes(okno_cluster_term[15m]) > 3'
        labels: {severity: warning}
        annotations:
          summary: The leader changes frequently
          summary_ru: Лидер часто меняется
          description: '{{ $labels.instance }} saw {{ $value }} new Raft terms within 15 minutes.'
          runbook_url: file:///usr/share/doc/okno/runbooks/leader-changes.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/leader-changes.md
      - alert: OknoClockDeviates
        expr: 'okno_alarm{kind="CLOCK_DEVIATES"} == 1'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A node's clock is skewed
          summary_ru: Часы узла расходятся с остальными
          description: 'The clock of {{ $labels.instance }} differs from the median of all members by more than 500 ms.'
          runbook_url: file:///usr/share/doc/okno/runbooks/clock-deviates.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/clock-deviates.md
      - alert: OknoClocksApart
        expr: 'okno_alarm{kind="CLOCK_STEP"} == 1'
        labels: {severity: critical}
        annotations:
          summary: Writes are refused because clocks disagree
          summary_ru: Изменения отклоняются из-за расхождения часов
          description: 'The leader {{ $labels.instance }} cannot assign timestamps: clocks jumped ahead by more than 10 minutes and they disagree or the step is not accepted yet.'
          runbook_url: file:///usr/share/doc/okno/runbooks/clock-deviates.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/clock-deviates.md
      - alert: OknoDataDiffers
        expr: 'okno_alarm{kind=~"HASH_DIFFERS|HASH_TIE|SCRUB_DAMAGE"} == 1'
        labels: {severity: critical}
        annotations:
          summary: Node data has diverged or is corrupt
          summary_ru: Данные узлов расходятся или повреждены
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/damaged-data.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/damaged-data.md
      - alert: OknoFilesAtRisk
        expr: 'okno_alarm{kind=~"FILES_CLOSED|FILES_LOST"} == 1'
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A node cannot use its file key, or a file has no intact replica
          summary_ru: Узлу недоступен ключ файлов либо у файла нет целой реплики
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/files.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/files.md
      - alert: OknoBucketFails
        expr: 'okno_alarm{kind=~"BUCKET_FAILS|BUCKET_VERSIONED"} == 1'
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: A node cannot use the bucket of old files
          summary_ru: Узел не может работать с объектным хранилищем старых файлов
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/bucket.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/bucket.md
      - alert: OknoBucketDamaged
        expr: 'okno_alarm{kind="BUCKET_DAMAGED"} == 1'
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Files are missing or damaged in the bucket
          summary_ru: В объектном хранилище пропали или повреждены файлы
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/bucket.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/bucket.md
      - alert: OknoFilesLacking
        expr: 'okno_alarm{kind="FILES_LACKING"} == 1'
        labels: {severity: warning}
        annotations:
          summary: A node is missing files
          summary_ru: На узле не хватает файлов
          description: '{{ $labels.instance }} has failed to fetch some files for ten minutes.'
          runbook_url: file:///usr/share/doc/okno/runbooks/files.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/files.md
      - alert: OknoVirusScannerDown
        expr: 'okno_alarm{kind="SCANNER_DOWN"} == 1'
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A node cannot reach the virus scanner and refuses uploads
          summary_ru: Узлу недоступен антивирус, загрузка файлов отклоняется
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/virus-scanner.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/virus-scanner.md
      - alert: OknoVirusScannerLimit
        expr: 'okno_alarm{kind="SCANNER_LIMIT"} == 1'
        labels: {severity: warning}
        annotations:
          summary: A file was too large for the virus scanner
          summary_ru: Файл оказался слишком велик для антивируса
          description: '{{ $labels.instance }} has refused a file within the last hour.'
          runbook_url: file:///usr/share/doc/okno/runbooks/virus-scanner.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/virus-scanner.md
  - name: okno-service
    rules:
      - alert: OknoCallsFailing
        expr: 'sum by (job) (rate(okno_calls_total{code=~"Internal|Unavailable|ResourceExhausted|Aborted|DeadlineExceeded"}[5m])) / sum by (job) (rate(okno_calls_total[5m])) > 0.05'
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Calls are failing
          summary_ru: Вызовы завершаются ошибками
          description: '{{ $value | humanizePercentage }} of calls fail.'
          runbook_url: file:///usr/share/doc/okno/runbooks/calls-failing.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/calls-failing.md
      - alert: OknoUnknownOutcomes
        expr: 'sum by (job) (rate(okno_runtime_calls_unknown_total[5m])) > 0.1'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Writes end with unknown outcomes
          summary_ru: Результат изменений остаётся неизвестным
          description: '{{ $value }} writes per second end with an unknown outcome.'
          runbook_url: file:///usr/share/doc/okno/runbooks/calls-failing.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/calls-failing.md
      - alert: OknoSlowCalls
        expr: 'histogram_quantile(0.99, sum by (job, le) (rate(okno_call_seconds_bucket{method=~".*/(OpenCase|AddDocument|AdvanceCase|TakeTicket|CallNext|BeginService|FinishService)"}[5m]))) > 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Write latency is high
          summary_ru: Изменения выполняются медленно
          description: 'The p99 latency of writes is {{ $value }} s.'
          runbook_url: file:///usr/share/doc/okno/runbooks/slow-calls.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/slow-calls.md
      - alert: OknoVisitorsWaitLong
        expr: 'max by (job) (okno_queue_oldest_waiting_seconds) > 900'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A visitor has waited over 15 minutes
          summary_ru: Посетитель ждёт дольше 15 минут
          description: 'The longest current wait is {{ $value | humanizeDuration }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/visitors-wait.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/visitors-wait.md
      - alert: OknoEntityQuarantined
        expr: 'max by (job) (okno_entities_quarantined) > 0'
        labels: {severity: warning}
        annotations:
          summary: Entities are quarantined after repeated panics
          summary_ru: Сущности в карантине после повторных сбоев
          description: '{{ $value }} entities are quarantined until an administrator releases them.'
          runbook_url: file:///usr/share/doc/okno/runbooks/entity-quarantined.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/entity-quarantined.md
      - alert: OknoDeadLetters
        expr: 'max by (job) (okno_dead_letters) > 0'
        labels: {severity: warning}
        annotations:
          summary: Messages between entities were not delivered
          summary_ru: Не доставлены сообщения между сущностями
          description: '{{ $value }} messages are dead letters.'
          runbook_url: file:///usr/share/doc/okno/runbooks/dead-letters.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/dead-letters.md
      - alert: OknoTimersOverdue
        expr: 'max by (job) (okno_runtime_timers_overdue_seconds) > 300'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Timers are overdue
          summary_ru: Таймеры запаздывают
          description: 'The oldest due timer is {{ $value | humanizeDuration }} late, so case deadlines may be marked late.'
          runbook_url: file:///usr/share/doc/okno/runbooks/timers-overdue.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/timers-overdue.md
      - alert: OknoConnectionsTurnedAway
        expr: 'rate(okno_clients_connections_turned_away_total[5m]) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Client connections are rejected
          summary_ru: Узел отклоняет подключения клиентов
          description: '{{ $labels.instance }} has reached its connection limit.'
          runbook_url: file:///usr/share/doc/okno/runbooks/connections.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/connections.md
      - alert: OknoAuditTrailCut
        expr: 'okno_alarm{kind="AUDIT_TRAIL_CUT"} == 1'
        labels: {severity: critical}
        annotations:
          summary: A security log has lost records
          summary_ru: Из журнала безопасности пропали записи
          description: '{{ $labels.instance }} has found that a security log was cut or replaced.'
          runbook_url: file:///usr/share/doc/okno/runbooks/audit-trail.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/audit-trail.md
      - alert: OknoAuditTrailBehind
        expr: 'okno_alarm{kind="AUDIT_TRAIL_BEHIND"} == 1'
        labels: {severity: warning}
        annotations:
          summary: The audit trail is not copied or indexed
          summary_ru: Журнал аудита не копируется или не индексируется
          description: '{{ $labels.instance }} has failed to copy or maintain the audit trail for ten minutes.'
          runbook_url: file:///usr/share/doc/okno/runbooks/audit-trail.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/audit-trail.md
      - alert: OknoSecurityLogFailed
        expr: 'okno_security_log_failed == 1'
        labels: {severity: critical}
        annotations:
          summary: The security log cannot be written
          summary_ru: Не пишется журнал безопасности
          description: '{{ $labels.instance }} refuses reads of personal data, because they cannot be recorded.'
          runbook_url: file:///usr/share/doc/okno/runbooks/security-log.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/security-log.md
      - alert: OknoErasureLedger
        expr: 'okno_alarm{kind=~"ERASURE_LEDGER_BEHIND|ERASURES_PENDING"} == 1'
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Erasures are not recorded with the backups, or a restored node has not repeated them
          summary_ru: Уничтожение данных не записано в хранилище копий или не повторено после восстановления
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/erasure-ledger.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/erasure-ledger.md
      - alert: OknoRestoreDamaged
        expr: 'okno_alarm{kind="RESTORE_DAMAGED"} == 1'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The restored data has failed its verification
          summary_ru: Восстановленные данные не прошли проверку
          description: '{{ $labels.instance }} serves damaged data and takes no backups. Restore again from an older backup.'
          runbook_url: file:///usr/share/doc/okno/runbooks/restore-damaged.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/restore-damaged.md
      - alert: OknoDataUnencrypted
        expr: 'okno_alarm{kind="DATA_UNENCRYPTED"} == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Data or backups are not encrypted
          summary_ru: Данные или резервные копии не зашифрованы
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/unencrypted.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/unencrypted.md
      - alert: OknoCheckpointsFail
        expr: 'okno_alarm{kind="CHECKPOINTS_FAIL"} == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Checkpoints of the journal are not signed
          summary_ru: Контрольные точки журнала не подписываются
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/checkpoints.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/checkpoints.md
      - alert: OknoSiemBehind
        expr: 'okno_alarm{kind="SIEM_BEHIND"} == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Security events do not reach the SIEM
          summary_ru: События безопасности не уходят в SIEM
          description: 'The security log of {{ $labels.instance }} waits to be sent.'
          runbook_url: file:///usr/share/doc/okno/runbooks/siem-behind.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/siem-behind.md
      - alert: OknoOfficeExchangeFails
        expr: 'okno_alarm{kind="OFFICE_EXCHANGE_FAILS"} == 1'
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: An office server receives no responses
          summary_ru: Офисный сервер не получает ответов
          description: 'An office server keeps repeating a request to {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/office-exchange.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/office-exchange.md
  - name: okno-queue-channels
    rules:
      - alert: OknoWindowUnattended
        # A window left open overnight is harmless, so the alert also requires a waiting visitor.
        expr: 'max by (job) (okno_queue_windows{state="unattended"}) > 0 and on (job) sum by (job) (max by (job, state) (okno_queue_tickets{state=~"waiting|called"})) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Windows are unattended while visitors wait
          summary_ru: Окна без рабочих мест, а посетители ждут
          description: '{{ $value }} windows have lost their workstations.'
          runbook_url: file:///usr/share/doc/okno/runbooks/window-unattended.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/window-unattended.md
      - alert: OknoChannelBreakerOpen
        expr: 'max by (job, channel) (okno_channel_breaker) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A channel's circuit breaker is open
          summary_ru: Сработал предохранитель канала, внешняя система даёт сбои
          description: 'The circuit breaker of channel {{ $labels.channel }} has not closed for five minutes.'
          runbook_url: file:///usr/share/doc/okno/runbooks/channel-breaker.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/channel-breaker.md
      - alert: OknoChannelBehind
        # A connector may work on one message for days, so the alert also requires waiting messages.
        expr: 'max by (job, channel) (okno_channel_oldest_seconds) > 4 * 3600 and on (job, channel) max by (job, channel) (okno_channel_messages{state="waiting"}) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A channel has an old backlog
          summary_ru: В канале скопились старые сообщения
          description: 'The oldest message of channel {{ $labels.channel }} is {{ $value | humanizeDuration }} old.'
          runbook_url: file:///usr/share/doc/okno/runbooks/channel-behind.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/channel-behind.md
      - alert: OknoChannelUnserved
        # A pause and an open breaker have their own alerts; a message in flight shows that a connector is working.
        expr: 'max by (job, channel) (okno_channel_messages{state="waiting"}) > 0 unless on (job, channel) (max by (job, channel) (okno_channel_messages{state="out"}) > 0 or max by (job, channel) (increase(okno_channel_handed_out_total[15m])) > 0 or max by (job, channel) (okno_channel_paused) > 0 or max by (job, channel) (okno_channel_breaker) > 0)'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No connector serves a channel
          summary_ru: Канал не обслуживается коннектором
          description: '{{ $value }} messages are waiting in channel {{ $labels.channel }}, and none has been dispatched for 15 minutes.'
          runbook_url: file:///usr/share/doc/okno/runbooks/channel-unserved.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/channel-unserved.md
      - alert: OknoChannelPaused
        expr: 'min_over_time((max by (job, channel) (okno_channel_paused))[4h:1m]) > 0'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A channel has been paused for hours
          summary_ru: Канал приостановлен уже несколько часов
          description: 'Channel {{ $labels.channel }} has been paused or draining for four hours and may have been forgotten.'
          runbook_url: file:///usr/share/doc/okno/runbooks/channel-unserved.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/channel-unserved.md
      - alert: OknoChannelDeadLetters
        expr: 'max by (job, channel) (okno_channel_messages{state="dead"}) > 0'
        labels: {severity: warning}
        annotations:
          summary: A channel has dead letters
          summary_ru: В канале есть недоставленные сообщения
          description: '{{ $value }} messages of channel {{ $labels.channel }} are dead letters.'
          runbook_url: file:///usr/share/doc/okno/runbooks/channel-dead-letters.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/channel-dead-letters.md
      - alert: OknoChannelParked
        expr: 'okno_alarm{kind="CHANNEL_PARKED"} == 1'
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: Inbound messages stay parked
          summary_ru: Входящие сообщения отложены и ждут разбора
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/channel-parked.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/channel-parked.md
      - alert: OknoConnectorDown
        expr: 'okno_connector_running == 0'
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: A local connector is not running
          summary_ru: Локальный коннектор не работает
          description: 'Connector {{ $labels.connector }} of {{ $labels.instance }} has not run for three minutes.'
          runbook_url: file:///usr/share/doc/okno/runbooks/connector-fails.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/connector-fails.md
      - alert: OknoConnectorRestarts
        expr: 'increase(okno_connector_starts_total[15m]) > 5 or on (job, instance) okno_alarm{kind="CONNECTOR_FAILS"} == 1'
        labels: {severity: warning}
        annotations:
          summary: A local connector keeps restarting
          summary_ru: Локальный коннектор постоянно перезапускается
          description: 'Connector {{ $labels.connector }} of {{ $labels.instance }} was started more than five times within 15 minutes.'
          runbook_url: file:///usr/share/doc/okno/runbooks/connector-fails.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/connector-fails.md
  - name: okno-alarms
    rules:
      - alert: OknoNodeWithoutLeader
        expr: 'okno_alarm{kind="NO_LEADER"} == 1 and on (job) max by (job) (okno_cluster_leader) == 1'
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: A node does not know the leader
          summary_ru: Узел не знает лидера
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/no-leader.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/no-leader.md
      - alert: OknoSignerFails
        expr: 'okno_alarm{kind=~"SIGNER_DOWN|SIGNER_KEY_INVALID"} == 1'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A signer does not answer, or its key is invalid
          summary_ru: Средство подписи не отвечает, или его ключ недействителен
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/signer.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/signer.md
      - alert: OknoSignerNeedsRenewal
        expr: 'okno_alarm{kind="SIGNER_NEEDS_RENEWAL"} == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A signer's key or revocation list needs renewal
          summary_ru: Нужно обновить ключ или список отзыва средства подписи
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/signer.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/signer.md
      - alert: OknoConnectorMissing
        expr: 'okno_alarm{kind=~"CONNECTOR_ABSENT|CONNECTOR_REFUSED"} == 1'
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: A connector is absent or refused
          summary_ru: Коннектор не подключён или получает отказ
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/channel-unserved.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/channel-unserved.md
      - alert: OknoConnectorProblem
        expr: 'okno_alarm{kind="CONNECTOR_PROBLEM"} == 1'
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: A connector reports a problem on its host
          summary_ru: Коннектор сообщает о неполадке на своём сервере
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/connector-problem.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/connector-problem.md
      - alert: OknoFeedBehind
        expr: 'okno_alarm{kind="FEED_BEHIND"} == 1'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A feed is lagging
          summary_ru: Выгрузка отстаёт
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/feed-behind.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/feed-behind.md
      - alert: OknoOfficeOffline
        expr: 'okno_alarm{kind=~"OFFICE_WORKS_ALONE|OFFICE_NUMBERS_LOW"} == 1'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: An office is offline or low on case numbers
          summary_ru: Офис работает без связи, или у него мало номеров дел
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/office-alone.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/office-alone.md
      - alert: OknoOfficeTasksWait
        expr: 'okno_alarm{kind="OFFICE_TASKS_WAIT"} == 1'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: An office has unresolved conflicts
          summary_ru: В офисе не разобраны расхождения
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/office-tasks.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/office-tasks.md
      - alert: OknoOfficeCaseTooLarge
        expr: 'okno_alarm{kind="OFFICE_CASE_TOO_LARGE"} == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A case is too large for an office server
          summary_ru: Дело слишком велико для офисного сервера
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/office-exchange.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/office-exchange.md
      - alert: OknoBackupTrouble
        expr: 'okno_alarm{kind=~"BACKUP_ABSENT|BACKUP_FAILED|BACKUP_TARGET|BACKUP_TARGET_SILENT"} == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A backup failed, or a node has no usable target
          summary_ru: Копирование не удалось, или у узла нет пригодного хранилища копий
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/backup-overdue.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/backup-overdue.md
      - alert: OknoScanHost
        expr: 'okno_alarm{kind=~"SCAN_PROGRAM_MISSING|SCAN_DECODER_UNFIT|LANDLOCK_MISSING"} == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A host lacks something that scans need
          summary_ru: На сервере нет того, что нужно для обработки сканов
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/scan-host.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/scan-host.md
      - alert: OknoDutyFails
        expr: 'okno_alarm{kind="DUTY_FAILS"} == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A background duty keeps failing or is paused
          summary_ru: Фоновая работа не выполняется
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/duty-fails.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/duty-fails.md
      - alert: OknoMemberSlow
        expr: 'okno_alarm{kind="MEMBER_SLOW"} == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A member is much slower than the others
          summary_ru: Узел работает намного медленнее других
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/slow-calls.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/slow-calls.md
      - alert: OknoPurgeFails
        expr: 'okno_alarm{kind="PURGE_FAILS"} == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The purge of erased data fails
          summary_ru: Не удаётся очистить диск от уничтоженных данных
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/purge-fails.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/purge-fails.md
      - alert: OknoAccessLegacy
        expr: 'okno_alarm{kind="ACCESS_LEGACY"} == 1'
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Outside systems have their legacy rights
          summary_ru: У внешних систем прежние права
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/access-legacy.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/access-legacy.md
      - alert: OknoTicketsExhausted
        expr: 'okno_alarm{kind="TICKETS_EXHAUSTED"} == 1'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: An office has run out of ticket numbers, or a kiosk has taken too many
          summary_ru: В офисе кончились номера талонов, или терминал выдал их слишком много
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/tickets-exhausted.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/tickets-exhausted.md
      - alert: OknoCalendarMissing
        expr: 'okno_alarm{kind="CALENDAR_MISSING"} == 1'
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A production calendar is missing
          summary_ru: Не загружен производственный календарь
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/calendar-missing.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/calendar-missing.md
      - alert: OknoSecurityLogFiles
        expr: 'okno_alarm{kind="SECURITY_LOG_FILES"} == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Full files of the security log are not archived
          summary_ru: Заполненные файлы журнала безопасности не уходят в архив
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/security-log.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/security-log.md
      - alert: OknoUpsOnBattery
        expr: 'okno_alarm{kind="UPS_ON_BATTERY"} == 1'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: One of a node's power supplies is on battery
          summary_ru: Один из источников питания узла работает от батареи
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/on-battery.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/on-battery.md
      - alert: OknoUpsBatteryWeak
        expr: 'okno_alarm{kind="UPS_BATTERY_WEAK"} == 1'
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A UPS could not replace mains power
          summary_ru: ИБП не готов к отключению сети
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}; oknoctl doctor has the details.'
          runbook_url: file:///usr/share/doc/okno/runbooks/battery-low.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/battery-low.md
  - name: okno-storage
    rules:
      - alert: OknoDiskLow
        expr: 'okno_disk_level == 1'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Disk space is low
          summary_ru: На диске мало места
          description: '{{ $labels.instance }} is low on disk space.'
          runbook_url: file:///usr/share/doc/okno/runbooks/disk-space.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/disk-space.md
      - alert: OknoDiskFull
        expr: 'okno_disk_level >= 2'
        labels: {severity: critical}
        annotations:
          summary: A disk is full
          summary_ru: Диск заполнен
          description: '{{ $labels.instance }} refuses new work (level {{ $value }}).'
          runbook_url: file:///usr/share/doc/okno/runbooks/disk-space.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/disk-space.md
      - alert: OknoDiskFillsUp
        # The first hour is ignored, because the initial files of a new node do not predict its growth.
        expr: 'predict_linear(okno_disk_free_bytes[6h], 86400) < 0 and okno_disk_free_bytes offset 1h'
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: A disk will be full within a day
          summary_ru: Диск заполнится в течение суток
          description: 'At this rate {{ $labels.instance }} will run out of disk space within 24 hours.'
          runbook_url: file:///usr/share/doc/okno/runbooks/disk-space.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/disk-space.md
      - alert: OknoDiskSlow
        expr: 'rate(okno_cluster_raft_persist_seconds_total[5m]) / rate(okno_cluster_raft_fsyncs_total[5m]) > 0.1 or max without (kind, severity) (okno_alarm{kind="DISK_SLOW"}) == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A disk is slow
          summary_ru: Диск работает медленно
          description: 'Writes to the log are slow on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/disk-slow.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/disk-slow.md
      - alert: OknoDatabaseStalled
        expr: 'okno_storage_rocksdb_write_stopped == 1 or okno_storage_rocksdb_delayed_write_bytes_per_second > 0'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The database is stalling writes
          summary_ru: База данных задерживает запись
          description: 'Compaction does not keep up on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/database-stalled.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/database-stalled.md
      - alert: OknoDatabaseErrors
        expr: 'increase(okno_storage_rocksdb_background_errors_total[10m]) > 0'
        labels: {severity: critical}
        annotations:
          summary: The database has background errors
          summary_ru: Фоновые ошибки базы данных
          description: 'Flushes or compactions failed on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/database-stalled.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/database-stalled.md
      - alert: OknoDescriptorsLow
        # A node without free descriptors cannot count them, so the rule uses the last reported values.
        expr: 'last_over_time(process_open_fds{job=~"okno.*"}[15m]) / last_over_time(process_max_fds{job=~"okno.*"}[15m]) > 0.8'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: File descriptors are running out
          summary_ru: Заканчиваются файловые дескрипторы
          description: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its descriptors.'
          runbook_url: file:///usr/share/doc/okno/runbooks/descriptors.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/descriptors.md
  - name: okno-safety
    rules:
      - alert: OknoBackupOverdue
        expr: 'min by (job) (okno_backup_age_seconds) > 86400 or max by (job) (okno_alarm{kind="BACKUP_OVERDUE"}) == 1'
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No backup has completed in 24 hours
          summary_ru: Нет резервной копии за 24 часа
          description: 'A backup target has no complete backup from the last 24 hours.'
          runbook_url: file:///usr/share/doc/okno/runbooks/backup-overdue.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/backup-overdue.md
      - alert: OknoBackupAbsent
        expr: 'count by (job) (up{job=~"okno.*"} == 1 unless on (job, instance) okno_standby_follows) unless on (job) okno_backup_age_seconds'
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: No node makes backups
          summary_ru: Ни один узел не делает резервных копий
          description: 'No node reports a backup; check that a target is configured.'
          runbook_url: file:///usr/share/doc/okno/runbooks/backup-overdue.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/backup-overdue.md
      - alert: OknoBackupDamaged
        expr: 'max by (job) (okno_backup_damaged_files) > 0'
        labels: {severity: critical}
        annotations:
          summary: Backups are corrupt
          summary_ru: Резервные копии повреждены
          description: '{{ $value }} files on the backup target do not match their checksums.'
          runbook_url: file:///usr/share/doc/okno/runbooks/backup-damaged.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/backup-damaged.md
      - alert: OknoArchiveBehind
        expr: 'max by (job) (okno_archive_lag_seconds) > 60 unless on (job) (okno_archive_lag_seconds <= 60 and on (job, instance) okno_archive_writes == 1) or max by (job) (okno_alarm{kind="ARCHIVE_BEHIND"}) == 1'
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The log archive is lagging
          summary_ru: Архив журнала отстаёт
          description: 'Recent writes or files may not be restorable if all nodes were lost now.'
          runbook_url: file:///usr/share/doc/okno/runbooks/archive-behind.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/archive-behind.md
      - alert: OknoStandby
        expr: 'max by (job, kind) (okno_alarm{kind=~"STANDBY_BEHIND|STANDBY_SILENT"}) == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The standby is behind or silent
          summary_ru: Резервная площадка отстаёт или не отвечает
          description: 'Alarm {{ $labels.kind }} is active: the second site could not take over at once.'
          runbook_url: file:///usr/share/doc/okno/runbooks/standby.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/standby.md
      - alert: OknoSiteClosed
        expr: 'okno_alarm{kind=~"SITE_UNCONFIRMED|SITE_FENCED|SITE_CONFLICT"} == 1'
        labels: {severity: critical}
        annotations:
          summary: A node has closed for its standby, or two sites may be serving
          summary_ru: Узел закрылся из-за резервной площадки, или работают две площадки
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/site-fenced.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/site-fenced.md
      - alert: OknoBackupGap
        expr: 'okno_alarm{kind="BACKUP_GAP"} == 1'
        labels: {severity: critical}
        annotations:
          summary: The newest state cannot be restored
          summary_ru: Последнее состояние нельзя восстановить
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/backup-damaged.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/backup-damaged.md
      - alert: OknoBackupUpkeep
        expr: 'okno_alarm{kind="BACKUP_UPKEEP"} == 1'
        labels: {severity: warning}
        annotations:
          summary: The backups need attention
          summary_ru: Резервные копии требуют внимания
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/backup-upkeep.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/backup-upkeep.md
      - alert: OknoHistoryForked
        expr: 'okno_alarm{kind=~"HISTORY_FORKED|NODE_CLONED|REHEARSAL"} == 1'
        labels: {severity: critical}
        annotations:
          summary: The nodes were reverted or cloned
          summary_ru: Узлы откатили или клонировали
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/history-forked.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/history-forked.md
      - alert: OknoSiteUnarchived
        expr: 'okno_alarm{kind="SITE_UNARCHIVED"} == 1'
        labels: {severity: critical}
        annotations:
          summary: The site serves without its backup target
          summary_ru: Площадка работает без хранилища копий
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/site-unarchived.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/site-unarchived.md
      - alert: OknoTimeInDoubt
        expr: 'okno_alarm{kind=~"TIME_JUMPED|TIME_AHEAD"} == 1'
        labels: {severity: critical}
        annotations:
          summary: The cluster's time may be false
          summary_ru: Время кластера может быть ложным
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/clock-deviates.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/clock-deviates.md
      - alert: OknoMemoryHigh
        expr: 'okno_alarm{kind="MEMORY_HIGH"} == 1'
        labels: {severity: warning}
        annotations:
          summary: A node is short of memory
          summary_ru: Узлу не хватает памяти
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/memory.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/memory.md
      - alert: OknoRevocationUndone
        expr: 'okno_alarm{kind="TLS_REVOCATION_UNDONE"} == 1'
        labels: {severity: warning}
        annotations:
          summary: Serial numbers have left a revocation list
          summary_ru: Из списка отзыва пропали номера
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/certificates.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/certificates.md
      - alert: OknoOnBattery
        expr: 'okno_alarm{kind="ON_BATTERY"} == 1'
        labels: {severity: warning}
        annotations:
          summary: Mains power is lost
          summary_ru: Пропало сетевое питание
          description: '{{ $labels.instance }} is running on battery.'
          runbook_url: file:///usr/share/doc/okno/runbooks/on-battery.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/on-battery.md
      - alert: OknoBatteryLow
        # A node with a low battery shuts down within seconds; the alert must outlast it.
        expr: 'last_over_time(okno_alarm{kind="BATTERY_LOW"}[15m]) == 1'
        labels: {severity: critical}
        annotations:
          summary: The UPS battery is low
          summary_ru: Батарея ИБП разряжена
          description: '{{ $labels.instance }} refuses new work and is shutting down cleanly.'
          runbook_url: file:///usr/share/doc/okno/runbooks/battery-low.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/battery-low.md
      - alert: OknoUpsUnreachable
        expr: 'okno_alarm{kind=~"UPS_UNREACHABLE|UPS_UNRELIABLE"} == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The UPS is unreachable
          summary_ru: ИБП не отвечает
          description: '{{ $labels.instance }} would get no warning of a power cut.'
          runbook_url: file:///usr/share/doc/okno/runbooks/ups-unreachable.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/ups-unreachable.md
      - alert: OknoCertificateExpires
        expr: 'min by (job, instance) ({__name__=~"okno_(clients|peers)_certificate_expiry_timestamp_seconds"}) - time() < 14 * 86400'
        labels: {severity: warning}
        annotations:
          summary: A node certificate expires soon
          summary_ru: Скоро истечёт сертификат узла
          description: 'A certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/certificates.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/certificates.md
      - alert: OknoCertificateFiles
        expr: 'okno_alarm{kind=~"TLS_.*_(FILES|CERTIFICATE)"} == 1'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Certificate files are invalid or expiring
          summary_ru: Файлы сертификатов непригодны или истекают
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}.'
          runbook_url: file:///usr/share/doc/okno/runbooks/certificates.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/certificates.md
      - alert: OknoCallerCertificateEnds
        expr: 'okno_alarm{kind="TLS_CLIENTS_CALLERS"} == 1'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A client certificate expires soon
          summary_ru: Скоро истечёт сертификат клиента
          description: 'A client of {{ $labels.instance }} will soon be rejected; run oknoctl certificate list.'
          runbook_url: file:///usr/share/doc/okno/runbooks/certificates.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/certificates.md
      - alert: OknoRevocationListOver
        expr: 'okno_alarm{kind=~"TLS_.*_REVOCATION_LISTS"} == 1'
        labels: {severity: critical}
        annotations:
          summary: A revocation list has expired
          summary_ru: Список отзыва сертификатов просрочен
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}, which rejects new connections on that listener.'
          runbook_url: file:///usr/share/doc/okno/runbooks/certificates.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/certificates.md
      - alert: OknoRevocationListEnds
        expr: 'okno_alarm{kind=~"TLS_.*_REVOCATION_ENDS"} == 1'
        labels: {severity: warning}
        annotations:
          summary: A revocation list expires soon
          summary_ru: Скоро истечёт список отзыва сертификатов
          description: 'Alarm {{ $labels.kind }} is active on {{ $labels.instance }}, which will reject new connections on that listener once the list expires.'
          runbook_url: file:///usr/share/doc/okno/runbooks/certificates.md
          runbook_url_ru: file:///usr/share/doc/okno/runbooks/ru/certificates.md
