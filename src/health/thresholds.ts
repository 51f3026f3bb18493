/** The limits above which a check reports a finding. docs/reference/doctor.md shows this table. */
import { EXPIRY_WARNING_MS } from '../wire/node-defaults.ts';

interface Threshold {
  readonly what: string;
  readonly value: number;
  readonly unit: string;
  readonly why: string;
}

const THRESHOLDS = {
  recheckMs: {
    what: 'recheck interval',
    value: 1_000,
    unit: 'ms',
    why: 'Filters out transient problems, such as a leader election.',
  },
  settledMs: {
    what: 'startup grace period',
    value: 10_000,
    unit: 'ms',
    why: 'Allows nodes to connect after startup, even on a busy host. The check is retried during this period.',
  },
  startingMs: {
    what: 'slow startup',
    value: 30_000,
    unit: 'ms',
    why: 'Opening a gigabyte of data takes a few seconds.',
  },
  commitWaitMs: {
    what: 'stalled writes',
    value: 2_000,
    unit: 'ms',
    why: 'A commit normally takes milliseconds, and less than half a second between continents.',
  },
  replicationLagEntries: {
    what: 'replication lag',
    value: 10_000,
    unit: 'entries',
    why: 'Under full load a follower is a few dozen entries behind, and the nodes are not sampled at the same instant.',
  },
  stalenessMs: {
    what: 'replica staleness',
    value: 1_000,
    unit: 'ms',
    why: 'A replica measures staleness every 250 ms, and an intercontinental round trip adds about the same.',
  },
  utilization: {
    what: 'overload after losing a node or zone',
    value: 0.8,
    unit: 'utilization',
    why: 'Above this, queueing time exceeds processing time.',
  },
  slowSyncMs: {
    what: 'slow disk, if peers are three times as fast',
    value: 75,
    unit: 'ms, median',
    why: 'SSDs take 1 ms and HDDs 20 ms. CPU contention alone can cause this latency on all nodes.',
  },
  slowerThanOthers: {
    what: 'disk speed of peers',
    value: 3,
    unit: 'times as fast',
    why: 'Twice the typical variation between nodes on a busy host.',
  },
  verySlowSyncMs: {
    what: 'slow disk, regardless of peers',
    value: 150,
    unit: 'ms, median',
    why: 'Half of the minimum election timeout.',
  },
  eventLoopLagMs: {
    what: 'event loop lag',
    value: 100,
    unit: 'ms, median',
    why: 'Two heartbeat intervals. Two busy cores cause a few milliseconds of lag; elections start at 300 ms.',
  },
  minSamples: {
    what: 'minimum sample rate',
    value: 10,
    unit: 'samples per minute',
    why: 'With fewer samples, the median is unreliable.',
  },
  crashes: {
    what: 'frequent crashes',
    value: 2,
    unit: 'crashes in 15 min',
    why: 'Repeated crashes usually indicate a persistent problem.',
  },
  restarts: {
    what: 'frequent restarts',
    value: 4,
    unit: 'restarts in 15 min',
    why: 'An upgrade, a rollback and a retry require three restarts.',
  },
  repeats: {
    what: 'frequent elections, pauses, fsync spikes or dropped connections',
    value: 3,
    unit: 'times in 15 min',
    why: 'A single fault or drill can cause two events. Transfers and graceful restarts do not count.',
  },
  leaderChanges: {
    what: 'frequent leadership transfers, above',
    value: 5,
    unit: 'leader changes in 15 min',
    why: 'Allows for a rolling restart of five nodes.',
  },
  expiryDelayMs: {
    what: 'delayed expiry',
    value: 3_000,
    unit: 'ms',
    why: 'Ignores short delays. With 50 or more clients, an ordinary failover can exceed it.',
  },
  slowSeconds: {
    what: 'recurring slow commits, slow round trips or overload',
    value: 5,
    unit: 'seconds in 15 min',
    why: 'A failover or a load spike lasts one or two seconds.',
  },
  lateHeartbeatSeconds: {
    what: 'recurring late heartbeats',
    value: 20,
    unit: 'seconds in 15 min',
    why: 'One burst of late heartbeats counts as ten seconds.',
  },
  saturatedUtilization: {
    what: 'node saturation',
    value: 0.9,
    unit: 'utilization',
    why: 'Additional load increases latency but not throughput.',
  },
  heapShare: {
    what: 'high memory usage, above',
    value: 0.6,
    unit: 'of the heap',
    why: 'Writes are rejected at 75% heap usage.',
  },
  fillingReserves: {
    what: 'disk filling up, free space below',
    value: 2,
    unit: 'times the reserve',
    why: 'Gives advance warning before free space falls below the reserve.',
  },
  freeShare: {
    what: 'shared table nearly full, below',
    value: 0.1,
    unit: 'of capacity free',
    why: 'Per-principal quotas shrink as the table fills, and a new principal may need hundreds of rows.',
  },
  fencedMs: {
    what: 'fenced writes within the last',
    value: 60_000,
    unit: 'ms',
    why: 'A client without a fencing token retries within this time.',
  },
  clockSkewMs: {
    what: 'clock skew',
    value: 5_000,
    unit: 'ms',
    why: 'Clocks with NTP agree within milliseconds. Logs and certificates depend on each clock, and runAt and the length of outages on a majority of them.',
  },
  certificateMs: {
    what: 'certificate expiry',
    value: EXPIRY_WARNING_MS,
    unit: 'ms',
    why: 'Allows time to deploy new certificates to all hosts.',
  },
  missedBackups: {
    what: 'stopped backup job',
    value: 3,
    unit: 'intervals',
    why: 'Allows for retries and occasional slow backups.',
  },
  archiveMs: {
    what: 'stopped continuous archiving',
    value: 60_000,
    unit: 'ms',
    why: 'The job polls four times per second, and restarts within seconds.',
  },
  backupMs: {
    what: 'overdue backup, without a backup job',
    value: 8 * 24 * 3_600_000,
    unit: 'ms',
    why: 'One missed weekly backup. Copies made by other tools do not count.',
  },
  drillMs: {
    what: 'overdue failover drill',
    value: 90 * 24 * 3_600_000,
    unit: 'ms',
    why: 'Two missed monthly drills.',
  },
} as const satisfies Record<string, Threshold>;

export type ThresholdName = keyof typeof THRESHOLDS;

export const THRESHOLD_TABLE: Readonly<Record<ThresholdName, Threshold>> = THRESHOLDS;

export function threshold(name: ThresholdName): number {
  return THRESHOLDS[name].value;
}
