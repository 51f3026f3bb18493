/**
 * Defines Protocol Buffers messages as tables of fields. A message's TypeScript type, binary encoding and
 * JSON form are all derived from its table.
 *
 *   const KeyValue = message({ key: field(1, bytes), version: field(4, int64) });
 *   type KeyValue = MessageOf<typeof KeyValue>;    // { key: Uint8Array; version: number }
 */

import { MAX_TXN_ITEMS } from '../../wire/operations/txn-decode-budget.ts';
import type { DecodeLimits, FieldCodec, Json } from './types.ts';
import {
  MAX_DEPTH,
  MAX_FIELDS,
  MalformedMessage,
  newReader,
  newWriter,
  type ProtobufReader,
  type ProtobufWriter,
  TooManyFields,
} from './wire.ts';

/** A message of type `T` as input for encoding: every field is optional, at any depth. */
export type PartialMessage<T> = T extends Uint8Array | string | number | bigint | boolean
  ? T
  : T extends readonly (infer Item)[]
    ? readonly PartialMessage<Item>[]
    : { readonly [Name in keyof T]?: PartialMessage<T[Name]> | undefined };

interface FieldDefinition<T> {
  readonly number: number;
  readonly type: FieldCodec<unknown, unknown>;
  /**
   * `one` is a plain field, omitted if it has its default value. `optional` is an optional field, encoded
   * whenever it is set, even to 0. `repeated` is a repeated field.
   */
  readonly rule: 'one' | 'maybe' | 'many';
  /** Never set at runtime. It only carries the type `T` for type inference. */
  readonly value?: T;
}

type FieldDefinitions = Readonly<Record<string, FieldDefinition<unknown>>>;
type DecodedFieldsOf<F extends FieldDefinitions> = {
  readonly [Name in keyof F]: F[Name] extends FieldDefinition<infer T> ? T : never;
};

export function field<T>(number: number, type: FieldCodec<T>): FieldDefinition<T> {
  return { number, type, rule: 'one' };
}

/**
 * Defines an optional field, which is undefined if absent. Used for nested messages and members of a `oneof`.
 */
export function optional<T>(
  number: number,
  type: FieldCodec<T, PartialMessage<T>>,
): FieldDefinition<T | undefined> {
  return { number, type, rule: 'maybe' };
}

export function repeated<T>(
  number: number,
  type: FieldCodec<T, PartialMessage<T>>,
): FieldDefinition<readonly T[]> {
  return { number, type, rule: 'many' };
}

export type MessageOf<M> = M extends MessageType<infer T> ? T : never;

export function message<F extends FieldDefinitions>(fields: F): MessageType<DecodedFieldsOf<F>> {
  return new MessageType(() => fields);
}

/**
 * Defines a message that contains itself. TypeScript cannot infer such a type, so `T` must be given
 * explicitly.
 */
export function recursiveMessage<T>(
  fields: () => { readonly [Name in keyof T]-?: FieldDefinition<T[Name]> },
  maxFields?: number,
): MessageType<T> {
  return new MessageType(fields, maxFields);
}

const NO_BYTES = new Uint8Array(0);

type FieldValues = Readonly<Record<string, unknown>>;

export class MessageType<T> implements FieldCodec<T, PartialMessage<T>> {
  readonly wire = 2;
  readonly defaultValue = undefined;
  /** The most fields that a request of this type may have. */
  readonly maxFields: number;
  readonly #fields: () => FieldDefinitions;
  #table: FieldTable | null = null;

  constructor(fields: () => FieldDefinitions, maxFields: number = MAX_FIELDS) {
    this.maxFields = maxFields;
    this.#fields = fields;
  }

  get #fieldTable(): FieldTable {
    this.#table ??= buildFieldTable(this.#fields());
    return this.#table;
  }

  /** The fields in the order in which they are written. */
  get rows(): readonly NamedField[] {
    return this.#fieldTable.all;
  }

  /** Encodes the message. The result begins with a copy of `prefix`. */
  encode(draft: PartialMessage<T>, prefix: Uint8Array = NO_BYTES): Uint8Array {
    const to = newWriter().raw(prefix);
    this.#writeFields(to, draft);
    return to.finish();
  }

  /** Decodes a message, and ignores unknown fields. Throws `MalformedMessage` or `TooManyFields`. */
  decode(data: Uint8Array, maxFields: number = this.maxFields): T {
    try {
      const items = Number.isFinite(maxFields) ? MAX_TXN_ITEMS : maxFields;
      return this.#readFields(newReader(data), { fields: maxFields, items, depth: MAX_DEPTH });
    } catch (error) {
      if (error instanceof TooManyFields || !Error.isError(error)) throw error;
      throw new MalformedMessage(error.message);
    }
  }

  isDefault(): boolean {
    return false;
  }

  write(to: ProtobufWriter, draft: PartialMessage<T>): void {
    this.#writeFields(to.fork(), draft);
    to.ldelim();
  }

  read(from: ProtobufReader, limits: DecodeLimits): T {
    limits.depth -= 1;
    const outerEnd = enterNestedField(from);
    const value = this.#readFields(from, limits);
    from.len = outerEnd;
    limits.depth += 1;
    return value;
  }

  #readFields(from: ProtobufReader, limits: DecodeLimits): T {
    const { absent, byNumber } = this.#fieldTable;
    const values: Record<string, unknown> = { ...absent };
    while (from.pos < from.len) {
      const tag = from.tag();
      const row = byNumber.get(tag >>> 3);
      if (row?.rule === 'many') limits.items -= 1;
      chargeFieldLimit(limits);
      if (row === undefined) skipField(from, tag & 7);
      else if (tag === row.tag) setField(values, row, row.type.read(from, limits));
      else if (row.rule === 'many' && (tag & 7) === 2) readPacked(from, limits, row, values);
      else throw new MalformedMessage(`field ${row.name} has unexpected wire type ${tag & 7}`);
    }
    return asMessage<T>(values);
  }

  /**
   * Converts a message to JSON. As in etcd, fields that are unset or have their default value are omitted.
   */
  toJson(draft: PartialMessage<T>): { readonly [name: string]: Json } {
    const json: Record<string, Json> = {};
    for (const row of this.#fieldTable.all) {
      const { name, rule, type } = row;
      const value = valueToEncode(draft, row);
      if (value === undefined) continue;
      json[name] = rule === 'many' ? asList(value).map((each) => type.toJson(each)) : type.toJson(value);
    }
    return json;
  }

  /**
   * Reads a message from JSON. Field names may be written as in the schema or in lowerCamelCase. Unknown
   * fields are ignored.
   */
  fromJson(json: Json): T {
    if (typeof json !== 'object' || json === null || Array.isArray(json)) {
      throw new MalformedMessage(`expected an object, not ${JSON.stringify(json)}`);
    }
    const values: Record<string, unknown> = { ...this.#fieldTable.absent };
    for (const [name, value] of Object.entries(json)) {
      const row = this.#fieldTable.byName.get(name);
      if (row === undefined || value === null) continue;
      values[row.name] =
        row.rule === 'many'
          ? requireJsonArray(value).map((each) => row.type.fromJson(each))
          : row.type.fromJson(value);
    }
    return asMessage<T>(values);
  }

  #writeFields(to: ProtobufWriter, draft: PartialMessage<T>): void {
    for (const row of this.#fieldTable.all) {
      const value = valueToEncode(draft, row);
      if (value === undefined) continue;
      if (row.rule !== 'many') row.type.write(to.uint32(row.tag), value);
      else for (const each of asList(value)) row.type.write(to.uint32(row.tag), each);
    }
  }
}

