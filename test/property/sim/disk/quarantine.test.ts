import { expect, test } from 'vitest';

import type { TerminationKind } from '../../../simulator/disk/index.ts';
import { fetchSnapshot, idAt, makeSnapshot, snapshotAt } from '../../../unit/storage/snapshot-calls.ts';
import { StorageFixture } from './storage-fixture.ts';

const WRONG = { index: 2, term: 1 };
const RIGHT = { index: 3, term: 1 };

/** A directory with three entries and a snapshot of a wrong state. */
async function livedIn(seed: number): Promise<StorageFixture> {
  const storage = new StorageFixture(seed);
  await storage.open();
  await storage.saveGenesis();
  await storage.write({ cut: 0, sizes: [10, 20, 30], newTerm: true });
  storage.committed = RIGHT.index;
  await storage.settled(makeSnapshot(storage.directory.snapshots, WRONG, { chunks: 1 }));
  await storage.waitForWatermark();
  return storage;
}

/** Replaces the state with that of the majority and restarts with it, unless the process dies before. */
async function replaceState(storage: StorageFixture): Promise<void> {
  const { directory } = storage;
  const replacing = async (): Promise<void> => {
    await directory.markSnapshotsUntrusted('its state is not that of n2 and n3');
    const right = snapshotAt(RIGHT, directory.snapshots.chunkBytes, { chunks: 2 });
    await fetchSnapshot(directory.snapshots, right);
    await storage.log.close();
    await directory.keepOnlyTrustedSnapshot(right.manifest);
  };
  await storage.settled(replacing());
}

/** Returns what the next process finds. The log is healthy and must always remain complete. */
async function outcome(storage: StorageFixture): Promise<string> {
  expect(await storage.open()).toEqual(storage.acknowledged);
  const { identity, snapshots } = storage.directory;
  const ids = snapshots.manifests.map(({ id }) => id);
  if (identity.distrusted !== null) return 'knows that it is wrong';
  if (ids.includes(idAt(WRONG.index))) return ids.length === 1 ? 'as before' : 'trusts what is wrong';
  expect(ids).toEqual([idAt(RIGHT.index)]);
  return 'right';
}

test.each(['exit', 'power cut'] as const)(
  'if replacing a wrong state is interrupted at any point by %s, the next process has the correct state or knows that it is missing',
  async (how: TerminationKind) => {
    const outcomes: string[] = [];
    for (let isWhole = false, steps = 1; !isWhole; steps += 1) {
      const storage = await livedIn(steps);
      let left = steps;
      storage.crashesAt = () => {
        left -= 1;
        return left === 0 ? how : null;
      };
      await replaceState(storage);
      isWhole = storage.isAlive;
      storage.crashesAt = () => null;
      if (isWhole) storage.crash('exit');
      outcomes.push(await outcome(storage));
      storage.continueFrom(storage.acknowledged);
      expect(await storage.write({ cut: 0, sizes: [5], newTerm: true })).toBe(true);
    }
    expect(outcomes.at(-1)).toBe('right');
    expect(new Set(outcomes)).toEqual(new Set(['as before', 'knows that it is wrong', 'right']));
  },
);
