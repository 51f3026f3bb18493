/**
 * A queue of requests. Requests that were cancelled or timed out while queued are removed by a scan, which
 * runs whenever the queue has doubled in length. So a client that keeps sending and cancelling requests
 * cannot fill the memory.
 */
import type { ClientRequest } from './request-table.ts';

export const MIN_SWEEP_LENGTH = 64;

export class RequestQueue<R extends ClientRequest> {
  #requests: R[] = [];
  #sweepAtLength = MIN_SWEEP_LENGTH;

  /** The length of the queue, including settled requests that have not been removed yet. */
  get length(): number {
    return this.#requests.length;
  }

  push(request: R): void {
    if (this.#requests.length >= this.#sweepAtLength) {
      this.#requests = this.#requests.filter(({ settled }) => !settled);
      this.#sweepAtLength = Math.max(MIN_SWEEP_LENGTH, 2 * this.#requests.length);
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
    this.#sweepAtLength = MIN_SWEEP_LENGTH;
    return open;
  }
}
