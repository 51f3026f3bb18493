/**
 * Leaves the keys of locks, elections, semaphores and queues out of wide ranges. They lie between an
 * application's own keys, which may begin with `~` or with a letter that is not ASCII, so a range falls into
 * up to five parts.
 */
import { encoder } from '../../wire/bytes/text-coders.ts';
import { prefixRange } from '../../wire/keys/ranges.ts';
import { WAIT_QUEUE_KINDS, waitQueueNamePrefix } from '../../wire/keys/wait-queue-keys.ts';
import type { Bytes, KeyRange } from '../../wire/messages/client-protocol.ts';
import { compareKeys } from './keys.ts';

export interface BoundedRange {
  readonly start: Bytes;
  readonly end: Bytes;
}

const TILDE = rangeOfPrefix('~');
const INTERNAL = WAIT_QUEUE_KINDS.toSorted().map((kind) => rangeOfPrefix(waitQueueNamePrefix(kind, '')));

function rangeOfPrefix(prefix: string): BoundedRange {
  const { start, end } = prefixRange(encoder.encode(prefix));
  return { start, end: end ?? start };
}

/**
 * Returns what a range leaves out, in key order. A range asks for all internal keys if it lies within `~`,
 * and otherwise only for those among which it starts.
 */
export function hiddenRangesOf(range: KeyRange): readonly BoundedRange[] {
  const isWithinTilde = isInRange(range.start, TILDE) && !isInRange(TILDE.end, range);
  if (isWithinTilde) return [];
  return INTERNAL.filter((keys) => isInRange(keys.start, range) && !isInRange(range.start, keys));
}

export function isInternalKey(key: Bytes): boolean {
  return isInAnyRange(key, INTERNAL);
}

export function isInRange(key: Bytes, { start, end }: KeyRange): boolean {
  if (end === null) return compareKeys(key, start) === 0;
  return compareKeys(key, start) >= 0 && (end.length === 0 || compareKeys(key, end) < 0);
}

export function isInAnyRange(key: Bytes, ranges: readonly KeyRange[]): boolean {
  return ranges.some((range) => isInRange(key, range));
}

/** Returns the parts of a range around those that it leaves out, in key order. */
export function visibleSubranges(range: KeyRange, hidden: readonly BoundedRange[]): readonly KeyRange[] {
  const starts = [range.start, ...hidden.map(({ end }) => end).filter((key) => isInRange(key, range))];
  return starts.map((start, at) => ({ start, end: hidden[at]?.start ?? range.end }));
}
