import { once } from 'node:events';
import { mkdtemp, readdir, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Worker } from 'node:worker_threads';
import { afterEach, beforeEach, expect, expectTypeOf, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import type { SettingKey } from '../../../src/server/config/setting-definitions.ts';
import { type NodeSettingOptions, startNode } from '../../../src/server/index.ts';
import { freePorts } from '../../support/harness/free-ports.ts';
import { quorate } from '../cli/cli-process.ts';

const BUILT_SERVER = new URL('../../../dist/server/index.js', import.meta.url).href;
const START_IN_WORKER = `import(${JSON.stringify(BUILT_SERVER)})
  .then(({ startNode }) => startNode({ id: 'a', data: require('node:worker_threads').workerData, port: 0 }))
  .then((node) => node.stop())`;

let data: string;

beforeEach(async () => {
  data = await mkdtemp(path.join(tmpdir(), 'quorate-embedded-'));
});

afterEach(async () => {
  await rm(data, { recursive: true });
});

test.each(['real', 'link'])(
  'a second node in a worker thread is rejected at the %s path, and the first keeps its lock',
  async (name) => {
    const real = path.join(data, 'real');
    await using _ = await startNode({ id: 'a', data: real, port: 0 });
    await symlink(real, path.join(data, 'link'));
    const second = new Worker(START_IN_WORKER, { eval: true, workerData: path.join(data, name) });
    await expect(once(second, 'exit')).rejects.toMatchObject({ code: 'DATA_LOCKED' });
    const { err } = await quorate(['snapshot', 'save', path.join(data, 'copy'), '--data', real]);
    expect(err).toContain('DATA_LOCKED');
  },
);

test('a node without peers serves on a free port, and finds its data at the next start', async () => {
  const said: string[] = [];
  const say = (_facts: object, message: string): void => void said.push(message);
  const log = { error: say, warn: say, info: say, debug: say };
  {
    await using node = await startNode({ id: 'a', data, port: 0, log });
    await using db = await connect(node.url);
    await db.put('key', 'value');
    expect(node.status().members).toMatchObject([{ client: new URL(node.url).host }]);
    expect(JSON.stringify(node.status().members)).not.toContain(':0"');
    await expect(startNode({ id: 'a', data, port: 0 })).rejects.toMatchObject({ code: 'DATA_LOCKED' });
    const port = Number(new URL(node.url).port);
    await expect(startNode({ id: 'a', data, port })).rejects.toMatchObject({ code: 'ADDRESS_IN_USE' });
  }
  expect(said).toContainEqual(expect.stringContaining('ready'));

  await using node = await startNode({ id: 'a', data, client: '127.0.0.1:0' });
  await using db = await connect(node.url);
  expect((await db.get('key'))?.text()).toBe('value');
});

test.each<readonly [object, string, string]>([
  [{ id: undefined }, 'id is not set', 'set "id" in the options of startNode'],
  [{ heartbeatMS: 50 }, '"heartbeatMS" in the options of startNode is not a setting', '"heartbeatMs"'],
  [{ ports: 0 }, '"ports" in the options', 'did you mean "port"?'],
  [{ maxValueBytes: 1n }, 'maxValueBytes is 1n in the options of startNode; allowed: a size', ''],
  [{ port: '80' }, "port is '80'", ''],
  [{ client: '127.0.0.1:0' }, 'port and client are mutually exclusive', ''],
  [{ port: undefined, client: '0.0.0.0:0' }, 'which is reachable from other hosts', ''],
  [{ peers: { a: '127.0.0.1:1' } }, 'cluster is not set', ''],
  [{ log: true }, 'log must have the methods', ''],
  [{ log: console, logLevel: 'info' }, 'log and logLevel are mutually exclusive', ''],
])('startNode rejects wrong options, and creates nothing: %#', async (options, message, hint) => {
  const error: unknown = await startNode({ id: 'a', data, port: 0, ...options }).catch(
    (cause: unknown) => cause,
  );
  expect(error).toMatchObject({ code: 'CONFIG_INVALID', message: expect.stringContaining(message) });
  expect(String(Object(error).details.hint)).toContain(hint);
  expect(await readdir(data)).toEqual([]);
});

test('every setting of the table has a typed option', () => {
  expectTypeOf<keyof NodeSettingOptions>().toEqualTypeOf<SettingKey>();
  expectTypeOf<NodeSettingOptions['data']>().toEqualTypeOf<string>();
  expectTypeOf<NodeSettingOptions['client']>().toEqualTypeOf<string | undefined>();
  expectTypeOf<NodeSettingOptions['heartbeatMs']>().toEqualTypeOf<number | undefined>();
});

test('a node with peers waits for init, and its ready promise rejects at a stop', async () => {
  const peers = { a: '127.0.0.1:1', b: '127.0.0.1:2' };
  const peer = `127.0.0.1:${(await freePorts(1)).join('')}`;
  const node = await startNode({ id: 'a', data, port: 0, cluster: 'c', peers, peer, logLevel: 'silent' });
  expect(node.status().waitingFor).toContain('quorate init');
  await node.stop();
  await expect(node.ready).rejects.toMatchObject({ code: 'SHUTTING_DOWN' });
});
