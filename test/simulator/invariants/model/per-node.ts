import type { MemberId } from '../../../../src/raft/index.ts';

/** A map from node id to a value of type `T`. The value for a node is created on first access. */
export class PerNode<T> {
  readonly #records = new Map<MemberId, T>();
  readonly #make: (node: MemberId) => T;

  constructor(make: (node: MemberId) => T) {
    this.#make = make;
  }

  of(node: MemberId): T {
    const known = this.#records.get(node);
    if (known !== undefined) return known;
    const made = this.#make(node);
    this.#records.set(node, made);
    return made;
  }

  /** Returns all node ids with their values, in the order of first access. */
  all(): IterableIterator<[MemberId, T]> {
    return this.#records.entries();
  }
}
