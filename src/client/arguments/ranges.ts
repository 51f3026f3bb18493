import type { KeyRange } from '../../wire/messages/client-protocol.ts';
import { QuorateError } from '../../wire/errors.ts';
import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { prefixRange } from '../../wire/keys/ranges.ts';
import { shown } from './checked-options.ts';
import { boundBytes, keyBytes } from './keys.ts';
import type { Key } from './keys.ts';

/**
 * A range of keys: all that begin with `prefix` (`''` for all keys), or from `start` up to but not including `end`.
 * Without `end`, to the last key.
 */
export type Range = { readonly prefix: Key } | { readonly start: Key; readonly end?: Key | undefined };

const FORMS = 'a range is { prefix } or { start, end }';

/**
 * Converts a range to bytes, inside the namespace `prefix`. Unknown fields are refused, because a misspelt field must
 * not select all keys.
 */
export function toKeyRange(range: Range, keyBytesMax: number | undefined, prefix?: Uint8Array): KeyRange {
  if (typeof range !== 'object' || range === null) throw invalid(`${FORMS}, not ${shown(range)}`);
  for (const field of Object.keys(range)) {
    if (field !== 'prefix' && field !== 'start' && field !== 'end')
      throw invalid(`${FORMS}, not { ${field} }`);
  }
  if ('prefix' in range) {
    if ('start' in range || 'end' in range) throw invalid(`${FORMS}, not both`);
    return prefixRange(boundBytes(range.prefix, keyBytesMax, prefix));
  }
  if (!('start' in range)) throw invalid(`${FORMS}, and one without either is none`);
  const start = boundBytes(range.start, keyBytesMax, prefix);
  return { start, end: endOf(range.end ?? '', keyBytesMax, prefix) };
}

/** Returns the end bound of a range. An empty `end` means up to the last key of the store, or of the namespace. */
function endOf(end: Key, keyBytesMax: number | undefined, prefix: Uint8Array | undefined): Uint8Array {
  const isLast = boundBytes(end, keyBytesMax).length === 0;
  if (!isLast || prefix === undefined) return boundBytes(end, keyBytesMax, prefix);
  return prefixRange(prefix).end ?? prefix;
}

/** Converts a single key or a range. */
export function toTarget(
  target: Key | Range,
  keyBytesMax: number | undefined,
  prefix?: Uint8Array,
): KeyRange {
  if (typeof target === 'string' || isBytes(target)) {
    return { start: keyBytes(target, keyBytesMax, prefix), end: null };
  }
  return toKeyRange(target, keyBytesMax, prefix);
}

function invalid(message: string): QuorateError {
  return new QuorateError('INVALID_ARGUMENT', message);
}
