/** @module-tag long */
import { readdir, rm } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { caughtUp } from '../../support/agreement.ts';
import { type LocalNode, startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { lostPuts, PutLoad } from '../../support/put-load.ts';
import { differences, loadRecords, MIME_RECORDS } from '../../support/record-load.ts';
import { quorate } from './cli-process.ts';
import { planRestored } from './restored-cluster.ts';

const TTL_MS = 60_000;
/** The smallest allowed value. */
const OFTEN = ['--snapshot-log-bytes', '65536'];
const SOME_RECORDS = new Map([...MIME_RECORDS].slice(0, 1_000));
const LOAD = { inFlight: 64, milestones: [] };

const saveStopped = (file: string, { dataDir }: LocalNode, ...more: readonly string[]) =>
  quorate(['snapshot', 'save', file, '--data', dataDir, ...more]);

const rejected = (code: number, name: string, hint: string) => ({
  code,
  out: '',
  err: expect.stringMatching(new RegExp(`^error\\[${name}\\]: .*\\nhint: .*${hint}`)),
});

// Guarantees: LIMIT-1
test('if two of three disks are lost, the third one becomes a cluster with every acknowledged write', async () => {
  await using old = await startCluster({ args: OFTEN });
  const db = await old.connect();
  const records = await loadRecords(db, SOME_RECORDS, LOAD);
  const { id: lease } = await db.leases.grant({ ttlMs: TTL_MS });
  await db.put('held', 'yes', { lease });
  await db.fences.set('jobs/', { lock: 'nightly' });

  // From here on, only writes that the last follower has can be acknowledged.
  const [first, last] = await old.followers();
  if (first === undefined || last === undefined) expect.unreachable('three nodes have two followers');
  await first.kill9();
  const load = new PutLoad(db);
  await waitFor('some load, and a log that begins behind a snapshot', async () => {
    const { logBaseIndex } = await last.status();
    return load.acknowledged.size > 200 && logBaseIndex > 0 ? true : undefined;
  });
  const lost = old.nodes.filter((node) => node !== last);
  await Promise.all(old.nodes.filter(({ alive }) => alive).map((node) => node.kill9()));
  await load.stop();
  await Promise.all(lost.map(({ dataDir }) => rm(dataDir, { recursive: true })));

  const file = path.join(old.backend.dir, 'rescued');
  const saved = await saveStopped(file, last, '-o', 'json');
  expect(saved, saved.err).toMatchObject({ code: 0 });
  const { index, revision, voters } = JSON.parse(saved.out);
  expect(revision).toBeGreaterThanOrEqual(Math.max(...load.acknowledged.values()));
  expect(voters).toEqual(['n1', 'n2', 'n3']);
  expect(saved.err).toContain(`saved all data of ${last.id}: up to revision ${revision}, index ${index} `);
  expect(saved.err).toContain(`any writes committed without ${last.id} are missing`);

  const { restore, ...planned } = await planRestored(file, old);
  await using fresh = planned.fresh;
  const restored = await quorate(restore);
  expect(restored, restored.err).toMatchObject({ code: 0 });
  await fresh.startAll();
  const other = await fresh.connect();
  expect(await lostPuts(other, load)).toEqual([]);
  expect(await differences(other, records)).toEqual([]);
  expect((await other.get('held'))?.lease).toBe(lease);
  expect(await other.leases.get(lease)).toMatchObject({ ttlMs: TTL_MS, keyCount: 1 });
  await expect(other.put('jobs/state', 'no token')).rejects.toMatchObject({ code: 'FENCED' });
});

test('a directory that is in use, corrupt or invalid is rejected with a specific error, and so is a file in it, and no files are left behind', async () => {
  await using cluster = await startCluster();
  const { dir } = cluster.backend;
  await loadRecords(await cluster.connect(), SOME_RECORDS, LOAD);
  await caughtUp(cluster);
  const [node] = cluster.nodes;
  if (node === undefined) expect.unreachable('there are nodes');
  const before = await readdir(dir);
  const file = path.join(dir, 'rescued');
  expect(await saveStopped(file, node)).toMatchObject(rejected(1, 'DATA_LOCKED', 'stop the node'));
  await Promise.all(cluster.nodes.map((each) => each.kill9()));

  const inside = path.join(node.dataDir, 'quorate.identity');
  expect(await saveStopped(inside, node)).toMatchObject(
    rejected(2, 'INVALID_ARGUMENT', 'path of a new file'),
  );
  const none = await quorate(['snapshot', 'save', file, '--data', path.join(dir, 'elsewhere')]);
  expect(none).toMatchObject(rejected(1, 'DATA_DIR_UNUSABLE', 'Specify the data directory'));
  const both = await saveStopped(file, node, '--endpoints', cluster.endpoints);
  expect(both).toMatchObject(rejected(2, 'INVALID_ARGUMENT', 'quorate snapshot save --help'));

  const logs = (await readdir(path.join(node.dataDir, 'log'))).filter((name) => name.endsWith('.log'));
  await Promise.all(logs.map((name) => rm(path.join(node.dataDir, 'log', name))));
  expect(await saveStopped(file, node)).toMatchObject({
    code: 7,
    out: '',
    err: expect.stringContaining('--accept-loss'),
  });
  const inPlace = [
    'snapshot',
    'restore',
    '--data',
    node.dataDir,
    '--cluster',
    'c',
    '--peers',
    'n1=127.0.0.1:1',
  ];
  expect(await quorate([...inPlace, '--accept-loss'])).toMatchObject(
    rejected(2, 'INVALID_ARGUMENT', 'repairs itself'),
  );
  expect(await readdir(dir)).toEqual(before);
});
