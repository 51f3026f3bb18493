/**
 * Particular disk errors on a standalone node. test/faults/file-operations.test.ts fails every kind of file
 * operation.
 * @module-tag cc
 */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

import { compileLibrary } from '../../support/faults/compile-library.ts';
import { type FileFault, TracedNode } from '../../support/faults/file-faults.ts';
import { ProcessGroup } from '../../support/harness/process-group.ts';
import { waitFor } from '../../support/harness/wait-for.ts';

const ALWAYS = 1_000_000;

let group: ProcessGroup;
let library: string;
/** Was killed after 50 puts, which are only in LevelDB's write-ahead log. */
let killed: TracedNode;
let earlyWatermark: Buffer;

const watermarkOf = (node: TracedNode): string => path.join(node.dataDir, 'quorate.watermark');

beforeAll(async () => {
  group = await ProcessGroup.create();
  library = await compileLibrary('file-faults', group.dir);
  killed = await TracedNode.create(group, library);
  await killed.start();
  earlyWatermark = await readFile(watermarkOf(killed));
  await killed.withClient((db) => killed.putKeys(db, 50));
  await killed.kill9();
}, 90_000);

afterAll(() => group.close());

async function expectFailedStart(node: TracedNode, code: RegExp): Promise<void> {
  await expect(node.start()).rejects.toThrow('ended before it was ready');
  expect(node.errorCode, node.tail()).toMatch(code);
}

test.for<FileFault>([
  { operation: 'open:leveldb *.log', error: 'EMFILE' },
  { operation: 'read:leveldb *.log', error: 'EIO', skip: 1 },
])('$error in $operation fails the start and loses nothing, even if the watermark lags', async (fault) => {
  await using node = await TracedNode.create(group, library, killed);
  await writeFile(watermarkOf(node), earlyWatermark);
  await node.inject(fault);
  await expectFailedStart(node, /^IO_FAILED$/u);
  expect(await node.lostKeys()).toEqual([]);
});

test.for([
  { what: 'truncated', corrupt: (wal: Buffer) => wal.subarray(0, 10_000) },
  { what: 'partly overwritten', corrupt: (wal: Buffer) => Buffer.from(wal).fill(1, 10_000, 10_010) },
])('a start with a $what write-ahead log keeps that file', { tags: ['long'] }, async ({ corrupt }) => {
  await using node = await TracedNode.create(group, library, killed);
  const file = path.join(node.dataDir, 'log/000003.log');
  const intact = await readFile(file);
  await writeFile(file, corrupt(intact));
  await expectFailedStart(node, /^(?:CORRUPT|REPAIRING)$/u);
  expect(corrupt(intact).equals(await readFile(file))).toBe(true);
  await writeFile(file, intact);
  expect(await node.lostKeys()).toEqual([]);
});

test('a node restarts on a file system without symlinks', { tags: ['long'] }, async () => {
  await using node = await TracedNode.create(group, library, killed);
  await node.inject({ operation: 'symlink *', error: 'EPERM', count: ALWAYS });
  await node.start();
  expect(await node.wasInjected()).toBe(true);
  expect(await node.lostKeys()).toEqual([]);
});

/** Returns the ids of the complete snapshots, oldest first. */
async function snapshotsOf(node: TracedNode): Promise<readonly string[]> {
  const names = await readdir(path.join(node.dataDir, 'snapshots')).catch(() => []);
  const ids = names.filter((name) => name.endsWith('.manifest')).map((name) => path.parse(name).name);
  return ids.toSorted((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10));
}

async function stoppedNode(): Promise<TracedNode> {
  const node = await TracedNode.create(group, library, killed);
  await node.start();
  await node.withClient(async (db) => {
    while ((await snapshotsOf(node)).length < 2) await node.putKeys(db, 10);
    await node.putKeys(db, 20);
  });
  await node.stop();
  return node;
}

describe('with two snapshots and a compacted log', { tags: ['long'] }, () => {
  // The first pass of the scrubber begins after a minute.
  test('the scrubber replaces an unreadable snapshot and raises the alert', {
    timeout: 180_000,
  }, async () => {
    await using node = await stoppedNode();
    const [older = ''] = await snapshotsOf(node);
    await node.inject({ operation: `read snapshots/${older}`, error: 'EIO', count: ALWAYS });
    await node.start();
    const isOver = async () => !node.alive || !(await snapshotsOf(node)).includes(older) || undefined;
    await waitFor('the snapshot replaced', isOver, 120_000);
    expect(node.alive, node.tail()).toBe(true);
    expect(node.tail()).toMatch(/"code":"CORRUPT".*EIO/u);
    const metrics = await (await fetch(`http://${node.address}/metrics`)).text();
    expect(metrics).toMatch(/^quorate_logged_problems_total\{.*code="CORRUPT".*\} 1$/mu);
    expect(await snapshotsOf(node)).toHaveLength(2);
    expect(await node.lostKeys()).toEqual([]);
  });

  test.for([
    { what: 'newer snapshot', at: 1, suffix: '' },
    { what: 'manifest of the older snapshot', at: 0, suffix: '.manifest' },
  ])('a node starts although the $what is unreadable', async ({ at, suffix }) => {
    await using node = await stoppedNode();
    const id = (await snapshotsOf(node))[at] ?? '';
    await node.inject({ operation: `read snapshots/${id}${suffix}`, error: 'EIO', count: ALWAYS });
    await node.start();
    await waitFor('the snapshot replaced', async () => !(await snapshotsOf(node)).includes(id) || undefined);
    expect(await node.lostKeys()).toEqual([]);
  });

  test.for(['read snapshots/*.manifest', 'read snapshots/*[0-9a-f]'])(
    'EIO in every %s is reported as a disk error, not as data loss',
    async (operation) => {
      await using node = await stoppedNode();
      await node.inject({ operation, error: 'EIO', count: ALWAYS });
      await expectFailedStart(node, /^IO_FAILED$/u);
      expect(await node.lostKeys()).toEqual([]);
    },
  );
});
