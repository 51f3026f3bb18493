/**
 * The metrics that etcd's usual alerts and dashboards use. They show the node's own counters under etcd's
 * names.
 */

import type { NodeStatus } from '../../admin/status.ts';
import { ETCD_VERSION } from '../../etcd/contract/version.ts';
import { memberNumberOf } from '../cluster/members/member-numbers.ts';
import { PRESSURE_THRESHOLD_RATIO } from '../maintenance/space/heap-monitor.ts';
import { histogramSamples, type Labels, type MetricSample } from '../metrics/exposition.ts';
import type { MethodMetrics } from '../metrics/grpc-metrics.ts';
import type { PeerTraffic } from '../metrics/peer-metrics.ts';
import type { MetricDefinition, MetricSources } from './metric-types.ts';

/** The names that Go gives to the status codes of gRPC, in the order of their numbers. */
const GRPC_CODE_NAMES = [
  'OK',
  'Canceled',
  'Unknown',
  'InvalidArgument',
  'DeadlineExceeded',
  'NotFound',
  'AlreadyExists',
  'PermissionDenied',
  'ResourceExhausted',
  'FailedPrecondition',
  'Aborted',
  'OutOfRange',
  'Unimplemented',
  'Internal',
  'Unavailable',
  'DataLoss',
  'Unauthenticated',
] as const;

/**
 * These codes are exported as 0 from the start, because dashboards sum over them, and a sum of nothing is no
 * data.
 */
const PRESET_CODES: ReadonlySet<string> = new Set(['OK', 'Unavailable']);

/**
 * While the heap is emptier than this, the server code may be most of it, so it says little about the keys.
 */
const MIN_SIGNIFICANT_HEAP_SHARE = 0.5;

/** A metric of Quorate's own table under a second name. */
interface Alias {
  readonly name: string;
  readonly of: string;
  readonly note?: string;
}

const ALIASES: readonly Alias[] = [
  { name: 'etcd_server_has_leader', of: 'quorate_has_leader' },
  { name: 'etcd_server_is_leader', of: 'quorate_is_leader' },
  { name: 'etcd_server_leader_changes_seen_total', of: 'quorate_leader_changes_total' },
  { name: 'etcd_server_proposals_committed_total', of: 'quorate_commit_index' },
  { name: 'etcd_server_proposals_applied_total', of: 'quorate_applied_index' },
  { name: 'etcd_server_proposals_failed_total', of: 'quorate_failed_writes_total' },
  { name: 'etcd_disk_wal_fsync_duration_seconds', of: 'quorate_log_write_duration_seconds' },
  {
    name: 'etcd_disk_backend_commit_duration_seconds',
    of: 'quorate_log_write_duration_seconds',
    note: 'Writes wait only for the log fsync.',
  },
  { name: 'etcd_debugging_mvcc_keys_total', of: 'quorate_keys' },
  { name: 'etcd_debugging_mvcc_current_revision', of: 'quorate_revision' },
];

const DERIVED: readonly MetricDefinition[] = [
  {
    name: 'etcd_server_id',
    type: 'gauge',
    help: 'Always 1. The label is the member ID that etcdctl shows.',
    // The ID is derived from the cluster ID, so a node has none until it joins.
    value: ({ status }) =>
      status.clusterId === null
        ? []
        : [{ value: 1, labels: { server_id: memberNumberOf(status.id, status) } }],
  },
  {
    name: 'etcd_server_version',
    type: 'gauge',
    help: 'Always 1. The label is the etcd version reported to clients.',
    value: () => [{ value: 1, labels: { server_version: ETCD_VERSION.etcdserver } }],
  },
  {
    name: 'etcd_cluster_version',
    type: 'gauge',
    help: 'Always 1. The label is the major and minor etcd version.',
    value: () => [{ value: 1, labels: { cluster_version: ETCD_VERSION.etcdcluster.replace(/\.\d+$/u, '') } }],
  },
  {
    name: 'etcd_server_is_learner',
    type: 'gauge',
    help: '1 on a non-voting member (learner or replica).',
    value: ({ status: { id: self, members } }) =>
      Number(members.some(({ id, role }) => id === self && (role === 'learner' || role === 'replica'))),
  },
  {
    name: 'etcd_server_proposals_pending',
    type: 'gauge',
    help: 'Log entries not yet applied on this node.',
    value: ({ status }) => Math.max(0, status.lastIndex - status.appliedIndex),
  },
  {
    name: 'etcd_mvcc_put_total',
    type: 'counter',
    help: 'Puts applied by this node, including those in transactions.',
    value: ({ putCount }) => putCount,
  },
  {
    name: 'etcd_debugging_mvcc_watcher_total',
    type: 'gauge',
    help: 'Active watches on this node.',
    value: ({ watchCount }) => watchCount,
  },
  {
    name: 'etcd_mvcc_db_total_size_in_bytes',
    type: 'gauge',
    help: 'Size of values in memory and on disk, including history; at least 20 KiB. The database size for etcd clients.',
    value: ({ status }) => storeBytes(status),
  },
  {
    name: 'etcd_mvcc_db_total_size_in_use_in_bytes',
    type: 'gauge',
    help: 'Equal to the total size, because no defragmentation is needed.',
    value: ({ status }) => storeBytes(status),
  },
  {
    name: 'etcd_server_quota_backend_bytes',
    type: 'gauge',
    help: 'Estimated database size at which this node runs low on disk space or memory.',
    value: ({ status }) => quotaBytes(status) ?? [],
  },
  {
    name: 'etcd_network_peer_sent_bytes_total',
    type: 'counter',
    help: 'Bytes sent to each peer. Resets on reconnect.',
    value: perPeer('To', ({ sentBytes }, labels) => [{ value: sentBytes, labels }]),
  },
  {
    name: 'etcd_network_peer_received_bytes_total',
    type: 'counter',
    help: 'Bytes received from each peer. Resets on reconnect.',
    value: perPeer('From', ({ receivedBytes }, labels) => [{ value: receivedBytes, labels }]),
  },
  {
    name: 'etcd_network_peer_sent_failures_total',
    type: 'counter',
    help: 'Messages dropped because the peer was disconnected or not reading.',
    value: perPeer('To', ({ unsentMessages }, labels) => [{ value: unsentMessages, labels }]),
  },
  {
    name: 'etcd_network_peer_round_trip_time_seconds',
    type: 'histogram',
    help: 'Time from an append or heartbeat to its response, which may wait for a log write. Only the leader measures it.',
    value: perPeer('To', ({ roundTrips }, labels) => histogramSamples(roundTrips, labels)),
  },
  {
    name: 'etcd_network_client_grpc_received_bytes_total',
    type: 'counter',
    help: 'Bytes received on gRPC connections.',
    value: ({ grpc }) => grpc.receivedBytes,
  },
  {
    name: 'etcd_network_client_grpc_sent_bytes_total',
    type: 'counter',
    help: 'Bytes sent on gRPC connections.',
    value: ({ grpc }) => grpc.sentBytes,
  },
  {
    name: 'grpc_server_started_total',
    type: 'counter',
    help: 'etcd RPCs started, by method, including JSON gateway requests.',
    value: perMethod(({ begun }, labels) => [{ value: begun, labels }]),
  },
  {
    name: 'grpc_server_handled_total',
    type: 'counter',
    help: 'RPCs completed, by method and status code.',
    value: perMethod(({ ended }, labels) =>
      GRPC_CODE_NAMES.flatMap((name, code) =>
        ended.has(code) || PRESET_CODES.has(name)
          ? [{ value: ended.get(code) ?? 0, labels: { grpc_code: name, ...labels } }]
          : [],
      ),
    ),
  },
  {
    name: 'grpc_server_handling_seconds',
    type: 'histogram',
    help: 'RPC latency, for each method that has been called.',
    value: perMethod(({ begun, durations }, labels) =>
      begun === 0 ? [] : histogramSamples(durations, labels),
    ),
  },
];

