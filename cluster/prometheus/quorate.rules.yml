# Recording and alert rules. Each alert names its section in the documentation: what it means, and what to do.
groups:
  - name: quorate
    rules:
      - record: job_kind:quorate_request:rate1m
        expr: sum by (job, kind) (rate(quorate_request_duration_seconds_count[1m]))
      - record: job_kind:quorate_request_duration_seconds:p99
        expr: histogram_quantile(0.99, sum by (job, kind, le) (rate(quorate_request_duration_seconds_bucket[5m])))
      - record: instance:quorate_log_write_duration_seconds:p99
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(quorate_log_write_duration_seconds_bucket[5m])))

  - name: quorate-alerts
    rules:
      - alert: QuorateNoLeader
        expr: |
          max by (job) (quorate_has_leader) == 0
          or max by (job) (up{job=~"quorate.*"}) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no leader: writes and reads fail"
          runbook: docs/operate/troubleshoot.md#no-leader

      - alert: QuorateWritesRejected
        expr: max by (job) (quorate_no_space) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} rejects writes: the disks or the memory of a majority are full"
          runbook: docs/operate/troubleshoot.md#writes-are-rejected

      - alert: QuorateImportUnfinished
        expr: max by (job) (quorate_importing) == 1
        for: 30m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} rejects clients: an import has not finished"
          runbook: docs/guide/etcd.md#migrate-from-etcd

      - alert: QuorateHistoryForked
        expr: max by (job) (quorate_forks) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has two histories: an older copy of a data directory was put back, or a recovery has left two clusters"
          runbook: docs/operate/troubleshoot.md#the-history-has-forked

      - alert: QuorateStateDiverged
        expr: |
          quorate_integrity_diverged == 1
          or quorate_duplicate_members > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} sees different states, or two processes that run as one node"
          runbook: docs/operate/troubleshoot.md#states-differ

      - alert: QuorateNodeDown
        expr: up{job=~"quorate.*"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          runbook: docs/operate/troubleshoot.md#a-node-is-down

      - alert: QuorateQuorumAtRisk
        expr: max by (job) (quorate_spare_voters) <= 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} stops if one more node fails"
          runbook: docs/operate/troubleshoot.md#a-node-is-down

      # A follower knows only of the commits that it has received, so the second line compares it with the others. It uses
      # their index of a minute ago, because Prometheus does not read all nodes at the same moment.
      - alert: QuorateReplicationLag
        expr: |
          quorate_commit_index - quorate_applied_index > 10000
          or quorate_applied_index < on (job) group_left () max by (job) (quorate_commit_index offset 1m)
          or quorate_has_leader == 0
          or quorate_phase{phase=~"starting|repairing"} == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} lacks data that the others have"
          runbook: docs/operate/troubleshoot.md#replication-lag

      - alert: QuorateStateStale
        expr: quorate_staleness_seconds > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the state of {{ $labels.instance }} is {{ $value | humanizeDuration }} old: a recovery from it may lose that much"
          runbook: docs/operate/troubleshoot.md#replication-lag

      - alert: QuorateNodeRepaired
        expr: sum by (job, instance) (increase(quorate_logged_problems_total{code=~"CORRUPT|REPAIRING"}[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} found corrupt or missing data, and replaces it"
          runbook: docs/operate/troubleshoot.md#a-node-was-repaired

      - alert: QuorateFrequentLeaderChanges
        expr: max by (job) (increase(quorate_leader_changes_total[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} has changed its leader {{ $value | printf "%.0f" }} times in 15 minutes'
          runbook: docs/operate/troubleshoot.md#the-leader-changes-often

      - alert: QuorateDiskSlow
        expr: instance:quorate_log_write_duration_seconds:p99 > 0.25
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} for a write"
          runbook: docs/operate/troubleshoot.md#a-disk-is-slow

      - alert: QuorateEventLoopLag
        expr: |
          quorate_event_loop_delay_seconds > 0.1
          or rate(nodejs_event_loop_busy_seconds_total[5m]) > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the process of {{ $labels.instance }} runs too late"
          runbook: docs/operate/troubleshoot.md#the-event-loop-is-slow

      # The busy time of all nodes that answer, shared by one node less. A single node has QuorateQuorumAtRisk instead.
      - alert: QuorateCapacityLow
        expr: |
          sum by (job) (rate(nodejs_event_loop_busy_seconds_total{job=~"quorate.*"}[5m]))
          / (count by (job) (nodejs_event_loop_busy_seconds_total) - 1 > 0) > 0.8
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "if a node of {{ $labels.job }} fails, the others may be {{ $value | humanizePercentage }} busy"
          runbook: docs/operate/troubleshoot.md#capacity-is-low

      - alert: QuorateDiskFilling
        expr: |
          quorate_disk_free_bytes < 2 * quorate_disk_reserve_bytes
          or (predict_linear(quorate_disk_free_bytes[6h], 86400) < quorate_disk_reserve_bytes and quorate_uptime_seconds > 21600)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "the disk of {{ $labels.instance }} has {{ $value | humanize1024 }}B left, now or in a day"
          runbook: docs/operate/troubleshoot.md#a-disk-is-full

      - alert: QuorateSnapshotFailing
        expr: quorate_snapshot_failing == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot make a snapshot, so its log grows"
          runbook: docs/operate/troubleshoot.md#snapshots-fail

      - alert: QuorateMemoryHigh
        expr: quorate_heap_live_bytes / quorate_heap_limit_bytes > 0.6
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "keys take {{ $value | humanizePercentage }} of the heap of {{ $labels.instance }}; writes are rejected from 75 % on"
          runbook: docs/operate/troubleshoot.md#memory-is-full

      - alert: QuorateClockSkew
        expr: abs(quorate_wall_clock_seconds - timestamp(quorate_wall_clock_seconds)) > 5
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "the clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}"
          runbook: docs/operate/troubleshoot.md#clock-skew

      - alert: QuorateCertificateExpiring
        expr: quorate_certificate_expiry_seconds < 30 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "the certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}"
          runbook: docs/operate/maintain.md#renew-certificates

      - alert: QuorateCertificateExpiringSoon
        expr: quorate_certificate_expiry_seconds < 7 * 86400
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "the certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}"
          runbook: docs/operate/maintain.md#renew-certificates

      # Three intervals of the backup job, or 8 days if the cluster knows of no job.
      - alert: QuorateBackupOverdue
        expr: >-
          time() - max by (job) (quorate_last_backup_timestamp_seconds) > 3 * max by (job) (quorate_backup_interval_seconds > 0)
          or (time() - max by (job) (quorate_last_backup_timestamp_seconds) > 8 * 86400
          unless max by (job) (quorate_backup_interval_seconds > 0))
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has had no backup for three intervals of its backup job, or for 8 days"
          runbook: docs/operate/troubleshoot.md#the-backup-job-fails

      # A node forgets the index when it restarts, so Prometheus remembers it. A cluster without an archive has no such index.
      - alert: QuorateArchiveStalled
        expr: >-
          max by (job) (quorate_backup_failing) > 0
          or max by (job) (last_over_time(quorate_log_archived_index[7d])) < max by (job) (quorate_commit_index offset 1m)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the backup directory of {{ $labels.job }} is not usable, or its log archive lacks writes that are older than a minute"
          runbook: docs/operate/troubleshoot.md#the-backup-job-fails

      - alert: QuorateDrillOverdue
        expr: time() - max by (job) (quorate_last_drill_timestamp_seconds) > 90 * 86400
        for: 1h
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.job }} has had no drill in the last 90 days"
          runbook: docs/operate/maintain.md#failover-drills

      - alert: QuorateVersionSkew
        expr: count by (job) (count by (job, version) (quorate_node_info)) > 1
        for: 4h
        labels: { severity: info }
        annotations:
          summary: "the nodes of {{ $labels.job }} have {{ $value }} versions"
          runbook: docs/operate/maintain.md#upgrade
