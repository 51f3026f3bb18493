import { expect, test } from 'vitest';
import { heapGrowthPercent } from '../../../src/cli/start/v8-tuning.ts';

const MIB = 1024 * 1024;

test('a heap grows by 128 MiB before a full garbage collection, and a large one by a quarter', () => {
  expect([1, 64, 256, 4_096].map((usedMib) => heapGrowthPercent(usedMib * MIB, 128 * MIB))).toEqual([
    700, 200, 50, 25,
  ]);
  for (let usedMib = 1; usedMib <= 512; usedMib += 1) {
    expect((usedMib * heapGrowthPercent(usedMib * MIB, 128 * MIB)) / 100).toBeLessThan(131);
  }
});
