/**
 * Runs the checks of the next start (node/next-start.ts) one at a time, and only while clients ask for their
 * result.
 */

import type { StartProblem } from '../../admin/status.ts';
import type { Millis } from '../../base/clock.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { HostClock } from '../host/node-host.ts';

type Problems = readonly StartProblem[];

/** How old a result may be for `check`. It is about the time that a command needs to start. */
const FRESH_MS = 100;
/** How often the checks run while clients poll the status. The status drops a result that is twice as old. */
const REFRESH_MS = 10_000;

export class RestartReadinessChecker {
  readonly #clock: HostClock;
  readonly #find: () => Promise<Problems>;
  /** The open requests, each with the time of its arrival. */
  readonly #waiting = new Map<PromiseWithResolvers<Problems>, Millis>();
  #last: { readonly begunAt: Millis; readonly problems: Problems } = { begunAt: -Infinity, problems: [] };
  #isRunning = false;

  /** `find` must not reject. */
  constructor(clock: HostClock, find: () => Promise<Problems>) {
    this.#clock = clock;
    this.#find = find;
  }

  get #ageMs(): Millis {
    return this.#clock.now() - this.#last.begunAt;
  }

  get problems(): Problems {
    return this.#ageMs < 2 * REFRESH_MS ? this.#last.problems : [];
  }

  refreshIfDue(): void {
    if (this.#ageMs >= REFRESH_MS) void this.#run();
  }

  /** Resolves with the problems as they are now. Rejects with TIMEOUT. */
  async check(timeoutMs: Millis): Promise<Problems> {
    if (this.#ageMs <= FRESH_MS) return this.#last.problems;
    const result = Promise.withResolvers<Problems>();
    this.#waiting.set(result, this.#clock.now());
    const cancel = this.#clock.schedule(timeoutMs, () => {
      this.#waiting.delete(result);
      result.reject(new QuorateError('TIMEOUT', `startup checks timed out after ${timeoutMs} ms`));
    });
    void this.#run();
    return await result.promise.finally(cancel);
  }

  async #run(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    do {
      const begunAt = this.#clock.now();
      this.#last = { begunAt, problems: await this.#find() };
      for (const [result, askedAt] of this.#waiting) {
        if (askedAt - begunAt > FRESH_MS) continue;
        this.#waiting.delete(result);
        result.resolve(this.#last.problems);
      }
    } while (this.#waiting.size > 0);
    this.#isRunning = false;
  }
}
