import { expect, test } from 'vitest';

import { clusterTimeOf } from '../../../src/storage/log/log-scan.ts';
import { encodeEnvelope } from '../../../src/wire/log/envelope.ts';

test('the cluster time is read from the data of a log entry, and is 0 for data that is all zeros', () => {
  expect(clusterTimeOf(encodeEnvelope(8_204, []))).toBe(8_204);
  expect(clusterTimeOf(new Uint8Array(64))).toBe(0);
});
