/**
 * Either a finished result, or a generator that computes the result in steps of about 2 µs each. A generator does no
 * work before its first step.
 */
export type Resumable<T> = T | Generator<unknown, T>;

/** Runs `work` to completion and returns its result. */
export function runToCompletion<T extends object>(work: Resumable<T>): T {
  if (!('next' in work)) return work;
  for (;;) {
    const { done, value } = work.next();
    if (done === true) return value;
  }
}

/**
 * Holds the remaining work of a partly applied log entry. Deleting a million keys takes seconds, and peers would
 * consider a node dead if it blocked that long. So an entry is applied in small steps, with other work in between. Code
 * that reads the state must call `finish` first.
 */
export class UnfinishedEntry {
  #work: Iterator<unknown> | null = null;

  get hasWork(): boolean {
    return this.#work !== null;
  }

  /**
   * Starts applying a log entry: finishes the previous entry, then runs the first step of `work`. Most entries need
   * only one step.
   */
  begin(work: Iterator<unknown>): void {
    this.finish();
    this.#work = work;
    this.advance(1);
  }

  /** Continues the partly applied entry for at most `maxSteps` steps of about 2 µs. Returns the number of steps run. */
  advance(maxSteps: number): number {
    let steps = 0;
    for (; this.#work !== null && steps < maxSteps; steps += 1) {
      if (this.#work.next().done === true) this.#work = null;
    }
    return steps;
  }

  finish(): void {
    if (this.#work !== null) this.advance(Number.POSITIVE_INFINITY);
  }
}
