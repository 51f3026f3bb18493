/** Codecs, which convert an application's values to the bytes that are stored, and back. */

import { isObject } from '../../base/is-object.ts';
import { messageOf } from '../../base/thrown.ts';
import { checkArgumentCount } from '../../input/extra-arguments.ts';
import { strictDecoder } from '../../wire/bytes/text-coders.ts';
import { invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import { checkEncodable, checkNotDiscarded, checkUnchanged } from './plain-data.ts';
import { createValidator, type StandardSchema } from './schema.ts';
import type { Encodable, IfRejected, JsonDecoded } from './value-types.ts';
import { type Value, valueBytes } from './values.ts';

/**
 * Converts values to bytes and back. `In` is the type that writes accept, `Out` the type of `entry.value`.
 */
export interface Codec<In, Out = In> {
  /**
   * Encodes a value. If it throws, nothing is written, and the call rejects with `INVALID_ARGUMENT` and the
   * error as `cause`.
   *
   * @param value - The value that the application writes.
   */
  encode(value: In): Value;
  /**
   * Decodes stored bytes. If it throws, reading `entry.value` throws `VALUE_INVALID` with the error as
   * `cause`.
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

/**
 * Throws if `codec` is not a codec. This reports early the common mistake of passing `json` instead of
 * `json()`.
 */
export function checkCodec<In, Out>(codec: Codec<In, Out>): Codec<In, Out> {
  if (isCodec(codec)) return codec;
  throw invalidArgumentError('codec must implement encode and decode: use json(), or json(schema)');
}

function isCodec(codec: unknown): boolean {
  if (!isObject(codec)) return false;
  // A schema of zod has these methods too, but they do not convert to bytes.
  return 'encode' in codec && 'decode' in codec && !('~standard' in codec);
}

/** Removes a leading byte order mark, which the text decoders keep but `JSON.parse` rejects. */
export function stripByteOrderMark(text: string): string {
  return text.replace(/^\uFEFF/u, '');
}

/**
 * Returns a JSON codec for a type with a part that JSON cannot represent, such as a `Map` or a bigint. That
 * part has the type `never`, so a write that contains it does not compile.
 */
export function json<T>(this: IfRejected<T, 'json'>): Codec<Encodable<T, 'json'>, JsonDecoded<T>>;
/**
 * Returns a codec that stores values as JSON. Reads return a {@link JsonDecoded}, in which a `Date` is a
 * string. Decoded values are not validated against that type.
 *
 * The codec applies `toJSON` methods and omits `undefined` properties. A class instance is stored as a plain
 * object with its public fields. A write rejects with `INVALID_ARGUMENT`, and names the path, if JSON would
 * lose part of the value:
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
export function json<T>(): Codec<T, JsonDecoded<T>>;
/**
 * Returns a JSON codec that validates values with a schema and infers their types from it. Writing an invalid
 * value rejects with `INVALID_ARGUMENT`. If a stored value is invalid, `entry.value` throws `VALUE_INVALID`.
 *
 * A write stores the schema's output, with its defaults and without the fields that it strips. Each read
 * applies the schema again, so a write rejects with `INVALID_ARGUMENT` if the output would not read back
 * unchanged. JSON stores dates as strings, so validate them with Zod's `z.coerce.date()` or its equivalent.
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

const READ_BACK_HINT =
  'reads apply the schema to its stored output, so it must accept that output and leave it unchanged; ' +
  'transform values outside the schema, and coerce dates that JSON stores as strings';

/**
 * Adds validation to a codec. A write stores the schema's output, so that a generated default is generated
 * once and a stripped field is never stored. Reads validate too, because other clients may have written the
 * value.
 */
export function withSchema(schema: StandardSchema | undefined, codec: Codec<unknown>): Codec<unknown> {
  if (schema === undefined) return codec;
  const validate = createValidator(schema);
  const toBytes = (value: unknown): Uint8Array => valueBytes(codec.encode(value), undefined);
  const decode = (bytes: Uint8Array): unknown => validate(codec.decode(bytes));
  const encodeOutput = (output: unknown): Uint8Array => {
    const bytes = toBytes(output);
    checkUnchanged(output, decode(bytes), toBytes);
    return bytes;
  };
  const encode = (value: unknown): Uint8Array => {
    let output: unknown;
    try {
      output = validate(value);
    } catch (invalid) {
      // A value from a read can be written back even if it is not valid input, such as a Date parsed from a
      // string.
      try {
        return encodeOutput(value);
      } catch {
        throw invalid;
      }
    }
    checkNotDiscarded(value, output);
    try {
      return encodeOutput(output);
    } catch (cause) {
      const message = `the schema's output would not read back unchanged: ${messageOf(cause)}`;
      throw new QuorateError('INVALID_ARGUMENT', message, { cause, details: { hint: READ_BACK_HINT } });
    }
  };
  return { encode, decode };
}
