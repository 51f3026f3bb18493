import { expect, test } from 'vitest';
import { type AccessRules, NO_RULES } from '../../../src/kv/access/rules.ts';
import { createLoginToken, LOGIN_TTL_MS, LoginTokens } from '../../../src/server/logins/login-tokens.ts';
import {
  ATTEMPT_EVERY_MS,
  MAX_ATTEMPTS,
  PasswordChecks,
} from '../../../src/server/logins/password-checks.ts';
import { derivePasswordKey } from '../../../src/server/logins/passwords.ts';

const [key, otherKey] = await Promise.all([derivePasswordKey('secret'), derivePasswordKey('secret')]);

function rulesWith(passwordHash: string): AccessRules {
  return { ...NO_RULES, users: new Map(['app', 'root'].map((user) => [user, { passwordHash, roles: [] }])) };
}

test('a login token works on any node until it expires or the password is set again', () => {
  const [token, node] = [createLoginToken('app', key, 1_000), new LoginTokens()];
  expect(node.check(token, rulesWith(key.hash), LOGIN_TTL_MS + 999)).toMatchObject({ user: 'app' });
  expect(node.check(token, rulesWith(key.hash), LOGIN_TTL_MS + 1_000)).toBeNull();
  expect(node.check(token, rulesWith(otherKey.hash), 1_000)).toBeNull();
});

test('a login token cannot be given another user or expiry', () => {
  const token = createLoginToken('app', key, 0);
  for (const forged of [token.replace('.YXBw.', '.cm9vdA.'), token.replace(`.${LOGIN_TTL_MS}.`, '.9999999.')])
    expect(new LoginTokens().check(forged, rulesWith(key.hash), 0)).toBeNull();
});

test('after too many wrong passwords even the right one waits, but only for that address', {
  tags: ['long'],
}, async () => {
  let nowMs = 0;
  const checks = new PasswordChecks(() => nowMs);
  const check = (password: string, network = 'a') =>
    checks.check({ user: 'app', password, hash: key.hash, network });
  expect(await check('secret')).toMatchObject({ hash: key.hash });
  // The same wrong password counts once.
  for (let count = 0; count < 2 * MAX_ATTEMPTS; count += 1) expect(await check('old')).toBeNull();
  for (let count = 1; count < MAX_ATTEMPTS; count += 1) expect(await check(`guess ${count}`)).toBeNull();
  await expect(check('secret')).rejects.toMatchObject({ code: 'OVERLOADED' });
  expect(await check('secret', 'b')).not.toBeNull();
  nowMs += ATTEMPT_EVERY_MS;
  expect(await check('secret')).not.toBeNull();
});

test('addresses take turns at hashing', async () => {
  const checks = new PasswordChecks(() => 0);
  const done: string[] = [];
  const hash = async (network: string): Promise<void> =>
    void done.push(await checks.hash('x', network).then(() => network));
  await Promise.all([hash('a'), hash('a'), hash('a'), hash('b')]);
  expect(done).toEqual(['a', 'b', 'a', 'a']);
});
