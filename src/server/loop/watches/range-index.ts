/**
 * Finds the ranges that contain a key, among thousands, for every write. Ranges of a single short key are in
 * a map. All others are in an interval tree (Cormen et al., Introduction to Algorithms, section 14.3): an AVL
 * tree ordered by start, in which each node stores the greatest end in its subtree. So a key is compared with
 * the ranges that contain it and about 2 log2(n) others, however they overlap.
 *
 *   range            greatest end   a search for the key g
 *   [c, f)           z              no match; search the subtrees
 *    ├─ [a, b)       f              skip this subtree, because f is before g
 *    │   └─ [b, f)   f              not visited
 *    └─ [d, z)       z              match
 */
import { keyAfter, MAX_HASHED_LENGTH, type TextRange } from '../../../kv/tables/key-text.ts';

interface IntervalNode<T> {
  readonly range: TextRange;
  readonly items: Set<T>;
  left: IntervalNode<T> | null;
  right: IntervalNode<T> | null;
  height: number;
  /** The greatest end of all ranges in this subtree; null if one of them is unbounded. */
  maxEnd: string | null;
}

type IntervalTree<T> = IntervalNode<T> | null;

export class RangeIndex<T> {
  readonly #keys = new Map<string, Set<T>>();
  #ranges: IntervalTree<T> = null;

  add(range: TextRange, item: T): void {
    if (isInMap(range)) {
      this.#keys.getOrInsertComputed(range.start, () => new Set()).add(item);
      return;
    }
    this.#ranges = insertItem(this.#ranges, range, item);
  }

  /** Removes an item. `range` must be the range with which it was added. */
  remove(range: TextRange, item: T): void {
    if (!isInMap(range)) {
      this.#ranges = removeItem(this.#ranges, range, item);
      return;
    }
    const items = this.#keys.get(range.start);
    items?.delete(item);
    if (items?.size === 0) this.#keys.delete(range.start);
  }

  has(text: string): boolean {
    return this.#keys.has(text) || containsKey(this.#ranges, text);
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
    collectMatches(this.#ranges, { text, last, max }, found);
    return found;
  }
}

const NO_ITEMS: ReadonlySet<never> = new Set();

function containsKey<T>(tree: IntervalTree<T>, text: string): boolean {
  if (tree === null || (tree.maxEnd !== null && tree.maxEnd <= text)) return false;
  const { start, end } = tree.range;
  if (start <= text && (end === null || text < end)) return true;
  return containsKey(tree.left, text) || (start <= text && containsKey(tree.right, text));
}

export function isSingleKey({ start, end }: TextRange): boolean {
  return end === keyAfter(start);
}

function isInMap(range: TextRange): boolean {
  return range.start.length <= MAX_HASHED_LENGTH && isSingleKey(range);
}

interface RangeSearch {
  readonly text: string;
  /** The search continues after this range; null to search from the beginning. */
  readonly last: TextRange | null;
  readonly max: number;
}

function collectMatches<T>(tree: IntervalTree<T>, search: RangeSearch, found: T[]): void {
  const { text, last, max } = search;
  if (tree === null || (tree.maxEnd !== null && tree.maxEnd <= text)) return;
  const { range, maxEnd } = tree;
  const isBehind = last === null || compare(range, last) > 0;
  if (isBehind) collectMatches(tree.left, search, found);
  if (range.start > text || found.length >= max) return;
  // `text < maxEnd` was checked above, so a range that ends at `maxEnd` needs no further comparison.
  if (isBehind && (range.end === null || range.end === maxEnd || text < range.end)) found.push(...tree.items);
  collectMatches(tree.right, search, found);
}

function insertItem<T>(tree: IntervalTree<T>, range: TextRange, item: T): IntervalNode<T> {
  if (tree === null) {
    return { range, items: new Set([item]), left: null, right: null, height: 1, maxEnd: range.end };
  }
  const order = compare(range, tree.range);
  if (order === 0) tree.items.add(item);
  else if (order < 0) tree.left = insertItem(tree.left, range, item);
  else tree.right = insertItem(tree.right, range, item);
  return order === 0 ? tree : rebalance(tree);
}

function removeItem<T>(tree: IntervalTree<T>, range: TextRange, item: T): IntervalTree<T> {
  if (tree === null) return null;
  const order = compare(range, tree.range);
  if (order < 0) {
    tree.left = removeItem(tree.left, range, item);
  } else if (order > 0) {
    tree.right = removeItem(tree.right, range, item);
  } else {
    tree.items.delete(item);
    if (tree.items.size === 0) return joinTrees(tree.left, tree.right);
  }
  return rebalance(tree);
}

/** Joins two trees into one. All ranges in `left` must sort before all ranges in `right`. */
function joinTrees<T>(left: IntervalTree<T>, right: IntervalTree<T>): IntervalTree<T> {
  if (right === null) return left;
  const { first, rest } = removeFirst(right);
  first.left = left;
  first.right = rest;
  return rebalance(first);
}

function removeFirst<T>(tree: IntervalNode<T>): {
  readonly first: IntervalNode<T>;
  readonly rest: IntervalTree<T>;
} {
  if (tree.left === null) return { first: tree, rest: tree.right };
  const { first, rest } = removeFirst(tree.left);
  tree.left = rest;
  return { first, rest: rebalance(tree) };
}

/**
 * Restores the AVL balance at this node. Its subtrees must be balanced, and differ in height by at most 2.
 */
function rebalance<T>(tree: IntervalNode<T>): IntervalNode<T> {
  const { left, right } = tree;
  const balance = heightOf(left) - heightOf(right);
  if (balance > 1 && left !== null) {
    if (heightOf(left.left) < heightOf(left.right)) tree.left = rotateLeft(left);
    return rotateRight(tree);
  }
  if (balance < -1 && right !== null) {
    if (heightOf(right.right) < heightOf(right.left)) tree.right = rotateRight(right);
    return rotateLeft(tree);
  }
  return updateNode(tree);
}

/** Rotates the left child into the place of its parent. */
function rotateRight<T>(tree: IntervalNode<T>): IntervalNode<T> {
  const { left } = tree;
  if (left === null) return tree;
  tree.left = left.right;
  left.right = updateNode(tree);
  return updateNode(left);
}

function rotateLeft<T>(tree: IntervalNode<T>): IntervalNode<T> {
  const { right } = tree;
  if (right === null) return tree;
  tree.right = right.left;
  right.left = updateNode(tree);
  return updateNode(right);
}

function updateNode<T>(tree: IntervalNode<T>): IntervalNode<T> {
  const { left, right } = tree;
  tree.height = 1 + Math.max(heightOf(left), heightOf(right));
  tree.maxEnd = tree.range.end;
  for (const child of [left, right]) {
    if (child !== null && isEndBefore(tree.maxEnd, child.maxEnd)) tree.maxEnd = child.maxEnd;
  }
  return tree;
}

function heightOf<T>(tree: IntervalTree<T>): number {
  return tree === null ? 0 : tree.height;
}

function compare(one: TextRange, other: TextRange): number {
  if (one.start !== other.start) return one.start < other.start ? -1 : 1;
  if (one.end === other.end) return 0;
  return isEndBefore(one.end, other.end) ? -1 : 1;
}

/** Whether the range end `one` is less than `other`. null means unbounded, and is greater than every key. */
function isEndBefore(one: string | null, other: string | null): boolean {
  return one !== null && (other === null || one < other);
}
