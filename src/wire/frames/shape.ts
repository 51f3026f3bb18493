/**
 * Describes the possible content of a message. A shape converts a value for a frame, reads it back, and refuses
 * everything else: missing fields, additional ones, and values out of range. Codecs are tables of shapes with one row
 * for each message, which the compiler checks against the message types.
 */
import { isBytes } from '../bytes/is-bytes.ts';
import type { Wire } from './wire.ts';
import type { WireReader } from './wire-reader.ts';

export interface Shape<T> {
  toWire: (value: T) => Wire;
  /** Reads and validates one value. Throws `Malformed` if the value does not have this shape. */
  read: (from: WireReader) => T;
}

/** Thrown for a value of the wrong shape. It never leaves this folder: the codecs convert it into a failed result. */
export class Malformed extends Error {
  override readonly name = 'Malformed';
}

export function malformed(expected: string, wire: Wire): never {
  throw new Malformed(`expected ${expected}, got ${describe(wire)}`);
}

function describe(wire: Wire): string {
  if (wire === null) return 'nil';
  if (isBytes(wire)) return `${wire.length} bytes`;
  if (Array.isArray(wire)) return `a list of ${wire.length}`;
  return typeof wire === 'string' ? `a string of ${wire.length}` : String(wire);
}

/**
 * A whole number in [min, max], both safe integers. Numbers above 2^32 are sent as float64 by this code, and as int64
 * or uint64 by clients in other languages. All forms are accepted.
 */
export function integer(min = 0, max: number = Number.MAX_SAFE_INTEGER): Shape<number> {
  return {
    toWire: (value) => value,
    read: (from) => {
      const wire = from.read();
      const value = typeof wire === 'bigint' ? Number(wire) : wire;
      if (typeof value === 'number' && Number.isSafeInteger(value) && value >= min && value <= max)
        return value;
      return malformed(`an integer from ${min} to ${max}`, wire);
    },
  };
}

const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;

/** A signed 64-bit number, always a bigint in memory. Small ones may be sent as plain integers. */
export const int64: Shape<bigint> = {
  toWire: (value) => value,
  read: (from) => {
    const wire = from.read();
    if (typeof wire === 'number' && Number.isSafeInteger(wire)) return BigInt(wire);
    if (typeof wire === 'bigint' && wire >= INT64_MIN && wire <= INT64_MAX) return wire;
    return malformed('a signed 64-bit integer', wire);
  },
};

export const bool: Shape<boolean> = {
  toWire: (value) => value,
  read: (from) => {
    const wire = from.read();
    return typeof wire === 'boolean' ? wire : malformed('true or false', wire);
  },
};

const BYTE_ORDER_MARK = '\ufeff';

/** A string of at most `lengthMax` characters. A leading byte order mark is refused, as some decoders drop it. */
export function text(lengthMax: number): Shape<string> {
  return {
    toWire: (value) => value,
    read: (from) => {
      const wire = from.read();
      return typeof wire === 'string' && wire.length <= lengthMax && !wire.startsWith(BYTE_ORDER_MARK)
        ? wire
        : malformed(`a string of at most ${lengthMax} characters`, wire);
    },
  };
}

/** A byte string, read as a view of the frame. It needs no size limit of its own, because the frame has one. */
export const bytes: Shape<Uint8Array> = {
  // Copy an array from another JavaScript realm: msgpackr would encode it as an object instead of as bytes.
  toWire: (value) => (value instanceof Uint8Array ? value : new Uint8Array(value)),
  read: (from) => {
    const wire = from.read();
    return isBytes(wire) ? wire : malformed('bytes', wire);
  },
};

export function nullable<T>(shape: Shape<T>): Shape<T | null> {
  return {
    toWire: (value) => (value === null ? null : shape.toWire(value)),
    read: (from) => (from.nil() ? null : shape.read(from)),
  };
}

/** A list of items. Items beyond `readMax` are skipped undecoded, for receivers that refuse such a long list anyway. */
export function list<T>(shape: Shape<T>, readMax = Infinity): Shape<readonly T[]> {
  return {
    toWire: (values) => values.map((value) => shape.toWire(value)),
    read: (from) => {
      const length = from.enter();
      if (length < 0) return malformed('a list', from.read());
      const values: T[] = [];
      while (values.length < length && values.length < readMax) values.push(shape.read(from));
      for (let at = values.length; at < length; at += 1) from.skip();
      from.leave();
      return values;
    },
  };
}

