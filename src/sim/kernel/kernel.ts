/**
 * Virtual time. Events run one after another, each to its end, and the clock jumps from one to the next. Nothing waits
 * for the real clock. The same events always lead to the same history.
 *
 * Promises are allowed (opening the storage and the SDK use them) on one condition: code that settles a promise must
 * call `promised()`. Then all reactions run before the next event, however long their chain.
 */
import { EventHeap } from './event-heap.ts';

/** More events than this at one virtual time end the run as a busy loop: a task keeps scheduling itself for "now". */
const EVENTS_AT_ONCE_MAX = 200_000;

/** Cancels a scheduled task. Has no effect once the task has run. */
export type Cancel = () => void;

export class Kernel {
  readonly #heap = new EventHeap();
  #nowMs = 0;
  #promised = false;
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
    if (!(delayMs >= 0)) throw new RangeError(`an event cannot be ${delayMs} ms from now`);
    const event = this.#heap.push(this.#nowMs + delayMs, task);
    return () => {
      event.task = null;
    };
  }

  /** Call this whenever a promise is settled, so that the kernel lets its callbacks run before the next event. */
  readonly promised = (): void => {
    this.#promised = true;
  };

  /** Makes `run` reject with this error. For errors that no caller could catch. Only the first error is reported. */
  readonly fail = (error: unknown): void => {
    this.#failure ??= { error };
  };

  /** Runs all events up to and including the virtual time `untilMs`. Rejects if an event throws or calls `fail`. */
  async run(untilMs: number): Promise<void> {
    for (;;) {
      if (this.#promised) {
        this.#promised = false;
        // Wait for all pending promise callbacks: setImmediate fires only after the microtask queue is empty.
        await new Promise<void>((resolve) => setImmediate(resolve));
      }
      if (this.#failure !== null) throw this.#failure.error;
      const event = this.#heap.popUntil(untilMs);
      if (event === null && !this.#promised) break;
      if (event === null) continue;
      this.#eventsAtOnce = event.atMs === this.#nowMs ? this.#eventsAtOnce + 1 : 0;
      if (this.#eventsAtOnce > EVENTS_AT_ONCE_MAX)
        throw new Error('too many events at the same time: a busy loop');
      this.#nowMs = event.atMs;
      this.#events += 1;
      event.task?.();
    }
    this.#nowMs = untilMs;
  }
}
