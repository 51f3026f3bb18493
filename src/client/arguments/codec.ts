/** Converts the values of a program to bytes and back. */
import { QuorateError } from '../../wire/errors.ts';
import type { Value } from './values.ts';
import { strictDecoder } from '../../wire/bytes/text-coders.ts';

/** Converts values to bytes and back. `In` is the type that writes accept, `Out` the type of `entry.value`. */
export interface Codec<In, Out = In> {
  /** If this throws, the call rejects with INVALID_ARGUMENT and the error as `cause`. Nothing is written. */
  encode(value: In): Value;
  /** If this throws, reading `entry.value` throws VALUE_INVALID with the error as `cause`. */
  decode(bytes: Uint8Array): Out;
}

/** No conversion: text or bytes in, bytes out. */
export const PLAIN: Codec<Value, Uint8Array> = { encode: (value) => value, decode: (bytes) => bytes };

/** Throws if `codec` is not a codec. This catches `json` in place of `json()` before the first value is encoded. */
export function checkedCodec<In, Out>(codec: Codec<In, Out>): Codec<In, Out> {
  if (isCodec(codec)) return codec;
  throw new QuorateError('INVALID_ARGUMENT', 'a codec needs encode and decode: use json()');
}

function isCodec(codec: unknown): boolean {
  return typeof codec === 'object' && codec !== null && 'encode' in codec && 'decode' in codec;
}

/** Removes a leading byte order mark, which the text decoders keep but `JSON.parse` refuses. */
export function withoutMark(text: string): string {
  return text.replace(/^\uFEFF/u, '');
}

/** Stores values as JSON: `db.withCodec(json<Settings>())`. The type is not checked. */
export function json<T>(): Codec<T> {
  return {
    encode: (value) => {
      const text: unknown = JSON.stringify(value);
      if (typeof text === 'string') return text;
      throw new QuorateError('INVALID_ARGUMENT', `JSON cannot represent a ${typeof value}`);
    },
    decode: (bytes) => JSON.parse(withoutMark(strictDecoder.decode(bytes))),
  };
}
