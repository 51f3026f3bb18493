/**
 * Lowe's cache: remembers which pairs of (set of linearized calls, model state) the search has visited.
 * `HashedVisitedCache` is small and fast, but can have hash collisions. `ExactVisitedCache` has none.
 *
 * A collision can only make the search skip a valid order. So a legal history may seem illegal, but never the
 * reverse. The search therefore uses the hashed cache first, and confirms an illegal result with the exact
 * cache.
 */
import type { TimedCall } from './models/model.ts';

export interface VisitedCache {
  /** Adds the call to the current set of linearized calls, or removes it if it is in the set. */
  toggle(call: number): void;
  /**
   * Marks the pair (current set of linearized calls, model state id) as visited. Returns false if it already
   * was.
   */
  add(state: number): boolean;
}

const HASHES = 3;
const SLOT = HASHES + 1;
const FIRST_SLOTS = 1 << 10;

/**
 * A visited-state cache that identifies a set of calls by a 96-bit Zobrist hash. Adding or removing a call
 * costs only three XORs.
 */
export class HashedVisitedCache implements VisitedCache {
  readonly #random: Int32Array;
  readonly #hash = new Int32Array(HASHES);
  /**
   * A hash table with open addressing. Each slot has four words: the 96-bit hash, then the model state id
   * plus one. A 0 in the last word marks a free slot.
   */
  #table = new Int32Array(FIRST_SLOTS * SLOT);
  #slots = FIRST_SLOTS;
  #used = 0;

  constructor(callCount: number, scramble: (word: number) => number = murmurFinish) {
    this.#random = new Int32Array(callCount * HASHES);
    for (let word = 0; word < this.#random.length; word += 1) this.#random[word] = scramble(word + 1);
  }

  toggle(call: number): void {
    for (let part = 0; part < HASHES; part += 1) {
      this.#hash[part] = at(this.#hash, part) ^ at(this.#random, call * HASHES + part);
    }
  }

  add(state: number): boolean {
    const added = this.#put(at(this.#hash, 0), at(this.#hash, 1), at(this.#hash, 2), state + 1);
    if (added && this.#used * 2 > this.#slots) this.#grow();
    return added;
  }

  #put(first: number, second: number, third: number, state: number): boolean {
    const table = this.#table;
    const mask = this.#slots - 1;
    let slot = (first ^ Math.imul(state, 0x9e3779b1)) & mask;
    for (;;) {
      const base = slot * SLOT;
      const stored = at(table, base + HASHES);
      if (stored === 0) {
        table[base] = first;
        table[base + 1] = second;
        table[base + 2] = third;
        table[base + HASHES] = state;
        this.#used += 1;
        return true;
      }
      if (
        stored === state &&
        table[base] === first &&
        table[base + 1] === second &&
        table[base + 2] === third
      ) {
        return false;
      }
      slot = (slot + 1) & mask;
    }
  }

  #grow(): void {
    const old = this.#table;
    this.#slots *= 2;
    this.#used = 0;
    this.#table = new Int32Array(this.#slots * SLOT);
    for (let base = 0; base < old.length; base += SLOT) {
      const state = at(old, base + HASHES);
      if (state !== 0) this.#put(at(old, base), at(old, base + 1), at(old, base + 2), state);
    }
  }
}

/**
 * A collision-free cache of visited search states. It stores each pair (set of linearized calls, model state)
 * as a short string. Let f be the earliest answered call that is not linearized yet. All answered calls
 * before f are linearized, so the string omits them. Few calls after f are linearized, because they must
 * overlap f. The string is:
 *
 *   f | linearized calls after f | linearized calls without a response | state
 */
export class ExactVisitedCache implements VisitedCache {
  readonly #calls: readonly TimedCall<unknown, unknown>[];
  /** The indexes of the answered calls, sorted by call time. */
  readonly #order: Int32Array;
  readonly #rank: Int32Array;
  readonly #placed: Uint8Array;
  readonly #withoutResponse = new Set<number>();
  readonly #keys = new Set<string>();
  #first = 0;

  constructor(calls: readonly TimedCall<unknown, unknown>[]) {
    this.#calls = calls;
    const completed = calls.flatMap((call, index) =>
      call.response === null ? [] : [{ index, callMs: call.callMs }],
    );
    completed.sort((a, b) => a.callMs - b.callMs);
    this.#order = Int32Array.from(completed, ({ index }) => index);
    this.#rank = new Int32Array(calls.length).fill(-1);
    for (const [rank, { index }] of completed.entries()) this.#rank[index] = rank;
    this.#placed = new Uint8Array(completed.length);
  }

  toggle(call: number): void {
    const rank = at(this.#rank, call);
    if (rank < 0) {
      if (!this.#withoutResponse.delete(call)) this.#withoutResponse.add(call);
      return;
    }
    this.#placed[rank] = at(this.#placed, rank) ^ 1;
    if (rank < this.#first) this.#first = rank;
    while (this.#placed[this.#first] === 1) this.#first += 1;
  }

  add(state: number): boolean {
    const withoutResponse = [...this.#withoutResponse].toSorted((a, b) => a - b).join(' ');
    const key = `${this.#first}|${this.#linearizedAfterFirst()}|${withoutResponse}|${state}`;
    if (this.#keys.has(key)) return false;
    this.#keys.add(key);
    return true;
  }

  /**
   * Lists the linearized calls that come after `#first`, the earliest call that is not linearized yet. The
   * loop stops at the return time of `#first`, because a call that began later cannot be linearized before
   * it.
   */
  #linearizedAfterFirst(): string {
    const endMs = this.#calls[this.#order[this.#first] ?? -1]?.returnMs ?? -Infinity;
    const placed: number[] = [];
    for (let rank = this.#first + 1; rank < this.#order.length; rank += 1) {
      const call = this.#calls[at(this.#order, rank)];
      if (call === undefined || call.callMs > endMs) break;
      if (this.#placed[rank] === 1) placed.push(rank - this.#first);
    }
    return placed.join(' ');
  }
}

/** The finalizer of MurmurHash3: every bit of the input affects every bit of the output. */
function murmurFinish(word: number): number {
  let mixed = Math.imul(word, 0x9e3779b1);
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}

/**
 * Reads an array element whose index the caller knows to be in bounds. `?? 0` only satisfies the type
 * checker.
 */
function at(numbers: Int32Array | Uint8Array, index: number): number {
  return numbers[index] ?? 0;
}
