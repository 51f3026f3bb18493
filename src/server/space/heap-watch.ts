/**
 * Watches the heap of a node. A node whose memory is nearly full of keys reports a shortage, like a node whose disk is
 * full. The leader then refuses writes that increase the amount of data, before a node runs out of memory
 * (space-keeper.ts).
 *
 *   used after a collection   0 ────────────── 65 % ────── 75 % ────────── heap limit
 *                                              no longer   short            V8 ends the process
 *                                              short
 */
import type { Cancel } from '../../transport/index.ts';
import type { HeapMeter, HostClock } from '../contract/host.ts';
import type { Logger } from '../contract/logger.ts';
import type { LoopEvent } from '../contract/loop-io.ts';

/** The interval between heap checks. It is short, because a heap of 256 MiB can fill up within seconds. */
export const LOOK_EVERY_MS = 250;
/**
 * The interval between heap checks while heap usage is close to the level at which the node reports a shortage. The
 * interval is very short, because writes could quickly use up the rest of a small heap.
 */
const LOOK_CLOSELY_MS = 25;
/**
 * While memory is low, the node requests a full garbage collection after this many heap checks, to learn whether
 * deleted keys have freed memory. The interval is long because a collection slows the node down. All nodes store the
 * same keys, so they would all be slow together.
 */
const LOOKS_UNTIL_COLLECTED_AGAIN = 40;
const LOOKS_PER_WORD = 4;
const SHORT_SHARE = 0.75;
const AMPLE_AGAIN_SHARE = 0.65;

export interface HeapStatus {
  readonly survivedBytes: number;
  readonly limitBytes: number;
}

interface HeapWatchParts {
  readonly heap: HeapMeter;
  readonly clock: Pick<HostClock, 'schedule'>;
  readonly log: Logger;
  readonly post: (event: LoopEvent) => void;
}

export class HeapWatch {
  readonly #heap: HeapMeter;
  readonly #clock: Pick<HostClock, 'schedule'>;
  readonly #log: Logger;
  readonly #post: (event: LoopEvent) => void;
  #isShort = false;
  /**
   * While a requested full garbage collection is pending: the number of full collections that had run before the
   * request. Otherwise null.
   */
  #awaitedSince: number | null = null;
  #looksSinceCollected = 0;
  #cancelLook: Cancel = () => {};

  constructor({ heap, clock, log, post }: HeapWatchParts) {
    this.#heap = heap;
    this.#clock = clock;
    this.#log = log;
    this.#post = post;
  }

  get status(): HeapStatus {
    return { survivedBytes: this.#heap.survived().bytes, limitBytes: this.#heap.limitBytes };
  }

  start(): void {
    const isClose = !this.#isShort && this.#heap.usedBytes() >= AMPLE_AGAIN_SHARE * this.#heap.limitBytes;
    this.#cancelLook = this.#clock.schedule(isClose ? LOOK_CLOSELY_MS : LOOK_EVERY_MS, this.#look);
  }

  stop(): void {
    this.#cancelLook();
    this.#heap.stop();
  }

  readonly #look = (): void => {
    this.start();
    this.#looksSinceCollected += 1;
    // Skip the garbage collection if heap usage, garbage included, is below the shortage threshold.
    if (!this.#isShort && this.#heap.usedBytes() < SHORT_SHARE * this.#heap.limitBytes) return;
    const { bytes, collections } = this.#heap.survived();
    if (this.#awaitedSince === null) {
      if (this.#isShort && this.#looksSinceCollected % LOOKS_PER_WORD === 0) this.#tell();
      if (this.#isShort && this.#looksSinceCollected < LOOKS_UNTIL_COLLECTED_AGAIN) return;
      this.#awaitedSince = collections;
      this.#heap.collect();
    } else if (collections > this.#awaitedSince) {
      this.#awaitedSince = null;
      this.#looksSinceCollected = 0;
      this.#judge(bytes);
    }
  };

  #judge(bytes: number): void {
    const { limitBytes } = this.#heap;
    const wasShort = this.#isShort;
    this.#isShort = bytes >= limitBytes * (wasShort ? AMPLE_AGAIN_SHARE : SHORT_SHARE);
    if (this.#isShort && !wasShort) {
      this.#log.warn({ heapBytes: bytes, limitBytes }, 'little memory is left for more keys');
    } else if (wasShort && !this.#isShort) {
      this.#log.info({ heapBytes: bytes, limitBytes }, 'enough memory is left for more keys again');
    }
    if (this.#isShort || wasShort) this.#tell();
  }

  #tell(): void {
    this.#post({ type: 'space', of: 'memory', isShort: this.#isShort });
  }
}
