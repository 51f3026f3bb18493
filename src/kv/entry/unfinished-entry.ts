/**
 * Either a finished result, or a generator that computes the result in steps of about 2 µs each. A generator does no
 * work before its first step.
 */
export type Steps<T> = T | Generator<unknown, T>;

/** Runs `work` to completion and returns its result. */
export function allOf<T extends object>(work: Steps<T>): T {
  if (!('next' in work)) return work;
  for (;;) {
    const { done, value } = work.next();
    if (done === true) return value;
  }
}

/**
 * The part of the last entry that is not executed yet. Deleting a million keys takes seconds, and a node that did
 * nothing else meanwhile would be considered dead. So an entry is executed in steps, with other work in between.
 * Everything that reads the state finishes it first.
 */
export class Unfinished {
  #work: Iterator<unknown> | null = null;

  get isThere(): boolean {
    return this.#work !== null;
  }

  /** Finishes the previous entry, then runs the first step of `work`. Most entries need only that one step. */
  begin(work: Iterator<unknown>): void {
    this.finish();
    this.#work = work;
    this.advance(1);
  }

  /** Runs at most `stepsMax` steps, some 2 µs each, and returns their number. */
  advance(stepsMax: number): number {
    let steps = 0;
    for (; this.#work !== null && steps < stepsMax; steps += 1) {
      if (this.#work.next().done === true) this.#work = null;
    }
    return steps;
  }

  finish(): void {
    if (this.#work !== null) this.advance(Number.POSITIVE_INFINITY);
  }
}
