/**
 * Invariant: a lease expires on time, at most its time to live plus one second after its last renewal. The
 * check uses the committed log and the simulator's exact time of each commit. Two kinds of time do not count:
 *
 * - Time with faults, because expiring a lease needs working disks and links.
 * - Time without a working leader: between two commits of different terms, or while an entry takes long to
 *   commit.
 *
 *   committed at (ms)   1,000              1,500 │ 2,300                   3,400
 *   entry               renewal, TTL 1 s   put   │ no-op of a new leader   expiry
 *
 *   2,400 ms since the renewal − 800 ms without a leader − 1,000 ms TTL = 600 ms late: allowed
 *
 * A grace period (grace-bounds.ts) allows a further delay, but only soon after a fault, an election or a
 * reconnect.
 *
 * test/property/sim/idle-leases.test.ts checks long leases through failovers in a cluster that writes nothing
 * else.
 */
import type { Operation, OperationResponse } from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { CommittedEntry } from '../../linearizability/index.ts';
import { beginEntry } from '../../model/clocks.ts';
import { DEFAULT_CONTEXT } from '../../model/operation-model.ts';
import { step } from '../../model/operations.ts';
import { EMPTY_STATE } from '../../model/state.ts';
import { InvariantViolation } from '../model/invariant.ts';
import { gracePeriodMs, maxGraceDelayMs } from './grace-bounds.ts';

/** An entry of the log with the time at which it was first applied. */
export interface TimedEntry extends CommittedEntry {
  readonly atMs: number;
}

/** A committed entry with the time at which its leader began to write it. A no-op has no requests. */
export interface ProposedEntry extends TimedEntry {
  readonly proposedAtMs: number;
}

export interface LeaseExpiryStats {
  /** The number of leases that ended because they were not renewed. */
  readonly ended: number;
  /**
   * The longest delay between the end of a lease's time to live and its actual expiry. Time with faults or
   * without a working leader does not count.
   */
  readonly maxLateMs: number;
}

/** What the simulator has seen of a run's clients. */
export interface ObservedClients {
  /** The highest number of connections, sessions or leases on any node. */
  readonly peakCount: number;
  /** When clients returned after losing all their connections, in ascending order. */
  readonly reconnectTimesMs: readonly number[];
}

export const MAX_LATENESS_MS = 1_000;
/**
 * A commit that takes longer than this, a slow disk sync plus a round trip, counts as time without a leader.
 */
const MAX_COMMIT_MS = 400;

/**
 * A lease's time to live, and the time of its last grant or renewal on two clocks. `atMs` is the simulator's
 * time. `withLeaderMs` counts only the time in which the cluster had a working leader and no faults (see
 * `TimeWithLeader`).
 */
interface LeaseRenewal {
  readonly ttlMs: number;
  readonly atMs: number;
  readonly withLeaderMs: number;
}

/**
 * Checks that every lease in the log expired on time. `faultFreeMs` returns how much of an interval was free
 * of faults. `behindMs` returns how much time a slow leader clock may have lost in an interval.
 * @throws InvariantViolation
 */
export function checkLeaseExpiry(
  log: readonly ProposedEntry[],
  faultFreeMs: (fromMs: number, toMs: number) => number,
  behindMs: (fromMs: number, toMs: number) => number,
  clients: ObservedClients = { peakCount: 0, reconnectTimesMs: [] },
): LeaseExpiryStats {
  let state = EMPTY_STATE;
  const renewed = new Map<bigint, LeaseRenewal>();
  const led = new TimeWithLeader(faultFreeMs);
  const grace = new PossibleGrace(clients, faultFreeMs);
  const lateMs: number[] = [];
  for (const entry of log) {
    led.recordCommit(entry);
    grace.recordCommit(entry, led.ms);
    const { index, term, atMs } = entry;
    state = beginEntry(state, entry);
    for (const [ordinal, { operation }] of entry.requests.entries()) {
      if (!operation.type.startsWith('lease')) continue;
      const done = step(state, operation, { ...DEFAULT_CONTEXT, index, term, ordinal });
      ({ state } = done);
      for (const id of leasesGrantedOrRenewed(operation, done.response)) {
        const lease = state.leases.get(id);
        if (lease !== undefined) renewed.set(id, { ttlMs: lease.ttlMs, atMs, withLeaderMs: led.ms });
      }
      for (const id of done.response.type === 'leaseExpire' ? done.response.expired : []) {
        const since = renewed.get(id);
        if (since === undefined) continue;
        const late = led.ms - since.withLeaderMs - since.ttlMs - behindMs(since.atMs, atMs);
        checkLateness(id, since.ttlMs, late - grace.maxDelayMs(led.ms - late), atMs);
        lateMs.push(late);
      }
    }
  }
  return { ended: lateMs.length, maxLateMs: lateMs.reduce((most, each) => Math.max(most, each), 0) };
}

