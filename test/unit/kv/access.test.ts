import { expect, test } from 'vitest';

import { encodeChanges } from '../../../src/kv/access/change-codec.ts';
import type { AccessChange } from '../../../src/kv/access/changes.ts';
import { passwordCredential, tokenCredential } from '../../../src/kv/access/credentials.ts';
import type { Operation, OperationResponse } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { CommittedRequest } from '../../../src/kv/contract/request.ts';
import { StateRestorer } from '../../../src/kv/restore.ts';
import { bytes, put, request, Store } from './store.ts';

const HASH = `scrypt1$${'A'.repeat(22)}$${'B'.repeat(43)}`;
const TOKEN = 'a'.repeat(64);
const APP_KEYS = { permission: 'readwrite', keys: { start: 'app/', end: 'app0' } } as const;

const SETUP: readonly AccessChange[] = [
  { type: 'addUser', user: 'root', passwordHash: HASH },
  { type: 'grantRole', user: 'root', role: 'root' },
  { type: 'addRole', role: 'writer' },
  { type: 'grant', role: 'writer', grant: APP_KEYS },
  { type: 'addUser', user: 'app', passwordHash: HASH },
  { type: 'grantRole', user: 'app', role: 'writer' },
  { type: 'addToken', user: 'app', hash: TOKEN, expiresAtMs: null },
  { type: 'setEnabled', isOn: true },
];

function change(...changes: readonly AccessChange[]): Operation {
  return { type: 'accessChange', ifRevision: 0, changes: encodeChanges(changes) };
}

function secured(): Store {
  const store = new Store();
  expect(store.run(change(...SETUP))).toEqual([{ type: 'accessChange', revision: 1, accessRevision: 2 }]);
  return store;
}

function outcomeOf(response: OperationResponse): string {
  if (response.type !== 'failure') return 'ok';
  return 'reason' in response.failure ? response.failure.reason : response.failure.code;
}

function apply({ machine }: Store, ...requests: readonly CommittedRequest[]): readonly string[] {
  return machine.apply(machine.appliedIndex + 1, 0, requests).map(outcomeOf);
}

function byApp(credential: string, operation = put('app/x', '1')): CommittedRequest {
  return { ...request(operation), principal: 'user:app', credential };
}

test.each<[string, string, AccessChange, string]>([
  [
    'its permission',
    'certificate:1F',
    { type: 'revoke', role: 'writer', grant: APP_KEYS },
    'PERMISSION_DENIED',
  ],
  ['its role', 'certificate:1F', { type: 'deleteRole', role: 'writer' }, 'PERMISSION_DENIED'],
  ['its user', 'certificate:1F', { type: 'deleteUser', user: 'app' }, 'PERMISSION_DENIED'],
  ['its certificate', 'certificate:1F', { type: 'revokeCertificate', serial: '1F' }, 'UNAUTHENTICATED'],
  ['its intermediate CA', 'certificate:1F,A', { type: 'revokeCertificate', serial: 'A' }, 'UNAUTHENTICATED'],
  ['its token', tokenCredential(TOKEN), { type: 'revokeToken', id: TOKEN.slice(0, 16) }, 'UNAUTHENTICATED'],
  [
    'its password',
    passwordCredential(HASH),
    { type: 'setPassword', user: 'app', passwordHash: null },
    'UNAUTHENTICATED',
  ],
])('a write is rejected after %s has gone, even in the same entry', (_what, credential, revocation, code) => {
  expect(apply(secured(), byApp(credential), request(change(revocation)), byApp(credential))).toEqual([
    'ok',
    'ok',
    code,
  ]);
});

test('a repeated write that was applied gets its response, although its permission has gone since', () => {
  const store = secured();
  const [opened] = store.machine.apply(2, 0, [byApp('', { type: 'sessionOpen', ttlMs: 1_000 })]);
  const write = { ...byApp(''), session: opened?.type === 'sessionOpen' ? opened.session : 0n, sequence: 1 };
  const revocation = request(change({ type: 'deleteRole', role: 'writer' }));
  expect(apply(store, write, revocation, write, { ...write, sequence: 2 })).toEqual([
    'ok',
    'ok',
    'ok',
    'PERMISSION_DENIED',
  ]);
});

