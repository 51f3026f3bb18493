import type { Millis } from '../../raft/contract/types.ts';
import type { ClientConnections } from './connections.ts';
import type { LeaderView } from '../contract/leader-view.ts';
import type { ReadPath } from '../reads/read-path.ts';
import type { WritePath } from '../writes/write-path.ts';

/**
 * Decides when requests that need a leader are refused because there is no leader. Requests first wait for `afterMs`,
 * because most elections end within that time.
 */
export class Leaderless {
  readonly #view: LeaderView;
  readonly #afterMs: Millis;

  constructor(view: LeaderView, afterMs: Millis) {
    this.#view = view;
    this.#afterMs = afterMs;
  }

  /** Returns the message for refusing a request, or null if there is a leader or the wait for one is not over yet. */
  refusal(now: Millis): string | null {
    const leaderlessMs = this.#view.leaderlessMs(now);
    if (this.#view.leader !== null || leaderlessMs < this.#afterMs) return null;
    return `no leader for ${(leaderlessMs / 1000).toFixed(1)} s: fewer than a majority of the nodes can reach each other`;
  }

  /**
   * Fails waiting requests and watches with NO_QUORUM if there has been no leader for too long. Watches are failed in
   * batches: returns false if some remain for another call.
   */
  turnAway(
    now: Millis,
    writes: Pick<WritePath, 'noQuorum'>,
    reads: Pick<ReadPath, 'noQuorum'>,
    clients: Pick<ClientConnections, 'failed' | 'watches'>,
  ): boolean {
    const refusal = this.refusal(now);
    if (refusal === null) return true;
    writes.noQuorum(refusal, now);
    reads.noQuorum((request) => clients.failed(request, 'NO_QUORUM', refusal, 'not-applied'));
    return clients.watches.failSome('NO_QUORUM', refusal);
  }

  /**
   * Returns the time at which the node will begin to refuse requests for lack of a leader. Returns Infinity if there is
   * a leader, or if the node is already refusing requests.
   */
  refusesAt(now: Millis): Millis {
    if (this.#view.leader !== null) return Number.POSITIVE_INFINITY;
    const left = this.#afterMs - this.#view.leaderlessMs(now);
    return left > 0 ? now + left : Number.POSITIVE_INFINITY;
  }
}
