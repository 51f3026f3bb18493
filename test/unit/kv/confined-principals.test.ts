import { expect, test } from 'vitest';
import type { Principal } from '../../../src/kv/index.ts';
import type { Operation, OperationResponse } from '../../../src/kv/contract/operation-and-query-types.ts';
import { applyRules } from '../../support/access-rules.ts';
import { bytes, request, Store } from './store.ts';

const OWNER = 'user:app';
const OTHER = 'user:other';
const LEASE = 7n;

function storeWithRules(): Store {
  const store = new Store();
  as(store, 'node', applyRules('user app readwrite *\nuser other readwrite *'));
  return store;
}

/** Performs an operation of a principal. */
function as(store: Store, principal: Principal, operation: Operation): OperationResponse | undefined {
  const { appliedIndex } = store.machine;
  return store.machine.apply(appliedIndex + 1, 0, [{ ...request(operation), principal }])[0];
}

function put(key: string, lease: bigint | 'keep'): Operation {
  return { type: 'put', key: bytes(key), value: bytes('v'), conditions: [], returnPrevious: false, lease };
}

test('a principal with restricted rights cannot revoke, renew or use the lease of another principal', () => {
  const store = storeWithRules();
  as(store, OWNER, { type: 'leaseGrant', id: LEASE, ttlMs: 1_000 });
  as(store, OWNER, put('a', LEASE));
  const notFound = { type: 'failure', failure: { code: 'LEASE_NOT_FOUND', lease: LEASE } };
  expect(as(store, OTHER, { type: 'leaseRevoke', id: LEASE })).toMatchObject(notFound);
  expect(as(store, OTHER, put('b', LEASE))).toMatchObject(notFound);
  expect(as(store, OTHER, { type: 'leaseRenew', ids: [LEASE] })).toMatchObject({ ttlsMs: [0] });
  expect(store.get('a')).toMatchObject({ lease: LEASE });
  expect(as(store, OWNER, { type: 'leaseRevoke', id: LEASE })).toMatchObject({ deleted: 1 });
});

test('a principal with restricted rights can overwrite a key and keep the lease that another principal attached', () => {
  const store = storeWithRules();
  as(store, OWNER, { type: 'leaseGrant', id: LEASE, ttlMs: 1_000 });
  as(store, OWNER, put('a', LEASE));
  expect(as(store, OTHER, put('a', 'keep'))).toMatchObject({ type: 'put' });
  expect(store.get('a')).toMatchObject({ lease: LEASE });
});

test('a principal with restricted rights is answered as if the session of another principal did not exist', () => {
  const store = storeWithRules();
  const opened = as(store, 'user:app', { type: 'sessionOpen', ttlMs: 1_000 });
  const id = opened?.type === 'sessionOpen' ? opened.session : 0n;
  expect(as(store, 'user:other', { type: 'sessionClose', id })).toMatchObject({ closed: false });
  expect(as(store, 'user:other', { type: 'resolve', session: id, sequence: 1 })).toMatchObject({
    failure: { code: 'SESSION_EXPIRED' },
  });
  expect(as(store, 'user:app', { type: 'sessionClose', id })).toMatchObject({ closed: true });
});