/** Returns the value of a field in `draft`, or undefined if the field is to be omitted from the encoding. */
export function valueToEncode(draft: unknown, { name, rule, type }: NamedField): unknown {
  const value: unknown = Reflect.get(Object(draft), name);
  if (value === undefined) return undefined;
  const isAbsent = rule === 'many' ? asList(value).length === 0 : rule === 'one' && type.isDefault(value);
  return isAbsent ? undefined : value;
}

/**
 * Casts decoded values to the message type. This is safe because `T` matches the message's field table, and
 * `values` has an entry for every field in that table.
 */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters
function asMessage<T>(values: FieldValues): T {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- see above
  return values as T;
}

export interface NamedField extends FieldDefinition<unknown> {
  readonly name: string;
  /**
   * The tag that precedes each value of this field on the wire. It combines the field number and the wire
   * type.
   */
  readonly tag: number;
}

interface FieldTable {
  readonly all: readonly NamedField[];
  readonly byNumber: ReadonlyMap<number, NamedField>;
  readonly byName: ReadonlyMap<string, NamedField>;
  readonly absent: FieldValues;
}

function buildFieldTable(fields: FieldDefinitions): FieldTable {
  const all = Object.entries(fields).map(([name, row]) => ({
    ...row,
    name,
    tag: 8 * row.number + row.type.wire,
  }));
  const absent = all.map(({ name, rule, type }) => [
    name,
    rule === 'many' ? [] : rule === 'one' ? type.defaultValue : undefined,
  ]);
  return {
    all,
    byNumber: new Map(all.map((row) => [row.number, row])),
    byName: new Map(all.flatMap((row) => [[row.name, row] as const, [camelCase(row.name), row] as const])),
    absent: Object.fromEntries(absent),
  };
}

function chargeFieldLimit(limits: DecodeLimits): void {
  limits.fields -= 1;
  if (limits.fields < 0 || limits.items < 0 || limits.depth < 0) throw new TooManyFields();
}

/**
 * Reads the length prefix of a field, and limits the reader to the field's bytes. Returns the previous limit.
 */
function enterNestedField(from: ProtobufReader): number {
  const outerEnd = from.len;
  const end = from.size() + from.pos;
  if (end > outerEnd) throw new MalformedMessage('field length exceeds message size');
  from.len = end;
  return outerEnd;
}

/**
 * Skips an unknown field. Groups (wire type 3) are rejected: etcd does not use them, and the fields inside a
 * group would not count against `MAX_FIELDS`.
 */
function skipField(from: ProtobufReader, wireType: number): void {
  if (wireType === 3) throw new MalformedMessage('groups are not supported');
  from.skipType(wireType);
}

/** Reads a list of numbers that is packed into one field. */
function readPacked(
  from: ProtobufReader,
  limits: DecodeLimits,
  row: NamedField,
  values: Record<string, unknown>,
): void {
  const outerEnd = enterNestedField(from);
  while (from.pos < from.len) {
    chargeFieldLimit(limits);
    setField(values, row, row.type.read(from, limits));
  }
  from.len = outerEnd;
}

function setField(values: Record<string, unknown>, { name, rule }: NamedField, value: unknown): void {
  const list = values[name];
  if (rule !== 'many') values[name] = value;
  else if (Array.isArray(list) && list.length > 0) list.push(value);
  // For the first item, create a new list. The empty default list is shared by all messages of this type.
  else values[name] = [value];
}

function camelCase(name: string): string {
  return name.replace(/_([a-z])/gu, (_, letter: string) => letter.toUpperCase());
}

export function asList(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

function requireJsonArray(json: Json): readonly Json[] {
  if (Array.isArray(json)) return json;
  throw new MalformedMessage(`expected an array, not ${JSON.stringify(json)}`);
}
