/** Many connections to one node that each watch a few keys; see watcher-pool-process.ts. */

import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

import { waitFor } from '../../support/harness/wait-for.ts';

const PROGRAM = fileURLToPath(new URL('watcher-pool-process.ts', import.meta.url));

export interface WatcherPoolPlan {
  readonly connections: number;
  readonly watchesEach: number;
  /** The first revision that the watches receive. */
  readonly from: number;
}

export interface WatcherPoolReport {
  /** Key, revision and time of arrival, in milliseconds since 1970, measured with the monotonic clock. */
  readonly heard: readonly (readonly [string, number, number])[];
  /** Why watches or connections have ended. */
  readonly ended: readonly string[];
}

export class WatcherPool implements Disposable {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string>;

  private constructor(child: ChildProcessWithoutNullStreams) {
    this.#child = child;
    child.stderr.pipe(process.stderr);
    this.#lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  }

  /** Resolves when the node has accepted all watches. `address` is HOST:PORT for clients. */
  static async start(
    address: string,
    { connections, watchesEach, from }: WatcherPoolPlan,
  ): Promise<WatcherPool> {
    const numbers = [connections, watchesEach, from].map(String);
    const pool = new WatcherPool(spawn(process.execPath, [PROGRAM, address, ...numbers]));
    await pool.#line();
    return pool;
  }

  /** The key of a watch. Both numbers begin at 0. */
  static key(connection: number, watch: number): string {
    return `crowd/${connection}/${watch}`;
  }

  /** Returns the events since the last call. */
  async takeReport(): Promise<WatcherPoolReport> {
    this.#child.stdin.write('\n');
    return JSON.parse(await this.#line());
  }

  /**
   * Collects events until there are `count` of them, or a watch has ended. The pool is another process, and
   * may lag.
   */
  async waitForEvents(count: number): Promise<WatcherPoolReport> {
    let heard: WatcherPoolReport['heard'] = [];
    return await waitFor(`${count} events in the watcher pool`, async () => {
      const report = await this.takeReport();
      heard = heard.concat(report.heard);
      return heard.length >= count || report.ended.length > 0 ? { heard, ended: report.ended } : undefined;
    });
  }

  async #line(): Promise<string> {
    const next = await this.#lines.next();
    if (next.done === true) throw new Error('the watcher pool has exited');
    return next.value;
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL');
  }
}
