# Run with: promtool test rules packaging/prometheus/ringlog.rules.test.yml
rule_files: [ringlog.rules.yml]
tests:
  - name: lag alerts unless it is small, or only seconds of a busy topic
    interval: 1m
    input_series:
      - series: ringlog_group_lag_records{group="late",topic="quiet"}
        values: 59104x20
      - series: ringlog_group_lag_records{group="near",topic="quiet"}
        values: 900x20
      - series: ringlog_group_lag_records{group="fast",topic="busy"}
        values: 0 0 0 500000x17
      - series: ringlog_topic_appended_records_total{topic="quiet"}
        values: 0+100x20
      - series: ringlog_topic_appended_records_total{topic="busy"}
        values: 0+6000000x20
    alert_rule_test:
      - {eval_time: 4m, alertname: RinglogConsumerLagHigh, exp_alerts: []}
      - eval_time: 15m
        alertname: RinglogConsumerLagHigh
        exp_alerts:
          - exp_labels: {severity: warning, group: late, topic: quiet}
            exp_annotations:
              summary: "Group late is 59104 records behind in quiet."

  - name: lag alerts in a topic that has no series
    interval: 1m
    input_series:
      - series: ringlog_group_lag_records{group="g",topic="t"}
        values: 20000x20
      - series: ringlog_topics_omitted
        values: 3x20
      - series: ringlog_group_lags_omitted
        values: 0x20
    alert_rule_test:
      - eval_time: 6m
        alertname: RinglogConsumerLagHigh
        exp_alerts:
          - exp_labels: {severity: warning, group: g, topic: t}
            exp_annotations:
              summary: "Group g is 20000 records behind in t."
      - eval_time: 16m
        alertname: RinglogSeriesOmitted
        exp_alerts:
          - exp_labels: {severity: info}
            exp_annotations:
              summary: "The smallest topics or lags have no series, so no alert covers them."

  - name: one stuck partition is a stall, but a marker, a slow reader and a stopped group are none
    interval: 1m
    input_series:
      - series: ringlog_group_lag_records{group="stuck",topic="t"}
        values: 5x20
      - series: ringlog_group_committed_offset{group="stuck",topic="t"}
        values: 7+9x20
      - series: ringlog_group_stall_seconds{group="stuck",topic="t"}
        values: 0+60x20
      - series: ringlog_group_members{group="stuck"}
        values: 2x20
      - series: ringlog_group_lag_records{group="marker",topic="t"}
        values: 1x20
      - series: ringlog_group_committed_offset{group="marker",topic="t"}
        values: 7x20
      - series: ringlog_group_stall_seconds{group="marker",topic="t"}
        values: 0x20
      - series: ringlog_group_members{group="marker"}
        values: 2x20
      - series: ringlog_group_stall_seconds{group="slow",topic="t"}
        values: 0+60x9 0+60x10
      - series: ringlog_group_members{group="slow"}
        values: 2x20
      - series: ringlog_group_stall_seconds{group="stopped",topic="t"}
        values: 0+60x20
      - series: ringlog_group_members{group="stopped"}
        values: 0x20
    alert_rule_test:
      - eval_time: 17m
        alertname: RinglogConsumerStalled
        exp_alerts:
          - exp_labels: {severity: warning, group: stuck, topic: t}
            exp_annotations:
              summary: "Group stuck has members but makes no progress in a partition of t."

  - name: a group without a commit alerts if its topic has records
    interval: 1m
    input_series:
      - series: ringlog_topic_start_offset{topic="t"}
        values: 3x20
      - series: ringlog_topic_end_offset{topic="t"}
        values: 9x20
      - series: ringlog_topic_start_offset{topic="empty"}
        values: 3x20
      - series: ringlog_topic_end_offset{topic="empty"}
        values: 3x20
      - series: ringlog_group_stall_seconds{group="new",topic="t"}
        values: 0x20
      - series: ringlog_group_stall_seconds{group="new",topic="empty"}
        values: 0x20
      - series: ringlog_group_stall_seconds{group="done",topic="t"}
        values: 0x20
      - series: ringlog_group_lag_records{group="done",topic="t"}
        values: 0x20
      - series: ringlog_group_stall_seconds{group="stalled",topic="t"}
        values: 0+60x20
    alert_rule_test:
      - eval_time: 17m
        alertname: RinglogConsumerWithoutCommit
        exp_alerts:
          - exp_labels: {severity: info, group: new, topic: t}
            exp_annotations:
              summary: "Group new has never committed in t: it is stuck at its first record, or started at the end."

  - name: a restart does not alert, but an outage does
    interval: 1m
    input_series:
      - series: up{job="ringlog",instance="a"}
        values: 1 0 1 0x9
      - series: up{job="other",instance="b"}
        values: 0x12
      - series: ringlog_groups_available
        values: 0x12
    alert_rule_test:
      - {eval_time: 2m, alertname: RinglogDown, exp_alerts: []}
      - eval_time: 6m
        alertname: RinglogDown
        exp_alerts:
          - exp_labels: {severity: critical, job: ringlog, instance: a}
            exp_annotations:
              summary: "a is down, unreachable or still recovering."
      - eval_time: 6m
        alertname: RinglogGroupsUnavailable
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "Some consumer groups are not served, and their lag is unknown."

  - name: faults of the storage alert
    interval: 1m
    input_series:
      - series: ringlog_data_dir_online{dir="/a"}
        values: 1x9
      - series: ringlog_data_dir_online{dir="/b"}
        values: 0x9
      - series: ringlog_data_dir_usable_bytes{dir="/a"}
        values: 5x9
      - series: ringlog_data_dir_total_bytes{dir="/a"}
        values: 100x9
      - series: ringlog_partitions_by_state{state="open"}
        values: 8x9
      - series: ringlog_partitions_by_state{state="poisoned"}
        values: 2x9
      - series: ringlog_damaged_ranges{shard="0"}
        values: 1x9
      - series: ringlog_read_errors_total{shard="0"}
        values: 0x4 1x4
      - series: ringlog_uncleanable_partitions{shard="0"}
        values: 2x9
      - series: ringlog_journal_failures_total{shard="0"}
        values: 1x9
      - series: ringlog_produce_errors_total{shard="0",reason="poisoned"}
        values: 0+5x9
      - series: ringlog_produce_errors_total{shard="0",reason="invalid"}
        values: 0+5x9
    alert_rule_test:
      - eval_time: 8m
        alertname: RinglogDataDirOffline
        exp_alerts:
          - exp_labels: {severity: critical, dir: /b}
            exp_annotations:
              summary: "/b has failed or is missing. The server's log says why."
      - eval_time: 8m
        alertname: RinglogDiskAlmostFull
        exp_alerts:
          - exp_labels: {severity: warning, dir: /a}
            exp_annotations:
              summary: "/a has 5% free space."
      - eval_time: 8m
        alertname: RinglogPartitionsNotOpen
        exp_alerts:
          - exp_labels: {severity: critical, state: poisoned}
            exp_annotations:
              summary: "Partitions in state poisoned: 2. See ringlog topic describe."
      - eval_time: 8m
        alertname: RinglogDamagedRecords
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "Records are corrupt or unreadable on disk. See ringlog repair."
      - eval_time: 8m
        alertname: RinglogReadErrors
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "A drive has failed a read. The server's log names the file."
      - eval_time: 8m
        alertname: RinglogCompactionStopped
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Partitions that cannot be compacted: 2. The server's log says why."
      - eval_time: 8m
        alertname: RinglogJournalFailed
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "A journal is out of use until the next start. The server's log says why."
      - eval_time: 8m
        alertname: RinglogProduceErrors
        exp_alerts:
          - exp_labels: {severity: critical, reason: poisoned}
            exp_annotations:
              summary: "Produce requests are refused: poisoned."

  - name: repeated stalls alert, and a single one does not
    interval: 1m
    input_series:
      - series: ringlog_iteration_duration_seconds_count{shard="0"}
        values: 0+100000x20
      - series: ringlog_iteration_duration_seconds_bucket{shard="0",le="0.1"}
        values: 0+99999x20
      - series: ringlog_iteration_duration_seconds_count{shard="1"}
        values: 0+100x9 1001+100x10
      - series: ringlog_iteration_duration_seconds_bucket{shard="1",le="0.1"}
        values: 0+100x20
    alert_rule_test:
      - eval_time: 15m
        alertname: RinglogShardStalls
        exp_alerts:
          - exp_labels: {severity: warning, shard: "0"}
            exp_annotations:
              summary: "Shard 0 keeps stalling for over 100 ms. The log names the cause."

  - name: an overloaded server alerts
    interval: 1m
    input_series:
      - series: ringlog_stage_duration_seconds_bucket{shard="0",stage="produce.total",le="1"}
        values: 0+90x20
      - series: ringlog_stage_duration_seconds_bucket{shard="0",stage="produce.total",le="2.5"}
        values: 0+100x20
      - series: ringlog_stage_duration_seconds_bucket{shard="0",stage="produce.total",le="+Inf"}
        values: 0+100x20
      - series: process_open_fds{job="ringlog"}
        values: 1000x20
      - series: process_max_fds{job="ringlog"}
        values: 1024x20
    alert_rule_test:
      - eval_time: 15m
        alertname: RinglogProduceLatencyHigh
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "The p99 of produce requests is above 1 s. See the stages in ringlog top."
      - eval_time: 15m
        alertname: RinglogFileDescriptorsLow
        exp_alerts:
          - exp_labels: {severity: warning, job: ringlog}
            exp_annotations:
              summary: "The server is near its limit on open files. Raise LimitNOFILE or ulimit -n."

  - name: an outage of the store alerts as a failure and then as lag, and fencing only as itself
    interval: 1m
    input_series:
      - series: ringlog_remote_state{instance="cut",state="ok"}
        values: 0x20
      - series: ringlog_remote_state{instance="cut",state="fenced"}
        values: 0x20
      - series: ringlog_remote_lag_seconds{instance="cut"}
        values: 0+60x20
      - series: ringlog_remote_state{instance="old",state="ok"}
        values: 0x20
      - series: ringlog_remote_state{instance="old",state="fenced"}
        values: 1x20
      - series: ringlog_remote_state{instance="well",state="ok"}
        values: 1x20
      - series: ringlog_remote_state{instance="well",state="fenced"}
        values: 0x20
      - series: ringlog_remote_lag_seconds{instance="well"}
        values: 61x20
    alert_rule_test:
      - {eval_time: 4m, alertname: RinglogRemoteFailing, exp_alerts: []}
      - eval_time: 6m
        alertname: RinglogRemoteFailing
        exp_alerts:
          - exp_labels: {severity: warning, instance: cut}
            exp_annotations:
              summary: Uploads to the object store fail. See ringlog remote status.
      - eval_time: 1m
        alertname: RinglogRemoteFenced
        exp_alerts:
          - exp_labels: {severity: critical, instance: old, state: fenced}
            exp_annotations:
              summary: Another server has taken the bucket over, so this one refuses appends.
      - eval_time: 17m
        alertname: RinglogRemoteLagHigh
        exp_alerts:
          - exp_labels: {severity: critical, instance: cut}
            exp_annotations:
              summary: "Records have waited 17m 0s for their copy in the object store."
  - name: a standby alerts when it lags, and when partitions stay without a copy
    interval: 1m
    input_series:
      - series: ringlog_standby_lag_seconds{instance="late"}
        values: 0+60x20
      - series: ringlog_standby_lag_seconds{instance="well"}
        values: 1x20
      - series: ringlog_standby_unprotected_partitions{instance="late"}
        values: 3x20
      - series: ringlog_standby_unprotected_partitions{instance="well"}
        values: 3x5 0x15
    alert_rule_test:
      - eval_time: 5m
        alertname: RinglogStandbyLagHigh
        exp_alerts:
          - exp_labels: {severity: critical, instance: late}
            exp_annotations:
              summary: The standby is behind the bucket, so a takeover would be late or fail. See its log.
      - eval_time: 16m
        alertname: RinglogStandbyIncomplete
        exp_alerts:
          - exp_labels: {severity: warning, instance: late}
            exp_annotations:
              summary: A takeover would lose records of 3 partitions without a current copy.
  - name: a pair alerts without its lease, with a stale copy, and until lost records are salvaged
    interval: 1m
    input_series:
      - series: ringlog_lease_state{instance="cut",state="lapsed"}
        values: 1x5
      - series: ringlog_lease_state{instance="blip",state="lapsed"}
        values: 0 0 1 0 0 0
      - series: ringlog_lease_state{instance="fine",state="held"}
        values: 1x5
      - series: ringlog_standby_stale_seconds{instance="standby"}
        values: 0+60x5
      - series: ringlog_remote_salvage_dirs{instance="replaced"}
        values: 1 1 1 0 0 0
    alert_rule_test:
      - eval_time: 2m
        alertname: RinglogLeaseNotHeld
        exp_alerts:
          - exp_labels: {severity: critical, instance: cut, state: lapsed}
            exp_annotations:
              summary: The owner's lease is lapsed. See ringlog remote status --data-dir.
      - eval_time: 2m
        alertname: RinglogStandbyCopyStale
        exp_alerts:
          - exp_labels: {severity: critical, instance: standby}
            exp_annotations:
              summary: The owner has copied nothing for 2m 0s, which a takeover would lose.
      - eval_time: 2m
        alertname: RinglogRecordsAwaitSalvage
        exp_alerts:
          - exp_labels: {severity: critical, instance: replaced}
            exp_annotations:
              summary: A failover has lost acked records, which this machine still has. See ringlog remote salvage.
      - eval_time: 4m
        alertname: RinglogRecordsAwaitSalvage
        exp_alerts: []
  - name: a certificate alerts in its last week
    interval: 1m
    input_series:
      - series: ringlog_tls_certificate_expiry_seconds{instance="old"}
        values: 500000x5
      - series: ringlog_tls_certificate_expiry_seconds{instance="new"}
        values: 700000x5
    alert_rule_test:
      - eval_time: 1m
        alertname: RinglogCertificateExpiring
        exp_alerts:
          - exp_labels: {severity: warning, instance: old}
            exp_annotations:
              summary: The TLS certificate expires within a week. If it was renewed, see the server's log.
  - name: a long transaction is told from one that the coordinator does not know
    interval: 1m
    input_series:
      - series: ringlog_oldest_transaction_age_seconds{instance="slow"}
        values: 0+60x20
      - series: ringlog_last_stable_offset_stall_seconds{instance="slow"}
        values: 0+60x20
      - series: ringlog_oldest_transaction_age_seconds{instance="copied"}
        values: 1x20
      - series: ringlog_last_stable_offset_stall_seconds{instance="copied"}
        values: 0+60x20
    alert_rule_test:
      - {eval_time: 14m, alertname: RinglogTransactionOpenLong, exp_alerts: []}
      - eval_time: 16m
        alertname: RinglogTransactionOpenLong
        exp_alerts:
          - exp_labels: {severity: warning, instance: slow}
            exp_annotations:
              summary: A transaction has been open for 16m 0s. See ringlog groups --transactions.
      - eval_time: 16m
        alertname: RinglogTransactionHanging
        exp_alerts:
          - exp_labels: {severity: critical, instance: copied}
            exp_annotations:
              summary: A transaction that nobody will end blocks read_committed consumers. Run kafka-transactions.sh find-hanging.
  - name: a saturated shard alerts if its partitions could be spread over spare cores
    interval: 1m
    input_series:
      - {series: 'ringlog_spare_cores{instance="large"}', values: 8x20}
      - {series: 'ringlog_idle_seconds_total{instance="large",shard="0"}', values: 0+3x20}
      - {series: 'ringlog_partitions_open{instance="large",shard="0"}', values: 9x20}
      - {series: 'ringlog_idle_seconds_total{instance="large",shard="1"}', values: 0+30x20}
      - {series: 'ringlog_partitions_open{instance="large",shard="1"}', values: 9x20}
      - {series: 'ringlog_idle_seconds_total{instance="large",shard="2"}', values: 0+3x20}
      - {series: 'ringlog_partitions_open{instance="large",shard="2"}', values: 1x20}
      - {series: 'ringlog_spare_cores{instance="full"}', values: 0x20}
      - {series: 'ringlog_idle_seconds_total{instance="full",shard="0"}', values: 0+3x20}
      - {series: 'ringlog_partitions_open{instance="full",shard="0"}', values: 9x20}
    alert_rule_test:
      - eval_time: 15m
        alertname: RinglogShardSaturated
        exp_alerts:
          - exp_labels: {severity: info, instance: large, shard: "0"}
            exp_annotations:
              summary: Shard 0 hardly sleeps. ringlog top says whether more shards would help.
  - name: a standby without an owner alerts
    interval: 1m
    input_series:
      - {series: 'ringlog_standby_silence_seconds{instance="alone"}', values: 0+60x10}
      - {series: 'ringlog_standby_silence_seconds{instance="following"}', values: 1x10}
    alert_rule_test:
      - eval_time: 6m
        alertname: RinglogNoOwner
        exp_alerts:
          - exp_labels: {severity: critical, instance: alone}
            exp_annotations:
              summary: The standby sees no owner, so nobody may be serving. See its log, and ringlog remote promote.
