/**
 * The table of all metrics of a node. docs/reference/metrics.md is generated from it. Metric names must stay
 * stable.
 */
import { SERVICE_ERROR_CODES } from '../../admin/activity.ts';
import type { NodeStatus, TablesStatus } from '../../admin/status.ts';
import { histogramSamples, type MetricFamily, type MetricSample } from '../metrics/exposition.ts';
import { STAGES } from '../metrics/stage-timer.ts';
import { etcdMetricsFrom } from './etcd-metrics.ts';
import type { MetricDefinition, MetricSources } from './metric-types.ts';

const PHASES: readonly NodeStatus['phase'][] = [
  'starting',
  'repairing',
  'forked',
  'retired',
  'stalled',
  'serving',
  'stopping',
];

export const NATIVE_METRICS: readonly MetricDefinition[] = [
  {
    name: 'quorate_node_info',
    type: 'gauge',
    help: 'Always 1. The labels identify the node.',
    value: ({ status: { id, cluster, version } }) => [{ value: 1, labels: { id, cluster, version } }],
  },
  {
    name: 'quorate_phase',
    type: 'gauge',
    help: '1 for the current phase, 0 for the others.',
    value: ({ status }) =>
      PHASES.map((phase) => ({ value: Number(status.phase === phase), labels: { phase } })),
  },
  gauge('quorate_is_leader', '1 on the leader.', ({ role }) => Number(role === 'leader')),
  gauge('quorate_has_leader', '1 while the node has a leader.', ({ leader }) => Number(leader !== null)),
  gauge('quorate_term', 'The current Raft term.', ({ term }) => term),
  {
    name: 'quorate_leader_changes_total',
    type: 'counter',
    help: 'Leader changes seen by this node. If they are frequent, check the network and disks.',
    value: ({ meters }) => meters.leaderChanges,
  },
  {
    name: 'quorate_cluster_time_paused_seconds_total',
    type: 'counter',
    help: 'Time that did not count toward leases, while this node led or awaited its election. Sum it over all nodes.',
    value: ({ meters }) => meters.clusterTimePausedMs / 1_000,
  },
  {
    name: 'quorate_lease_overdue_seconds',
    type: 'gauge',
    help: 'Cluster time since the deadline of the most overdue lease; 0 on followers. It grows during a grace period.',
    value: ({ meters }) => (meters.overdueLease?.overdueMs ?? 0) / 1_000,
  },
  gauge(
    'quorate_election_timeout_multiplier',
    'Factor by which election timeouts are extended. Values above 1 indicate packet loss or an overloaded host.',
    ({ timeoutMultiplier }) => timeoutMultiplier,
  ),
  gauge(
    'quorate_log_base_index',
    'Index of the last compacted log entry.',
    ({ logBaseIndex }) => logBaseIndex,
  ),
  gauge('quorate_log_last_index', 'Index of the last log entry.', ({ lastIndex }) => lastIndex),
  gauge(
    'quorate_log_durable_index',
    'Index of the last entry persisted on this node.',
    ({ durableIndex }) => durableIndex,
  ),
  gauge('quorate_commit_index', 'Highest commit index known to this node.', ({ commitIndex }) => commitIndex),
  gauge(
    'quorate_applied_index',
    'Index of the last applied entry. Compare across nodes to see replication lag.',
    ({ appliedIndex }) => appliedIndex,
  ),
  {
    name: 'quorate_staleness_seconds',
    type: 'gauge',
    help: 'Upper bound on staleness. Requires a placement policy; equals the uptime until the node first catches up.',
    value: ({ status }) =>
      status.placement === null && !status.isReplica ? [] : (status.stalenessMs ?? status.uptimeMs) / 1_000,
  },
  gauge(
    'quorate_snapshot_index',
    'Index of the last entry in the latest snapshot.',
    ({ snapshotIndex }) => snapshotIndex,
  ),
  gauge('quorate_snapshot_failing', '1 if the last snapshot attempt failed.', ({ snapshotFailure }) =>
    Number(snapshotFailure !== null),
  ),
  gauge('quorate_revision', 'The revision of the store.', ({ revision }) => revision),
  gauge('quorate_keys', 'Keys in the store.', ({ keyCount }) => keyCount),
  {
    name: 'quorate_table_rows',
    type: 'gauge',
    help: 'Sessions, leases and fences, by table. All principals share each table.',
    value: ({ status }) => tableSamples(status, ({ count }) => count),
  },
  {
    name: 'quorate_table_max_rows',
    type: 'gauge',
    help: 'Maximum number of rows in each table (sessions, leases, fences).',
    value: ({ status }) => tableSamples(status, ({ max }) => max),
  },
  {
    name: 'quorate_table_max_principal_rows',
    type: 'gauge',
    help: 'Most rows held by one principal, by table. The quota is half of the rows not held by other principals.',
    value: ({ status }) => tableSamples(status, ({ largest }) => largest?.count ?? 0),
  },
  {
    name: 'quorate_queue_jobs',
    type: 'gauge',
    help: 'Jobs by queue and status (waiting, delayed, running, dead).',
    value: ({ queues }) =>
      (queues?.series ?? []).flatMap(({ queue, jobs }) =>
        Object.entries(jobs).map(([status, value]) => ({ value, labels: { queue, status } })),
      ),
  },
  {
    name: 'quorate_queue_oldest_job_age_seconds',
    type: 'gauge',
    help: 'Age of the oldest waiting job, by queue, excluding any delay; 0 if no job is waiting.',
    value: ({ queues }) =>
      (queues?.series ?? []).map(({ queue, oldestAgeMs }) => ({
        value: oldestAgeMs / 1_000,
        labels: { queue },
      })),
  },
  {
    name: 'quorate_queue_paused',
    type: 'gauge',
    help: '1 if the queue is paused. For the queues that share a series, the number of paused ones.',
    value: ({ queues }) =>
      (queues?.series ?? []).map(({ queue, pausedCount }) => ({ value: pausedCount, labels: { queue } })),
  },
  {
    name: 'quorate_queues_truncated',
    type: 'gauge',
    help: '1 if there are too many queues to count and the queue metrics are incomplete.',
    value: ({ queues }) => (queues === null ? [] : Number(queues.isTruncated)),
  },
  {
    name: 'quorate_request_duration_seconds',
    type: 'histogram',
    help: 'Request latency, by kind (read, write). Excludes renewals that the leader may delay for batching.',
    value: ({ meters: { reads, writes } }) => [
      ...histogramSamples(reads, { kind: 'read' }),
      ...histogramSamples(writes, { kind: 'write' }),
    ],
  },
  {
    name: 'quorate_rejections_total',
    type: 'counter',
    help: 'Failed requests by error code. CONFLICT means that a precondition failed.',
    value: ({ meters }) => samplesByCode(meters.rejections, SERVICE_ERROR_CODES),
  },
  {
    name: 'quorate_failed_writes_total',
    type: 'counter',
    help: 'Writes that failed because the cluster did not commit them in time, or had no leader.',
    value: ({ meters }) => meters.failedWrites,
  },
  {
    name: 'quorate_log_write_duration_seconds',
    type: 'histogram',
    help: 'Duration of log writes, including the sync. High values indicate a slow disk.',
    value: ({ meters }) => histogramSamples(meters.logWrites),
  },
  gauge('quorate_requests_in_flight', 'Requests in progress.', ({ openRequests }) => openRequests),
  {
    name: 'quorate_read_index_limit_reached_total',
    type: 'counter',
    help: 'Times that this follower reached its limit of open read index requests, because the leader responded slowly.',
    value: ({ meters }) => meters.readIndexLimitHits,
  },
  gauge('quorate_connections', 'Connected clients.', ({ connections }) => connections),
  {
    name: 'quorate_max_connections',
    type: 'gauge',
    help: 'Client connection limit: maxConnections, or less if the open file limit is too low.',
    value: ({ descriptors }) => descriptors?.maxConnections ?? [],
  },
  {
    name: 'quorate_connections_over_limit_total',
    type: 'counter',
    help: 'Connections that were closed or rejected because the connection limit was reached.',
    value: ({ descriptors }) => descriptors?.connectionsOverLimit ?? [],
  },
  {
    name: 'quorate_member_connected',
    type: 'gauge',
    help: '1 for each member that this node is connected to.',
    value: ({ status }) =>
      status.members.map(({ id, linked }) => ({ value: Number(linked), labels: { member: id } })),
  },
  {
    name: 'quorate_member_wipe_age_seconds',
    type: 'gauge',
    help: 'Time since another member restarted with an empty data directory; absent after 24 hours.',
    value: ({ status }) =>
      status.incidents.flatMap(({ kind, peer, lastMsAgo }) =>
        kind === 'wipe' && peer !== null ? { value: lastMsAgo / 1_000, labels: { member: peer } } : [],
      ),
  },
  {
    name: 'quorate_spare_voters',
    type: 'gauge',
    help: 'Healthy voters that can fail without quorum loss. Only the leader reports it.',
    value: ({ status }) => (status.role === 'leader' ? tolerableVoterFailures(status) : []),
  },
  {
    name: 'quorate_disk_free_bytes',
    type: 'gauge',
    help: 'Free space on the disk of the data directory.',
    value: ({ status: { freeBytes } }) => (freeBytes === null ? [] : freeBytes),
  },
  gauge(
    'quorate_disk_reserve_bytes',
    'Free space below which the node reports low disk space; 0 if monitoring is disabled.',
    ({ reserveBytes }) => reserveBytes,
  ),
  {
    name: 'quorate_certificate_expiry_seconds',
    type: 'gauge',
    help: 'Time until the certificate of this node or of its CA expires, whichever is first.',
    value: ({ status: { certificateValidMs: ms } }) => (ms === null ? [] : ms / 1_000),
  },
  {
    name: 'quorate_unauthenticated_total',
    type: 'counter',
    help: 'Requests without a valid certificate or token, by credential type (none, certificate, token).',
    value: ({ status: { unauthenticated } }) =>
      Object.entries(unauthenticated).map(([credential, value]) => ({ value, labels: { credential } })),
  },
  {
    name: 'quorate_audit_dropped_total',
    type: 'counter',
    help: 'Audit records dropped because the disk of the audit file was full or too slow.',
    value: ({ auditDropped }) => auditDropped,
  },
  {
    name: 'quorate_heap_live_bytes',
    type: 'gauge',
    help: 'Heap usage after the last full garbage collection, or at startup. Includes the native memory of keys.',
    value: ({ status: { heap } }) => (heap === null ? [] : heap.liveBytes),
  },
  {
    name: 'quorate_heap_limit_bytes',
    type: 'gauge',
    help: 'Heap limit. When too many nodes reach 75% of it, writes that grow the store are rejected.',
    value: ({ status: { heap } }) => (heap === null ? [] : heap.limitBytes),
  },
  gauge(
    'quorate_no_space',
    '1 while writes that grow the store are rejected (NO_SPACE).',
    ({ rejectsGrowth }) => Number(rejectsGrowth),
  ),
  gauge('quorate_importing', '1 while an incomplete import blocks client requests.', ({ isImporting }) =>
    Number(isImporting),
  ),
  gauge('quorate_values_memory_bytes', 'Size of values in memory.', ({ values }) => values.memoryBytes),
  gauge(
    'quorate_values_memory_budget_bytes',
    'Memory limit for values; 0 if unlimited.',
    ({ values }) => values.budgetBytes,
  ),
  gauge('quorate_values_disk_bytes', 'Size of values on disk.', ({ values }) => values.coldBytes),
  {
    name: 'quorate_value_reads_total',
    type: 'counter',
    help: 'Value reads by source (memory, disk).',
    value: ({ status: { values } }) => [
      { value: values.memoryReads, labels: { from: 'memory' } },
      { value: values.coldReads, labels: { from: 'disk' } },
    ],
  },
  gauge(
    'quorate_integrity_agreed_index',
    'Last log index at which the state digest of this node matched the majority.',
    ({ integrity }) => integrity.agreedIndex,
  ),
  gauge(
    'quorate_integrity_diverged',
    '1 while node states have diverged and no majority agrees.',
    ({ integrity }) => Number(integrity.undecided !== null),
  ),
  gauge(
    'quorate_forks',
    'Nodes whose history is known to have diverged from this node.',
    ({ forks }) => forks.length,
  ),
  gauge(
    'quorate_scrub_corrupt',
    'Corrupt files found and replaced by the last disk scrub.',
    ({ integrity }) => integrity.corrupt.length,
  ),
  gauge(
    'quorate_duplicate_members',
    'Members whose ID is in use by two processes.',
    ({ duplicateIds }) => duplicateIds.length,
  ),
  {
    name: 'quorate_logged_problems_total',
    type: 'counter',
    help: 'Warnings and errors in the log, by error code. After CORRUPT and REPAIRING the node replaces its data.',
    value: ({ problems }) => samplesByCode(problems, ['CORRUPT', 'REPAIRING']),
  },
  {
    name: 'quorate_last_backup_timestamp_seconds',
    type: 'gauge',
    help: 'Unix time of the last backup from any node; 0 if none.',
    value: ({ lastBackupAt }) => lastBackupAt / 1_000,
  },
  {
    name: 'quorate_backup_interval_seconds',
    type: 'gauge',
    help: 'Backup job interval; 0 if unknown.',
    value: ({ status }) => (status.backupIntervalMs ?? 0) / 1_000,
  },
  {
    name: 'quorate_backup_failing',
    type: 'gauge',
    help: '1 while a backup job reports that it cannot write to its directory, or that files are missing.',
    value: ({ status }) => Number(status.backupFailure !== null),
  },
  {
    name: 'quorate_log_archived_index',
    type: 'gauge',
    help: 'Last archived log index reported to this node. Absent until an archiver has polled it.',
    value: ({ archivedIndex }) => archivedIndex ?? [],
  },
  {
    name: 'quorate_last_drill_timestamp_seconds',
    type: 'gauge',
    help: 'Unix time of the last drill start; 0 if none.',
    value: ({ lastDrillAt }) => lastDrillAt / 1_000,
  },
  {
    name: 'quorate_wall_clock_seconds',
    type: 'gauge',
    help: 'System clock of the host, as Unix time.',
    value: ({ status: { wallClock } }) => (wallClock === null ? [] : wallClock.nowMs / 1_000),
  },
  gauge(
    'quorate_event_loop_delay_seconds',
    'Median event loop lag over the last minute.',
    ({ recent }) => recent.timerDelays.medianMs / 1_000,
  ),
  gauge('quorate_uptime_seconds', 'Time since the node started.', ({ uptimeMs }) => uptimeMs / 1_000),
  {
    name: 'process_cpu_seconds_total',
    type: 'counter',
    help: 'Total CPU time of all threads in the process.',
    value: ({ process }) => process.cpuSeconds,
  },
  {
    name: 'process_resident_memory_bytes',
    type: 'gauge',
    help: 'Resident memory size.',
    value: ({ process }) => process.residentBytes,
  },
  {
    name: 'process_start_time_seconds',
    type: 'gauge',
    help: 'Process start time, as Unix time.',
    value: ({ process }) => process.startedAtSeconds,
  },
  {
    name: 'process_open_fds',
    type: 'gauge',
    help: 'Open file descriptors. Linux only.',
    value: ({ process }) => process.openFiles ?? [],
  },
  {
    name: 'process_max_fds',
    type: 'gauge',
    help: 'Maximum number of open file descriptors.',
    value: ({ descriptors }) => descriptors?.maxOpenFiles ?? [],
  },
  {
    name: 'nodejs_heap_used_bytes',
    type: 'gauge',
    help: 'Size of the JavaScript heap.',
    value: ({ process }) => process.heapBytes,
  },
  {
    name: 'nodejs_event_loop_busy_seconds_total',
    type: 'counter',
    help: 'Total event loop busy time. Its rate is the utilization, from 0 to 1.',
    value: ({ process }) => process.loopBusySeconds,
  },
  {
    name: 'quorate_malloc_trim_seconds_total',
    type: 'counter',
    help: 'Event loop time that an idle node has spent returning free memory to the operating system.',
    value: ({ process }) => process.mallocTrimSeconds,
  },
  {
    name: 'quorate_stage_seconds_total',
    type: 'counter',
    help:
      'Event loop time by stage (step, persist, apply, send, snapshot). The rest of its busy time is ' +
      'spent reading frames and in Node.js.',
    value: ({ meters: { stages } }) =>
      STAGES.map((stage) => ({ value: stages.spentMs(stage) / 1_000, labels: { stage } })),
  },
];

