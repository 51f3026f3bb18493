import { expect, test } from 'vitest';

import { MAX_LOGINS } from '../../../../src/kv/access/login-table.ts';
import { StateRestorer } from '../../../../src/kv/restore.ts';
import { LoginLifetimes } from '../../../../src/server/access/authentication/login-lifetimes.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import { Store } from '../../kv/store.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const LOGIN = { id: 1n, user: 'app', userId: 2n, passwordHash: '', expiresAtMs: 65 * MINUTE_MS };

function nodeOf(store: Store, isReady = (): boolean => true): LoginLifetimes {
  return new LoginLifetimes({
    ttlMs: HOUR_MS,
    expiryOf: (id) => store.machine.loginExpiry(id),
    isReady,
    write: (operation) =>
      isReady()
        ? Promise.resolve(store.run(operation))
        : Promise.reject(new QuorateError('NO_QUORUM', 'no leader')),
  });
}

test('through a day of use a token is valid on other nodes for an hour more, with few writes', async () => {
  const store = new Store();
  const node = nodeOf(store);
  const other = nodeOf(store);
  for (let nowMs = 0; nowMs < 24 * HOUR_MS; nowMs += MINUTE_MS) {
    node.recordUse(LOGIN, nowMs);
    await node.renew(nowMs);
    expect(other.stateOf(LOGIN, nowMs + HOUR_MS - 1)).toBe('valid');
    expect(other.stateOf(LOGIN, nowMs + 65 * MINUTE_MS)).toBe('expired');
  }
  expect(store.machine.appliedIndex).toBeLessThanOrEqual(24 * 12);
});

test('without a quorum a token stays valid where it is used, and no node calls it expired', async () => {
  const store = new Store();
  let hasMajority = false;
  const node = nodeOf(store, () => hasMajority);
  const other = nodeOf(store, () => hasMajority);
  node.recordUse(LOGIN, HOUR_MS);
  await node.renew(HOUR_MS);
  const laterMs = 90 * MINUTE_MS;
  expect([node.stateOf(LOGIN, laterMs), other.stateOf(LOGIN, laterMs)]).toEqual(['valid', 'unknown']);
  hasMajority = true;
  await node.renew(laterMs);
  expect(other.stateOf(LOGIN, laterMs)).toBe('valid');
});

const RENEWAL = { type: 'loginRenew', userId: 1n, expiresAtMs: 9, ttlMs: 100 } as const;

test('a snapshot has the latest expiry of each token, and no expired ones', () => {
  const store = new Store();
  store.runAt(0, { ...RENEWAL, ids: [1n, 2n] });
  store.runAt(50, { ...RENEWAL, ids: [1n], expiresAtMs: 8 });
  store.runAt(100, { ...RENEWAL, ids: [3n] });
  const restorer = new StateRestorer();
  for (const page of store.machine.capture().pages()) for (const row of page) restorer.add(row);
  const restored = restorer.finish();
  expect([1n, 2n, 3n].map((id) => restored.loginExpiry(id))).toEqual([9, null, 9]);
  expect(restored.digest()).toBe(store.machine.digest());
});

test('a user with too many tokens leaves room for the others', () => {
  const store = new Store();
  const ids = Array.from({ length: MAX_LOGINS / 2 }, (_, at) => BigInt(at));
  store.run({ ...RENEWAL, ids }, { ...RENEWAL, ids: [-1n] }, { ...RENEWAL, userId: 2n, ids: [-2n] });
  expect([-1n, -2n].map((id) => store.machine.loginExpiry(id))).toEqual([null, 9]);
});
