/**
 * Measures how late timers run on this machine. The limits in milliseconds apply to Quorate. On an overloaded
 * machine each step of a failover waits for a CPU, as this timer does, and that is not a bug.
 */
const TICK_MS = 20;

export class TimerLag {
  readonly #timer: NodeJS.Timeout;
  #dueAtMs = performance.now() + TICK_MS;
  #worstMs = 0;

  constructor() {
    this.#timer = setInterval(() => {
      const now = performance.now();
      this.#worstMs = Math.max(this.#worstMs, now - this.#dueAtMs);
      this.#dueAtMs = now + TICK_MS;
    }, TICK_MS);
  }

  /** The longest delay so far: a few milliseconds on an idle machine. */
  get worstMs(): number {
    return this.#worstMs;
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
