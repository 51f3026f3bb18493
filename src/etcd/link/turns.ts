/**
 * Limits the time that the etcd adapter uses in each event-loop turn, so that Raft heartbeats and other clients are not
 * delayed. The adapter awaits `take` before each small piece of work. Once the time budget is used up, further pieces
 * wait for a later turn, where clients are served round-robin.
 */

export interface TurnHost {
  /** Returns the time of a monotonic clock, in milliseconds. */
  now(): number;
  /** Schedules `task` for the end of this event-loop turn, after all events that have already arrived. */
  endOfTurn(task: () => void): unknown;
  /** Returns true while more than one client is using the node. */
  isShared(): boolean;
}

/**
 * The adapter's time budget in each event-loop turn, with one active client (`alone`) or several (`shared`). The last
 * piece of work may overrun it. A larger budget batches more calls into each log entry and packet, which is cheaper. A
 * smaller budget delays other clients less.
 */
const TURN_MS = { alone: 8, shared: 1 };

export class Turns {
  readonly #host: TurnHost;
  /** When the adapter began its work in this event-loop turn; null if it has done none yet. */
  #beganAt: number | null = null;
  /** For each client, the callbacks that resume its waiting work. The first client in the map is served next. */
  readonly #waiting = new Map<string, Set<() => void>>();

  constructor(host: TurnHost) {
    this.#host = host;
  }

  /**
   * Resolves when the client `caller` may run its next piece of work: immediately if this event-loop turn has time
   * left, otherwise in a later turn.
   */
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
    // Serve the clients round-robin. A client that has more work is moved to the end of the map, where this loop
    // reaches it again.
    for (const [caller, pieces] of this.#waiting) {
      if (!this.#hasTime()) return;
      const [begin] = pieces;
      this.#waiting.delete(caller);
      if (begin !== undefined) pieces.delete(begin);
      if (pieces.size > 0) this.#waiting.set(caller, pieces);
      begin?.();
      // Let the resumed work and its promise callbacks run before the time budget is checked again.
      await new Promise((resolve) => {
        process.nextTick(resolve);
      });
    }
  }
}
