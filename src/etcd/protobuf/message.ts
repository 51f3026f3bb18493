/**
 * Defines Protocol Buffers messages as tables of fields. A message's TypeScript type, binary encoding and JSON form are
 * all derived from its table.
 *
 *   const KeyValue = message({ key: field(1, bytes), version: field(4, int64) });
 *   type KeyValue = MessageOf<typeof KeyValue>;    // { key: Uint8Array; version: number }
 */
import type { Json, Room, Type } from './types.ts';
import {
  DEPTH_MAX,
  FIELDS_MAX,
  MalformedMessage,
  newWriter,
  type Reader,
  readerOf,
  TooManyFields,
  type Writer,
} from './wire.ts';

/** A message of type `T` as input for encoding: every field is optional, at any depth. */
export type Draft<T> = T extends Uint8Array | string | number | bigint | boolean
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Draft<Item>[]
    : { readonly [Name in keyof T]?: Draft<T[Name]> | undefined };

interface Field<T> {
  readonly number: number;
  readonly type: Type<unknown, unknown>;
  /**
   * `one` is a plain field, omitted if it has its default value. `maybe` is an optional field, encoded whenever it is
   * set, even to 0. `many` is a repeated field.
   */
  readonly rule: 'one' | 'maybe' | 'many';
  /** Never set at runtime. It only carries the type `T` for type inference. */
  readonly value?: T;
}

type Fields = Readonly<Record<string, Field<unknown>>>;
type ValuesOf<F extends Fields> = {
  readonly [Name in keyof F]: F[Name] extends Field<infer T> ? T : never;
};

export function field<T>(number: number, type: Type<T>): Field<T> {
  return { number, type, rule: 'one' };
}

/** Defines an optional field, which is undefined if absent. Used for nested messages and members of a `oneof`. */
export function maybe<T>(number: number, type: Type<T, Draft<T>>): Field<T | undefined> {
  return { number, type, rule: 'maybe' };
}

export function many<T>(number: number, type: Type<T, Draft<T>>): Field<readonly T[]> {
  return { number, type, rule: 'many' };
}

export type MessageOf<M> = M extends MessageType<infer T> ? T : never;

export function message<F extends Fields>(fields: F): MessageType<ValuesOf<F>> {
  return new MessageType(() => fields);
}

/** Defines a message that contains itself. TypeScript cannot infer such a type, so `T` must be given explicitly. */
export function recursive<T>(fields: () => { readonly [Name in keyof T]-?: Field<T[Name]> }): MessageType<T> {
  return new MessageType(fields);
}

const NO_BYTES = new Uint8Array(0);

type Values = Readonly<Record<string, unknown>>;

export class MessageType<T> implements Type<T, Draft<T>> {
  readonly wire = 2;
  readonly absent = undefined;
  readonly #fields: () => Fields;
  #table: Table | null = null;

  constructor(fields: () => Fields) {
    this.#fields = fields;
  }

  get #rows(): Table {
    this.#table ??= tableOf(this.#fields());
    return this.#table;
  }

  /** The fields in the order in which they are written. */
  get rows(): readonly Row[] {
    return this.#rows.all;
  }

  /** Encodes the message. The result begins with a copy of `prefix`. */
  encode(draft: Draft<T>, prefix: Uint8Array = NO_BYTES): Uint8Array {
    const to = newWriter().raw(prefix);
    this.#writeFields(to, draft);
    return to.finish();
  }

  /** Decodes a message, and ignores unknown fields. Throws `MalformedMessage` or `TooManyFields`. */
  decode(data: Uint8Array): T {
    try {
      return this.#readFields(readerOf(data), { fields: FIELDS_MAX, depth: DEPTH_MAX });
    } catch (error) {
      if (error instanceof TooManyFields || !(error instanceof Error)) throw error;
      throw new MalformedMessage(error.message);
    }
  }

  isAbsent(): boolean {
    return false;
  }

  write(to: Writer, draft: Draft<T>): void {
    this.#writeFields(to.fork(), draft);
    to.ldelim();
  }

  read(from: Reader, room: Room): T {
    room.depth -= 1;
    const outerEnd = enter(from);
    const value = this.#readFields(from, room);
    from.len = outerEnd;
    room.depth += 1;
    return value;
  }

  #readFields(from: Reader, room: Room): T {
    const { absent, byNumber } = this.#rows;
    const values: Record<string, unknown> = { ...absent };
    while (from.pos < from.len) {
      takeField(room);
      const tag = from.tag();
      const row = byNumber.get(tag >>> 3);
      if (row === undefined) skip(from, tag & 7);
      else if (tag === row.tag) set(values, row, row.type.read(from, room));
      else if (row.rule === 'many' && (tag & 7) === 2) readPacked(from, room, row, values);
      else throw new MalformedMessage(`the field ${row.name} has the wire type ${tag & 7}`);
    }
    return asMessage<T>(values);
  }

  /** Converts a message to JSON. As in etcd, fields that are unset or have their default value are omitted. */
  toJson(draft: Draft<T>): { readonly [name: string]: Json } {
    const json: Record<string, Json> = {};
    for (const row of this.#rows.all) {
      const { name, rule, type } = row;
      const value = presentIn(draft, row);
      if (value === undefined) continue;
      json[name] = rule === 'many' ? listIn(value).map((each) => type.toJson(each)) : type.toJson(value);
    }
    return json;
  }

  /**
   * Reads a message from JSON. Field names may be written as in the schema or in lowerCamelCase. Unknown fields are
   * ignored.
   */
  fromJson(json: Json): T {
    if (typeof json !== 'object' || json === null || Array.isArray(json)) {
      throw new MalformedMessage(`expected an object, not ${JSON.stringify(json)}`);
    }
    const values: Record<string, unknown> = { ...this.#rows.absent };
    for (const [name, value] of Object.entries(json)) {
      const row = this.#rows.byName.get(name);
      if (row === undefined || value === null) continue;
      values[row.name] =
        row.rule === 'many'
          ? itemsIn(value).map((each) => row.type.fromJson(each))
          : row.type.fromJson(value);
    }
    return asMessage<T>(values);
  }

  #writeFields(to: Writer, draft: Draft<T>): void {
    for (const row of this.#rows.all) {
      const value = presentIn(draft, row);
      if (value === undefined) continue;
      if (row.rule !== 'many') row.type.write(to.uint32(row.tag), value);
      else for (const each of listIn(value)) row.type.write(to.uint32(row.tag), each);
    }
  }
}

