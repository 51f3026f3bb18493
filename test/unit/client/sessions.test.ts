import { expect, test } from 'vitest';

import { connectWithPlatform } from '../../../src/client/connect.ts';
import { connect, QuorateError } from '../../../src/client/index.ts';
import type { Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import { errorFromFailure } from '../../../src/wire/messages/failure-to-error.ts';
import { ignoreStalls } from '../../support/ignore-stalls.ts';
import { nodePlatform } from '../../support/node-platform.ts';
import { StoreNode } from './store-node.ts';

async function failureOf(call: Promise<unknown>): Promise<QuorateError> {
  const error: unknown = await call.then(
    () => null,
    (thrown: unknown) => thrown,
  );
  if (QuorateError.is(error)) return error;
  throw new Error('the call did not fail');
}

/**
 * Sends a write whose response is lost, and aborts it after it was applied. A time limit could end the call
 * before the write is sent. From then on, all responses to such writes are lost.
 */
async function unheardOf(
  store: StoreNode,
  type: Operation['type'],
  ask: (limits: { readonly signal: AbortSignal }) => Promise<unknown>,
): Promise<QuorateError> {
  const controller = new AbortController();
  store.shouldRespond = (done) => {
    if (done.type === type) queueMicrotask(() => controller.abort());
    return done.type !== type;
  };
  return await failureOf(ask({ signal: controller.signal }));
}

// Guarantees: WRITE-3, WRITE-4
test('resolve reports a pending write as applied with its response, or as not applied if it never arrived', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await db.increment('n');
  const unheard = await unheardOf(store, 'increment', (limits) => db.increment('n', 5n, limits));
  expect(unheard).toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
  expect(await db.resolve(unheard)).toMatchObject({ outcome: 'applied', result: { value: 6n } });
  // The next number of the session, which was not used yet.
  const [session, sequence] = (unheard.details.operation ?? '').split('/');
  const never = `${session}/${Number(sequence) + 1}`;
  expect(await db.resolve(never)).toEqual({ outcome: 'not-applied', error: undefined });
  store.shouldRespond = () => true;
  expect(await failureOf(db.increment('n'))).toMatchObject({
    code: 'WRITE_CANCELED',
    outcome: 'not-applied',
  });
  expect((await db.get('n'))?.text()).toBe('6');
});

test('resolve returns the reason for a rejection whose response was lost, and rejects arguments without a write id', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await db.put('a', '1');
  const unheard = await unheardOf(store, 'put', (limits) => db.put('a', '2', { ifAbsent: true, ...limits }));
  const resolved = await db.resolve(unheard);
  expect(resolved).toMatchObject({ outcome: 'not-applied', error: { code: 'CONFLICT' } });
  expect(await failureOf(db.resolve('nonsense'))).toMatchObject({ code: 'INVALID_ARGUMENT' });
  expect(await failureOf(db.resolve(new QuorateError('CONFLICT', 'no')))).toMatchObject({
    code: 'INVALID_ARGUMENT',
  });
});

// Guarantees: SESSION-2
test('a write that was sent twice to an expired session has an unknown result', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await db.increment('n');
  const unheard = await unheardOf(store, 'increment', (limits) => db.increment('n', 1n, limits));
  const [session = '', sequence] = (unheard.details.operation ?? '').split('/');
  expect(store.node.writes.filter((write) => write.sequence === Number(sequence))).toHaveLength(1);
  store.apply({ type: 'sessionClose', id: BigInt(session) });
  expect(await failureOf(db.resolve(unheard))).toMatchObject({ code: 'SESSION_EXPIRED', outcome: 'unknown' });
  store.shouldRespond = () => true;
  // The next write was sent only once, so it is repeated in a new session automatically.
  expect(await db.increment('n')).toMatchObject({ value: 3n });
});

