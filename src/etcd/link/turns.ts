/**
 * Divides the adapter's work between turns of the event loop, so that heartbeats and other clients are not delayed. The
 * adapter calls `take` before each small piece of work. When the time of a turn is used up, the pieces wait, and callers
 * get one piece each in rotation.
 */

export interface TurnHost {
  /** Returns milliseconds of a monotonic clock. */
  now(): number;
  /** Runs the task after all events that have already arrived. */
  endOfTurn(task: () => void): unknown;
  /** Returns true while several callers use the node. */
  isShared(): boolean;
}

/**
 * The time that the adapter may use in one turn; the piece that begins last may exceed it. Long turns make larger
 * entries and packets, which cost less for each call. Short turns delay other callers less.
 */
const TURN_MS = { alone: 8, shared: 1 };

export class Turns {
  readonly #host: TurnHost;
  /** When the first piece of this turn began; null before that. */
  #beganAt: number | null = null;
  /** The waiting pieces by caller. The caller that is served next comes first. */
  readonly #waiting = new Map<string, Set<() => void>>();

  constructor(host: TurnHost) {
    this.#host = host;
  }

  /** Resolves when the caller's next piece of work may begin. */
  async take(caller: string): Promise<void> {
    if (this.#waiting.size === 0 && this.#hasTime()) return;
    await new Promise<void>((resolve) => {
      this.#waiting.set(caller, (this.#waiting.get(caller) ?? new Set<() => void>()).add(resolve));
    });
  }

  #hasTime(): boolean {
    const now = this.#host.now();
    if (this.#beganAt === null) {
      this.#beganAt = now;
      this.#host.endOfTurn(() => void this.#nextTurn());
    }
    return now - this.#beganAt < (this.#host.isShared() ? TURN_MS.shared : TURN_MS.alone);
  }

  async #nextTurn(): Promise<void> {
    this.#beganAt = null;
    // A caller with more pieces goes to the end of the map, where this loop finds it again.
    for (const [caller, pieces] of this.#waiting) {
      if (!this.#hasTime()) return;
      const [begin] = pieces;
      this.#waiting.delete(caller);
      if (begin !== undefined) pieces.delete(begin);
      if (pieces.size > 0) this.#waiting.set(caller, pieces);
      begin?.();
      // Lets the piece run, with the promises that it resolves, before the time is checked again.
      await new Promise((resolve) => {
        process.nextTick(resolve);
      });
    }
  }
}
