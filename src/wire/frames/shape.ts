/**
 * Defines shapes: schemas for the values in a message. A shape converts a value to MessagePack data, and
 * validates it when reading it back. It rejects missing fields, extra fields and values out of range. Each
 * protocol codec is a table with one shape per message, which the compiler checks against the message types.
 */
import { isBytes } from '../bytes/is-bytes.ts';
import type { WireReader } from './wire-reader.ts';
import type { WireValue } from './wire-value.ts';

export interface Shape<T> {
  toWire: (value: T) => WireValue;
  /** Reads and validates one value. Throws `SchemaMismatchError` if the value does not match this schema. */
  read: (from: WireReader) => T;
  /** See `optionalTrailing`. */
  readonly isTrailing?: true;
}

/** Thrown for a value that does not match its schema. `tryDecode` catches it and returns a failed result. */
export class SchemaMismatchError extends Error {
  override readonly name = 'Malformed';
}

export function throwMismatch(expected: string, wire: WireValue): never {
  throw new SchemaMismatchError(`expected ${expected}, got ${describeWireValue(wire)}`);
}

function describeWireValue(wire: WireValue): string {
  if (wire === null) return 'nil';
  if (isBytes(wire)) return `${wire.length} bytes`;
  if (Array.isArray(wire)) return `a list of ${wire.length}`;
  return typeof wire === 'string' ? `a string of ${wire.length}` : String(wire);
}

/**
 * Returns the schema of an integer in [min, max]; both bounds must be safe integers. For numbers above 2^32
 * the decoder accepts float64, which this library sends, as well as int64 and uint64, which clients in other
 * languages send.
 */
export function integer(min = 0, max: number = Number.MAX_SAFE_INTEGER): Shape<number> {
  return {
    toWire: (value) => value,
    read: (from) => {
      const wire = from.read();
      const value = typeof wire === 'bigint' ? Number(wire) : wire;
      if (typeof value === 'number' && Number.isSafeInteger(value) && value >= min && value <= max) {
        return value;
      }
      return throwMismatch(`an integer from ${min} to ${max}`, wire);
    },
  };
}

const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;

/**
 * The schema of a signed 64-bit integer. It is always decoded as a bigint, even if it was sent as a small
 * integer.
 */
export const int64: Shape<bigint> = {
  toWire: (value) => value,
  read: (from) => {
    const wire = from.read();
    if (typeof wire === 'number' && Number.isSafeInteger(wire)) return BigInt(wire);
    if (typeof wire === 'bigint' && wire >= INT64_MIN && wire <= INT64_MAX) return wire;
    return throwMismatch('a signed 64-bit integer', wire);
  },
};

export const bool: Shape<boolean> = {
  toWire: (value) => value,
  read: (from) => {
    const wire = from.read();
    return typeof wire === 'boolean' ? wire : throwMismatch('true or false', wire);
  },
};

const BYTE_ORDER_MARK = '\ufeff';

/**
 * A string of at most `maxLength` characters. A leading byte order mark is rejected, as some decoders drop
 * it.
 */
export function text(maxLength: number): Shape<string> {
  return {
    toWire: (value) => value,
    read: (from) => {
      const wire = from.read();
      return typeof wire === 'string' && wire.length <= maxLength && !wire.startsWith(BYTE_ORDER_MARK)
        ? wire
        : throwMismatch(`a string of at most ${maxLength} characters`, wire);
    },
  };
}

/**
 * A byte string, read as a view of the frame. It needs no size limit of its own, because the frame has one.
 */
export const bytes: Shape<Uint8Array> = {
  // Copy a Uint8Array that comes from another JavaScript realm, because msgpackr would not encode it as
  // bytes. `instanceof` cannot tell: the edge runtime of Next.js makes it true for the arrays of both realms.
  toWire: (value) =>
    Object.prototype.isPrototypeOf.call(Uint8Array.prototype, value) ? value : new Uint8Array(value),
  read: (from) => {
    const wire = from.read();
    return isBytes(wire) ? wire : throwMismatch('bytes', wire);
  },
};

/**
 * Returns a schema that decodes like `shape`, but fails with `message` unless the value satisfies `isValid`.
 */
export function refine<T>(shape: Shape<T>, isValid: (value: T) => boolean, message: string): Shape<T> {
  return {
    toWire: shape.toWire,
    read: (from) => {
      const value = shape.read(from);
      if (isValid(value)) return value;
      throw new SchemaMismatchError(message);
    },
  };
}

export function nullable<T>(shape: Shape<T>): Shape<T | null> {
  return {
    toWire: (value) => (value === null ? null : shape.toWire(value)),
    read: (from) => (from.skipNil() ? null : shape.read(from)),
  };
}

/**
 * Returns the schema of an optional field at the end of a tuple. The tuple ends before the first such field
 * that is missing, so the field takes no bytes then.
 */
export function optionalTrailing<T>(shape: Shape<T>): Shape<T> & Shape<T | undefined> {
  return {
    toWire: (value: T | undefined) => (value === undefined ? null : shape.toWire(value)),
    read: shape.read,
    isTrailing: true,
  };
}

/**
 * Returns the schema of a list. Only the first `maxRead` items are decoded and the rest are skipped, which
 * saves work if the receiver will reject such a long list anyway.
 */
export function list<T>(shape: Shape<T>, maxRead = Infinity): Shape<readonly T[]> {
  return {
    toWire: (values) => values.map((value) => shape.toWire(value)),
    read: (from) => {
      const length = from.enterList();
      if (length < 0) return throwMismatch('a list', from.read());
      const values: T[] = [];
      while (values.length < length && values.length < maxRead) values.push(shape.read(from));
      for (let at = values.length; at < length; at += 1) from.skip();
      from.leaveList();
      return values;
    },
  };
}

