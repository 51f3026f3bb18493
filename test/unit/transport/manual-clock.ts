import type { Cancel, Clock } from '../../../src/base/clock.ts';

interface Task {
  readonly atMs: number;
  readonly run: () => void;
}

/** A manual clock. Sockets are real, and their events happen in between. */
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

  /** Moves the time without running any task, as in a pause after which a socket is read first. */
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
