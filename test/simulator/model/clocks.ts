/**
 * Time in the reference model. A record stores its deadline on one of three clocks: cluster time for a queue's
 * `woken/` and `dedup/` keys, the time of day for a job with `runAt`, and cluster time plus all outages for the
 * rest. Below feature level 0.4 no entry reports an outage or the time of day, so only cluster time is left.
 */

import type { CommittedBatch, RealTime } from '../../../src/kv/contract/request.ts';
import { MAX_TTL_MS } from '../../../src/ops/expiry.ts';
import { parseQueueKey } from '../../../src/ops/queue-records.ts';
import type { KvRecord } from '../../../src/ops/records.ts';
import { isBytes } from '../../../src/wire/bytes/is-bytes.ts';
import { bytesToText, type ModelClocks, type ModelState, NO_CLOCKS } from './state.ts';

/** A shorter gap between two leaders is an ordinary failover. It must equal the limit in src/kv. */
export const MIN_OUTAGE_MS = 2_000;
/** Clocks that lag are trusted for a gap this many times shorter or longer, and after a time this many times longer. */
const LAG_RATIO = 100;
/** A record stores a time of day as this number plus the milliseconds since 1970. */
export const TIME_OF_DAY_MARK = 2 ** 52;

/** Returns the state at the start of a log entry. Cluster time never decreases. */
export function beginEntry(state: ModelState, batch: Omit<CommittedBatch, 'requests'>): ModelState {
  const { rules, realTime } = batch;
  if (rules === 'format 8' || rules === 'format 9') {
    throw new Error(`the model does not have the rules of ${rules}`);
  }
  const clusterTimeMs = Math.max(state.clusterTimeMs, batch.clusterTimeMs);
  const clocks = realTime === undefined ? state.clocks : advanceClocks(state.clocks, clusterTimeMs, realTime);
  // Before level 0.5, the log remembers no later time than that of its last entry.
  return { ...state, rules, clusterTimeMs, clocks: rules === '0.4' ? withoutLag(clocks) : clocks };
}

function withoutLag(clocks: ModelClocks): ModelClocks {
  return clocks.clockLagMs === 0 ? clocks : { ...clocks, clockLagMs: 0 };
}

function advanceClocks(before: ModelClocks, atMs: number, { pausedMs, timeOfDay }: RealTime): ModelClocks {
  const countedMs = atMs - before.atMs;
  let outageMs = pausedMs ?? 0;
  if (pausedMs === null && timeOfDay !== null && before.latestTimeOfDayMs !== null) {
    const uncountedMs = timeOfDay.earliestMs - (before.latestTimeOfDayMs + countedMs);
    const lagMs = before.clockLagMs < MIN_OUTAGE_MS ? 0 : before.clockLagMs;
    if (uncountedMs >= lagMs * LAG_RATIO) outageMs = uncountedMs - lagMs;
    if (uncountedMs <= lagMs / LAG_RATIO) outageMs = uncountedMs;
    outageMs = uncountedMs < MIN_OUTAGE_MS ? 0 : Math.min(outageMs, MAX_TTL_MS);
  }
  // The time of day follows cluster time for as long as that keeps it within the bounds.
  let timeOfDayMs = before.timeOfDayMs === null ? null : before.timeOfDayMs + countedMs + outageMs;
  const forgottenMs = Math.trunc(atMs / LAG_RATIO) - Math.trunc(before.atMs / LAG_RATIO);
  const markMs = (timeOfDayMs ?? 0) + Math.max(0, before.clockLagMs - forgottenMs);
  if (timeOfDay !== null) {
    if (timeOfDayMs === null || timeOfDayMs < timeOfDay.earliestMs) timeOfDayMs = timeOfDay.earliestMs;
    if (timeOfDayMs > timeOfDay.latestMs) timeOfDayMs = timeOfDay.latestMs;
  }
  const latestTimeOfDayMs = timeOfDay?.latestMs ?? null;
  const clockLagMs = Math.max(0, markMs - (timeOfDayMs ?? 0));
  return { atMs, outageMs: before.outageMs + outageMs, timeOfDayMs, latestTimeOfDayMs, clockLagMs };
}

/** Returns the deadline to store for a key that must expire `ms` after the current entry. */
export function deadlineAfter({ clusterTimeMs, clocks }: ModelState, key: string, ms: number): number {
  return clusterTimeMs + ms + (countsOutages(key) ? clocks.outageMs : 0);
}

/** Returns the cluster time at which a stored deadline is reached, which an outage can make negative. */
export function dueAtMs(clocks: ModelClocks, key: string, deadlineMs: number): number {
  if (deadlineMs < TIME_OF_DAY_MARK) return deadlineMs - (countsOutages(key) ? clocks.outageMs : 0);
  return clocks.atMs + (deadlineMs - TIME_OF_DAY_MARK - (clocks.timeOfDayMs ?? 0));
}

/** Returns a stored deadline as clients get it. */
export function clientDeadlineMs(clocks: ModelClocks, key: string, deadlineMs: number): number {
  return Math.max(0, dueAtMs(clocks, key, deadlineMs));
}

/** Returns the records that are due, ordered by the time at which they became due, and then by key. */
export function dueRecords({ records, clocks, clusterTimeMs }: ModelState): KvRecord[] {
  const dueOf = ({ key, deadlineMs }: KvRecord): number =>
    deadlineMs === undefined ? Infinity : dueAtMs(clocks, bytesToText(key), deadlineMs);
  return records
    .values()
    .filter((record) => dueOf(record) <= clusterTimeMs)
    .toSorted((a, b) => dueOf(a) - dueOf(b));
}

/** Returns a response, or any other plain data, with `clientDeadlineMs` in each of its records. */
export function withClientDeadlines<T>(clocks: ModelClocks, data: T): T {
  if (clocks === NO_CLOCKS || typeof data !== 'object' || data === null || isBytes(data)) {
    return data;
  }
  if ('key' in data && isBytes(data.key) && 'deadlineMs' in data) {
    return { ...data, deadlineMs: clientDeadlineMs(clocks, bytesToText(data.key), Number(data.deadlineMs)) };
  }
  // The checkers recognize some results by their identity, so a part without a deadline is not copied.
  let copy: T | undefined;
  for (const name in data) {
    const part = withClientDeadlines(clocks, data[name]);
    if (part === data[name]) continue;
    copy ??= Object.assign(Array.isArray(data) ? [] : {}, data);
    copy[name] = part;
  }
  return copy ?? data;
}

function countsOutages(key: string): boolean {
  const dir = parseQueueKey(key)?.dir;
  return dir !== 'woken' && dir !== 'dedup';
}
