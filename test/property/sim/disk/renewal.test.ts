import { expect, test } from 'vitest';
import type { DiskWriteStage, TerminationKind } from '../../../../src/sim/disk/index.ts';
import { StorageLife } from './storage-life.ts';

/** A directory with a log of three entries, of a cluster with three nodes. */
async function livedIn(seed: number): Promise<StorageLife> {
  const life = new StorageLife(seed);
  await life.open();
  const { incarnation } = life.directory.identity;
  const voters = ['n1', 'n2', 'n3'].map((id) => ({ id, incarnation }));
  await life.settled(
    life.directory.saveGenesis({ clusterId: 'c'.repeat(32), clusterName: 'orders', voters }),
  );
  await life.write({ cut: 0, sizes: [10, 20, 30], newTerm: true });
  await life.rest();
  return life;
}

/** Returns what the next process finds. */
async function outcome(life: StorageLife, before: string): Promise<string> {
  await life.open();
  const { incarnation, genesis, replaces } = life.directory.identity;
  if (incarnation === before) {
    expect(life.log.recovered.last.index).toBe(3);
    return 'as before';
  }
  expect(genesis).toBeNull();
  expect(replaces).toMatchObject({ incarnation: before, clusterId: 'c'.repeat(32) });
  expect(life.log.recovered.last.index).toBe(0);
  return 'renewed';
}

test.each(['exit', 'power cut'] as const)(
  'if %s interrupts giving a directory a new incarnation, a restart finds it either unchanged or fully renewed',
  async (how: TerminationKind) => {
    const outcomes: string[] = [];
    for (let steps = 1; outcomes.at(-1) !== 'whole'; steps += 1) {
      const life = await livedIn(steps);
      const { incarnation } = life.directory.identity;
      let left = steps;
      life.crashesAt = (_step: DiskWriteStage) => {
        left -= 1;
        return left === 0 ? how : null;
      };
      await life.settled(life.directory.replaceWithEmpty('an older copy'));
      const isWhole = life.isAlive;
      life.crashesAt = () => null;
      if (isWhole) life.crash('exit');
      const each = await outcome(life, incarnation);
      if (isWhole) expect(each).toBe('renewed');
      outcomes.push(isWhole ? 'whole' : each);
    }
    expect(new Set(outcomes)).toEqual(new Set(['as before', 'renewed', 'whole']));
  },
);
