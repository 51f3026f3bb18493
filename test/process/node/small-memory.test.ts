/**
 * @module-tag long
 * @module-tag cgroups
 */
import { randomBytes } from 'node:crypto';
import { mkdir, rmdir } from 'node:fs/promises';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

import { connect, QuorateError } from '../../../src/client/index.ts';
import { minMemoryFor } from '../../../src/server/config/memory-allocation.ts';
import { UNLIMITED_HEAP_FLAG } from '../../../src/wire/node-defaults.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { MemoryLimit } from '../../support/harness/memory-limit.ts';

const MIB = 1_024 * 1_024;
const WRITERS = 16;
const PUTS_PER_TXN = 100;
/** More than fit into 256 MiB. */
const MAX_CHANGES = 1_000_000;

interface Load {
  readonly maxValueBytes: number;
  readonly valueBytes: number;
  readonly writes: number;
  readonly keys: number;
}

/** Far more values than a node may keep in memory. */
const LOADS: readonly Load[] = [
  { maxValueBytes: 64 * 1_024, valueBytes: 13_000, writes: 6_000, keys: 1_000 },
  { maxValueBytes: 1.5 * MIB, valueBytes: 1.5 * MIB - 1_024, writes: 170, keys: 40 },
];
/** src/cli/terminal/exit-codes.ts */
const EXIT_USAGE = 2;

/** One node with limited memory, which includes the system's cache of its files, and the image's heap flag. */
class SmallNode implements AsyncDisposable {
  readonly #limit: MemoryLimit;
  readonly cluster: Cluster;

  private constructor(limit: MemoryLimit, cluster: Cluster) {
    this.#limit = limit;
    this.cluster = cluster;
  }

  static async of(bytes: number, maxValueBytes: number): Promise<SmallNode> {
    const limit = await MemoryLimit.of(bytes / MIB);
    const args = ['--max-value-bytes', String(maxValueBytes)];
    const env = { NODE_OPTIONS: UNLIMITED_HEAP_FLAG };
    return new SmallNode(limit, await Cluster.plan({ nodes: 1, cgroup: limit.dir, args, env }));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster.dispose();
    await this.#limit.remove();
  }
}

test.for(LOADS)(
  'with the least allowed memory, a node survives 16 writers of $valueBytes bytes each, and a restart after them',
  async ({ maxValueBytes, valueBytes, writes, keys }) => {
    await using running = await SmallNode.of(minMemoryFor(maxValueBytes), maxValueBytes);
    const { cluster } = running;
    await cluster.startAll();
    const [node] = cluster.nodes;
    const db = await connect(cluster.endpoints);
    const value = randomBytes(valueBytes);
    let next = 0;
    const write = async (): Promise<void> => {
      while (next < writes) {
        next += 1;
        await db.put(`${next % keys}`, value, { timeoutMs: 60_000 });
      }
    };
    await Promise.all(Array.from({ length: WRITERS }, write));
    expect(node?.alive).toBe(true);
    await node?.kill9();
    await cluster.startAll();
    expect(await db.count({ prefix: '' })).toBe(keys);
    await db.close();
  },
);

test.for([
  { what: 'short keys', keyBytes: 16, keys: Infinity },
  { what: 'long keys', keyBytes: 1_000, keys: Infinity },
  // Snapshots fall behind such writes, and keep the compacted history in memory.
  { what: 'overwrites', keyBytes: 16, keys: 1_000 },
])('a node with 256 MiB is not killed by a flood of $what, and restarts', async ({ keyBytes, keys }) => {
  await using running = await SmallNode.of(256 * MIB, 64 * 1_024);
  const { cluster } = running;
  await cluster.startAll();
  const db = await cluster.connect();
  let changes = 0;
  let isRejected = false;
  const nextPut = () => {
    changes += 1;
    return { put: String(changes % keys).padEnd(keyBytes, 'k'), value: 'v'.repeat(200) };
  };
  const isOver = (): boolean => isRejected || changes >= MAX_CHANGES || cluster.alive.length === 0;
  const flood = async (): Promise<void> => {
    while (!isOver()) {
      try {
        // The SDK repeats a rejected write until its deadline, so the deadline is short.
        await db.txn({ do: Array.from({ length: PUTS_PER_TXN }, nextPut) }, { timeoutMs: 2_000 });
      } catch (error) {
        if (!QuorateError.is(error)) throw error;
        isRejected ||= error.code === 'NO_SPACE';
      }
    }
  };

  await Promise.all(Array.from({ length: WRITERS }, flood));

  expect(cluster.alive).toHaveLength(1);
  const { keyCount, heap } = await cluster.node('n1').status();
  expect(heap).toMatchObject({ limitBytes: 96 * MIB, limitedBy: 'memory' });
  await cluster.node('n1').kill9();
  await cluster.startAll();
  expect(await db.count({ prefix: '' })).toBeGreaterThanOrEqual(keyCount);
});

test('the limit of a parent control group, such as a systemd slice, sets the heap limit', async () => {
  const slice = await MemoryLimit.of(1_024);
  const service = path.join(slice.dir, 'service');
  await mkdir(service);
  onTestFinished(async () => {
    await rmdir(service);
    await slice.remove();
  });
  await using cluster = await Cluster.start({ nodes: 1, cgroup: service });
  const { heap } = await cluster.node('n1').status();
  expect(heap).toMatchObject({ limitBytes: 512 * MIB, limitedBy: 'memory' });
});

test.for(LOADS)('with less memory, `start` rejects and says how much it needs', async ({ maxValueBytes }) => {
  const neededBytes = minMemoryFor(maxValueBytes);
  await using running = await SmallNode.of(neededBytes - 8 * MIB, maxValueBytes);
  const [node] = running.cluster.nodes;
  node?.launch();
  expect(await node?.exit).toEqual({ code: EXIT_USAGE, signal: null });
  expect(node?.tail()).toContain(`a node requires ${neededBytes / MIB} MiB`);
});
