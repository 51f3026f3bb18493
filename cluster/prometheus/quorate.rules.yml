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
      # A partitioned node keeps reporting its old queues, so these three use only the node that has applied the most entries.
      # The 0.5 breaks a tie in favor of a node that has a leader.
      - record: job_queue_status:quorate_queue_jobs:current
        expr: |
          max by (job, queue, status) (quorate_queue_jobs
          and on (job, instance) topk by (job) (1, quorate_applied_index + 0.5 * quorate_has_leader))
      - record: job_queue:quorate_queue_oldest_job_age_seconds:current
        expr: |
          max by (job, queue) (quorate_queue_oldest_job_age_seconds
          and on (job, instance) topk by (job) (1, quorate_applied_index + 0.5 * quorate_has_leader))
      - record: job_queue:quorate_queue_paused:current
        expr: |
          max by (job, queue) (quorate_queue_paused
          and on (job, instance) topk by (job) (1, quorate_applied_index + 0.5 * quorate_has_leader))

  - name: quorate-alerts
    rules:
      # Service discovery drops the target of a pending pod. The last line fires for an hour after all targets are gone.
      - alert: QuorateNoLeader
        expr: |
          max by (job) (quorate_has_leader) == 0
          or max by (job) (up{job=~".*quorate.*"}) == 0
          or (max by (job) (max_over_time(up{job=~".*quorate.*"}[1h])) unless on (job) up)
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
          summary: "{{ $labels.job }} is rejecting writes: a majority of nodes are low on disk space or memory"
          runbook: docs/operate/troubleshoot.md#writes-are-rejected

      - alert: QuorateImportUnfinished
        expr: max by (job) (quorate_importing) == 1
        for: 30m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} is rejecting client requests: an import is incomplete"
          runbook: docs/guide/etcd.md#migrate-from-etcd

      - alert: QuorateHistoryForked
        expr: max by (job) (quorate_forks) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has diverged histories: a data directory was rolled back, or a recovery left two clusters"
          runbook: docs/operate/troubleshoot.md#the-history-has-forked

      - alert: QuorateStateDiverged
        expr: |
          quorate_integrity_diverged == 1
          or quorate_duplicate_members > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports diverged state or a duplicate node ID"
          runbook: docs/operate/troubleshoot.md#states-differ

      # A cluster can have a leader and still commit too slowly, for example over a congested network.
      - alert: QuorateWritesFailing
        expr: sum by (job) (rate(quorate_failed_writes_total[2m])) > 0 and on (job) quorate_has_leader == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "writes to {{ $labels.job }} keep failing although it has a leader"
          runbook: docs/operate/troubleshoot.md#writes-time-out

      # The second part finds a member that the leader, or else every node, cannot reach: it is partitioned, or it has no
      # target, like a pending pod. The last two lines omit a member whose target is down, or may be one that is down.
      - alert: QuorateNodeDown
        expr: |
          up{job=~".*quorate.*"} == 0
          or label_join(
            max by (job, member) (quorate_member_connected and on (job, instance) quorate_is_leader == 1) == 0
            or max by (job, member) (quorate_member_connected) == 0, "instance", "", "member")
          unless on (job, member) label_join(last_over_time(quorate_node_info[1d]) and on (job, instance) up == 0, "member", "", "id")
          unless on (job) (up == 0 unless on (job, instance) last_over_time(quorate_node_info[1d]))
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is unreachable"
          runbook: docs/operate/troubleshoot.md#a-node-is-down

      # Each start of a node in a crash loop resets the timer of QuorateNodeDown.
      - alert: QuorateNodeRestarting
        expr: resets(quorate_uptime_seconds[15m]) >= 4
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} restarted {{ $value }} times in 15 minutes"
          runbook: docs/operate/troubleshoot.md#a-node-keeps-failing

      # After a split brain there are two leaders, and the healthy one must not hide the other.
      - alert: QuorateQuorumAtRisk
        expr: min by (job) (quorate_spare_voters) <= 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} will lose quorum if one more node fails"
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
          summary: "{{ $labels.instance }} is lagging behind the cluster"
          runbook: docs/operate/troubleshoot.md#replication-lag

      - alert: QuorateStateStale
        expr: quorate_staleness_seconds > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is stale by {{ $value | humanizeDuration }}: recovering from it may lose writes from that period"
          runbook: docs/operate/troubleshoot.md#replication-lag

      - alert: QuorateNodeRepaired
        expr: sum by (job, instance) (increase(quorate_logged_problems_total{code=~"CORRUPT|REPAIRING"}[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} found corrupt or missing data and started a repair"
          runbook: docs/operate/troubleshoot.md#a-node-was-repaired

      # Lasts for an hour. The peers forget the event when they restart, so Prometheus remembers it.
      - alert: QuorateNodeWiped
        expr: min by (job, member) (min_over_time(quorate_member_wipe_age_seconds[45m])) < 900
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.job }} restarted with an empty data directory: its volume may not be persistent"
          runbook: docs/operate/troubleshoot.md#a-node-lost-its-data-directory

      - alert: QuorateFrequentLeaderChanges
        expr: max by (job) (increase(quorate_leader_changes_total[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} had {{ $value | printf "%.0f" }} leader changes in 15 minutes'
          runbook: docs/operate/troubleshoot.md#the-leader-changes-often

      # A write that never completes is not in the histogram.
      - alert: QuorateDiskSlow
        expr: |
          instance:quorate_log_write_duration_seconds:p99 > 0.25
          or max by (job, instance) (quorate_phase{phase="stalled"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "log writes on {{ $labels.instance }} are stalled, or their p99 latency exceeds 250 ms"
          runbook: docs/operate/troubleshoot.md#a-disk-is-slow

      - alert: QuorateEventLoopLag
        expr: |
          quorate_event_loop_delay_seconds > 0.1
          or rate(nodejs_event_loop_busy_seconds_total[5m]) > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "high event loop lag or utilization on {{ $labels.instance }}"
          runbook: docs/operate/troubleshoot.md#the-event-loop-is-slow

      # The busy time of all responding nodes, divided among one node fewer. A single node has QuorateQuorumAtRisk instead.
      - alert: QuorateCapacityLow
        expr: |
          sum by (job) (rate(nodejs_event_loop_busy_seconds_total{job=~".*quorate.*"}[5m]))
          / (count by (job) (nodejs_event_loop_busy_seconds_total) - 1 > 0) > 0.8
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "if a node of {{ $labels.job }} fails, utilization of the remaining nodes may reach {{ $value | humanizePercentage }}"
          runbook: docs/operate/troubleshoot.md#capacity-is-low

      # An ordinary failover stays well below the threshold. Only the leader reports a delay, and the leader may change.
      - alert: QuorateLeaseExpiryDelayed
        expr: max by (job) (quorate_lease_overdue_seconds) > 30
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "a lease in {{ $labels.job }} is overdue by {{ $value | humanizeDuration }}: the locks of dead clients are not released"
          runbook: docs/operate/troubleshoot.md#leases-expire-late

      - alert: QuorateDiskFilling
        expr: |
          quorate_disk_free_bytes < 2 * quorate_disk_reserve_bytes
          or (predict_linear(quorate_disk_free_bytes[6h], 86400) < quorate_disk_reserve_bytes and quorate_uptime_seconds > 21600)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "low disk space on {{ $labels.instance }}: {{ $value | humanize1024 }}B free now or projected in 24 hours"
          runbook: docs/operate/troubleshoot.md#a-disk-is-full

      - alert: QuorateSnapshotFailing
        expr: quorate_snapshot_failing == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot create snapshots, so its log keeps growing"
          runbook: docs/operate/troubleshoot.md#snapshots-fail

      - alert: QuorateMemoryHigh
        expr: quorate_heap_live_bytes / quorate_heap_limit_bytes > 0.6
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "heap usage on {{ $labels.instance }} is {{ $value | humanizePercentage }}; writes are rejected at 75%"
          runbook: docs/operate/troubleshoot.md#memory-is-full

      - alert: QuorateClockSkew
        expr: abs(quorate_wall_clock_seconds - timestamp(quorate_wall_clock_seconds)) > 5
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "clock skew on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          runbook: docs/operate/troubleshoot.md#clock-skew

      - alert: QuorateCertificateExpiring
        expr: quorate_certificate_expiry_seconds < 30 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook: docs/operate/security.md#renew-certificates

      - alert: QuorateCertificateExpiringSoon
        expr: quorate_certificate_expiry_seconds < 7 * 86400
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook: docs/operate/security.md#renew-certificates

      # Three intervals of the backup job, or 8 days if the cluster knows of no job.
      - alert: QuorateBackupOverdue
        expr: >-
          time() - max by (job) (quorate_last_backup_timestamp_seconds) > 3 * max by (job) (quorate_backup_interval_seconds > 0)
          or (time() - max by (job) (quorate_last_backup_timestamp_seconds) > 8 * 86400
          unless max by (job) (quorate_backup_interval_seconds > 0))
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has had no backup for three backup intervals, or for 8 days"
          runbook: docs/operate/troubleshoot.md#the-backup-job-fails

      # A node forgets the index when it restarts, so Prometheus remembers it. A cluster without an archive has no such index.
      - alert: QuorateArchiveStalled
        expr: >-
          max by (job) (quorate_backup_failing) > 0
          or max by (job) (last_over_time(quorate_log_archived_index[7d])) < max by (job) (quorate_commit_index offset 1m)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the backup directory of {{ $labels.job }} is unusable, or continuous archiving lags by more than a minute"
          description: "On Kubernetes, if the backup pod's worker is dead, see docs/operate/kubernetes.md#replace-a-dead-worker"
          runbook: docs/operate/troubleshoot.md#the-backup-job-fails

      # The queues whose names Prometheus may not read share one series without the label `queue`.
      # Its age leaves out the paused queues, so only a named queue needs the `unless`.
      - alert: QuorateQueueStalled
        expr: |
          job_queue:quorate_queue_oldest_job_age_seconds:current > 5
          and on (job, queue) job_queue_status:quorate_queue_jobs:current{status="running"} == 0
          unless on (job, queue) job_queue:quorate_queue_paused:current{queue!=""} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ or $labels.queue "a queue" }} in {{ $labels.job }} has waiting jobs, but no worker is running any'
          runbook: docs/operate/troubleshoot.md#jobs-are-not-processed

      - alert: QuorateQueueBacklog
        expr: |
          job_queue:quorate_queue_oldest_job_age_seconds:current > 900
          unless on (job, queue) ALERTS{alertname="QuorateQueueStalled", alertstate="firing"}
          unless on (job, queue) job_queue:quorate_queue_paused:current{queue!=""} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'the oldest job of {{ or $labels.queue "a queue" }} in {{ $labels.job }} has waited {{ $value | humanizeDuration }}'
          runbook: docs/operate/troubleshoot.md#jobs-are-not-processed

      - alert: QuorateQueuePaused
        expr: job_queue:quorate_queue_paused:current > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ or $labels.queue "a queue" }} in {{ $labels.job }} is paused, and starts no job until it is resumed'
          runbook: docs/operate/troubleshoot.md#jobs-are-not-processed

      - alert: QuorateQueueDeadLetters
        expr: job_queue_status:quorate_queue_jobs:current{status="dead"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ or $labels.queue "a queue" }} in {{ $labels.job }} has {{ $value }} dead-letter jobs'
          runbook: docs/operate/troubleshoot.md#jobs-are-not-processed

      - alert: QuorateQueueMetricsIncomplete
        expr: max by (job) (quorate_queues_truncated) == 1
        for: 15m
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.job }} has too many queues to count, so the queue alerts miss some of them"
          runbook: docs/reference/metrics.md#queues

      - alert: QuorateDrillOverdue
        expr: time() - max by (job) (quorate_last_drill_timestamp_seconds) > 90 * 86400
        for: 1h
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.job }} has had no failover drill in the last 90 days"
          runbook: docs/operate/maintain.md#failover-drills

      - alert: QuorateVersionSkew
        expr: count by (job) (count by (job, version) (quorate_node_info)) > 1
        for: 4h
        labels: { severity: info }
        annotations:
          summary: "the nodes of {{ $labels.job }} are running {{ $value }} different versions"
          runbook: docs/operate/upgrades.md#rolling-upgrade
