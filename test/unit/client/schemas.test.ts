import { inspect } from 'node:util';

import * as v from 'valibot';
import { expect, expectTypeOf, test } from 'vitest';

import { connectWithPlatform } from '../../../src/client/connect.ts';
import { type Codec, connect, json } from '../../../src/client/index.ts';
import { msgpack } from '../../../src/client/msgpack/index.ts';
import { nodePlatform } from '../../support/scenarios/node-platform.ts';
import { StoreNode } from './store-node.ts';

const SERVER = v.object({ port: v.pipe(v.number(), v.minValue(1)) });
const LENGTH = v.pipe(
  v.string(),
  v.transform((text) => text.length),
);

function copyOf(source: object | undefined): object {
  return { ...source };
}

test.each([
  ['json', json],
  ['msgpack', msgpack],
])('%s with a schema rejects writes and reads of a value that does not match', async (_, codec) => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const servers = db.withCodec(codec(SERVER));
  await expect(servers.put('a', { port: 0 })).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    message: expect.stringContaining('port: '),
  });
  expect(await db.get('a')).toBeUndefined();
  await db.withCodec(codec()).put('a', { port: 0 });
  const entry = await servers.get('a');
  expect(() => entry?.value).toThrow(/"a" .* port: /u);
  expect(inspect(entry)).toContain('modRevision');
});

test('a schema gives the types, and transforms a value once', async () => {
  expectTypeOf(json(LENGTH)).toEqualTypeOf<Codec<string, number>>();
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await db.withCodec(json(LENGTH)).put('a', 'four');
  expect((await db.withCodec(json(LENGTH)).get('a'))?.value).toBe(4);
  expect((await db.get('a'))?.json(LENGTH)).toBe(4);
});

test('a value that could not be read back, an asynchronous schema and any other argument are rejected', () => {
  expect(() => json(v.date()).encode(new Date(0))).toThrow('Expected Date');
  expect(() => json(v.objectAsync({})).encode({})).toThrow('asynchronous');
  for (const other of [null, {}, String])
    expect(() => Reflect.apply(json, undefined, [other])).toThrow('must implement Standard Schema');
});

test('a copy of an entry has its value, unless only keys were read', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const numbers = db.withCodec(json());
  await numbers.put('a', 1);
  expect(copyOf(await db.get('a'))).toMatchObject({ key: 'a', value: Uint8Array.of(49) });
  expect(copyOf(await numbers.get('a'))).toMatchObject({ key: 'a', value: 1 });
  expect(structuredClone(await numbers.get('a'))).toMatchObject({ value: 1 });
  const [page] = (await numbers.txn({ do: [{ scan: { prefix: 'a' }, keysOnly: true }] })).results;
  const keys = [...page.entries];
  for await (const entry of numbers.scan({ prefix: 'a' }, { keysOnly: true })) keys.push(entry);
  expect(keys.map((entry) => 'value' in copyOf(entry))).toEqual([false, false]);
});

test('a copy of a job has its payload, and a job with a bad payload can be logged', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const queue = db.withCodec(json()).queue('jobs');
  await queue.push(1);
  const { id } = await db.queue('jobs').push('not JSON');
  await using job = await queue.take();
  expect(copyOf(job)).toMatchObject({ value: 1 });
  expect(JSON.stringify(await queue.get(id))).toContain('VALUE_INVALID');
});

test('a cache keeps the last good value of a key, and reports each bad one', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await db.put('a', '{"port":1}');
  await db.put('b', 'never good');
  const reports: string[] = [];
  await using cache = await db
    .withCodec(json(SERVER))
    .cache({ prefix: '' }, { onError: ({ code }, { key }) => void reports.push(`${code} ${key}`) });
  const portsAfter = async (write: Promise<{ readonly revision: number }>): Promise<readonly number[]> => {
    await cache.waitFor((await write).revision);
    return [...cache].map(({ value }) => value.port);
  };
  expect(await portsAfter(db.put('a', '{"port":"x"}'))).toEqual([1]);
  expect(await portsAfter(db.put('a', '{'))).toEqual([1]);
  expect(await portsAfter(db.put('a', '{"port":2}'))).toEqual([2]);
  expect(await portsAfter(db.delete('a'))).toEqual([]);
  expect(reports).toEqual(['VALUE_INVALID b', 'VALUE_INVALID a', 'VALUE_INVALID a']);
});

test('a cache without onError warns of a bad value', async () => {
  await using store = await StoreNode.start();
  const warnings: Error[] = [];
  const warn = (warning: Error): void => void warnings.push(warning);
  await using db = await connectWithPlatform({ ...nodePlatform, warn }, store.node.url, {});
  await db.put('a', '{');
  await db.withCodec(json()).cache({ prefix: '' });
  expect(warnings).toMatchObject([{ code: 'VALUE_INVALID' }]);
});
