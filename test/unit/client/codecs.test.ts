/** The contract of all codecs: on every path, a value comes back as documented, or is rejected on write. */
import { inspect } from 'node:util';
import { runInNewContext, runInThisContext } from 'node:vm';
import * as v from 'valibot';
import { afterAll, describe, expect, test } from 'vitest';

import {
  type Codec,
  connect,
  type Entry,
  json,
  type Namespace,
  type StandardSchema,
} from '../../../src/client/index.ts';
import { msgpack } from '../../../src/client/msgpack/index.ts';
import { StoreNode } from './store-node.ts';

const store = await StoreNode.start();
const db = await connect(store.node.url);
afterAll(async () => {
  await db.close();
  await store[Symbol.asyncDispose]();
});

type Keys = Namespace<unknown, unknown>;
type Found = Entry<unknown> | undefined;
const ALL = { prefix: '' };
const USER = v.object({ name: v.string() });
const ANN = { name: 'ann', passwordHash: 'secret' };
const TEXT: Codec<string> = { encode: (text) => text, decode: (bytes) => Buffer.from(bytes).toString() };

function newNamespace(codec: Codec<unknown> | undefined): Keys {
  const keys = db.namespace(`${crypto.randomUUID()}/`);
  return codec === undefined ? keys : keys.withCodec(codec);
}

async function first<T>(items: AsyncIterable<T>): Promise<T | undefined> {
  for await (const item of items) return item;
  return undefined;
}

function copyOf(source: object | undefined): object {
  return { ...source };
}

const SAME = 'same';
const REJECTED = 'rejected';

/** The source of a value, and what comes back from JSON and from MessagePack. */
const VALUES = [
  ['[null, true, 0.1, 2 ** 53, -(2 ** 40), "", "\\uFEFFä😀", {}, []]', SAME, SAME],
  ['[{ constructor: 1 }, { toJSON: 2, then: 3, hasOwnProperty: 4 }]', SAME, SAME],
  ['Array(2).fill({ shared: 1 })', SAME, SAME],
  ['JSON.parse(`{"__proto__":1}`)', SAME, REJECTED],
  ['"\\uFEFF" + "a".repeat(61)', SAME, SAME],
  ['"\\uFEFF" + "a".repeat(62)', SAME, REJECTED],
  ['{ a: undefined }', '{}', SAME],
  ['{ toJSON: () => 1 }', '1', '1'],
  ['Object.assign(new Map(), { toJSON: () => 1 })', '1', '1'],
  ['Object.assign([], { toJSON: () => 1 })', '1', '1'],
  ['Object.create(null)', '{}', '{}'],
  ['new (class { a = 1 })()', '{ a: 1 }', '{ a: 1 }'],
  ['new Date(-1)', '"1969-12-31T23:59:59.999Z"', SAME],
  ...[
    'NaN',
    '-Infinity',
    '5n',
    '-(2n ** 80n)',
    '[undefined]',
    'new Set([1])',
    '/a/u',
    'new RangeError("a")',
    'Uint8Array.of(1, 2).subarray(1)',
    'Float64Array.of(1, 0.5).subarray(1)',
    'Uint8Array.of(1).buffer',
    'new DataView(Uint8Array.of(1).buffer)',
  ].map((source) => [source, REJECTED, SAME] as const),
  ...[
    'Promise.resolve(1)',
    'new (class { a = 1; then() {} })()',
    'new Map([[1, 2]])',
    'new WeakSet()',
    'new AggregateError([new Map()])',
    '[1].values()',
    '() => 1',
    'Symbol()',
    'new Date(NaN)',
    'new (class { #a = 1 })()',
    '{ toJSON: () => new Map() }',
    'new Set([Promise.resolve()])',
    'new Error("a", { cause: new Map() })',
    '((a) => (a.a = a))({})',
  ].map((source) => [source, REJECTED, REJECTED] as const),
] as const;