function checkLateness(id: bigint, ttlMs: number, lateMs: number, nowMs: number): void {
  if (lateMs <= MAX_LATENESS_MS) return;
  const detail = `lease ${id} of ${ttlMs} ms ended ${lateMs.toFixed(1)} ms late, while there was a leader`;
  // Guarantees: LEASE-3
  throw new InvariantViolation('a lease expires on time', null, nowMs, detail);
}

/** Returns the leases that the operation grants or renews. */
function leasesGrantedOrRenewed(operation: Operation, response: OperationResponse): readonly bigint[] {
  if (operation.type === 'leaseRenew') return operation.ids;
  return response.type === 'leaseGrant' ? [response.lease] : [];
}

/** Tracks until when the leader may be in a grace period. Times are on the clock of `TimeWithLeader`. */
class PossibleGrace {
  readonly #clients: ObservedClients;
  readonly #faultFreeMs: (fromMs: number, toMs: number) => number;
  #last = { term: 0, atMs: 0 };
  #reconnectCount = 0;
  #untilMs = 0;
  /** The end of the last period that had a reconnect. */
  #reconnectsUntilMs = -Infinity;

  constructor(clients: ObservedClients, faultFreeMs: (fromMs: number, toMs: number) => number) {
    this.#clients = clients;
    this.#faultFreeMs = faultFreeMs;
  }

  recordCommit({ term, atMs }: TimedEntry, nowMs: number): void {
    const { peakCount, reconnectTimesMs } = this.#clients;
    const last = this.#last;
    this.#last = { term, atMs };
    const endMs = nowMs + gracePeriodMs(peakCount);
    const isElection = term !== last.term;
    // The loss of a peer never allows more than an election does.
    if (isElection || this.#faultFreeMs(last.atMs, atMs) < atMs - last.atMs) this.#untilMs = endMs;
    // A new leader extends the period that it began as a follower.
    if (isElection && nowMs < this.#reconnectsUntilMs) this.#reconnectsUntilMs = endMs;
    while ((reconnectTimesMs[this.#reconnectCount] ?? Infinity) <= atMs) {
      this.#reconnectCount += 1;
      this.#reconnectsUntilMs = endMs;
    }
  }

  /** Returns how long grace periods may have delayed an expiry that was due at `dueMs`. */
  maxDelayMs(dueMs: number): number {
    const { peakCount } = this.#clients;
    return Math.max(
      0,
      Math.min(this.#untilMs - dueMs, maxGraceDelayMs(peakCount, 'election')),
      Math.min(this.#reconnectsUntilMs - dueMs, maxGraceDelayMs(peakCount, 'reconnects')),
    );
  }
}

/** Adds up the fault-free time, in milliseconds, in which the log shows that a leader was able to commit. */
class TimeWithLeader {
  readonly #faultFreeMs: (fromMs: number, toMs: number) => number;
  #ms = 0;
  #last: TimedEntry | null = null;

  constructor(faultFreeMs: (fromMs: number, toMs: number) => number) {
    this.#faultFreeMs = faultFreeMs;
  }

  get ms(): number {
    return this.#ms;
  }

  recordCommit(entry: ProposedEntry): void {
    const last = this.#last;
    this.#last = entry;
    if (last?.term !== entry.term) return;
    const untilMs = entry.atMs - entry.proposedAtMs > MAX_COMMIT_MS ? entry.proposedAtMs : entry.atMs;
    if (untilMs > last.atMs) this.#ms += this.#faultFreeMs(last.atMs, untilMs);
  }
}
