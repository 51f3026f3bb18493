/** A restore whose new cluster begins with a copy of the backup's chunks. */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';

import { MIN_THREADED_BYTES } from '../../../../src/restore/backups/file-hash.ts';
import { restoreNewCluster } from '../../../../src/restore/backups/new-cluster.ts';
import { offlineStateOptions } from '../../../../src/restore/inspection/offline-state.ts';
import { restoredFromOf } from '../../../../src/server/event-log/restore-origin.ts';
import { restoreState } from '../../../../src/server/maintenance/snapshots/restore.ts';
import { encodeBackup } from '../../../../src/server/recovery/backup-file.ts';
import { SNAPSHOT_CHUNK_BYTES } from '../../../../src/storage/index.ts';
import { LEVEL_0_4 } from '../../../../src/wire/versions.ts';
import { ALL, one, put, remove, Store } from '../../kv/store.ts';
import { openDirectory, temporaryDirectory } from '../../storage/fixtures.ts';
import { MEMBERS } from '../../storage/log-calls.ts';
import { backupOf } from './backup-files.ts';

const members = ['n1', 'n2'].map((id) => ({ id, address: { host: id, port: 7401 } }));

/** Returns a store with three values of 200 kB, after `rounds` writes of each, and with an expiring key. */
function storeAfter(rounds: number): Store {
  const store = new Store();
  for (const key of 'abc'.repeat(rounds)) store.run(put(key, key.repeat(200_000)));
  store.run(put('deleted', 'old value'), remove(one('deleted')));
  const expiring = { ...put('expiring', 'v'), ttlMs: 1_000 };
  store.run(expiring);
  return store;
}

/** Restores the backup, and loads the directory of the last member as its node would. */
async function restoreAndLoad(content: Uint8Array) {
  const dir = await temporaryDirectory();
  const backup = path.join(dir, 'saved');
  await writeFile(backup, content);
  const made = await restoreNewCluster({ backup, output: dir, clusterName: 'orders', members });
  const directory = await openDirectory(path.join(dir, 'n2'), 'n2');
  const { baseIndex } = await directory.openLog(MEMBERS);
  const options = { ...offlineStateOptions(dir), genesis: null };
  const { machine } = await restoreState(directory.snapshots, baseIndex, options, expect.unreachable);
  const rows = await readFile(path.join(dir, 'n2', 'snapshots', made.start.id));
  return { ...made, store: new Store(machine), rows };
}

// Guarantees: DATA-2, RESTORE-1
test.each([
  { what: 'a backup of level 0.4', rounds: 1, level: LEVEL_0_4, isCopied: true },
  { what: 'a backup of level 0.3', rounds: 1, level: undefined, isCopied: false },
  { what: 'a backup that is mostly history', rounds: 3, level: LEVEL_0_4, isCopied: false },
])('$what restores the same state; its chunks are copied: $isCopied', async ({ rounds, level, isCopied }) => {
  const old = storeAfter(rounds);
  const { store, rows, start, due } = await restoreAndLoad(
    await backupOf(old.machine, Date.now() - 5_000, level),
  );
  expect(rows.includes('old value')).toBe(isCopied);
  expect(due).toEqual({ keys: 1, jobs: 0 });
  old.run(remove(one('expiring')));
  expect(store.scan(ALL)).toEqual(old.scan(ALL));
  expect(store.machine.history).toMatchObject({ revision: start.revision, compactRevision: start.revision });
  expect(restoredFromOf(store.machine)).toEqual(['c'.repeat(32)]);
});

test('the first snapshot of a restored cluster can itself be restored', async () => {
  const first = await restoreAndLoad(await backupOf(storeAfter(1).machine, undefined, LEVEL_0_4));
  const manifest = { ...first.start, recordBytes: first.store.machine.recordBytes };
  const pieces = encodeBackup(manifest, async (chunk) =>
    first.rows.subarray(chunk * SNAPSHOT_CHUNK_BYTES, (chunk + 1) * SNAPSHOT_CHUNK_BYTES),
  );
  const second = await restoreAndLoad(await buffer(pieces));
  expect(second.rows.subarray(0, first.rows.length).equals(first.rows)).toBe(true);
  expect(second.store.keys(ALL)).toEqual(['a', 'b', 'c', 'expiring']);
  expect(second.store.machine.revision).toBeGreaterThan(first.start.revision);
  expect(restoredFromOf(second.store.machine)).toEqual([first.genesis.clusterId, 'c'.repeat(32)]);
});

test('a backup that is hashed on another thread is restored only if its last byte is intact', async () => {
  const store = new Store();
  for (let bytes = 0; bytes <= MIN_THREADED_BYTES; bytes += 2 ** 20) {
    store.run(put(`key ${bytes}`, String(bytes).padEnd(2 ** 20)));
  }
  const content = await backupOf(store.machine, undefined, LEVEL_0_4);
  expect((await restoreAndLoad(content)).store.machine.keyCount).toBe(store.machine.keyCount);

  const dir = await temporaryDirectory();
  const backup = path.join(dir, 'saved');
  content.writeUInt8(content.readUInt8(content.length - 1) ^ 1, content.length - 1);
  await writeFile(backup, content);
  await expect(
    restoreNewCluster({ backup, output: dir, clusterName: 'orders', members }),
  ).rejects.toMatchObject({
    code: 'CORRUPT',
    message: expect.stringContaining('the file checksum does not match'),
  });
  expect(await readdir(dir)).toEqual(['saved']);
});
