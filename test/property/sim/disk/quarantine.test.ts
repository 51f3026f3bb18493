import { expect, test } from 'vitest';
import type { TerminationKind } from '../../../../src/sim/disk/index.ts';
import { fetchSnapshot, idAt, makeSnapshot, snapshotAt } from '../../../unit/storage/snapshot-calls.ts';
import { StorageLife } from './storage-life.ts';

const WRONG = { index: 2, term: 1 };
const RIGHT = { index: 3, term: 1 };

/** A directory with three entries and a snapshot of a wrong state. */
async function livedIn(seed: number): Promise<StorageLife> {
  const life = new StorageLife(seed);
  await life.open();
  await life.saveGenesis();
  await life.write({ cut: 0, sizes: [10, 20, 30], newTerm: true });
  life.committed = RIGHT.index;
  await life.settled(makeSnapshot(life.directory.snapshots, WRONG, { chunks: 1 }));
  await life.rest();
  return life;
}

/** Replaces the state with that of the majority and restarts with it, unless the process dies before. */
async function replaceState(life: StorageLife): Promise<void> {
  const { directory } = life;
  const replacing = async (): Promise<void> => {
    await directory.markSnapshotsUntrusted('its state is not that of n2 and n3');
    const right = snapshotAt(RIGHT, directory.snapshots.chunkBytes, { chunks: 2 });
    await fetchSnapshot(directory.snapshots, right);
    await life.log.close();
    await directory.keepOnlyTrustedSnapshot(right.manifest);
  };
  await life.settled(replacing());
}

/** Returns what the next process finds. The log is healthy and must always remain complete. */
async function outcome(life: StorageLife): Promise<string> {
  expect(await life.open()).toEqual(life.acknowledged);
  const { identity, snapshots } = life.directory;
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
      const life = await livedIn(steps);
      let left = steps;
      life.crashesAt = () => {
        left -= 1;
        return left === 0 ? how : null;
      };
      await replaceState(life);
      isWhole = life.isAlive;
      life.crashesAt = () => null;
      if (isWhole) life.crash('exit');
      outcomes.push(await outcome(life));
      life.goOnFrom(life.acknowledged);
      expect(await life.write({ cut: 0, sizes: [5], newTerm: true })).toBe(true);
    }
    expect(outcomes.at(-1)).toBe('right');
    expect(new Set(outcomes)).toEqual(new Set(['as before', 'knows that it is wrong', 'right']));
  },
);
