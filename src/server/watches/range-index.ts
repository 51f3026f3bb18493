/**
 * Finds the ranges that contain a key, among thousands, for every write. Ranges of a single key are in a map. All
 * others are in an interval tree (Cormen et al., Introduction to Algorithms, section 14.3): an AVL tree ordered by
 * start, in which each node stores the greatest end in its subtree. So a key is compared with the ranges that contain
 * it and about 2 log2(n) others, however they overlap.
 *
 *   range            greatest end   a search for the key g
 *   [c, f)           z              no match; search the subtrees
 *    ├─ [a, b)       f              skip this subtree, because f is before g
 *    │   └─ [b, f)   f              not visited
 *    └─ [d, z)       z              match
 */
import { after, type TextRange } from '../../kv/tables/key-text.ts';

interface Node<T> {
  readonly range: TextRange;
  readonly items: Set<T>;
  left: Node<T> | null;
  right: Node<T> | null;
  height: number;
  /** The greatest end of all ranges in this subtree; null if one of them is unbounded. */
  lastEnd: string | null;
}

type Tree<T> = Node<T> | null;

export class RangeIndex<T> {
  readonly #keys = new Map<string, Set<T>>();
  #ranges: Tree<T> = null;

  add(range: TextRange, item: T): void {
    if (isOneKey(range)) {
      const items = this.#keys.get(range.start) ?? new Set();
      this.#keys.set(range.start, items.add(item));
      return;
    }
    this.#ranges = withItem(this.#ranges, range, item);
  }

  /** Removes an item. `range` must be the range with which it was added. */
  remove(range: TextRange, item: T): void {
    if (!isOneKey(range)) {
      this.#ranges = withoutItem(this.#ranges, range, item);
      return;
    }
    const items = this.#keys.get(range.start);
    items?.delete(item);
    if (items?.size === 0) this.#keys.delete(range.start);
  }

  has(text: string): boolean {
    return this.#keys.has(text) || holds(this.#ranges, text);
  }

  /** Returns the items whose range is only this key. */
  at(text: string): ReadonlySet<T> {
    return this.#keys.get(text) ?? NOTHING;
  }

  /**
   * Returns the items whose range contains the key `text`, in range order, leaving out single-key ranges. For paging,
   * the search begins after the range `last`, and stops after the range that brings the result to `max` items.
   */
  find(text: string, last: TextRange | null = null, max = Number.POSITIVE_INFINITY): readonly T[] {
    const found: T[] = [];
    collect(this.#ranges, { text, last, max }, found);
    return found;
  }
}

const NOTHING: ReadonlySet<never> = new Set();

function holds<T>(tree: Tree<T>, text: string): boolean {
  if (tree === null || (tree.lastEnd !== null && tree.lastEnd <= text)) return false;
  const { start, end } = tree.range;
  if (start <= text && (end === null || text < end)) return true;
  return holds(tree.left, text) || (start <= text && holds(tree.right, text));
}

export function isOneKey({ start, end }: TextRange): boolean {
  return end === after(start);
}

interface Search {
  readonly text: string;
  /** The search continues after this range; null to search from the beginning. */
  readonly last: TextRange | null;
  readonly max: number;
}

function collect<T>(tree: Tree<T>, search: Search, found: T[]): void {
  const { text, last, max } = search;
  if (tree === null || (tree.lastEnd !== null && tree.lastEnd <= text)) return;
  const { range, lastEnd } = tree;
  const isBehind = last === null || compare(range, last) > 0;
  if (isBehind) collect(tree.left, search, found);
  if (range.start > text || found.length >= max) return;
  // `text < lastEnd` was checked above, so a range that ends at `lastEnd` needs no further comparison.
  if (isBehind && (range.end === null || range.end === lastEnd || text < range.end))
    found.push(...tree.items);
  collect(tree.right, search, found);
}

function withItem<T>(tree: Tree<T>, range: TextRange, item: T): Node<T> {
  if (tree === null) {
    return { range, items: new Set([item]), left: null, right: null, height: 1, lastEnd: range.end };
  }
  const order = compare(range, tree.range);
  if (order === 0) tree.items.add(item);
  else if (order < 0) tree.left = withItem(tree.left, range, item);
  else tree.right = withItem(tree.right, range, item);
  return order === 0 ? tree : balanced(tree);
}

function withoutItem<T>(tree: Tree<T>, range: TextRange, item: T): Tree<T> {
  if (tree === null) return null;
  const order = compare(range, tree.range);
  if (order < 0) tree.left = withoutItem(tree.left, range, item);
  else if (order > 0) tree.right = withoutItem(tree.right, range, item);
  else {
    tree.items.delete(item);
    if (tree.items.size === 0) return joined(tree.left, tree.right);
  }
  return balanced(tree);
}

/** Joins two trees into one. All ranges in `left` must sort before all ranges in `right`. */
function joined<T>(left: Tree<T>, right: Tree<T>): Tree<T> {
  if (right === null) return left;
  const { first, rest } = withoutFirst(right);
  first.left = left;
  first.right = rest;
  return balanced(first);
}

function withoutFirst<T>(tree: Node<T>): { readonly first: Node<T>; readonly rest: Tree<T> } {
  if (tree.left === null) return { first: tree, rest: tree.right };
  const { first, rest } = withoutFirst(tree.left);
  tree.left = rest;
  return { first, rest: balanced(tree) };
}

/** Restores the AVL balance at this node. Its subtrees must be balanced, and differ in height by at most 2. */
function balanced<T>(tree: Node<T>): Node<T> {
  const { left, right } = tree;
  const lean = heightOf(left) - heightOf(right);
  if (lean > 1 && left !== null) {
    if (heightOf(left.left) < heightOf(left.right)) tree.left = raisedRight(left);
    return raisedLeft(tree);
  }
  if (lean < -1 && right !== null) {
    if (heightOf(right.right) < heightOf(right.left)) tree.right = raisedLeft(right);
    return raisedRight(tree);
  }
  return measured(tree);
}

/** Rotates the left child into the place of its parent. */
function raisedLeft<T>(tree: Node<T>): Node<T> {
  const { left } = tree;
  if (left === null) return tree;
  tree.left = left.right;
  left.right = measured(tree);
  return measured(left);
}

function raisedRight<T>(tree: Node<T>): Node<T> {
  const { right } = tree;
  if (right === null) return tree;
  tree.right = right.left;
  right.left = measured(tree);
  return measured(right);
}

function measured<T>(tree: Node<T>): Node<T> {
  const { left, right } = tree;
  tree.height = 1 + Math.max(heightOf(left), heightOf(right));
  tree.lastEnd = tree.range.end;
  for (const child of [left, right]) {
    if (child !== null && isBefore(tree.lastEnd, child.lastEnd)) tree.lastEnd = child.lastEnd;
  }
  return tree;
}

function heightOf<T>(tree: Tree<T>): number {
  return tree === null ? 0 : tree.height;
}

function compare(one: TextRange, other: TextRange): number {
  if (one.start !== other.start) return one.start < other.start ? -1 : 1;
  if (one.end === other.end) return 0;
  return isBefore(one.end, other.end) ? -1 : 1;
}

/** Whether the range end `one` is less than `other`. null means unbounded, and is greater than every key. */
function isBefore(one: string | null, other: string | null): boolean {
  return one !== null && (other === null || one < other);
}
