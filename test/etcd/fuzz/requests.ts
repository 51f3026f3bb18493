/** Generates well-formed requests from the tables of etcd's messages, with extreme values in every field. */

import { MessageType, type NamedField } from '../../../src/etcd/protobuf/message.ts';
import * as types from '../../../src/etcd/protobuf/types.ts';
import type { Random } from '../../support/random.ts';
import { bytes } from '../support/requests.ts';

/** A request in which 64-bit numbers are bigints and enums are numbers, so that it can hold any value. */
export type Fields = Readonly<Record<string, Value | undefined>>;
type Value = object | string | number | bigint | boolean;

const SCALARS = new Set<unknown>([types.id64, types.uint64, types.bool, types.bytes, types.string]);
const ENUM: types.FieldCodec<number> = { ...types.int64, toJson: (value) => value };
const exactTypes = new Map<unknown, MessageType<Fields>>();

/**
 * Returns the type that encodes `Fields`. The node's own type cannot express large numbers or unknown enums.
 */
export function exact(type: MessageType<unknown>): MessageType<Fields> {
  const known =
    exactTypes.get(type) ??
    new MessageType<Fields>(() =>
      Object.fromEntries(type.rows.map((row) => [row.name, { ...row, type: exactTypeOf(row) }])),
    );
  exactTypes.set(type, known);
  return known;
}

function exactTypeOf({ type }: NamedField): NamedField['type'] {
  if (type instanceof MessageType) return exact(type);
  if (type === types.int64) return types.id64;
  return SCALARS.has(type) ? type : ENUM;
}

const MIN = -(2n ** 63n);
const MAX = 2n ** 63n - 1n;
const EXTREMES = [1n, 2n ** 31n, 2n ** 32n, 9_000_000_000n, 2n ** 53n, 2n ** 62n, MAX - 1n].flatMap(
  (edge) => [edge - 1n, edge, edge + 1n, -edge],
);
const NUMBERS = [...EXTREMES, MAX - 2n, MAX, MIN, MIN + 1n];
/** The last two are equal as floats. */
export const IDS = [1n, -1n, MAX, MIN, 2n ** 53n, 2n ** 53n + 1n];

/** At most twelve keys can be stored. etcd sorts longer lists in an unstable way. */
const KEYS = ['\0', 'a', 'a/1', 'a/2', 'b', 'b\0', '\xff'].map(bytes);
const LONG_KEYS = [
  ...[4_096, 4_097, 32_000, 65_536].flatMap((length) => ['a', '\xff'].map((each) => each.repeat(length))),
  `${'a'.repeat(4_095)}b`,
].map(bytes);
const VALUES = ['one', 'two', '\0', '\xff\xfe'].map(bytes);
const LONG_VALUES = [65_536, 65_536, 65_536, 2 ** 20 + 1].map((length) => Buffer.alloc(length, 'v'));
const TEXTS = ['x', '\0', '%\n"', '\u{1F600}'.repeat(300), 'http://', 'http://[::1', 'x'.repeat(70_000)];
const URLS = [`http://${'n'.repeat(70_000)}@h:1`, 'http://%F0%9F@h:1', 'http://h:65536'];

export class Requests {
  /** The store's revision. Many numbers lie near it. */
  revision = 1;
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  of(type: MessageType<unknown>, depth = 0): Fields {
    const optional = type.rows.filter(({ rule }) => rule === 'maybe');
    // In a request, the optional fields form one `oneof`.
    const chosen = optional.length === 0 || this.#oneIn(100) ? null : this.#random.of(optional);
    const fields: Record<string, Value> = {};
    for (const row of type.rows) {
      if (row.rule === 'many') fields[row.name] = this.#list(row, depth);
      else if (row.rule === 'one' || row === chosen) fields[row.name] = this.#value(row, depth);
    }
    return fields;
  }

  #oneIn(count: number): boolean {
    return this.#random.below(count) === 0;
  }

  #list(row: NamedField, depth: number): readonly Value[] {
    if (depth === 0 && this.#oneIn(200)) {
      return Array<Value>(this.#random.of([127, 128, 129])).fill(this.#short(row));
    }
    const length = this.#random.below(depth === 0 ? 4 : depth < 12 ? 3 : 1);
    return Array.from({ length }, () => this.#value(row, depth));
  }

  /** Returns a value that can be repeated without making the request too large. */
  #short(row: NamedField): Value {
    for (;;) {
      const value = this.#value(row, 12);
      if (JSON.stringify(exactTypeOf(row).toJson(value)).length < 1_000) return value;
    }
  }

  #value({ name, type }: NamedField, depth: number): Value {
    if (type instanceof MessageType) return this.of(type, depth + 1);
    if (type === types.int64) return this.#number(name);
    if (type === types.id64) return this.#oneIn(name === 'lease' ? 4 : 1) ? this.#id() : 0n;
    if (type === types.uint64) return BigInt.asUintN(64, this.#random.of(NUMBERS));
    if (type === types.bool) return this.#oneIn(name.startsWith('ignore') ? 16 : 4);
    if (type === types.bytes) return this.#bytes(name);
    if (type === types.string) return this.#oneIn(4) ? '' : this.#random.of([...TEXTS, ...URLS]);
    // The gateway of etcd 3.4 cannot pass on a negative number in a list.
    if (this.#oneIn(100)) return this.#random.of([5, name === 'filters' ? 6 : -1, 2 ** 31 - 1]);
    const number = this.#random.below(5);
    return type.fromJson(number) === types.UNKNOWN_VALUE ? number % 2 : number;
  }

  #id(): bigint {
    return this.#oneIn(10) ? 0n : this.#random.of(IDS);
  }

  #number(name: string): bigint {
    // Most values of these fields end a request early.
    const isRare = name === 'revision' || /^m(?:in|ax)_/u.test(name);
    if (!this.#oneIn(isRare ? 5 : 1) || this.#oneIn(5)) return 0n;
    if (this.#oneIn(2)) return this.#random.of(NUMBERS);
    const isCount = name === 'limit' || name === 'version';
    return BigInt(isCount ? this.#random.below(4) : this.revision + 2 - this.#random.below(12));
  }

  #bytes(name: string): Uint8Array {
    if (this.#oneIn(name === 'range_end' ? 2 : name === 'value' ? 4 : 100)) return bytes('');
    if (name === 'value') return this.#random.of(this.#oneIn(300) ? LONG_VALUES : VALUES);
    return this.#random.of(this.#oneIn(40) ? LONG_KEYS : KEYS);
  }
}

/** A message inside a request, with the name of its field. The request itself has no name and depth 0. */
export interface Part {
  readonly name: string;
  readonly fields: Fields;
  readonly depth: number;
}

const knownParts = new WeakMap<Fields, readonly Part[]>();

/** Returns the request and all messages inside it. */
export function partsOf(request: Fields): readonly Part[] {
  const parts = knownParts.get(request) ?? partsIn(request, '', 0);
  knownParts.set(request, parts);
  return parts;
}

function partsIn(value: unknown, name: string, depth: number): readonly Part[] {
  if (Array.isArray(value)) return value.flatMap((item) => partsIn(item, name, depth));
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return [];
  const inner = Object.entries(value).flatMap(([field, item]) => partsIn(item, field, depth + 1));
  return [{ name, fields: Object(value), depth }, ...inner];
}

/** Whether a transaction has a put or a deletion. */
export function writes(request: Fields): boolean {
  return partsOf(request).some(({ name }) => name === 'request_put' || name === 'request_delete_range');
}