test('the certificate root has all permissions until it is revoked; other certificates of the user have only theirs', () => {
  const other = put('other', '1');
  const revocation = request(change({ type: 'revokeCertificate', serial: '7' }));
  expect(
    apply(
      secured(),
      byApp('root:7', other),
      byApp('certificate:8', other),
      revocation,
      byApp('root:7', other),
    ),
  ).toEqual(['ok', 'PERMISSION_DENIED', 'ok', 'UNAUTHENTICATED']);
});

test('with TLS a write needs a login, unless the rules allow anonymous clients', () => {
  const write: CommittedRequest = { ...request(put('a', '1')), principal: 'address:10.0.0.7' };
  const tls = change({ type: 'requireTls' });
  const open = change({ type: 'setAnonymous', isOn: true });
  expect(apply(new Store(), write, request(tls), write, request(open), write)).toEqual([
    'ok',
    'ok',
    'UNAUTHENTICATED',
    'ok',
    'ok',
  ]);
});

test.each<[Operation, string]>([
  [change({ type: 'addRole', role: 'new' }, { type: 'addRole', role: 'writer' }), 'role already exists'],
  [change({ type: 'deleteUser', user: 'root' }), 'root is required while authentication is enabled'],
  [
    change({ type: 'setPassword', user: 'root', passwordHash: null }),
    'without TLS, a user with all permissions needs a password',
  ],
  [change({ type: 'addUser', user: 'bob', passwordHash: 'runner2' }), 'malformed access rule changes'],
  [{ type: 'accessChange', ifRevision: 0, changes: bytes('[null]') }, 'malformed access rule changes'],
  [
    { type: 'accessChange', ifRevision: 1, changes: bytes('[]') },
    'the access rules were modified concurrently',
  ],
  [
    change({
      type: 'grant',
      role: 'writer',
      grant: { permission: 'read', keys: { start: 'a'.repeat(3 << 20), end: null } },
    }),
    'access rules exceed the size limit',
  ],
])('a rejected list changes nothing (%#)', (operation, reason) => {
  const store = secured();
  const digest = store.machine.digest();
  expect(apply(store, request(operation))).toEqual([reason]);
  expect(store.machine.digest()).toBe(digest);
  expect([...store.machine.access.rules.roles.keys()]).toEqual(['writer']);
});

test('a snapshot has the rules of its moment, and the digest covers them', () => {
  const { machine } = secured();
  const { rules, revision } = machine.access;
  const capture = machine.capture();
  machine.apply(2, 0, [request(change({ type: 'revokeCertificate', serial: '1' }))]);
  expect(machine.digest()).not.toBe(capture.digest);
  const restorer = new StateRestorer();
  for (const page of capture.pages()) for (const row of page) restorer.add(row);
  const restored = restorer.finish();
  expect(restored.access).toMatchObject({ rules, revision });
  expect(restored.digest()).toBe(capture.digest);
});

test('a deletion reaches the roles and tokens that the same list has given, and no others', () => {
  const store = secured();
  const other = 'b'.repeat(64);
  store.run(
    change(
      { type: 'grantRole', user: 'root', role: 'writer' },
      { type: 'addToken', user: 'app', hash: other, expiresAtMs: null },
      { type: 'revokeToken', id: TOKEN.slice(0, 16) },
      { type: 'addToken', user: 'root', hash: TOKEN, expiresAtMs: null },
      { type: 'deleteUser', user: 'app' },
      { type: 'deleteRole', role: 'writer' },
    ),
  );
  const { users, tokens } = store.machine.access.rules;
  expect([...users]).toMatchObject([['root', { roles: ['root'] }]]);
  expect([...tokens.values()]).toMatchObject([{ user: 'root', hash: TOKEN }]);
});
