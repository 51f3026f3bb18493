/** A set of keys, stored as sorted ranges that are neither overlapping nor adjacent. */

import { partitionPoint } from '../../base/binary-search.ts';
import type { TextRange } from '../tables/key-text.ts';

export class KeyRangeSet {
  readonly #ranges: readonly TextRange[];

  constructor(ranges: readonly TextRange[]) {
    this.#ranges = mergeRanges(ranges);
  }

  static union(sets: readonly KeyRangeSet[]): KeyRangeSet {
    return new KeyRangeSet(sets.flatMap((set) => set.#ranges));
  }

  get isEmpty(): boolean {
    return this.#ranges.length === 0;
  }

  /** Returns true if every key of the range is in the set. */
  contains({ start, end }: TextRange): boolean {
    const range = this.#lastStartingAtOrBefore(start);
    return range !== undefined && (range.end === null || (end !== null && end <= range.end));
  }

  /** Returns the first key from `key` on that is not in the set; null if there is none. */
  firstGapFrom(key: string): string | null {
    const end = this.#lastStartingAtOrBefore(key)?.end;
    return end === null || (end !== undefined && end > key) ? end : key;
  }

  /** Returns true if the range overlaps the set. */
  overlaps({ start, end }: TextRange): boolean {
    return this.#ranges.some(
      (range) => (end === null || range.start < end) && (range.end === null || start < range.end),
    );
  }

  /** Returns the last range that begins at or before the key. */
  #lastStartingAtOrBefore(key: string): TextRange | undefined {
    return this.#ranges[partitionPoint(this.#ranges, ({ start }) => start <= key) - 1];
  }
}

/** Merges overlapping and adjacent ranges, so that several rules together can cover one requested range. */
function mergeRanges(ranges: readonly TextRange[]): readonly TextRange[] {
  const result: TextRange[] = [];
  for (const range of ranges.toSorted((a, b) => (a.start < b.start ? -1 : 1))) {
    const last = result.at(-1);
    if (last === undefined || (last.end !== null && last.end < range.start)) result.push(range);
    else result[result.length - 1] = { start: last.start, end: maxEnd(last.end, range.end) };
  }
  return result;
}

function maxEnd(a: string | null, b: string | null): string | null {
  if (a === null || b === null) return null;
  return a < b ? b : a;
}
