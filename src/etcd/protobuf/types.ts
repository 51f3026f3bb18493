/**
 * The field types, each with its binary and its JSON encoding (https://protobuf.dev/programming-guides/json).
 * In JSON, 64-bit integers are strings, bytes are base64, and enum values are names.
 */
import { MalformedMessage, type ProtobufReader, type ProtobufWriter, type WireType } from './wire.ts';

export type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json };

/**
 * The remaining limits while a request is decoded: how many more fields, list items and nesting levels it may
 * have.
 */
export interface DecodeLimits {
  fields: number;
  items: number;
  depth: number;
}

/**
 * The codec of a field type. `T` is the type of a decoded value, and `D` is the type that encoding accepts.
 */
export interface FieldCodec<T, D = T> {
  readonly wire: WireType;
  /** The default value, which a field has if it is missing from a message; undefined for nested messages. */
  readonly defaultValue: T | undefined;
  /** Whether `value` is the default value, which is omitted from the encoding. */
  isDefault(value: D): boolean;
  write(to: ProtobufWriter, value: D): void;
  read(from: ProtobufReader, limits: DecodeLimits): T;
  toJson(value: D): Json;
  /** Converts a JSON value to this type. Throws `MalformedMessage` if the value is invalid. */
  fromJson(json: Json): T;
}

/**
 * A 64-bit integer that is decoded as a `number`. Used for revisions, counts and times, which never reach
 * 2^53 - 1. A value beyond ±(2^53 - 1) is decoded as that bound, so it compares with them as the exact value
 * does.
 */
export const int64: FieldCodec<number> = {
  wire: 0,
  defaultValue: 0,
  isDefault: (value) => value === 0,
  write: (to, value) => to.int64(value),
  read: (from) => {
    const { low, high } = from.int64();
    return clampToSafeInteger((high | 0) * 2 ** 32 + (low >>> 0));
  },
  toJson: String,
  fromJson: (json) => clampToSafeInteger(Number(parseIntegerInRange(json, INT64))),
};

function clampToSafeInteger(value: number): number {
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(value, Number.MAX_SAFE_INTEGER));
}

/** Splits a `bigint` into halves. Arithmetic would allocate three more of them for each id in a response. */
const HALVES = new DataView(new ArrayBuffer(8));

/** A signed 64-bit integer that is decoded as a `bigint`. Used for ids, which must not be rounded. */
export const id64: FieldCodec<bigint> = {
  wire: 0,
  defaultValue: 0n,
  isDefault: (value) => value === 0n,
  write: (to, value) => {
    HALVES.setBigUint64(0, value);
    return to.int64({ high: HALVES.getUint32(0), low: HALVES.getUint32(4), unsigned: true });
  },
  read: (from) => {
    const { low, high } = from.int64();
    return (BigInt(high | 0) << 32n) | BigInt(low >>> 0);
  },
  toJson: String,
  fromJson: (json) => parseIntegerInRange(json, INT64),
};

export const uint64: FieldCodec<bigint> = {
  ...id64,
  read: (from, limits) => BigInt.asUintN(64, id64.read(from, limits)),
  fromJson: (json) => parseIntegerInRange(json, UINT64),
};

export const uint32: FieldCodec<number> = {
  wire: 0,
  defaultValue: 0,
  isDefault: (value) => value === 0,
  write: (to, value) => to.uint32(value),
  read: (from) => from.uint32(),
  toJson: (value) => value,
  fromJson: (json) => Number(parseIntegerInRange(json, UINT32)),
};

export const bool: FieldCodec<boolean> = {
  wire: 0,
  defaultValue: false,
  isDefault: (value) => !value,
  write: (to, value) => to.bool(value),
  read: (from) => from.bool(),
  toJson: (value) => value,
  fromJson: (json) => {
    if (typeof json === 'boolean') return json;
    throw new MalformedMessage(`expected true or false, not ${JSON.stringify(json)}`);
  },
};

export const bytes: FieldCodec<Uint8Array> = {
  wire: 2,
  defaultValue: new Uint8Array(0),
  isDefault: (value) => value.length === 0,
  write: (to, value) => to.bytes(value),
  read: (from) => from.bytes(),
  toJson: (value) => value.toBase64(),
  fromJson: (json) => {
    if (typeof json === 'string' && BASE64.test(json) && json.length % 4 === 0) {
      return Buffer.from(json, 'base64');
    }
    throw new MalformedMessage(`expected base64, not ${JSON.stringify(json)}`);
  },
};

const BASE64 = /^[A-Za-z0-9+/_-]*={0,2}$/u;

export const string: FieldCodec<string> = {
  wire: 2,
  defaultValue: '',
  isDefault: (value) => value === '',
  write: (to, value) => to.string(value),
  read: (from) => from.string(),
  toJson: (value) => value,
  fromJson: (json) => {
    if (typeof json === 'string') return json;
    // The value may be a password.
    throw new MalformedMessage(`expected a string, not a value of type ${typeof json}`);
  },
};

export const UNKNOWN_VALUE = 'UNRECOGNIZED';

/**
 * Defines an enum whose values are `names`, numbered from 0. Any other number is decoded as `UNKNOWN_VALUE`.
 */
export function enumOf<const Names extends readonly [string, ...string[]]>(
  names: Names,
): FieldCodec<Names[number] | typeof UNKNOWN_VALUE> {
  const [first] = names;
  return {
    wire: 0,
    defaultValue: first,
    isDefault: (value) => value === first,
    write: (to, value) => to.uint32(names.indexOf(value)),
    read: (from) => names[from.uint32()] ?? UNKNOWN_VALUE,
    toJson: (value) => value,
    fromJson: (json) => {
      const name =
        typeof json === 'number' ? (names[json] ?? UNKNOWN_VALUE) : names.find((each) => each === json);
      if (name !== undefined) return name;
      throw new MalformedMessage(`expected one of ${names.join(', ')}, not ${JSON.stringify(json)}`);
    },
  };
}

const INT64 = { min: -(2n ** 63n), max: 2n ** 63n - 1n };
const UINT64 = { min: 0n, max: 2n ** 64n - 1n };
const UINT32 = { min: 0n, max: 2n ** 32n - 1n };

function parseIntegerInRange(json: Json, { min, max }: typeof INT64): bigint {
  const value = parseInteger(json);
  if (value >= min && value <= max) return value;
  throw new MalformedMessage(`expected a number from ${min} to ${max}, not ${value}`);
}

function parseInteger(json: Json): bigint {
  if (typeof json === 'number' && Number.isInteger(json)) return BigInt(json);
  if (typeof json === 'string' && /^-?\d{1,20}$/u.test(json)) return BigInt(json);
  throw new MalformedMessage(`expected an integer, not ${JSON.stringify(json)}`);
}
