/**
 * A sorted set of keys, stored as a list of sorted chunks. The set changes only when a key is created or
 * deleted, so overwriting a key's value costs nothing here.
 *
 *   n keys, chunks of at most C = 512        cost                            n = 10^6     n = 10^8
 *   insert, remove   binary search           log2 n comparisons              20           27
 *                    shift within the chunk  about C/2 slots, a memmove      256          256
 *                    split a chunk           n/C slots every C/2 inserts     8 per key    763 per key
 *   keys(max)        seek, then copy         log2 n + max
 *   count            whole chunks at a time  log2 n + n/C                    2,000        200,000 (0.3 ms)
 *   removeRange      whole chunks at a time  log2 n + n/C
 *
 * Invariants: no chunk is empty or longer than C. All keys of a chunk sort before all keys of the next chunk.
 * Two adjacent chunks together have more than C/2 keys, so there are at most 4 n/C + 1 chunks.
 */
import { invariant } from '../../base/assert.ts';
import { COST_US, type WorkMeter } from '../cost/meter.ts';
import type { TextRange } from './key-text.ts';

const MAX_CHUNK_KEYS = 512;

/**
 * A position in the sorted key list: just before `chunks[chunk][at]`. The end of the list is
 * `{ chunk: chunks.length, at: 0 }`.
 */
interface ChunkCursor {
  readonly chunk: number;
  readonly at: number;
}

export type ReadonlyOrderedKeys = Pick<OrderedKeys, 'size' | 'count' | 'each' | 'keys'>;

export class OrderedKeys {
  readonly #chunks: string[][] = [];
  readonly #maxChunkKeys: number;
  readonly #meter: WorkMeter;
  #size = 0;

  constructor(meter: WorkMeter, maxChunkKeys: number = MAX_CHUNK_KEYS) {
    this.#meter = meter;
    this.#maxChunkKeys = maxChunkKeys;
  }

  get size(): number {
    return this.#size;
  }

  get chunkCount(): number {
    return this.#chunks.length;
  }

  has(key: string): boolean {
    return this.keys({ start: key, end: null }, 1)[0] === key;
  }

  insert(key: string): void {
    const last = this.#chunks.at(-1);
    // Fast path: keys are often created in ascending order, and appending needs no search.
    if (last === undefined || (last.at(-1) ?? '') < key) this.#append(last, key);
    else this.#insertInto(this.#chunkFor(key), key);
    this.#size += 1;
  }

  #append(last: string[] | undefined, key: string): void {
    if (last === undefined || last.length >= this.#maxChunkKeys) this.#chunks.push([key]);
    else last.push(key);
  }

  remove(key: string): void {
    const number = this.#chunkFor(key);
    const chunk = this.#chunks[number] ?? [];
    const at = lowerBound(chunk, key);
    invariant(chunk[at] === key, 'cannot remove key: not found in the ordered key set');
    chunk.splice(at, 1);
    this.#size -= 1;
    if (chunk.length === 0) this.#chunks.splice(number, 1);
    this.#mergeSmallChunksNear(number);
  }

