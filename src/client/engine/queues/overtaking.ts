/**
 * Prevents the retry of a write from undoing a later write to the same key. If the later write may already have been
 * applied, it has *overtaken* the earlier write, which then fails instead of being retried:
 *
 *   put a       refused: OVERLOADED ── 50 ms ──►  fails as not-applied, because a retry would restore `a`
 *   delete a    ────────► applied
 *
 * Normally a later write waits for earlier writes to its key (key-order.ts). This file covers the cases in which the
 * later write does not wait:
 *
 * - The later write was already in flight when the earlier write failed.
 * - The writes have no session.
 * - The earlier write was refused with NO_SPACE.
 *
 * An increment is still retried after a later increment, because their order does not matter. Transactions and range
 * deletions are always retried, because most transactions are protected by their own conditions.
 */
import { FLAG_TICKET, hasFlag, specOf, typeOf } from '../../../wire/operations/header.ts';
import type { OpenRequests } from '../state/open-requests.ts';
import { keyOf, type Request } from '../state/request.ts';

export class Overtaking {
  #sends = 0;
  /** Writes that may need a retry, by key. A later write to the same key can make such a retry unsafe. */
  readonly #byKey = new Map<string, Set<Request>>();
  /**
   * An index of the writes in flight, by key. It may also contain writes that have just been refused. The index is
   * built only when a write needs a retry. In normal operation it is null and costs nothing.
   */
  #inFlight: Map<string, Set<Request>> | null = null;
  /**
   * The index of writes in flight (`#inFlight`) is kept until the number of sent requests (`#sends`) exceeds this
   * value. If it were dropped as soon as no retry is pending, each occasional refusal would have to rebuild it.
   */
  #keptUntil = 0;

  sent(request: Request): void {
    this.settled(request);
    this.#sends += 1;
    request.sentAs = this.#sends;
    if (this.#byKey.size === 0 && this.#sends > this.#keptUntil) this.#inFlight = null;
    if (this.#inFlight !== null && isPlain(request)) insert(this.#inFlight, request);
  }

  /**
   * Records that a node refused the write. Writes that were sent after the refused write may now be applied before its
   * retry.
   */
  refused(request: Request): void {
    this.#keep(request, request.sentAs);
  }

  /**
   * Records that a write with an unknown outcome may be retried. From now on, sending another write to its key can make
   * that retry unsafe. Writes that were sent earlier do not count: a connection keeps its writes in order, so they
   * cannot have been applied ahead of this write.
   */
  markUnknown(request: Request): void {
    this.#keep(request, this.#sends);
  }

  settled(request: Request): void {
    if (this.#inFlight !== null) remove(this.#inFlight, request);
    if (request.behindSend === null) return;
    request.behindSend = null;
    request.waitsFor = null;
    remove(this.#byKey, request);
  }

  mayBeDone(later: Request): void {
    if (this.#byKey.size === 0 || !isPlain(later)) return;
    for (const earlier of this.#byKey.get(keyOf(later) ?? '') ?? [])
      if (isPassed(earlier, later)) earlier.isOvertaken = true;
  }

  /**
   * Whether the retry of a write must wait for the answer to a later write to the same key. If the later write is
   * applied, the earlier write fails without a retry. If the later write is also refused, both are resent in their
   * original order.
   */
  mustWait(request: Request, open: OpenRequests): boolean {
    if (request.behindSend === null) return false;
    if (request.waitsFor?.place.at !== 'inFlight') request.waitsFor = this.#laterInFlight(request, open);
    return request.waitsFor !== null;
  }

  #laterInFlight(request: Request, open: OpenRequests): Request | null {
    if (this.#inFlight === null) {
      this.#inFlight = new Map();
      this.#keptUntil = this.#sends + open.size;
      for (const each of open.all(isInFlight)) if (isPlain(each)) insert(this.#inFlight, each);
    }
    for (const later of this.#inFlight.get(keyOf(request) ?? '') ?? []) {
      if (!isInFlight(later)) remove(this.#inFlight, later);
      else if (isPassed(request, later)) return later;
    }
    return null;
  }

  #keep(request: Request, behindSend: number): void {
    if (request.behindSend !== null || !isPlain(request)) return;
    request.behindSend = behindSend;
    insert(this.#byKey, request);
  }
}

function insert(byKey: Map<string, Set<Request>>, request: Request): void {
  const key = keyOf(request) ?? '';
  const others = byKey.get(key);
  if (others === undefined) byKey.set(key, new Set([request]));
  else others.add(request);
}

function remove(byKey: Map<string, Set<Request>>, request: Request): void {
  const key = keyOf(request) ?? '';
  const others = byKey.get(key);
  if (others?.delete(request) === true && others.size === 0) byKey.delete(key);
}

function isInFlight({ place }: Request): boolean {
  return place.at === 'inFlight';
}

function isPassed(earlier: Request, later: Request): boolean {
  return later.id > earlier.id && later.sentAs > (earlier.behindSend ?? Infinity) && !commute(earlier, later);
}

/**
 * Whether the request writes exactly one key that the client knows in advance. That excludes a put with the `ticket`
 * option, because the cluster appends a revision to its key.
 */
function isPlain(request: Request): boolean {
  return (
    keyOf(request) !== null && request.work.kind === 'write' && !hasFlag(request.work.operation, FLAG_TICKET)
  );
}

/** Whether both requests are the same operation, and one whose order does not matter. */
function commute({ work: one }: Request, { work: other }: Request): boolean {
  if (one.kind !== 'write' || other.kind !== 'write') return false;
  return typeOf(one.operation) === typeOf(other.operation) && specOf(one.operation)?.commutes === true;
}