describe.each([
  ['json()', json(), 1],
  ['json(schema)', json(v.unknown()), 1],
  ['msgpack()', msgpack(), 2],
  ['msgpack(schema)', msgpack(v.unknown()), 2],
] as const)('%s', (name, codec, column) => {
  test.each(VALUES.map((row) => [row[0], row[column]] as const))('%s: %s', async (source, outcome) => {
    const keys = newNamespace(codec);
    for (const run of [runInThisContext, runInNewContext]) {
      const value: unknown = run(`(${source})`);
      if (outcome === REJECTED) {
        await expect(keys.put('k', value)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
        await expect(keys.put('k', { list: [0, value] })).rejects.toThrow('at value.list.1');
        expect(await keys.get('k')).toBeUndefined();
      } else if (name.includes('schema') && outcome !== SAME && outcome !== '{}') {
        // A schema promises the type of its output, so a conversion is an error. Both cases of `{}` lose no
        // data.
        await expect(keys.put('k', value)).rejects.toThrow('would not read back unchanged');
      } else {
        await keys.put('k', value);
        const expected: unknown = runInThisContext(`(${outcome === SAME ? source : outcome})`);
        expect((await keys.get('k'))?.value).toStrictEqual(expected);
      }
    }
  });
});

/** Each path reads the key `k`, which the given revision has written. */
const READS: Record<string, (keys: Keys, revision: number, value: unknown) => Promise<Found>> = {
  get: (keys) => keys.get('k'),
  getWithMetadata: async (keys) => (await keys.getWithMetadata('k')).entry,
  getMany: async (keys) => (await keys.getMany(['k']))[0],
  scan: (keys) => first(keys.scan(ALL)),
  history: async (keys) => (await keys.history('k')).versions[0]?.entry,
  'put, previous': async (keys, _, value) => (await keys.put('k', value, { returnPrevious: true })).previous,
  'delete, previous': async (keys) => (await keys.delete('k', { returnPrevious: true })).previous[0],
  'txn get': async (keys) => (await db.txn({ do: [{ get: 'k', in: keys }] })).results[0],
  'txn scan': async (keys) => (await keys.txn({ do: [{ scan: ALL }] })).results[0].entries[0],
  'tx.get': (keys) => db.transact((tx) => tx.in(keys).get('k')),
  'watch snapshot': async (keys) => (await first(keys.watch('k', { from: 'snapshot' })))?.events[0]?.entry,
  'watch event': async (keys, from) => (await first(keys.watch('k', { from })))?.events[0]?.entry,
  'watch, previous': async (keys) => {
    const { revision } = await keys.delete('k');
    return (await first(keys.watch('k', { from: revision, previous: true })))?.events[0]?.previous;
  },
  cache: async (keys) => {
    await using cache = await keys.cache(ALL);
    return cache.get('k');
  },
};

/** Each path writes `value` and reads it back. `valid` is a value that the codec accepts. */
const WRITES: Record<string, (keys: Keys, value: unknown, valid: unknown) => Promise<Found>> = {
  put: (keys, value) => keys.put('k', value).then(() => keys.get('k')),
  'txn put': (keys, value) => keys.txn({ do: [{ put: 'k', value }] }).then(() => keys.get('k')),
  'tx.put': (keys, value) =>
    keys.transact((tx) => {
      tx.put('k', value);
      return tx.get('k');
    }),
  'push, get': async (keys, value) => {
    const { id } = await keys.queue('q').push(value);
    return (await keys.queue('q').get(id))?.entry;
  },
  'txn push, take': async (keys, value) => {
    await db.txn({ do: [{ push: keys.queue('q'), value }] });
    await using job = await keys.queue('q').take();
    expect(JSON.stringify(job) + inspect(job)).not.toContain('secret');
    return job.entry;
  },
  'tx.push, deadLetters': async (keys, value) => {
    const queue = keys.queue('q');
    await db.transact((tx) => tx.push(queue, value));
    await (await queue.take()).fail('no', { retry: false });
    return (await first(queue.deadLetters()))?.entry;
  },
  keepRegistered: async (keys, value) => {
    const stop = new AbortController();
    await using watch = keys.watch('k', { from: (await db.put('start', '')).revision });
    const registered = keys.keepRegistered('k', value, { signal: stop.signal });
    const batch = await Promise.race([first(watch), registered]);
    stop.abort();
    await registered;
    return batch?.events[0]?.entry;
  },
  'campaign, leader': async (keys, value) => {
    await using _ = await keys.election('e').campaign(value);
    return await keys.election('e').leader();
  },
  'proclaim, observe': async (keys, value, valid) => {
    await using leadership = await keys.election('e').campaign(valid);
    await leadership.proclaim(value);
    return await first(keys.election('e').observe());
  },
};

const RICH = { size: 5n, tags: new Set(['a']), icon: Uint8Array.of(255) };

describe.each<
  [name: string, codec: Codec<unknown> | undefined, written: unknown, read: unknown, asJson: unknown]
>([
  ['text', undefined, 'a', Uint8Array.of(97), 'a'],
  ['bytes', undefined, RICH.icon, RICH.icon, { b64: '/w==' }],
  ['a custom codec', TEXT, 'a', 'a', 'a'],
  ['json()', json(), null, null, null],
  ['json(schema)', json(USER), ANN, { name: 'ann' }, { name: 'ann' }],
  ['msgpack()', msgpack(), RICH, RICH, { size: '5', tags: ['a'], icon: { b64: '/w==' } }],
  ['msgpack(schema)', msgpack(USER), ANN, { name: 'ann' }, { name: 'ann' }],
])('%s', (_, codec, written, read, asJson) => {
  function expectDecoded(entry: Found): void {
    for (const each of [entry, copyOf(entry), structuredClone(entry)]) {
      expect(each).toHaveProperty('value', read);
    }
    expect(JSON.parse(JSON.stringify(entry))).toHaveProperty('value', asJson);
    expect(inspect(entry)).not.toContain('secret');
    expect('valueBytes' in copyOf(entry)).toBe(codec === undefined);
  }

  test.each(Object.entries(READS))('%s returns the decoded value', async (_name, path) => {
    const keys = newNamespace(codec);
    expectDecoded(await path(keys, (await keys.put('k', written)).revision, written));
  });

  test.each(Object.entries(WRITES))('%s stores a value, and rejects a promise', async (_name, path) => {
    const keys = newNamespace(codec);
    await expect(path(keys, Promise.resolve(written), written)).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
    });
    expectDecoded(await path(keys, written, written));
  });
});

