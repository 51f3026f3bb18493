import { expect, test } from 'vitest';

import type { Operation, OperationResponse } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { Principal } from '../../../src/kv/index.ts';
import { applyRules } from '../../support/access-rules.ts';
import { bytes, PAGE, request, Store } from './store.ts';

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

test('a principal with restricted permissions cannot revoke, renew or use the lease of another principal', () => {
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

test('a principal with restricted permissions can overwrite a key and keep the lease that another principal attached', () => {
  const store = storeWithRules();
  as(store, OWNER, { type: 'leaseGrant', id: LEASE, ttlMs: 1_000 });
  as(store, OWNER, put('a', LEASE));
  expect(as(store, OTHER, put('a', 'keep'))).toMatchObject({ type: 'put' });
  expect(store.get('a')).toMatchObject({ lease: LEASE });
});

test('a principal with restricted permissions is treated as if the session of another principal did not exist', () => {
  const store = storeWithRules();
  const opened = as(store, 'user:app', { type: 'sessionOpen', ttlMs: 1_000 });
  const id = opened?.type === 'sessionOpen' ? opened.session : 0n;
  expect(as(store, 'user:other', { type: 'sessionClose', id })).toMatchObject({ closed: false });
  expect(as(store, 'user:other', { type: 'resolve', session: id, sequence: 1 })).toMatchObject({
    failure: { code: 'SESSION_EXPIRED' },
  });
  expect(as(store, 'user:app', { type: 'sessionClose', id })).toMatchObject({ closed: true });
});

test.for<[string, Principal, { shared?: true }]>([
  ['from before logins were required', 'address:10.0.0.1', {}],
  ['without a known owner', 'node', {}],
  ['that another user shares', OTHER, { shared: true }],
])('the permissions to its 1,000 keys decide who uses a lease %s', ([, grantee, options]) => {
  const store = new Store();
  as(store, grantee, { type: 'leaseGrant', id: LEASE, ttlMs: 1_000, ...options });
  store.run(...Array.from({ length: 1_000 }, (_, at) => put(`${at % 2 === 0 ? 'a' : 'c'}/${at}`, LEASE)));
  store.run(applyRules('user app write a/* write c/*'));
  const step = {
    type: 'put',
    key: bytes('a/0'),
    value: 'keep',
    conditions: [],
    returnPrevious: false,
    lease: LEASE,
  } as const;
  const uses: readonly Operation[] = [
    { type: 'leaseRenew', ids: [404n, LEASE] },
    step,
    { type: 'txn', when: [], do: [step], otherwise: [] },
    { type: 'leaseRevoke', id: LEASE },
  ];
  const useAll = (): unknown[] => uses.map((operation) => as(store, OWNER, operation));

  store.run(put('b', LEASE));
  const failure = { code: 'PERMISSION_DENIED' };
  expect(useAll()).toMatchObject([{ failure }, { failure }, { failure: { cause: failure } }, { failure }]);
  store.run(put('b', 0n));
  expect(useAll()).toMatchObject([
    { ttlsMs: [0, 1_000] },
    { type: 'put' },
    { type: 'txn' },
    { deleted: 1_000 },
  ]);
});

test('a user who may only read can renew a shared lease without keys, but neither revoke it nor learn its owner', () => {
  const store = new Store();
  as(store, OWNER, { type: 'leaseGrant', id: LEASE, ttlMs: 1_000, shared: true });
  store.run(applyRules('user other read *'));
  expect(as(store, OTHER, { type: 'leaseRenew', ids: [LEASE] })).toMatchObject({ ttlsMs: [1_000] });
  expect(as(store, OTHER, { type: 'leaseRevoke', id: LEASE })).toMatchObject({
    failure: { code: 'PERMISSION_DENIED' },
  });
  const query = { type: 'leaseInspect', id: LEASE, after: null } as const;
  expect(store.machine.queryInSteps(query, PAGE, 0, { principal: OTHER })).toMatchObject({
    lease: { principal: 'node' },
  });
});
