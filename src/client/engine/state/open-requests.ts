/**
 * A hash table of all pending requests by id. A request's slot is its id modulo the table size. There are no
 * collisions, because `RequestIds` skips any id whose slot is occupied.
 *
 * A Map would put more load on the garbage collector. As a Map is filled and emptied, it allocates one internal table
 * after another, and each old table refers to the next. The collector would therefore copy thousands of requests that
 * completed long ago.
 */
import type { Link } from './link.ts';
import type { Request } from './request.ts';
import { Timetable } from '../rules/timetable.ts';
import type { Millis } from '../rules/timing.ts';

const PLACES_MIN = 64;

export class OpenRequests {
  /** The table. Its length is a power of two, and at least twice the number of open requests. */
  #places: (Request | null)[] = emptied(PLACES_MIN);
  /** The next timer of each request. When it fires, the request is retried, is resent to another node, or times out. */
  #timetable = new Timetable(PLACES_MIN);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Whether the table slot for `id` is occupied, either by the request with this id or by another request. */
  has(id: number): boolean {
    return this.#places[id & (this.#places.length - 1)] !== null;
  }

  get(id: number): Request | undefined {
    const request = this.#places[id & (this.#places.length - 1)];
    return request?.id === id ? request : undefined;
  }

  add(request: Request): void {
    this.#places[request.id & (this.#places.length - 1)] = request;
    this.wake(request, request.deadline);
    this.#size += 1;
    if (2 * this.#size > this.#places.length) this.#grow();
  }

  /** Sets the request's timer, which triggers a retry or a timeout, to `at` or the deadline, whichever is earlier. */
  wake(request: Request, at: Millis): void {
    this.#timetable.set(request.id & (this.#places.length - 1), Math.min(at, request.deadline));
  }

  delete(request: Request): void {
    const place = request.id & (this.#places.length - 1);
    this.#places[place] = null;
    this.#timetable.set(place, Infinity);
    this.#size -= 1;
  }

  /** Returns the pending requests that match the predicate `concerned`, sorted by id, so the oldest come first. */
  all(concerned: (request: Request) => boolean = () => true): Request[] {
    const found: Request[] = [];
    for (const request of this.#places) if (request !== null && concerned(request)) found.push(request);
    return found.toSorted((a, b) => a.id - b.id);
  }

  get nextDue(): Millis {
    return this.#timetable.next;
  }

  /** Returns the requests whose retry timer or deadline is due at `now`, sorted by id. */
  dueBy(now: Millis): Request[] {
    const due = this.#timetable.dueBy(now).flatMap((place) => this.#places[place] ?? []);
    return due.toSorted((a, b) => a.id - b.id);
  }

  /**
   * Returns the request with this id if it is in flight on the connection `link`. Returns undefined if the request has
   * completed, was cancelled, or was resent to another node.
   */
  inFlight(link: Link, id: number): Request | undefined {
    const request = this.get(id);
    return request !== undefined && isOn(link, request) ? request : undefined;
  }

  allInFlight(link: Link): Request[] {
    return this.all((request) => isOn(link, request));
  }

  /** Doubles the table. This causes no collisions: ids that differ modulo n also differ modulo 2n. */
  #grow(): void {
    const [before, times] = [this.#places, this.#timetable];
    this.#places = emptied(2 * before.length);
    this.#timetable = new Timetable(this.#places.length);
    for (const [place, request] of before.entries()) {
      if (request === null) continue;
      this.#places[request.id & (this.#places.length - 1)] = request;
      this.wake(request, times.at(place));
    }
  }
}

function isOn(link: Link, { place }: Request): boolean {
  return place.at === 'inFlight' && place.link === link;
}

function emptied(places: number): (Request | null)[] {
  return Array.from({ length: places }, () => null);
}
