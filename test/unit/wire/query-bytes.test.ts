/**
 * Pins the encoding that is derived from ops/queries.ts: reordering the fields of a row would break existing
 * clients.
 */
import { expect, test } from 'vitest';

import type { MetadataQuery, MetadataResult, QueryName } from '../../../src/ops/queries.ts';
import { packFrame } from '../../../src/wire/frames/frame.ts';
import { anyQuery, queryResult } from '../../../src/wire/messages/shared-shapes.ts';

const key = Uint8Array.of(0x6b);
const owned = { id: 1n, principal: 'node', ttlMs: 2, remainingMs: 3 } as const;
const lease = { ...owned, keyCount: 4 };

const SAMPLES: { readonly [N in QueryName]: readonly [MetadataQuery<N>, MetadataResult<N>] } = {
  leaseInspect: [
    { type: 'leaseInspect', id: 1n, after: key },
    { type: 'leaseInspect', lease, keys: [key] },
  ],
  leaseList: [
    { type: 'leaseList', after: 1n, limit: 2 },
    { type: 'leaseList', leases: [lease], more: true },
  ],
  fenceVerify: [
    { type: 'fenceVerify', waitQueue: key, token: 1 },
    { type: 'fenceVerify', holds: false, current: null },
  ],
  fenceList: [
    { type: 'fenceList', after: null },
    {
      type: 'fenceList',
      fences: [{ prefix: key, waitQueue: Uint8Array.of(1), principal: 'node' }],
      more: true,
    },
  ],
  sessionList: [
    { type: 'sessionList', after: null, limit: 2 },
    { type: 'sessionList', sessions: [{ ...owned, responseCount: 4, responseBytes: 5 }], more: false },
  ],
  keyHistory: [
    { type: 'keyHistory', key, maxRevision: 1, limit: 2 },
    { type: 'keyHistory', revisions: [2], more: true, compactRevision: 1 },
  ],
  leaseLimit: [{ type: 'leaseLimit' }, { type: 'leaseLimit', maxLeases: 2, leaseCount: 1 }],
  clusterTime: [{ type: 'clusterTime' }, { type: 'clusterTime', clusterTimeMs: 7 }],
};

test('the encoding of metadata queries and their results is unchanged', () => {
  const lines = Object.values(SAMPLES).map(([query, result]) => {
    const frames = [packFrame([query], anyQuery), packFrame([result], queryResult)];
    return [query.type, ...frames.map((frame) => Buffer.from(frame).toString('hex'))].join(' ');
  });
  expect(lines).toMatchInlineSnapshot(`
    [
      "leaseInspect 919305d30000000000000001c4016b 91930695d30000000000000001a46e6f646502030491c4016b",
      "leaseList 919306d3000000000000000102 9193079195d30000000000000001a46e6f6465020304c3",
      "fenceVerify 919307c4016b01 919308c2c0",
      "fenceList 919208c0 9193099193c4016bc40101a46e6f6465c3",
      "sessionList 919309c002 91930a9196d30000000000000001a46e6f646502030405c2",
      "keyHistory 91940ac4016b0102 91940b9102c301",
      "leaseLimit 91910b 91930c0201",
      "clusterTime 91910c 91920d07",
    ]
  `);
});
