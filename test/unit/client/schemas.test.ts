import { inspect } from 'node:util';
import * as v from 'valibot';
import { describe, expect, expectTypeOf, test } from 'vitest';

import { connectWithPlatform } from '../../../src/client/connect.ts';
import { type Codec, connect, json, type StandardSchema } from '../../../src/client/index.ts';
import { msgpack } from '../../../src/client/msgpack/index.ts';
import { nodePlatform } from '../../support/node-platform.ts';
import { StoreNode } from './store-node.ts';

const SERVER = v.object({ port: v.pipe(v.number(), v.minValue(1)) });
const LENGTH = v.pipe(
  v.string(),
  v.transform((text) => text.length),
);

function copyOf(source: object | undefined): object {
  return { ...source };
}

const CODECS: [string, (schema: StandardSchema) => Codec<unknown>][] = [
  ['json', json],
  ['msgpack', msgpack],
];

test.each(CODECS)(
  '%s with a schema rejects writes and reads of a value that does not match',
  async (_, codec) => {
    await using store = await StoreNode.start();
    await using db = await connect(store.node.url);
    const servers = db.withCodec(codec(SERVER));
    await expect(servers.put('a', { port: 0 })).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining('port: '),
    });
    expect(await db.get('a')).toBeUndefined();
    await db.withCodec(codec(v.unknown())).put('a', { port: 0 });
    const entry = await servers.get('a');
    expect(() => entry?.value).toThrow(/"a" .* port: /u);
    expect(inspect(entry)).toContain('modRevision');
  },
);

test('a schema gives the types, and transforms a value that was written without it', async () => {
  expectTypeOf(json(LENGTH)).toEqualTypeOf<Codec<string, number>>();
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await db.withCodec(json()).put('a', 'four');
  expect((await db.withCodec(json(LENGTH)).get('a'))?.value).toBe(4);
  expect((await db.get('a'))?.json(LENGTH)).toBe(4);
});

test('a value that could not be read back, an asynchronous schema and any other argument are rejected', () => {
  expect(() => json(v.date()).encode(new Date(0))).toThrow('Expected Date');
  expect(() => json(v.objectAsync({})).encode({})).toThrow('asynchronous');
  for (const other of [null, {}, String]) {
    expect(() => Reflect.apply(json, undefined, [other])).toThrow('must implement Standard Schema');
  }
});

const TO_DATE = v.pipe(v.string(), v.toDate());

class Money {
  readonly #cents: number;

  constructor(cents: number) {
    this.#cents = cents;
  }

  toJSON(): number {
    return this.#cents;
  }
}

function toMoney(factor: number): StandardSchema {
  return v.pipe(
    v.number(),
    v.transform((cents) => new Money(cents * factor)),
  );
}

function transforming(change: (value: never) => unknown): StandardSchema {
  return v.pipe(
    v.custom<never>(() => true),
    v.transform(change),
  );
}

function roundTrip(codec: Codec<unknown>, value: unknown): unknown {
  return codec.decode(Buffer.from(codec.encode(value)));
}

describe.each(CODECS)('%s with a schema', (_, codec) => {
  test.each<[string, StandardSchema, unknown, unknown]>([
    ['a default', v.optional(v.number(), 25), undefined, 25],
    ['a trimmed string', v.pipe(v.string(), v.trim()), ' a ', 'a'],
    ['a coerced number', v.pipe(v.unknown(), v.toNumber()), '5', 5],
    ['negative zero', v.number(), -0, 0],
    ['no stripped field', v.object({ a: v.number() }), { a: 1, isAdmin: true, log: () => {} }, { a: 1 }],
    ['an undefined property', v.object({ a: v.optional(v.number()) }), { a: undefined }, {}],
    ['an array made from a Set', transforming((items: Iterable<number>) => [...items]), new Set([1]), [1]],
    ['a class that the schema restores', toMoney(1), 5, 5],
    [
      'reordered properties',
      transforming((fields: object) => Object.fromEntries(Object.entries(fields).toReversed())),
      { a: 1, b: 2 },
      { a: 1, b: 2 },
    ],
  ])('stores %s', (_name, schema, written, stored) => {
    const bytes = Buffer.from(codec(schema).encode(written));
    expect(codec(v.unknown()).decode(bytes)).toEqual(stored);
  });

  test.each<[string, StandardSchema, unknown]>([
    ['changes the type', LENGTH, 'four'],
    ['multiplies', transforming((price: number) => price * 100), 1],
    ['appends to an array', transforming((list: number[]) => [...list, 0]), []],
    ['removes from an array', transforming((list: number[]) => list.slice(0, -1)), [1, 2]],
    ['overwrites an ID', transforming(() => ({ id: crypto.randomUUID() })), {}],
    ['renames a field', transforming(({ a }: { a?: number }) => ({ b: a })), { a: 1 }],
    ['modifies its input', transforming((it: { n: number }) => Object.assign(it, { n: it.n + 1 })), { n: 1 }],
    ['moves a date', transforming((at: Date) => new Date(new Date(at).getTime() + 1)), new Date(0)],
    ['changes a private field', toMoney(2), 1],
    ['does not restore a class', v.unknown(), new Money(1)],
    ['returns a Map', transforming(() => new Map()), 1],
  ])('rejects a write with a hint if the schema %s', (_name, schema, value) => {
    expect(() => codec(schema).encode(value)).toThrow(
      expect.objectContaining({
        message: expect.stringContaining('would not read back unchanged'),
        details: { hint: expect.stringContaining('outside the schema') },
      }),
    );
  });

  test('rejects a Promise or a Map that the schema would turn into an empty object', () => {
    const scores = codec(v.object({ byName: v.record(v.string(), v.number()) }));
    for (const byName of [Promise.resolve({ ann: 1 }), new Map([['ann', 1]])]) {
      expect(() => scores.encode({ byName })).toThrow('expected a plain object at value.byName');
    }
  });
});

test('json with a schema stores a date only if the schema restores it', () => {
  const at = new Date(5);
  expect(roundTrip(json(TO_DATE), at.toISOString())).toEqual(at);
  expect(() => json(v.object({ at: v.union([v.date(), v.string()]) })).encode({ at })).toThrow(
    'value.at would change',
  );
});

test('a value from a read can be written back, but not with a field that the schema strips', () => {
  const codec = json(v.object({ at: TO_DATE }));
  expect(roundTrip(codec, { at: new Date(5) })).toEqual({ at: new Date(5) });
  expect(() => roundTrip(codec, { at: new Date(5), isAdmin: true })).toThrow('at: Invalid type');
});

test('every attempt of a job has the same generated default', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const Charge = v.object({ idempotencyKey: v.optional(v.string(), () => crypto.randomUUID()) });
  const queue = db.withCodec(json(Charge)).queue('charges', { backoffMs: 0 });
  await queue.push({});
  const first = await queue.take();
  await first.fail('declined');
  await using second = await queue.take();
  expect(second.value).toEqual(first.value);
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