describe.each<[string, (schema: StandardSchema) => Codec<unknown>]>([
  ['json', json],
  ['msgpack', msgpack],
])('%s with a schema', (_, codec) => {
  const Account = v.object({
    id: v.optional(v.string(), () => crypto.randomUUID()),
    cents: v.pipe(
      v.number(),
      v.transform((amount) => amount * 100),
    ),
  });

  test.each(Object.entries(WRITES))('%s stores the output of the schema', async (_name, path) => {
    const entry = await path(newNamespace(codec(Account)), { cents: 0, isAdmin: true }, { cents: 0 });
    const stored = codec(v.unknown()).decode(entry?.valueBytes ?? new Uint8Array());
    expect(stored).toEqual({ id: expect.any(String), cents: 0 });
    expect(entry?.value).toEqual(stored);
  });

  test.each(Object.entries(WRITES))('%s rejects an output that a read would change', async (_name, path) => {
    await expect(path(newNamespace(codec(Account)), { cents: 1 }, { cents: 0 })).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining('value.cents would change'),
      details: { hint: expect.any(String) },
    });
  });
});

test.each(Object.entries(READS))('%s returns a Buffer that msgpack has stored', async (_name, path) => {
  const keys = newNamespace(msgpack());
  const value = { v: Buffer.from('hi') };
  const entry = await path(keys, (await keys.put('k', value)).revision, value);
  expect(entry?.value).toStrictEqual(value);
  expect(entry?.toJSON().value).toEqual({ v: { b64: 'aGk=' } });
});

test('an entry without a valid value is logged without its stored text', async () => {
  const keys = newNamespace(json(USER));
  await keys.withCodec(json()).put('k', { ...ANN, name: 1 });
  const entry = await keys.get('k');
  expect(JSON.stringify(entry) + inspect(entry)).not.toContain('secret');
  expect(entry?.toJSON().error).toBe('VALUE_INVALID');
  expect(inspect(entry)).toContain('name: ');
  const keyOnly = await first(keys.scan(ALL, { keysOnly: true }));
  expect(JSON.stringify(keyOnly) + inspect(keyOnly)).not.toMatch(/value|error/u);
});

test.each<[string, Codec<unknown> | undefined, unknown]>([
  ['value.n = 99', json(), { n: 1 }],
  ['value.list[0].n = 99', json(), { list: [{ n: 1 }] }],
  ['value.name = "bob"', json(USER), ANN],
  ['value.tags.clear()', msgpack(), RICH],
  ['value.icon.fill(0)', msgpack(), RICH],
  ['value[0].setTime(9)', msgpack(), [new Date(0)]],
  ['value.fill(0)', undefined, 'a'],
])('%s does not affect other readers of a cache', async (change, codec, written) => {
  const keys = newNamespace(codec);
  await keys.put('k', written);
  await using cache = await keys.cache(ALL);
  for (const entry of [cache.get('k'), ...cache]) runInNewContext(change, { value: entry?.value });
  const stored = await keys.get('k');
  expect([cache.get('k'), ...cache]).toEqual([stored, stored]);
});

test('a cache decodes plain data once, however deeply it is nested', async () => {
  const keys = newNamespace(json());
  await keys.withCodec(TEXT).put('k', '['.repeat(20_000) + ']'.repeat(20_000));
  await using cache = await keys.cache(ALL);
  expect(new Set([cache.get('k'), ...cache]).size).toBe(1);
});
