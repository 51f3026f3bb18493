import { expect, test } from 'vitest';

import { oldGenerationBytes } from '../../../../../src/server/maintenance/space/heap-meter.ts';

const MIB = 1_024 * 1_024;

test.for([
  ['a small young generation', 304, '--max-old-space-size=256', 256],
  ['a large young generation', 448, '--max-old-space-size=256', 256],
  [
    'two flags, of which the smaller counts',
    65_584,
    '--max_old_space_size=64 --max-old-space-size=65536',
    64,
  ],
  ['a size of 0, which selects the default', 4_144, '--max-old-space-size=0', 4_096],
  ['no flag', 4_144, '', 4_096],
] as const)("the size of V8's old generation is known with %s", ([, heapMib, flags, oldMib]) => {
  expect(oldGenerationBytes(heapMib * MIB, flags)).toBe(oldMib * MIB);
});
