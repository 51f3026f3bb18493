/**
 * A queue of requests. Requests that were cancelled or timed out while queued are removed by a scan, which runs
 * whenever the queue has doubled in length. So a client that keeps sending and cancelling requests cannot fill the
 * memory.
 */
import type { ClientRequest } from './requests.ts';

export const LOOK_THROUGH_MIN = 64;

export class WaitingList<R extends ClientRequest> {
  #requests: R[] = [];
  #lookThroughAt = LOOK_THROUGH_MIN;

  /** The length of the queue, including settled requests that have not been removed yet. */
  get length(): number {
    return this.#requests.length;
  }

  push(request: R): void {
    if (this.#requests.length >= this.#lookThroughAt) {
      this.#requests = this.#requests.filter(({ settled }) => !settled);
      this.#lookThroughAt = Math.max(LOOK_THROUGH_MIN, 2 * this.#requests.length);
    }
    this.#requests.push(request);
  }

  /** Removes and returns the first open request. */
  takeFirst(): R | undefined {
    let first = this.#requests.shift();
    while (first?.settled === true) first = this.#requests.shift();
    return first;
  }

  /** Removes and returns all open requests, in order. */
  takeAll(): R[] {
    const open = this.#requests.filter(({ settled }) => !settled);
    this.#requests = [];
    this.#lookThroughAt = LOOK_THROUGH_MIN;
    return open;
  }
}
