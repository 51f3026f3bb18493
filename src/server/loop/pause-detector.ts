import type { Millis } from '../../base/clock.ts';

/**
 * The shortest delay that counts as a pause. Timers are often a few milliseconds late on a healthy machine.
 */
const MIN_PAUSE_MS = 10;

/**
 * Detects that this process was paused, for example by SIGSTOP, a long garbage collection, an overloaded
 * machine or its own work. The event driver asks it before each event and each turn, and posts a `paused`
 * event first. So each part of the loop knows of a pause before it checks its timeouts. Each has its own
 * threshold:
 *
 *   part               a pause of at least     makes it
 *   bounded reads      10 ms                   wait one turn before it rejects a read as too stale
 *   expirer            50 ms                   skip one check for expired leases and sessions
 *   scheduler          50 ms                   reduce the budgets of the following turns
 *   Raft core          a heartbeat interval    ignore election and quorum timeouts for three heartbeat intervals
 *   write path         ten heartbeat intervals forward no write for up to three heartbeat intervals
 *   cluster time       an election timeout     leave out the pause, so that leases do not age
 */
export class PauseDetector {
  /** When the loop should have run: at the time that it requested, or immediately after an event. */
  #dueAt: Millis = Number.POSITIVE_INFINITY;

  /** Records the time for which the loop has requested its next turn. */
  expectTurnAt(wakeAt: Millis): void {
    this.#dueAt = wakeAt;
  }

  /**
   * Returns the length of the pause that ends now; 0 if there was none. No time is returned twice. Shorter
   * delays add up until the next turn, because many small events can delay a turn as much as one pause.
   */
  takePauseMs(now: Millis): Millis {
    const lateMs = now - this.#dueAt;
    const isPause = lateMs >= MIN_PAUSE_MS;
    if (isPause || lateMs < 0) this.#dueAt = now;
    return isPause ? lateMs : 0;
  }
}
