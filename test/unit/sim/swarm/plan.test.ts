import { describe, expect, test } from 'vitest';

import { REGRESSIONS } from '../../../simulator/regressions.ts';
import { maxWriteMs } from '../../../simulator/swarm/plan/fault-effects.ts';
import type { ScheduledFault } from '../../../simulator/swarm/plan/faults.ts';
import { FAULT_KINDS } from '../../../simulator/swarm/plan/faults.ts';
import { EXTRA_FAULT_KINDS } from '../../../simulator/swarm/plan/generate-extra-faults.ts';
import { LIFECYCLE_FAULT_KINDS } from '../../../simulator/swarm/plan/generate-lifecycle-faults.ts';
import { generatePlan } from '../../../simulator/swarm/plan/generate-plan.ts';
import { ZONE_FAULT_KINDS } from '../../../simulator/swarm/plan/generate-zones.ts';
import { HEAVY_LOAD_FAULT_KINDS } from '../../../simulator/swarm/plan/heavy-load.ts';
import type { RunPlan } from '../../../simulator/swarm/plan/plan.ts';

const SEEDS = Array.from({ length: 200 }, (_, seed) => seed);
/** The kinds that a seed can get without `--faults`. */
const DEFAULT_KINDS = FAULT_KINDS.filter((kind) => kind !== 'paused clients' && kind !== 'stale reads');

function kindsOf(plans: readonly RunPlan[]): readonly string[] {
  return [...new Set(plans.flatMap(({ faults }) => faults.map(({ spec }) => spec.kind)))].toSorted();
}

function isExtra({ spec }: ScheduledFault): boolean {
  return [...EXTRA_FAULT_KINDS, ...LIFECYCLE_FAULT_KINDS, ...ZONE_FAULT_KINDS, 'impaired nodes'].includes(
    spec.kind,
  );
}

describe('a simulation plan', () => {
  test('is equal for the same seed, and different for all others', () => {
    expect(generatePlan(7)).toEqual(generatePlan(7));
    const texts = SEEDS.map((seed) => JSON.stringify({ ...generatePlan(seed), seed: 0 }));
    expect(new Set(texts).size).toBe(SEEDS.length);
  });

  test('has one, three or five initial members by default, and every kind of fault over many seeds', () => {
    const plans = SEEDS.map((seed) => generatePlan(seed));
    const unzoned = plans.filter(({ zoning }) => zoning === null);
    expect(new Set(unzoned.map(({ size }) => size))).toEqual(new Set([1, 3, 5]));
    expect(kindsOf(plans)).toEqual(
      DEFAULT_KINDS.filter((kind) => !HEAVY_LOAD_FAULT_KINDS.includes(kind)).toSorted(),
    );
    expect(generatePlan(7, { size: 5 }).size).toBe(5);
  });

  test('has zones and one, or four to six initial members in about a fifth of the seeds', () => {
    const zoned = SEEDS.map((seed) => generatePlan(seed)).filter(({ zoning }) => zoning !== null);
    expect(zoned.length).toBeGreaterThan(0.1 * SEEDS.length);
    expect(zoned.length).toBeLessThan(0.3 * SEEDS.length);
    expect(new Set(zoned.map(({ size }) => size))).toEqual(new Set([1, 4, 5, 6]));
  });

  test('under heavy load has every kind of fault, including those that only matter under load', () => {
    const plans = SEEDS.map((seed) => generatePlan(seed, { load: 'heavy' }));
    expect(kindsOf(plans)).toEqual(DEFAULT_KINDS.toSorted());
  });

  test('that is restricted to certain kinds of faults contains no other kinds', () => {
    for (const seed of SEEDS) {
      for (const { spec } of generatePlan(seed, { kinds: ['crash', 'ring'] }).faults) {
        expect(['crash', 'ring']).toContain(spec.kind);
      }
    }
  });

  test('has faults only in the first part of each round', () => {
    for (const seed of SEEDS) {
      const { rounds, faults } = generatePlan(seed, { durationMs: 60_000 });
      expect(rounds.at(-1)?.untilMs).toBe(60_000);
      for (const { atMs } of faults) {
        const round = rounds.find(({ untilMs }) => atMs < untilMs);
        expect(atMs).toBeLessThan(round?.healAtMs ?? 0);
      }
    }
  });

  test('has locks only together with watches, and turning locks off changes nothing else', () => {
    for (const seed of SEEDS) {
      const { locks, ...plan } = generatePlan(seed, { watches: 'often', extras: 'never' });
      expect([locks, generatePlan(seed, { watches: 'never' }).locks]).toEqual([true, false]);
      expect(generatePlan(seed, { locks: 'never' })).toEqual({ ...plan, locks: false });
    }
  });

  test('has reads of every level in some seeds', () => {
    const plans = SEEDS.map((seed) => generatePlan(seed)).filter(({ readLevels }) => readLevels.length > 0);
    expect(plans.length).toBeGreaterThan(0.2 * SEEDS.length);
    expect(plans.length).toBeLessThan(0.4 * SEEDS.length);
    expect(SEEDS.some((seed) => generatePlan(seed, { extras: 'never' }).readLevels.length > 0)).toBe(false);
  });

  test('has spare nodes exactly if it has membership changes', () => {
    const plans = SEEDS.map((seed) => generatePlan(seed));
    for (const plan of plans) {
      expect(plan.spares > 0).toBe(
        kindsOf([plan]).some((kind) => ['other members', 'replaced peers', 'growth'].includes(kind)),
      );
    }
    expect(plans.filter(({ spares }) => spares > 0).length).toBeLessThan(0.5 * SEEDS.length);
  });

  test('with one initial member adds every other node, up to three or five', () => {
    for (const seed of SEEDS) {
      const { size, spares, faults } = generatePlan(seed, { size: 1, kinds: ['growth'] });
      const added = new Set(faults.map(({ spec }) => (spec.kind === 'growth' ? spec.target : null)));
      expect([size, ...added]).toEqual(spares === 2 ? [1, 1, 2] : [1, 1, 2, 3, 4]);
    }
  });

  test('has the optional kinds of faults in some seeds or on request, and they leave its other faults unchanged', () => {
    const withSome = SEEDS.filter((seed) => {
      // Zones change the number of nodes, unless it is given.
      const size = generatePlan(seed).zoning === null ? {} : { size: 5 };
      const { faults } = generatePlan(seed, { ...size, reads: 'plain' });
      const before = generatePlan(seed, { ...size, extras: 'never' }).faults;
      expect(before.some(isExtra)).toBe(false);
      expect(faults.filter((fault) => !isExtra(fault))).toEqual(before);
      return faults.some(isExtra);
    });
    expect(withSome.length).toBeGreaterThan(0.2 * SEEDS.length);
    expect(withSome.length).toBeLessThan(SEEDS.length);
    for (const kind of EXTRA_FAULT_KINDS) {
      expect(kindsOf(SEEDS.map((seed) => generatePlan(seed, { kinds: [kind] })))).toEqual([kind]);
    }
  });

  test('has a wrong clock on one node only, and not if members are removed', () => {
    for (const seed of SEEDS) {
      const { faults } = generatePlan(seed, { kinds: ['wrong clock'] });
      expect(new Set(faults.map(({ spec }) => 'node' in spec && spec.node)).size).toBe(1);
    }
    const kinds = ['wrong clock', 'other members'] as const;
    expect(kindsOf(SEEDS.map((seed) => generatePlan(seed, { kinds })))).toEqual(['other members']);
  });
});

