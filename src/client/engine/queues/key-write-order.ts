/**
 * Makes an application's writes to the same key take effect in the order of the calls, even if the
 * application does not await each write.
 *
 * Normally all writes use one connection, which keeps them in order. A write could lose its place in that
 * order if it waits for a retry, or is in flight on another connection (such as the one to the previous
 * leader). Such a write is called a *blocker*. Later writes to its key wait until it has completed or was
 * resent on the current connection.
 */
import type { Millis } from '../../../base/clock.ts';
import type { LeaderReport } from '../state/node-connection.ts';
import type { PendingRequests } from '../state/pending-requests.ts';
import { type PendingRequest, writtenKeyOf } from '../state/request.ts';
import type { UsableConnections } from '../state/routing.ts';
import { PendingRequestQueue } from './request-queue.ts';

/**
 * The state of one key: its blockers (earlier writes that await a retry or are in flight on another
 * connection), and the later writes that wait for the blockers.
 */
interface BlockedKeyState {
  readonly blockers: Set<PendingRequest>;
  /** Newer writes to the same key, not sent yet. They wait here until `blockers` is empty. */
  readonly waiting: PendingRequestQueue;
  /** The time of the latest retry that was scheduled for the writes in `blockers`. */
  retryAt: Millis;
}

export class KeyWriteOrder {
  /**
   * The latest report of term and leader from the node to which writes are sent; null if there is no such
   * node. When this object is replaced, new writes may take another path to the leader than those in flight.
   * Reports are compared by object identity, so every new report counts as such a change.
   */
  #writeRoute: LeaderReport | null = null;
  /** The keys for which new writes must wait until earlier writes have completed or were resent. */
  readonly #keys = new Map<string, BlockedKeyState>();
  /**
   * Keys whose later writes no longer have to wait for earlier writes. The next call of `releaseUnblocked`
   * releases the waiting writes.
   */
  #free: string[] = [];

  /**
   * Detects whether the route for writes has changed: writes now use another connection, or its node has sent
   * a new report of the leader. After a change, the writes in flight could be applied after newer writes. So
   * later writes to the same keys are held back, if the write in flight has a session.
   *
   * Returns the writes in flight if the route has changed, and an empty list otherwise.
   */
  updateRoute({ writeLink: link }: UsableConnections, open: PendingRequests): readonly PendingRequest[] {
    const writeLink = link?.view ?? null;
    if (writeLink === this.#writeRoute) return [];
    this.#writeRoute = writeLink;
    const before = open.all(({ payload, phase }) => payload.kind === 'write' && phase.at === 'inFlight');
    // Hold back later writes to a key only if the write in flight has a session (`slot` is set). Without a
    // session, that write cannot be resent if its node stops responding, and the later writes would wait
    // until they time out.
    for (const request of before) if (request.slot !== null) this.block(request);
    return before;
  }

  sent(request: PendingRequest): void {
    const { phase, slot } = request;
    const isOnRoute = slot === null || (phase.at === 'inFlight' && phase.link.view === this.#writeRoute);
    if (isOnRoute) this.unblock(request);
    else this.block(request);
  }

  block(request: PendingRequest): void {
    // A write rejected with NO_SPACE must not block later writes to its key, because a later write may be a
    // deletion that frees space.
    if (request.bestError?.code === 'NO_SPACE') return this.unblock(request);
    const key = writtenKeyOf(request);
    if (key === null) return;
    const state = this.#keys.get(key);
    if (state === undefined) {
      this.#keys.set(key, { blockers: new Set([request]), waiting: new PendingRequestQueue(), retryAt: 0 });
    } else {
      state.blockers.add(request);
    }
  }

  /**
   * Returns when to retry a write: at `at`, or at the time of the latest retry scheduled for the same key if
   * that is later. Retries of writes to one key are sent in order, so an earlier timer would fire while this
   * write still cannot be sent.
   */
  orderedRetryAt(request: PendingRequest, at: Millis): Millis {
    const state = this.#keys.get(writtenKeyOf(request) ?? '');
    if (state?.blockers.has(request) !== true) return at;
    state.retryAt = Math.max(state.retryAt, at);
    return state.retryAt;
  }

  unblock(request: PendingRequest): void {
    if (this.#keys.size === 0) return;
    const key = writtenKeyOf(request) ?? '';
    const blockers = this.#keys.get(key)?.blockers;
    if (blockers?.delete(request) === true && blockers.size === 0) this.#free.push(key);
  }

  /**
   * Whether the write must wait for earlier writes to its key. If it must wait and was never sent, it is also
   * moved to a separate queue for that key.
   */
  mustWait(request: PendingRequest): boolean {
    const state = this.#keys.size === 0 ? undefined : this.#keys.get(writtenKeyOf(request) ?? '');
    if (state === undefined) return false;
    if (request.attempts === 0) {
      state.waiting.push(request);
      return true;
    }
    for (const blocker of state.blockers) if (mustPrecede(blocker, request)) return true;
    return false;
  }

  /**
   * Moves the writes that no longer wait for earlier writes into the queue `lane`. Returns false if there are
   * none.
   */
  releaseUnblocked(lane: PendingRequestQueue): boolean {
    let hasReleased = false;
    for (const key of this.#free.splice(0)) {
      const state = this.#keys.get(key);
      if (state === undefined || state.blockers.size > 0) continue;
      this.#keys.delete(key);
      hasReleased ||= state.waiting.size > 0;
      for (const request of state.waiting) lane.push(request);
    }
    return hasReleased;
  }
}

/**
 * Whether the write `by` must wait for another write to the same key (the first argument). Normally `by`
 * waits for every earlier write.
 *
 * There is an exception if `by` already has a session sequence number. A session has a limited window of
 * numbers, so an earlier write may itself be waiting for `by` to free one. To avoid a deadlock, `by` does not
 * wait for:
 *
 * - a write that has no sequence number
 * - a write that has a higher sequence number in the same session
 */
function mustPrecede({ id, slot }: PendingRequest, by: PendingRequest): boolean {
  if (id >= by.id || by.slot === null) return id < by.id;
  return slot !== null && (slot.session !== by.slot.session || slot.sequence < by.slot.sequence);
}
