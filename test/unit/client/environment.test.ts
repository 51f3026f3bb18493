import { inspect } from 'node:util';
import { afterEach, expect, test, vi } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { connectionFromEnvironment } from '../../../src/client/nodejs/environment.ts';
import { DEFAULT_ENDPOINTS } from '../../../src/wire/names/endpoints.ts';
import { ScriptedNode } from './scripted-node.ts';

afterEach(() => {
  vi.unstubAllEnvs();
});

test('connect reads the address and the credentials from the environment only if it gets no URL', async () => {
  await using node = await ScriptedNode.start();
  const logins: boolean[] = [];
  node.onRequest((headers) => logins.push(String(headers['sec-websocket-protocol']).includes('token')));
  vi.stubEnv('QUORATE_ENDPOINTS', node.address);
  vi.stubEnv('QUORATE_USER', 'ann:secret');
  await (await connect()).close();
  await (await connect({ clientName: 'mine' })).close();
  await (await connect(node.url)).close();
  expect(logins).toEqual([true, true, false]);
  expect(node.hellos[1]?.client).toBe('mine');
});

test('an option replaces its variable, and an empty credential counts as unset', () => {
  const env = { QUORATE_ACCESS_TOKEN: '', QUORATE_TLS: 'certs', QUORATE_USER: 'ann:a:b' };
  expect(connectionFromEnvironment(env, {})).toEqual([
    DEFAULT_ENDPOINTS,
    { tls: 'certs', user: 'ann', password: 'a:b' },
  ]);
  expect(connectionFromEnvironment(env, { accessToken: 't' })[1]).toEqual({ tls: 'certs', accessToken: 't' });
});

test.each([
  [{ QUORATE_ENDPOINTS: 'http://a' }, /^QUORATE_ENDPOINTS: unsupported URL scheme http:\/\/; use quorate:/u],
  [{ QUORATE_ENDPOINTS: '' }, /^QUORATE_ENDPOINTS is set but empty/u],
  [{ QUORATE_CONTEXT: 'staging' }, /^QUORATE_CONTEXT is "staging", but the SDK does not use contexts/u],
  [{ QUORATE_USER: 'secret' }, /^QUORATE_USER must be NAME:PASSWORD$/u],
  [{ QUORATE_USER: 'a:b', QUORATE_ACCESS_TOKEN: 't' }, /not both$/u],
])('the error for %o names the variable', (env, message) => {
  expect(() => connectionFromEnvironment(env, {})).toThrow(message);
});

test('a login in the URL is sent like that of the options, which replace it', async () => {
  await using node = await ScriptedNode.start();
  const logins = new Set<unknown>();
  node.onRequest((headers) => logins.add(headers['sec-websocket-protocol']));
  const password = 'se:cr@et,/é';
  vi.stubEnv('QUORATE_ENDPOINTS', `ann:${password}@${node.address}`);
  vi.stubEnv('QUORATE_USER', 'bob:other');
  for (const [url, options] of [
    [node.url, { user: 'ann', password }],
    [`quorate://ann:${encodeURIComponent(password)}@${node.address}`, {}],
    [`quorate://ann@${node.address}`, { password }],
    [`quorate://bob:other@${node.address}`, { user: 'ann', password }],
    [undefined, {}],
  ] as const) {
    await using db = await connect(url, options);
    expect(inspect([db, db.status()], { depth: null })).not.toContain('ann:');
  }
  expect(logins.size).toBe(1);
});

test.each([
  'quorate://ann:runner2@127.0.0.1:1',
  'quorate://ann:runner2@',
  'quorate://ann:runner2@a,',
  'quorate://ann:a@runner2@a:0',
  'quorate://ann:runner2%@a',
  'quorate://ann:runner2',
  'quorate://runner2@a',
  'quorate://a?password=runner2',
  'redis://ann:runner2@a',
])('the error for %s does not repeat the password', async (url) => {
  const error = await connect(url, { timeoutMs: 50 }).catch((thrown: unknown) => thrown);
  expect(error).toHaveProperty('code');
  expect(inspect(error, { depth: null })).not.toContain('runner2');
});
