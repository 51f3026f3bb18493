import type { KeyRange } from '../../wire/messages/client-protocol.ts';
import { QuorateError } from '../../wire/errors.ts';
import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { prefixRange } from '../../wire/keys/ranges.ts';
import { shown } from './checked-options.ts';
import { boundBytes, keyBytes } from './keys.ts';
import type { Key } from './keys.ts';

/**
 * A range of keys. `{ prefix }` selects all keys with that prefix (`''` selects every key). `{ start, end }` selects
 * the keys from `start` (inclusive) to `end` (exclusive). Without `end`, the range has no upper bound.
 */
export type Range = { readonly prefix: Key } | { readonly start: Key; readonly end?: Key | undefined };

const FORMS = 'a range is { prefix } or { start, end }';

/**
 * Converts a range to its wire form, and prepends the namespace's `prefix` to its bounds. Unknown fields are refused,
 * so that a misspelt field cannot select all keys.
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
  if (!('start' in range)) throw invalid(`${FORMS}; prefix or start is missing`);
  const start = boundBytes(range.start, keyBytesMax, prefix);
  return { start, end: endOf(range.end ?? '', keyBytesMax, prefix) };
}

/** Returns the upper bound of a range. An empty `end` extends the range to the end of the namespace or store. */
function endOf(end: Key, keyBytesMax: number | undefined, prefix: Uint8Array | undefined): Uint8Array {
  const isLast = boundBytes(end, keyBytesMax).length === 0;
  if (!isLast || prefix === undefined) return boundBytes(end, keyBytesMax, prefix);
  return prefixRange(prefix).end ?? prefix;
}

/** Converts a single key or a range to a `KeyRange`. For a single key, `end` is null. */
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
