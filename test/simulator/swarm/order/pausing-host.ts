import type { Cancel } from '../../../../src/base/clock.ts';
import type { Kernel } from '../../kernel/kernel.ts';
import { ClientHost, type ClientMachineOptions } from '../../workload/recording/simulated-client.ts';

/** The monotonic clock keeps running while a process is frozen, but stops while its host sleeps. */
export type PauseKind = 'freeze' | 'sleep';

type Task = () => void;

/** A client machine that holds back its timers and socket events during a pause. */
export class PausingHost extends ClientHost {
  pauseCount = 0;
  readonly #kernel: Kernel;
  /** The total length of all sleeps, including the rest of the current one. */
  #sleptMs = 0;
  #sleepsUntilMs = 0;
  /** The tasks that are held back. Null while tasks run at once. */
  #backlog: { readonly timers: Task[]; readonly events: Task[] } | null = null;

  constructor(host: string, kernel: Kernel, options?: Partial<ClientMachineOptions>) {
    super(host, kernel, options);
    this.#kernel = kernel;
  }

  override now(): number {
    return Math.max(super.now(), this.#sleepsUntilMs) - this.#sleptMs;
  }

  override schedule(delayMs: number, task: Task): Cancel {
    const dueMs = this.now() + delayMs;
    const sleptMs = this.#sleptMs;
    let isCanceled = false;
    const fire = (): void => {
      if (isCanceled) return;
      if (this.#sleptMs === sleptMs) task();
      else cancel = this.schedule(Math.max(0, dueMs - this.now()), task);
    };
    let cancel = this.#kernel.schedule(delayMs, () => {
      if (this.#backlog === null) this.run(fire);
      else this.#backlog.timers.push(fire);
    });
    return () => {
      isCanceled = true;
      cancel();
    };
  }

  override run(task: Task): void {
    if (this.#backlog === null) super.run(task);
    else this.#backlog.events.push(task);
  }

  /** Begins a pause. The caller must call `resume` after `forMs`. */
  pause(kind: PauseKind, forMs: number): void {
    this.pauseCount += 1;
    this.#backlog = { timers: [], events: [] };
    if (kind === 'freeze') return;
    this.#sleptMs += forMs;
    this.#sleepsUntilMs = super.now() + forMs;
  }

  /** Runs the backlog. What comes first depends on the phase in which the event loop was paused. */
  resume(first: 'timers' | 'events'): void {
    const { timers = [], events = [] } = this.#backlog ?? {};
    this.#backlog = null;
    for (const task of first === 'timers' ? [...timers, ...events] : [...events, ...timers]) this.run(task);
  }
}
