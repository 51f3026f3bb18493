/** `quorate/msgpack`: a MessagePack codec for values. It is a separate entry point because few applications need it. */
import { Packr } from 'msgpackr/pack';
import { Unpackr } from 'msgpackr/unpack-no-eval';
import { checkArgumentCount } from '../../wire/extra-arguments.ts';
import { type Codec, withSchema } from '../arguments/codec.ts';
import { checkEncodable } from '../arguments/plain-data.ts';
import type { StandardSchema } from '../arguments/schema.ts';
import { extensionFields, toCurrentRealm } from './own-realm.ts';

const OPTIONS = { useRecords: false, variableMapSize: true, moreTypes: true, copyBuffers: true };
const FORMAT = { name: 'MessagePack', reservedKey: '__proto__', losesLoneSurrogates: true, extensionFields };

/**
 * Returns a codec that stores values as MessagePack. Decoded values are not validated against `T`.
 *
 * Unlike `json()`, it preserves bytes, typed arrays, dates, bigints, sets, regular expressions, `NaN`, `Infinity` and
 * `undefined`. An `Error` keeps its name, message and cause. Sets and typed arrays other than `Buffer` use extensions
 * of the `msgpackr` package, which other MessagePack libraries may not support.
 *
 * A write rejects with `INVALID_ARGUMENT` if the value contains a `Map`, `Promise`, function, symbol, invalid date,
 * circular reference, lone surrogate, or a property named `__proto__`.
 *
 * @example
 * ```ts
 * const profiles = db.withCodec(msgpack<Profile>());
 * ```
 */
export function msgpack<T>(): Codec<T>;
/**
 * Returns a MessagePack codec that validates values on writes and reads, as `json(schema)` does.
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
    decode: (bytes) => unpackr.unpack(bytes),
  });
}
