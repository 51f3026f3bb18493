/**
 * An error shared by the concurrent tasks of one streaming call. Any task can set it to fail the whole call.
 */
export class StreamFailure {
  readonly #failure = Promise.withResolvers<never>();
  /** Rejects with the first error that is passed to `fail`. Never resolves. */
  readonly promise = this.#failure.promise;

  constructor() {
    // Avoid an unhandled rejection: the promise may reject before anything awaits it.
    this.promise.catch(() => {});
  }

  fail(error: unknown): void {
    this.#failure.reject(error);
  }
}
