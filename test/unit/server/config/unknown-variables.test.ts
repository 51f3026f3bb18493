import { expect, test } from 'vitest';

import { resolveSettings } from '../../../../src/server/config/resolve.ts';

test.each(['MS', 'BYTES'])('a variable ending in _%s with a wrong middle word is rejected', (unit) => {
  const env = { [`QUORATE_HISTORY_KEPT_${unit}`]: '1' };
  const hint = expect.stringContaining(`QUORATE_HISTORY_RETENTION_${unit}`);
  expect(() => resolveSettings({ env })).toThrow(expect.objectContaining({ details: { hint } }));
});
