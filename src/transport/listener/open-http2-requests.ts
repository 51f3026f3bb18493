/**
 * Tracks the requests in progress on HTTP/2 connections, so that their credentials can be rechecked. Requests
 * on the same connection may have different credentials, so each request is checked separately.
 */
import type { Clock } from '../../base/clock.ts';
import { forEachInBatches } from '../sockets/for-each-in-batches.ts';
import type { HttpRejection } from './header-checks.ts';
import type { AnyRequest } from './listener-options.ts';

export class OpenHttp2Requests {
  readonly #clock: Clock;
  readonly #checkRequest: (request: AnyRequest) => HttpRejection | null;
  readonly #calls = new Map<AnyRequest, () => void>();

  constructor(clock: Clock, checkRequest: (request: AnyRequest) => HttpRejection | null) {
    this.#clock = clock;
    this.#checkRequest = checkRequest;
  }

  /**
   * Registers a request. If its credentials stop being accepted, `end` is called to abort it. Returns a
   * function that unregisters the request; call it when the request completes.
   */
  add(request: AnyRequest, end: () => void): () => void {
    this.#calls.set(request, end);
    return () => void this.#calls.delete(request);
  }

  /**
   * Rechecks the credentials of all requests in progress, and aborts the requests that are no longer
   * authorized.
   */
  recheckCredentials(): void {
    forEachInBatches(this.#clock, [...this.#calls], ([request, end]) => {
      if (this.#checkRequest(request) !== null && this.#calls.delete(request)) end();
    });
  }
}
