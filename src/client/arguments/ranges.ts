import { isObject } from '../../base/is-object.ts';
import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import { limitedPartOfBound, prefixRange } from '../../wire/keys/ranges.ts';
import type { KeyRange } from '../../wire/messages/client-protocol.ts';
import { describeValue } from './checked-options.ts';
import type { Key } from './keys.ts';
import { compareKeys, keyBytes, rangeBoundBytes } from './keys.ts';

/**
 * A range of keys. `{ prefix }` selects all keys with that prefix (`''` selects every key). `{ start, end }`
 * selects the keys from `start` (inclusive) to `end` (exclusive). Without `end`, the range has no upper
 * bound. A delete is stricter; see {@link DeleteRange}.
 */
export type Range = RangeBounds & {
  /**
   * Includes the keys under `~lock/`, `~election/`, `~semaphore/` and `~queue/`. They are excluded by
   * default, so that deleting a range releases no lock and removes no job. A range within the prefix `~`
   * always includes them.
   *
   * @defaultValue `false`
   */
  readonly includeInternal?: boolean | undefined;
};

/** The bounds of a range. Keys are ordered byte by byte. */
export type RangeBounds =
  | {
      /** Selects the keys that begin with this prefix. */
      readonly prefix: Key;
      /** Not allowed with a prefix. To continue a scan, use its option `after`. */
      readonly start?: never;
      /** Not allowed with a prefix. */
      readonly end?: never;
    }
  | {
      /** The start of the range (inclusive). */
      readonly start: Key;
      /**
       * The end of the range (exclusive).
       *
       * @defaultValue the end of the namespace
       */
      readonly end?: Key | undefined;
      /** Not allowed with a start. */
      readonly prefix?: never;
    };

const CURSOR_HINT = 'to continue a scan, use scan({ prefix }, { after: key })';
const RANGE_USAGE = 'range must be { prefix } or { start, end }';

/**
 * Converts a range to its wire form, and prepends the namespace's `prefix` to its bounds. Unknown fields are
 * rejected, so that a misspelled field cannot select all keys.
 */
export function toKeyRange(range: Range, maxKeyBytes: number | undefined, prefix?: Uint8Array): KeyRange {
  if (!isObject(range) || Array.isArray(range)) {
    throw invalidArgumentError(`${RANGE_USAGE}, not ${describeValue(range)}`);
  }
  for (const field of Object.keys(range)) {
    if (field !== 'prefix' && field !== 'start' && field !== 'end' && field !== 'includeInternal') {
      throw invalidArgumentError(
        `${RANGE_USAGE}, not { ${field} }`,
        field === 'after' ? CURSOR_HINT : undefined,
      );
    }
  }
  if ('prefix' in range) {
    if ('start' in range || 'end' in range) {
      throw invalidArgumentError(`${RANGE_USAGE}, not both`, CURSOR_HINT);
    }
    return prefixRange(rangeBoundBytes(range.prefix, maxKeyBytes, prefix));
  }
  if (!('start' in range)) throw invalidArgumentError(`${RANGE_USAGE}; prefix or start is missing`);
  const start = toBound(range.start, maxKeyBytes, prefix);
  return { start, end: toRangeEnd(range.end ?? '', maxKeyBytes, prefix) };
}

/**
 * Returns the upper bound of a range. An empty `end` extends the range to the end of the namespace or store.
 */
function toRangeEnd(end: Key, maxKeyBytes: number | undefined, prefix: Uint8Array | undefined): Uint8Array {
  const isLast = rangeBoundBytes(end).length === 0;
  if (!isLast || prefix === undefined) return toBound(end, maxKeyBytes, prefix);
  return prefixRange(prefix).end ?? prefix;
}

/** Converts a single key or a range to a `KeyRange`. For a single key, `end` is null. */
export function keyOrRangeToWire(
  target: Key | Range,
  maxKeyBytes: number | undefined,
  prefix?: Uint8Array,
): KeyRange {
  if (typeof target === 'string' || isBytes(target)) {
    return { start: keyBytes(target, maxKeyBytes, prefix), end: null };
  }
  return toKeyRange(target, maxKeyBytes, prefix);
}

/**
 * Returns the keys of a range that follow `key`, or that precede it if `reverse` is set. Returns null if
 * there are none. The result lies within the range, even if `key` does not.
 */
export function rangeAfter(range: KeyRange, key: Uint8Array, reverse: boolean): KeyRange | null {
  return cutRange(range, reverse ? new Uint8Array(key) : successorOf(key), reverse);
}

/** Returns the parts of a range that lie outside all `holes`, in key order. No hole may be empty or a key. */
export function subtractRanges(range: KeyRange, holes: readonly KeyRange[]): readonly KeyRange[] {
  let parts = [range];
  for (const { start, end } of holes) {
    const isBounded = end !== null && end.length > 0;
    parts = parts
      .flatMap((part) => [cutRange(part, start, true), isBounded ? cutRange(part, end, false) : null])
      .filter((part) => part !== null);
  }
  return parts;
}

/** Returns the keys of a range from `bound` on, or those before it if `reverse` is set; null for none. */
function cutRange({ start, end }: KeyRange, bound: Uint8Array, reverse: boolean): KeyRange | null {
  const isAfterStart = compareKeys(bound, start) > 0;
  const isBeforeEnd = end === null || end.length === 0 || compareKeys(bound, end) < 0;
  if (reverse) return isAfterStart ? { start, end: isBeforeEnd ? bound : end } : null;
  return isBeforeEnd ? { start: isAfterStart ? bound : start, end } : null;
}

/** Returns the keys of a range that a scan passes up to and including `key`, which must lie in the range. */
export function rangeThrough({ start, end }: KeyRange, key: Uint8Array, reverse: boolean): KeyRange {
  return reverse ? { start: new Uint8Array(key), end } : { start, end: successorOf(key) };
}

/** Returns the smallest key after `key`, which is `key` followed by a zero byte. */
function successorOf(key: Uint8Array): Uint8Array {
  const successor = new Uint8Array(key.length + 1);
  successor.set(key);
  return successor;
}

/** Checks the size of a start or end as the nodes do. */
function toBound(key: Key, maxKeyBytes: number | undefined, prefix: Uint8Array | undefined): Uint8Array {
  const bound = rangeBoundBytes(key, undefined, prefix);
  rangeBoundBytes(limitedPartOfBound(bound), maxKeyBytes);
  return bound;
}
