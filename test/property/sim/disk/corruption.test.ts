import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { QuorateError } from '../../../../src/wire/errors.ts';
import type { Corruption, DiskFaultKind, DiskFaults, DiskWriteStage } from '../../../simulator/disk/index.ts';
import { runs } from '../../../support/runs.ts';
import { anyStep, EMPTY, type Model, type Step } from '../../storage/model.ts';
import { SnapshotFixture } from './snapshot-fixture.ts';
import { StorageFixture } from './storage-fixture.ts';

/**
 * Writes above the watermark. Only peers can notice that some of them are lost (docs/internals/storage.md).
 */
function unvouched(history: readonly Model[]): number {
  let count = 1;
  let size = 0;
  while (count < history.length - 1) {
    size += isSmall(history.at(-2 - count), history.at(-1 - count)) ? 1 : 7;
    if (size >= 8) break;
    count += 1;
  }
  return count;
}

/** Returns true if the write truncated nothing and added less than 1 KiB. */
function isSmall(before: Model | undefined, after: Model | undefined): boolean {
  if (before === undefined || after === undefined || before.hardState !== after.hardState) return false;
  const came = after.entries.slice(before.entries.length);
  const bytes = came.reduce((sum, entry) => sum + (entry.kind === 'command' ? entry.data.length : 0), 0);
  return bytes < 1_024 && before.entries.every((entry, i) => entry === after.entries[i]);
}

const anySteps = fc.array(anyStep, { minLength: 3, maxLength: 10 });

interface Outcome {
  readonly found: Model | null;
  /** The code of the rejection, or null. */
  readonly rejection: string | null;
}

async function reopen(storage: StorageFixture): Promise<Outcome> {
  try {
    return { found: await storage.open(), rejection: null };
  } catch (error) {
    storage.crash('exit');
    if (QuorateError.is(error)) return { found: null, rejection: error.code };
    throw error;
  }
}

async function livedThrough(seed: number, steps: readonly Step[]): Promise<StorageFixture> {
  const storage = new StorageFixture(seed);
  await storage.open();
  await storage.saveGenesis();
  for (const step of steps) await storage.write(step);
  return storage;
}

const CORRUPTIONS: readonly Corruption[] = [
  { kind: 'bit flip', of: 'record' },
  { kind: 'bit flip', of: 'file' },
  { kind: 'lost record' },
  { kind: 'hole' },
  { kind: 'lost tail', batches: 1 },
  { kind: 'lost tail', batches: 4 },
  { kind: 'lost batches', behind: 1 },
  { kind: 'lost batches', behind: 4 },
  { kind: 'lost end', beyond: 1 },
  { kind: 'lost file' },
  { kind: 'lost log' },
];

