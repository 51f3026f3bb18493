import { expect, test } from 'vitest';

import { json } from '../../../src/client/index.ts';
import { msgpack } from '../../../src/client/msgpack/index.ts';

function taggedInstanceOf(Base: new () => object): object {
  return new (class extends Base {
    readonly id = 1;
    get [Symbol.toStringTag](): string {
      return 'Order';
    }
  })();
}

test('a custom Symbol.toStringTag does not affect whether a class is encodable', () => {
  for (const codec of [json(), msgpack()]) {
    expect(codec.encode(taggedInstanceOf(Object))).toEqual(codec.encode({ id: 1 }));
    expect(() => codec.encode(taggedInstanceOf(Map))).toThrow('cannot represent');
  }
  for (const Base of [Set, Error, Uint8Array]) {
    expect(() => json().encode(taggedInstanceOf(Base))).toThrow('cannot represent');
  }
});

test.each<[string, (text: string) => unknown]>([
  ['a string', (text) => text],
  ['a property name', (text) => ({ [text]: 1 })],
  ['the result of toJSON', (text) => ({ toJSON: () => text })],
  ['a Set', (text) => new Set([text])],
  ['an Error', (text) => new Error(text)],
  ['a RegExp', (text) => new RegExp(text, 'u')],
])('msgpack rejects a lone surrogate in %s', (_, wrap) => {
  expect(() => msgpack().encode(wrap('a\uD800'))).toThrow('a lone surrogate at value');
  expect(() => msgpack().encode(wrap('a\u{10000}'))).not.toThrow();
});

test('json preserves a lone surrogate', () => {
  expect(json().decode(Buffer.from(json().encode('\uD800')))).toBe('\uD800');
});

function nestedArrays(depth: number): unknown {
  let value: unknown = 1;
  for (let level = 0; level < depth; level += 1) value = [value];
  return value;
}

test.each<[string, unknown]>([
  ['an instance of Float16Array at value.0', [Float16Array.of(1.5)]],
  ['an instance of Half at value', new (class Half extends Float16Array {})(1)],
  ['an instance of Error at value', Object.assign(new Error('x'), { name: '__proto__' })],
  ['more than 1000 levels of nesting', nestedArrays(1_001)],
])('msgpack rejects %s, which it could not read back', (what, value) => {
  expect(() => msgpack().encode(value)).toThrow(`MessagePack cannot represent ${what}`);
});

test('msgpack reads back the deepest value that it accepts, and all other binary types', () => {
  const codec = msgpack();
  const deepest = Buffer.from(codec.encode(nestedArrays(1_000)));
  expect(Buffer.from(codec.encode(codec.decode(deepest)))).toEqual(deepest);
  const { buffer } = Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8);
  const signed = [Int8Array, Int16Array, Int32Array, BigInt64Array, Float32Array, Float64Array];
  const unsigned = [Uint8Array, Uint8ClampedArray, Uint16Array, Uint32Array, BigUint64Array, DataView];
  const views = [
    buffer,
    ...[...signed, ...unsigned].map((View): unknown => Reflect.construct(View, [buffer])),
  ];
  expect(codec.decode(Buffer.from(codec.encode(views)))).toStrictEqual(views);
});
