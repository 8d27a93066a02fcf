# Alert rules for clusters of etcd-ts or etcd, which have the same metrics. List this file under `rule_files` in prometheus.yml. The scrape job must be named etcd.
# Rules that compare members ignore the labels instance, pod and node. If other labels differ between the members of a
# cluster, add them to those lists. A member with --follow is a cluster of its own: give it a label that its source lacks.
groups:
  - name: etcd
    rules:
      - alert: EtcdMemberDown
        expr: up{job="etcd"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "etcd member {{ $labels.instance }} does not answer."
          runbook: docs/guide/runbook.md#a-member-is-down
      - alert: EtcdNoQuorum
        expr: avg without (instance, pod, node) (up{job="etcd"}) <= 0.5
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Fewer than a majority of the etcd members are up: writes fail."
          runbook: docs/guide/runbook.md#a-member-is-down
      - alert: EtcdNoLeader
        expr: etcd_server_has_leader{job="etcd"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "etcd member {{ $labels.instance }} knows no leader."
          runbook: docs/guide/runbook.md#a-member-is-down
      - alert: EtcdLeaderChangesOften
        expr: increase(etcd_server_leader_changes_seen_total{job="etcd"}[15m]) >= 4
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The etcd leader changed {{ $value }} times in 15 minutes, as seen by {{ $labels.instance }}."
          runbook: docs/guide/runbook.md#everything-is-slow
      - alert: EtcdMemberBehind
        expr: >-
          rate(etcd_server_proposals_applied_total{job="etcd"}[5m])
          / ignoring (instance, pod, node) group_left
          max without (instance, pod, node) (rate(etcd_server_proposals_applied_total{job="etcd"}[5m]) > 1) < 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} applies {{ $value | humanizePercentage }} of the writes that another member applies: its disk or network is slow or hangs."
          runbook: docs/guide/runbook.md#everything-is-slow
      - alert: EtcdMemberNotGaining
        expr: max without (cause) (max_over_time(etcd_ts_catch_up_not_gaining{job="etcd"}[1m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports that member {{ $labels.member }} is behind and not gaining: run etcdctl doctor."
          runbook: docs/guide/runbook.md#a-member-is-catching-up
      - alert: EtcdMemberSick
        expr: max by (namespace, member, cause) (max_over_time(etcd_ts_member_sick{job="etcd",cause!="unreachable"}[1m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "etcd member {{ $labels.member }} is sick ({{ $labels.cause }}): run etcdctl doctor."
          runbook: docs/guide/runbook.md#everything-is-slow
      - alert: EtcdSpaceLow
        expr: etcd_mvcc_db_total_size_in_bytes{job="etcd"} / etcd_server_quota_backend_bytes{job="etcd"} > 0.85
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "The database of {{ $labels.instance }} has reached {{ $value | humanizePercentage }} of its quota: compact and defragment, or raise the quota."
          runbook: docs/guide/runbook.md#the-database-is-filling-up
      - alert: EtcdQuotaForecast
        expr: etcd_ts_quota_forecast_seconds{job="etcd"} < 21600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.resource }} grows fastest, and {{ $labels.instance }} will reach its quota in {{ $value | humanizeDuration }}: run etcdctl doctor."
          runbook: docs/guide/runbook.md#the-database-is-filling-up
      - alert: EtcdQuotaRestricted
        expr: >-
          etcd_ts_quota_refused_resource{job="etcd"} > 0
          or ignoring (resource) etcd_ts_quota_restricted{job="etcd"} > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has reached its quota and refuses events{{ with $labels.resource }} and {{ . }}{{ end }}: etcdctl doctor prints the fix."
          runbook: docs/guide/runbook.md#the-database-is-filling-up
      - alert: EtcdPrefixQuotaLow
        expr: etcd_ts_prefix_quota_used_bytes{job="etcd"} / etcd_ts_prefix_quota_bytes{job="etcd"} > 0.9
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.prefix }} has reached {{ $value | humanizePercentage }} of its --prefix-quota on {{ $labels.instance }}."
          runbook: docs/guide/runbook.md#the-database-is-filling-up
      - alert: EtcdSpaceFragmented
        expr: >-
          etcd_mvcc_db_total_size_in_use_in_bytes{job="etcd"} / etcd_mvcc_db_total_size_in_bytes{job="etcd"} < 0.5
          and etcd_mvcc_db_total_size_in_bytes{job="etcd"} > 104857600
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Less than half of the database of {{ $labels.instance }} is in use: defragment."
          runbook: docs/guide/runbook.md#the-database-is-filling-up
      - alert: EtcdAlarmRaised
        expr: etcd_debugging_server_alarms{job="etcd"} > 0
        labels: { severity: critical }
        annotations:
          summary: "etcd member {{ $labels.server_id }} raised the alarm {{ $labels.alarm_type }}."
          runbook: docs/guide/runbook.md#requests-fail
      - alert: EtcdHashMismatch
        expr: max without (instance, pod, node) (etcd_ts_maintenance_hash_mismatch{job="etcd"}) > 0
        labels: { severity: critical }
        annotations:
          summary: "The etcd members hold different data: replace the member that their logs name."
          runbook: docs/guide/runbook.md#a-members-data-is-at-risk
      - alert: EtcdDiskDamaged
        expr: etcd_ts_disk_damaged{job="etcd"} > 0
        labels: { severity: critical }
        annotations:
          summary: "The {{ $labels.part }} of {{ $labels.instance }} is damaged: etcdctl doctor prints the next step."
          runbook: docs/guide/runbook.md#a-members-data-is-at-risk
      - alert: EtcdDiskRepaired
        expr: sum without (method) (etcd_ts_disk_recent_repairs{job="etcd"}) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has repaired damaged files within the last 24 hours: check its disk."
          runbook: docs/guide/runbook.md#a-members-data-is-at-risk
      - alert: EtcdMaintenanceFails
        expr: increase(etcd_ts_maintenance_failures_total{job="etcd"}[15m]) > 0
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: "Automatic maintenance keeps failing on {{ $labels.instance }}: check its log and its free disk space."
          runbook: docs/guide/runbook.md#the-database-is-filling-up
      - alert: EtcdQuotaRescued
        expr: increase(etcd_ts_maintenance_actions_total{job="etcd",action="disarm"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} exceeded its quota and recovered: raise the quota, or compact more often."
          runbook: docs/guide/runbook.md#the-database-is-filling-up
      - alert: EtcdMemberReplaced
        expr: >-
          etcd_ts_maintenance_actions_total{job="etcd",action="replace"} > 0
          and ignoring (action) (time() - process_start_time_seconds{job="etcd"} < 3600)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} started without its data and replaced itself: check its volume."
          runbook: docs/guide/runbook.md#a-members-data-is-at-risk
      - alert: EtcdShortOfCpu
        expr: etcd_ts_cpu_wait_ratio{job="etcd"} > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} waits for a core for {{ $value | humanizePercentage }} of the time."
          runbook: docs/guide/runbook.md#everything-is-slow
      - alert: EtcdSyncSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd"}[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "One in a hundred log syncs of {{ $labels.instance }} takes more than {{ $value }}s."
          runbook: docs/guide/runbook.md#everything-is-slow
      - alert: EtcdCommitSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(etcd_disk_backend_commit_duration_seconds_bucket{job="etcd"}[5m]))) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "One in a hundred database commits of {{ $labels.instance }} takes more than {{ $value }}s."
          runbook: docs/guide/runbook.md#everything-is-slow
      - alert: EtcdProposalsFail
        expr: increase(etcd_server_proposals_failed_total{job="etcd"}[15m]) > 5
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} proposals of {{ $labels.instance }} failed in 15 minutes."
          runbook: docs/guide/runbook.md#everything-is-slow
      - alert: EtcdApplySlow
        expr: rate(etcd_server_slow_apply_total{job="etcd"}[5m]) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} applies requests slowly; its log names them."
          runbook: docs/guide/runbook.md#everything-is-slow
      - alert: EtcdRequestsFail
        expr: >-
          100 * sum without (instance, pod, node, grpc_code, grpc_service, grpc_type) (rate(grpc_server_handled_total{job="etcd",grpc_code=~"Unknown|FailedPrecondition|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"}[5m]))
          / sum without (instance, pod, node, grpc_code, grpc_service, grpc_type) (rate(grpc_server_handled_total{job="etcd"}[5m])) > 5
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }}% of the calls to {{ $labels.grpc_method }} fail."
          runbook: docs/guide/runbook.md#requests-fail
      - alert: EtcdPeerSlow
        expr: histogram_quantile(0.99, sum by (instance, To, le) (rate(etcd_network_peer_round_trip_time_seconds_bucket{job="etcd"}[5m]))) > 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "One in a hundred round trips from {{ $labels.instance }} to member {{ $labels.To }} takes more than {{ $value }}s."
          runbook: docs/guide/runbook.md#everything-is-slow
      - alert: EtcdCannotRejoin
        expr: etcd_ts_maintenance_rejoin_risk{job="etcd"} == 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} might not find its way back after losing its disk. Run etcdctl doctor."
          runbook: docs/guide/runbook.md#a-members-data-is-at-risk
      - alert: EtcdBackupStale
        expr: time() - max without (instance, pod, node) (etcd_ts_backup_restorable_timestamp_seconds{job="etcd"}) > 300
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The backup cannot restore the last five minutes. Unless a standby lags, look for 'backup failed' in the members' logs."
          runbook: docs/guide/runbook.md#the-backup-has-a-problem
      - alert: EtcdBackupEnded
        expr: etcd_ts_backup_ended{job="etcd"} > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has backed up before, but now has no --backup-url. Run etcdctl doctor."
          runbook: docs/guide/runbook.md#the-backup-has-a-problem
      - alert: EtcdBackupFails
        expr: increase(etcd_ts_backup_failures_total{job="etcd"}[15m]) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps failing to use the backup store. Look for 'backup failed' in its log."
          runbook: docs/guide/runbook.md#the-backup-has-a-problem
      - alert: EtcdBackupRivalHistories
        expr: etcd_ts_backup_rival_histories{job="etcd"} > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not continue the data in its backup, and may have lost its own. Run etcdctl doctor."
          runbook: docs/guide/runbook.md#the-backup-has-a-problem
      - alert: EtcdBackupClockAhead
        expr: etcd_ts_backup_restorable_timestamp_seconds{job="etcd"} - time() > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} is ahead, which hides a stale backup and misdates its changes."
          runbook: docs/guide/runbook.md#the-backup-has-a-problem
      - alert: EtcdFollowerStopped
        expr: etcd_ts_follow_state{job="etcd",state="stopped"} == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has stopped following its source, and its copy may be the only good one. Run etcdctl doctor."
          runbook: docs/guide/runbook.md#a-standby-stops-or-lags
      - alert: EtcdFollowerLagging
        expr: >-
          etcd_ts_follow_lag_seconds{job="etcd"} > 30
          unless ignoring (state) etcd_ts_follow_state{job="etcd",state="stopped"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The copy on {{ $labels.instance }} is {{ $value | humanizeDuration }} behind its source. Run etcdctl doctor."
          runbook: docs/guide/runbook.md#a-standby-stops-or-lags
      # Short-lived certificates are usually renewed with a third of their lifetime left.
      - alert: EtcdCertificateExpiring
        expr: >-
          etcd_ts_certificate_not_after_timestamp_seconds{job="etcd"} - time() < 30 * 86400
          and etcd_ts_certificate_not_after_timestamp_seconds{job="etcd"} - time() < 0.2 * (
          etcd_ts_certificate_not_after_timestamp_seconds{job="etcd"}
          - etcd_ts_certificate_not_before_timestamp_seconds{job="etcd"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A certificate in --{{ $labels.file }} of {{ $labels.instance }} has {{ $value | humanizeDuration }} left. Run etcdctl doctor."
          runbook: docs/guide/runbook.md#a-certificate-expires-or-is-rejected
      - alert: EtcdMemoryLow
        expr: etcd_ts_memory_needed_bytes{job="etcd"} / etcd_ts_memory_limit_bytes{job="etcd"} > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} needs {{ $value | humanizePercentage }} of its memory limit. Raise the limit."
          runbook: docs/guide/runbook.md#memory-is-low
      - alert: EtcdDescriptorsLow
        expr: process_open_fds{job="etcd"} / process_max_fds{job="etcd"} > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors."
          runbook: docs/guide/runbook.md#requests-fail
