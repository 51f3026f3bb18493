import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { encoder } from '../../wire/bytes/text-coders.ts';
import { invalidArgumentError, tooLargeError } from '../../wire/errors.ts';
import { typeNameOf } from './keys.ts';

/**
 * A value, as text or bytes. Text is stored as UTF-8, in which a lone surrogate is replaced with U+FFFD.
 *
 * The node setting `maxValueBytes` limits its size (1.5 MiB by default).
 */
export type Value = string | Uint8Array;

/**
 * The default type that reads return when writes accept `In`: bytes without a codec, and otherwise `In`
 * itself. It lets you write `Queue<Mail>` instead of `Queue<Mail, Mail>`.
 */
export type DecodedValue<In> = [In, Value] extends [Value, In] ? Uint8Array : In;

/**
 * Returns the bytes of a value, and throws if there are more than `maxBytes`. A Uint8Array is not copied,
 * because the request is encoded before the application can modify the array.
 */
export function valueBytes(value: Value, maxBytes: number | undefined): Uint8Array {
  const bytes = typeof value === 'string' ? encoder.encode(value) : checkValueBytes(value);
  if (maxBytes === undefined || bytes.length <= maxBytes) return bytes;
  throw tooLargeError('VALUE_TOO_LARGE', 'value', bytes.length, maxBytes);
}

function checkValueBytes(value: unknown): Uint8Array {
  if (isBytes(value)) return value;
  const advice = value === undefined ? '' : '; for other values use db.withCodec(json())';
  throw invalidArgumentError(`value must be a string or a Uint8Array, not ${typeNameOf(value)}${advice}`);
}
