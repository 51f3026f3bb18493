/** Numbers that a client chooses must not make an operation slow. */
import { expect, test } from 'vitest';

import { ApplyProgress } from '../../../../src/kv/entry/apply-progress.ts';
import { createStateMachine, type Operation } from '../../../../src/kv/index.ts';
import { WatchTable } from '../../../../src/server/loop/watches/watch-table.ts';
import { request } from '../../kv/store.ts';

const COUNT = 6_000;

/**
 * One step of a hash: a multiplication by an odd number, or an exclusive or with the value shifted to the
 * right.
 */
type Step = { readonly times: bigint; readonly plus?: bigint } | { readonly shift: bigint };

/** `ComputeLongHash` and `ComputeUnseededHash` of V8's src/utils/utils.h. */
const HASH_OF_BIGINTS: readonly Step[] = [
  { times: 2n ** 18n - 1n, plus: -1n },
  { shift: 31n },
  { times: 21n },
  { shift: 11n },
  { times: 65n },
  { shift: 22n },
];
const HASH_OF_NUMBERS: readonly Step[] = [
  { times: 2n ** 15n - 1n, plus: -1n },
  { shift: 12n },
  { times: 5n },
  { shift: 4n },
  { times: 2_057n },
  { shift: 16n },
];

/** Returns the value that has this hash. */
function unhashed(hash: bigint, steps: readonly Step[], bits: number): bigint {
  return steps.reduceRight((after, step) => {
    // Each round gets more bits right: for a shift at least four, and by Newton's method twice as many of the
    // inverse.
    let value = 1n;
    for (let round = 0; round < 8; round += 1) {
      value =
        'shift' in step
          ? after ^ (value >> step.shift)
          : BigInt.asUintN(bits, value * (2n - step.times * value));
    }
    return 'shift' in step ? value : BigInt.asUintN(bits, (after - (step.plus ?? 0n)) * value);
  }, hash);
}

function collidingIds(count: number, steps: readonly Step[], bits: number): readonly bigint[] {
  const ids: bigint[] = [];
  for (let high = 1n; ids.length < count; high += 1n) {
    const id = unhashed(high << 15n, steps, bits);
    if (id < 2n ** BigInt(bits - 1)) ids.push(id);
  }
  return ids;
}

/** Compares processor time, which other processes hardly change. The first run warms the code up. */
function slowdown(ids: readonly bigint[], work: (ids: readonly bigint[]) => void): number {
  const ordinary = ids.map((id) => id - 1n);
  const [, usual = 0, colliding = 0] = [ordinary, ordinary, ids].map((each) => {
    const before = process.cpuUsage();
    work(each);
    const { user, system } = process.cpuUsage(before);
    return user + system;
  });
  return colliding / usual;
}

const OPERATIONS: Readonly<Record<string, (id: bigint, ordinal: number) => Operation>> = {
  leases: (id) => ({ type: 'leaseGrant', id, ttlMs: 1_000 }),
  // The id of a session is its generated number combined with the secret.
  sessions: (id, ordinal) => ({
    type: 'sessionOpen',
    ttlMs: 1_000,
    secret: id ^ ((1n << 20n) + BigInt(ordinal)),
  }),
};

test.for(Object.entries(OPERATIONS))(
  '%s whose ids collide in the hash of V8 are as fast as others',
  ([, operationOf]) => {
    const ratio = slowdown(collidingIds(COUNT, HASH_OF_BIGINTS, 64), (ids) => {
      const machine = createStateMachine();
      machine.apply(
        1,
        0,
        ids.map((id, ordinal) => request(operationOf(id, ordinal))),
      );
      expect(
        machine.leasesDue(2_000, COUNT).length + machine.sessionsDue(2_000, COUNT).length,
      ).toBeGreaterThan(4_000);
    });
    expect(ratio).toBeLessThan(5);
  },
);

test('watches whose ids collide in the hash of V8 are as fast as others', () => {
  const ratio = slowdown(collidingIds(COUNT, HASH_OF_NUMBERS, 32), (ids) => {
    const table = new WatchTable();
    const numbers = ids.map(Number);
    for (const id of numbers) table.add(Object({ connection: 1, id }));
    for (let round = 0; round < 20; round += 1) {
      expect(numbers.every((id) => table.find(1, id)?.id === id)).toBe(true);
    }
  });
  expect(ratio).toBeLessThan(5);
});

test.for([0, 1, 123_456_789])(
  'at cluster time %i, a new id does not walk the ids that a client has taken',
  (timeMs) => {
    const progress = new ApplyProgress();
    progress.beginEntry(1, timeMs, 1);
    const taken = new Set(Array.from({ length: 2_000 }, (_, at) => (1n << 20n) + BigInt(at)));
    let probes = 0;
    for (let ordinal = 0; ordinal < 100; ordinal += 1) {
      progress.beginOperation(ordinal);
      const id = progress.generateLeaseOrSessionId((each) => ++probes > 0 && taken.has(each));
      expect(id > 0n && id < 2n ** 63n).toBe(true);
      taken.add(id);
    }
    expect([taken.size, probes]).toEqual([2_100, 200]);
  },
);
