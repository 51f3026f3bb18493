/**
 * A map for short-lived entries whose keys are increasing integers, such as sequence numbers.
 *
 * A built-in Map is slow for this use. When it is constantly filled and emptied, V8 keeps replacing its hash
 * table, and each old table points to its successor. Once one table reaches the old generation, it keeps all
 * later tables alive until the next full collection. The garbage collector then copies a hundred times the
 * live data, five times a second. This class reuses one table instead, and keeps at least half of its slots
 * free:
 *
 *   slot     0     1     2     3     4     5     6     7        the slot is the key modulo the number of slots
 *   key     24                      20    21    22              28 would collide with 20 and go to `#overflow`
 *
 * If there is one map per client, most of the maps are idle. `idle-map-limiter.ts` limits the memory of idle
 * maps.
 */

import { IdMap } from './id-map.ts';
import type { IdleMapLimiter } from './idle-map-limiter.ts';

const MIN_SLOTS = 8;
/** `IdleMapLimiter` never shrinks a table below this number of slots (1 KiB). */
const MIN_SHRUNK_SLOTS = 64;
/**
 * A map may be shrunk if its table has more than this many slots per entry. Sessions store their responses in
 * these maps. 16 slots take 256 bytes, which is the overhead that a session's quota charges for each
 * response.
 */
const MAX_SLOTS_PER_ITEM = 16;
const FREE = -1;

export class SequenceMap<T extends object> {
  /** The key in each slot, or `FREE`. The number of slots is a power of two. */
  #numbers = filledArray(MIN_SLOTS, FREE);
  #items = filledArray<T | null>(MIN_SLOTS, null);
  /**
   * Overflow map for entries whose slot was taken by another key. Collisions cost time but never lose an
   * entry.
   */
  readonly #overflow = new IdMap<number, T>();
  #size = 0;
  /** The highest number of entries since the map was last empty. */
  #maxSize = 0;
  readonly #idleLimiter: IdleMapLimiter | null;
  #isListedAsIdle = false;

  /** `idleLimiter` limits the spare memory of many maps together; pass the same object to all of them. */
  constructor(idleLimiter: IdleMapLimiter | null = null) {
    this.#idleLimiter = idleLimiter;
  }

  get size(): number {
    return this.#size;
  }

  has(number: number): boolean {
    return this.get(number) !== undefined;
  }

  get(number: number): T | undefined {
    const slot = this.#slotOf(number);
    if (this.#numbers[slot] === number) return this.#items[slot] ?? undefined;
    return this.#overflow.get(number);
  }

  set(number: number, item: T): void {
    if (!this.has(number)) {
      this.#size += 1;
      this.#maxSize = Math.max(this.#maxSize, this.#size);
      if (2 * this.#size > this.#numbers.length) this.#grow();
    }
    this.#put(number, item);
  }

  /** Removes the entry with the key `number`. Returns whether the entry existed. */
  delete(number: number): boolean {
    const slot = this.#slotOf(number);
    if (this.#numbers[slot] === number) {
      this.#numbers[slot] = FREE;
      this.#items[slot] = null;
    } else if (!this.#overflow.delete(number)) {
      return false;
    }
    this.#size -= 1;
    if (this.#size === 0) this.#shrinkIfUnderused();
    if (this.#idleLimiter !== null && !this.#isListedAsIdle && this.#isOversized) {
      this.#isListedAsIdle = true;
      this.#idleLimiter.add(this, this.#numbers.length);
    }
    return true;
  }

  /** Shrinks an oversized table to fit the current entries. Only `IdleMapLimiter` calls this. */
  shrink(): void {
    this.#isListedAsIdle = false;
    if (!this.#isOversized) return;
    let slotCount = MIN_SHRUNK_SLOTS;
    while (slotCount < 4 * this.#size) slotCount *= 2;
    this.#resize(slotCount);
  }

  clear(): void {
    this.#allocateSlots(MIN_SLOTS);
    this.#overflow.clear();
    this.#size = 0;
    this.#maxSize = 0;
  }

  /** Returns a copy of the entries, sorted by key. Later changes to the map do not affect the copy. */
  entries(): (readonly [number, T])[] {
    const entries = [...this.#overflow];
    for (const [place, item] of this.#items.entries()) {
      if (item !== null) entries.push([this.#numbers[place] ?? FREE, item]);
    }
    return entries.toSorted(([left], [right]) => left - right);
  }

  values(): T[] {
    return this.entries().map(([, item]) => item);
  }

  get #isOversized(): boolean {
    return this.#numbers.length > Math.max(MIN_SHRUNK_SLOTS, MAX_SLOTS_PER_ITEM * this.#size);
  }

  #slotOf(number: number): number {
    return number & (this.#numbers.length - 1);
  }

  /**
   * Stores an entry in its slot. Uses the overflow map `#overflow` if another key has the slot, or if this
   * key is already in `#overflow`.
   */
  #put(number: number, item: T): void {
    const slot = this.#slotOf(number);
    const there = this.#numbers[slot];
    if (there !== number && (there !== FREE || this.#overflow.has(number))) {
      this.#overflow.set(number, item);
      return;
    }
    this.#numbers[slot] = number;
    this.#items[slot] = item;
  }

  /**
   * Called when the map becomes empty. Halves the table if the peak use since the last call was under 25 %.
   */
  #shrinkIfUnderused(): void {
    const slotCount = this.#numbers.length;
    if (slotCount > MIN_SLOTS && 4 * this.#maxSize < slotCount) this.#allocateSlots(slotCount / 2);
    this.#maxSize = 0;
  }

  /**
   * Doubles the table. Also clears `#isListedAsIdle`, so that the map reports its new size to
   * `IdleMapLimiter` when it is next nearly empty.
   */
  #grow(): void {
    this.#isListedAsIdle = false;
    this.#resize(2 * this.#numbers.length);
  }

  #resize(slotCount: number): void {
    const numbers = this.#numbers;
    const items = this.#items;
    const others = [...this.#overflow];
    this.#allocateSlots(slotCount);
    this.#overflow.clear();
    for (const [place, item] of items.entries()) if (item !== null) this.#put(numbers[place] ?? FREE, item);
    for (const [number, item] of others) this.#put(number, item);
  }

  #allocateSlots(count: number): void {
    this.#numbers = filledArray(count, FREE);
    this.#items = filledArray<T | null>(count, null);
  }
}

function filledArray<V>(slotCount: number, value: V): V[] {
  return Array.from({ length: slotCount }, () => value);
}
