import { once } from 'node:events';
import { expect } from 'vitest';

import type { Database } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';

type Call = 'work' | 'lead' | 'watch' | 'cache';

/**
 * A program that calls `work`, `lead`, `watch` and `cache` once, and never again. It needs the permission
 * `use NAME/*`.
 */
export class LongRunningCalls {
  /** The fencing token of each leadership so far. */
  readonly tokens: number[] = [];
  readonly #app: ReturnType<Database['namespace']>;
  /** For each call that has ended, its error or 'returned'. */
  readonly #ends: Partial<Record<Call, unknown>> = {};
  readonly #steps: string[] = [];
  readonly #worked = new Set<string>();
  readonly #watched: (string | undefined)[] = [];
  #cached: () => string | undefined = () => undefined;

  /** The calls run until the client is closed. */
  constructor(db: Database, name: string) {
    const app = db.namespace(`${name}/`);
    this.#app = app;
    this.#start('work', () =>
      app.queue('jobs').work((job) => this.#worked.add(Buffer.from(job.value).toString())),
    );
    this.#start('lead', () =>
      app.election('primary').lead(name, async ({ token }, signal) => {
        this.tokens.push(token);
        await once(signal, 'abort');
      }),
    );
    this.#start('watch', async () => {
      for await (const { events } of app.watch('step')) this.#watched.push(events[0]?.entry?.text());
    });
    this.#start('cache', async () => {
      const cache = await app.cache({ prefix: '' });
      this.#cached = () => cache.get('step')?.text();
      for await (const _ of cache.changes());
    });
  }

  #start(call: Call, run: () => Promise<unknown>): void {
    run().then(
      () => (this.#ends[call] = 'returned'),
      (error: unknown) => (this.#ends[call] = error),
    );
  }

  /** Gives each call something to do, and waits until all have done it. */
  async expectToRunAfter(step: string): Promise<void> {
    const patient = { timeoutMs: 30_000 };
    this.#steps.push(step);
    await this.#app.put('step', step, patient);
    await this.#app.queue('jobs').push(step, patient);
    await waitFor(`all calls after ${step}`, async () => {
      if (Object.keys(this.#ends).length > 0) return true;
      const leader = await this.#app.election('primary').leader();
      expect(leader).toMatchObject({ createRevision: this.tokens.at(-1) });
      expect([[...this.#worked], this.#watched, this.#cached()]).toEqual([this.#steps, this.#steps, step]);
      return true;
    });
    expect(this.#ends, step).toEqual({});
  }

  async expectToEndWith(code: string): Promise<void> {
    const error = { code };
    await waitFor(`all calls to end with ${code}`, () => {
      expect(this.#ends).toMatchObject({ work: error, lead: error, watch: error, cache: error });
      return true;
    });
  }
}
