/**
 * The wire format of Protocol Buffers (https://protobuf.dev/programming-guides/encoding), from the package protobufjs.
 * Only this file imports it: the build copies the package into this file, so that users of the SDK do not install it.
 */
import protobuf from 'protobufjs/minimal.js';

/** How a value is stored: as a varint (0), or as bytes behind their length (2). etcd's messages use no other type. */
export type WireType = 0 | 2;

/** A 64-bit number as two 32-bit halves. */
interface Halves {
  readonly low: number;
  readonly high: number;
  readonly unsigned: boolean;
}

/** The methods of protobufjs that are used. All methods throw if the data is invalid or ends too early. */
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

/** A message is not valid Protocol Buffers, or not valid JSON for them. */
export class MalformedMessage extends Error {}

/** A message has more fields or nested levels than `FIELDS_MAX` and `DEPTH_MAX` allow. */
export class TooManyFields extends Error {}

/**
 * The most fields of a request, including those of nested messages and the items of lists. Reading them takes some 3 ms.
 * A transaction with 128 operations in each list has at most 5,000.
 */
export const FIELDS_MAX = 16_384;
/** The most nested levels of a request. A nested transaction takes two, or three in JSON. */
export const DEPTH_MAX = 64;
