import { expect, test } from 'vitest';

import { collectGrpcGarbage, heapGrowthPercent } from '../../../src/cli/commands/start/v8-tuning.ts';

const MIB = 1024 * 1024;

test('a heap grows by 128 MiB before a full garbage collection, and a large one by a quarter', () => {
  expect([1, 64, 256, 4_096].map((usedMib) => heapGrowthPercent(usedMib * MIB, 128 * MIB))).toEqual([
    700, 200, 50, 25,
  ]);
  for (let usedMib = 1; usedMib <= 512; usedMib += 1) {
    expect((usedMib * heapGrowthPercent(usedMib * MIB, 128 * MIB)) / 100).toBeLessThan(131);
  }
});

test('many gRPC calls start a full garbage collection', async () => {
  // Like the header strings of a call, a registered object survives minor collections.
  let isCollected = false;
  const registry = new FinalizationRegistry(() => (isCollected = true));
  registry.register({}, null, registry);
  let hasCounted = false;
  collectGrpcGarbage(() => {
    hasCounted = true;
    return 1_000_000;
  });
  const allocateUntilCounted = (): boolean => Array.from({ length: 10_000 }, String).length > 0 && hasCounted;
  await expect.poll(allocateUntilCounted, { interval: 1, timeout: 10_000 }).toBe(true);

  await expect.poll(() => isCollected, { timeout: 10_000 }).toBe(true);
  expect(registry.unregister(registry)).toBe(false);
});
