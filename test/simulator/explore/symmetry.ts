import type { MemberId } from '../../../src/raft/index.ts';
import type { GlobalState } from './states.ts';
import type { TransitionTable } from './transition-table.ts';

/**
 * Symmetry reduction: gives the same key to cluster states that differ only in the names of nodes. The key is
 * the smallest hash of the state over all permutations of the names. A hash has 53 bits, so the probability
 * of any collision among ten million states is about 1 in 200.
 */
export class SymmetryReducer {
  readonly #table: TransitionTable;
  readonly #renamings: readonly NodePermutation[];
  readonly #rests = new Map<string, StateHash>();

  constructor(table: TransitionTable, ids: readonly MemberId[]) {
    this.#table = table;
    this.#renamings = permutations(ids).map((to) => new NodePermutation(ids, to));
  }

  keyOf(state: GlobalState): number {
    const rest = this.#hashBudgetsAndHistory(state);
    let key = Infinity;
    for (const renaming of this.#renamings) {
      key = Math.min(key, this.#hashUnderPermutation(state, renaming, rest));
    }
    return key;
  }

  /**
   * Returns the hash of the state under one permutation of the node names. The hashes of nodes and messages
   * are summed, so that their order does not affect the result.
   */
  #hashUnderPermutation(
    { nodes, inFlight }: GlobalState,
    renaming: NodePermutation,
    rest: StateHash,
  ): number {
    let { high, low } = rest;
    for (const cachedNodeHash of nodes) {
      const hash =
        renaming.cachedNodeHash(cachedNodeHash.number) ??
        renaming.hashNode(cachedNodeHash.number, cachedNodeHash.fingerprint);
      high = (high + hash.high) | 0;
      low = (low + hash.low) | 0;
    }
    for (const number of inFlight) {
      const hash =
        renaming.cachedMessageHash(number) ?? renaming.hashMessage(number, this.#table.messageText(number));
      high = (high + hash.high) | 0;
      low = (low + hash.low) | 0;
    }
    return (high & 0x1fffff) * 2 ** 32 + (low >>> 0);
  }

  /**
   * Hashes the parts of a cluster state that contain no node names. These are `left` (how many more events of
   * each kind may happen) and `memory` (the terms that had a leader, and the committed entries).
   */
  #hashBudgetsAndHistory({ left, memory }: GlobalState): StateHash {
    const text = `${left.join()} ${memory.led.join()} ${memory.committed.join()} ${memory.committedIn.join()}`;
    const known = this.#rests.get(text);
    if (known !== undefined) return known;
    const hash = hashOf(text);
    this.#rests.set(text, hash);
    return hash;
  }
}

/**
 * One permutation of the node names, with a cache of the hashes of node states and messages under that
 * permutation.
 */
class NodePermutation {
  readonly #rename: (text: string) => string;
  readonly #nodes: StateHash[] = [];
  readonly #messages: StateHash[] = [];

  constructor(from: readonly MemberId[], to: readonly MemberId[]) {
    const names = new Map(from.map((id, at) => [String(id), String(to[at])]));
    this.#rename = (text) => text.replaceAll(/\bnode[A-Z]\b/gu, (name) => names.get(name) ?? name);
  }

  cachedNodeHash(number: number): StateHash | undefined {
    return this.#nodes[number];
  }

  cachedMessageHash(number: number): StateHash | undefined {
    return this.#messages[number];
  }

  hashNode(number: number, text: string): StateHash {
    const hash = hashOf(canonicalJson(this.#rename(text)));
    this.#nodes[number] = hash;
    return hash;
  }

  hashMessage(number: number, text: string): StateHash {
    const hash = hashOf(this.#rename(text));
    this.#messages[number] = hash;
    return hash;
  }
}

/**
 * Takes a node's state as JSON text and sorts each list in it that has one item per node. Renaming the nodes
 * may have left such lists unsorted, and equal states must have equal text.
 */
function canonicalJson(text: string): string {
  return JSON.stringify(sortNodeLists(JSON.parse(text)));
}

function sortNodeLists(value: unknown): unknown {
  if (!Array.isArray(value)) return value;
  const items = value.map(sortNodeLists);
  if (!items.every((item) => Array.isArray(item) && isNodeName(firstLeaf(item)))) return items;
  return items.toSorted((left, right) => (JSON.stringify(left) < JSON.stringify(right) ? -1 : 1));
}

function firstLeaf(value: unknown): unknown {
  return Array.isArray(value) ? firstLeaf(value[0]) : value;
}

function isNodeName(value: unknown): boolean {
  return typeof value === 'string' && /^node[A-Z]$/u.test(value);
}

function permutations<T>(items: readonly T[]): readonly (readonly T[])[] {
  if (items.length <= 1) return [items];
  return items.flatMap((item, at) =>
    permutations(items.filter((_, other) => other !== at)).map((rest) => [item, ...rest]),
  );
}

interface StateHash {
  readonly high: number;
  readonly low: number;
}

/** The cyrb53 string hash (public domain, by bryc). Returns the hash as two 32-bit halves. */
function hashOf(text: string): StateHash {
  let high = 0xdeadbeef;
  let low = 0x41c6ce57;
  for (let at = 0; at < text.length; at += 1) {
    const unit = text.charCodeAt(at);
    high = Math.imul(high ^ unit, 2_654_435_761);
    low = Math.imul(low ^ unit, 1_597_334_677);
  }
  high = Math.imul(high ^ (high >>> 16), 2_246_822_507) ^ Math.imul(low ^ (low >>> 13), 3_266_489_909);
  low = Math.imul(low ^ (low >>> 16), 2_246_822_507) ^ Math.imul(high ^ (high >>> 13), 3_266_489_909);
  return { high, low };
}
