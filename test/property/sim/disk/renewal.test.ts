import { expect, test } from 'vitest';

import type { DiskWriteStage, TerminationKind } from '../../../simulator/disk/index.ts';
import { StorageFixture } from './storage-fixture.ts';

/** A directory with a log of three entries, of a cluster with three nodes. */
async function livedIn(seed: number): Promise<StorageFixture> {
  const storage = new StorageFixture(seed);
  await storage.open();
  const { incarnation } = storage.directory.identity;
  const voters = ['n1', 'n2', 'n3'].map((id) => ({ id, incarnation }));
  await storage.settled(
    storage.directory.saveGenesis({ clusterId: 'c'.repeat(32), clusterName: 'orders', voters }),
  );
  await storage.write({ cut: 0, sizes: [10, 20, 30], newTerm: true });
  await storage.waitForWatermark();
  return storage;
}

/** Returns what the next process finds. */
async function outcome(storage: StorageFixture, before: string): Promise<string> {
  await storage.open();
  const { incarnation, genesis, replaces } = storage.directory.identity;
  if (incarnation === before) {
    expect(storage.log.recovered.last.index).toBe(3);
    return 'as before';
  }
  expect(genesis).toBeNull();
  expect(replaces).toMatchObject({ incarnation: before, clusterId: 'c'.repeat(32) });
  expect(storage.log.recovered.last.index).toBe(0);
  return 'renewed';
}

test.each(['exit', 'power cut'] as const)(
  'if %s interrupts giving a directory a new incarnation, a restart finds it either unchanged or fully renewed',
  async (how: TerminationKind) => {
    const outcomes: string[] = [];
    for (let steps = 1; outcomes.at(-1) !== 'whole'; steps += 1) {
      const storage = await livedIn(steps);
      const { incarnation } = storage.directory.identity;
      let left = steps;
      storage.crashesAt = (_step: DiskWriteStage) => {
        left -= 1;
        return left === 0 ? how : null;
      };
      await storage.settled(storage.directory.replaceWithEmpty('an older copy'));
      const isWhole = storage.isAlive;
      storage.crashesAt = () => null;
      if (isWhole) storage.crash('exit');
      const each = await outcome(storage, incarnation);
      if (isWhole) expect(each).toBe('renewed');
      outcomes.push(isWhole ? 'whole' : each);
    }
    expect(new Set(outcomes)).toEqual(new Set(['as before', 'renewed', 'whole']));
  },
);