// Guarantees: WRITE-3, WRITE-4
test('resolving a write of an expired session fails with an explanation and the next step', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await db.increment('n');
  store.shouldRespond = ({ type }) => {
    if (type !== 'increment') return true;
    store.shouldRespond = () => true;
    store.apply({ type: 'sessionClose', id: store.node.writes.at(-1)?.session ?? 0n });
    store.node.connections.at(-1)?.destroy();
    return false;
  };
  const doubtful = await failureOf(db.increment('n'));
  const gone = {
    code: 'SESSION_EXPIRED',
    outcome: 'unknown',
    details: { hint: expect.stringContaining('read') },
  };
  expect(await failureOf(db.resolve(doubtful))).toMatchObject(gone);
});

test('resolve rethrows a SESSION_NOT_OWNED error that it is given', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const doubtful = errorFromFailure({ code: 'SESSION_NOT_OWNED', owner: 'user:before' });
  expect(await failureOf(db.resolve(doubtful))).toStrictEqual(doubtful);
});

test('keys that are put with a lease are listed with that lease, and deleted when it is revoked', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const lease = await db.lease({ ttlMs: 10_000 });
  await db.put('a', '1', { lease });
  await db.put('b', '2', { lease: lease.id });
  await db.put('b', '3', { keepLease: true });
  await db.txn({ do: [{ put: 'c', value: '4', lease }] });
  expect((await db.get('b'))?.lease).toBe(lease.id);
  expect(await db.leases.get(lease.id)).toMatchObject({ ttlMs: 10_000, keyCount: 3, keys: ['a', 'b'] });
  const others = [
    (await db.leases.grant({ ttlMs: 500, id: 7n })).id,
    (await db.leases.grant({ ttlMs: 500, id: 8n })).id,
  ];
  const listed: bigint[] = [];
  for await (const { id } of db.leases.list()) listed.push(id);
  expect(listed).toEqual([7n, 8n, lease.id].toSorted((a, b) => Number(a - b)));
  expect(others).toEqual([7n, 8n]);
  expect(await db.leases.renew(7n)).toBe(500);
  expect(await lease.revoke()).toBe(3);
  expect(await db.get('a')).toBeUndefined();
  expect(await db.leases.get(lease.id)).toBeUndefined();
  const { signal } = new AbortController();
  expect(await failureOf(db.leases.renew(99n, { signal }))).toMatchObject({ code: 'LEASE_NOT_FOUND' });
  expect(await failureOf(db.leases.revoke(99n))).toMatchObject({ code: 'LEASE_NOT_FOUND' });
  expect(await failureOf(db.leases.grant({ ttlMs: 500, id: 7n }))).toMatchObject({ code: 'LEASE_EXISTS' });
  expect(await failureOf(db.put('a', '1', { lease: 99n }))).toMatchObject({ code: 'LEASE_NOT_FOUND' });
});

test('leases above the limit of the cluster are rejected, and the error contains the limit', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  for (let id = 1n; id <= 100_000n; id += 1n) store.apply({ type: 'leaseGrant', id, ttlMs: 1_000 });
  expect(await failureOf(db.leases.grant({ ttlMs: 1_000 }))).toMatchObject({
    code: 'TOO_MANY_LEASES',
    outcome: 'not-applied',
    retryable: true,
    details: { limit: 100_000 },
  });
  await db.leases.revoke(1n);
  expect((await db.leases.grant({ ttlMs: 1_000 })).id).not.toBe(0n);
});

test('a held lease is revoked when the client is closed, and its keys are deleted immediately', async () => {
  await using store = await StoreNode.start();
  await using other = await connect(store.node.url);
  const db = await connect(store.node.url);
  const lease = await db.lease({ ttlMs: 10_000 });
  await db.put('a', '1', { lease });
  await db.close();
  expect(lease.lost.reason).toMatchObject({ code: 'CLOSED' });
  expect(await other.get('a')).toBeUndefined();
  await expect(db.lease({ ttlMs: 10_000 })).rejects.toMatchObject({ code: 'CLOSED' });
});

