# Unit tests of the alerts: in each, one problem appears and clears. `firing` lists all alerts that are firing then.
rule_files: [../../cluster/prometheus/quorate.rules.yml]
evaluation_interval: 1m

tests:
  - name: quorum is lost, then restored
    interval: 1m
    input_series:
      - { series: 'quorate_has_leader{job="quorate",instance="n1"}', values: "1x5 0x10 1x20" }
      - { series: 'up{job="quorate",instance="n1"}', values: "1x40" }
      - { series: 'up{job="quorate",instance="n2"}', values: "1x5 0x10 1x20" }
    promql_expr_test:
      - expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateNoLeader"}', value: 1 }
          - { labels: '{alertname="QuorateNodeDown"}', value: 1 }
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: the disks of a majority are full, then keys are deleted
    interval: 1m
    input_series:
      - { series: 'quorate_no_space{job="quorate",instance="n1"}', values: "0x5 1x10 0x20" }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateWritesRejected"}', value: 1 }
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: an import is interrupted, then aborted
    interval: 1m
    input_series:
      - { series: 'quorate_importing{job="quorate",instance="n1"}', values: "0x5 1x40 0x20" }
    promql_expr_test:
      - { expr: *firing, eval_time: 30m, exp_samples: [] }
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="QuorateImportUnfinished"}', value: 1 }
      - { expr: *firing, eval_time: 50m, exp_samples: [] }

  - name: a node stops because the history has forked, then it is emptied
    interval: 1m
    input_series:
      - { series: 'quorate_forks{job="quorate",instance="n1"}', values: "0x5 1x10 0x20" }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateHistoryForked"}', value: 1 }
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: two processes run as one node, then one is stopped
    interval: 1m
    input_series:
      - { series: 'quorate_duplicate_members{job="quorate",instance="n1"}', values: "0x5 1x10 0x20" }
      - { series: 'quorate_integrity_diverged{job="quorate",instance="n1"}', values: "0x40" }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateStateDiverged"}', value: 1 }
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: a pod of a PodMonitor is down, then running
    interval: 1m
    input_series:
      - series: 'up{job="db/my-quorate",instance="10.1.0.1:7402"}'
        values: "1x40"
      - series: 'up{job="db/my-quorate",instance="10.1.0.2:7402"}'
        values: "1x5 0x10 1x20"
      - series: 'quorate_member_connected{job="db/my-quorate",instance="10.1.0.1:7402",member="n2"}'
        values: "1x5 0x10 1x20"
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateNodeDown"}', value: 1 }
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: a pod is pending and has no target, then runs
    interval: 1m
    input_series:
      - series: 'up{job="db/my-quorate",instance="10.1.0.1:7402"}'
        values: "1x40"
      - series: 'quorate_member_connected{job="db/my-quorate",instance="10.1.0.1:7402",member="n2"}'
        values: "1x5 0x10 1x20"
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateNodeDown"}', value: 1 }
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: all pods are pending, then one runs at a new address
    interval: 1m
    input_series:
      - series: 'up{job="db/my-quorate",instance="10.1.0.1:7402"}'
        values: "1x5 stale"
      - series: 'up{job="db/my-quorate",instance="10.1.0.2:7402"}'
        values: "_x15 1x20"
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateNoLeader"}', value: 1 }
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: a host is powered off and on
    interval: 1m
    input_series:
      - { series: 'up{job="quorate",instance="n1"}', values: "1x5 0x10 1x20" }
      - { series: 'up{job="quorate",instance="n2"}', values: "1x40" }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateNodeDown"}', value: 1 }
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: one of three nodes is down
    interval: 1m
    input_series:
      - { series: 'quorate_spare_voters{job="quorate",instance="n1"}', values: "1x5 0x10 1x20" }
    promql_expr_test:
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="QuorateQuorumAtRisk"}', value: 1 }
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: one target is down, and another member has no target
    interval: 1m
    input_series:
      - series: 'up{job="quorate",instance="n1"}'
        values: "1x40"
      - series: 'up{job="quorate",instance="n2"}'
        values: "1x5 0x10 1x20"
      - series: 'quorate_node_info{job="quorate",instance="n2",id="n2"}'
        values: "1x5 stale _x10 1x20"
      - series: 'quorate_member_connected{job="quorate",instance="n1",member="n2"}'
        values: "1x5 0x10 1x20"
      - series: 'quorate_member_connected{job="quorate",instance="n1",member="n3"}'
        values: "1x5 0x10 1x20"
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateNodeDown"}', value: 2 }
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: a partitioned node still responds to Prometheus, and is connected to itself
    interval: 1m
    input_series:
      - series: 'quorate_is_leader{job="quorate",instance="n1"}'
        values: "1x40"
      - series: 'quorate_member_connected{job="quorate",instance="n1",member="n2"}'
        values: "1x5 0x10 1x20"
      - series: 'quorate_member_connected{job="quorate",instance="n2",member="n2"}'
        values: "1x40"
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateNodeDown"}', value: 1 }
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: a node crashes every other minute
    interval: 1m
    input_series:
      - series: 'up{job="quorate",instance="n1"}'
        values: "1x60"
      - series: 'up{job="quorate",instance="n2"}'
        values: "1 0 1 0 1 0 1 0 1 0 1x50"
      - series: 'quorate_uptime_seconds{job="quorate",instance="n2"}'
        values: "900 _ 50 _ 40 _ 30 _ 20 _ 10+60x50"
    promql_expr_test:
      - { expr: *firing, eval_time: 7m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateNodeRestarting"}', value: 1 }
      - { expr: *firing, eval_time: 30m, exp_samples: [] }

  - name: writes time out during one failover, and later for ten minutes
    interval: 1m
    input_series:
      - series: 'quorate_has_leader{job="quorate",instance="n1"}'
        values: "1x60"
      - series: 'quorate_failed_writes_total{job="quorate",instance="n1"}'
        values: "0x2 50x12 60+10x10 160x30"
    promql_expr_test:
      - { expr: *firing, eval_time: 4m, exp_samples: [] }
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 24m
        exp_samples:
          - { labels: '{alertname="QuorateWritesFailing"}', value: 1 }
      - { expr: *firing, eval_time: 35m, exp_samples: [] }

  - name: one side of a split brain tolerates no failure
    interval: 1m
    input_series:
      - series: 'quorate_spare_voters{job="quorate",instance="n1"}'
        values: "1x40"
      - series: 'quorate_spare_voters{job="quorate",instance="n4"}'
        values: "0x10 stale"
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateQuorumAtRisk"}', value: 1 }
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: a disk completes no write
    interval: 1m
    input_series:
      - series: 'quorate_phase{job="quorate",instance="n1",phase="stalled"}'
        values: "0x5 1x10 0x20"
    promql_expr_test:
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="QuorateDiskSlow"}', value: 1 }
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: a named and an unnamed queue have no workers, until they are started
    interval: 1m
    input_series:
      - series: 'quorate_applied_index{job="quorate",instance="n1"}'
        values: "9x60"
      - series: 'quorate_has_leader{job="quorate",instance="n1"}'
        values: "1x60"
      - series: 'quorate_queue_oldest_job_age_seconds{job="quorate",instance="n1",queue="mails"}'
        values: "0+60x30 0x30"
      - series: 'quorate_queue_jobs{job="quorate",instance="n1",queue="mails",status="running"}'
        values: "0x60"
      - series: 'quorate_queue_oldest_job_age_seconds{job="quorate",instance="n1"}'
        values: "0+60x30 0x30"
      - series: 'quorate_queue_jobs{job="quorate",instance="n1",status="running"}'
        values: "0x60"
    promql_expr_test:
      - { expr: *firing, eval_time: 4m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateQueueStalled"}', value: 2 }
      - expr: *firing
        eval_time: 28m
        exp_samples:
          - { labels: '{alertname="QuorateQueueStalled"}', value: 2 }
      - { expr: *firing, eval_time: 35m, exp_samples: [] }

  - name: the workers of a queue hang, and then recover
    interval: 1m
    input_series:
      - series: 'quorate_applied_index{job="quorate",instance="n1"}'
        values: "9x60"
      - series: 'quorate_has_leader{job="quorate",instance="n1"}'
        values: "1x60"
      - series: 'quorate_queue_oldest_job_age_seconds{job="quorate",instance="n1",queue="mails"}'
        values: "0+60x30 0x30"
      - series: 'quorate_queue_jobs{job="quorate",instance="n1",queue="mails",status="running"}'
        values: "4x60"
    promql_expr_test:
      - { expr: *firing, eval_time: 15m, exp_samples: [] }
      - expr: *firing
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="QuorateQueueBacklog"}', value: 1 }
      - { expr: *firing, eval_time: 35m, exp_samples: [] }

  - name: a named queue is paused and resumed, while one without a name stalls beside a paused one
    interval: 1m
    input_series:
      - series: 'quorate_applied_index{job="quorate",instance="n1"}'
        values: "9x60"
      - series: 'quorate_has_leader{job="quorate",instance="n1"}'
        values: "1x60"
      - series: 'quorate_queue_paused{job="quorate",instance="n1",queue="mails"}'
        values: "1x30 0x30"
      - series: 'quorate_queue_oldest_job_age_seconds{job="quorate",instance="n1",queue="mails"}'
        values: "0+60x30 0x30"
      - series: 'quorate_queue_jobs{job="quorate",instance="n1",queue="mails",status="running"}'
        values: "0x60"
      - series: 'quorate_queue_paused{job="quorate",instance="n1"}'
        values: "0x35 1x25"
      - series: 'quorate_queue_oldest_job_age_seconds{job="quorate",instance="n1"}'
        values: "0x35 60+60x25"
      - series: 'quorate_queue_jobs{job="quorate",instance="n1",status="running"}'
        values: "0x60"
    promql_expr_test:
      - { expr: *firing, eval_time: 14m, exp_samples: [] }
      - expr: *firing
        eval_time: 28m
        exp_samples:
          - { labels: '{alertname="QuorateQueuePaused"}', value: 1 }
      - { expr: *firing, eval_time: 35m, exp_samples: [] }
      - expr: *firing
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="QuorateQueueStalled"}', value: 1 }

  - name: dead-letter jobs are retried, while a partitioned node still reports them
    interval: 1m
    input_series:
      - series: 'quorate_applied_index{job="quorate",instance="n1"}'
        values: "9x60"
      - series: 'quorate_has_leader{job="quorate",instance="n1"}'
        values: "1x60"
      - series: 'quorate_queue_jobs{job="quorate",instance="n1",queue="mails",status="dead"}'
        values: "2x10 0x50"
      - series: 'quorate_applied_index{job="quorate",instance="n2"}'
        values: "9x10 5x50"
      - series: 'quorate_has_leader{job="quorate",instance="n2"}'
        values: "1x10 0x50"
      - series: 'quorate_queue_jobs{job="quorate",instance="n2",queue="mails",status="dead"}'
        values: "2x60"
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateQueueDeadLetters"}', value: 1 }
      - { expr: *firing, eval_time: 15m, exp_samples: [] }

  - name: there are too many queues to count
    interval: 1m
    input_series:
      - series: 'quorate_queues_truncated{job="quorate",instance="n1"}'
        values: "1x20 0x20"
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="QuorateQueueMetricsIncomplete"}', value: 1 }
      - { expr: *firing, eval_time: 25m, exp_samples: [] }

  - name: a replica is stale for ten minutes
    interval: 1m
    input_series:
      - { series: 'quorate_staleness_seconds{job="quorate",instance="n4"}', values: "0.3x5 4x10 0.3x20" }
    promql_expr_test:
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="QuorateStateStale"}', value: 1 }
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: archiving stops, its source node restarts, and it resumes from another node
    interval: 1m
    input_series:
      - { series: 'quorate_commit_index{job="quorate",instance="n1"}', values: "100+100x50" }
      - { series: 'quorate_log_archived_index{job="quorate",instance="n1"}', values: "90+100x10 stale" }
      - { series: 'quorate_log_archived_index{job="quorate",instance="n2"}', values: "_x30 3090+100x20" }
      - { series: 'quorate_commit_index{job="quorate-without-archive",instance="n1"}', values: "100+100x50" }
    promql_expr_test:
      - { expr: *firing, eval_time: 10m, exp_samples: [] }
      - expr: *firing
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="QuorateArchiveStalled"}', value: 1 }
      - { expr: *firing, eval_time: 35m, exp_samples: [] }

  - name: a node lags by many entries
    interval: 1m
    input_series:
      - { series: 'quorate_commit_index{job="quorate",instance="n1"}', values: "20000x60" }
      - { series: 'quorate_applied_index{job="quorate",instance="n1"}', values: "20000x5 5000x20 20000x20" }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="QuorateReplicationLag"}', value: 1 }
      - { expr: *firing, eval_time: 30m, exp_samples: [] }

  - name: a follower receives entries too slowly, and applies all that it has received
    interval: 1m
    input_series:
      - { series: 'quorate_commit_index{job="quorate",instance="n1"}', values: "0+60000x60" }
      - { series: 'quorate_applied_index{job="quorate",instance="n1"}', values: "0+60000x60" }
      - {
          series: 'quorate_commit_index{job="quorate",instance="n2"}',
          values: &slow "0+30000x24 1500000+60000x35",
        }
      - { series: 'quorate_applied_index{job="quorate",instance="n2"}', values: *slow }
      # This node is current, but Prometheus reads it 15 s before the others.
      - { series: 'quorate_applied_index{job="quorate",instance="n3"}', values: "0 45000+60000x59" }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="QuorateReplicationLag",alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{instance="n2"}', value: 1 }
      - { expr: *firing, eval_time: 30m, exp_samples: [] }

  - name: a corrupt chunk was replaced; the alert resolves an hour later
    interval: 1m
    input_series:
      - {
          series: 'quorate_logged_problems_total{job="quorate",instance="n1",code="CORRUPT"}',
          values: "0x5 1x100",
        }
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateNodeRepaired"}', value: 1 }
      - { expr: *firing, eval_time: 70m, exp_samples: [] }

  - name: a node is wiped; the alert resolves an hour later
    interval: 1m
    input_series:
      - series: 'quorate_member_wipe_age_seconds{job="quorate",instance="n1",member="n3"}'
        values: "0+60x100"
      - series: 'quorate_member_wipe_age_seconds{job="quorate",instance="n2",member="n3"}'
        values: "0+60x100"
    promql_expr_test:
      - expr: *firing
        eval_time: 55m
        exp_samples:
          - { labels: '{alertname="QuorateNodeWiped"}', value: 1 }
      - { expr: *firing, eval_time: 65m, exp_samples: [] }

  - name: a node is wiped, and then its peer restarts
    interval: 1m
    input_series:
      - series: 'quorate_member_wipe_age_seconds{job="quorate",instance="n1",member="n3"}'
        values: "0 60 stale"
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="QuorateNodeWiped"}', value: 1 }
      - { expr: *firing, eval_time: 65m, exp_samples: [] }

  - name: eight changes in eight minutes
    interval: 1m
    input_series:
      - { series: 'quorate_leader_changes_total{job="quorate",instance="n1"}', values: "1x5 2+1x8 10x30" }
    promql_expr_test:
      - expr: *firing
        eval_time: 14m
        exp_samples:
          - { labels: '{alertname="QuorateFrequentLeaderChanges"}', value: 1 }
      - { expr: *firing, eval_time: 35m, exp_samples: [] }

  - name: writes take 0.4 s, then 1 ms
    interval: 1m
    input_series:
      - {
          series: 'quorate_log_write_duration_seconds_bucket{job="quorate",instance="n1",le="0.001"}',
          values: "0x5 0x20 0+100x30",
        }
      - {
          series: 'quorate_log_write_duration_seconds_bucket{job="quorate",instance="n1",le="0.25"}',
          values: "0x5 0x20 0+100x30",
        }
      - {
          series: 'quorate_log_write_duration_seconds_bucket{job="quorate",instance="n1",le="0.5"}',
          values: "0x5 0+100x20 2000+100x30",
        }
      - {
          series: 'quorate_log_write_duration_seconds_bucket{job="quorate",instance="n1",le="+Inf"}',
          values: "0x5 0+100x20 2000+100x30",
        }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="QuorateDiskSlow"}', value: 1 }
      - { expr: *firing, eval_time: 45m, exp_samples: [] }

  - name: another process uses all CPU time
    interval: 1m
    input_series:
      - {
          series: 'quorate_event_loop_delay_seconds{job="quorate",instance="n1"}',
          values: "0.002x5 0.3x10 0.002x20",
        }
    promql_expr_test:
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="QuorateEventLoopLag"}', value: 1 }
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: three nodes are busy for 60 % of the time, which two could not be, and then for 50 %
    interval: 1m
    input_series:
      - {
          series: 'nodejs_event_loop_busy_seconds_total{job="quorate",instance="n1"}',
          values: "0+36x30 1110+30x20",
        }
      - {
          series: 'nodejs_event_loop_busy_seconds_total{job="quorate",instance="n2"}',
          values: "0+36x30 1110+30x20",
        }
      - {
          series: 'nodejs_event_loop_busy_seconds_total{job="quorate",instance="n3"}',
          values: "0+36x30 1110+30x20",
        }
      # A single node has no other that could take its load.
      - {
          series: 'nodejs_event_loop_busy_seconds_total{job="quorate-single",instance="n1"}',
          values: "0+36x50",
        }
    promql_expr_test:
      - expr: *firing
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="QuorateCapacityLow"}', value: 1 }
      - { expr: *firing, eval_time: 45m, exp_samples: [] }

  - name: less than two reserves are free, then the disk is enlarged
    interval: 1m
    input_series:
      - { series: 'quorate_disk_free_bytes{job="quorate",instance="n1"}', values: "9e9x5 4e8x20 9e9x20" }
      - { series: 'quorate_disk_reserve_bytes{job="quorate",instance="n1"}', values: "268435456x50" }
      - { series: 'quorate_uptime_seconds{job="quorate",instance="n1"}', values: "0+60x50" }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="QuorateDiskFilling"}', value: 1 }
      - { expr: *firing, eval_time: 30m, exp_samples: [] }

  - name: snapshots fail for twenty minutes
    interval: 1m
    input_series:
      - { series: 'quorate_snapshot_failing{job="quorate",instance="n1"}', values: "0x5 1x20 0x20" }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="QuorateSnapshotFailing"}', value: 1 }
      - { expr: *firing, eval_time: 30m, exp_samples: [] }

  - name: keys take 65 % of the heap
    interval: 1m
    input_series:
      - { series: 'quorate_heap_live_bytes{job="quorate",instance="n1"}', values: "100x5 650x20 300x20" }
      - { series: 'quorate_heap_limit_bytes{job="quorate",instance="n1"}', values: "1000x50" }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="QuorateMemoryHigh"}', value: 1 }
      - { expr: *firing, eval_time: 30m, exp_samples: [] }

  - name: a clock is set back by a minute, then corrected
    interval: 1m
    input_series:
      - {
          series: 'quorate_wall_clock_seconds{job="quorate",instance="n1"}',
          values: "0+60x5 300+60x10 1020+60x20",
        }
    promql_expr_test:
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="QuorateClockSkew"}', value: 1 }
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: a certificate expires in 20 days, then it is renewed
    interval: 1m
    input_series:
      - {
          series: 'quorate_certificate_expiry_seconds{job="quorate",instance="n1"}',
          values: "1728000x90 63072000x20",
        }
    promql_expr_test:
      - expr: *firing
        eval_time: 80m
        exp_samples:
          - { labels: '{alertname="QuorateCertificateExpiring"}', value: 1 }
      - { expr: *firing, eval_time: 100m, exp_samples: [] }

  - name: a certificate expires in 6 days, then it is renewed
    interval: 1m
    input_series:
      - {
          series: 'quorate_certificate_expiry_seconds{job="quorate",instance="n1"}',
          values: "518400x30 63072000x20",
        }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="QuorateCertificateExpiringSoon"}', value: 1 }
      - { expr: *firing, eval_time: 40m, exp_samples: [] }

  # Time begins at 0 here, so earlier dates are negative.
  - name: the last backup is nine days old, then one is made
    interval: 1m
    input_series:
      - {
          series: 'quorate_last_backup_timestamp_seconds{job="quorate",instance="n1"}',
          values: "-777600x80 4800x20",
        }
    promql_expr_test:
      - expr: *firing
        eval_time: 70m
        exp_samples:
          - { labels: '{alertname="QuorateBackupOverdue"}', value: 1 }
      - { expr: *firing, eval_time: 90m, exp_samples: [] }

  - name: a job that saves a backup every hour stops, and runs again after five hours
    interval: 1m
    input_series:
      - {
          series: 'quorate_last_backup_timestamp_seconds{job="quorate",instance="n1"}',
          values: "0x300 18000x20",
        }
      - { series: 'quorate_backup_interval_seconds{job="quorate",instance="n1"}', values: "3600x320" }
    promql_expr_test:
      - { expr: *firing, eval_time: 170m, exp_samples: [] }
      - expr: *firing
        eval_time: 200m
        exp_samples:
          - { labels: '{alertname="QuorateBackupOverdue"}', value: 1 }
      - { expr: *firing, eval_time: 310m, exp_samples: [] }

  - name: leases are slightly overdue in a rolling restart, then one is kept for two minutes across a leader change
    interval: 1m
    input_series:
      - { series: 'quorate_lease_overdue_seconds{job="quorate",instance="n1"}', values: "15x5 0 50 0 0" }
      - { series: 'quorate_lease_overdue_seconds{job="quorate",instance="n2"}', values: "0x5 0 0 110 0" }
    promql_expr_test:
      - { expr: *firing, eval_time: 5m, exp_samples: [] }
      - { expr: *firing, eval_time: 7m, exp_samples: [] }
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="QuorateLeaseExpiryDelayed"}', value: 1 }
      - { expr: *firing, eval_time: 9m, exp_samples: [] }

  - name: the last drill was a hundred days ago, then there is one
    interval: 1m
    input_series:
      - {
          series: 'quorate_last_drill_timestamp_seconds{job="quorate",instance="n1"}',
          values: "-8640000x80 4800x20",
        }
    promql_expr_test:
      - expr: *firing
        eval_time: 70m
        exp_samples:
          - { labels: '{alertname="QuorateDrillOverdue"}', value: 1 }
      - { expr: *firing, eval_time: 90m, exp_samples: [] }

  - name: an upgrade stops after one node, and is completed
    interval: 1m
    input_series:
      - { series: 'quorate_node_info{job="quorate",instance="n1",version="0.3.0"}', values: "1x400" }
      - { series: 'quorate_node_info{job="quorate",instance="n2",version="0.2.0"}', values: "1x300 stale" }
      - { series: 'quorate_node_info{job="quorate",instance="n2",version="0.3.0"}', values: "_x300 1x100" }
    promql_expr_test:
      - expr: *firing
        eval_time: 280m
        exp_samples:
          - { labels: '{alertname="QuorateVersionSkew"}', value: 1 }
      - { expr: *firing, eval_time: 310m, exp_samples: [] }
