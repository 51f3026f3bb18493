/**
 * A map from ranges of strings to values, which finds the ranges that overlap another. It is an interval tree
 * (Cormen et al., Introduction to Algorithms, section 14.3): an AVL tree ordered by start, in which each node
 * stores the greatest end in its subtree. So a search compares the ranges that it finds and about 2 log2(n)
 * others, however they overlap.
 *
 *   range            greatest end   a search for [g, h)
 *   [c, f)           z              no match; search the subtrees
 *    ├─ [a, b)       f              skip this subtree, because f is before g
 *    │   └─ [b, f)   f              not visited
 *    └─ [d, z)       z              match
 */
import { invariant } from './assert.ts';

/** The strings [start, end). A null `end` means that there is no upper bound. */
export interface Interval {
  readonly start: string;
  readonly end: string | null;
}

interface IntervalNode<T> {
  readonly range: Interval;
  readonly value: T;
  left: Subtree<T>;
  right: Subtree<T>;
  height: number;
  /** The greatest end of all ranges in this subtree; null if one of them is unbounded. */
  maxEnd: string | null;
}

type Subtree<T> = IntervalNode<T> | null;

export class IntervalTree<T> {
  #root: Subtree<T> = null;

  get(range: Interval): T | undefined {
    for (let node = this.#root; node !== null;) {
      const order = compare(range, node.range);
      if (order === 0) return node.value;
      node = order < 0 ? node.left : node.right;
    }
    return undefined;
  }

  /** Adds a range, which must not be in the tree. */
  add(range: Interval, value: T): void {
    this.#root = insert(this.#root, range, value);
  }

  delete(range: Interval): void {
    this.#root = remove(this.#root, range);
  }

  /**
   * Visits the values of the ranges that overlap [start, end), in range order, until `visit` returns true.
   * Returns whether it did. The search begins after the range `after`, if there is one.
   */
  someOverlapping(
    start: string,
    end: string,
    visit: (value: T) => boolean,
    after: Interval | null = null,
  ): boolean {
    return visitOverlapping(this.#root, { start, end, visit, after });
  }
}

interface Search<T> {
  readonly start: string;
  readonly end: string;
  readonly visit: (value: T) => boolean;
  readonly after: Interval | null;
}

function visitOverlapping<T>(tree: Subtree<T>, search: Search<T>): boolean {
  const { start, end, after } = search;
  if (tree === null || (tree.maxEnd !== null && tree.maxEnd <= start)) return false;
  const { range, maxEnd } = tree;
  const isBehind = after === null || compare(range, after) > 0;
  if (isBehind && visitOverlapping(tree.left, search)) return true;
  if (range.start >= end) return false;
  // `start < maxEnd` was checked above, so a range that ends at `maxEnd` needs no further comparison.
  const overlaps = range.end === null || range.end === maxEnd || start < range.end;
  return (isBehind && overlaps && search.visit(tree.value)) || visitOverlapping(tree.right, search);
}

function insert<T>(tree: Subtree<T>, range: Interval, value: T): IntervalNode<T> {
  if (tree === null) return { range, value, left: null, right: null, height: 1, maxEnd: range.end };
  const order = compare(range, tree.range);
  invariant(order !== 0, 'the range must not be in the tree');
  if (order < 0) tree.left = insert(tree.left, range, value);
  else tree.right = insert(tree.right, range, value);
  return rebalance(tree);
}

function remove<T>(tree: Subtree<T>, range: Interval): Subtree<T> {
  if (tree === null) return null;
  const order = compare(range, tree.range);
  if (order === 0) return joinTrees(tree.left, tree.right);
  if (order < 0) tree.left = remove(tree.left, range);
  else tree.right = remove(tree.right, range);
  return rebalance(tree);
}

/** Joins two trees into one. All ranges in `left` must sort before all ranges in `right`. */
function joinTrees<T>(left: Subtree<T>, right: Subtree<T>): Subtree<T> {
  if (right === null) return left;
  const { first, rest } = removeFirst(right);
  first.left = left;
  first.right = rest;
  return rebalance(first);
}

function removeFirst<T>(tree: IntervalNode<T>): {
  readonly first: IntervalNode<T>;
  readonly rest: Subtree<T>;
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
  if (right !== null && isEndBefore(tree.maxEnd, right.maxEnd)) tree.maxEnd = right.maxEnd;
  if (left !== null && isEndBefore(tree.maxEnd, left.maxEnd)) tree.maxEnd = left.maxEnd;
  return tree;
}

function heightOf<T>(tree: Subtree<T>): number {
  return tree === null ? 0 : tree.height;
}

function compare(one: Interval, other: Interval): number {
  if (one.start !== other.start) return one.start < other.start ? -1 : 1;
  if (one.end === other.end) return 0;
  return isEndBefore(one.end, other.end) ? -1 : 1;
}

/** Whether the range end `one` is less than `other`. null means unbounded, and is greater than every key. */
function isEndBefore(one: string | null, other: string | null): boolean {
  return one !== null && (other === null || one < other);
}
