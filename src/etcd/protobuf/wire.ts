/**
 * Reads and writes the Protocol Buffers wire format (https://protobuf.dev/programming-guides/encoding) with the package
 * protobufjs. No other file may import protobufjs: the build bundles it into this file, so that users of the SDK do not
 * have to install it.
 */
import protobuf from 'protobufjs/minimal.js';

/** A Protocol Buffers wire type: varint (0) or length-delimited (2). etcd's messages use no others. */
export type WireType = 0 | 2;

/** A 64-bit number as two 32-bit halves. */
interface Halves {
  readonly low: number;
  readonly high: number;
  readonly unsigned: boolean;
}

/** The part of protobufjs's `Reader` that is used here. All methods throw if the data is invalid or truncated. */
export interface Reader {
  pos: number;
  /** The position at which the current message ends. */
  len: number;
  tag(): number;
  size(): number;
  uint32(): number;
  int64(): Halves;
  bool(): boolean;
  /** Returns a view of the data, not a copy. */
  bytes(): Uint8Array;
  string(): string;
  skipType(wireType: number): unknown;
}

export interface Writer {
  uint32(value: number): Writer;
  int64(value: number | Halves): Writer;
  bool(value: boolean): Writer;
  bytes(value: Uint8Array): Writer;
  string(value: string): Writer;
  raw(value: Uint8Array): Writer;
  /** Begins a nested message. */
  fork(): Writer;
  /** Ends a nested message, and writes its length in front of it. */
  ldelim(): Writer;
  finish(): Uint8Array;
}

export function readerOf(data: Uint8Array): Reader {
  return new protobuf.Reader(data);
}

export function newWriter(): Writer {
  return protobuf.Writer.create();
}

/** Thrown if a message cannot be decoded, either from binary Protocol Buffers or from JSON. */
export class MalformedMessage extends Error {}

/** Thrown if a message has more fields than `FIELDS_MAX` or more nesting levels than `DEPTH_MAX`. */
export class TooManyFields extends Error {}

/**
 * Maximum number of fields in a request, including nested fields and list items. Decoding this many takes about 3 ms.
 * For comparison, a transaction with 128 operations in each list has at most 5,000 fields.
 */
export const FIELDS_MAX = 16_384;
/** Maximum nesting depth of a request. Each nested transaction adds two levels, or three in JSON. */
export const DEPTH_MAX = 64;
