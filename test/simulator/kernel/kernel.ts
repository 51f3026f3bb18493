/**
 * The simulator's event loop, which runs on virtual time. Events run one at a time, each to completion, and
 * the clock jumps to the time of the next event. Nothing waits for the real clock, so runs are reproducible.
 *
 * Simulated code may use promises, as the storage and the SDK do. Code that settles a promise must call
 * `expectMicrotasks()`. The kernel then runs all pending promise callbacks before the next event.
 */
import type { Cancel } from '../../../src/base/clock.ts';
import { EventHeap } from './event-heap.ts';

/**
 * The maximum number of events at one virtual time. Beyond it the run fails, because a task is probably
 * rescheduling itself with no delay in an endless loop.
 */
const MAX_EVENTS_AT_ONCE = 200_000;

export class Kernel {
  readonly #heap = new EventHeap();
  #nowMs = 0;
  #hasMicrotasks = false;
  #microtasksUntilMs = 0;
  #events = 0;
  #eventsAtOnce = 0;
  #failure: { readonly error: unknown } | null = null;

  now(): number {
    return this.#nowMs;
  }

  /** The number of events that have run. */
  get events(): number {
    return this.#events;
  }

  schedule(delayMs: number, task: () => void): Cancel {
    if (!(delayMs >= 0)) throw new RangeError(`the delay of an event must be at least 0 ms, not ${delayMs}`);
    const event = this.#heap.push(this.#nowMs + delayMs, task);
    return () => {
      event.task = null;
    };
  }

  /**
   * Call this whenever a promise is settled. The kernel then runs the promise's callbacks before the next
   * event.
   */
  readonly expectMicrotasks = (): void => {
    this.#hasMicrotasks = true;
  };

  /**
   * Does the same after every event of the next `forMs`, for work whose promises are settled on several
   * nodes.
   */
  expectMicrotasksFor(forMs: number): void {
    this.expectMicrotasks();
    this.#microtasksUntilMs = Math.max(this.#microtasksUntilMs, this.#nowMs + forMs);
  }

  /**
   * Makes `run` reject with `error`. Use it where a thrown error would not reach `run`, for example in a
   * promise callback. Only the first error is reported.
   */
  readonly fail = (error: unknown): void => {
    this.#failure ??= { error };
  };

  /**
   * Runs all events up to and including the virtual time `untilMs`. Rejects if an event throws or calls
   * `fail`.
   */
  async run(untilMs: number): Promise<void> {
    for (;;) {
      if (this.#hasMicrotasks) {
        this.#hasMicrotasks = false;
        // Wait for all pending promise callbacks: setImmediate fires only after the microtask queue is empty.
        await new Promise<void>((resolve) => setImmediate(resolve));
      }
      if (this.#failure !== null) throw this.#failure.error;
      const event = this.#heap.popUntil(untilMs);
      if (event === null && !this.#hasMicrotasks) break;
      if (event === null) continue;
      this.#eventsAtOnce = event.atMs === this.#nowMs ? this.#eventsAtOnce + 1 : 0;
      if (this.#eventsAtOnce > MAX_EVENTS_AT_ONCE) {
        throw new Error('too many events at the same time: a busy loop');
      }
      this.#nowMs = event.atMs;
      this.#events += 1;
      event.task?.();
      if (this.#nowMs < this.#microtasksUntilMs) this.#hasMicrotasks = true;
    }
    this.#nowMs = untilMs;
  }
}
