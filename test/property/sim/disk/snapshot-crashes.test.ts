import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { DiskWriteStage, TerminationKind } from '../../../../src/sim/disk/index.ts';
import { anyStep, behind, type Model } from '../../storage/model.ts';
import { runs } from '../../../support/runs.ts';
import { type Deed, SnapshotLife } from './snapshot-life.ts';

interface Script {
  readonly seed: number;
  readonly deeds: readonly Deed[];
  /** Whether the log rests between the operations, so that the watermark catches up. */
  readonly rests: boolean;
}

const anyWrite = fc.record({ type: fc.constant('write' as const), step: anyStep });

const anyDeed: fc.Arbitrary<Deed> = fc.oneof(
  { weight: 3, arbitrary: anyWrite },
  { weight: 2, arbitrary: fc.constant<Deed>({ type: 'make' }) },
  {
    weight: 1,
    arbitrary: fc.record({ type: fc.constant('fetch' as const), ahead: fc.integer({ min: -4, max: 9 }) }),
  },
);

const anyScript: fc.Arbitrary<Script> = fc.record({
  seed: fc.nat(),
  deeds: fc.array(anyDeed, { minLength: 3, maxLength: 7 }),
  rests: fc.boolean(),
});

const write = (...sizes: number[]): Deed => ({ type: 'write', step: { cut: 0, sizes, newTerm: false } });

/**
 * Three own snapshots, so that one is deleted and the log is compacted, and a received one at each possible
 * position.
 */
const LIVES: readonly [Script][] = [-2, 0, 3].map((ahead, seed) => [
  {
    seed,
    deeds: [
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
): Promise<SnapshotLife> {
  const life = new SnapshotLife(script.seed);
  life.disk.setFaults({ tornPercent: 50 });
  await life.open();
  life.crashesAt = crashesAt;
  for (const deed of script.deeds) {
    if (life.isAlive) await life.perform(deed);
    if (life.isAlive && script.rests) await life.rest();
  }
  if (life.isAlive) await life.close();
  life.crashesAt = () => null;
  return life;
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
async function expectAllThere(life: SnapshotLife, found: Model | null): Promise<void> {
  if (found === null) throw new Error('nobody crashed it');
  const base = found.base.index;
  expect(life.allowedStates.map((each) => behind(each, base))).toContainEqual(found);
  expect(life.directory.snapshots.manifests).toEqual(expect.arrayContaining([...life.keptBeside(found)]));
  expect(await life.readAll()).toBe(true);
}

describe('a directory with snapshots after a crash before, during and after every durable step', () => {
  for (const how of ['exit', 'power cut'] as const) {
    it(`${how}: opens with all acknowledged entries and snapshots, and continues to work`, async () => {
      await fc.assert(
        fc.asyncProperty(anyScript, async (script) => {
          const steps = await countSteps(script);
          for (let crashAt = 1; crashAt <= steps; crashAt += 1) {
            let at = 0;
            const life = await live(script, () => {
              at += 1;
              return at === crashAt ? how : null;
            });
            const found = await life.open();
            await expectAllThere(life, found);
            if (found === null) return;
            life.committed = Math.max(life.committed, found.commitHint);
            life.kept = life.keptBeside(found);
            life.goOnFrom(found);
            for (const deed of [write(5, 9), { type: 'make' } as const, write(1)]) await life.perform(deed);
            await life.close();
            await expectAllThere(life, await life.open());
          }
        }),
        { numRuns: runs(8), examples: [...LIVES] },
      );
    });
  }
});
