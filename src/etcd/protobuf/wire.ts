/**
 * Reads and writes the Protocol Buffers wire format (https://protobuf.dev/programming-guides/encoding) with
 * the package protobufjs.
 */
import protobuf from 'protobufjs/minimal.js';

/** A Protocol Buffers wire type: varint (0) or length-delimited (2). etcd's messages use no others. */
export type WireType = 0 | 2;

/** All methods throw if the data is invalid or truncated. `bytes` returns a view of the data, not a copy. */
export type ProtobufReader = protobuf.Reader;
export type ProtobufWriter = protobuf.Writer;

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

/**
 * Maximum number of fields in a request, including nested fields and list items. Decoding this many takes
 * about 3 ms.
 */
export const MAX_FIELDS = 16_384;
/**
 * The same for a transaction. A put has four fields, so this is enough for the most operations that a node
 * accepts.
 */
export const MAX_TXN_FIELDS = 163_840;
/** Maximum nesting depth of a request. Each of the 129 levels of a transaction adds two, or three in JSON. */
export const MAX_DEPTH = 400;
