import { afterEach, expect, test, vi } from 'vitest';

import { connectionFromEnvironment } from '../../../src/client/environment.ts';
import { connect } from '../../../src/client/index.ts';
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

test('an option replaces its variable, and an empty variable counts as unset', () => {
  const env = { QUORATE_ENDPOINTS: '', QUORATE_TLS: 'certs', QUORATE_USER: 'ann:a:b' };
  expect(connectionFromEnvironment(env, {})).toEqual([
    DEFAULT_ENDPOINTS,
    { tls: 'certs', user: 'ann', password: 'a:b' },
  ]);
  expect(connectionFromEnvironment(env, { accessToken: 't' })[1]).toEqual({ tls: 'certs', accessToken: 't' });
});

test.each([
  [{ QUORATE_ENDPOINTS: 'http://a' }, /^QUORATE_ENDPOINTS: the URL begins with http:\/\/; use quorate:/u],
  [{ QUORATE_USER: 'secret' }, /^QUORATE_USER takes NAME:PASSWORD$/u],
  [{ QUORATE_USER: 'a:b', QUORATE_ACCESS_TOKEN: 't' }, /not both$/u],
])('the error for %o names the variable', (env, message) => {
  expect(() => connectionFromEnvironment(env, {})).toThrow(message);
});
