import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import type { DiskFaults, DiskWriteStage, TerminationKind } from '../../../simulator/disk/index.ts';
import { runs } from '../../../support/runs.ts';
import { anyStep, EMPTY, type Step } from '../../storage/model.ts';
import { StorageFixture } from './storage-fixture.ts';

interface Script {
  readonly seed: number;
  readonly steps: readonly Step[];
  readonly unsynced: DiskFaults['unsynced'];
  /** Whether the log rests between the writes, so that the watermark catches up. */
  readonly rests: boolean;
}

const anyScript: fc.Arbitrary<Script> = fc.record({
  seed: fc.nat(),
  steps: fc.array(anyStep, { minLength: 1, maxLength: 4 }),
  unsynced: fc.constantFrom('prefix' as const, 'subset' as const),
  rests: fc.boolean(),
});

/**
 * Truncates inside a block that the watermark covers. Only in this case the watermark is written before the
 * log.
 */
const TRUNCATIONS: readonly [Script][] = Array.from({ length: 8 }, (_, seed) => [
  {
    seed,
    steps: [
      { cut: 0, sizes: [20, 30], newTerm: true },
      { cut: 2, sizes: [], newTerm: true },
    ],
    unsynced: 'subset',
    rests: true,
  },
]);

/** Runs from an empty disk until the directory is closed or the crash. */
async function live(
  script: Script,
  crashesAt: (step: DiskWriteStage) => TerminationKind | null,
): Promise<StorageFixture> {
  const storage = new StorageFixture(script.seed);
  storage.disk.setFaults({ unsynced: script.unsynced, tornPercent: 50 });
  storage.crashesAt = crashesAt;
  await storage.open();
  if (storage.isAlive) await storage.saveGenesis();
  for (const step of script.steps) {
    if (storage.isAlive) await storage.write(step);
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

describe('a log on a healthy disk', () => {
  it('has the written content after every write', async () => {
    await fc.assert(
      fc.property(fc.nat(), fc.array(anyStep, { minLength: 4, maxLength: 12 }), async (seed, steps) => {
        const storage = new StorageFixture(seed);
        await storage.open();
        for (const step of steps) {
          await storage.write(step);
          expect(await storage.read()).toEqual(storage.acknowledged.entries);
        }
        await storage.close();
        expect(await storage.open()).toEqual(storage.acknowledged);
      }),
      { numRuns: runs(20) },
    );
  });
});

describe('a crash before, during and after every durable step', () => {
  for (const how of ['exit', 'power cut'] as const) {
    it(`${how}: the next process finds all acknowledged writes, and at most one more that was in progress`, async () => {
      await fc.assert(
        fc.property(anyScript, async (script) => {
          const steps = await countSteps(script);
          // Creating a directory has 4 durable steps, a genesis 1 and each write 1. Each step has 3 moments.
          expect(steps).toBeGreaterThanOrEqual(3 * (5 + script.steps.length));
          for (let crashAt = 1; crashAt <= steps; crashAt += 1) {
            let at = 0;
            const storage = await live(script, () => {
              at += 1;
              return at === crashAt ? how : null;
            });
            const { allowedStates, genesis } = storage;
            const found = await storage.open();
            expect(allowedStates).toContainEqual(found);
            if (genesis !== null) expect(storage.identity?.genesis).toEqual(genesis);
            storage.continueFrom(found ?? EMPTY);
            expect(await storage.write({ cut: 2, sizes: [5, 9], newTerm: true })).toBe(true);
            await storage.close();
            expect(await storage.open()).toEqual(storage.acknowledged);
          }
        }),
        { numRuns: runs(16), examples: [...TRUNCATIONS] },
      );
    });
  }
});
