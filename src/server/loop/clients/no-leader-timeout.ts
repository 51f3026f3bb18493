import type { Millis } from '../../../base/clock.ts';
import type { LeaderView } from '../../contract/leader-view.ts';
import { NEVER, type Timer, type TimerQueue } from '../../scheduling/timer-queue.ts';
import type { ReadPath } from '../reads/read-path.ts';
import type { WritePath } from '../writes/write-path.ts';
import type { ClientConnections } from './connections.ts';

/**
 * While there is no leader, how often to look for requests that have begun to wait for one since the last
 * look.
 */
const RECHECK_MS = 50;

interface NoLeaderTimeoutParts {
  readonly view: LeaderView;
  readonly timers: TimerQueue;
  readonly writes: Pick<WritePath, 'failWithNoQuorum'>;
  readonly reads: Pick<ReadPath, 'failWithNoQuorum'>;
  readonly clients: Pick<ClientConnections, 'requests' | 'watches' | 'openRequests'>;
  readonly afterMs: Millis;
}

/**
 * Decides when requests that need a leader are rejected because there is no leader. Requests first wait for
 * `afterMs`, because most elections end within that time.
 */
export class NoLeaderTimeout {
  readonly #parts: NoLeaderTimeoutParts;
  readonly #timer: Timer;

  constructor(parts: NoLeaderTimeoutParts, now: Millis) {
    this.#parts = parts;
    this.#timer = parts.timers.add((at) => this.#rejectWaiting(at));
    this.onLeadershipChanged(now);
  }

  onLeadershipChanged(now: Millis): void {
    const { view, afterMs } = this.#parts;
    this.#timer.at = view.leader === null ? now + afterMs - view.leaderlessMs(now) : NEVER;
  }

  /** Whether there has been no leader for so long that requests no longer wait for one. */
  hasExpired(now: Millis): boolean {
    return this.#parts.view.leaderlessMs(now) >= this.#parts.afterMs;
  }

  /**
   * Returns the message for rejecting a request, or null if there is a leader or the wait for one is not over
   * yet.
   */
  rejection(now: Millis): string | null {
    if (!this.hasExpired(now)) return null;
    const leaderlessMs = this.#parts.view.leaderlessMs(now);
    return `no leader for ${(leaderlessMs / 1000).toFixed(1)} s: fewer than a majority of the nodes can reach each other`;
  }

  /** Fails waiting requests and the SDK's watches with NO_QUORUM. Many watches take several turns. */
  #rejectWaiting(now: Millis): void {
    const { writes, reads, clients } = this.#parts;
    const rejection = this.rejection(now);
    if (rejection === null) return this.onLeadershipChanged(now);
    writes.failWithNoQuorum(rejection, now);
    reads.failWithNoQuorum((request) =>
      clients.requests.fail(request, 'NO_QUORUM', rejection, 'not-applied'),
    );
    const hasFailedAll = clients.watches.failSomeWatches('NO_QUORUM', rejection);
    if (!hasFailedAll) this.#timer.runBy(now);
    else if (clients.openRequests > 0) this.#timer.runBy(now + RECHECK_MS);
  }
}
