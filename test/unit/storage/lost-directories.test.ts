import { randomBytes } from 'node:crypto';
import { cp, mkdir, readdir, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

import { systemClock } from '../../../src/base/system-clock.ts';
import { readLostState } from '../../../src/restore/inspection/lost-state.ts';
import { type DataDirectory, openDataDirectory } from '../../../src/storage/index.ts';
import type { Genesis, InheritedLog } from '../../../src/wire/messages/peer-protocol.ts';
import { put } from '../kv/store.ts';
import { genesisWith, putOf } from '../restore/inspection/survivor.ts';
import { openDirectory, temporaryDirectory } from './fixtures.ts';
import { append, MEMBERS, writeToLog } from './log-calls.ts';

const OLD = genesisWith('1'.repeat(32));
const RUN = { from: 1, term: 1, id: 71 };

/** Returns a directory whose log has five entries of one leader. Each index equals the revision after it. */
async function oldNode(): Promise<{ dir: string; directory: DataDirectory }> {
  const dir = await temporaryDirectory();
  const directory = await openDirectory(dir);
  await directory.saveGenesis(OLD);
  const puts = [2, 3, 4, 5].map((index) => putOf(index, put(`key ${index}`, 'value')));
  await writeToLog(
    await directory.openLog(MEMBERS),
    append([{ kind: 'noop', index: 1, term: 1, termId: RUN.id }, ...puts]),
  );
  return { dir, directory };
}

function recoveredClusterOf(old: Genesis, lastIndex: number, terms = [RUN]): Genesis {
  const earlier: InheritedLog[] = old.recoveryOrigin === undefined ? [] : [old.recoveryOrigin];
  const originalClusters = [old.clusterId, ...(old.recoveryOrigin?.originalClusters ?? [])];
  const recoveryOrigin = {
    originalClusters,
    earlier,
    lastIndex,
    revision: lastIndex,
    terms,
    survivors: ['n2'],
    formerPeers: [],
  };
  return { ...old, clusterId: String(originalClusters.length).repeat(32), recoveryOrigin };
}

async function join(directory: DataDirectory, genesis: Genesis, index = 100): Promise<void> {
  await directory.completeJoin(genesis, { index, membership: MEMBERS });
  await directory.deleteLostData();
}

async function lostIn(dir: string): Promise<readonly string[]> {
  return (await readdir(dir)).filter((name) => name.startsWith('lost')).toSorted();
}

test.for([
  ['all of its log', recoveredClusterOf(OLD, 5), []],
  ['more than its log', recoveredClusterOf(OLD, 9, [RUN, { from: 6, term: 2, id: 5 }]), []],
  ['a part of its log', recoveredClusterOf(OLD, 3), [4]],
  ['a longer log that differs', recoveredClusterOf(OLD, 9, [RUN, { from: 3, term: 2, id: 5 }]), [3]],
  ['the same term from another leader', recoveredClusterOf(OLD, 9, [{ ...RUN, id: 93 }]), [null]],
  ['a part of its log, two recoveries ago', recoveredClusterOf(recoveredClusterOf(OLD, 3), 50), [4]],
  ['all of its log, two recoveries ago', recoveredClusterOf(recoveredClusterOf(OLD, 5), 50), []],
] as const)(
  'a node keeps only what is lost if the recovered cluster took over %s',
  async ([, recoveredCluster, indexes]) => {
    const { dir, directory } = await oldNode();
    await directory.yieldToRecoveredCluster(recoveredCluster, []);
    await directory.completeJoin(recoveredCluster, { index: 100, membership: MEMBERS });
    expect(await lostIn(dir)).toEqual(['lost']);
    await directory.deleteLostData();
    expect(await lostIn(dir)).toHaveLength(indexes.length);
    expect(directory.retainedDirectories.map(({ fromIndex }) => fromIndex)).toEqual(indexes);
    for (const index of indexes) {
      using state = await readLostState(path.join(dir, 'lost'), recoveredCluster.clusterId);
      expect(state).toMatchObject({ revision: 5, sharedRevision: index === null ? null : index - 1 });
    }
  },
);

test('a node that had given up its data before it met the recovered cluster keeps that data', async () => {
  const { dir, directory } = await oldNode();
  await directory.replaceWithEmpty('corruption');
  await directory.yieldToRecoveredCluster(recoveredClusterOf(OLD, 9), []);
  await join(directory, recoveredClusterOf(OLD, 9));
  expect(await lostIn(dir)).toEqual(['lost']);
});

test('a forked node keeps its data when it joins its cluster again', async () => {
  const { dir, directory } = await oldNode();
  await directory.saveForkPoint({ peer: 'n2', index: 3 });
  await directory.replaceWithEmpty('removed');
  await join(directory, OLD);
  expect(await lostIn(dir)).toEqual(['lost']);
});

test('a kept directory outlasts further losses, destroys no newer data, and is reported until it is removed', async () => {
  const { dir, directory } = await oldNode();
  const recoveredCluster = recoveredClusterOf(OLD, 3);
  await directory.yieldToRecoveredCluster(recoveredCluster, []);
  await join(directory, recoveredCluster);
  await directory.replaceWithEmpty('corruption');
  expect(await lostIn(dir)).toEqual(['lost', 'lost.2']);
  await join(directory, recoveredCluster, 200);
  expect(await lostIn(dir)).toEqual(['lost']);

  await writeToLog(await directory.openLog(MEMBERS), append([putOf(1, put('newer', 'data'))]));
  await directory.close();
  await rm(path.join(dir, 'quorate.identity'));
  const again = await openDataDirectory({
    path: dir,
    nodeId: 'n1',
    hasPeers: true,
    randomBytes,
    schedule: systemClock.schedule,
  });
  onTestFinished(() => again.close());
  await join(again, recoveredCluster, 300);
  expect(again.retainedDirectories).toMatchObject([{ fromIndex: 4 }, { fromIndex: null }]);
  await rm(path.join(dir, 'lost'), { recursive: true });
  await expect
    .poll(() => again.retainedDirectories, { timeout: 20_000 })
    .toMatchObject([{ fromIndex: null }]);
});

test('a start finishes an interrupted move and an interrupted deletion', async () => {
  const { dir, directory } = await oldNode();
  await directory.close();
  await mkdir(path.join(dir, 'lost.partial'));
  await rename(path.join(dir, 'quorate.identity'), path.join(dir, 'lost.partial/quorate.identity'));
  await (await openDirectory(dir)).close();
  expect(await readdir(path.join(dir, 'lost'))).toEqual(expect.arrayContaining(['log', 'quorate.identity']));
  await rename(path.join(dir, 'lost'), path.join(dir, 'quorate.deleted'));
  await openDirectory(dir);
  expect(await readdir(dir)).not.toContain('quorate.deleted');
});

test('a node on a copy that was put back beside lost/ keeps that directory', async () => {
  const { dir, directory } = await oldNode();
  await directory.replaceWithEmpty('corruption');
  await directory.close();
  await rm(path.join(dir, 'log'), { recursive: true });
  await cp(path.join(dir, 'lost'), dir, { recursive: true });
  await (await openDirectory(dir)).deleteLostData();
  expect(await lostIn(dir)).toEqual(['lost']);
});

test('a directory stays after an operator has started a node in it', async () => {
  const { dir, directory } = await oldNode();
  await directory.yieldToRecoveredCluster(recoveredClusterOf(OLD, 3), []);
  await directory.close();
  await (await openDirectory(path.join(dir, 'lost'))).yieldToRecoveredCluster(recoveredClusterOf(OLD, 3), []);
  await join(await openDirectory(dir), recoveredClusterOf(OLD, 3));
  expect(await lostIn(dir)).toEqual(['lost']);
});