describe('corruption of a closed directory', () => {
  it('is rejected with a specific error or harmless, and a lost tail is detected if the watermark had caught up', async () => {
    const rejections = new Map<string, number>();
    const anyCorruption = fc.constantFrom(...CORRUPTIONS);
    await fc.assert(
      fc.property(fc.nat(), anySteps, anyCorruption, fc.boolean(), async (seed, steps, corruption, rests) => {
        const storage = await livedThrough(seed, steps);
        if (rests || corruption.kind === 'lost tail') await storage.waitForWatermark();
        storage.crash('power cut');
        fc.pre(storage.disk.corruption(corruption));
        expect(storage.disk.injectedFaultCounts.of(corruption.kind)).toBe(1);
        const { found, rejection } = await reopen(storage);
        if (rejection === null) expect(storage.allowedStates).toContainEqual(found);
        else expect(['CORRUPT', 'REPAIRING', 'FORMAT_UNSUPPORTED']).toContain(rejection);
        const outcome = `${corruption.kind}: ${rejection ?? 'harmless'}`;
        rejections.set(outcome, (rejections.get(outcome) ?? 0) + 1);
      }),
      { numRuns: runs(300) },
    );
    for (const { kind } of CORRUPTIONS) {
      const seen = [...rejections.keys()].filter(
        (each) => each.startsWith(kind) && !each.endsWith('harmless'),
      );
      expect(seen, kind).not.toEqual([]);
    }
  });

  // Guarantees: LIMIT-2
  it('goes undetected only if the lost writes are the newest ones, which the watermark does not cover yet', async () => {
    const single = fc.record({ cut: fc.constant(0), sizes: fc.constant([7]), newTerm: fc.constant(false) });
    const steps = fc.oneof(anySteps, fc.array(single, { minLength: 8, maxLength: 20 }));
    await fc.assert(
      fc.property(fc.nat(), steps, fc.integer({ min: 1, max: 12 }), async (seed, lived, batches) => {
        const storage = await livedThrough(seed, lived);
        storage.crash('power cut');
        fc.pre(storage.disk.corruption({ kind: 'lost tail', batches }));
        const { found, rejection } = await reopen(storage);
        if (rejection === null) {
          expect(storage.history.slice(-1 - unvouched(storage.history))).toContainEqual(found);
        } else {
          expect(['CORRUPT', 'REPAIRING']).toContain(rejection);
        }
      }),
      { numRuns: runs(200) },
    );
  });

  it('is detected if it removes one more batch than the watermark may lag behind the log', async () => {
    const small = fc.record({ cut: fc.constant(0), sizes: fc.constant([7]), newTerm: fc.constant(false) });
    const steps = fc.array(fc.oneof({ weight: 3, arbitrary: small }, anyStep), {
      minLength: 10,
      maxLength: 24,
    });
    await fc.assert(
      fc.property(fc.nat(), steps, async (seed, lived) => {
        const storage = await livedThrough(seed, lived);
        storage.crash('power cut');
        fc.pre(storage.disk.corruption({ kind: 'lost end', beyond: 1 }));
        const { rejection } = await reopen(storage);
        expect(rejection).toBe('REPAIRING');
      }),
      { numRuns: runs(200) },
    );
  });

  it('is detected on opening if a write that replaced entries was lost and later writes were kept', async () => {
    const storage = await livedThrough(1, [
      { cut: 0, sizes: [1, 2], newTerm: true },
      { cut: 0, sizes: [3, 4], newTerm: false },
    ]);
    fallIll(storage, { lostWritePercent: 100 }, { lostWritePercent: 0 }, 'batch');
    await storage.write({ cut: 2, sizes: [5, 6], newTerm: true });
    await storage.write({ cut: 0, sizes: [8], newTerm: false });
    await storage.waitForWatermark();
    storage.crash('exit');
    await expect(storage.open()).rejects.toThrow('breaks the hash chain');
  });

  it('is detected if a truncation was lost and the truncated entry exists again', async () => {
    const storage = await livedThrough(1, [
      { cut: 0, sizes: [1], newTerm: true },
      { cut: 0, sizes: [2], newTerm: false },
    ]);
    fallIll(storage, { lostWritePercent: 100 }, { lostWritePercent: 0 }, 'batch');
    await storage.write({ cut: 1, sizes: [], newTerm: false });
    await storage.write({ cut: 0, sizes: [], newTerm: true });
    storage.crash('power cut');
    await expect(storage.open()).rejects.toThrow('this node may have lost acknowledged data');
  });

  it('is detected if the log is older than the identity and the watermark', async () => {
    await fc.assert(
      fc.property(fc.nat(), anySteps, anySteps, async (seed, before, after) => {
        const storage = await livedThrough(seed, before);
        const backup = storage.disk.snapshot();
        for (const step of after) await storage.write(step);
        await storage.close();
        storage.disk.restore(backup, 'log');
        expect((await reopen(storage)).rejection).toBe('REPAIRING');
      }),
      { numRuns: runs(40) },
    );
  });

  // Guarantees: SAFETY-8
  it('is always detected if it removes batches that the watermark covers, however old that is', async () => {
    await fc.assert(
      fc.property(fc.nat(), anySteps, fc.integer({ min: 1, max: 3 }), async (seed, steps, behind) => {
        const storage = await livedThrough(seed, steps);
        storage.crash('exit');
        fc.pre(storage.disk.corruption({ kind: 'lost batches', behind }));
        expect((await reopen(storage)).rejection).toBe('REPAIRING');
      }),
      { numRuns: runs(100) },
    );
  });

  it('that wipes it completely results in an empty directory with a new incarnation', async () => {
    const storage = await livedThrough(1, [{ cut: 0, sizes: [1, 2, 3], newTerm: true }]);
    const incarnation = storage.identity?.incarnation;
    storage.crash('power cut');
    storage.disk.corruption({ kind: 'wiped' });
    expect(await storage.open()).toEqual(EMPTY);
    expect(storage.identity?.genesis).toBeNull();
    expect(storage.identity?.incarnation).not.toBe(incarnation);
  });
});