  /**
   * Removes the keys of the range and returns them in order, chunk by chunk. A million keys take about 10 ms.
   */
  removeRange(range: TextRange): readonly (readonly string[])[] {
    const count = this.count(range);
    if (count === 0) return [];
    const { from, to } = this.#cursorsForRange(range);
    const left = this.#chunks[from.chunk]?.slice(0, from.at) ?? [];
    const right = to.at === 0 ? [] : (this.#chunks[to.chunk]?.slice(to.at) ?? []);
    const touched = to.chunk - from.chunk + (to.at === 0 ? 0 : 1);
    const kept = left.length + right.length > this.#maxChunkKeys ? [left, right] : [[...left, ...right]];
    const taken = this.#chunks.splice(from.chunk, touched, ...kept.filter((chunk) => chunk.length > 0));
    this.#mergeSmallChunksNear(from.chunk);
    this.#size -= count;
    const last = to.chunk - from.chunk;
    return taken.map((chunk, index) => {
      const isWhole = index > 0 && index < last;
      return isWhole ? chunk : chunk.slice(index === 0 ? from.at : 0, index === last ? to.at : chunk.length);
    });
  }

  count(range: TextRange): number {
    const { from, to } = this.#cursorsForRange(range);
    this.#meter.charge(COST_US.element * (to.chunk - from.chunk));
    let count = to.at - from.at;
    for (let number = from.chunk; number < to.chunk; number++) count += this.#chunks[number]?.length ?? 0;
    return count;
  }

  /** Yields all keys of the range in order. No key may be inserted or removed during the iteration. */
  *each(range: TextRange): Generator<string, void> {
    const { from, to } = this.#cursorsForRange(range);
    for (let number = from.chunk; number <= to.chunk; number++) {
      const chunk = this.#chunks[number] ?? [];
      const end = number === to.chunk ? to.at : chunk.length;
      for (let at = number === from.chunk ? from.at : 0; at < end; at++) {
        const key = chunk[at] ?? '';
        this.#meter.charge(COST_US.row + COST_US.keyByte * key.length);
        yield key;
      }
    }
  }

  /** Returns up to `max` keys of the range in order, after skipping its first `offset` keys. */
  keys(range: TextRange, max: number, offset = 0): string[] {
    const { from, to } = this.#cursorsForRange(range);
    const keys: string[] = [];
    let start = from.at + offset;
    for (let number = from.chunk; number <= to.chunk && keys.length < max; number++) {
      const chunk = this.#chunks[number] ?? [];
      const end = number === to.chunk ? to.at : chunk.length;
      const last = Math.min(end, start + max - keys.length);
      for (let at = start; at < last; at++) keys.push(chunk[at] ?? '');
      start = Math.max(0, start - chunk.length);
    }
    this.#meter.charge(COST_US.element * keys.length);
    return keys;
  }

  /** Returns the last `max` keys of the range, in descending order. */
  keysReversed(range: TextRange, max: number): string[] {
    const { from, to } = this.#cursorsForRange(range);
    const keys: string[] = [];
    for (let number = to.chunk; number >= from.chunk && keys.length < max; number--) {
      const chunk = this.#chunks[number] ?? [];
      const end = number === to.chunk ? to.at : chunk.length;
      const start = number === from.chunk ? from.at : 0;
      const first = Math.max(start, end - (max - keys.length));
      for (let at = end - 1; at >= first; at--) keys.push(chunk[at] ?? '');
    }
    this.#meter.charge(COST_US.element * keys.length);
    return keys;
  }

  /**
   * Returns cursors for the start and end of a range. If the range ends before it begins, both cursors are
   * equal.
   */
  #cursorsForRange({ start, end }: TextRange): { readonly from: ChunkCursor; readonly to: ChunkCursor } {
    const from = this.#seek(start);
    if (end === null) return { from, to: { chunk: this.#chunks.length, at: 0 } };
    return { from, to: end <= start ? from : this.#seek(end) };
  }

  /** Returns the cursor just before the first key that is greater than or equal to `key`. */
  #seek(key: string): ChunkCursor {
    const number = this.#chunkFor(key);
    const chunk = this.#chunks[number] ?? [];
    const at = lowerBound(chunk, key);
    return at < chunk.length || chunk.length === 0 ? { chunk: number, at } : { chunk: number + 1, at: 0 };
  }

  /**
   * Returns the index of the chunk that `key` belongs in: the last chunk whose first key is at most `key`,
   * or 0.
   */
  #chunkFor(key: string): number {
    // The comparisons of a whole search take about as long as one loop over the key.
    this.#meter.charge(COST_US.keyByte * key.length);
    let low = 0;
    let high = this.#chunks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#chunks[middle]?.[0] ?? '') <= key) low = middle + 1;
      else high = middle;
    }
    return Math.max(0, low - 1);
  }

  #insertInto(number: number, key: string): void {
    const chunk = this.#chunks[number] ?? [];
    const at = lowerBound(chunk, key);
    invariant(chunk[at] !== key, 'duplicate key in the ordered key set');
    chunk.splice(at, 0, key);
    if (chunk.length <= this.#maxChunkKeys) return;
    this.#chunks.splice(number + 1, 0, chunk.splice(chunk.length >>> 1));
  }

  /**
   * Merges adjacent chunks around chunk `number` if together they fill at most half a chunk. Call it after
   * that chunk or the next one has shrunk. The loop runs from right to left, so that each pair is checked
   * once.
   */
  #mergeSmallChunksNear(number: number): void {
    for (let left = number + 1; left >= Math.max(0, number - 1); left--) {
      const first = this.#chunks[left];
      const second = this.#chunks[left + 1];
      if (first === undefined || second === undefined) continue;
      if (first.length + second.length > this.#maxChunkKeys >>> 1) continue;
      this.#chunks.splice(left, 2, [...first, ...second]);
    }
  }
}

/** Returns the index of the first key in the chunk that is greater than or equal to `key`. */
function lowerBound(chunk: readonly string[], key: string): number {
  let low = 0;
  let high = chunk.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((chunk[middle] ?? '') < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
