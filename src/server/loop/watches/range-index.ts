/**
 * Finds the ranges that contain a key, among thousands, for every write. Ranges of a single short key are in
 * a map, and all others in an interval tree.
 */
import { IntervalTree } from '../../../base/interval-tree.ts';
import { keyAfter, MAX_HASHED_LENGTH, type TextRange } from '../../../kv/tables/key-text.ts';

export class RangeIndex<T> {
  readonly #keys = new Map<string, Set<T>>();
  readonly #ranges = new IntervalTree<Set<T>>();

  add(range: TextRange, item: T): void {
    const items = this.#itemsOf(range);
    if (items !== undefined) items.add(item);
    else if (isInMap(range)) this.#keys.set(range.start, new Set([item]));
    else this.#ranges.add(range, new Set([item]));
  }

  /** Removes an item. `range` must be the range with which it was added. */
  remove(range: TextRange, item: T): void {
    const items = this.#itemsOf(range);
    items?.delete(item);
    if (items?.size !== 0) return;
    if (isInMap(range)) this.#keys.delete(range.start);
    else this.#ranges.delete(range);
  }

  #itemsOf(range: TextRange): Set<T> | undefined {
    return isInMap(range) ? this.#keys.get(range.start) : this.#ranges.get(range);
  }

  has(text: string): boolean {
    return this.#keys.has(text) || this.#ranges.someOverlapping(text, keyAfter(text), () => true);
  }

  /** Returns the items whose range is only this key. */
  exactMatches(text: string): ReadonlySet<T> {
    return this.#keys.get(text) ?? NO_ITEMS;
  }

  /**
   * Returns the items whose range contains the key `text`, in range order, leaving out single-key ranges. For
   * paging, the search begins after the range `last`, and stops after the range that brings the result to
   * `max` items.
   */
  find(text: string, last: TextRange | null = null, max = Number.POSITIVE_INFINITY): readonly T[] {
    const found: T[] = [];
    const collect = (items: ReadonlySet<T>): boolean => {
      found.push(...items);
      return found.length >= max;
    };
    this.#ranges.someOverlapping(text, keyAfter(text), collect, last);
    return found;
  }
}

const NO_ITEMS: ReadonlySet<never> = new Set();

export function isSingleKey({ start, end }: TextRange): boolean {
  return end === keyAfter(start);
}

function isInMap(range: TextRange): boolean {
  return range.start.length <= MAX_HASHED_LENGTH && isSingleKey(range);
}