describe('corruption of a directory with snapshots', () => {
  it('is rejected with a specific error, or leaves only correct entries and chunks', async () => {
    const rejections = new Set<string>();
    const anyCorruption = fc.constantFrom(...CORRUPTIONS);
    await fc.assert(
      fc.property(fc.nat(), anySteps, anyCorruption, fc.boolean(), async (seed, steps, corruption, rests) => {
        const storage = new SnapshotFixture(seed);
        await storage.open();
        await storage.saveGenesis();
        for (const [at, step] of steps.entries()) {
          await storage.write(step);
          if (at % 3 === 0) await storage.perform({ type: 'make' });
          if (rests) await storage.waitForWatermark();
        }
        storage.crash('power cut');
        fc.pre(storage.disk.corruption(corruption));
        const { found, rejection } = await reopen(storage);
        rejections.add(rejection ?? 'none');
        if (found === null) return;
        const lived = storage.history.map(({ entries }) => entries.slice(found.base.index));
        expect(lived).toContainEqual(found.entries);
        expect(await storage.readAll().catch(codeOf)).toBeOneOf([true, 'CORRUPT']);
      }),
      { numRuns: runs(150) },
    );
    expect([...rejections].toSorted()).toEqual(['CORRUPT', 'REPAIRING', 'none']);
  });
});

function codeOf(error: unknown): string {
  if (QuorateError.is(error)) return error.code;
  throw error;
}

interface Sickness {
  readonly kind: DiskFaultKind;
  readonly faults: Partial<DiskFaults>;
  readonly health: Partial<DiskFaults>;
}

const SICKNESSES: readonly Sickness[] = [
  { kind: 'lost write', faults: { lostWritePercent: 100 }, health: { lostWritePercent: 0 } },
  {
    kind: 'misdirected write',
    faults: { misdirectedWritePercent: 100 },
    health: { misdirectedWritePercent: 0 },
  },
  { kind: 'write error', faults: { writeErrorPercent: 100 }, health: { writeErrorPercent: 0 } },
  { kind: 'no space', faults: { full: true }, health: { full: false } },
  { kind: 'lying sync', faults: { lying: true }, health: { lying: false } },
];

describe('a disk on which one operation fails', () => {
  for (const { kind, faults, health } of SICKNESSES) {
    it(`${kind}: acknowledged writes exist after a crash, or opening is rejected with a specific error`, async () => {
      let happened = 0;
      await fc.assert(
        fc.property(fc.nat(), anySteps, fc.nat(9), anySteps, async (seed, before, when, after) => {
          const storage = await livedThrough(seed, before);
          for (const [at, step] of after.entries()) {
            if (at === when % after.length) fallIll(storage, faults, health);
            await writeOrGiveUp(storage, step);
          }
          await storage.waitForWatermark();
          storage.crash('power cut');
          happened += storage.disk.injectedFaultCounts.of(kind);
          const { found, rejection } = await reopen(storage);
          if (rejection === null) expect(storage.allowedStates).toContainEqual(found);
          else expect(['CORRUPT', 'REPAIRING']).toContain(rejection);
        }),
        { numRuns: runs(60) },
      );
      expect(happened).toBeGreaterThan(runs(20));
    });
  }
});

/**
 * Applies these faults to the next operation, or to all up to the next one of a kind. Then the disk is
 * healthy again.
 */
function fallIll(
  storage: StorageFixture,
  faults: Partial<DiskFaults>,
  health: Partial<DiskFaults>,
  until?: DiskWriteStage['operation'],
): void {
  storage.disk.setFaults(faults);
  storage.crashesAt = ({ operation }) => {
    if (until === undefined || operation === until) storage.disk.setFaults(health);
    return null;
  };
}

/** A process that tries again after a failed write. Nothing may be acknowledged after the failure. */
async function writeOrGiveUp(storage: StorageFixture, step: Step): Promise<void> {
  try {
    await storage.write(step);
  } catch (error) {
    if (!QuorateError.is(error) || !['IO_FAILED', 'CORRUPT'].includes(error.code)) throw error;
  }
}
