/**
 * A hash table of all pending requests by id. A request's slot is its id modulo the table size. There are no
 * collisions, because `RequestIdAllocator` skips any id whose slot is occupied.
 *
 * A Map would put more load on the garbage collector. As a Map is filled and emptied, it allocates one
 * internal table after another, and each old table refers to the next. The collector would therefore copy
 * thousands of requests that completed long ago.
 */
import type { Millis } from '../../../base/clock.ts';
import { DeadlineTree } from '../rules/deadline-tree.ts';
import type { NodeConnection } from './node-connection.ts';
import type { PendingRequest } from './request.ts';

const MIN_SLOTS = 64;

export class PendingRequests {
  /** The table. Its length is a power of two, and at least twice the number of open requests. */
  #slots: (PendingRequest | null)[] = emptySlots(MIN_SLOTS);
  /**
   * The next timer of each request. When it fires, the request is retried, is resent to another node, or
   * times out.
   */
  #deadlines = new DeadlineTree(MIN_SLOTS);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /**
   * Whether the table slot for `id` is occupied, either by the request with this id or by another request.
   */
  has(id: number): boolean {
    return this.#slots[id & (this.#slots.length - 1)] !== null;
  }

  get(id: number): PendingRequest | undefined {
    const request = this.#slots[id & (this.#slots.length - 1)];
    return request?.id === id ? request : undefined;
  }

  add(request: PendingRequest): void {
    this.#slots[request.id & (this.#slots.length - 1)] = request;
    this.setTimer(request, request.deadline);
    this.#size += 1;
    if (2 * this.#size > this.#slots.length) this.#grow();
  }

  /**
   * Sets the request's timer, which triggers a retry or a timeout, to `at` or the deadline, whichever is
   * earlier. Does nothing if the request is no longer pending, because nothing would clear that timer. A list
   * from `dueBy` can contain such a request, as the failure of one request can fail others.
   */
  setTimer(request: PendingRequest, at: Millis): void {
    if (this.get(request.id) !== request) return;
    this.#deadlines.set(request.id & (this.#slots.length - 1), Math.min(at, request.deadline));
  }

  delete(request: PendingRequest): void {
    const slot = request.id & (this.#slots.length - 1);
    this.#slots[slot] = null;
    this.#deadlines.set(slot, Infinity);
    this.#size -= 1;
  }

  /**
   * Returns the pending requests that match the predicate `matches`, sorted by id, so the oldest come first.
   */
  all(matches: (request: PendingRequest) => boolean = () => true): PendingRequest[] {
    const found: PendingRequest[] = [];
    for (const request of this.#slots) if (request !== null && matches(request)) found.push(request);
    return found.toSorted((a, b) => a.id - b.id);
  }

  get nextDue(): Millis {
    return this.#deadlines.next;
  }

  /** Returns the requests whose retry timer or deadline is due at `now`, sorted by id. */
  dueBy(now: Millis): PendingRequest[] {
    if (this.nextDue > now) return [];
    const due = this.#deadlines.dueBy(now).flatMap((slot) => this.#slots[slot] ?? []);
    return due.toSorted((a, b) => a.id - b.id);
  }

  /**
   * Returns the request with this id if it is in flight on the connection `link`. Returns undefined if the
   * request has completed, was canceled, or was resent to another node.
   */
  inFlight(link: NodeConnection, id: number): PendingRequest | undefined {
    const request = this.get(id);
    return request !== undefined && isInFlightOn(link, request) ? request : undefined;
  }

  allInFlight(link: NodeConnection): PendingRequest[] {
    return this.all((request) => isInFlightOn(link, request));
  }

  /** Doubles the table. This causes no collisions: ids that differ modulo n also differ modulo 2n. */
  #grow(): void {
    const before = this.#slots;
    const times = this.#deadlines;
    this.#slots = emptySlots(2 * before.length);
    this.#deadlines = new DeadlineTree(this.#slots.length);
    for (const [slot, request] of before.entries()) {
      if (request === null) continue;
      this.#slots[request.id & (this.#slots.length - 1)] = request;
      this.setTimer(request, times.at(slot));
    }
  }
}

function isInFlightOn(link: NodeConnection, { phase }: PendingRequest): boolean {
  return phase.at === 'inFlight' && phase.link === link;
}

function emptySlots(size: number): (PendingRequest | null)[] {
  return Array.from({ length: size }, () => null);
}
