import type { Kernel } from '../../kernel/kernel.ts';
import { trueTimeOfDayMs } from '../../model/time-of-day.ts';
import { ClientHost } from '../../workload/recording/simulated-client.ts';

/** A client machine that can die or stall, and whose time of day can be wrong. */
export class WorkerHost extends ClientHost {
  readonly #kernel: Kernel;
  readonly #skewMs: number;
  #isDead = false;
  /** The tasks that have become due during a stall; null if the machine is not stalled. */
  #postponed: (() => void)[] | null = null;

  constructor(host: string, kernel: Kernel, skewMs = 0) {
    super(host, kernel);
    this.#kernel = kernel;
    this.#skewMs = skewMs;
  }

  override wallNow(): number {
    return trueTimeOfDayMs(this.#kernel) + this.#skewMs;
  }

  override get isAlive(): boolean {
    return !this.#isDead;
  }

  override run(task: () => void): void {
    if (this.#isDead) return;
    if (this.#postponed === null) super.run(task);
    else this.#postponed.push(task);
  }

  kill(): void {
    this.#isDead = true;
  }

  stall(forMs: number): void {
    if (this.#postponed !== null) return;
    const tasks: (() => void)[] = [];
    this.#postponed = tasks;
    this.#kernel.schedule(forMs, () => {
      this.#postponed = null;
      for (const task of tasks) this.run(task);
    });
  }
}
