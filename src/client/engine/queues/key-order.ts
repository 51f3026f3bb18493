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

/** The blockers of one key, and the later writes that wait for them. */
interface Line {
  readonly blockers: Set<Request>;
  /** Writes that were never sent. All are later than the blockers, and stay here until the key has no blocker left. */
  readonly waiting: Lane;
  /** The latest retry time of any blocker of this key. */
  goesAt: Millis;
}

export class KeyOrder {
  /**
   * The leader view of the connection that carries writes; null if there is no such connection. Compared by identity,
   * so a new report about the leader counts as a change of connection.
   */
  #way: LeaderView | null = null;
  /** An entry for each key that has blockers. `letGo` removes the entry after the last blocker is gone. */
  readonly #lines = new Map<string, Line>();
  /** Keys that have no blocker left, so that their waiting writes can be sent. */
  #free: string[] = [];

  /**
   * Records which connection carries writes from now on. If it has changed, returns all writes in flight; those that
   * belong to a session become blockers.
   */
  follow({ way: link }: Routes, open: OpenRequests): readonly Request[] {
    const way = link?.view ?? null;
    if (way === this.#way) return [];
    this.#way = way;
    const before = open.all(({ work, place }) => work.kind === 'write' && place.at === 'inFlight');
    // A write without a session does not become a blocker, because it cannot move to another node unless its node
    // refuses it. Later writes to its key might otherwise wait until their deadline.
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
    // A write refused with NO_SPACE does not block its key: a later deletion may be needed to free the space.
    if (request.bestError?.code === 'NO_SPACE') return this.unblock(request);
    const key = keyOf(request);
    if (key === null) return;
    const line = this.#lines.get(key);
    if (line === undefined)
      this.#lines.set(key, { blockers: new Set([request]), waiting: new Lane(), goesAt: 0 });
    else line.blockers.add(request);
  }

  /**
   * Returns the time at which to retry a write: `at`, or the retry time of earlier blockers of its key if that is
   * later. A write that woke up before those blockers would wait for them, with no timer to wake it again.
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
   * Whether the write must wait for earlier writes to its key. If so, a write that was never sent is moved to the key's
   * waiting lane.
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

  /** Moves writes that no longer have to wait to `lane`. Returns false if there are none. */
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
 * Whether the write `by` must wait for the blocker in the first argument. It waits for earlier writes, except where
 * that could deadlock: a blocker that has no sequence number, or a higher one in the same session, may be unable to
 * proceed until the sequence number of `by` is settled.
 */
function isAwaited({ id, slot }: Request, by: Request): boolean {
  if (id >= by.id || by.slot === null) return id < by.id;
  return slot !== null && (slot.session !== by.slot.session || slot.sequence < by.slot.sequence);
}
