/**
 * Watches the heap of a node. A node whose memory is nearly full of keys reports memory pressure, like a node
 * whose disk is full. The leader then rejects writes that increase the amount of data, before a node runs out
 * of memory (pressure-tracker.ts).
 *
 *   used after a collection   0 ────────────── 65 % ────── 75 % ────────── heap limit
 *                                              pressure    pressure        the process may be
 *                                              clears      begins          terminated
 *
 * Usage includes the state's native memory, outside V8's heap. With short keys that is the larger part, so the
 * kernel would otherwise kill a container whose heap is far from full.
 */

import type { NodeStatus } from '../../../admin/status.ts';
import type { Cancel } from '../../../base/clock.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import type { LoopEvent } from '../../contract/loop-types.ts';
import type { Logger } from '../../host/logger.ts';
import type { HeapMeter, HostClock } from '../../host/node-host.ts';

/** The interval between heap checks. It is short, because a heap of 256 MiB can fill up within seconds. */
export const POLL_INTERVAL_MS = 250;
/**
 * The interval between heap checks while heap usage is close to the level at which the node reports memory
 * pressure. The interval is very short, because writes could quickly use up the rest of a small heap.
 */
const FAST_POLL_INTERVAL_MS = 25;
/**
 * While memory is low, the node requests a full garbage collection after this many heap checks, to learn
 * whether deleted keys have freed memory. The interval is long because a collection slows the node down. All
 * nodes store the same keys, so they would all be slow together.
 */
const POLLS_BETWEEN_COLLECTIONS = 40;
const POLLS_PER_REPORT = 4;
export const PRESSURE_THRESHOLD_RATIO = 0.75;
const LOW_SPACE_CLEAR_FACTOR = 0.65;

/** The native memory of a key: its row and its hash table slot. */
const KEY_BYTES = 90;
/** The native memory of a change in history. */
const CHANGE_BYTES = 120;

/**
 * Estimates the memory of the state outside V8's heap. Values and the retained history have their own budgets.
 * Each key still counts with one change, because those budgets and a full heap would not fit together. History
 * beyond `historyBytes` counts too: a snapshot in progress keeps it, for as long as a busy node delays that.
 */
export function nativeBytesOf(
  machine: Pick<StateMachine, 'keyCount' | 'eventsBeyond'>,
  historyBytes: number,
): number {
  return machine.keyCount * (KEY_BYTES + CHANGE_BYTES) + machine.eventsBeyond(historyBytes) * CHANGE_BYTES;
}

export type HeapStatus = NonNullable<NodeStatus['heap']>;

interface HeapMonitorParts {
  readonly heap: HeapMeter;
  /** Returns `nativeBytesOf` the present state. */
  readonly nativeBytes: () => number;
  readonly clock: Pick<HostClock, 'schedule'>;
  readonly log: Logger;
  readonly post: (event: LoopEvent) => void;
}

export class HeapMonitor {
  readonly #heap: HeapMeter;
  readonly #nativeBytes: () => number;
  readonly #clock: Pick<HostClock, 'schedule'>;
  readonly #log: Logger;
  readonly #post: (event: LoopEvent) => void;
  #isLow = false;
  /**
   * While a requested full garbage collection is pending: the number of full collections that had run before
   * the request. Otherwise null.
   */
  #awaitedSince: number | null = null;
  #pollsSinceCollection = 0;
  #cancelPoll: Cancel = () => {};

  constructor({ heap, nativeBytes, clock, log, post }: HeapMonitorParts) {
    this.#heap = heap;
    this.#nativeBytes = nativeBytes;
    this.#clock = clock;
    this.#log = log;
    this.#post = post;
  }

  get status(): HeapStatus {
    const { limitBytes, limitedBy } = this.#heap;
    return { liveBytes: this.#liveBytes, limitBytes, limitedBy };
  }

  /** The usage after the last full garbage collection. */
  get #liveBytes(): number {
    return this.#heap.lastFullGc().bytes + this.#nativeBytes();
  }

  /** The present usage, including garbage. */
  get #usedBytes(): number {
    return this.#heap.usedBytes() + this.#nativeBytes();
  }

  start(): void {
    const isClose = !this.#isLow && this.#usedBytes >= LOW_SPACE_CLEAR_FACTOR * this.#heap.limitBytes;
    this.#cancelPoll = this.#clock.schedule(isClose ? FAST_POLL_INTERVAL_MS : POLL_INTERVAL_MS, this.#poll);
  }

  stop(): void {
    this.#cancelPoll();
    this.#heap.stop();
  }

  readonly #poll = (): void => {
    this.start();
    this.#pollsSinceCollection += 1;
    // Skip the garbage collection if heap usage, garbage included, is below the pressure threshold.
    if (!this.#isLow && this.#usedBytes < PRESSURE_THRESHOLD_RATIO * this.#heap.limitBytes) return;
    const { collections } = this.#heap.lastFullGc();
    if (this.#awaitedSince === null) {
      if (this.#isLow && this.#pollsSinceCollection % POLLS_PER_REPORT === 0) this.#postPressureEvent();
      if (this.#isLow && this.#pollsSinceCollection < POLLS_BETWEEN_COLLECTIONS) return;
      this.#awaitedSince = collections;
      this.#heap.collect();
    } else if (collections > this.#awaitedSince) {
      this.#awaitedSince = null;
      this.#pollsSinceCollection = 0;
      this.#updatePressure(this.#liveBytes);
    }
  };

  #updatePressure(bytes: number): void {
    const { limitBytes } = this.#heap;
    const wasLow = this.#isLow;
    this.#isLow = bytes >= limitBytes * (wasLow ? LOW_SPACE_CLEAR_FACTOR : PRESSURE_THRESHOLD_RATIO);
    if (this.#isLow && !wasLow) {
      this.#log.warn({ heapBytes: bytes, limitBytes }, 'memory pressure: heap usage is near the limit');
    } else if (wasLow && !this.#isLow) {
      this.#log.info({ heapBytes: bytes, limitBytes }, 'memory pressure cleared');
    }
    if (this.#isLow || wasLow) this.#postPressureEvent();
  }

  #postPressureEvent(): void {
    this.#post({ type: 'space', of: 'memory', isLow: this.#isLow });
  }
}
