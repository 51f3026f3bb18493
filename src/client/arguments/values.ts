import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { QuorateError } from '../../wire/errors.ts';
import { encoder } from '../../wire/bytes/text-coders.ts';

/** A string is stored as UTF-8. A lone surrogate, which UTF-8 cannot express, becomes U+FFFD. */
export type Value = string | Uint8Array;

/** Returns the bytes of a value and checks their size. They are not copied: the request is encoded synchronously. */
export function valueBytes(value: Value, bytesMax: number | undefined): Uint8Array {
  const bytes = typeof value === 'string' ? encoder.encode(value) : checked(value);
  if (bytesMax === undefined || bytes.length <= bytesMax) return bytes;
  const message = `a value of ${bytes.length} bytes; the most is ${bytesMax}`;
  throw new QuorateError('VALUE_TOO_LARGE', message, { details: { limit: bytesMax, actual: bytes.length } });
}

function checked(value: unknown): Uint8Array {
  if (isBytes(value)) return value;
  const found = value === null ? 'null' : typeof value;
  throw new QuorateError('INVALID_ARGUMENT', `a value is a string or a Uint8Array, not ${found}`);
}
