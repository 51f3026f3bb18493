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
 * Returns a codec that stores values as MessagePack: `db.withCodec(msgpack<Settings>())`. Unlike `json()`, it preserves
 * bytes, dates, bigints, sets and `undefined` properties. A write that contains a Map, Promise or function rejects
 * with INVALID_ARGUMENT. Decoded values are not validated against `T`.
 */
export function msgpack<T>(): Codec<T>;
/** Returns a MessagePack codec that validates what is written and what is read, as `json(schema)` does. */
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
