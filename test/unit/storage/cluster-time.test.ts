import { expect, test } from 'vitest';

import { clusterTimeOf } from '../../../src/storage/contract/cluster-time.ts';
import { encodeEnvelope } from '../../../src/wire/log/envelope.ts';

test('opening a log restores the cluster time from its entries', () => {
  expect(clusterTimeOf(encodeEnvelope(8_204, []))).toBe(8_204);
  expect(clusterTimeOf(new Uint8Array(64))).toBe(0);
});
