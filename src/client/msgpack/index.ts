/**
 * `quorate-kv/msgpack`: a MessagePack codec for values. It is a separate entry point because few applications
 * need it.
 */

import { Packr } from 'msgpackr/pack';
import { Unpackr } from 'msgpackr/unpack-no-eval';

import { checkArgumentCount } from '../../input/extra-arguments.ts';
import { encoder } from '../../wire/bytes/text-coders.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import { type Codec, withSchema } from '../arguments/codec.ts';
import { checkEncodable } from '../arguments/plain-data.ts';
import type { StandardSchema } from '../arguments/schema.ts';
import type { Decoded, Encodable, IfRejected } from '../arguments/value-types.ts';
import { asBuffer, extensionFields, toCurrentRealm } from './own-realm.ts';

const OPTIONS = { useRecords: false, variableMapSize: true, moreTypes: true, copyBuffers: true };
/** msgpackr reads recursively, so a much deeper value could overflow the stack of its reader. */
const MAX_DEPTH = 1_000;
const FORMAT = {
  name: 'MessagePack',
  reservedKey: '__proto__',
  checkDepth: (depth: number): void => {
    if (depth < MAX_DEPTH) return;
    throw invalidArgumentError(`MessagePack cannot represent more than ${MAX_DEPTH} levels of nesting`);
  },
  lostText,
  extensionFields,
};
/** msgpackr reads longer strings with a TextDecoder that removes a leading byte order mark. */
const MAX_BYTES_WITH_MARK = 64;

function lostText(text: string): string | undefined {
  if (/\p{Surrogate}/u.test(text)) return 'a lone surrogate';
  const losesMark = text.startsWith('\uFEFF') && encoder.encode(text).length > MAX_BYTES_WITH_MARK;
  return losesMark ? 'a byte order mark before a long string' : undefined;
}

/**
 * The type that `msgpack<T>()` returns for a stored `T`. A class instance becomes the result of its `toJSON`
 * method, or its fields without its methods. Types that MessagePack cannot represent become `never`.
 *
 * @typeParam T - The type of the value that was written.
 */
export type MsgpackDecoded<T> = Decoded<T, 'msgpack'>;

/**
 * Returns a MessagePack codec for a type with a part that it cannot represent, such as a `Map`. That part has
 * the type `never`, so a write that contains it does not compile.
 */
export function msgpack<T>(this: IfRejected<T, 'msgpack'>): Codec<Encodable<T, 'msgpack'>, MsgpackDecoded<T>>;
/**
 * Returns a codec that stores values as MessagePack. Reads return a {@link MsgpackDecoded}. Decoded values
 * are not validated against that type.
 *
 * Unlike `json()`, it preserves bytes, typed arrays, dates, bigints, sets, regular expressions, `NaN`,
 * `Infinity` and `undefined`. An `Error` keeps its name, message and cause. Sets and typed arrays other than
 * `Buffer` use extensions of the `msgpackr` package, which other MessagePack libraries may not support. A
 * `Buffer` reads back as a `Uint8Array` in runtimes without that class, such as browsers.
 *
 * A write rejects with `INVALID_ARGUMENT` if the value contains a `Map`, `Promise`, `Float16Array`,
 * function, symbol, invalid date, circular reference, lone surrogate, a property named `__proto__`, more than
 * 1,000 levels of nesting, or a string of more than 64 bytes that starts with a byte order mark.
 *
 * @example
 * ```ts
 * const profiles = db.withCodec(msgpack<Profile>());
 * ```
 */
export function msgpack<T>(): Codec<T, MsgpackDecoded<T>>;
/**
 * Returns a MessagePack codec that validates values and stores the schema's output, as `json(schema)` does.
 *
 * @param schema - A synchronous Standard Schema.
 */
export function msgpack<In, Out = In>(schema: StandardSchema<In, Out>): Codec<In, Out>;
export function msgpack(schema?: StandardSchema): Codec<unknown> {
  checkArgumentCount(arguments, 1);
  const packr = new Packr(OPTIONS);
  const unpackr = new Unpackr(OPTIONS);
  return withSchema(schema, {
    encode: (value) => {
      checkEncodable(value, FORMAT);
      return packr.pack(toCurrentRealm(value));
    },
    decode: (bytes) => unpackr.unpack(asBuffer(bytes)),
  });
}
