/** The limits above which a check reports a finding. docs/reference/doctor.md shows this table. */
import { EXPIRY_WARNING_MS } from '../wire/defaults.ts';

interface Threshold {
  readonly what: string;
  readonly value: number;
  readonly unit: string;
  readonly why: string;
}

const THRESHOLDS = {
  recheckMs: {
    what: 'time between two checks',
    value: 1_000,
    unit: 'ms',
    why: 'A problem that is gone by then was temporary: a change of leader takes a fraction of it.',
  },
  settledMs: {
    what: 'a node counts as just started',
    value: 10_000,
    unit: 'ms',
    why: 'Nodes that start together are connected by then, even on a busy machine. Until then the check is repeated.',
  },
  startingMs: {
    what: 'a start takes long',
    value: 30_000,
    unit: 'ms',
    why: 'Opening a gigabyte of data takes a few seconds.',
  },
  commitWaitMs: {
    what: 'writes are stalled',
    value: 2_000,
    unit: 'ms',
    why: 'A commit takes milliseconds, and less than half a second with a slow disk or between continents.',
  },
  replicationLagEntries: {
    what: 'a node is behind',
    value: 10_000,
    unit: 'entries',
    why: 'Under full load a follower is a few dozen entries behind, and the nodes do not answer at the same moment.',
  },
  stalenessMs: {
    what: 'a replica is behind',
    value: 1_000,
    unit: 'ms',
    why: 'A replica checks its state four times a second, and a round trip to another continent takes as long again.',
  },
  utilization: {
    what: 'the nodes that a lost node or zone leaves are too busy',
    value: 0.8,
    unit: 'of their time',
    why: 'Beyond this, requests wait longer than they run.',
  },
  slowSyncMs: {
    what: 'a disk is slow if others are three times as fast',
    value: 75,
    unit: 'ms, median',
    why: 'Solid disks take 1, spinning ones 20. Where all nodes share two busy cores, all take as long as this.',
  },
  slowerThanOthers: {
    what: 'others are faster',
    value: 3,
    unit: 'times as fast',
    why: 'Nodes on one busy machine differ by half of that.',
  },
  verySlowSyncMs: {
    what: 'a disk is slow in any case',
    value: 150,
    unit: 'ms, median',
    why: 'Half of the minimum election timeout.',
  },
  eventLoopLagMs: {
    what: 'a process runs too late',
    value: 100,
    unit: 'ms, median',
    why: 'Two heartbeats. Two busy cores make it a few milliseconds; elections begin at 300.',
  },
  minSamples: {
    what: 'measurements count',
    value: 10,
    unit: 'times a minute',
    why: 'With fewer measurements the median depends on chance.',
  },
  crashes: {
    what: 'nodes crash often',
    value: 2,
    unit: 'crashes in 15 min',
    why: 'A cluster is built to survive a crash, but a second one is rarely chance.',
  },
  restarts: {
    what: 'a node restarts often',
    value: 4,
    unit: 'restarts in 15 min',
    why: 'An upgrade, going back and a second attempt take three.',
  },
  repeats: {
    what: 'elections, pauses, very slow syncs or broken connections are frequent',
    value: 3,
    unit: 'times in 15 min',
    why: 'One fault or drill can cause two. Transfers and orderly restarts do not count.',
  },
  leaderChanges: {
    what: 'transfers are frequent, above',
    value: 5,
    unit: 'changes of leader in 15 min',
    why: 'A rolling restart of five nodes causes at most as many.',
  },
  slowSeconds: {
    what: 'commits or round trips are often slow, or a node is often overloaded',
    value: 5,
    unit: 'seconds in 15 min',
    why: 'A failover or a peak of load affects one or two.',
  },
  lateHeartbeatSeconds: {
    what: 'heartbeats are often late',
    value: 20,
    unit: 'seconds in 15 min',
    why: 'One burst of late heartbeats counts for ten.',
  },
  saturatedUtilization: {
    what: 'a node is fully busy',
    value: 0.9,
    unit: 'of its time',
    why: 'Any further load only lengthens its queues.',
  },
  heapShare: {
    what: 'memory fills up, above',
    value: 0.6,
    unit: 'of the heap',
    why: 'Writes are rejected from 0.75 on.',
  },
  fillingReserves: {
    what: 'a disk fills up, below',
    value: 2,
    unit: 'reserves',
    why: 'A node is short of space at one reserve, so half of the remaining space is left by then.',
  },
  freeShare: {
    what: 'a table that principals share is nearly full, below',
    value: 0.1,
    unit: 'of it free',
    why: 'A principal may have at most as many as are free, and a new principal may need hundreds.',
  },
  fencedMs: {
    what: 'writes were rejected by a fence within the last',
    value: 60_000,
    unit: 'ms',
    why: 'A program that lacks its token tries again within it.',
  },
  clockSkewMs: {
    what: 'a clock is wrong',
    value: 5_000,
    unit: 'ms',
    why: 'Clocks with NTP agree within milliseconds. Only logs and certificates depend on the time of day, data does not.',
  },
  certificateMs: {
    what: 'a certificate expires soon',
    value: EXPIRY_WARNING_MS,
    unit: 'ms',
    why: 'Enough time to notice it and to copy new certificates to all machines.',
  },
  missedBackups: {
    what: 'a backup job has stopped',
    value: 3,
    unit: 'intervals',
    why: 'A job retries a failed run, and a single run may take long.',
  },
  archiveMs: {
    what: 'a log archive has stopped',
    value: 60_000,
    unit: 'ms',
    why: 'The job asks four times a second, and a restart of it takes seconds.',
  },
  backupMs: {
    what: 'a backup is overdue, if no job is known',
    value: 8 * 24 * 3_600_000,
    unit: 'ms',
    why: 'With one backup a week, one was missed. Copies that were made by other means do not count.',
  },
  drillMs: {
    what: 'a drill is overdue',
    value: 90 * 24 * 3_600_000,
    unit: 'ms',
    why: 'With one drill a month, two were missed.',
  },
} as const satisfies Record<string, Threshold>;

export type ThresholdName = keyof typeof THRESHOLDS;

export const THRESHOLD_TABLE: Readonly<Record<ThresholdName, Threshold>> = THRESHOLDS;

export function threshold(name: ThresholdName): number {
  return THRESHOLDS[name].value;
}
