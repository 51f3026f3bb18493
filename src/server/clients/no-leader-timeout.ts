import type { Millis } from '../../raft/contract/types.ts';
import type { ClientConnections } from './connections.ts';
import type { LeaderView } from '../loop/leader-view.ts';
import type { ReadPath } from '../reads/read-path.ts';
import type { WritePath } from '../writes/write-path.ts';

/**
 * Decides when requests that need a leader are refused because there is no leader. Requests first wait for `afterMs`,
 * because most elections end within that time.
 */
export class NoLeaderTimeout {
  readonly #view: LeaderView;
  readonly #afterMs: Millis;

  constructor(view: LeaderView, afterMs: Millis) {
    this.#view = view;
    this.#afterMs = afterMs;
  }

  /** Returns the message for refusing a request, or null if there is a leader or the wait for one is not over yet. */
  rejection(now: Millis): string | null {
    const leaderlessMs = this.#view.leaderlessMs(now);
    if (this.#view.leader !== null || leaderlessMs < this.#afterMs) return null;
    return `no leader for ${(leaderlessMs / 1000).toFixed(1)} s: fewer than a majority of the nodes can reach each other`;
  }

  /**
   * Fails waiting requests and watches with NO_QUORUM if there has been no leader for too long. Watches are failed in
   * batches: returns false if some remain for another call.
   */
  rejectWaiting(
    now: Millis,
    writes: Pick<WritePath, 'failWithNoQuorum'>,
    reads: Pick<ReadPath, 'failWithNoQuorum'>,
    clients: Pick<ClientConnections, 'fail' | 'watches'>,
  ): boolean {
    const rejection = this.rejection(now);
    if (rejection === null) return true;
    writes.failWithNoQuorum(rejection, now);
    reads.failWithNoQuorum((request) => clients.fail(request, 'NO_QUORUM', rejection, 'not-applied'));
    return clients.watches.failBatch('NO_QUORUM', rejection);
  }

  /**
   * Returns the time at which the node will begin to refuse requests for lack of a leader. Returns Infinity if there is
   * a leader, or if the node is already refusing requests.
   */
  rejectsAt(now: Millis): Millis {
    if (this.#view.leader !== null) return Number.POSITIVE_INFINITY;
    const left = this.#afterMs - this.#view.leaderlessMs(now);
    return left > 0 ? now + left : Number.POSITIVE_INFINITY;
  }
}
