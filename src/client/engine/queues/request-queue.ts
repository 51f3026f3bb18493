/**
 * A queue of requests, implemented as a doubly linked list so that a request can be removed from any
 * position. The list pointers are fields of the requests. A Set would load the garbage collector more: the
 * internal tables that a Set discards still refer to completed requests (see state/pending-requests.ts).
 */
import type { PendingRequest } from '../state/request.ts';

export class PendingRequestQueue {
  #first: PendingRequest | null = null;
  #last: PendingRequest | null = null;
  /** The queued request at which the last search of `push` ended, if any. */
  #inserted: PendingRequest | null = null;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get first(): PendingRequest | null {
    return this.#first;
  }

  /**
   * Moves a request here, in the order of `rank`, so that a retry keeps its place. Appending takes constant
   * time. Retries that are inserted in ascending order share one pass over the queue.
   */
  push(request: PendingRequest): void {
    request.lane?.remove(request);
    const { rank } = request;
    let behind: PendingRequest | null = null;
    if (this.#last !== null && this.#last.rank > rank) {
      behind = this.#inserted !== null && this.#inserted.rank <= rank ? this.#inserted : this.#first;
      while (behind !== null && behind.rank <= rank) behind = behind.behind;
      this.#inserted = request;
    }
    const before = behind === null ? this.#last : behind.before;
    request.lane = this;
    request.before = before;
    request.behind = behind;
    if (before === null) this.#first = request;
    else before.behind = request;
    if (behind === null) this.#last = request;
    else behind.before = request;
    this.#size += 1;
  }

  /** Removes a request, which must be in this queue. */
  remove(request: PendingRequest): void {
    const { before, behind } = request;
    if (request === this.#inserted) this.#inserted = before;
    if (before === null) this.#first = behind;
    else before.behind = behind;
    if (behind === null) this.#last = before;
    else behind.before = before;
    request.lane = null;
    request.before = null;
    request.behind = null;
    this.#size -= 1;
  }

  /** Iterates from first to last. The loop body may remove the current request. */
  *[Symbol.iterator](): Generator<PendingRequest> {
    let request = this.#first;
    while (request !== null) {
      const { behind } = request;
      yield request;
      request = behind;
    }
  }
}

/**
 * Yields the requests of both queues, oldest first. The consumer must remove each one or stop, and may add
 * others. Skips `other` while `mayTake` rejects its first request.
 */
export function* mergeByArrival(
  one: PendingRequestQueue,
  other: PendingRequestQueue,
  mayTake: (request: PendingRequest) => boolean,
): Generator<PendingRequest> {
  for (;;) {
    const { first } = one;
    const second = other.first;
    const isSecond = second !== null && second.arrival < (first?.arrival ?? Infinity) && mayTake(second);
    const request = isSecond ? second : first;
    if (request === null) return;
    yield request;
  }
}