/**
 * Returns the schema of a list that usually has one item. A single item is sent without the enclosing list.
 * `shape` must not encode an item as a list, or the decoder would mistake a single item for several.
 */
export function singleOrListShape<T>(shape: Shape<T>): Shape<readonly T[]> {
  const several = list(shape);
  return {
    toWire: (values) => {
      const [only] = values;
      return only !== undefined && values.length === 1 ? shape.toWire(only) : several.toWire(values);
    },
    read: (from) => (from.isAtList ? several.read(from) : [shape.read(from)]),
  };
}

/** Returns the schema of a string enum. A value is sent as its index in `names`. */
export function enumShape<T extends string>(...names: readonly T[]): Shape<T> {
  return {
    toWire: (value) => names.indexOf(value),
    read: (from) => {
      const wire = from.read();
      const name = typeof wire === 'number' ? names[wire] : undefined;
      return name ?? throwMismatch(`one of ${names.join(', ')}`, wire);
    },
  };
}

export type FieldShapes<T> = { readonly [K in keyof T]-?: Shape<T[K]> };

/**
 * Returns the schema of an object. The object is sent as a tuple of its field values, in the order of
 * `fields`.
 */
export function record<T extends object>(fields: FieldShapes<T>): Shape<T> {
  const columns = tupleFieldsOf(fields);
  return {
    toWire: (value) => appendTupleFields([], columns, value),
    read: (from) => {
      const length = from.enterList();
      return uncheckedCast<T>(readTupleFields({}, from, columns, length, 0));
    },
  };
}

type VariantShapes<D extends string, U extends Discriminated<D>> = {
  readonly [K in U[D]]: {
    readonly tag: number;
    readonly fields: FieldShapes<Omit<Extract<U, Readonly<Record<D, K>>>, D>>;
  };
};

type Discriminated<D extends string> = Readonly<Record<D, string>>;

/**
 * Returns the schema of a union that is discriminated by `type`. A value is sent as the tuple [tag,
 * ...fields].
 */
export function unionByTypeShape<U extends Discriminated<'type'>>(cases: VariantShapes<'type', U>): Shape<U> {
  return taggedUnionShape<'type', U>('type', cases);
}

/** Returns the schema of a union that is discriminated by the field whose name is `by`. */
export function taggedUnionShape<D extends string, U extends Discriminated<D>>(
  by: D,
  cases: VariantShapes<D, U>,
): Shape<U> {
  const rows = Object.entries<{ readonly tag: number; readonly fields: object }>(cases).map(
    ([kind, { tag, fields }]) => ({ kind, tag, columns: tupleFieldsOf(fields) }),
  );
  const byKind = new Map(rows.map((row) => [row.kind, row]));
  const byTag = new Map(rows.map((row) => [row.tag, row]));
  if (byTag.size !== rows.length) throw new Error('duplicate message tag');
  return {
    toWire: (value) => {
      const row = byKind.get(value[by]);
      if (row === undefined) throw new Error(`no schema for the variant ${value[by]}`);
      return appendTupleFields([row.tag], row.columns, value);
    },
    read: (from) => {
      const length = from.enterList();
      if (length < 1) return throwMismatch('a tagged tuple', length < 0 ? from.read() : []);
      const tag = from.read();
      const row = typeof tag === 'number' ? byTag.get(tag) : undefined;
      if (row === undefined) return throwMismatch('a known tag', tag);
      // Assign the discriminant separately: a computed property name in an object literal is ten times as
      // slow in V8.
      const value: Record<string, unknown> = {};
      value[by] = row.kind;
      return uncheckedCast<U>(readTupleFields(value, from, row.columns, length, 1));
    },
  };
}

interface TupleField {
  readonly name: string;
  readonly shape: Shape<unknown>;
}

function tupleFieldsOf(fields: object): readonly TupleField[] {
  return Object.entries<Shape<unknown>>({ ...fields }).map(([name, shape]) => ({ name, shape }));
}

function appendTupleFields(tuple: WireValue[], columns: readonly TupleField[], value: object): WireValue {
  const fields = uncheckedCast<Readonly<Record<string, unknown>>>(value);
  for (const { name, shape } of columns) {
    const field = fields[name];
    if (field === undefined && shape.isTrailing === true) break;
    tuple.push(shape.toWire(field));
  }
  return tuple;
}

/**
 * Reads the remaining elements of a tuple into the fields of `value`. `length` is the tuple's length, and
 * `read` is the number of elements that the caller has already consumed.
 */
function readTupleFields(
  value: Record<string, unknown>,
  from: WireReader,
  columns: readonly TupleField[],
  length: number,
  read: number,
): object {
  if (length < 0) return throwMismatch(`a tuple of ${columns.length}`, from.read());
  if (length !== columns.length + read && columns[length - read]?.shape.isTrailing !== true) {
    throw new SchemaMismatchError(`expected a tuple of ${columns.length + read}, got a list of ${length}`);
  }
  let left = length - read;
  for (const { name, shape } of columns) {
    if (left-- === 0) break;
    value[name] = shape.read(from);
  }
  from.leaveList();
  return value;
}

/**
 * Casts an object to `T` without a check; the only type assertion in this file. The cast is safe because the
 * types `FieldShapes` and `VariantShapes` force each field's schema to match that field's type.
 */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters
function uncheckedCast<T>(value: object): T {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return value as T;
}

/**
 * Whether the keys are strictly ascending. Name-value pairs must be sent sorted, which rules out duplicates.
 */
export function isAscending(keys: readonly string[] | readonly number[]): boolean {
  return keys.every((key, at) => {
    const before = keys[at - 1];
    return before === undefined || before < key;
  });
}
