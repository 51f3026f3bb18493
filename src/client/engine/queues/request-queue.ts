/**
 * A queue of requests, implemented as a doubly linked list so that a request can be removed from any
 * position. The list pointers are fields of the requests. A Set would load the garbage collector more: the
 * internal tables that a Set discards still refer to completed requests (see state/pending-requests.ts).
 */
import type { PendingRequest } from '../state/request.ts';

export class PendingRequestQueue {
  #first: PendingRequest | null = null;
  #last: PendingRequest | null = null;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get first(): PendingRequest | null {
    return this.#first;
  }

  /**
   * Inserts `request` into the queue. `behind` is the queued request that will follow it; null appends it.
   */
  push(request: PendingRequest, behind: PendingRequest | null = null): void {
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

  /** Moves all requests from `other` into this queue, merging the two by arrival order. */
  merge(other: PendingRequestQueue): void {
    let behind = this.#first;
    for (const request of other) {
      other.remove(request);
      while (behind !== null && behind.arrival < request.arrival) behind = behind.behind;
      this.push(request, behind);
    }
  }

  /** Removes a request, which must be in this queue. */
  remove(request: PendingRequest): void {
    const { before, behind } = request;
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
 * Iterates over two queues at once, in the order in which their requests were queued. `mayContinue` is called
 * before each request from `other`. Once it returns false, the rest of `other` is skipped.
 */
export function* mergeByArrival(
  one: PendingRequestQueue,
  other: PendingRequestQueue,
  mayContinue: () => boolean,
): Generator<PendingRequest> {
  let first = one.first;
  let second = other.first;
  for (;;) {
    const isSecond = second !== null && (first === null || second.arrival < first.arrival);
    if (isSecond && !mayContinue()) {
      second = null;
      continue;
    }
    const request = isSecond ? second : first;
    if (request === null) return;
    // Advance before yielding, because the consumer may remove the request from its queue.
    if (isSecond) second = request.behind;
    else first = request.behind;
    yield request;
  }
}
