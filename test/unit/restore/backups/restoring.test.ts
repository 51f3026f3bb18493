import { mkdir, readdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';

import { createStateMachine } from '../../../../src/kv/index.ts';
import { restoreNewCluster } from '../../../../src/restore/backups/new-cluster.ts';
import { offlineStateOptions } from '../../../../src/restore/inspection/offline-state.ts';
import { restoreState } from '../../../../src/server/maintenance/snapshots/restore.ts';
import { put, Store } from '../../kv/store.ts';
import { openDirectory, temporaryDirectory } from '../../storage/fixtures.ts';
import { MEMBERS } from '../../storage/log-calls.ts';
import { backupOf } from './backup-files.ts';

const members = ['n1', 'n2', 'n3'];
let dir = '';
let backup = '';
let sound: Buffer = Buffer.alloc(0);

/** Creates a backup of three chunks. */
beforeEach(async () => {
  const store = new Store(createStateMachine());
  for (const key of ['a', 'b', 'c']) store.run(put(key, key.repeat(200_000)));
  dir = await temporaryDirectory();
  backup = path.join(dir, 'saved');
  sound = await backupOf(store.machine);
  await writeFile(backup, sound);
});

function restore(output: string, bumpRevision?: number): ReturnType<typeof restoreNewCluster> {
  const peers = members.map((id) => ({ id, address: { host: id, port: 7401 } }));
  return restoreNewCluster({ backup, output, clusterName: 'orders', members: peers, bumpRevision });
}

test('a restore creates a data directory for each member of one new cluster, all with the state of the backup', async () => {
  const { directories, genesis, start } = await restore(path.join(dir, 'new', 'cluster'));
  expect(directories).toEqual(members.map((id) => path.join(dir, 'new', 'cluster', id)));
  expect(start.membership.roster?.map(({ address }) => address)).toEqual(['n1:7401', 'n2:7401', 'n3:7401']);
  const incarnations = new Set<string>();
  for (const [place, id] of members.entries()) {
    const directory = await openDirectory(directories[place] ?? '', id);
    expect(directory.identity).toEqual({
      nodeId: id,
      incarnation: genesis.voters[place]?.incarnation,
      genesis,
      memberSince: 0,
      replaces: null,
      distrusted: null,
      forked: null,
      retired: null,
      lastClients: [],
      membership: { index: start.last.index, membership: start.membership },
    });
    incarnations.add(directory.identity.incarnation);
    const log = await directory.openLog(MEMBERS);
    expect(log.recovered).toMatchObject({
      base: start.last,
      last: start.last,
      hardState: { term: 3, votedFor: null },
    });
    const { machine } = await restoreState(
      directory.snapshots,
      log.baseIndex,
      { ...offlineStateOptions(dir), genesis: null },
      expect.unreachable,
    );
    expect(machine.digest()).toBe(start.digest);
    expect(machine.keyCount).toBe(3);
    expect(directory.warnings).toEqual([]);
  }
  expect(incarnations.size).toBe(3);
  expect(genesis.clusterId).not.toBe('c'.repeat(32));
  expect(await readdir(path.join(dir, 'new', 'cluster'))).toEqual(members);
});

test('a restore reports its progress, and writes a state that needs several writes', async () => {
  const store = new Store();
  for (const key of 'abcdefghi') store.run(put(key, key.repeat(2 ** 20)));
  await writeFile(backup, await backupOf(store.machine));
  const lines: string[] = [];
  const { directories, start } = await restoreNewCluster({
    backup,
    output: path.join(dir, 'new'),
    clusterName: 'orders',
    members: [{ id: 'n1', address: { host: 'n1', port: 7401 } }],
    progress: (line) => lines.push(line),
  });
  expect(lines.slice(-4)).toEqual([
    'loading the snapshot, 100 %',
    ...[4, 8, 9].map((mib) => `writing the new snapshot, ${mib} MiB`),
  ]);
  const directory = await openDirectory(directories[0] ?? '', 'n1');
  const { baseIndex } = await directory.openLog(MEMBERS);
  const options = { ...offlineStateOptions(dir), genesis: null };
  const { machine } = await restoreState(directory.snapshots, baseIndex, options, expect.unreachable);
  expect(machine.digest()).toBe(start.digest);
  machine.close();
});

function setClock(time: string): void {
  vi.setSystemTime(time);
  onTestFinished(() => void vi.useRealTimers());
}

test.each([
  ['2026-01-02T00:00:00Z', undefined, 86_400_000_000],
  ['2026-01-02T00:00:00Z', 1_000, 86_400_000_000],
  ['2026-01-02T00:00:00Z', 1e15, 1e15 + 4],
  ['1970-01-01T00:00:00Z', 1_000, 1_004],
  ['2400-01-01T00:00:00Z', 1_000, 1_004],
])(
  'at %s, with --bump-revision %s, a restored cluster begins at revision %d',
  async (time, bump, revision) => {
    setClock(time);
    expect((await restore(path.join(dir, 'new'), bump)).start).toMatchObject({
      revision,
      compactRevision: revision,
    });
  },
);

test.each([
  ['1970-01-01T00:00:00Z', undefined, "not above the snapshot's revision 4"],
  ['2026-01-01T00:00:00Z', undefined, "not above the snapshot's revision 4"],
  ['2400-01-01T00:00:00Z', undefined, 'which is too high'],
  ['2026-01-02T00:00:00Z', 9e15, '--bump-revision must be at most'],
])('at %s, with --bump-revision %s, a restore is rejected and leaves no files', async (time, bump, said) => {
  setClock(time);
  await expect(restore(path.join(dir, 'new'), bump)).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    message: expect.stringContaining(said),
  });
  expect(await readdir(dir)).toEqual(['saved']);
});

