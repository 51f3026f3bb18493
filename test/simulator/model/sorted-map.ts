/**
 * An immutable map whose keys are sorted. A change takes O(log n) time and shares all other nodes with the
 * old map, so the linearizability search can keep the state of every step. The tree is a treap (Seidel and
 * Aragon, 1996): a search tree by key, and a heap by the key's hash.
 */
type Key = string | bigint;

interface TreapNode<K, V> {
  readonly key: K;
  readonly value: V;
  readonly priority: number;
  readonly left: Treap<K, V>;
  readonly right: Treap<K, V>;
}

type Treap<K, V> = TreapNode<K, V> | null;

export class SortedMap<K extends Key, V> {
  readonly #root: Treap<K, V>;
  readonly size: number;

  constructor(root: Treap<K, V> = null, size = 0) {
    this.#root = root;
    this.size = size;
  }

  get(key: K): V | undefined {
    let node = this.#root;
    while (node !== null && node.key !== key) node = key < node.key ? node.left : node.right;
    return node?.value;
  }

  has(key: K): boolean {
    return this.get(key) !== undefined;
  }

  with(key: K, value: V): SortedMap<K, V> {
    return new SortedMap(insertNode(this.#root, key, value), this.size + (this.has(key) ? 0 : 1));
  }

  without(key: K): SortedMap<K, V> {
    return this.has(key) ? new SortedMap(removeNode(this.#root, key), this.size - 1) : this;
  }

  /**
   * Returns the values of the keys in [start, end), in the order of the keys. A bound of null means no bound.
   */
  values(start: K | null = null, end: K | null = null): V[] {
    const found: V[] = [];
    const visit = (node: Treap<K, V>): void => {
      if (node === null) return;
      const isFromStart = start === null || node.key >= start;
      const isBeforeEnd = end === null || node.key < end;
      if (isFromStart) visit(node.left);
      if (isFromStart && isBeforeEnd) found.push(node.value);
      if (isBeforeEnd) visit(node.right);
    };
    visit(this.#root);
    return found;
  }
}

function insertNode<K extends Key, V>(node: Treap<K, V>, key: K, value: V): TreapNode<K, V> {
  if (node === null) return { key, value, priority: hashOf(key), left: null, right: null };
  if (key === node.key) return { key, value, priority: node.priority, left: node.left, right: node.right };
  if (key < node.key) {
    const left = insertNode(node.left, key, value);
    if (left.priority <= node.priority) return withChildren(left, node, node.right);
    return withChildren(left.left, left, withChildren(left.right, node, node.right));
  }
  const right = insertNode(node.right, key, value);
  if (right.priority <= node.priority) return withChildren(node.left, node, right);
  return withChildren(withChildren(node.left, node, right.left), right, right.right);
}

function removeNode<K extends Key, V>(node: Treap<K, V>, key: K): Treap<K, V> {
  if (node === null) return null;
  if (key === node.key) return mergeTrees(node.left, node.right);
  if (key < node.key) return withChildren(removeNode(node.left, key), node, node.right);
  return withChildren(node.left, node, removeNode(node.right, key));
}

/** Joins two trees. All keys of `left` must be less than all keys of `right`. */
function mergeTrees<K, V>(left: Treap<K, V>, right: Treap<K, V>): Treap<K, V> {
  if (left === null || right === null) return left ?? right;
  if (left.priority > right.priority) return withChildren(left.left, left, mergeTrees(left.right, right));
  return withChildren(mergeTrees(left, right.left), right, right.right);
}

/** Returns a copy of the node with other children. */
function withChildren<K, V>(
  left: Treap<K, V>,
  { key, value, priority }: TreapNode<K, V>,
  right: Treap<K, V>,
): TreapNode<K, V> {
  return { key, value, priority, left, right };
}

/** Mixes every character into all bits, so that consecutive keys get unrelated priorities. */
function hashOf(key: Key): number {
  const text = String(key);
  let hash = 1;
  for (let at = 0; at < text.length; at += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x85ebca6b);
    hash = Math.imul(hash ^ (hash >>> 15), 0xc2b2ae35);
  }
  return hash >> 1;
}
