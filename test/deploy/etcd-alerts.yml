# The conditions of etcd's usual alerts (contrib/mixin in etcd's repository, which kube-prometheus-stack installs), for
# one cluster. The metrics, labels, thresholds and times are the same. Of two levels, this has the lower one.
# It leaves out what uses only Prometheus' own series `up` (etcdInsufficientMembers, and the other half of
# etcdMembersDown), and the alert for fragmentation, whose two sizes are equal on a node.
groups:
  - name: etcd
    rules:
      - { record: calls, expr: "rate(grpc_server_handled_total[5m])" }
      - record: failed_calls
        expr: calls{grpc_code=~"DataLoss|DeadlineExceeded|FailedPrecondition|Internal|ResourceExhausted|Unavailable|Unknown"}

      - alert: etcdMembersDown
        expr: sum by (To) (rate(etcd_network_peer_sent_failures_total[2m])) > 0.01
        for: 20m
      - alert: etcdNoLeader
        expr: etcd_server_has_leader == 0
        for: 1m
      - alert: etcdHighNumberOfLeaderChanges
        expr: increase(max(etcd_server_leader_changes_seen_total)[15m:1m]) >= 4
        for: 5m
      - alert: etcdHighNumberOfFailedGRPCRequests
        expr: sum by (instance, grpc_method) (failed_calls) > 0.01 * sum by (instance, grpc_method) (calls)
        for: 10m
      - alert: etcdGRPCRequestsSlow
        expr: histogram_quantile(0.99, rate(grpc_server_handling_seconds_bucket{grpc_type="unary"}[5m])) > 0.15
        for: 10m
      - alert: etcdMemberCommunicationSlow
        expr: histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket[5m])) > 0.15
        for: 10m
      - alert: etcdHighNumberOfFailedProposals
        expr: rate(etcd_server_proposals_failed_total[15m]) > 5
        for: 15m
      - alert: etcdHighFsyncDurations
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
      - alert: etcdHighCommitDurations
        expr: histogram_quantile(0.99, rate(etcd_disk_backend_commit_duration_seconds_bucket[5m])) > 0.25
        for: 10m
      - alert: etcdDatabaseQuotaLowSpace
        expr: etcd_mvcc_db_total_size_in_bytes > 0.95 * etcd_server_quota_backend_bytes
        for: 10m
      - alert: etcdExcessiveDatabaseGrowth
        expr: predict_linear(etcd_mvcc_db_total_size_in_bytes[4h], 4 * 3600) > etcd_server_quota_backend_bytes
        for: 10m
