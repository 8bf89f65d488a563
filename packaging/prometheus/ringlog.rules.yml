# Prometheus alert rules for ringlog. They expect the scrape job to be named "ringlog".
# The thresholds of lag, latency and disk space are starting points: adapt them to your load.
groups:
  - name: ringlog
    rules:
      - alert: RinglogDown
        expr: up{job="ringlog"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is down, unreachable or still recovering."

      - alert: RinglogDataDirOffline
        expr: ringlog_data_dir_online == 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.dir }} has failed or is missing. The server's log says why."

      - alert: RinglogPartitionsNotOpen
        expr: ringlog_partitions_by_state{state!="open"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Partitions in state {{ $labels.state }}: {{ $value }}. See ringlog topic describe."

      - alert: RinglogDamagedRecords
        expr: sum without (shard) (ringlog_damaged_ranges) > 0
        labels: {severity: critical}
        annotations:
          summary: Records are corrupt or unreadable on disk. See ringlog repair.

      - alert: RinglogReadErrors
        expr: sum without (shard) (increase(ringlog_read_errors_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: A drive has failed a read. The server's log names the file.

      - alert: RinglogCompactionStopped
        expr: sum without (shard) (ringlog_uncleanable_partitions) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Partitions that cannot be compacted: {{ $value }}. The server's log says why."

      - alert: RinglogJournalFailed
        expr: sum without (shard) (ringlog_journal_failures_total) > 0
        labels: {severity: warning}
        annotations:
          summary: A journal is out of use until the next start. The server's log says why.

      - alert: RinglogDiskAlmostFull
        expr: ringlog_data_dir_usable_bytes / ringlog_data_dir_total_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.dir }} has {{ $value | humanizePercentage }} free space."

      # The other two reasons are the client's: a stale route, or an invalid batch.
      - alert: RinglogProduceErrors
        expr: >-
          sum without (shard) (rate(ringlog_produce_errors_total{reason!~"elsewhere|invalid"}[2m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Produce requests are refused: {{ $labels.reason }}."

      - alert: RinglogProduceLatencyHigh
        expr: >-
          histogram_quantile(0.99, sum without (shard, stage)
          (rate(ringlog_stage_duration_seconds_bucket{stage="produce.total"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The p99 of produce requests is above 1 s. See the stages in ringlog top.

      # A stall is one iteration among millions, so no percentile would show it.
      - alert: RinglogShardStalls
        expr: >-
          increase(ringlog_iteration_duration_seconds_count[10m]) - ignoring (le)
          increase(ringlog_iteration_duration_seconds_bucket{le="0.1"}[10m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "Shard {{ $labels.shard }} keeps stalling for over 100 ms. The log names the cause."

      - alert: RinglogShardSaturated
        expr: >-
          rate(ringlog_idle_seconds_total[2m]) < 0.1 and ringlog_partitions_open > 1
          and ignoring (shard) ringlog_spare_cores > 0
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "Shard {{ $labels.shard }} hardly sleeps. ringlog top says whether more shards would help."

      - alert: RinglogFileDescriptorsLow
        expr: process_open_fds{job="ringlog"} / process_max_fds > 0.95
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The server is near its limit on open files. Raise LimitNOFILE or ulimit -n.

      # A healthy group on a busy topic is always some seconds behind, because it commits only
      # periodically. So the lag must also exceed one minute of appends.
      - alert: RinglogConsumerLagHigh
        expr: >-
          ringlog_group_lag_records > 10000
          unless ringlog_group_lag_records
          <= ignoring (group) group_left () 60 * rate(ringlog_topic_appended_records_total[5m])
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value }} records behind in {{ $labels.topic }}."

      # The lag would not do: it counts transaction markers, and its sum hides a stuck partition.
      # A stall that has lasted for the whole window was never 0, and grows by one second each second.
      # The gauge has whole seconds, so the limit for its slope leaves a margin.
      - alert: RinglogConsumerStalled
        expr: >-
          deriv(ringlog_group_stall_seconds[5m]) > 0.5
          and min_over_time(ringlog_group_stall_seconds[5m]) > 0
          and ignoring (topic) ringlog_group_members > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} has members but makes no progress in a partition of {{ $labels.topic }}."

      # Only a topic without any commit has a stall and no lag. A stall of 0 means that no record has
      # arrived since the group subscribed, so a member that started at the end may be healthy.
      - alert: RinglogConsumerWithoutCommit
        expr: >-
          (ringlog_group_stall_seconds == 0 unless ringlog_group_lag_records)
          and ignoring (group) ringlog_topic_end_offset > ringlog_topic_start_offset
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "Group {{ $labels.group }} has never committed in {{ $labels.topic }}: it is stuck at its first record, or started at the end."

      - alert: RinglogGroupsUnavailable
        expr: ringlog_groups_available == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Some consumer groups are not served, and their lag is unknown.

      # Flink keeps a transaction open for a whole checkpoint interval.
      - alert: RinglogTransactionOpenLong
        expr: ringlog_oldest_transaction_age_seconds > 900
        labels: {severity: warning}
        annotations:
          summary: "A transaction has been open for {{ $value | humanizeDuration }}. See ringlog groups --transactions."

      # A stall that is older than every transaction of the coordinator has no timeout.
      - alert: RinglogTransactionHanging
        expr: ringlog_last_stable_offset_stall_seconds > ringlog_oldest_transaction_age_seconds + 60
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: A transaction that nobody will end blocks read_committed consumers. Run kafka-transactions.sh find-hanging.

      - alert: RinglogTransactionsUnavailable
        expr: ringlog_transactions_available == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Some transactional ids are not served, and their transactions cannot end.

      - alert: RinglogSeriesOmitted
        expr: ringlog_topics_omitted + ringlog_group_lags_omitted > 0
        for: 15m
        labels: {severity: info}
        annotations:
          summary: The smallest topics or lags have no series, so no alert covers them.

      # This rule has no series without --tls-cert.
      - alert: RinglogCertificateExpiring
        expr: ringlog_tls_certificate_expiry_seconds - time() < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: The TLS certificate expires within a week. If it was renewed, see the server's log.

      # The rules below have no series without --remote.
      - alert: RinglogRemoteFenced
        expr: ringlog_remote_state{state="fenced"} == 1
        labels: {severity: critical}
        annotations:
          summary: Another server has taken the bucket over, so this one refuses appends.

      - alert: RinglogRemoteFailing
        expr: ringlog_remote_state{state="ok"} + ignoring (state) ringlog_remote_state{state="fenced"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Uploads to the object store fail. See ringlog remote status.

      # A healthy server is up to two intervals behind. This suits the default --remote-interval.
      - alert: RinglogRemoteLagHigh
        expr: ringlog_remote_lag_seconds > 600
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Records have waited {{ $value | humanizeDuration }} for their copy in the object store."

      - alert: RinglogLeaseNotHeld
        expr: ringlog_lease_state{state=~"unfit|lapsed"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The owner's lease is {{ $labels.state }}. See ringlog remote status --data-dir."

      - alert: RinglogRecordsAwaitSalvage
        expr: ringlog_remote_salvage_dirs > 0
        labels: {severity: critical}
        annotations:
          summary: A failover has lost acked records, which this machine still has. See ringlog remote salvage.

      - alert: RinglogStandbyCopyStale
        expr: ringlog_standby_stale_seconds > 60
        labels: {severity: critical}
        annotations:
          summary: "The owner has copied nothing for {{ $value | humanizeDuration }}, which a takeover would lose."

      - alert: RinglogStandbyLagHigh
        expr: ringlog_standby_lag_seconds > 60
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The standby is behind the bucket, so a takeover would be late or fail. See its log.

      - alert: RinglogNoOwner
        expr: ringlog_standby_silence_seconds > 300
        labels: {severity: critical}
        annotations:
          summary: The standby sees no owner, so nobody may be serving. See its log, and ringlog remote promote.

      - alert: RinglogStandbyIncomplete
        expr: ringlog_standby_unprotected_partitions > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A takeover would lose records of {{ $value }} partitions without a current copy."