export const ETCD_METRICS = etcdMetricsFrom(NATIVE_METRICS);

export const METRICS: readonly MetricDefinition[] = [...NATIVE_METRICS, ...ETCD_METRICS];

export function collectMetrics(sources: MetricSources): readonly MetricFamily[] {
  return METRICS.map(({ name, type, help, value }) => {
    const found = value(sources);
    return { name, type, help, samples: typeof found === 'number' ? [{ value: found }] : found };
  });
}

function tolerableVoterFailures({ members }: NodeStatus): number {
  const voters = members.filter(({ role }) => role === 'voter');
  return (
    voters.filter(({ linked, isStalled }) => linked && !isStalled).length - Math.floor(voters.length / 2) - 1
  );
}

/**
 * Returns a counter for each error code. Those of `presetCodes` are exported as 0 from the start, because
 * Prometheus cannot see the increase with which a counter first appears.
 */
function samplesByCode(
  counts: ReadonlyMap<string, number>,
  presetCodes: readonly string[],
): readonly MetricSample[] {
  const codes = new Set([...presetCodes, ...counts.keys()]);
  return [...codes].map((code) => ({ value: counts.get(code) ?? 0, labels: { code } }));
}

function tableSamples(
  { tables }: NodeStatus,
  value: (use: TablesStatus['leases']) => number,
): readonly MetricSample[] {
  if (tables === null) return [];
  const { sessions, leases, fences } = tables;
  return Object.entries({ sessions, leases, fences }).map(([table, use]) => ({
    value: value(use),
    labels: { table },
  }));
}

function gauge(name: string, help: string, value: (status: NodeStatus) => number): MetricDefinition {
  return { name, type: 'gauge', help, value: ({ status }) => value(status) };
}
