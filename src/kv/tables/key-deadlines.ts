/**
 * Tracks which key expires next. It is a sorted set of strings, each of them a deadline followed by a key. So
 * the order is the same on every node, however the node got its records.
 *
 * Leases and sessions use deadline-heap.ts, which suits frequent renewals of few rows. That heap is rebuilt
 * as a whole from time to time, which would block a node that has millions of deadlines. Here every change
 * costs a binary search.
 */
import { parseQueueKey } from '../../ops/queue-records.ts';
import { keyWeight } from '../../ops/records.ts';
import type { WorkMeter } from '../cost/meter.ts';
import { OrderedKeys } from './ordered-keys.ts';

/** A deadline is written as this many bytes, the highest first. They hold every safe integer. */
const DEADLINE_BYTES = 7;
const LOW_PART = 2 ** 32;

export class KeyDeadlines {
  readonly #order: OrderedKeys;
  /** The total `keyWeight` of the keys. */
  weight = 0;
  /** The part of `weight` that belongs to the `woken/` keys of queues. */
  wokenWeight = 0;

  constructor(meter: WorkMeter) {
    this.#order = new OrderedKeys(meter);
  }

  get size(): number {
    return this.#order.size;
  }

  /** The earliest deadline; Infinity if no key expires. */
  get earliestMs(): number {
    const [first] = this.#order.keys({ start: '', end: null }, 1);
    if (first === undefined) return Number.POSITIVE_INFINITY;
    let deadlineMs = 0;
    for (let at = 0; at < DEADLINE_BYTES; at += 1) deadlineMs = 256 * deadlineMs + first.charCodeAt(at);
    return deadlineMs;
  }

  /**
   * Changes the deadline of a key. A key that does not exist or does not expire has the deadline undefined.
   */
  move(text: string, fromMs: number | undefined, toMs: number | undefined): void {
    if (fromMs === toMs) return;
    if (fromMs === undefined) this.#addWeight(text, keyWeight(text.length));
    if (toMs === undefined) this.#addWeight(text, -keyWeight(text.length));
    if (fromMs !== undefined) this.#order.remove(deadlineText(fromMs) + text);
    if (toMs !== undefined) this.#order.insert(deadlineText(toMs) + text);
  }

  #addWeight(text: string, weight: number): void {
    this.weight += weight;
    if (text.startsWith('~') && parseQueueKey(text)?.dir === 'woken') this.wokenWeight += weight;
  }

  /** Returns at most `max` keys whose deadline is `timeMs` or earlier, in the order of their deadlines. */
  dueKeys(timeMs: number, max: number): string[] {
    const due = this.#order.keys({ start: '', end: deadlineText(timeMs + 1) }, max);
    return due.map((each) => each.slice(DEADLINE_BYTES));
  }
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
