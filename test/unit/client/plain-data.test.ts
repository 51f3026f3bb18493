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
