/**
 * Reads and writes the Protocol Buffers wire format (https://protobuf.dev/programming-guides/encoding) with the package
 * protobufjs.
 */
import protobuf from 'protobufjs/minimal.js';

/** A Protocol Buffers wire type: varint (0) or length-delimited (2). etcd's messages use no others. */
export type WireType = 0 | 2;

/** A 64-bit number as two 32-bit halves. */
interface Int64Halves {
  readonly low: number;
  readonly high: number;
  readonly unsigned: boolean;
}

/** The part of protobufjs's `Reader` that is used here. All methods throw if the data is invalid or truncated. */
export interface ProtobufReader {
  pos: number;
  /** The position at which the current message ends. */
  len: number;
  tag(): number;
  size(): number;
  uint32(): number;
  int64(): Int64Halves;
  bool(): boolean;
  /** Returns a view of the data, not a copy. */
  bytes(): Uint8Array;
  string(): string;
  skipType(wireType: number): unknown;
}

export interface ProtobufWriter {
  uint32(value: number): ProtobufWriter;
  int64(value: number | Int64Halves): ProtobufWriter;
  bool(value: boolean): ProtobufWriter;
  bytes(value: Uint8Array): ProtobufWriter;
  string(value: string): ProtobufWriter;
  raw(value: Uint8Array): ProtobufWriter;
  /** Begins a nested message. */
  fork(): ProtobufWriter;
  /** Ends a nested message, and writes its length in front of it. */
  ldelim(): ProtobufWriter;
  finish(): Uint8Array;
}

export function newReader(data: Uint8Array): ProtobufReader {
  return new protobuf.Reader(data);
}

export function newWriter(): ProtobufWriter {
  return protobuf.Writer.create();
}

/** Thrown if a message cannot be decoded, either from binary Protocol Buffers or from JSON. */
export class MalformedMessage extends Error {}

/** Thrown if a message has more fields than `MAX_FIELDS` or more nesting levels than `MAX_DEPTH`. */
export class TooManyFields extends Error {}

/** Maximum number of fields in a request, including nested fields and list items. Decoding this many takes about 3 ms. */
export const MAX_FIELDS = 16_384;
/** The same for a transaction. A put has four fields, so this is enough for the most operations that a node accepts. */
export const MAX_TXN_FIELDS = 163_840;
/** Maximum nesting depth of a request. Each of the 129 levels of a transaction adds two, or three in JSON. */
export const MAX_DEPTH = 400;
