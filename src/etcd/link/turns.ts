/**
 * Limits the time that the etcd adapter uses in each event-loop turn, so that Raft heartbeats and other clients are not
 * delayed. The adapter awaits `take` before each small piece of work. Once the time budget is used up, further pieces
 * wait for a later turn, where clients are served round-robin.
 */
import type { Caller } from '../../kv/contract/caller.ts';

export interface TurnHost {
  /** Returns the time of a monotonic clock, in milliseconds. */
  now(): number;
  /** Schedules `task` for the end of this event-loop turn, after all events that have already arrived. */
  endOfTurn(task: () => void): unknown;
  /** Returns true while more than one client is using the node. */
  isShared(): boolean;
  /** Pauses clients that keep sending more than the node can handle. See src/server/clients/bulk-pauses.ts. */
  readonly pauses: {
    isPaused(caller: Caller): boolean;
    afterPause(task: () => void): void;
    noteBacklog(caller: Caller, turnMs: number): void;
  };
}

/**
 * The adapter's time budget in each event-loop turn, with one active client (`alone`) or several (`shared`). The last
 * piece of work may overrun it. A larger budget batches more calls into each log entry and packet, which is cheaper. A
 * smaller budget delays other clients less.
 */
const TURN_MS = { alone: 8, shared: 1 };

/**
 * The client identity to which the adapter charges its time if several clients share one connection. The adapter never
 * reports a backlog for this identity, because pausing it would delay all of those clients.
 */
export const SEVERAL: Caller = 'node';

export class Turns {
  readonly #host: TurnHost;
  /** When the adapter began its work in this event-loop turn; null if it has done none yet. */
  #beganAt: number | null = null;
  /** For each client, the callbacks that resume its waiting work. The first client in the map is served next. */
  readonly #waiting = new Map<Caller, Set<() => void>>();
  /** The clients that still had work waiting when the time budget ran out, although they were served in this turn. */
  #behind: readonly Caller[] = [];

  constructor(host: TurnHost) {
    this.#host = host;
  }

  /**
   * Resolves when the client `caller` may run its next piece of work: immediately if this event-loop turn has time
   * left, otherwise in a later turn.
   */
  async take(caller: Caller): Promise<void> {
    if (this.#hasTime() && this.#isNext(caller)) return;
    await new Promise<void>((resolve) => {
      this.#waiting.set(caller, (this.#waiting.get(caller) ?? new Set<() => void>()).add(resolve));
    });
  }

  /** Whether the client `caller` may run without queueing. True if it is not paused and all waiting clients are. */
  #isNext(caller: Caller): boolean {
    const { pauses } = this.#host;
    for (const other of this.#waiting.keys()) if (!pauses.isPaused(other)) return false;
    return !pauses.isPaused(caller);
  }

  #hasTime(): boolean {
    const usedMs = this.#begin();
    return usedMs < (this.#host.isShared() ? TURN_MS.shared : TURN_MS.alone);
  }

  /**
   * Returns the milliseconds since the adapter began its work in this event-loop turn. The first call in each
   * event-loop turn starts the clock.
   */
  readonly #begin = (): number => {
    const now = this.#host.now();
    if (this.#beganAt === null) {
      this.#beganAt = now;
      this.#host.endOfTurn(() => void this.#nextTurn(now));
    }
    return now - this.#beganAt;
  };

  async #nextTurn(lastBeganAt: number): Promise<void> {
    const { pauses } = this.#host;
    this.#beganAt = null;
    for (const caller of this.#behind) pauses.noteBacklog(caller, this.#host.now() - lastBeganAt);
    this.#behind = [];
    const served = new Set<Caller>();
    // Serve the clients round-robin. A client that has more work is moved to the end of the map, where this loop
    // reaches it again.
    for (const [caller, pieces] of this.#waiting) {
      if (pauses.isPaused(caller)) {
        pauses.afterPause(this.#begin);
        continue;
      }
      if (!this.#hasTime()) {
        this.#behind = [...served].filter((each) => each !== SEVERAL && this.#waiting.has(each));
        return;
      }
      served.add(caller);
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
