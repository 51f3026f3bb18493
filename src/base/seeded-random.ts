/**
 * Deterministic random numbers in named streams. The k-th number of stream s is a hash of (seed, s, k). So
 * drawing fewer numbers from one stream, for example after a fault is removed from a run, does not change the
 * other streams. The generator uses only 32-bit integer arithmetic, so it gives the same numbers on every
 * machine and Node.js version.
 */

export interface RandomStream {
  uint32(): number;
  /** Returns a whole number in [0, bound). */
  below(bound: number): number;
  /** Returns a whole number in [min, max]. */
  between(min: number, max: number): number;
  /** Returns true with a probability of `percent` %. `percent` may have up to two decimal places. */
  chance(percent: number): boolean;
  /** Returns a random item. Throws if the list is empty. */
  pick<T>(items: readonly T[]): T;
  bytes(count: number): Uint8Array;
}

export class RandomSource {
  readonly seed: number;

  /** `seed` is a whole number, of which the low 32 bits are used. */
  constructor(seed: number) {
    this.seed = seed >>> 0;
  }

  /**
   * Returns a new random stream. Streams with the same name yield the same numbers, so each use needs its own
   * name.
   */
  stream(name: string): RandomStream {
    return new CountedStream(mix(this.seed ^ hashOf(name)), mix(hashOf(name) + 0x9e3779b9));
  }
}

/** Returns the items in random order. */
export function shuffled<T>(items: readonly T[], random: RandomStream): T[] {
  const left = [...items];
  return items.flatMap(() => left.splice(random.below(left.length), 1));
}

class CountedStream implements RandomStream {
  readonly #key: number;
  readonly #salt: number;
  #count = 0;

  constructor(key: number, salt: number) {
    this.#key = key;
    this.#salt = salt;
  }

  uint32(): number {
    this.#count = (this.#count + 1) >>> 0;
    return mix(mix(this.#count ^ this.#salt) ^ this.#key);
  }

  /** Returns a whole number in [0, bound). The modulo bias is negligible: less than bound / 2^32. */
  below(bound: number): number {
    if (!Number.isInteger(bound) || bound < 1 || bound > 2 ** 32) {
      throw new RangeError(`the bound must be a whole number from 1 to 2^32, not ${bound}`);
    }
    return this.uint32() % bound;
  }

  between(min: number, max: number): number {
    return min + this.below(max - min + 1);
  }

  chance(percent: number): boolean {
    return this.below(10_000) < percent * 100;
  }

  pick<T>(items: readonly T[]): T {
    const index = this.below(items.length);
    const picked = items[index];
    if (picked === undefined && !(index in items)) throw new RangeError('cannot pick from an empty list');
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the index is in the list, whatever stands there
    return picked as T;
  }

  bytes(count: number): Uint8Array {
    const bytes = new Uint8Array(count);
    for (let at = 0; at < count; at += 1) bytes[at] = this.uint32() & 255;
    return bytes;
  }
}

/**
 * The finalizer of MurmurHash3 (Austin Appleby, public domain): every bit of the input affects every bit of
 * the output.
 */
function mix(word: number): number {
  let h = word >>> 0;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) >>> 0;
}

/** Returns the 32-bit FNV-1a hash of the string's UTF-16 code units. */
function hashOf(text: string): number {
  let h = 0x811c9dc5;
  for (let at = 0; at < text.length; at += 1) h = Math.imul(h ^ text.charCodeAt(at), 0x01000193);
  return h >>> 0;
}
