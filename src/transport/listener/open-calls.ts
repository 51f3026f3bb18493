/**
 * Tracks the requests in progress on HTTP/2 connections, so that their credentials can be rechecked. Requests on the
 * same connection may have different credentials, so each request is checked separately.
 */
import type { HttpRefusal } from './admission.ts';
import type { Clock } from '../sockets/clock.ts';
import { inTurns } from '../sockets/in-turns.ts';
import type { AnyRequest } from './listener-options.ts';

export class OpenCalls {
  readonly #clock: Clock;
  readonly #refusalOf: (request: AnyRequest) => HttpRefusal | null;
  readonly #calls = new Map<AnyRequest, () => void>();

  constructor(clock: Clock, refusalOf: (request: AnyRequest) => HttpRefusal | null) {
    this.#clock = clock;
    this.#refusalOf = refusalOf;
  }

  /**
   * Registers a request. If its credentials stop being accepted, `end` is called to abort it. Returns a function that
   * unregisters the request; call it when the request completes.
   */
  add(request: AnyRequest, end: () => void): () => void {
    this.#calls.set(request, end);
    return () => void this.#calls.delete(request);
  }

  /** Rechecks the credentials of all requests in progress, and aborts the requests that are no longer authorized. */
  judgeAgain(): void {
    inTurns(this.#clock, [...this.#calls], ([request, end]) => {
      if (this.#refusalOf(request) !== null && this.#calls.delete(request)) end();
    });
  }
}