/** Returns etcd's metrics. `own` is the table of Quorate's metrics. */
export function etcdMetricsFrom(own: readonly MetricDefinition[]): readonly MetricDefinition[] {
  const aliases = ALIASES.map(({ name, of, note }) => {
    const original = own.find((each) => each.name === of);
    if (original === undefined) throw new Error(`${name} is an alias of unknown metric ${of}`);
    return { ...original, name, help: `The same as ${of}.${note === undefined ? '' : ` ${note}`}` };
  });
  return [...aliases, ...DERIVED];
}

/** The size of a new etcd database. Its tools divide by the size, and `etcdctl` 3.7 panics if that is 0. */
const MIN_STORE_BYTES = 20_480;

/** Returns the database size that is reported to etcd's clients and dashboards. */
export function storeBytes({ values }: Pick<NodeStatus, 'values'>): number {
  return Math.max(MIN_STORE_BYTES, values.memoryBytes + values.coldBytes);
}

/**
 * Estimates the size of a full store, because Quorate has no quota. etcd's alerts divide the size by it, so
 * the quotient is the share of whichever is fuller, the disk or the heap. Returns null if neither is known.
 *
 *   size     free above the reserve    heap, of the level at which writes are rejected    quota
 *   1 GB     9 GB                      10 %                                              10 GB
 *   1 GB     9 GB                      80 %                                              1.25 GB
 *   1 GB     none                      10 %                                              1 GB
 */
export function quotaBytes(
  status: Pick<NodeStatus, 'values' | 'freeBytes' | 'reserveBytes' | 'heap'>,
): number | null {
  const { freeBytes, reserveBytes, heap } = status;
  const bytes = storeBytes(status);
  const byDisk = freeBytes === null ? Infinity : bytes + Math.max(0, freeBytes - reserveBytes);
  const heapShare = heap === null ? 0 : heap.liveBytes / (PRESSURE_THRESHOLD_RATIO * heap.limitBytes);
  const byHeap =
    heapShare < MIN_SIGNIFICANT_HEAP_SHARE ? Infinity : Math.round(bytes / Math.min(1, heapShare));
  const quota = Math.min(byDisk, byHeap);
  return quota === Infinity ? null : quota;
}

function perPeer(
  label: 'To' | 'From',
  samplesOf: (peer: PeerTraffic, labels: Labels) => readonly MetricSample[],
): (sources: MetricSources) => readonly MetricSample[] {
  return ({ peers }) => peers.flatMap((peer) => samplesOf(peer, { [label]: peer.id }));
}

function perMethod(
  samplesOf: (method: MethodMetrics, labels: Labels) => readonly MetricSample[],
): (sources: MetricSources) => readonly MetricSample[] {
  return ({ grpc }) =>
    [...grpc.methods].flatMap(([path, method]) => {
      const [, service = '', name = ''] = path.split('/');
      const streamType = /(?:Watch\/Watch|KeepAlive)$/u.test(path) ? 'bidi_stream' : 'server_stream';
      const type = method.isUnary ? 'unary' : streamType;
      return samplesOf(method, { grpc_method: name, grpc_service: service, grpc_type: type });
    });
}
