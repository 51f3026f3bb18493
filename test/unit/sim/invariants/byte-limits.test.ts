import { expect, test } from 'vitest';

import { STATE_LIMITS } from '../../../../src/kv/cost/limits.ts';
import { checkByteLimits } from '../../../simulator/invariants/service/byte-limits.ts';
import { request } from '../../kv/store.ts';

const LOG = [
  request({ type: 'sessionOpen', ttlMs: 1_000 }),
  { ...request({ type: 'increment', key: Uint8Array.of(1), by: 1n }), session: 1n << 20n, sequence: 1 },
].map((each, at) => ({ index: at + 1, term: 1, rules: '0.4' as const, clusterTimeMs: 0, requests: [each] }));
/** Too little even for the failure that the session stores. */
const TINY = { ...STATE_LIMITS, maxAllBytes: 100 };

test('sessions that store more than their limit are a violation', () => {
  expect(checkByteLimits(LOG, STATE_LIMITS, 0).counts).toEqual({});
  expect(() => checkByteLimits(LOG, { ...TINY, maxResponseBytes: 1_000 }, 0)).toThrow(
    'sessions keep their limit',
  );
});

test('a too large response is a violation unless the limit on responses is scaled down', () => {
  expect(() => checkByteLimits(LOG, TINY, 0)).toThrow('small requests are not too large');
});
