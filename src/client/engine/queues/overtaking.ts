/**
 * Keeps the retry of a write from undoing a later write to the same key. A refused write is retried after a delay, and
 * a write that was sent to a former leader is retried at the next leader. If a later write to its key may have been
 * applied meanwhile, the earlier write fails instead:
 *
 *   put a       refused: OVERLOADED ── 50 ms ──►  fails with not-applied. Sent again, it would restore `a`
 *   delete a    ────────► applied
 *
 * Normally later writes to a key wait for an earlier write (key-order.ts). This file covers the exceptions: later
 * writes that were already in flight, writes without a session, and deletions while a full disk refuses puts. Two
 * increments never conflict. Transactions and range deletions are always retried: most transactions are protected by
 * their conditions, so failing them would be needless.
 */
import { isTicket, kindOf } from '../../../wire/operations/acknowledged-operation.ts';
import { KIND } from '../../../wire/operations/operation-kinds.ts';
import type { OpenRequests } from '../state/open-requests.ts';
import { keyOf, type Request } from '../state/request.ts';

export class Overtaking {
  #sends = 0;
  /** Writes that may need a retry and that a later write can therefore overtake, by key. */
  readonly #byKey = new Map<string, Set<Request>>();
  /**
   * An index of the writes in flight by key; it may also hold writes that have just been refused. It is built only when
   * a write needs a retry and is null otherwise, so that normal writes pay nothing for it.
   */
  #inFlight: Map<string, Set<Request>> | null = null;
  /**
   * The index `#inFlight` is kept at least until `#sends` passes this value, so that occasional refusals do not rebuild
   * it again and again.
   */
  #keptUntil = 0;

  sent(request: Request): void {
    this.settled(request);
    this.#sends += 1;
    request.sentAs = this.#sends;
    if (this.#byKey.size === 0 && this.#sends > this.#keptUntil) this.#inFlight = null;
    if (this.#inFlight !== null && isPlain(request)) insert(this.#inFlight, request);
  }

  /** Records that the write was not applied. Any write that was sent after it may have been applied. */
  refused(request: Request): void {
    this.#keep(request, request.sentAs);
  }

  /**
   * Records that the outcome of the write is unknown. Only writes that are sent from now on can overtake it, because
   * writes already sent on its connection keep their order.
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
   * Whether a retry must wait because a later write to the same key is in flight. If that write is applied, the retry
   * is dropped. If it is refused too, as by a stopping node, both are sent again in order.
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
  return (
    later.id > earlier.id &&
    later.sentAs > (earlier.behindSend ?? Infinity) &&
    !(isIncrement(earlier) && isIncrement(later))
  );
}

/** Whether the request writes exactly one key that the client knows. A ticket's key is chosen by the cluster. */
function isPlain(request: Request): boolean {
  return keyOf(request) !== null && request.work.kind === 'write' && !isTicket(request.work.operation);
}

function isIncrement({ work }: Request): boolean {
  return work.kind === 'write' && kindOf(work.operation) === KIND.increment;
}