function impairmentsOf(plans: readonly RunPlan[]) {
  return plans.flatMap(({ faults }) =>
    faults.flatMap(({ spec }) => (spec.kind === 'impaired nodes' ? [spec] : [])),
  );
}

describe('impaired nodes', () => {
  test('are in about 40 % of the seeds, with one, three or five nodes', () => {
    const impairments = impairmentsOf(SEEDS.map((seed) => generatePlan(seed)));
    expect(impairments.length).toBeGreaterThan(0.3 * SEEDS.length);
    expect(impairments.length).toBeLessThan(0.5 * SEEDS.length);
    expect(new Set(impairments.map(({ size }) => size))).toEqual(new Set([1, 3, 5]));
  });

  test('are in seeds of less than a minute only on request', () => {
    const plans = SEEDS.map((seed) => generatePlan(seed, { durationMs: 30_000 }));
    expect(impairmentsOf(plans)).toEqual([]);
    expect(impairmentsOf([generatePlan(1, { durationMs: 30_000, kinds: ['impaired nodes'] })])).toHaveLength(
      1,
    );
  });

  test('have a bound on their writes only if their disks are slow or stall periodically', () => {
    const slow = {
      kind: 'slow disk',
      target: 0,
      faults: { slowSyncMs: { minMs: 5, maxMs: 2_000 } },
    } as const;
    const stuck = { kind: 'stuck disk', target: 0 } as const;
    const stalling = { ...stuck, cycle: { stuckMs: 1_500, everyMs: 2_000 } };
    const bounded = [[], [slow], [stalling], [slow, stalling]];
    expect(bounded.map((specs) => maxWriteMs(specs))).toEqual([3, 2_000, 1_503, 3_500]);
    for (const specs of [[stuck], [stalling, stalling], [slow, { kind: 'sleep', target: 0 } as const]]) {
      expect(maxWriteMs(specs)).toBe(Infinity);
    }
  });
});

describe('scaled-down limits', () => {
  test('are in some seeds, unless the extras are off', () => {
    expect(SEEDS.some((seed) => generatePlan(seed).isNearLimits)).toBe(true);
    expect(SEEDS.some((seed) => generatePlan(seed, { extras: 'never' }).isNearLimits)).toBe(false);
  });

  test('are only in the regressions that were recorded with them', () => {
    const scaled = REGRESSIONS.filter(
      ({ seed, kinds, ...options }) => kinds === undefined && generatePlan(seed, options).isNearLimits,
    );
    expect(scaled.map(({ seed }) => seed)).toEqual([
      670_049, 3_012_326, 3_210_794_930, 3_587_433_914, 3_720_055_168, 3_720_055_253, 3_720_055_924,
    ]);
  });
});
