import { expect, test } from 'vitest';

import { ReplyBytes } from '../../../src/kv/digest/reply-bytes.ts';

test('the buffer that encodes replies shrinks again when a small reply follows a large one', () => {
  const bytes = new ReplyBytes();
  bytes.write(new Uint8Array(8 << 20));
  expect(bytes.length).toBeGreaterThan(8 << 20);
  bytes.write({ type: 'put', revision: 1, previous: null });
  expect(bytes.view.byteLength).toBeLessThanOrEqual(1 << 20);
});
