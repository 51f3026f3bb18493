/**
 * The clocks by which records expire. Each is cluster time plus an offset that only log entries change, so no
 * record is rewritten after an outage.
 *
 *   clock       counts                    for
 *   cluster     no outage, like a lease   a queue's wake-ups and `dedupId`s, which give clients time to react
 *   ttl         outages too               all other TTLs, and the delays of jobs
 *   timeOfDay   as the voters' clocks     jobs with a `runAt`, so that equal times give equal deadlines
 *
 * The TTL clock must never gain more than real time between two entries. An entry adds the pause that its
 * leader has measured since the previous one. If the leader has started since, the entry adds the *gap* between
 * the upper bound for the time of day in the previous entry and the lower bound in its own. Both happen before
 * the entry's requests, so a period counts once, and never for a key that was written after it.
 *
 * From feature level 0.5 on, the state also has a mark: the latest time of day that the log has seen, advanced
 * with the TTL clock. It is stored as the *lag* of the clocks behind it. While they lag, a gap can be their
 * correction:
 *
 *   lag         gap            adds      because
 *   below 2 s   any            the gap
 *   1 day       1 day + 5 s    nothing   even the part beyond the mark can be an outage that the wrong clocks hid,
 *                                        and that precedes the keys which were written since
 *   1 day       12 hours       nothing   the correction can be incomplete
 *   10 years    12 hours       the gap   that is no correction, and the mark can be from clocks that were ahead
 *   3 s         12 hours       the rest  the mark can be from an ordinary adjustment
 */
import { MAX_TTL_MS } from '../../ops/expiry.ts';
import { parseQueueKey } from '../../ops/queue-records.ts';
import type { Bytes, KvRecord } from '../../ops/records.ts';
import type { RealTime, TimeOfDayBounds } from '../contract/request.ts';
import type { Rules } from '../contract/rules.ts';
import type { TableRows } from '../contract/state-row.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { hashClocks } from '../digest/state-hash.ts';
import { keyToLatin1 } from './key-text.ts';

export type DeadlineClock = 'cluster' | 'ttl' | 'timeOfDay';

/** A shorter gap between two leaders is an ordinary failover, which does not depend on the time of day. */
export const MIN_OUTAGE_MS = 2_000;
/**
 * Makes outages count again if the mark is wrong, and not the clocks. A gap counts if it differs from the lag by this
 * factor, and a lag is forgotten after this many times its length.
 */
const LAG_RATIO = 100;
/** Is added to a time of day to make a deadline, which is then above those of the other clocks. */
const TIME_OF_DAY_BASE_MS = 2 ** 52;
const TILDE = '~'.charCodeAt(0);

export function clockOf(key: string | Bytes, deadlineMs: number): DeadlineClock {
  if (deadlineMs >= TIME_OF_DAY_BASE_MS) return 'timeOfDay';
  if ((typeof key === 'string' ? key.charCodeAt(0) : key[0]) !== TILDE) return 'ttl';
  const dir = parseQueueKey(typeof key === 'string' ? key : keyToLatin1(key))?.dir;
  return dir === 'woken' || dir === 'dedup' ? 'cluster' : 'ttl';
}

type ClocksRow = TableRows['clocks'];

const UNSET: ClocksRow = {
  type: 'clocks',
  atMs: 0,
  outageMs: 0,
  timeOfDayMs: 0,
  latestTimeOfDayMs: 0,
  clockLagMs: 0,
};

export class DeadlineClocks {
  #row = UNSET;

  /** The total time that has counted for TTLs and job delays, but not for cluster time. */
  get outageMs(): number {
    return this.#row.outageMs;
  }

