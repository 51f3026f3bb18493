import { Packr } from 'msgpackr';
import { expect, test } from 'vitest';

import { connect } from '../../../src/client/index.ts';
import { msgpack } from '../../../src/client/msgpack/index.ts';
import { StoreNode } from './store-node.ts';

interface Settings {
  readonly due: Date;
  readonly icon: Uint8Array;
  readonly size: bigint;
  readonly tags: ReadonlySet<string>;
  readonly ratio?: number | null | undefined;
}

const SETTINGS: Settings = {
  due: new Date(1_700_000_000_123),
  icon: Uint8Array.of(1, 2, 3),
  size: 2n ** 80n,
  tags: new Set(['a', 'ä']),
  ratio: undefined,
};

test('bytes, dates, bigints and sets are unchanged by encoding and decoding', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const settings = db.withCodec(msgpack<Settings>());
  await settings.put('a', SETTINGS);
  await settings.txn({
    do: [
      { put: 'b', value: SETTINGS },
      { put: 'c', value: { ...SETTINGS, ratio: 0.5 } },
    ],
  });
  expect((await settings.get('a'))?.value).toEqual(SETTINGS);
  expect((await settings.get('b'))?.value).toEqual(SETTINGS);
  expect((await settings.get('c'))?.value).toEqual({ ...SETTINGS, ratio: 0.5 });
  const entry = await settings.get('a');
  entry?.value.icon.fill(0);
  expect((await settings.get('a'))?.value.icon).toEqual(SETTINGS.icon);
});

test('a Buffer reads back as a Buffer with its own memory, at any depth', () => {
  const codec = msgpack<{ v: Buffer; nested: Set<Buffer[]>; plain: Uint8Array }>();
  const written = { v: Buffer.from('hi'), nested: new Set([[Buffer.alloc(0)]]), plain: Uint8Array.of(1) };
  const stored = new Uint8Array([0, ...Buffer.from(codec.encode(written))]).subarray(1);
  const read = codec.decode(stored);
  stored.fill(0);
  expect(read).toStrictEqual(written);
  expect(read.v.toString('base64')).toBe('aGk=');
  expect([read.v.buffer.byteLength, read.plain.buffer.byteLength]).toEqual([2, 1]);
});

test('a subclass of a typed array reads back as its base class', () => {
  class Digest extends Uint8Array {}
  const stored = Buffer.from(msgpack().encode(Digest.of(1, 2)));
  expect(msgpack().decode(stored)).toStrictEqual(Uint8Array.of(1, 2));
});

test('invalid MessagePack is rejected with VALUE_INVALID, and unsupported values with INVALID_ARGUMENT', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  const anything = db.withCodec(msgpack<unknown>());
  await db.put('a', '\u0001something follows');
  const entry = await anything.get('a');
  expect(() => entry?.value).toThrow(expect.objectContaining({ code: 'VALUE_INVALID' }));
  for (const value of [undefined, () => 1, Symbol('s')]) {
    await expect(anything.put('b', value)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  }
  expect(await db.get('b')).toBeUndefined();
});

test('values that other applications wrote as records are read without generating code', () => {
  const rows = Array.from({ length: 20 }, (_, at) => ({ at, name: 'row' }));
  const made: string[] = [];
  const { Function: real } = globalThis;
  globalThis.Function = new Proxy(real, {
    construct: (target, given: string[]) => {
      made.push(given.join());
      return Reflect.construct(target, given);
    },
  });
  try {
    expect(msgpack<unknown>().decode(Uint8Array.from(new Packr().pack(rows)))).toEqual(rows);
  } finally {
    globalThis.Function = real;
  }
  expect(made).toEqual([]);
});
