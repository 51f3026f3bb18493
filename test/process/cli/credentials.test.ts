/**
 * Rules files, new passwords and imported hashes on a real node. Each test has its own users.
 * @module-tag long
 */
import { hashSync } from 'bcryptjs';
import { afterAll, beforeAll, expect, test } from 'vitest';

import { runCli } from '../../../src/cli/program.ts';
import { verifyPassword } from '../../../src/server/access/authentication/passwords.ts';
import { INITIAL_FEATURE_LEVEL } from '../../../src/wire/versions.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { Processes } from '../../support/harness/processes.ts';
import { fakeIo } from '../../unit/cli/fake-io.ts';

const AS_ROOT = { authorization: `Basic ${btoa('root:secret')}`, 'quorate-request': '1' };

let cluster: Cluster;
let address: string;

beforeAll(async () => {
  cluster = await new Cluster(await Processes.plan({ nodes: 1 })).startOrDispose();
  address = cluster.node('n1').client;
  // A cluster without users has revoked nothing, so it takes a token without the flag.
  const root = await access('password root --print', 'secret');
  await access('apply -', `${root}\ntoken root ${'a'.repeat(64)}`);
});

afterAll(async () => await cluster[Symbol.asyncDispose]());

async function tryAccess(line: string, input = '') {
  const io = fakeIo({ env: { QUORATE_ENDPOINTS: address, QUORATE_USER: 'root:secret' }, input });
  const code = await runCli(['access', ...line.split(' ')], io);
  return { code, out: io.captured.out().trim(), err: io.captured.err() };
}

async function access(line: string, input = ''): Promise<string> {
  const result = await tryAccess(line, input);
  expect(result).toMatchObject({ code: 0 });
  return result.out;
}

async function addToRules(lines: string): Promise<string> {
  const rules = `${await access('export')}\n${lines}`;
  await access('apply -', rules);
  return rules;
}

