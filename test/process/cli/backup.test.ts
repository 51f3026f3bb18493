/** @module-tag long */
import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { lstat, mkdir, readdir, readFile, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, test } from 'vitest';

import { loadBackupState } from '../../../src/restore/backups/new-cluster.ts';
import { openBackup } from '../../../src/restore/backups/read-backup.ts';
import { WITHOUT_VALUES } from '../../../src/restore/inspection/offline-state.ts';
import { SNAPSHOT_CHUNK_BYTES } from '../../../src/storage/index.ts';
import { ADMIN_REQUEST_HEADER } from '../../../src/wire/http/headers.ts';
import { startCluster } from '../../support/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { lostPuts, PutLoad } from '../../support/put-load.ts';
import { differences, loadRecords, MIME_RECORDS } from '../../support/record-load.ts';
import { quorate, RunningCommand } from './cli-process.ts';
import { planRestored } from './restored-cluster.ts';

const FLIPS = 200;
const LOAD = { inFlight: 64, milestones: [] };

test('a backup that is taken under load is restored as a new cluster with every earlier acknowledged write', async () => {
  await using old = await startCluster();
  const db = await old.connect();
  const records = await loadRecords(db, MIME_RECORDS, LOAD);
  const load = new PutLoad(db);
  await waitFor('some load', () => (load.acknowledged.size > 200 ? true : undefined));
  const acknowledged = new Map(load.acknowledged);
  const file = path.join(old.backend.dir, 'saved');
  const saved = await quorate(['snapshot', 'save', file, '--endpoints', old.endpoints]);
  await load.stop();
  const { revision: newest } = await db.put('after', 'the backup');
  expect(saved, saved.err).toMatchObject({ code: 0 });
  expect(load.failures, 'a save is no reason to reject a write').toEqual([]);
  expect((await quorate(['snapshot', 'verify', file])).code).toBe(0);

  const { restore, dataDirs, ...planned } = await planRestored(file, old);
  await using fresh = planned.fresh;
  const restored = await quorate(restore);
  expect(restored, restored.err).toMatchObject({ code: 0, out: `${dataDirs.join('\n')}\n` });
  expect(await quorate(restore), 'nothing is overwritten').toMatchObject({ code: 1 });

  // The old cluster still runs, and neither affects the other.
  await fresh.startAll();
  const other = await fresh.connect();
  expect(await lostPuts(other, { acknowledged })).toEqual([]);
  expect(await differences(other, records)).toEqual([]);
  expect(await other.get('after')).toBeUndefined();
  expect((await other.put('new', 'write')).revision).toBeGreaterThan(newest);
});

test('a snapshot is saved at the target of a link, and replaces only files', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const { dir } = cluster.backend;
  const at = (name: string): string => path.join(dir, name);
  await writeFile(at('older'), '');
  await symlink('older', at('link'));
  const saved = await quorate(['snapshot', 'save', at('link'), '--endpoints', cluster.endpoints]);
  expect(saved, saved.err).toMatchObject({ code: 0 });
  expect((await lstat(at('link'))).isSymbolicLink()).toBe(true);
  await using backup = await openBackup(at('older'));
  await backup.check();

  execFileSync('mkfifo', [at('pipe')]);
  await symlink('pipe', at('link to a pipe'));
  await symlink('nothing', at('link to nothing'));
  const rejected = { code: 2, out: '', err: expect.stringContaining('error[INVALID_ARGUMENT]') };
  // No process listens there. The command must fail before it contacts a node.
  const nobody = ['--endpoints', 'quorate://127.0.0.1:9'];
  for (const name of ['pipe', 'link to a pipe', 'link to nothing', 'n1']) {
    expect(await quorate(['snapshot', 'save', at(name), ...nobody]), name).toMatchObject(rejected);
    expect(await quorate(['snapshot', 'verify', at(name)]), name).toMatchObject(rejected);
  }
  expect((await lstat(at('pipe'))).isFIFO()).toBe(true);
});

