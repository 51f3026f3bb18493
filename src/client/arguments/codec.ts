/** Codecs, which convert a program's values to the bytes that are stored, and back. */
import { QuorateError } from '../../wire/errors.ts';
import type { Value } from './values.ts';
import { strictDecoder } from '../../wire/bytes/text-coders.ts';

/** Converts values to bytes and back. `In` is the type that writes accept, `Out` the type of `entry.value`. */
export interface Codec<In, Out = In> {
  /**
   * Encodes a value. If it throws, nothing is written, and the call rejects with INVALID_ARGUMENT and the error as
   * `cause`.
   */
  encode(value: In): Value;
  /** Decodes stored bytes. If it throws, reading `entry.value` throws VALUE_INVALID with the error as `cause`. */
  decode(bytes: Uint8Array): Out;
}

/** The default codec, which converts nothing: writes accept text or bytes, and reads return bytes. */
export const IDENTITY_CODEC: Codec<Value, Uint8Array> = {
  encode: (value) => value,
  decode: (bytes) => bytes,
};

/** Throws if `codec` is not a codec. This reports early the common mistake of passing `json` instead of `json()`. */
export function checkCodec<In, Out>(codec: Codec<In, Out>): Codec<In, Out> {
  if (isCodec(codec)) return codec;
  throw new QuorateError('INVALID_ARGUMENT', 'a codec needs encode and decode: use json()');
}

function isCodec(codec: unknown): boolean {
  return typeof codec === 'object' && codec !== null && 'encode' in codec && 'decode' in codec;
}

/** Removes a leading byte order mark, which the text decoders keep but `JSON.parse` refuses. */
export function stripByteOrderMark(text: string): string {
  return text.replace(/^\uFEFF/u, '');
}

/**
 * Returns a codec that stores values as JSON: `db.withCodec(json<Settings>())`. Decoded values are not validated
 * against `T`.
 */
export function json<T>(): Codec<T> {
  return {
    encode: (value) => {
      const text: unknown = JSON.stringify(value);
      if (typeof text === 'string') return text;
      throw new QuorateError('INVALID_ARGUMENT', `JSON cannot represent a ${typeof value}`);
    },
    decode: (bytes) => JSON.parse(stripByteOrderMark(strictDecoder.decode(bytes))),
  };
}
