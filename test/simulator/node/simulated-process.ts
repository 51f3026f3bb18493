/**
 * One simulated process of a node, from start to exit. All events reach the process through this class. While
 * the process is paused (SIGSTOP, a long garbage collection, a busy machine), its events are queued and later
 * delivered in order. A dead process gets no events. The process has its own clock, which may run fast or
 * slow and jump ahead, but never goes back (CLOCK_MONOTONIC).
 */
import type { Cancel } from '../../../src/base/clock.ts';
import type { HostClock } from '../../../src/server/host/node-host.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { HostProcess } from '../network/host-process.ts';

interface ProcessTimer {
  /** When the timer fires, in milliseconds of the process's own clock. */
  readonly dueMs: number;
  readonly task: () => void;
  cancel: Cancel;
}

interface SimulatedProcessParts {
  readonly host: string;
  readonly kernel: Kernel;
  readonly crashed: (error: unknown) => void;
  /** How long one iteration of the node's event loop takes, in virtual milliseconds. @default 0 */
  readonly turnMs?: number | undefined;
}

export class SimulatedProcess implements HostProcess {
  readonly host: string;
  readonly clock: HostClock;
  /**
   * True while the tasks of this process may settle promises, as during startup and shutdown. The simulation
   * kernel then runs promise callbacks after each task, which slows the simulation down.
   */
  usesPromises = true;
  /** The number of HTTP and etcd requests in this process. Their adapters use promises, too. */
  openCalls = 0;
  readonly #kernel: Kernel;
  readonly #crashed: (error: unknown) => void;
  #alive = true;
  #pausedUntilMs = 0;
  #queuedTasks: (() => void)[] = [];
  /**
   * The value of the process's clock at the virtual time `#anchorMs`. Since then the clock has advanced at
   * `#rate`.
   */
  #clockMs = 1_000;
  #anchorMs: number;
  #rate = 1;
  readonly #timers = new Set<ProcessTimer>();

  /**
   * `crashed` is called with each uncaught error of the process. `turnMs` delays every `endOfTurn` callback,
   * which simulates the duration of one event-loop iteration.
   */
  constructor({ host, kernel, crashed, turnMs = 0 }: SimulatedProcessParts) {
    this.host = host;
    this.#kernel = kernel;
    this.#crashed = crashed;
    this.#anchorMs = kernel.now();
    this.clock = {
      now: () => Math.floor(this.#readClock()),
      schedule: (delayMs, task) => this.#schedule(delayMs, task),
      endOfTurn: (task) => kernel.schedule(turnMs, () => this.run(task)),
    };
  }

  get isAlive(): boolean {
    return this.#alive;
  }

  get isPaused(): boolean {
    return this.#alive && this.#pausedUntilMs > this.#kernel.now();
  }

  run(task: () => void): void {
    if (!this.#alive) return;
    if (this.isPaused || this.#queuedTasks.length > 0) {
      this.#queuedTasks.push(task);
      return;
    }
    if (this.usesPromises || this.openCalls > 0) this.#kernel.expectMicrotasks();
    try {
      task();
    } catch (error) {
      this.#crashed(error);
    }
  }

  pause(forMs: number): void {
    const untilMs = this.#kernel.now() + forMs;
    if (!this.#alive || untilMs <= this.#pausedUntilMs) return;
    this.#pausedUntilMs = untilMs;
    this.#kernel.schedule(forMs, () => {
      if (!this.isPaused) this.#runQueuedTasks();
    });
  }

  /** Ends a pause early and runs the events that were queued during the pause. */
  resume(): void {
    this.#pausedUntilMs = 0;
    this.#runQueuedTasks();
  }

  kill(): void {
    this.#alive = false;
    this.#queuedTasks = [];
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
  }

  /** Sets the speed of the process's clock relative to virtual time: 1 is accurate, 2 is twice as fast. */
  setClockRate(rate: number): void {
    this.#clockMs = this.#readClock();
    this.#anchorMs = this.#kernel.now();
    this.#rate = rate;
    this.#rescheduleTimers();
  }

  jumpClock(aheadMs: number): void {
    this.#clockMs += aheadMs;
    this.#rescheduleTimers();
  }

  #readClock(): number {
    return this.#clockMs + (this.#kernel.now() - this.#anchorMs) * this.#rate;
  }

  #schedule(delayMs: number, task: () => void): Cancel {
    const timer: ProcessTimer = { dueMs: this.#readClock() + delayMs, task, cancel: () => {} };
    this.#timers.add(timer);
    this.#armTimer(timer);
    return () => {
      this.#timers.delete(timer);
      timer.cancel();
    };
  }

  /**
   * Schedules the timer as a simulation event. If the timer fires while the process is paused, its task is
   * queued, and the timer can still be cancelled until the task runs.
   */
  #armTimer(timer: ProcessTimer): void {
    const realMs = Math.max(0, timer.dueMs - this.#readClock()) / this.#rate;
    timer.cancel = this.#kernel.schedule(realMs, () =>
      this.run(() => {
        if (this.#timers.delete(timer)) timer.task();
      }),
    );
  }

  /** Reschedules all timers after the process's clock has jumped or changed its rate. */
  #rescheduleTimers(): void {
    for (const timer of this.#timers) {
      timer.cancel();
      this.#armTimer(timer);
    }
  }

  #runQueuedTasks(): void {
    const tasks = this.#queuedTasks;
    this.#queuedTasks = [];
    for (const task of tasks) this.run(task);
  }
}
