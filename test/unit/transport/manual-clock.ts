import type { Cancel, Clock } from '../../../src/base/clock.ts';

interface Task {
  readonly atMs: number;
  readonly run: () => void;
}

/** A clock that advances only when the test says so. Real sockets keep working while it stands still. */
export class ManualClock implements Clock {
  #nowMs = 0;
  #tasks: Task[] = [];

  now(): number {
    return this.#nowMs;
  }

  schedule(delayMs: number, task: () => void): Cancel {
    const entry: Task = { atMs: this.#nowMs + delayMs, run: task };
    this.#tasks.push(entry);
    return () => {
      this.#tasks = this.#tasks.filter((each) => each !== entry);
    };
  }

  /** The number of scheduled tasks. Closed objects must not leave any behind. */
  get pending(): number {
    return this.#tasks.length;
  }

  advance(byMs: number): void {
    const untilMs = this.#nowMs + byMs;
    for (;;) {
      const due = this.#tasks.filter(({ atMs }) => atMs <= untilMs).toSorted((a, b) => a.atMs - b.atMs)[0];
      if (due === undefined) break;
      this.#tasks = this.#tasks.filter((each) => each !== due);
      this.#nowMs = Math.max(this.#nowMs, due.atMs);
      due.run();
    }
    this.#nowMs = untilMs;
  }

  /**
   * Advances the time without running due tasks. This simulates a pause after which the process reads a
   * socket before it runs its timers.
   */
  skip(byMs: number): void {
    this.#nowMs += byMs;
  }

  /** Simulates a pause of the process: everything that has become due runs once and late. */
  jump(byMs: number): void {
    this.#nowMs += byMs;
    const due = this.#tasks.filter(({ atMs }) => atMs <= this.#nowMs);
    this.#tasks = this.#tasks.filter((each) => !due.includes(each));
    for (const { run } of due) run();
  }
}
