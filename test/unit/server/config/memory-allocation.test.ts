import { expect, test } from 'vitest';

import { computeMemoryAllocation } from '../../../../src/server/config/memory-allocation.ts';

const MIB = 1_024 * 1_024;

test('with enough memory, every share has its maximum size', () => {
  const most = {
    garbage: 128 * MIB,
    requests: 256 * MIB,

    logTail: 16 * MIB,
    minValues: 64 * MIB,
  };
  expect(computeMemoryAllocation(Infinity)).toMatchObject(most);
  expect(computeMemoryAllocation(4_096 * MIB)).toMatchObject(most);
});

test.each([128, 176, 256, 512, 1_024])(
  'with %i MiB, all shares together leave enough memory for the node itself',
  (mib) => {
    const shares = Object.values(computeMemoryAllocation(mib * MIB));
    expect(shares.reduce((sum, bytes) => sum + bytes, 0)).toBeLessThan((mib - 90) * MIB);
  },
);
