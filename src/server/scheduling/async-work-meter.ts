/**
 * Runs work in the lane `io` whose cost cannot be estimated, such as Node.js parsing HTTP/2 frames. The work
 * awaits `wait` before each piece. A piece is measured until the next one begins, or until all promise
 * callbacks have run.
 */
import type { Clock, Millis } from '../../base/clock.ts';
import type { Principal } from '../../kv/contract/principal.ts';
import type { IoLane } from './io-lane.ts';
import type { Micros } from './lane.ts';

/** Charged for each piece before it runs, because the clock counts only whole milliseconds. */
const MIN_PIECE_US: Micros = 25;

export class AsyncWorkMeter {
  readonly #lane: IoLane;
  readonly #clock: Pick<Clock, 'now'>;
  #piece: { readonly principal: Principal; readonly since: Millis } | null = null;
  #isEndScheduled = false;

  constructor(lane: IoLane, clock: Pick<Clock, 'now'>) {
    this.#lane = lane;
    this.#clock = clock;
  }

  /** Resolves when the principal may run its next piece of work. */
  readonly wait = async (principal: Principal): Promise<void> => {
    this.#endPiece();
    if (this.#lane.mayRun(principal)) return this.#beginPiece(principal);
    await this.waitInQueue(principal);
  };

  /**
   * Like `wait`, for a piece that may use up the budget. It never begins together with others, as the pieces
   * do whose callers reach `wait` in the same round of promise callbacks.
   */
  readonly waitInQueue = (principal: Principal): Promise<void> =>
    new Promise<void>((resolve) => {
      const run = (): 'done' => {
        resolve();
        this.#beginPiece(principal);
        this.#lane.interrupt();
        return 'done';
      };
      this.#lane.add({ principal, run });
    });

  #beginPiece(principal: Principal): void {
    this.#lane.charge(principal, MIN_PIECE_US);
    this.#piece = { principal, since: this.#clock.now() };
    if (this.#isEndScheduled) return;
    this.#isEndScheduled = true;
    // A tick that a promise callback schedules runs after all promise callbacks, also those that are queued
    // later.
    queueMicrotask(() => process.nextTick(this.#afterPieces));
  }

  #endPiece(): void {
    if (this.#piece === null) return;
    const { principal, since } = this.#piece;
    this.#piece = null;
    this.#lane.charge(principal, 1_000 * (this.#clock.now() - since));
  }

  readonly #afterPieces = (): void => {
    this.#isEndScheduled = false;
    this.#endPiece();
    this.#lane.resume();
  };
}
