import { expect, test } from 'vitest';

import { campaign } from '../../../src/etcd/calls/election.ts';
import { grantLease } from '../../../src/etcd/calls/leases.ts';
import { lock } from '../../../src/etcd/calls/lock.ts';
import { joinQueue } from '../../../src/etcd/calls/wait-queue.ts';
import { put, Store } from '../kv/store.ts';
import { callOn } from './store-call.ts';

const REQUEST = { name: Buffer.from('job'), lease: 16n, value: Buffer.from('me') };

test.for([
  { method: 'Lock', acquire: lock },
  { method: 'Campaign', acquire: campaign },
])('$method needs no read after its commit if nobody else waits', async ({ acquire }) => {
  const store = new Store();
  for (const neighbor of ['job', 'job.', 'job0']) store.response(put(neighbor, ''));
  let readCount = 0;
  const call = callOn(store, () => {
    readCount += 1;
  });
  await grantLease({ ID: REQUEST.lease, TTL: 60 }, call);
  const before = store.machine.revision;
  const { header } = await acquire(REQUEST, call);
  expect({ readCount, revision: header?.revision }).toEqual({ readCount: 0, revision: before + 1 });
});

test.for(['job/0f', 'job/11'])(
  'a client that joins after %s is not first, also if it asks again',
  async (holder) => {
    const store = new Store();
    store.response(put(holder, ''));
    const call = callOn(store, () => {});
    await grantLease({ ID: REQUEST.lease, TTL: 60 }, call);
    expect((await joinQueue(REQUEST, call)).firstAt).toBeNull();
    expect((await joinQueue(REQUEST, call)).firstAt).toBeNull();
  },
);
