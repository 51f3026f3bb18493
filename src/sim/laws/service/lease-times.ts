/**
 * Invariant: a lease expires on time, at most its time to live plus one second after its last renewal. The check uses
 * the committed log and the simulator's exact time of each commit. Two kinds of time do not count:
 *
 * - Time with faults, because expiring a lease needs working disks and links.
 * - Time without a working leader: between two commits of different terms, or between two commits that are far apart.
 *   While leases exist, a working leader commits an entry with its current time ("time" below) several times a second.
 *
 *   committed at (ms)   1,000              1,250   1,500 │ 2,300      │ 2,550   3,400
 *   entry               renewal, TTL 1 s   time    time  │ new leader │ time    expiry
 *
 *   2,400 ms since the renewal − 800 ms without a leader − 1,000 ms TTL = 600 ms late: allowed
 */
import type { Operation, Reply } from '../../../kv/contract/operation.ts';
import type { CommittedEntry } from '../../linearizability/index.ts';
import { step } from '../../model/operations.ts';
import { DEFAULT_CONTEXT } from '../../model/row.ts';
import { atTime, EMPTY } from '../../model/state.ts';
import { LawBroken } from '../model/law.ts';

/** An entry of the log with the time at which it was first applied. */
export interface TimedEntry extends CommittedEntry {
  readonly atMs: number;
}

export interface LeaseTimes {
  /** The number of leases that ended because they were not renewed. */
  readonly ended: number;
  /**
   * The longest delay between the end of a lease's time to live and its actual expiry. Time with faults or without a
   * working leader does not count.
   */
  readonly lateMsMax: number;
}

export const LATE_MS_MAX = 1_000;
/**
 * A gap between two commits that is longer than this counts as time without a leader. While leases exist, a working
 * leader commits a timestamp entry at a fixed interval. This value is larger than that interval plus a disk sync and a
 * round trip.
 */
const QUIET_MS_MAX = 400;

/**
 * A lease's time to live, and the time of its last grant or renewal on two clocks. `atMs` is the simulator's time.
 * `ledMs` counts only the time in which the cluster had a working leader and no faults (see `LedTime`).
 */
interface Renewed {
  readonly ttlMs: number;
  readonly atMs: number;
  readonly ledMs: number;
}

/**
 * Checks that every lease in the log expired on time. `calmMs` returns how much of an interval was free of faults.
 * `behindMs` returns how much time a slow leader clock may have lost in an interval. @throws LawBroken
 */
export function checkLeaseTimes(
  log: readonly TimedEntry[],
  calmMs: (fromMs: number, toMs: number) => number,
  behindMs: (fromMs: number, toMs: number) => number,
): LeaseTimes {
  let state = EMPTY;
  const renewed = new Map<bigint, Renewed>();
  const led = new LedTime(calmMs);
  const lateMs: number[] = [];
  for (const entry of log) {
    led.committed(entry);
    const { index, term, atMs } = entry;
    state = atTime(state, entry.clusterTimeMs);
    for (const [ordinal, { operation }] of entry.requests.entries()) {
      if (!operation.type.startsWith('lease')) continue;
      const done = step(state, operation, { ...DEFAULT_CONTEXT, index, term, ordinal });
      ({ state } = done);
      for (const id of renewedBy(operation, done.reply)) {
        const lease = state.leases.get(id);
        if (lease !== undefined) renewed.set(id, { ttlMs: lease.ttlMs, atMs, ledMs: led.ms });
      }
      for (const id of done.reply.type === 'leaseExpire' ? done.reply.expired : []) {
        const since = renewed.get(id);
        if (since === undefined) continue;
        const late = led.ms - since.ledMs - since.ttlMs - behindMs(since.atMs, atMs);
        checkLateness(id, since.ttlMs, late, atMs);
        lateMs.push(late);
      }
    }
  }
  return { ended: lateMs.length, lateMsMax: lateMs.reduce((most, each) => Math.max(most, each), 0) };
}

function checkLateness(id: bigint, ttlMs: number, lateMs: number, nowMs: number): void {
  if (lateMs <= LATE_MS_MAX) return;
  const sentence = `lease ${id} of ${ttlMs} ms ended ${lateMs.toFixed(1)} ms late, while there was a leader`;
  throw new LawBroken('a lease expires on time', null, nowMs, sentence);
}

/** Returns the leases that the operation grants or renews. */
function renewedBy(operation: Operation, reply: Reply): readonly bigint[] {
  if (operation.type === 'leaseRenew') return operation.ids;
  return reply.type === 'leaseGrant' ? [reply.lease] : [];
}

/** Adds up the fault-free time, in milliseconds, in which the log shows that a leader was able to commit. */
class LedTime {
  readonly #calmMs: (fromMs: number, toMs: number) => number;
  #ms = 0;
  #last: TimedEntry | null = null;

  constructor(calmMs: (fromMs: number, toMs: number) => number) {
    this.#calmMs = calmMs;
  }

  get ms(): number {
    return this.#ms;
  }

  committed(entry: TimedEntry): void {
    const last = this.#last;
    this.#last = entry;
    if (last?.term !== entry.term || entry.atMs - last.atMs > QUIET_MS_MAX) return;
    this.#ms += this.#calmMs(last.atMs, entry.atMs);
  }
}