  /** Moves the clocks to an entry. */
  advance(clusterTimeMs: number, { pausedMs, timeOfDay }: RealTime, { tracksClockLag }: Rules): void {
    const { atMs, outageMs, timeOfDayMs, clockLagMs } = this.#row;
    const elapsedMs = clusterTimeMs - atMs;
    const missedMs = pausedMs ?? this.#outageByTimeOfDayMs(elapsedMs, timeOfDay);
    const expectedMs = timeOfDayMs === 0 ? 0 : timeOfDayMs + elapsedMs + missedMs;
    const { earliestMs = expectedMs, latestMs = expectedMs } = timeOfDay ?? {};
    // Bounds that a wrong clock has widened do not move it.
    const nextTimeOfDayMs = Math.min(Math.max(expectedMs, earliestMs), latestMs);
    const forgottenMs = Math.floor(clusterTimeMs / LAG_RATIO) - Math.floor(atMs / LAG_RATIO);
    const markMs = expectedMs + Math.max(0, clockLagMs - forgottenMs);
    this.#row = {
      type: 'clocks',
      atMs: clusterTimeMs,
      outageMs: outageMs + missedMs,
      timeOfDayMs: nextTimeOfDayMs,
      latestTimeOfDayMs: timeOfDay?.latestMs ?? 0,
      clockLagMs: tracksClockLag ? Math.max(0, markMs - nextTimeOfDayMs) : 0,
    };
  }

  #outageByTimeOfDayMs(elapsedMs: number, timeOfDay: TimeOfDayBounds | null): number {
    const { latestTimeOfDayMs, clockLagMs } = this.#row;
    if (timeOfDay === null || latestTimeOfDayMs === 0) return 0;
    const gapMs = timeOfDay.earliestMs - latestTimeOfDayMs - elapsedMs;
    if (gapMs < MIN_OUTAGE_MS) return 0;
    if (clockLagMs < MIN_OUTAGE_MS || gapMs * LAG_RATIO <= clockLagMs) return Math.min(gapMs, MAX_TTL_MS);
    return gapMs < clockLagMs * LAG_RATIO ? 0 : Math.min(gapMs - clockLagMs, MAX_TTL_MS);
  }

  /** Makes the next leader subtract nothing, because a restore or a recovery has decided on that period. */
  forgetLastEntry(): void {
    if (this.#row !== UNSET) this.#row = { ...this.#row, latestTimeOfDayMs: 0 };
  }

  /** Returns how far a clock is ahead of cluster time. */
  offsetMs(clock: DeadlineClock): number {
    const { atMs, outageMs, timeOfDayMs } = this.#row;
    if (clock === 'timeOfDay') return TIME_OF_DAY_BASE_MS + timeOfDayMs - atMs;
    return clock === 'ttl' ? outageMs : 0;
  }

  /** Returns the deadline to store for a key that is due at this cluster time. */
  fromClusterTime(key: string | Bytes, clusterTimeMs: number): number {
    return clusterTimeMs + this.offsetMs(clockOf(key, clusterTimeMs));
  }

  /** Returns the deadline to store for a time of day; null if the current entry has no bounds for it. */
  fromTimeOfDay(timeOfDayMs: number): number | null {
    return this.#row.latestTimeOfDayMs === 0 ? null : TIME_OF_DAY_BASE_MS + timeOfDayMs;
  }

  /** Returns the cluster time at which a key with this stored deadline is due, but at least 0. */
  toClusterTime(key: string | Bytes, deadlineMs: number): number {
    return Math.max(0, deadlineMs - this.offsetMs(clockOf(key, deadlineMs)));
  }

  /**
   * Returns the record as a client gets it at the cluster time `nowMs`: if it expires, with its deadline in
   * cluster time, and the time that it has left.
   */
  withRemainingMs(record: KvRecord, nowMs: number): KvRecord {
    if (record.deadlineMs === undefined) return record;
    const { key, value, createRevision, modRevision, version, lease } = record;
    const deadlineMs = this.toClusterTime(key, record.deadlineMs);
    const remainingMs = Math.max(0, deadlineMs - nowMs);
    return { key, value, createRevision, modRevision, version, lease, deadlineMs, remainingMs };
  }

  restore(row: ClocksRow): void {
    this.#row = row;
  }

  rows(): readonly ClocksRow[] {
    return this.#row === UNSET ? [] : [this.#row];
  }

  get digest(): SetDigest {
    const digest = new SetDigest();
    for (const row of this.rows()) digest.add(hashClocks(row));
    return digest;
  }
}
