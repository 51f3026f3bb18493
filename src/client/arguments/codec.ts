/** Codecs, which convert an application's values to the bytes that are stored, and back. */
import { invalidArgumentError } from '../../wire/errors.ts';
import { checkEncodable } from './plain-data.ts';
import { checkArgumentCount } from '../../wire/extra-arguments.ts';
import { type StandardSchema, createValidator } from './schema.ts';
import { type Value, valueBytes } from './values.ts';
import { strictDecoder } from '../../wire/bytes/text-coders.ts';

/** Converts values to bytes and back. `In` is the type that writes accept, `Out` the type of `entry.value`. */
export interface Codec<In, Out = In> {
  /**
   * Encodes a value. If it throws, nothing is written, and the call rejects with `INVALID_ARGUMENT` and the error as
   * `cause`.
   *
   * @param value - The value that the application writes.
   */
  encode(value: In): Value;
  /**
   * Decodes stored bytes. If it throws, reading `entry.value` throws `VALUE_INVALID` with the error as `cause`.
   *
   * @param bytes - The stored value.
   */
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
  throw invalidArgumentError('codec must implement encode and decode: use json(), or json(schema)');
}

function isCodec(codec: unknown): boolean {
  if (typeof codec !== 'object' || codec === null) return false;
  // A schema of zod has these methods too, but they do not convert to bytes.
  return 'encode' in codec && 'decode' in codec && !('~standard' in codec);
}

/** Removes a leading byte order mark, which the text decoders keep but `JSON.parse` rejects. */
export function stripByteOrderMark(text: string): string {
  return text.replace(/^\uFEFF/u, '');
}

/**
 * Returns a codec that stores values as JSON. Decoded values are not validated against `T`.
 *
 * The codec applies `toJSON` methods and omits `undefined` properties. A class instance is stored as a plain object
 * with its public fields. A write rejects with `INVALID_ARGUMENT`, and names the path, if JSON would lose part of the
 * value:
 *
 * - a `Map`, `Set`, `RegExp`, `Error`, `Promise`, typed array, function, symbol or bigint;
 * - `NaN`, `Infinity`, an invalid date, or `undefined` in an array;
 * - a circular reference, or a class instance without public fields.
 *
 * @example
 * ```ts
 * const settings = db.withCodec(json<Settings>());
 * ```
 */
export function json<T>(): Codec<T>;
/**
 * Returns a JSON codec that validates values with a schema and infers their types from it. Writing an invalid value
 * rejects with `INVALID_ARGUMENT`. If a stored value is invalid, `entry.value` throws `VALUE_INVALID`.
 *
 * Values are stored as given. The schema's defaults and transformations apply on each read, so a value that is read and
 * written back is transformed twice. JSON stores dates as strings, so validate them with Zod's `z.coerce.date()` or
 * its equivalent.
 *
 * @param schema - A synchronous Standard Schema.
 * @example
 * ```ts
 * const servers = db.withCodec(json(v.object({ port: v.number() }))); // v is Valibot
 * ```
 */
export function json<In, Out = In>(schema: StandardSchema<In, Out>): Codec<In, Out>;
export function json(schema?: StandardSchema): Codec<unknown> {
  checkArgumentCount(arguments, 1);
  return withSchema(schema, {
    encode: (value) => {
      checkEncodable(value, { name: 'JSON' });
      return JSON.stringify(value);
    },
    decode: (bytes) => JSON.parse(stripByteOrderMark(strictDecoder.decode(bytes))),
  });
}

/**
 * Adds validation to a codec. A write stores the schema's input, so that a transformation runs once, in the read. The
 * write validates what a read would get, because encoding can change a value: in JSON, a date becomes text.
 */
export function withSchema(schema: StandardSchema | undefined, codec: Codec<unknown>): Codec<unknown> {
  if (schema === undefined) return codec;
  const validate = createValidator(schema);
  const decode = (bytes: Uint8Array): unknown => validate(codec.decode(bytes));
  return {
    encode: (value) => {
      const bytes = valueBytes(codec.encode(value), undefined);
      decode(bytes);
      return bytes;
    },
    decode,
  };
}
