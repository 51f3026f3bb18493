import { expect, test } from 'vitest';

import type { Principal } from '../../../../../src/kv/contract/principal.ts';
import { rangeBytesOf, WatchMemory } from '../../../../../src/server/loop/watches/watch-memory.ts';
import { DEFAULT_LIMITS } from '../../../../../src/wire/node-defaults.ts';

const range = { start: new Uint8Array(4_000), end: new Uint8Array(0) };

test('one principal leaves room for the watches of others, however many connections it has', () => {
  const memory = new WatchMemory({ ...DEFAULT_LIMITS, clientMemoryBytes: 3 * 1024 * 1024 });
  const watched = (principal: Principal, from: number): number => {
    let connection = from;
    while (memory.rejectionOf({ connection, principal }, range) === null) {
      memory.add({ connection, principal }, range);
      connection += 1;
    }
    return connection - from;
  };
  const greedy = watched('address:10.0.0.1', 1);
  expect(greedy).toBeGreaterThan(50);
  // Each principal gets three quarters of what the earlier ones have left.
  expect(watched('user:ci', 1_000) / greedy).toBeCloseTo(1 / 4, 1);
  expect(watched('user:app', 2_000) / greedy).toBeCloseTo(1 / 16, 1);
  for (let connection = 1; connection < 3_000; connection += 1) {
    memory.remove(connection, rangeBytesOf(range));
  }
  expect(watched('user:app', 3_000)).toBe(greedy);
});