/** A list that usually has one item, which is then sent without the list. Items must not be lists. */
export function oneOrMore<T>(shape: Shape<T>): Shape<readonly T[]> {
  const several = list(shape);
  return {
    toWire: (values) => {
      const [only] = values;
      return only !== undefined && values.length === 1 ? shape.toWire(only) : several.toWire(values);
    },
    read: (from) => (from.isAtList ? several.read(from) : [shape.read(from)]),
  };
}

/** One of a few names, sent as its position in the list. */
export function oneOf<T extends string>(...names: readonly T[]): Shape<T> {
  return {
    toWire: (value) => names.indexOf(value),
    read: (from) => {
      const wire = from.read();
      const name = typeof wire === 'number' ? names[wire] : undefined;
      return name ?? malformed(`one of ${names.join(', ')}`, wire);
    },
  };
}

export type Fields<T> = { readonly [K in keyof T]-?: Shape<T[K]> };

/** An object as a tuple of its fields, in the order of the table. */
export function record<T extends object>(fields: Fields<T>): Shape<T> {
  const columns = columnsOf(fields);
  return {
    toWire: (value) => withColumns([], columns, value),
    read: (from) => {
      const length = from.enter();
      return typed<T>(readColumns({}, from, columns, length, 0));
    },
  };
}

type Cases<D extends string, U extends Tagged<D>> = {
  readonly [K in U[D]]: {
    readonly tag: number;
    readonly fields: Fields<Omit<Extract<U, Readonly<Record<D, K>>>, D>>;
  };
};

type Tagged<D extends string> = Readonly<Record<D, string>>;

/** A union that is distinguished by `type`, as the tuple [tag, ...fields]. */
export function variants<U extends Tagged<'type'>>(cases: Cases<'type', U>): Shape<U> {
  return union<'type', U>('type', cases);
}

/** A union that is distinguished by the field `by`. */
export function union<D extends string, U extends Tagged<D>>(by: D, cases: Cases<D, U>): Shape<U> {
  const rows = Object.entries<{ readonly tag: number; readonly fields: object }>(cases).map(
    ([kind, { tag, fields }]) => ({ kind, tag, columns: columnsOf(fields) }),
  );
  const byKind = new Map(rows.map((row) => [row.kind, row]));
  const byTag = new Map(rows.map((row) => [row.tag, row]));
  if (byTag.size !== rows.length) throw new Error('two messages share a tag');
  return {
    toWire: (value) => {
      const row = byKind.get(value[by]);
      if (row === undefined) throw new Error(`no row for ${value[by]}`);
      return withColumns([row.tag], row.columns, value);
    },
    read: (from) => {
      const length = from.enter();
      if (length < 1) return malformed('a tagged tuple', length < 0 ? from.read() : []);
      const tag = from.read();
      const row = typeof tag === 'number' ? byTag.get(tag) : undefined;
      if (row === undefined) return malformed('a known tag', tag);
      // Assign the field separately: a computed name in an object literal is ten times as slow in V8.
      const value: Record<string, unknown> = {};
      value[by] = row.kind;
      return typed<U>(readColumns(value, from, row.columns, length, 1));
    },
  };
}

interface Column {
  readonly name: string;
  readonly shape: Shape<unknown>;
}

function columnsOf(fields: object): readonly Column[] {
  return Object.entries<Shape<unknown>>({ ...fields }).map(([name, shape]) => ({ name, shape }));
}

function withColumns(tuple: Wire[], columns: readonly Column[], value: object): Wire {
  const fields = typed<Readonly<Record<string, unknown>>>(value);
  for (const { name, shape } of columns) tuple.push(shape.toWire(fields[name]));
  return tuple;
}

/** Reads the rest of a tuple of `length` elements into `value`. `read` elements were already read. */
function readColumns(
  value: Record<string, unknown>,
  from: WireReader,
  columns: readonly Column[],
  length: number,
  read: number,
): object {
  if (length < 0) return malformed(`a tuple of ${columns.length}`, from.read());
  if (length !== columns.length + read) {
    throw new Malformed(`expected a tuple of ${columns.length + read}, got a list of ${length}`);
  }
  for (const { name, shape } of columns) value[name] = shape.read(from);
  from.leave();
  return value;
}

/** The only type assertion of the table. It is correct because `Fields` and `Cases` tie each row to its type. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters
function typed<T>(value: object): T {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return value as T;
}

/** Whether the keys are strictly ascending. Name-value pairs must be sent sorted, which rules out duplicates. */
export function isAscending(keys: readonly string[] | readonly number[]): boolean {
  return keys.every((key, at) => {
    const before = keys[at - 1];
    return before === undefined || before < key;
  });
}
