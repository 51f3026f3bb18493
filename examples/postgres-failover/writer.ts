import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';

import { waitFor } from '../../test/support/harness/wait-for.ts';

export interface Row {
  readonly id: number;
  readonly begunAt: number;
  readonly committedAt: number;
}

const PAUSE_MS = 10;
const INSERT = 'INSERT INTO payments DEFAULT VALUES RETURNING id;\n';
/** Patroni waits for the end of a lease of 20 s before it promotes a standby. */
const COMMIT_TIMEOUT_MS = 120_000;

/** A client that commits one row after the other, and connects again when its connection breaks. */
export class Writer {
  /** The rows whose commit PostgreSQL has confirmed. The newest is last. */
  readonly rows: Row[] = [];
  /** Connects to the database. */
  readonly #psql: () => ChildProcessWithoutNullStreams;
  #stopped = false;

  constructor(psql: () => ChildProcessWithoutNullStreams) {
    this.#psql = psql;
    void this.#write();
  }

  /** Waits for the first row that was sent after this time, which is now unless given. */
  async commit(since = performance.now()): Promise<Row> {
    return await waitFor('a commit', () => this.rows.find((row) => row.begunAt > since), COMMIT_TIMEOUT_MS);
  }

  /** Waits until this many more rows are committed. */
  async more(count: number): Promise<void> {
    const wanted = this.rows.length + count;
    await waitFor('more commits', () => (this.rows.length < wanted ? undefined : true), COMMIT_TIMEOUT_MS);
  }

  /** The longest time between two commits since then, in milliseconds. */
  longestPause(since: number): number {
    const times = this.rows.map((row) => row.committedAt).filter((at) => at > since);
    return Math.max(...times.map((at, index) => at - (times[index - 1] ?? since)));
  }

  stop(): void {
    this.#stopped = true;
  }

  async #write(): Promise<void> {
    while (!this.#stopped) {
      const psql = this.#psql();
      let begunAt = performance.now();
      psql.stdin.write(INSERT);
      for await (const id of createInterface({ input: psql.stdout })) {
        this.rows.push({ id: Number(id), begunAt, committedAt: performance.now() });
        await pause(PAUSE_MS);
        begunAt = performance.now();
        psql.stdin.write(INSERT);
      }
      await pause(PAUSE_MS);
    }
  }
}