/** Returns the value of a field in `draft`, or undefined if the field is to be omitted from the encoding. */
export function presentIn(draft: unknown, { name, rule, type }: Row): unknown {
  const value: unknown = Reflect.get(Object(draft), name);
  if (value === undefined) return undefined;
  const isAbsent = rule === 'many' ? listIn(value).length === 0 : rule === 'one' && type.isAbsent(value);
  return isAbsent ? undefined : value;
}

/**
 * Casts decoded values to the message type. This is safe because `T` matches the message's field table, and `values`
 * has an entry for every field in that table.
 */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters
function asMessage<T>(values: Values): T {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- see above
  return values as T;
}

export interface Row extends Field<unknown> {
  readonly name: string;
  /** The tag that precedes each value of this field on the wire. It combines the field number and the wire type. */
  readonly tag: number;
}

interface Table {
  readonly all: readonly Row[];
  readonly byNumber: ReadonlyMap<number, Row>;
  readonly byName: ReadonlyMap<string, Row>;
  readonly absent: Values;
}

function tableOf(fields: Fields): Table {
  const all = Object.entries(fields).map(([name, row]) => ({
    ...row,
    name,
    tag: 8 * row.number + row.type.wire,
  }));
  const absent = all.map(({ name, rule, type }) => [
    name,
    rule === 'many' ? [] : rule === 'one' ? type.absent : undefined,
  ]);
  return {
    all,
    byNumber: new Map(all.map((row) => [row.number, row])),
    byName: new Map(all.flatMap((row) => [[row.name, row] as const, [camelCase(row.name), row] as const])),
    absent: Object.fromEntries(absent),
  };
}

function takeField(room: Room): void {
  room.fields -= 1;
  if (room.fields < 0 || room.depth < 0) throw new TooManyFields();
}

/** Reads the length prefix of a field, and limits the reader to the field's bytes. Returns the previous limit. */
function enter(from: Reader): number {
  const outerEnd = from.len;
  const end = from.size() + from.pos;
  if (end > outerEnd) throw new MalformedMessage('a field is longer than its message');
  from.len = end;
  return outerEnd;
}

/**
 * Skips an unknown field. Groups (wire type 3) are rejected: etcd does not use them, and the fields inside a group
 * would not count against `FIELDS_MAX`.
 */
function skip(from: Reader, wireType: number): void {
  if (wireType === 3) throw new MalformedMessage('groups are not supported');
  from.skipType(wireType);
}

/** Reads a list of numbers that is packed into one field. */
function readPacked(from: Reader, room: Room, row: Row, values: Record<string, unknown>): void {
  const outerEnd = enter(from);
  while (from.pos < from.len) {
    takeField(room);
    set(values, row, row.type.read(from, room));
  }
  from.len = outerEnd;
}

function set(values: Record<string, unknown>, { name, rule }: Row, value: unknown): void {
  const list = values[name];
  if (rule !== 'many') values[name] = value;
  else if (Array.isArray(list) && list.length > 0) list.push(value);
  // For the first item, create a new list. The empty default list is shared by all messages of this type.
  else values[name] = [value];
}

function camelCase(name: string): string {
  return name.replace(/_([a-z])/gu, (_, letter: string) => letter.toUpperCase());
}

export function listIn(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

function itemsIn(json: Json): readonly Json[] {
  if (Array.isArray(json)) return json;
  throw new MalformedMessage(`expected a list, not ${JSON.stringify(json)}`);
}
