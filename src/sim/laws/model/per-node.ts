import type { MemberId } from '../../../raft/index.ts';

/** One record for each node, created when the node is first observed. */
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

  /** Returns all nodes with their records, in the order in which the nodes were first observed. */
  all(): IterableIterator<[MemberId, T]> {
    return this.#records.entries();
  }
}
