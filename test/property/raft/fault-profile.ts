import type { RaftOptions } from '../../../src/raft/index.ts';
import type { Random } from './random.ts';

export const HEARTBEAT_MS = 50;

/** The fault probabilities of one seed. Different combinations find more bugs than the same average ones. */
export interface FaultProfile {
  readonly lossPercent: number;
  readonly repeatPercent: number;
  readonly maxDelayMs: number;
  readonly maxDiskMs: number;
  readonly faultEveryMs: number;
  readonly workEveryMs: number;
  readonly pauses: boolean;
  readonly crashes: boolean;
  readonly partitions: boolean;
  readonly linkEvents: boolean;
  readonly transfers: boolean;
}

export function randomFaultProfile(random: Random): FaultProfile {
  const isMild = random.chance(10);
  return {
    lossPercent: isMild ? 0 : random.pick([0, 0, 2, 10, 30]),
    repeatPercent: isMild ? 0 : random.pick([0, 2, 10, 40]),
    maxDelayMs: isMild ? 3 : random.pick([3, 10, 40, 150]),
    maxDiskMs: random.pick([1, 5, 20, 100]),
    faultEveryMs: isMild ? 5_000 : random.pick([150, 400, 1_500]),
    workEveryMs: random.pick([10, 40, 150]),
    pauses: random.chance(50),
    crashes: random.chance(80),
    partitions: random.chance(60),
    linkEvents: random.chance(60),
    transfers: random.chance(50),
  };
}

export function optionsOf(random: Random): Omit<RaftOptions, 'id'> {
  return {
    heartbeatMs: HEARTBEAT_MS,
    minElectionTimeoutMs: 300,
    maxElectionTimeoutMs: random.pick([400, 600, 600, 1_000]),
    maxWritesInFlight: random.pick([1, 2, 8]),
    readHedgeMs: random.pick([0, 5, 100]),
    commitDelayMs: random.pick([0, 3, 30]),
    windowMessages: random.pick([1, 2, 8, 64]),
    windowBytes: random.pick([1, 200, 100_000]),
    maxAppendBytes: random.pick([1, 100, 100_000]),
    maxUncommittedBytes: random.pick([1, 30, 100_000]),
    maxTailBytes: random.pick([0, 300, 100_000]),
    random: random.uint32,
    checkInvariants: 'all',
  };
}
