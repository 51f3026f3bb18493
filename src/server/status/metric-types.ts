import type { NodeStatus } from '../../admin/status.ts';
import type { DescriptorStats } from '../maintenance/space/descriptor-monitor.ts';
import type { MetricFamily, MetricSample } from '../metrics/exposition.ts';
import type { GrpcTraffic } from '../metrics/grpc-metrics.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import type { PeerTraffic } from '../metrics/peer-metrics.ts';
import type { ProcessStats } from '../metrics/process-stats.ts';
import type { QueueMetrics } from './queue-metrics.ts';

export interface MetricSources {
  readonly status: NodeStatus;
  readonly meters: NodeMetrics;
  readonly process: ProcessStats;
  readonly descriptors: DescriptorStats | null;
  readonly peers: readonly PeerTraffic[];
  readonly grpc: GrpcTraffic;
  readonly putCount: number;
  readonly watchCount: number;
  /** Null until the node has loaded its state. */
  readonly queues: QueueMetrics | null;
  /** When the last fault drill began, in milliseconds since 1970; 0 for never. */
  readonly lastDrillAt: number;
  /** When a client last fetched a backup, in milliseconds since 1970; 0 for never. */
  readonly lastBackupAt: number;
  /** The last entry that a log archive had when it last asked this node; null if none has asked. */
  readonly archivedIndex: number | null;
  /** The number of warnings and errors that the node has logged, by error code. */
  readonly problems: ReadonlyMap<string, number>;
  /** The number of audit records that were dropped because the audit file's disk was full or too slow. */
  readonly auditDropped: number;
}

export interface MetricDefinition {
  readonly name: string;
  readonly type: MetricFamily['type'];
  readonly help: string;
  readonly value: (sources: MetricSources) => number | readonly MetricSample[];
}
