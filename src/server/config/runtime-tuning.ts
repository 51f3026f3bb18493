/** Internal limits and delays of the Raft core and the node's event loop, with the reason for each value. */

import type { SchedulerOptions } from '../scheduling/scheduler.ts';
import { computeMemoryAllocation } from './memory-allocation.ts';

export interface RuntimeTuning {
  readonly commitDelayMs: number;
  readonly readHedgeMs: number;
  readonly windowMessages: number;
  readonly windowBytes: number;
  readonly maxAppendBytes: number;
  readonly maxEntryBytes: number;
  /** Overrides the scheduler's budgets for a turn. */
  readonly budgets?: SchedulerOptions['budgets'];
  readonly maxUncommittedBytes: number;
  readonly maxTailBytes: number;
  readonly checkInvariants: 'all' | 'cheap' | 'none';
  readonly minOpenLimit: number;
  readonly initialOpenLimit: number;
  readonly maxProposedBytes: number;
  readonly maxOpenRequestBytes: number;
}

type AllTuning = RuntimeTuning & { readonly maxWritesInFlight: number };

export const RUNTIME_LIMITS: AllTuning = {
  /**
   * The number of concurrent writes to the log on disk. While one write is in progress, new entries are
   * collected for the next (group commit). A second concurrent write would only make the batches smaller.
   */
  maxWritesInFlight: 1,
  /**
   * How long the leader may delay announcing a new commit index, in order to piggyback it on the next append.
   * If a client sends puts back to back, the next append follows within this time. Otherwise the watches on
   * a follower wait this long for each change.
   */
  commitDelayMs: 1,
  /**
   * To confirm a linearizable read, the leader first contacts only a quorum. If the read is still unconfirmed
   * after this delay, it contacts the other followers too. The delay is several times a follower's usual
   * response time.
   */
  readHedgeMs: 5,
  /**
   * The maximum number of unacknowledged appends to one follower. At full load, the leader sends no more than
   * this during one round trip, including processing on both nodes. If appends are lost, the next heartbeat
   * detects that.
   */
  windowMessages: 64,
  windowBytes: 2 * 1024 * 1024,
  /**
   * The size limit of an append message. Sending this much takes 52 ms at 10 Mbit/s, so a follower that
   * catches up over such a link still gets heartbeats.
   */
  maxAppendBytes: 64 * 1024,
  /**
   * The size limit of a log entry that batches several requests. It equals the size limit of an append
   * message and that of a frame between peers (transport/peers/link-tuning.ts).
   */
  maxEntryBytes: 64 * 1024,
  /**
   * The size limit for uncommitted entries in the log. It must be the same on all nodes, whatever their
   * memory. A follower with a lower limit than the leader's could reject the entries that it needs to catch
   * up.
   */
  maxUncommittedBytes: 64 * 1024 * 1024,
  /**
   * The memory for caching the newest log entries for lagging followers: about half a second of writes. Older
   * entries are read from disk, which is slower.
   */
  maxTailBytes: 16 * 1024 * 1024,
  /** Tests and the simulator check Raft's whole state after every step. `systemHost` turns that off. */
  checkInvariants: 'cheap',
  /**
   * The lower bound for the node's limits of open (unanswered) reads and open writes, which adapt to the
   * load. Any machine can handle this many requests.
   */
  minOpenLimit: 512,
  /**
   * The initial value of the adaptive limits of open (unanswered) reads and open writes. This many requests
   * take less than a second, so the first requests after a start do not time out while the limits are still
   * adapting.
   */
  initialOpenLimit: 8_192,
  /**
   * The leader proposes at most this many uncommitted bytes; further requests wait in a queue. This is
   * several times what the network or the disk processes at once, so neither becomes idle.
   */
  maxProposedBytes: 4 * 1024 * 1024,
  /** The memory limit for the open requests of all clients together. */
  maxOpenRequestBytes: 256 * 1024 * 1024,
};

/** Returns the tuning for a process with this much memory. `changes` override it. */
export function runtimeTuning(memoryBytes: number, changes: Partial<RuntimeTuning> = {}): AllTuning {
  const { requests, logTail } = computeMemoryAllocation(memoryBytes);
  const shares = { maxOpenRequestBytes: requests, maxTailBytes: logTail };
  return { ...RUNTIME_LIMITS, ...shares, ...changes };
}

/**
 * Returns how long a member may store nothing before it counts as stalled: 3 s with the default timing. A
 * leader with such a disk has given up leadership by then.
 */
export function stallTimeoutMs({ maxElectionTimeoutMs }: { readonly maxElectionTimeoutMs: number }): number {
  return 5 * maxElectionTimeoutMs;
}
