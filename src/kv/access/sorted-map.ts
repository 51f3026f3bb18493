/**
 * An immutable map and set, sorted by key. A change returns a new version in logarithmic time, which shares
 * all other nodes with the old one. The tree is weight-balanced, with the parameters of Hirai and Yamamoto
 * ("Balancing weight-balanced trees", 2011).
 */
interface Entry<Value> {
  readonly key: string;
  readonly value: Value;
}

interface Branch<Value> extends Entry<Value> {
  readonly left: Tree<Value>;
  readonly right: Tree<Value>;
  /** The number of entries in this subtree, plus one. */
  readonly weight: number;
}

type Tree<Value> = Branch<Value> | null;

const MAX_WEIGHT_RATIO = 3;
const DOUBLE_ROTATION_RATIO = 2;

export class SortedMap<Value> implements ReadonlyMap<string, Value> {
  readonly #root: Tree<Value>;

  constructor(root: Tree<Value> = null) {
    this.#root = root;
  }

  get size(): number {
    return weightOf(this.#root) - 1;
  }

  get(key: string): Value | undefined {
    let tree = this.#root;
    while (tree !== null && tree.key !== key) tree = key < tree.key ? tree.left : tree.right;
    return tree?.value;
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  with(key: string, value: NonNullable<Value>): SortedMap<Value> {
    return new SortedMap(inserted(this.#root, { key, value }));
  }

  without(key: string): SortedMap<Value> {
    return new SortedMap(removed(this.#root, key));
  }

  keys(): MapIterator<string> {
    return inOrder(this.#root, ({ key }) => key);
  }

  values(): MapIterator<Value> {
    return inOrder(this.#root, ({ value }) => value);
  }

  entries(): MapIterator<[string, Value]> {
    return inOrder(this.#root, ({ key, value }) => [key, value]);
  }

  [Symbol.iterator](): MapIterator<[string, Value]> {
    return this.entries();
  }

  forEach(visit: (value: Value, key: string, map: this) => void): void {
    for (const [key, value] of this) visit(value, key, this);
  }
}

export class SortedSet {
  readonly #map: SortedMap<true>;

  constructor(map: SortedMap<true> = new SortedMap()) {
    this.#map = map;
  }

  get size(): number {
    return this.#map.size;
  }

  has(key: string): boolean {
    return this.#map.has(key);
  }

  with(key: string): SortedSet {
    return new SortedSet(this.#map.with(key, true));
  }

  without(key: string): SortedSet {
    return new SortedSet(this.#map.without(key));
  }

  [Symbol.iterator](): Iterator<string> {
    return this.#map.keys();
  }
}

function* inOrder<Value, Item>(root: Tree<Value>, itemOf: (entry: Entry<Value>) => Item): MapIterator<Item> {
  const parents: Branch<Value>[] = [];
  for (let tree = root; ;) {
    for (; tree !== null; tree = tree.left) parents.push(tree);
    const next = parents.pop();
    if (next === undefined) return;
    yield itemOf(next);
    tree = next.right;
  }
}

function inserted<Value>(tree: Tree<Value>, entry: Entry<Value>): Branch<Value> {
  if (tree === null) return branch(null, entry, null);
  if (entry.key === tree.key) return branch(tree.left, entry, tree.right);
  return entry.key < tree.key
    ? balanced(inserted(tree.left, entry), tree, tree.right)
    : balanced(tree.left, tree, inserted(tree.right, entry));
}

function removed<Value>(tree: Tree<Value>, key: string): Tree<Value> {
  if (tree === null) return null;
  const { left, right } = tree;
  if (key < tree.key) return balanced(removed(left, key), tree, right);
  if (key !== tree.key) return balanced(left, tree, removed(right, key));
  if (right === null) return left;
  let successor = right;
  while (successor.left !== null) successor = successor.left;
  return balanced(left, successor, removed(right, successor.key));
}

/** Joins two subtrees that were in balance before one of them gained or lost an entry. */
function balanced<Value>(left: Tree<Value>, entry: Entry<Value>, right: Tree<Value>): Branch<Value> {
  if (right !== null && right.weight > MAX_WEIGHT_RATIO * weightOf(left)) {
    const inner = right.left;
    return inner === null || inner.weight < DOUBLE_ROTATION_RATIO * weightOf(right.right)
      ? branch(branch(left, entry, inner), right, right.right)
      : branch(branch(left, entry, inner.left), inner, branch(inner.right, right, right.right));
  }
  if (left !== null && left.weight > MAX_WEIGHT_RATIO * weightOf(right)) {
    const inner = left.right;
    return inner === null || inner.weight < DOUBLE_ROTATION_RATIO * weightOf(left.left)
      ? branch(left.left, left, branch(inner, entry, right))
      : branch(branch(left.left, left, inner.left), inner, branch(inner.right, entry, right));
  }
  return branch(left, entry, right);
}

function branch<Value>(left: Tree<Value>, { key, value }: Entry<Value>, right: Tree<Value>): Branch<Value> {
  return { key, value, left, right, weight: weightOf(left) + weightOf(right) };
}

function weightOf(tree: Tree<unknown>): number {
  return tree === null ? 1 : tree.weight;
}
