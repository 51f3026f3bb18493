import { randomBytes } from 'node:crypto';
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { constants } from 'node:os';
import path from 'node:path';

import { connect } from '../../../src/client/index.ts';
import { startNode } from '../../../src/server/index.ts';
import { LocalNode } from '../harness/local-node.ts';
import type { ProcessGroup } from '../harness/process-group.ts';

export interface FileFault {
  /** A glob for lines of the trace (file-faults.c), such as `read:leveldb *.log`. */
  readonly operation: string;
  readonly error: 'EIO' | 'ENOSPC' | 'EMFILE' | 'EPERM' | 'crash';
  /** How many matching operations succeed first. @default 0 */
  readonly skip?: number;
  /** How many fail after those. @default 1 */
  readonly count?: number;
}

type Client = Awaited<ReturnType<typeof connect>>;

/** Small limits, so that a few writes cause snapshots, log compaction and the use of the scratch file. */
const SMALL_LIMITS = ['--snapshot-log-bytes', '65536', '--memory-budget-bytes', '65536'];

/**
 * A standalone node whose file operations can be listed and failed. It remembers the writes that it
 * acknowledged.
 */
export class TracedNode extends LocalNode implements AsyncDisposable {
  readonly #dir: string;
  #acknowledged = new Map<string, string>();

  private constructor(dir: string, group: ProcessGroup, library: string) {
    const dataDir = path.join(dir, 'data');
    const client = '127.0.0.1:0';
    const env = {
      LD_PRELOAD: library,
      QUORATE_TEST_FILES: dataDir,
      QUORATE_TEST_TRACE: path.join(dir, 'trace'),
      QUORATE_TEST_FAULT: path.join(dir, 'fault'),
      UV_USE_IO_URING: '0',
    };
    const args = ['--standalone', '--data', dataDir, '--client', client, ...SMALL_LIMITS];
    super({ id: 'n1', client, peer: '', dataDir, args, env }, group);
    this.#dir = dir;
  }

  /** Creates a stopped node, with no data or with a copy of the data of the stopped node `original`. */
  static async create(group: ProcessGroup, library: string, original?: TracedNode): Promise<TracedNode> {
    const node = new TracedNode(await mkdtemp(path.join(group.dir, 'node-')), group, library);
    if (original === undefined) return node;
    await cp(original.dataDir, node.dataDir, { recursive: true });
    node.#acknowledged = new Map(original.#acknowledged);
    return node;
  }

  /** The client address of the last start. */
  get address(): string {
    const ready = this.log.findLast((line) => line.includes('"event":"ready","id"')) ?? '';
    return /"client":"(.+?)"/u.exec(ready)?.[1] ?? '';
  }

  /** The code of the error with which the node exited, if any. */
  get errorCode(): string | undefined {
    return this.alive
      ? undefined
      : [...this.log.join('\n').matchAll(/"level":"error".*?"code":"(\w+)"/gu)].at(-1)?.[1];
  }

  async inject({ operation, error, skip = 0, count = 1 }: FileFault): Promise<void> {
    const errno = error === 'crash' ? 0 : constants.errno[error];
    await writeFile(path.join(this.#dir, 'fault'), `${errno} ${skip} ${count} ${operation}`);
  }

  /** Returns the file operations so far. Those that were failed begin with `!`. */
  async trace(): Promise<readonly string[]> {
    return (await readFile(path.join(this.#dir, 'trace'), 'utf8')).split('\n').slice(0, -1);
  }

  async wasInjected(): Promise<boolean> {
    return (await this.trace()).some((line) => line.startsWith('!'));
  }

  /** Runs `work` with a client, until it finishes or the node exits. */
  async withClient(work: (db: Client) => Promise<unknown>): Promise<void> {
    const exited = this.exit.then(() => null);
    const db = await Promise.race([connect(this.address, { timeoutMs: 60_000 }), exited]);
    if (db === null) return;
    try {
      await Promise.race([work(db), exited]);
    } finally {
      // Closing waits for a response, which a node that has exited never sends.
      await Promise.race([db.close(), exited]);
    }
  }

  /** Writes `count` new keys one after another, with incompressible values of 1 kB. */
  async putKeys(db: Client, count: number): Promise<void> {
    for (let puts = 0; puts < count; puts += 1) {
      const key = `key/${this.#acknowledged.size}`;
      const value = randomBytes(750).toString('base64');
      await db.put(key, value);
      this.#acknowledged.set(key, value);
    }
  }

  /**
   * Kills the node, starts it again without faults, and returns the acknowledged keys that are missing or
   * wrong.
   */
  async lostKeys(): Promise<readonly string[]> {
    if (this.alive) await this.kill9();
    await using node = await startNode({
      id: 'n1',
      cluster: 'standalone',
      data: this.dataDir,
      port: 0,
      logLevel: 'silent',
    });
    await using db = await connect(node.url, { timeoutMs: 60_000 });
    const found = new Map<string, string>();
    for await (const entry of db.scan({ prefix: 'key/' })) found.set(entry.key, entry.text());
    return [...this.#acknowledged].filter(([key, value]) => found.get(key) !== value).map(([key]) => key);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.alive) await this.kill9();
    await rm(this.#dir, { recursive: true });
  }
}
