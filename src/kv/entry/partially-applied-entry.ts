import { WorkCounters, type WorkMeter } from '../cost/meter.ts';

/**
 * Either a finished result, or a generator that computes the result in short steps. A generator does no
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
 * Holds the remaining work of a partly applied log entry. Deleting a million keys takes seconds, and peers
 * would consider a node dead if it blocked that long. So an entry is applied in small steps, with other work
 * in between. Code that reads the state must call `finish` first.
 */
export class PartiallyAppliedEntry {
  /** What all entries have read and written. */
  readonly tally = new WorkCounters();
  readonly #meter: WorkMeter;
  #work: Iterator<unknown> | null = null;

  constructor(meter: WorkMeter) {
    this.#meter = meter;
  }

  get hasWork(): boolean {
    return this.#work !== null;
  }

  /**
   * Starts applying a log entry: finishes the previous entry, then runs the first step of `work`. Most
   * entries need only one step.
   */
  begin(work: Iterator<unknown>): void {
    this.finish();
    this.#work = work;
    this.advance(1);
  }

  /** Continues the partly applied entry until it has done `maxUs` of work. The last step may exceed that. */
  advance(maxUs: number): void {
    const untilUs = this.#meter.workUs + maxUs;
    while (this.#work !== null && this.#meter.workUs < untilUs) {
      if (this.#meter.step(this.#work, this.tally).done === true) this.#work = null;
    }
  }

  finish(): void {
    if (this.#work !== null) this.advance(Number.POSITIVE_INFINITY);
  }
}
