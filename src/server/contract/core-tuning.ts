/** The tuning of the core, with the reason for each value. */
import { sharesOf } from '../config/memory-shares.ts';

export interface CoreTuning {
  readonly commitDelayMs: number;
  readonly readHedgeMs: number;
  readonly windowMessages: number;
  readonly windowBytes: number;
  readonly appendBytesMax: number;
  readonly entryBytesMax: number;
  readonly stepsPerTurn: number;
  readonly uncommittedBytesMax: number;
  readonly tailBytesMax: number;
  readonly checkInvariants: 'all' | 'cheap';
  readonly openMin: number;
  readonly openAtFirst: number;
  readonly proposedBytesMax: number;
  readonly heldBytesMax: number;
}

type AllTuning = CoreTuning & { readonly writesInFlightMax: number };

export const CORE_LIMITS: AllTuning = {
  /**
   * The number of concurrent writes to the log on disk. While one write is in progress, new entries are collected for
   * the next (group commit). A second concurrent write would only make the batches smaller.
   */
  writesInFlightMax: 1,
  /**
   * How long a new commit index may wait to be sent along with the next append. A client that sends one put after
   * another causes that append within this time.
   */
  commitDelayMs: 3,
  /**
   * To confirm a read, the leader first asks only a quorum, and the other followers after this delay. It is several
   * times the usual response time, so the others are rarely asked, yet hardly noticeable for a read.
   */
  readHedgeMs: 5,
  /**
   * The limit of unacknowledged appends to one follower. It covers a round trip at full load plus one turn of work on
   * both nodes. The next heartbeat detects lost messages.
   */
  windowMessages: 64,
  windowBytes: 2 * 1024 * 1024,
  /**
   * The size limit of an append message. Sending this much takes 52 ms at 10 Mbit/s, so a follower that catches up over
   * such a link still gets heartbeats.
   */
  appendBytesMax: 64 * 1024,
  /**
   * The size limit of a log entry that batches several requests. It equals the size of an append message and of a frame
   * (transport/peers/link-tuning.ts).
   */
  entryBytesMax: 64 * 1024,
  /**
   * The state machine executes at most this many steps in one turn, which takes about 4 ms. So a deletion that takes
   * seconds is spread over many turns, with heartbeats and votes in between.
   */
  stepsPerTurn: 2_048,
  /**
   * The size limit for uncommitted entries in the log. It must be equal on all nodes, whatever their memory, because a
   * node that catches up refuses a log with more uncommitted data than its own limit.
   */
  uncommittedBytesMax: 64 * 1024 * 1024,
  /**
   * The memory for caching the newest log entries for lagging followers: about half a second of writes. Older entries
   * are read from disk, which is slower.
   */
  tailBytesMax: 16 * 1024 * 1024,
  checkInvariants: 'cheap',
  /**
   * The adaptive limit of open reads, or of open writes, never falls below this number. Any machine can handle this
   * many, and two busy clients can still use their full limit of requests in flight.
   */
  openMin: 512,
  /**
   * The initial limit of open reads, or of open writes. It is less than a second's work, so that the first requests
   * after a start do not time out before the limit has adapted.
   */
  openAtFirst: 8_192,
  /**
   * The leader proposes at most this many uncommitted bytes; further requests wait in the fair queue. This is several
   * times what a link or a disk processes at once, so neither becomes idle.
   */
  proposedBytesMax: 4 * 1024 * 1024,
  /** The memory limit for the open requests of all clients together. */
  heldBytesMax: 256 * 1024 * 1024,
};

/** Returns the tuning for a process with this much memory. `changes` override it. */
export function coreTuning(memoryBytes: number, changes: Partial<CoreTuning> = {}): AllTuning {
  const { requests, logTail } = sharesOf(memoryBytes);
  const shares = { heldBytesMax: requests, tailBytesMax: logTail };
  return { ...CORE_LIMITS, ...shares, ...changes };
}
