/**
 * The call and return events of a history, as a doubly linked list sorted by time. The search removes an
 * operation's events when it linearizes the operation, and reinserts them when it backtracks. At equal times
 * calls come before returns, so that such operations count as concurrent. With `count` operations, the events
 * are numbered as follows:
 *
 *   c           the call of operation c
 *   count + c   the return of operation c; not in the list if c got no response
 *   2 * count   the head of the list
 */
import type { TimedCall } from './models/model.ts';

export class Timeline {
  readonly count: number;
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #positions: Int32Array;
  readonly #hasReturn: Uint8Array;

  constructor(calls: readonly TimedCall<unknown, unknown>[]) {
    this.count = calls.length;
    this.#next = new Int32Array(2 * this.count + 1);
    this.#previous = new Int32Array(2 * this.count + 1);
    this.#positions = new Int32Array(2 * this.count + 1);
    this.#hasReturn = Uint8Array.from(calls, (call) => (call.response === null ? 0 : 1));
    let last = this.head;
    for (const [position, event] of this.#sortEventsByTime(calls).entries()) {
      this.#positions[event] = position;
      this.#link(last, event);
      last = event;
    }
    this.#link(last, this.head);
  }

  get head(): number {
    return 2 * this.count;
  }

  next(event: number): number {
    return this.#next[event] ?? this.head;
  }

  isReturn(event: number): boolean {
    return event >= this.count;
  }

  /** Returns the event's position in the complete timeline, regardless of which events are removed now. */
  positionOf(event: number): number {
    return this.#positions[event] ?? 0;
  }

  remove(call: number): void {
    this.#unlink(call);
    if (this.#hasReturn[call] === 1) this.#unlink(this.count + call);
  }

  /**
   * Reinserts the events that `remove(call)` removed. Calls must be reinserted in reverse order of removal,
   * because this method relies on their old links.
   */
  reinsert(call: number): void {
    if (this.#hasReturn[call] === 1) this.#relink(this.count + call);
    this.#relink(call);
  }

  #sortEventsByTime(calls: readonly TimedCall<unknown, unknown>[]): Int32Array {
    const times = new Float64Array(2 * this.count);
    const events: number[] = [];
    for (const [call, { callMs, returnMs }] of calls.entries()) {
      times[call] = callMs;
      times[this.count + call] = returnMs;
      events.push(call);
      if (this.#hasReturn[call] === 1) events.push(this.count + call);
    }
    // Break ties by event number. Calls have lower numbers than returns, so at equal times calls come first.
    return Int32Array.from(events).toSorted((a, b) => (times[a] ?? 0) - (times[b] ?? 0) || a - b);
  }

  #link(before: number, after: number): void {
    this.#next[before] = after;
    this.#previous[after] = before;
  }

  #unlink(event: number): void {
    this.#link(this.#previous[event] ?? this.head, this.next(event));
  }

  #relink(event: number): void {
    this.#next[this.#previous[event] ?? this.head] = event;
    this.#previous[this.next(event)] = event;
  }
}
