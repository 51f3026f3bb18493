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
interface Line {
  readonly blockers: Set<Request>;
  /** Later writes to the key that were never sent. They stay here until `blockers` is empty. */
  readonly waiting: Lane;
  /** The latest time for which a retry of any write in `blockers` was scheduled. */
  goesAt: Millis;
}

export class KeyOrder {
  /**
   * Identifies the connection that currently carries writes, by its node's latest report about the leader; null if
   * there is no such connection. The object is compared by identity, so a new report counts as a change of connection.
   */
  #way: LeaderView | null = null;
  /** The keys whose new writes must wait for earlier writes. `letGo` removes a key once the wait is over. */
  readonly #lines = new Map<string, Line>();
  /** Keys whose earlier writes no longer block, so that `letGo` can release the writes that waited. */
  #free: string[] = [];

  /**
   * Records which connection carries writes from now on. If the connection has changed, returns all writes in flight.
   * Those that belong to a session then block later writes to their keys.
   */
  follow({ way: link }: Routes, open: OpenRequests): readonly Request[] {
    const way = link?.view ?? null;
    if (way === this.#way) return [];
    this.#way = way;
    const before = open.all(({ work, place }) => work.kind === 'write' && place.at === 'inFlight');
    // Only writes in a session block later writes to their key. A write without a session cannot be moved away from a
    // silent node, so it could block them until their deadlines.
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
    // A write refused with NO_SPACE does not block later writes to its key: one may be a deletion that frees space.
    if (request.bestError?.code === 'NO_SPACE') return this.unblock(request);
    const key = keyOf(request);
    if (key === null) return;
    const line = this.#lines.get(key);
    if (line === undefined)
      this.#lines.set(key, { blockers: new Set([request]), waiting: new Lane(), goesAt: 0 });
    else line.blockers.add(request);
  }

  /**
   * Returns when to retry a write: at `at`, but not before the retries already scheduled for the same key. If the write
   * woke up first, it would have to wait for those retries, and no timer would wake it again.
   */
  turnOf(request: Request, at: Millis): Millis {
    const line = this.#lines.get(keyOf(request) ?? '');
    if (line?.blockers.has(request) !== true) return at;
    line.goesAt = Math.max(line.goesAt, at);
    return line.goesAt;
  }

  unblock(request: Request): void {
    if (this.#lines.size === 0) return;
    const key = keyOf(request) ?? '';
    const blockers = this.#lines.get(key)?.blockers;
    if (blockers?.delete(request) === true && blockers.size === 0) this.#free.push(key);
  }

  /**
   * Whether the write must wait for earlier writes to its key. If it must wait and was never sent, it is also moved to
   * a separate queue for that key.
   */
  holds(request: Request): boolean {
    const line = this.#lines.size === 0 ? undefined : this.#lines.get(keyOf(request) ?? '');
    if (line === undefined) return false;
    if (request.attempts === 0) {
      request.lane?.remove(request);
      line.waiting.push(request);
      return true;
    }
    for (const blocker of line.blockers) if (isAwaited(blocker, request)) return true;
    return false;
  }

  /** Moves the writes that no longer wait for earlier writes into the queue `lane`. Returns false if there are none. */
  letGo(lane: Lane): boolean {
    let someGo = false;
    for (const key of this.#free.splice(0)) {
      const line = this.#lines.get(key);
      if (line === undefined || line.blockers.size > 0) continue;
      this.#lines.delete(key);
      someGo ||= line.waiting.size > 0;
      lane.join(line.waiting);
    }
    return someGo;
  }
}

/**
 * Whether the write `by` must wait for the first argument, another write to the same key. Normally `by` waits for every
 * earlier write.
 *
 * The exception avoids a deadlock. If `by` has a sequence number, it does not wait for a write that has none, or that
 * has a higher one in the same session. Such a write may be unable to proceed until `by` has completed.
 */
function isAwaited({ id, slot }: Request, by: Request): boolean {
  if (id >= by.id || by.slot === null) return id < by.id;
  return slot !== null && (slot.session !== by.slot.session || slot.sequence < by.slot.sequence);
}
