import * as fc from 'fast-check';
import { expect, test } from 'vitest';

import { runs } from '../../support/runs.ts';
import { type Event, OrderedRun } from './ordered-run.ts';

const node = fc.nat(2);
const weighted: readonly (readonly [number, fc.Arbitrary<Event>])[] = [
  [
    8,
    fc.record({
      type: fc.constant('write' as const),
      key: fc.nat(2),
      count: fc.integer({ min: 1, max: 30 }),
      timeoutMs: fc.constantFrom(300, 2_000, 600_000, 600_000),
      bytes: fc.constantFrom(0, 0, 400),
    }),
  ],
  [8, fc.record({ type: fc.constant('pass' as const), ms: fc.constantFrom(1, 5, 30, 100, 700) })],
  [2, fc.record({ type: fc.constant('elect' as const), node: fc.nat(3) })],
  [2, fc.record({ type: fc.constant('cut' as const), node })],
  [1, fc.record({ type: fc.constant('pause' as const), node, paused: fc.boolean() })],
  [1, fc.record({ type: fc.constant('busy' as const), percent: fc.constantFrom(0, 20, 100) })],
  [1, fc.record({ type: fc.constant('full' as const), full: fc.boolean() })],
  [1, fc.record({ type: fc.constant('expire' as const) })],
  [1, fc.record({ type: fc.constant('hold' as const), ms: fc.integer({ min: 1, max: 300 }) })],
  [1, fc.record({ type: fc.constant('abort' as const), write: fc.nat(200) })],
];

// Guarantees: WRITE-5
test('writes of one key keep their order, and none is left waiting when the cluster is healthy again', async () => {
  let applied = 0;
  await fc.assert(
    fc.property(
      fc.array(fc.oneof(...weighted.map(([weight, arbitrary]) => ({ weight, arbitrary }))), {
        minLength: 10,
        maxLength: 80,
      }),
      fc.nat(),
      (events, seed) => {
        const run = new OrderedRun(seed);
        for (const event of events) run.happen(event);
        run.finish();
        applied += run.applied;
      },
    ),
    { numRuns: runs(150) },
  );
  expect(applied).toBeGreaterThan(1_000);
});
