import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import type { DiskWriteStage, TerminationKind } from '../../../simulator/disk/index.ts';
import { runs } from '../../../support/runs.ts';
import { afterCompaction, anyStep, type Model } from '../../storage/model.ts';
import { type Action, SnapshotFixture } from './snapshot-fixture.ts';

interface Script {
  readonly seed: number;
  readonly actions: readonly Action[];
  /** Whether the log rests between the operations, so that the watermark catches up. */
  readonly rests: boolean;
}

const anyWrite = fc.record({ type: fc.constant('write' as const), step: anyStep });

const anyAction: fc.Arbitrary<Action> = fc.oneof(
  { weight: 3, arbitrary: anyWrite },
  { weight: 2, arbitrary: fc.constant<Action>({ type: 'make' }) },
  {
    weight: 1,
    arbitrary: fc.record({ type: fc.constant('fetch' as const), ahead: fc.integer({ min: -4, max: 9 }) }),
  },
);

const anyScript: fc.Arbitrary<Script> = fc.record({
  seed: fc.nat(),
  actions: fc.array(anyAction, { minLength: 3, maxLength: 7 }),
  rests: fc.boolean(),
});

const write = (...sizes: number[]): Action => ({ type: 'write', step: { cut: 0, sizes, newTerm: false } });

/**
 * Three own snapshots, so that one is deleted and the log is compacted, and a received one at each possible
 * position.
 */
const LIVES: readonly [Script][] = [-2, 0, 3].map((ahead, seed) => [
  {
    seed,
    actions: [
      write(5, 6),
      { type: 'make' },
      write(8, 9),
      { type: 'make' },
      write(),
      write(5, 3, 4),
      { type: 'make' },
      write(2, 3, 4),
      { type: 'fetch', ahead },
      write(1),
    ],
    rests: true,
  },
]);

async function live(
  script: Script,
  crashesAt: (step: DiskWriteStage) => TerminationKind | null,
): Promise<SnapshotFixture> {
  const storage = new SnapshotFixture(script.seed);
  storage.disk.setFaults({ tornPercent: 50 });
  await storage.open();
  storage.crashesAt = crashesAt;
  for (const action of script.actions) {
    if (storage.isAlive) await storage.perform(action);
    if (storage.isAlive && script.rests) await storage.waitForWatermark();
  }
  if (storage.isAlive) await storage.close();
  storage.crashesAt = () => null;
  return storage;
}

async function countSteps(script: Script): Promise<number> {
  let steps = 0;
  await live(script, () => {
    steps += 1;
    return null;
  });
  return steps;
}

/** Checks that the log is a valid one and that all required snapshots are complete. */
async function expectAllThere(storage: SnapshotFixture, found: Model | null): Promise<void> {
  if (found === null) throw new Error('nobody crashed it');
  const base = found.base.index;
  expect(storage.allowedStates.map((each) => afterCompaction(each, base))).toContainEqual(found);
  expect(storage.directory.snapshots.manifests).toEqual(
    expect.arrayContaining([...storage.keptBeside(found)]),
  );
  expect(await storage.readAll()).toBe(true);
}

describe('a directory with snapshots after a crash before, during and after every durable step', () => {
  for (const how of ['exit', 'power cut'] as const) {
    it(`${how}: opens with all acknowledged entries and snapshots, and continues to work`, async () => {
      await fc.assert(
        fc.property(anyScript, async (script) => {
          const steps = await countSteps(script);
          for (let crashAt = 1; crashAt <= steps; crashAt += 1) {
            let at = 0;
            const storage = await live(script, () => {
              at += 1;
              return at === crashAt ? how : null;
            });
            const found = await storage.open();
            await expectAllThere(storage, found);
            if (found === null) return;
            storage.committed = Math.max(storage.committed, found.commitHint);
            storage.kept = storage.keptBeside(found);
            storage.continueFrom(found);
            for (const action of [write(5, 9), { type: 'make' } as const, write(1)]) {
              await storage.perform(action);
            }
            await storage.close();
            await expectAllThere(storage, await storage.open());
          }
        }),
        { numRuns: runs(8), examples: [...LIVES] },
      );
    });
  }
});
