/** Sources of the cluster and the credentials that contradict each other, and contexts files edited by hand. */
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';

import { addClientFlags } from '../../../src/cli/arguments/client-flags.ts';
import { resolveConnection } from '../../../src/cli/arguments/resolve-connection.ts';
import { buildProgram, runCli } from '../../../src/cli/program.ts';
import { connectionFromEnvironment } from '../../../src/client/nodejs/environment.ts';
import { StoreNode } from '../client/store-node.ts';
import { fakeIo } from './fake-io.ts';

let store: StoreNode;
let dir: string;

beforeAll(async () => {
  store = await StoreNode.start();
  store.put('k', 'v');
  dir = await mkdtemp(path.join(tmpdir(), 'quorate-contexts-'));
  await mkdir(path.join(dir, 'quorate'));
});

beforeEach(async () => {
  const contexts = {
    staging: { endpoints: '127.0.0.1:1,127.0.0.1:2', user: 'ann:hunter2' },
    secure: { endpoints: 'quorates://127.0.0.1:1,127.0.0.1:2', user: 'ann:hunter2' },
    local: { endpoints: store.node.url },
  };
  await writeContexts(JSON.stringify({ contexts }));
});

afterAll(async () => {
  await store[Symbol.asyncDispose]();
  await rm(dir, { recursive: true });
});

async function writeContexts(text: string): Promise<void> {
  await writeFile(path.join(dir, 'quorate/contexts.json'), text, { mode: 0o600 });
}

async function quorate(line: string, env: Record<string, string> = {}) {
  const io = fakeIo({ env: { XDG_CONFIG_HOME: dir, QUORATE_ENDPOINTS: store.node.url, ...env } });
  return { code: await runCli(line.split(' '), io), out: io.captured.out(), err: io.captured.err() };
}

/** Returns the connection of a command, without connecting. */
async function resolve(words: readonly string[], env: Record<string, string>): Promise<object> {
  const io = fakeIo({ env: { XDG_CONFIG_HOME: dir, ...env } });
  const command = addClientFlags(buildProgram(io, () => {}).createCommand());
  await resolveConnection(command.parse(words, { from: 'user' }), io);
  return command.opts();
}

test.each([
  [{ QUORATE_CONTEXT: 'staging' }, 'selects "staging" (127.0.0.1:1,127.0.0.1:2), but QUORATE_ENDPOINTS is'],
  [{ QUORATE_CONTEXT: 'stagign' }, 'context "stagign" not found'],
  [{ QUORATE_CONTEXT: '' }, 'QUORATE_CONTEXT is set but empty'],
  [{ QUORATE_USER: 'a:b', QUORATE_ACCESS_TOKEN: 't' }, 'either QUORATE_ACCESS_TOKEN or QUORATE_USER'],
])('%j next to QUORATE_ENDPOINTS deletes nothing', async (env, problem) => {
  const { code, err } = await quorate('delete k', env);
  expect(err).toContain(problem);
  expect({ code, revision: store.revision }).toEqual({ code: 2, revision: 2 });
});

test('no context can be made current while a variable selects another cluster', async () => {
  const { code, err } = await quorate('context use staging');
  expect({ code, err }).toEqual({ code: 2, err: expect.stringContaining('unset QUORATE_ENDPOINTS') });
  expect((await quorate('context list')).out).not.toContain('yes');
  expect(await quorate('context use local')).toMatchObject({ code: 0, err: 'switched to context local\n' });
});

test.each([
  [{ QUORATE_ENDPOINTS: '"127.0.0.1:1"' }, 'it begins with a quotation mark'],
  [{ QUORATE_ENDPOINTS: '127.0.0.1:1 # prod' }, 'it contains a comment'],
  [{ QUORATE_TLS: 'certs/root ' }, 'the path ends with whitespace'],
])('the error for %j names the cause', async (env, problem) => {
  expect(await quorate('get k', env)).toMatchObject({ code: 2, err: expect.stringContaining(problem) });
});

