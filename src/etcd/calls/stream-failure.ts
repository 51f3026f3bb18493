/**
 * An error shared by the concurrent tasks of one streaming call. Any task can set it to fail the whole call.
 */
export class StreamFailure {
  /** Rejects with the first error that is passed to `fail`. Never resolves. */
  readonly promise: Promise<never>;
  #reject: ((error: unknown) => void) | null = null;

  constructor() {
    this.promise = new Promise((_, reject) => {
      this.#reject = reject;
    });
    // Avoid an unhandled rejection: the promise may reject before anything awaits it.
    this.promise.catch(() => {});
  }

  fail(error: unknown): void {
    this.#reject?.(error);
  }
}
