/**
 * Prevents the retry of a write from undoing a later write to the same key. If the later write may already
 * have been applied, it has *superseded* the earlier write, which then fails instead of being retried:
 *
 *   put a       rejected: OVERLOADED ── 50 ms ──►  fails as not-applied, because a retry would restore `a`
 *   delete a    ────────► applied
 *
 * Normally a later write waits for earlier writes to its key (key-write-order.ts). This file covers the cases
 * in which the later write does not wait:
 *
 * - The later write was already in flight when the earlier write failed.
 * - The writes have no session.
 * - The earlier write was rejected with NO_SPACE.
 *
 * An increment is still retried after a later increment, because their order does not matter. Transactions
 * and range deletions are always retried, because most transactions are protected by their own conditions.
 */
import {
  FLAG_SEQUENTIAL,
  peekOperationFlag,
  peekOperationSpec,
  peekOperationType,
} from '../../../wire/operations/header.ts';
import type { PendingRequests } from '../state/pending-requests.ts';
import { type PendingRequest, writtenKeyOf } from '../state/request.ts';

export class StaleRetryGuard {
  #sends = 0;
  /** Writes that may need a retry, by key. A later write to the same key can make such a retry unsafe. */
  readonly #byKey = new Map<string, Set<PendingRequest>>();
  /** The writes in `#byKey` that a node has failed. That node may still apply the writes behind them. */
  readonly #failedByNode = new Set<PendingRequest>();
  /**
   * An index of the writes in flight, by key. It may also contain writes that have just been rejected. The
   * index is built only when a write needs a retry. In normal operation it is null and costs nothing.
   */
  #inFlight: Map<string, Set<PendingRequest>> | null = null;
  /**
   * The `#inFlight` index is kept until the number of sent requests (`#sends`) exceeds this
   * value. If it were dropped as soon as no retry is pending, each occasional rejection would have to rebuild
   * it.
   */
  #keptUntil = 0;

  sent(request: PendingRequest): void {
    this.settled(request);
    this.#sends += 1;
    request.sendNumber = this.#sends;
    if (this.#byKey.size === 0 && this.#sends > this.#keptUntil) this.#inFlight = null;
    if (this.#inFlight !== null && isSingleKeyWrite(request)) addToKeyIndex(this.#inFlight, request);
  }

  /**
   * Records that a node rejected the write. Writes that were sent after the rejected write may now be applied
   * before its retry.
   */
  rejected(request: PendingRequest): void {
    this.#trackRetryCandidate(request, request.sendNumber);
  }

  /**
   * Records that a write with an unknown outcome may be retried. From now on, sending another write to its
   * key can make that retry unsafe. Writes that were sent earlier do not count: a connection keeps its writes
   * in order, so they cannot have been applied ahead of this write.
   */
  markUnknown(request: PendingRequest): void {
    this.#trackRetryCandidate(request, this.#sends);
  }

  /**
   * Records that a node failed the write with an unknown outcome, for example because it lost its leader. The
   * node may have passed the writes behind it to the next leader, so they supersede it if they succeed. If they
   * fail in the same way, all are retried in order.
   */
  interrupted(request: PendingRequest): void {
    this.markUnknown(request);
    if (request.staleAfter !== null) this.#failedByNode.add(request);
  }

  settled(request: PendingRequest): void {
    if (this.#inFlight !== null) removeFromKeyIndex(this.#inFlight, request);
    if (request.staleAfter === null) return;
    request.staleAfter = null;
    request.waitsFor = null;
    this.#failedByNode.delete(request);
    removeFromKeyIndex(this.#byKey, request);
  }

  /** Marks the writes that `later` supersedes. `status` says whether `later` will be retried behind them. */
  markMaybeApplied(later: PendingRequest, status: 'settled' | 'retrying'): void {
    if (this.#byKey.size === 0 || !isSingleKeyWrite(later)) return;
    for (const earlier of this.#byKey.get(writtenKeyOf(later) ?? '') ?? []) {
      const afterSend = status === 'settled' ? this.#overtakenAfter(earlier) : earlier.staleAfter;
      if (isSupersededBy(earlier, later, afterSend)) earlier.isSuperseded = true;
    }
  }

  /** Returns the send number above which a write may be applied ahead of `request`. */
  #overtakenAfter(request: PendingRequest): number | null {
    return this.#failedByNode.has(request) ? request.sendNumber : request.staleAfter;
  }

  /**
   * Whether the retry of a write must wait for the response to a later write to the same key. If the later
   * write is applied, the earlier write fails without a retry. If the later write is also rejected, both are
   * resent in their original order.
   */
  mustWait(request: PendingRequest, open: PendingRequests): boolean {
    if (request.staleAfter === null) return false;
    if (request.waitsFor?.phase.at !== 'inFlight') {
      request.waitsFor = this.#findSupersedingWrite(request, open);
    }
    return request.waitsFor !== null;
  }

  #findSupersedingWrite(request: PendingRequest, open: PendingRequests): PendingRequest | null {
    if (this.#inFlight === null) {
      this.#inFlight = new Map();
      this.#keptUntil = this.#sends + open.size;
      for (const each of open.all(isInFlight)) {
        if (isSingleKeyWrite(each)) addToKeyIndex(this.#inFlight, each);
      }
    }
    for (const later of this.#inFlight.get(writtenKeyOf(request) ?? '') ?? []) {
      if (!isInFlight(later)) removeFromKeyIndex(this.#inFlight, later);
      else if (isSupersededBy(request, later, this.#overtakenAfter(request))) return later;
    }
    return null;
  }

  #trackRetryCandidate(request: PendingRequest, behindSend: number): void {
    if (!isSingleKeyWrite(request)) return;
    request.staleAfter = Math.min(request.staleAfter ?? Infinity, behindSend);
    addToKeyIndex(this.#byKey, request);
  }
}

function addToKeyIndex(byKey: Map<string, Set<PendingRequest>>, request: PendingRequest): void {
  const key = writtenKeyOf(request) ?? '';
  const others = byKey.get(key);
  if (others === undefined) byKey.set(key, new Set([request]));
  else others.add(request);
}

function removeFromKeyIndex(byKey: Map<string, Set<PendingRequest>>, request: PendingRequest): void {
  const key = writtenKeyOf(request) ?? '';
  const others = byKey.get(key);
  if (others?.delete(request) === true && others.size === 0) byKey.delete(key);
}

function isInFlight({ phase }: PendingRequest): boolean {
  return phase.at === 'inFlight';
}

function isSupersededBy(earlier: PendingRequest, later: PendingRequest, afterSend: number | null): boolean {
  return (
    later.id > earlier.id && later.sendNumber > (afterSend ?? Infinity) && !writesCommute(earlier, later)
  );
}

/**
 * Whether the request writes exactly one key that the client knows in advance. That excludes a put with the
 * `sequential` option, because the cluster appends a revision to its key.
 */
function isSingleKeyWrite(request: PendingRequest): boolean {
  return (
    writtenKeyOf(request) !== null &&
    request.payload.kind === 'write' &&
    !peekOperationFlag(request.payload.operation, FLAG_SEQUENTIAL)
  );
}

/** Whether both requests are the same operation, and one whose order does not matter. */
function writesCommute({ payload: one }: PendingRequest, { payload: other }: PendingRequest): boolean {
  if (one.kind !== 'write' || other.kind !== 'write') return false;
  return (
    peekOperationType(one.operation) === peekOperationType(other.operation) &&
    peekOperationSpec(one.operation)?.commutes === true
  );
}
