/**
 * Tracks which key expires next. Each clock has a sorted set of strings, each of them a deadline followed by a
 * key. So the order is the same on every node, however the node got its records.
 *
 * Leases and sessions use deadline-heap.ts, which suits frequent renewals of few rows. That heap is rebuilt
 * as a whole from time to time, which would block a node that has millions of deadlines. Here every change
 * costs a binary search.
 */

import { sumBy } from '../../base/sum.ts';
import { parseQueueKey } from '../../ops/queue-records.ts';
import { keyWeight } from '../../ops/records.ts';
import type { WorkMeter } from '../cost/meter.ts';
import { clockOf, type DeadlineClock, type DeadlineClocks } from './deadline-clocks.ts';
import { ALL_KEYS } from './key-text.ts';
import { OrderedKeys } from './ordered-keys.ts';

/** A deadline is written as this many bytes, the highest first. They hold every safe integer. */
const DEADLINE_BYTES = 7;
const LOW_PART = 2 ** 32;
const CLOCKS: readonly DeadlineClock[] = ['cluster', 'ttl', 'timeOfDay'];

export class KeyDeadlines {
  readonly #clocks: DeadlineClocks;
  readonly #orders: Readonly<Record<DeadlineClock, OrderedKeys>>;
  /** The total `keyWeight` of the keys. */
  weight = 0;
  /** The part of `weight` that belongs to the `woken/` keys of queues. */
  wokenWeight = 0;

  constructor(meter: WorkMeter, clocks: DeadlineClocks) {
    this.#clocks = clocks;
    this.#orders = {
      cluster: new OrderedKeys(meter),
      ttl: new OrderedKeys(meter),
      timeOfDay: new OrderedKeys(meter),
    };
  }

  get size(): number {
    return sumBy(CLOCKS, (clock) => this.#orders[clock].size);
  }

  /** Returns the cluster time of the earliest deadline after a further outage; Infinity if no key expires. */
  earliestAfter(outageMs: number): number {
    const dueMs = (clock: DeadlineClock): number => this.earliestOn(clock) - this.#clocks.offsetMs(clock);
    return Math.min(dueMs('cluster'), dueMs('ttl') - outageMs, dueMs('timeOfDay') - outageMs);
  }

  /** Returns the earliest deadline on one clock, as it is stored; Infinity if there is none. */
  earliestOn(clock: DeadlineClock): number {
    const [first] = this.#orders[clock].keys(ALL_KEYS, 1);
    return first === undefined ? Number.POSITIVE_INFINITY : parseDeadline(first);
  }

  keysOn(clock: DeadlineClock): string[] {
    return this.#orders[clock].keys(ALL_KEYS, Infinity).map((each) => each.slice(DEADLINE_BYTES));
  }

  /**
   * Changes the deadline of a key. A key that does not exist or does not expire has the deadline undefined.
   */
  move(text: string, fromMs: number | undefined, toMs: number | undefined): void {
    if (fromMs === toMs) return;
    if (fromMs === undefined) this.#addWeight(text, keyWeight(text.length));
    if (toMs === undefined) this.#addWeight(text, -keyWeight(text.length));
    if (fromMs !== undefined) this.#orders[clockOf(text, fromMs)].remove(deadlineText(fromMs) + text);
    if (toMs !== undefined) this.#orders[clockOf(text, toMs)].insert(deadlineText(toMs) + text);
  }

  #addWeight(text: string, weight: number): void {
    this.weight += weight;
    if (text.startsWith('~') && parseQueueKey(text)?.dir === 'woken') this.wokenWeight += weight;
  }

  /** Returns at most `max` keys that are due at this cluster time, ordered by their deadlines and then by key. */
  dueKeys(clusterTimeMs: number, max: number): string[] {
    const due = CLOCKS.flatMap((clock) => {
      const offsetMs = this.#clocks.offsetMs(clock);
      const range = { start: '', end: deadlineText(clusterTimeMs + offsetMs + 1) };
      return this.#orders[clock]
        .keys(range, max)
        .map((each) => ({ dueMs: parseDeadline(each) - offsetMs, key: each.slice(DEADLINE_BYTES) }));
    });
    due.sort((a, b) => a.dueMs - b.dueMs || (a.key < b.key ? -1 : 1));
    return due.slice(0, max).map(({ key }) => key);
  }
}

function parseDeadline(text: string): number {
  let deadlineMs = 0;
  for (let at = 0; at < DEADLINE_BYTES; at += 1) deadlineMs = 256 * deadlineMs + text.charCodeAt(at);
  return deadlineMs;
}

function deadlineText(ms: number): string {
  const high = Math.floor(ms / LOW_PART);
  const low = ms % LOW_PART;
  return String.fromCharCode(
    high >>> 16,
    (high >>> 8) & 255,
    high & 255,
    low >>> 24,
    (low >>> 16) & 255,
    (low >>> 8) & 255,
    low & 255,
  );
}
