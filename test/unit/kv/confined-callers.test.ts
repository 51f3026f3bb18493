import { expect, test } from 'vitest';
import type { Caller } from '../../../src/kv/index.ts';
import type { Operation, Reply } from '../../../src/kv/contract/operation.ts';
import { bytes, request, Store } from './store.ts';

const OWNER = 'address:10.0.0.7';
const OTHER = 'address:10.0.0.8';
const LEASE = 7n;

/** Performs an operation of a caller with restricted rights. */
function as(store: Store, caller: Caller, operation: Operation): Reply | undefined {
  const { appliedIndex } = store.machine;
  return store.machine.apply(appliedIndex + 1, 0, [{ ...request(operation), caller, isConfined: true }])[0];
}

function put(key: string, lease: bigint | 'keep'): Operation {
  return { type: 'put', key: bytes(key), value: bytes('v'), conditions: [], returnPrevious: false, lease };
}

test('a caller with restricted rights cannot revoke, renew or use the lease of another caller', () => {
  const store = new Store();
  as(store, OWNER, { type: 'leaseGrant', id: LEASE, ttlMs: 1_000 });
  as(store, OWNER, put('a', LEASE));
  const notFound = { type: 'failure', failure: { code: 'LEASE_NOT_FOUND', lease: LEASE } };
  expect(as(store, OTHER, { type: 'leaseRevoke', id: LEASE })).toMatchObject(notFound);
  expect(as(store, OTHER, put('b', LEASE))).toMatchObject(notFound);
  expect(as(store, OTHER, { type: 'leaseRenew', ids: [LEASE] })).toMatchObject({ ttlsMs: [0] });
  expect(store.get('a')).toMatchObject({ lease: LEASE });
  expect(as(store, OWNER, { type: 'leaseRevoke', id: LEASE })).toMatchObject({ deleted: 1 });
});

test('a caller with restricted rights can overwrite a key and keep the lease that another caller attached', () => {
  const store = new Store();
  as(store, OWNER, { type: 'leaseGrant', id: LEASE, ttlMs: 1_000 });
  as(store, OWNER, put('a', LEASE));
  expect(as(store, OTHER, put('a', 'keep'))).toMatchObject({ type: 'put' });
  expect(store.get('a')).toMatchObject({ lease: LEASE });
});

test('a caller with restricted rights is answered as if the session of another caller did not exist', () => {
  const store = new Store();
  const opened = as(store, 'cert:app', { type: 'sessionOpen', ttlMs: 1_000 });
  const id = opened?.type === 'sessionOpen' ? opened.session : 0n;
  expect(as(store, 'cert:other', { type: 'sessionClose', id })).toMatchObject({ closed: false });
  expect(as(store, 'cert:other', { type: 'resolve', session: id, sequence: 1 })).toMatchObject({
    failure: { code: 'SESSION_EXPIRED' },
  });
  expect(as(store, 'cert:app', { type: 'sessionClose', id })).toMatchObject({ closed: true });
});
