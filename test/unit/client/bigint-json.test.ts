import { expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { StoreNode } from './store-node.ts';

test('all results of the SDK can be logged as JSON, and still contain bigints', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const lease = await db.lease({ ttlMs: 60_000 });
  const lock = await db.lock('jobs', { label: 'me' });
  const put = await db.put('a', '1', { lease, returnPrevious: true });
  const counted = await db.increment('count', 5n);
  const txn = await db.txn({ do: [{ increment: 'count' }, { get: 'a' }, { scan: { prefix: '' } }] });
  const state = (await db.leases.list().next()).value;
  const details = await db.leases.get(lease.id);
  const granted = await db.leases.grant({ ttlMs: 60_000, id: 7n });
  const queue = db.queue('mails');
  await queue.push('mail');
  const results = {
    put,
    counted,
    txn,
    lease,
    granted,
    state,
    details,
    lock,
    lockStatus: await db.lockStatus('jobs'),
    job: await queue.take(),
    getWithMetadata: await db.getWithMetadata('a'),
    status: db.status(),
    fence: await db.verify(lock),
    prefixes: await db.fences.list().next(),
    session: (await db.sessions.list().next()).value,
    deleted: await db.delete('a', { returnPrevious: true }),
  };
  const logged: object = JSON.parse(JSON.stringify(results));
  const id = String(lease.id);
  expect(logged).toMatchObject({
    counted: { value: '5', revision: counted.revision },
    txn: { results: [{ value: '6' }, { lease: id }, {}] },
    lease: { id, ttlMs: 60_000 },
    granted: { id: '7', ttlMs: 60_000 },
    state: { ttlMs: 60_000 },
    session: { id: expect.stringMatching(/^\d+$/u) },
    details: { id, keys: ['a'] },
    lockStatus: { holder: { label: 'me', token: lock.token } },
  });
  expect(counted).toEqual({ value: 5n, revision: counted.revision });
  expect(details?.id).toBe(lease.id);
});
