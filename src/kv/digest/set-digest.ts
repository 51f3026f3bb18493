/**
 * An incremental hash of a set: the sum of the hashes of its members, computed separately for each of the
 * four 32-bit words. Members can be added and removed in any order; the result depends only on what the set
 * contains (AdHash; Bellare and Micciancio, 1997).
 */
import type { Hash128 } from './murmur128.ts';

export class SetDigest implements Hash128 {
  a = 0;
  b = 0;
  c = 0;
  d = 0;

  add(hash: Hash128): void {
    this.a = (this.a + hash.a) | 0;
    this.b = (this.b + hash.b) | 0;
    this.c = (this.c + hash.c) | 0;
    this.d = (this.d + hash.d) | 0;
  }

  /**
   * Adds a hash multiplied by a factor derived from the member's position, `position`. This makes the sum
   * depend on the order of the members. The factor is odd, so the multiplication loses no bits.
   */
  addWeighted({ a, b, c, d }: Hash128, position: number): void {
    const factor = 2 * position + 1;
    this.a = (this.a + Math.imul(a, factor)) | 0;
    this.b = (this.b + Math.imul(b, factor)) | 0;
    this.c = (this.c + Math.imul(c, factor)) | 0;
    this.d = (this.d + Math.imul(d, factor)) | 0;
  }

  set({ a, b, c, d }: Hash128): void {
    this.a = a;
    this.b = b;
    this.c = c;
    this.d = d;
  }

  subtract(hash: Hash128): void {
    this.a = (this.a - hash.a) | 0;
    this.b = (this.b - hash.b) | 0;
    this.c = (this.c - hash.c) | 0;
    this.d = (this.d - hash.d) | 0;
  }

  /** Returns 32 lower-case hex digits. */
  toHex(): string {
    return [this.a, this.b, this.c, this.d].map(hexWord).join('');
  }
}

function hexWord(word: number): string {
  return (word >>> 0).toString(16).padStart(8, '0');
}