test('a lease whose grant is acknowledged after its TTL has passed is revoked and granted again', async () => {
  ignoreStalls();
  await using store = await StoreNode.start();
  let lateMs = 0;
  const platform = { ...nodePlatform, now: () => performance.now() + lateMs };
  await using db = await connectWithPlatform(platform, store.node.url, {});
  const done: string[] = [];
  store.beforeWrite = ({ type }) => {
    done.push(type);
    if (done.length === 1) lateMs += 1_200;
  };
  const lease = await db.lease({ ttlMs: 1_000, id: 7n });
  expect([lease.lost.aborted, done]).toEqual([false, ['leaseGrant', 'leaseRevoke', 'leaseGrant']]);
});

// Guarantees: LEASE-5
test('after the host has slept, a listener hears that the lease is lost without waiting for a renewal', async () => {
  await using store = await StoreNode.start();
  let sleptMs = 0;
  const platform = { ...nodePlatform, wallNow: () => Date.now() + sleptMs };
  await using db = await connectWithPlatform(platform, store.node.url, {});
  // The first renewal is due long after the timeout of this test.
  const { lost } = await db.lease({ ttlMs: 600_000 });
  sleptMs = 600_000;
  await new Promise((resolve) => {
    lost.addEventListener('abort', resolve);
  });
  expect(lost.reason).toMatchObject({ code: 'TIMEOUT' });
});

test('a lease that was being granted when the client was closed is revoked too', async () => {
  await using store = await StoreNode.start();
  const db = await connect(store.node.url);
  await db.put('a', '1');
  const coming = failureOf(db.lease({ ttlMs: 10_000 }));
  await db.close();
  expect(await coming).toMatchObject({ code: 'CLOSED' });
  await using other = await connect(store.node.url);
  for await (const lease of other.leases.list()) expect(lease).toBeUndefined();
});

test('resolve reports a transaction with a failed comparison as applied only if it has an otherwise branch', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await db.put('a', '1');
  const put = { put: 'b', value: '2' } as const;
  const whenAbsent = { when: [{ key: 'a', version: 0 }], do: [put] } as const;
  const rejected = await unheardOf(store, 'txn', (limits) => db.txn(whenAbsent, limits));
  expect(await db.resolve(rejected)).toMatchObject({ outcome: 'not-applied', error: { code: 'CONFLICT' } });
  const otherwise = await unheardOf(store, 'txn', (limits) =>
    db.txn({ ...whenAbsent, otherwise: [put] }, limits),
  );
  expect(await db.resolve(otherwise)).toMatchObject({ outcome: 'applied', result: { succeeded: false } });
});

test('an aborted leases.grant leaves its lease for resolve to find, and an aborted db.lease revokes its lease', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await db.put('a', '1');
  const granted = await unheardOf(store, 'leaseGrant', (limits) =>
    db.leases.grant({ ttlMs: 10_000, id: 7n, ...limits }),
  );
  expect(granted).toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
  expect(await db.resolve(granted)).toMatchObject({ outcome: 'applied', result: { lease: 7n } });
  expect(await db.leases.get(7n)).toMatchObject({ ttlMs: 10_000 });

  const revoked = new Promise<void>((resolve) => {
    store.beforeWrite = ({ type }) => {
      if (type === 'leaseRevoke') resolve();
    };
  });
  const kept = await unheardOf(store, 'leaseGrant', (limits) =>
    db.lease({ ttlMs: 10_000, id: 8n, ...limits }),
  );
  await revoked;
  expect(await db.leases.get(8n)).toBeUndefined();
  // No lease is left, and the cluster keeps no response for it.
  expect(await failureOf(db.resolve(kept))).toMatchObject({ code: 'SEQUENCE_ACKNOWLEDGED' });
});

test('a lease that is requested while the client is closing is rejected with CLOSED, and no lease remains', async () => {
  await using store = await StoreNode.start();
  const db = await connect(store.node.url);
  const lease = await db.lease({ ttlMs: 10_000 });
  const others: Promise<QuorateError>[] = [];
  lease.lost.addEventListener('abort', () => void others.push(failureOf(db.lease({ ttlMs: 10_000 }))));
  await db.close();
  expect(await Promise.all(others)).toMatchObject([{ code: 'CLOSED' }]);
  await using other = await connect(store.node.url);
  for await (const { id } of other.leases.list()) expect(id).toBeUndefined();
});