test('a restore into a directory that is not empty is rejected and adds nothing', async () => {
  const output = path.join(dir, 'new');
  await mkdir(path.join(output, 'n2', 'letters'), { recursive: true });
  await expect(restore(output)).rejects.toMatchObject({
    code: 'DATA_DIR_UNUSABLE',
    message: expect.stringContaining('n2 already exists'),
  });
  expect(await readdir(output)).toEqual(['n2']);
});

test('a restore can use existing empty directories, such as new volumes', async () => {
  const output = path.join(dir, 'new');
  await mkdir(path.join(output, 'n2'), { recursive: true });
  await restore(output);
  expect(await readdir(path.join(output, 'n2'))).not.toEqual([]);
});

test.each([
  ['a flipped bit in chunk 1', (): Buffer => flipped(-300_000), 'chunk 1 failed verification'],
  ['a cut end', (): Buffer => sound.subarray(0, -100_000), 'chunk 2 is truncated'],
  ['a missing checksum', (): Buffer => sound.subarray(0, -1), 'the file checksum does not match'],
  ['something behind it', (): Buffer => Buffer.concat([sound, Buffer.of(0)]), 'unexpected trailing data'],
  ['another file', (): Buffer => Buffer.from('{}'), 'is not a snapshot'],
  ['an empty file', (): Buffer => Buffer.alloc(0), 'is not a snapshot'],
])('%s is rejected with a specific error, and leaves no files behind', async (_name, spoilt, said) => {
  await writeFile(backup, spoilt());
  const restoring = restore(path.join(dir, 'new'));
  await expect(restoring).rejects.toMatchObject({ code: 'CORRUPT', message: expect.stringContaining(said) });
  expect(await readdir(dir)).toEqual(['saved']);
});

/** Flips a bit of the backup; `at` is counted from the end. */
function flipped(at: number): Buffer {
  const spoilt = Buffer.from(sound);
  spoilt[spoilt.length + at] = (spoilt.at(at) ?? 0) ^ 1;
  return spoilt;
}

test.each([
  ['a clock that is ahead', Date.now() + 86_400_000, 0],
  ['a clock that was never set', 5_000, undefined],
])('a backup from a node with %s takes no time from any key', async (_what, stateAtMs, ageMs) => {
  const store = new Store();
  store.runAt(1_000, put('a', '1'));
  await writeFile(backup, await backupOf(store.machine, stateAtMs));
  expect(await restore(path.join(dir, 'new'))).toMatchObject({ ageMs, start: { clusterTimeMs: 1_000 } });
});