async function post(route: string, body: unknown, headers: Record<string, string> = {}) {
  const response = await fetch(`http://${address}${route}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify(body),
  });
  return { status: response.status, body: Object(await response.json()) };
}

/** Returns the login token, or null. */
async function logIn(name: string, password: string): Promise<string | null> {
  const { status, body } = await post('/v3/auth/authenticate', { name, password });
  expect([200, 400]).toContain(status);
  return status === 200 ? String(body.token) : null;
}

async function isAccepted(token: string | null): Promise<boolean> {
  const headers = { authorization: `Bearer ${token}` };
  const response = await fetch(`http://${address}/v1/permissions`, { headers });
  await response.arrayBuffer();
  expect([200, 401]).toContain(response.status);
  return response.ok;
}

test.each([
  ['changed', () => access('password changed', 'new'), 'user changed has a different password'],
  ['removed', () => access('password removed --remove'), 'user removed has no password'],
  [
    'deleted',
    async () => await access('apply -', (await access('export')).replace(/^user deleted$/mu, '')),
    'user deleted does not exist',
  ],
])('an old export restores a %s password only with the flag', async (user, revoke, difference) => {
  await access(`password ${user}`, 'leaked');
  const login = await logIn(user, 'leaked');
  const edited = `${await access('export --credentials')}\nuser ${user} observe`;
  await revoke();
  const before = await access('export --credentials');

  for (const line of ['apply - --yes', 'apply - --dry-run']) {
    const { code, out, err } = await tryAccess(line, edited);
    expect({ code, out }).toEqual({ code: 4, out: '' });
    expect(err).toContain(difference);
    expect(err).toContain('--replace-credentials');
    expect(err).not.toContain('scrypt1');
  }
  expect(await access('export --credentials')).toBe(before);
  expect(await logIn(user, 'leaked')).toBeNull();
  expect(await isAccepted(login)).toBe(false);

  await access('apply - --replace-credentials', edited);
  expect(await logIn(user, 'leaked')).not.toBeNull();
});

test('an old export restores a revoked token only with the flag', async () => {
  const token = await access('token add bot');
  const exported = await access('export --credentials');
  await access('token revoke bot');
  expect((await tryAccess('apply -', exported)).err).toMatch(/user bot has no token \w{16}\b/u);
  expect(await isAccepted(token)).toBe(false);
  await access('apply - --replace-credentials', exported);
  expect(await isAccepted(token)).toBe(true);

  const shortened = exported.replace(/^token bot .*/mu, '$& expires 2020-01-01');
  expect((await tryAccess('apply - --replace-credentials', shortened)).err).toContain('cannot be changed');
});

test('a file adds a user with a password without the flag, but removes no password', async () => {
  const line = await access('password ann --print', 'first');
  const edited = `${await access('export --credentials')}\n${line}`;
  await access('apply -', edited);
  expect(await access('apply -', edited)).toBe('');
  const without = edited.replace(line, 'user ann password none');
  expect((await tryAccess('apply -', without)).err).toContain('user ann has a password');
  expect(await logIn('ann', 'first')).not.toBeNull();
});

test('the rules of an earlier GET /v1/access cannot be posted over a changed password', async () => {
  await access('password web', 'leaked');
  const old = Object(await (await fetch(`http://${address}/v1/access`, { headers: AS_ROOT })).json());
  await access('password web', 'new');
  expect(JSON.stringify(await post('/v1/access', old.changes, AS_ROOT))).toContain('ACCESS_CHANGE_REJECTED');
  expect(await logIn('web', 'leaked')).toBeNull();
});

test('a bcrypt hash in a file is no change after a login has converted it', async () => {
  const rules = await addToRules(`user old password ${hashSync('with a space ', 4)}`);
  const login = await logIn('old', 'with a space ');
  expect(await access('apply -', rules)).toBe('');
  expect(await isAccepted(login)).toBe(true);
  await access('password old', 'new');
  expect((await tryAccess('apply -', rules)).err).toContain('user old has a different password');
});

const LONG = 'x'.repeat(71);

test.each([
  ['longer', `${LONG}x-right`, `${LONG}x-wrong`],
  ['cut', `${LONG}x-right`, `${LONG}x`],
  ['exact', `${LONG}x`, `${LONG}x-wrong`],
  ['split', `${LONG}é`, `${LONG}ü`],
  ['wide', `${'é'.repeat(36)}a`, `${'é'.repeat(36)}b`],
  ['repeated', 'abc', 'abc\0abc'],
])('a first login that bcrypt cannot tell apart locks nobody out: %s', async (user, right, first) => {
  await addToRules(`user ${user} password ${hashSync(right, 4)}`);
  const login = await logIn(user, first);
  expect(await logIn(user, right)).not.toBeNull();
  expect(await isAccepted(login)).toBe(true);
  expect(await logIn(user, `y${right.slice(1)}`)).toBeNull();
});

test('a hash that is converted at level 0.3 covers the whole password, as nodes of 0.3 expect', async () => {
  const password = `${LONG}x-right`;
  const converted = await verifyPassword(password, hashSync(password, 4), INITIAL_FEATURE_LEVEL);
  const hash = converted?.hash ?? expect.unreachable('the password is right');
  expect(await verifyPassword(password, hash)).not.toBeNull();
  expect(await verifyPassword(`${LONG}x`, hash)).toBeNull();
});

test('every byte of a new password counts', async () => {
  await access('password native', `${LONG}x`);
  expect(await logIn('native', `${LONG}x-wrong`)).toBeNull();
});

test('the etcd API rejects a new password with a trailing space', async () => {
  const authorization = String(await logIn('root', 'secret'));
  for (const [method, name] of Object.entries({ add: 'spaced', changepw: 'root' })) {
    const { status, body } = await post(
      `/v3/auth/user/${method}`,
      { name, password: 'runner2 ' },
      { authorization },
    );
    expect([status, body.message]).toEqual([400, expect.stringContaining('ends with whitespace')]);
  }
  expect(await access('export')).not.toContain('spaced');
});

test('a failed login names the trailing space of its password', async () => {
  const headers = { authorization: `Basic ${btoa('root:secret ')}` };
  const response = await fetch(`http://${address}/v1/permissions`, { headers });
  expect(await response.text()).toContain('invalid user name or password; the password ends with whitespace');
});

test.each(['12345678', '["12345678"]', 'x12345678'])(
  'the password %s is not in a JSON error',
  async (json) => {
    const body = `{"name": "root", "password": ${json}}`;
    const response = await fetch(`http://${address}/v3/auth/authenticate`, { method: 'POST', body });
    expect(response.status).toBe(400);
    expect(await response.text()).not.toContain('1234');
  },
);

test('a new user whose name has quotes or a carriage return is rejected', async () => {
  expect((await tryAccess('token add ci\r')).err).toContain('carriage return');
  expect((await tryAccess('apply -', `${await access('export')}\nuser 'ci'`)).err).toContain('quot');
  expect(await access('export')).not.toMatch(/user '?ci/u);
});
