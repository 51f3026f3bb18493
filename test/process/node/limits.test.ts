import { expect, test } from 'vitest';

import { caughtUp, stateOf } from '../../support/agreement.ts';
import { startCluster } from '../../support/cluster.ts';

const MAX_KEY_BYTES = 4 * 1024;
const MAX_VALUE_BYTES = 1024 * 1024;

// Guarantees: DATA-1
test('keys and values up to the limit are stored, and larger ones are rejected with a specific error and no change', async () => {
  await using cluster = await startCluster({
    // A failover on a busy machine is recorded in the state, and would change its digest.
    nodes: 1,
    args: ['--max-key-bytes', '4KiB', '--max-value-bytes', '1MiB'],
  });
  // Sessions are part of the state, and a renewal would change it.
  const db = await cluster.connect({ sessions: false });
  const longKey = 'k'.repeat(MAX_KEY_BYTES);
  const bigValue = new Uint8Array(MAX_VALUE_BYTES).fill(7);
  await db.put(longKey, bigValue);
  const kept = await db.get(longKey);
  expect(Buffer.compare(kept?.value ?? Buffer.of(), bigValue)).toBe(0);
  const before = (await caughtUp(cluster)).map(stateOf);

  const rejected = { outcome: 'not-applied', retryable: false };
  await expect(db.put(`${longKey}k`, 'x')).rejects.toMatchObject({ code: 'KEY_TOO_LARGE', ...rejected });
  await expect(db.get(`${longKey}k`)).rejects.toMatchObject({ code: 'KEY_TOO_LARGE', ...rejected });
  await expect(db.put('x', new Uint8Array(MAX_VALUE_BYTES + 1))).rejects.toMatchObject({
    code: 'VALUE_TOO_LARGE',
    ...rejected,
  });
  await expect(db.put('', 'x')).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', ...rejected });

  // Bypasses the SDK, which may check the size before it sends: the node must reject too.
  const [node] = cluster.nodes;
  const url = (key: string): string => `http://${node?.client}/v1/kv/${key}`;
  const overKey = await fetch(url(`${longKey}k`), { method: 'PUT', body: 'x' });
  expect(overKey.status).toBe(413);
  expect(await overKey.json()).toMatchObject({ code: 'KEY_TOO_LARGE' });
  const overValue = await fetch(url('x'), { method: 'PUT', body: new Uint8Array(MAX_VALUE_BYTES + 1) });
  expect(overValue.status).toBe(413);
  expect(await overValue.json()).toMatchObject({ code: 'VALUE_TOO_LARGE' });

  expect((await caughtUp(cluster)).map(stateOf)).toEqual(before);
});
