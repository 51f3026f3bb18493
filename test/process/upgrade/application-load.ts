import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';

import type { Database } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';

const PAUSE_MS = 100;
const SHORT_MS = 500;
const HOUR_MS = 3_600_000;
/** Times are whole milliseconds, and each of the clocks involved rounds them. */
const ROUNDING_MS = 5;

/**
 * An application that writes keys with and without TTLs, pushes jobs, works on them, and has a schedule. All
 * applications of a cluster share one queue, so each also runs the jobs of the others.
 */
export class ApplicationLoad {
  /** The times at which this application's schedule was due, in the order of their runs. */
  readonly occurrences: number[] = [];
  readonly #db: Database;
  readonly #name: string;
  /** The revision of each acknowledged write of a key that stays. */
  readonly #acknowledged = new Map<string, number>();
  readonly #failures: unknown[] = [];
  readonly #producing = new AbortController();
  readonly #working = new AbortController();
  readonly #producer: Promise<unknown>;
  readonly #workers: Promise<unknown>;
  #rounds = 0;
  #jobsRun = 0;

  constructor(db: Database, name: string) {
    this.#db = db;
    this.#name = name;
    const onError = (error: unknown) => this.#failures.push(error);
    this.#producer = this.#produce().catch(onError);
    const options = { concurrency: 4, signal: this.#working.signal, onError };
    const work = () =>
      db.queue('shared').work(async (job) => {
        const { counter, notBefore } = JSON.parse(Buffer.from(job.value).toString());
        expect(Date.now() + ROUNDING_MS, 'a job must not start early').toBeGreaterThanOrEqual(notBefore);
        this.#jobsRun += 1;
        await db.transact((tx) => {
          tx.increment(counter);
          tx.complete(job);
        });
      }, options);
    const scheduled = db
      .queue(name)
      .work(({ schedule }) => this.occurrences.push(Number(schedule?.dueAt)), options);
    this.#workers = Promise.all([work(), work(), scheduled]).catch(onError);
  }

  /** Waits until the schedule has run this many more times, which takes about as many seconds. */
  async runFor(occurrences: number): Promise<void> {
    const target = this.occurrences.length + occurrences;
    await waitFor(
      `${occurrences} runs of the schedule of ${this.#name}`,
      () => this.occurrences.length >= target || this.#failures.length > 0 || undefined,
      60_000,
    );
    expect(this.#failures).toEqual([]);
  }

  /** Stops the applications, and checks that no call has failed and that each took effect exactly once. */
  static async finish(loads: readonly ApplicationLoad[]): Promise<void> {
    for (const load of loads) load.#producing.abort();
    await Promise.all(loads.map((load) => load.#producer));
    for (const load of loads) await load.#drain();
    for (const load of loads) load.#working.abort();
    for (const load of loads) await load.#check();
  }

  async #produce(): Promise<void> {
    const db = this.#db;
    const name = this.#name;
    await db.queue(name).schedule('tick', { cron: '* * * * * *' }, '');
    while (!this.#producing.signal.aborted) {
      const now = Date.now();
      const job = (delayMs: number) => JSON.stringify({ counter: `${name}/done`, notBefore: now + delayMs });
      await Promise.all([
        db.put(`${name}/short/${this.#rounds}`, 'x', { ttlMs: SHORT_MS }),
        this.#keep(`${name}/kept/plain/${this.#rounds}`),
        this.#keep(`${name}/kept/long/${this.#rounds}`, { ttlMs: HOUR_MS }),
        db.queue('shared').push(job(0)),
        db.queue('shared').push(job(SHORT_MS), { delayMs: SHORT_MS }),
        db.queue('shared').push(job(SHORT_MS), { runAt: new Date(now + SHORT_MS) }),
      ]);
      this.#rounds += 1;
      await sleep(PAUSE_MS);
    }
  }

  async #keep(key: string, options: { readonly ttlMs?: number } = {}): Promise<void> {
    const { revision } = await this.#db.put(key, 'x', options);
    this.#acknowledged.set(key, revision);
  }

  async #drain(): Promise<void> {
    const db = this.#db;
    await db.queue(this.#name).unschedule('tick');
    await waitFor('all jobs to finish, and the short TTLs to expire', async () => {
      expect(await db.queue('shared').counts()).toMatchObject({ waiting: 0, delayed: 0, running: 0 });
      expect(await db.count({ prefix: `${this.#name}/short/` })).toBe(0);
      return true;
    });
  }

  async #check(): Promise<void> {
    const db = this.#db;
    const name = this.#name;
    await this.#workers;
    expect(this.#failures, name).toEqual([]);
    const stored = await Array.fromAsync(db.scan({ prefix: `${name}/kept/` }));
    expect(new Map(stored.map(({ key, modRevision }) => [key, modRevision]))).toEqual(this.#acknowledged);
    expect((await db.get(`${name}/done`))?.text()).toBe(String(3 * this.#rounds));
    expect(this.#jobsRun, `the jobs that ${name} has run`).toBeGreaterThan(0);
    expect(this.occurrences, 'each occurrence runs once').toEqual([...new Set(this.occurrences)]);
  }
}