test('a backup schedule continues after an outage, keeps other files, and its newest backup can be restored', async () => {
  await using old = await startCluster({ nodes: 1 });
  const dir = path.join(old.backend.dir, 'backups');
  await mkdir(dir);
  await writeFile(path.join(dir, 'monday.snapshot'), 'made by hand');
  const corrupt = 'quorate-2026-01-01T00-00-00-000Z.snapshot';
  await writeFile(path.join(dir, corrupt), 'made by something else');
  const db = await old.connect();
  const flags = ['--every', '1s', '--keep', '2', '--endpoints', old.endpoints, '-o', 'json'];
  await using schedule = new RunningCommand(['snapshot', 'save', dir, ...flags]);
  await schedule.waitForStdout(/(?:clusterId[^]*){3}/u);
  await Promise.all(old.nodes.map((node) => old.kill9(node)));
  await schedule.waitForStderr(/"code":"UNAVAILABLE"/u);
  await old.startAll();
  await db.put('after', 'the outage');
  const before = schedule.out.length;
  // The first snapshot after the write may have begun before it.
  await waitFor('two more', () =>
    schedule.out.slice(before).split('clusterId').length > 2 ? true : undefined,
  );
  schedule.signal('SIGTERM');
  const ended = await schedule.ended;
  expect(ended).toMatchObject({ code: 0, signal: null });
  expect(ended.err.match(/"code":"UNAVAILABLE"/gu), 'it says so once').toHaveLength(1);

  const [byHand, unreadable, ...made] = (await readdir(dir)).toSorted();
  expect([byHand, unreadable]).toEqual(['monday.snapshot', corrupt]);
  expect(made).toHaveLength(2);
  const { restore, ...planned } = await planRestored(path.join(dir, made.at(-1) ?? ''), old);
  await using fresh = planned.fresh;
  expect(await quorate(restore)).toMatchObject({ code: 0 });
  await fresh.startAll();
  expect((await (await fresh.connect()).get('after'))?.text()).toBe('the outage');
});

test('a node knows the age of the last backup, also after a restart', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const [node] = cluster.nodes;
  if (node === undefined) expect.unreachable('there is one');
  expect(await node.status()).toMatchObject({ backupMsAgo: null });
  const file = path.join(cluster.backend.dir, 'saved');
  expect(await quorate(['snapshot', 'save', file, '--endpoints', cluster.endpoints])).toMatchObject({
    code: 0,
  });
  // The node records the time after the client has received everything.
  const { backupMsAgo } = await waitFor('the record', async () => {
    const status = await node.status();
    return status.backupMsAgo === null ? undefined : status;
  });
  await cluster.restart(node);
  expect((await node.status()).backupMsAgo).toBeGreaterThanOrEqual(Number(backupMsAgo));
});

test('doctor warns when a backup job has missed three runs', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const { client } = await cluster.leader();
  const response = await fetch(`http://${client}/v1/snapshot?everyMs=200`, {
    headers: { [ADMIN_REQUEST_HEADER]: '1' },
  });
  expect((await response.arrayBuffer()).byteLength).toBeGreaterThan(0);
  await waitFor('the finding', async () => {
    const { out } = await quorate(['doctor', '-o', 'json', '--endpoints', cluster.endpoints]);
    return out.includes('backup-stopped') ? out : undefined;
  });
  expect(await (await fetch(`http://${client}/metrics`)).text()).toContain(
    'quorate_backup_interval_seconds 0.2',
  );
});

test('each flipped bit of a backup is rejected with the number of the chunk, and no files are left behind', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  await loadRecords(await cluster.connect(), MIME_RECORDS, LOAD);
  const { dir } = cluster.backend;
  const file = path.join(dir, 'saved');
  expect(await quorate(['snapshot', 'save', file, '--endpoints', cluster.endpoints])).toMatchObject({
    code: 0,
  });
  await using backup = await openBackup(file);
  const sound = await readFile(file);
  // The chunks follow the header of 20 bytes, which ends with the length of the manifest, and the manifest.
  const data = 20 + sound.readUInt32BE(16);
  const spoilt = path.join(dir, 'spoilt');
  const spoil = async (bit: number): Promise<string> => {
    const bytes = Buffer.from(sound);
    bytes[bit >> 3] = (bytes[bit >> 3] ?? 0) ^ (1 << (bit & 7));
    await writeFile(spoilt, bytes);
    const place = (bit >> 3) - data;
    const isInChunk = place >= 0 && place < backup.manifest.bytes;
    return isInChunk ? `chunk ${Math.floor(place / SNAPSHOT_CHUNK_BYTES)} failed verification` : 'corrupt';
  };
  // The first flips are in the part before the chunks, which is a small part of the file.
  const drawn = Array.from({ length: FLIPS }, (_, flip) =>
    randomInt((flip < FLIPS / 4 ? data : sound.length) * 8),
  );
  const edges = [data, data + backup.manifest.bytes].flatMap((at) => [8 * at - 1, 8 * at]);
  for (const bit of [...edges, ...drawn]) {
    const named = await spoil(bit);
    const rejection = expect(loadBackupState(spoilt, WITHOUT_VALUES), `bit ${bit}`).rejects;
    await rejection.toMatchObject({ code: 'CORRUPT', message: expect.stringContaining(named) });
  }

  const named = await spoil((data + 1) * 8);
  const args = ['--peers', cluster.backend.peers, '--dir', path.join(dir, 'none')];
  for (const command of [
    ['verify', spoilt],
    ['restore', spoilt, ...args],
  ]) {
    const ended = await quorate(['snapshot', ...command]);
    expect(ended).toMatchObject({ code: 7, out: '', err: expect.stringContaining(named) });
  }
  expect((await readdir(dir)).toSorted()).toEqual(['n1', 'saved', 'spoilt']);
});
