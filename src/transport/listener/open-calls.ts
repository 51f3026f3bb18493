/**
 * Tracks the open calls on HTTP/2 connections. Each call may carry its own credentials, so each is rechecked
 * separately.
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
   * Registers a call. `end` is called if its credentials stop being accepted. Returns a function to call when the call
   * ends normally.
   */
  add(request: AnyRequest, end: () => void): () => void {
    this.#calls.set(request, end);
    return () => void this.#calls.delete(request);
  }

  /** Rechecks the credentials of all open calls, and ends the calls that are no longer accepted. */
  judgeAgain(): void {
    inTurns(this.#clock, [...this.#calls], ([request, end]) => {
      if (this.#refusalOf(request) !== null && this.#calls.delete(request)) end();
    });
  }
}
