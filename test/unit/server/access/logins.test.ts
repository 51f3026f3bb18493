import { expect, test } from 'vitest';

import { type AccessRules, NO_RULES } from '../../../../src/kv/access/rules.ts';
import { MAX_CACHE_ENTRIES } from '../../../../src/server/access/authentication/credential-cache.ts';
import {
  HashQueue,
  MAX_QUEUED_HASHES,
  MAX_QUEUED_HASHES_PER_ADDRESS,
  MAX_WAIT_MS,
} from '../../../../src/server/access/authentication/hash-queue.ts';
import { createLoginToken, LoginTokens } from '../../../../src/server/access/authentication/login-tokens.ts';
import {
  ATTEMPT_INTERVAL_MS,
  MAX_ATTEMPTS,
  PasswordVerifier,
} from '../../../../src/server/access/authentication/password-verifier.ts';
import { derivePasswordKey } from '../../../../src/server/access/authentication/passwords.ts';
import type { LoginClient } from '../../../../src/server/host/listening.ts';

const [key, otherKey] = await Promise.all([derivePasswordKey('secret'), derivePasswordKey('secret')]);

/** A client on a new connection. */
function from(address: string): LoginClient {
  return { address, connection: {}, hasLeft: () => false };
}

/** A client that leaves unless it is answered at once. */
function impatient(address: string): LoginClient {
  return { ...from(address), hasLeft: () => true };
}

function rulesWith(passwordHash: string): AccessRules {
  return { ...NO_RULES, users: new Map(['app', 'root'].map((user) => [user, { passwordHash, roles: [] }])) };
}

test('a login token works on any node until the password is set again', () => {
  const token = createLoginToken('app', key, 1_000);
  const node = new LoginTokens();
  expect(node.check(token, rulesWith(key.hash))).toMatchObject({ expiresAtMs: 1_000, user: 'app' });
  expect(node.check(token, rulesWith(otherKey.hash))).toBeNull();
});

test('a login token cannot be given another user or expiry', () => {
  const token = createLoginToken('app', key, 0);
  for (const forged of [token.replace('.YXBw.', '.cm9vdA.'), token.replace('.0.', '.9999999.')]) {
    expect(new LoginTokens().check(forged, rulesWith(key.hash))).toBeNull();
  }
});

test('after too many wrong passwords even the correct one waits, but only for that address', {
  tags: ['long'],
}, async () => {
  let nowMs = 0;
  const checks = new PasswordVerifier(() => nowMs);
  const check = (password: string, network = 'a') =>
    checks.check({ user: 'app', password, hash: key.hash, client: from(network) });
  expect(await check('secret')).toMatchObject({ hash: key.hash });
  // The same wrong password counts once.
  for (let count = 0; count < 2 * MAX_ATTEMPTS; count += 1) expect(await check('old')).toBeNull();
  for (let count = 1; count < MAX_ATTEMPTS; count += 1) expect(await check(`guess ${count}`)).toBeNull();
  await expect(check('secret')).rejects.toMatchObject({ code: 'OVERLOADED' });
  expect(await check('secret', 'b')).not.toBeNull();
  nowMs += ATTEMPT_INTERVAL_MS;
  expect(await check('secret')).not.toBeNull();
});

test('addresses take turns at hashing', async () => {
  const checks = new PasswordVerifier(() => 0);
  const done: string[] = [];
  const hash = async (network: string): Promise<void> =>
    void done.push(await checks.hash('x', from(network)).then(() => network));
  await Promise.all([hash('a'), hash('a'), hash('a'), hash('b')]);
  expect(done).toEqual(['a', 'b', 'a', 'a']);
});

/**
 * Returns the login of a node whose time stands still, and at which `app` has logged in from the address
 * `home`.
 */
async function afterFirstLogin() {
  const checks = new PasswordVerifier(() => 0);
  const logIn = async (client: LoginClient, password = 'secret', user = 'app'): Promise<string> =>
    await checks.check({ user, password, hash: user === 'app' ? key.hash : null, client }).then(
      (found) => (found === null ? 'wrong' : 'right'),
      () => 'rejected',
    );
  await logIn(from('home'));
  return logIn;
}

test('guesses from 300 addresses get no responses from the cache, and the user still does', async () => {
  const logIn = await afterFirstLogin();
  const guesses = Array.from({ length: 300 }, (_, at) => logIn(impatient(`a${at}`), `guess ${at}`));
  expect(await Promise.all([logIn(impatient('home')), logIn(impatient('lucky'))])).toEqual([
    'right',
    'rejected',
  ]);
  expect((await Promise.all(guesses)).filter((each) => each === 'wrong')).toHaveLength(1);
});

test('guesses count without being hashed, and invented names neither restore them nor lock a user out', async () => {
  const logIn = await afterFirstLogin();
  for (let at = 0; at < MAX_ATTEMPTS; at += 1) void logIn(impatient('other'), `guess ${at}`);
  for (let at = 0; at < MAX_CACHE_ENTRIES; at += 1) void logIn(impatient('home'), 'x', `user${at}`);
  expect(await Promise.all([logIn(from('home')), logIn(from('other'))])).toEqual(['right', 'rejected']);
});

test('a connection keeps its login while its address has no attempts, until it guesses itself', async () => {
  const logIn = await afterFirstLogin();
  const client = from('home');
  await logIn(client);
  for (let at = 0; at < MAX_ATTEMPTS; at += 1) void logIn(impatient('home'), `guess ${at}`);
  expect(await logIn(from('home'))).toBe('rejected');
  expect(await logIn(client)).toBe('right');
  expect(await logIn(client, 'guess')).toBe('rejected');
  expect(await logIn(client)).toBe('rejected');
});

test('clients with the same password share one hash, also if the first one leaves', async () => {
  const checks = new PasswordVerifier(() => 0);
  void checks.hash('x', from('a'));
  const clients = [impatient('a'), ...Array.from({ length: MAX_QUEUED_HASHES_PER_ADDRESS }, () => from('a'))];
  const results = await Promise.allSettled(
    clients.map((client) => checks.check({ user: 'app', password: 'secret', hash: key.hash, client })),
  );
  expect(results.findLastIndex(({ status }) => status === 'rejected')).toBe(0);
});

test('a quiet address goes first in a full queue, and hashes that have waited too long are dropped', async () => {
  const hashed: string[] = [];
  const queue = new HashQueue<number>(() => (hashed.length < 2 ? 0 : MAX_WAIT_MS));
  const addresses = [...Array.from({ length: 2 * MAX_QUEUED_HASHES }, (_, at) => `a${at % 100}`), 'quiet'];
  await Promise.allSettled(
    addresses.map((each) => queue.add(null, from(each), () => Promise.resolve(hashed.push(each)))),
  );
  expect(hashed).toEqual(['a0', 'quiet']);
});
