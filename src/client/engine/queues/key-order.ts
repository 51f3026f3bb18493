/**
 * Makes a program's writes to the same key take effect in the order of the calls, even if the program does not await
 * each write.
 *
 * Normally all writes use one connection, to the leader or to a node that forwards them, and that connection keeps
 * their order. A *blocker* is a write that waits for a retry or was sent on another connection, for example to the
 * previous leader. Later writes to its key wait until the blocker is settled or sent on the current connection.
 */
import { Lane } from './lane.ts';
import type { LeaderView } from '../state/link.ts';
import type { OpenRequests } from '../state/open-requests.ts';
import { keyOf, type Request } from '../state/request.ts';
import type { Routes } from '../state/routing.ts';
import type { Millis } from '../rules/timing.ts';

/**
 * The state of one key: its blockers (earlier writes that await a retry or are in flight on another connection), and
 * the later writes that wait for the blockers.
 */
interface BlockedKey {
  readonly blockers: Set<Request>;
  /** Later writes to the key that were never sent. They stay here until `blockers` is empty. */
  readonly waiting: Lane;
  /** The time of the latest retry that was scheduled for the writes in `blockers`. */
  retryAt: Millis;
}

export class KeyOrder {
  /**
   * Used to detect a change of the connection that carries writes. Holds the latest leader report that arrived on that
   * connection; null if no connection carries writes. Reports are compared by object identity, so a new report on the
   * same connection also counts as a change.
   */
  #way: LeaderView | null = null;
  /** The keys whose new writes must wait for earlier writes. `letGo` removes a key once the wait is over. */
  readonly #keys = new Map<string, BlockedKey>();
  /**
   * Keys whose later writes no longer have to wait for earlier writes. The next call of `letGo` releases the waiting
   * writes.
   */
  #free: string[] = [];

  /**
   * Records which connection carries writes from now on. If the connection has changed, each write in flight that
   * belongs to a session starts to block later writes to its key. Returns all writes in flight if the connection has
   * changed, and an empty list otherwise.
   */
  follow({ way: link }: Routes, open: OpenRequests): readonly Request[] {
    const way = link?.view ?? null;
    if (way === this.#way) return [];
    this.#way = way;
    const before = open.all(({ work, place }) => work.kind === 'write' && place.at === 'inFlight');
    // Only writes in a session (`slot` is set) block later writes to their key. A write without a session cannot be
    // resent if its node stops answering, so it could block the later writes until they time out.
    for (const request of before) if (request.slot !== null) this.block(request);
    return before;
  }

  sent(request: Request): void {
    const { place, slot } = request;
    const isOnWay = slot === null || (place.at === 'inFlight' && place.link.view === this.#way);
    if (isOnWay) this.unblock(request);
    else this.block(request);
  }

  block(request: Request): void {
    // A write refused with NO_SPACE must not block later writes to its key, because a later write may be a deletion
    // that frees space.
    if (request.bestError?.code === 'NO_SPACE') return this.unblock(request);
    const key = keyOf(request);
    if (key === null) return;
    const state = this.#keys.get(key);
    if (state === undefined)
      this.#keys.set(key, { blockers: new Set([request]), waiting: new Lane(), retryAt: 0 });
    else state.blockers.add(request);
  }

  /**
   * Returns when to retry a write: at the time `at`, but not before the retries already scheduled for the same key. A
   * write whose timer fired earlier would have to wait for those retries, and would have no timer left to wake it.
   */
  turnOf(request: Request, at: Millis): Millis {
    const state = this.#keys.get(keyOf(request) ?? '');
    if (state?.blockers.has(request) !== true) return at;
    state.retryAt = Math.max(state.retryAt, at);
    return state.retryAt;
  }

  unblock(request: Request): void {
    if (this.#keys.size === 0) return;
    const key = keyOf(request) ?? '';
    const blockers = this.#keys.get(key)?.blockers;
    if (blockers?.delete(request) === true && blockers.size === 0) this.#free.push(key);
  }

  /**
   * Whether the write must wait for earlier writes to its key. If it must wait and was never sent, it is also moved to
   * a separate queue for that key.
   */
  holds(request: Request): boolean {
    const state = this.#keys.size === 0 ? undefined : this.#keys.get(keyOf(request) ?? '');
    if (state === undefined) return false;
    if (request.attempts === 0) {
      request.lane?.remove(request);
      state.waiting.push(request);
      return true;
    }
    for (const blocker of state.blockers) if (isAwaited(blocker, request)) return true;
    return false;
  }

  /** Moves the writes that no longer wait for earlier writes into the queue `lane`. Returns false if there are none. */
  letGo(lane: Lane): boolean {
    let someGo = false;
    for (const key of this.#free.splice(0)) {
      const state = this.#keys.get(key);
      if (state === undefined || state.blockers.size > 0) continue;
      this.#keys.delete(key);
      someGo ||= state.waiting.size > 0;
      lane.join(state.waiting);
    }
    return someGo;
  }
}

/**
 * Whether the write `by` must wait for another write to the same key (the first argument). Normally `by` waits for
 * every earlier write.
 *
 * If `by` already has a sequence number, it does not wait for two kinds of earlier writes. They may be unable to
 * proceed until `by` has completed, so waiting could deadlock:
 *
 * - a write that has no sequence number
 * - a write that has a higher sequence number in the same session
 */
function isAwaited({ id, slot }: Request, by: Request): boolean {
  if (id >= by.id || by.slot === null) return id < by.id;
  return slot !== null && (slot.session !== by.slot.session || slot.sequence < by.slot.sequence);
}
