import { expect, test } from 'vitest';

import { CanonicalEncoder } from '../../../src/kv/digest/canonical-encoder.ts';

test('the buffer that encodes responses shrinks again when a small response follows a large one', () => {
  const bytes = new CanonicalEncoder();
  bytes.write(new Uint8Array(8 << 20));
  expect(bytes.length).toBeGreaterThan(8 << 20);
  bytes.write({ type: 'put', revision: 1, previous: null });
  expect(bytes.view.byteLength).toBeLessThanOrEqual(1 << 20);
});
