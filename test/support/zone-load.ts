/** The clients of the acceptance tests for zones: 16 writers, the holder of a lock, and a watch. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';

import { QuorateError } from '../../src/client/index.ts';
import type { Database } from './cluster.ts';
import { waitFor } from './harness/wait-for.ts';
import { lostPuts } from './put-load.ts';

const WRITERS = 16;
/**
 * The pause of each writer between two writes. Without it, the writers would take all processors from the
 * nodes.
 */
const PAUSE_MS = 100;

export interface TimedWrite {
  readonly key: string;
  /** By `performance.now()`. */
  readonly sentAtMs: number;
  readonly acknowledgedAtMs: number;
}

/**
 * Puts new keys below `load/` until it is stopped. `lostPuts` of put-load.ts finds the acknowledged ones that
 * are gone.
 */
export class ZoneLoad implements AsyncDisposable {
  /** The revision of each acknowledged key. */
  readonly acknowledged = new Map<string, number>();
  /** The acknowledged writes, in the order of their responses. */
  readonly writes: TimedWrite[] = [];
  /** The errors of all other writes. */
  readonly failures: QuorateError[] = [];
  /** The keys that the watch has reported, in order. */
  readonly watched: string[] = [];
  /** The error with which the watch has ended; null while it runs. */
  watchError: unknown = null;
  readonly lock: Awaited<ReturnType<Database['lock']>>;
  readonly #watch: ReturnType<Database['watch']>;
  readonly #watching: Promise<void>;
  readonly #writers: readonly Promise<void>[];
  #count = 0;
  #isStopped = false;

  private constructor(db: Database, lock: ZoneLoad['lock'], watch: ReturnType<Database['watch']>) {
    this.lock = lock;
    this.#watch = watch;
    this.#watching = this.#readWatch();
    this.#writers = Array.from({ length: WRITERS }, (_, at) => this.#write(db, (at * PAUSE_MS) / WRITERS));
  }

  /** Resolves when writes are being acknowledged. */
  static async start(db: Database): Promise<ZoneLoad> {
    const lock = await db.lock('zones', { ttlMs: 10_000 });
    const watch = db.watch({ prefix: 'load/' });
    await watch.started();
    const load = new ZoneLoad(db, lock, watch);
    await load.firstWriteSentAfter(performance.now());
    return load;
  }

  /** Waits for the first acknowledgement of a write that was sent after this time. */
  async firstWriteSentAfter(atMs: number): Promise<TimedWrite> {
    return await waitFor('an acknowledged write', () => this.writes.find(({ sentAtMs }) => sentAtMs > atMs));
  }

  /** The node at which the watch runs. */
  get watchNode(): string | null {
    return this.#watch.status().node;
  }

  get longestWriteMs(): number {
    return this.writes.reduce((most, write) => Math.max(most, write.acknowledgedAtMs - write.sentAtMs), 0);
  }

  /** Stops the writers. The lock and the watch continue. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
  }

  /**
   * Call it after `stop`. Waits until the watch has reported every acknowledged key, and rejects if one came
   * twice.
   */
  async expectAllWatched(): Promise<void> {
    await waitFor('all writes in the watch', () => {
      if (this.watchError !== null) throw new Error('the watch has ended', { cause: this.watchError });
      const seen = new Set(this.watched);
      return [...this.acknowledged.keys()].every((key) => seen.has(key)) || undefined;
    });
    if (new Set(this.watched).size < this.watched.length) {
      throw new Error('the watch has reported a write twice');
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    this.#watch.close();
    await this.#watching;
  }

  async #readWatch(): Promise<void> {
    try {
      for await (const { events } of this.#watch) for (const { key } of events) this.watched.push(key);
    } catch (error) {
      this.watchError = error;
    }
  }

  async #write(db: Database, firstPauseMs: number): Promise<void> {
    for (await sleep(firstPauseMs); !this.#isStopped; await sleep(PAUSE_MS)) {
      this.#count += 1;
      const key = `load/${this.#count}`;
      const sentAtMs = performance.now();
      try {
        this.acknowledged.set(key, (await db.put(key, 'x')).revision);
        this.writes.push({ key, sentAtMs, acknowledgedAtMs: performance.now() });
      } catch (error) {
        if (!QuorateError.is(error)) throw error;
        this.failures.push(error);
      }
    }
  }
}

/**
 * Stops the writers, and checks that the store and the watch have every acknowledged write, and that the lock
 * is held.
 */
export async function expectNothingLost(db: Database, load: ZoneLoad): Promise<void> {
  await load.stop();
  expect(await lostPuts(db, load)).toEqual([]);
  await load.expectAllWatched();
  expect(load.lock.lost.aborted).toBe(false);
}