test('both variables may be set if their addresses agree, or if a flag selects the cluster', async () => {
  const env = { QUORATE_CONTEXT: 'staging', QUORATE_ENDPOINTS: 'quorate://127.0.0.1:2,127.0.0.1:1' };
  expect(await resolve([], env)).toMatchObject({ user: 'ann:hunter2' });
  expect(await quorate('get k --context local', env)).toMatchObject({ out: 'v' });
  expect(await quorate(`get k --endpoints ${store.node.url}`, env)).toMatchObject({ out: 'v' });
});

test('the SDK accepts QUORATE_CONTEXT only with the same addresses', () => {
  const env = { XDG_CONFIG_HOME: dir, QUORATE_ENDPOINTS: store.node.url };
  expect(connectionFromEnvironment({ ...env, QUORATE_CONTEXT: 'local' }, {})[0]).toBe(store.node.url);
  expect(() => connectionFromEnvironment({ ...env, QUORATE_CONTEXT: 'staging' }, {})).toThrow(
    'QUORATE_CONTEXT',
  );
});

test("a context's password is sent only to its own endpoints, and keeps its TLS", async () => {
  await expect(
    resolve(['--context', 'staging', '--endpoints', '127.0.0.1:1,127.0.0.1:3'], {}),
  ).rejects.toThrow('are not sent to 127.0.0.1:3');
  const secure = { endpoints: 'quorates://127.0.0.1:2', user: 'ann:hunter2' };
  expect(await resolve(['--context', 'secure', '--endpoints', '127.0.0.1:2'], {})).toMatchObject(secure);
});

test('ETCDCTL_ENDPOINTS does not silently select the default cluster', async () => {
  await expect(resolve([], { ETCDCTL_ENDPOINTS: 'http://127.0.0.1:1' })).rejects.toThrow('ETCDCTL_ENDPOINTS');
  expect(await resolve([], { ETCDCTL_ENDPOINTS: 'http://localhost:7400' })).toMatchObject({
    endpoints: undefined,
  });
  expect(await quorate('get k', { ETCDCTL_ENDPOINTS: 'http://127.0.0.1:1' })).toMatchObject({ out: 'v' });
});

test('lock hands only the endpoints to its command', async () => {
  const check = 'process.exit(process.env.QUORATE_CONTEXT===undefined?7:1)';
  const line = `lock a --context local -- ${process.execPath} -e ${check}`;
  await using other = await StoreNode.start();
  await writeContexts(JSON.stringify({ contexts: { local: { endpoints: other.node.url } } }));
  expect(await quorate(line, { QUORATE_CONTEXT: 'staging' })).toMatchObject({ code: 7, err: '' });
});

test.each([
  ['{"contexts": {\n  "a": {"accessToken": "hunter2",}}}', 'line 2, column 33: trailing comma'],
  ['{"contexts": {"a": {"accessToken": hunter2}}}', 'line 1, column 36: expected a value'],
  ['{"contexts": {"a": {"user": "ann:hunter2}}}', 'line 1, column 29: the string is not closed'],
  ['{\n// hunter2\n"contexts": {}}', 'line 2, column 1: JSON does not allow comments'],
  ['{"contexts": {"a": {}, "a": {}}}', 'line 1, column 24: the field "a" appears twice'],
  ['{"curent": "a", "contexts": {}}', 'the field "curent" is not allowed; expected current, contexts'],
  ['{"contexts": []}', 'the field "contexts" must be an object'],
  ['{"contexts": {"a": "hunter2"}}', 'context "a" must be an object'],
  ['{"contexts": {"a": {}}}', 'the field "endpoints" of context "a" is missing'],
  ['{"contexts": {"a": {"endpoints": "a", "tls": null}}}', 'the field "tls" of context "a" must be a string'],
  ['{"contexts": {"a": {"endpoints": "a", "hunter2": ""}}}', 'a field of context "a" is not allowed'],
  ['', 'line 1, column 1: expected a value'],
])('the error for the contexts file %j names the place, and no secret', async (text, problem) => {
  await writeContexts(text);
  const { err } = await quorate('context list');
  expect(err).toMatch(/^error\[CONFIG_INVALID\]: cannot load .*contexts\.json: /u);
  expect(err).toContain(problem);
  expect(err).not.toContain('hunter2');
});
