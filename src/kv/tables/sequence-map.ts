/**
 * A map for short-lived entries whose keys are increasing integers, such as sequence numbers.
 *
 * A built-in Map is slow for this use. When it is constantly filled and emptied, V8 keeps replacing its hash table, and
 * each old table points to its successor. Once one table reaches the old generation, it keeps all later tables alive
 * until the next full collection. As a result, the garbage collector copied a hundred times the live data, five times a
 * second. This class reuses one table instead, and keeps at least half of its slots free:
 *
 *   slot     0     1     2     3     4     5     6     7        the slot is the key modulo the number of slots
 *   key     24                      20    21    22              28 would collide with 20 and go to `#others`
 *
 * If there is one map per client, most of the maps are idle. `emptied-maps.ts` limits the memory of idle maps.
 */
import type { EmptiedMaps } from './emptied-maps.ts';
import { IdMap } from './id-map.ts';

const PLACES_MIN = 8;
/** `EmptiedMaps` never shrinks a table below this number of slots (1 KiB). */
const PLACES_KEPT = 64;
/**
 * A map may be shrunk if its table has more than this many slots per entry. Sessions store their replies in these maps.
 * 16 slots take 256 bytes, which is the overhead that a session's quota charges for each reply.
 */
const PLACES_PER_ITEM_MAX = 16;
const FREE = -1;

export class SequenceMap<T extends object> {
  /** The key in each slot, or `FREE`. The number of slots is a power of two. */
  #numbers = emptied(PLACES_MIN, FREE);
  #items = emptied<T | null>(PLACES_MIN, null);
  /** Overflow map for entries whose slot was taken by another key. Collisions cost time but never lose an entry. */
  readonly #others = new IdMap<number, T>();
  #size = 0;
  /** The highest number of entries since the map was last empty. */
  #sizeMax = 0;
  readonly #emptied: EmptiedMaps | null;
  #isAmongEmptied = false;

  /** `emptiedMaps` limits the spare memory of many maps together; pass the same object to all of them. */
  constructor(emptiedMaps: EmptiedMaps | null = null) {
    this.#emptied = emptiedMaps;
  }

  get size(): number {
    return this.#size;
  }

  has(number: number): boolean {
    return this.get(number) !== undefined;
  }

  get(number: number): T | undefined {
    const place = this.#placeOf(number);
    if (this.#numbers[place] === number) return this.#items[place] ?? undefined;
    return this.#others.get(number);
  }

  set(number: number, item: T): void {
    if (!this.has(number)) {
      this.#size += 1;
      this.#sizeMax = Math.max(this.#sizeMax, this.#size);
      if (2 * this.#size > this.#numbers.length) this.#grow();
    }
    this.#put(number, item);
  }

  /** Removes the entry with the key `number`. Returns whether the entry existed. */
  delete(number: number): boolean {
    const place = this.#placeOf(number);
    if (this.#numbers[place] === number) {
      this.#numbers[place] = FREE;
      this.#items[place] = null;
    } else if (!this.#others.delete(number)) {
      return false;
    }
    this.#size -= 1;
    if (this.#size === 0) this.#rest();
    if (this.#emptied !== null && !this.#isAmongEmptied && this.#hasPlacesToSpare) {
      this.#isAmongEmptied = true;
      this.#emptied.add(this, this.#numbers.length);
    }
    return true;
  }

  /** Shrinks an oversized table to fit the current entries. Only `EmptiedMaps` calls this. */
  letGo(): void {
    this.#isAmongEmptied = false;
    if (!this.#hasPlacesToSpare) return;
    let places = PLACES_KEPT;
    while (places < 4 * this.#size) places *= 2;
    this.#move(places);
  }

  clear(): void {
    this.#makePlaces(PLACES_MIN);
    this.#others.clear();
    this.#size = 0;
    this.#sizeMax = 0;
  }

  /** Returns a copy of the entries, sorted by key. Later changes to the map do not affect the copy. */
  entries(): (readonly [number, T])[] {
    const entries = [...this.#others];
    for (const [place, item] of this.#items.entries()) {
      if (item !== null) entries.push([this.#numbers[place] ?? FREE, item]);
    }
    return entries.toSorted(([left], [right]) => left - right);
  }

  values(): T[] {
    return this.entries().map(([, item]) => item);
  }

  get #hasPlacesToSpare(): boolean {
    return this.#numbers.length > Math.max(PLACES_KEPT, PLACES_PER_ITEM_MAX * this.#size);
  }

  #placeOf(number: number): number {
    return number & (this.#numbers.length - 1);
  }

  /**
   * Stores an entry in its slot. Uses the overflow map `#others` if another key has the slot, or if this key is already
   * in `#others`.
   */
  #put(number: number, item: T): void {
    const place = this.#placeOf(number);
    const there = this.#numbers[place];
    if (there !== number && (there !== FREE || this.#others.has(number))) {
      this.#others.set(number, item);
      return;
    }
    this.#numbers[place] = number;
    this.#items[place] = item;
  }

  /** Called when the map becomes empty. Halves the table if the peak use since the last call was under 25 %. */
  #rest(): void {
    const places = this.#numbers.length;
    if (places > PLACES_MIN && 4 * this.#sizeMax < places) this.#makePlaces(places / 2);
    this.#sizeMax = 0;
  }

  /**
   * Doubles the table. Also clears `#isAmongEmptied`, so that the map reports its new size to `EmptiedMaps` when it is
   * next nearly empty.
   */
  #grow(): void {
    this.#isAmongEmptied = false;
    this.#move(2 * this.#numbers.length);
  }

  #move(places: number): void {
    const numbers = this.#numbers;
    const items = this.#items;
    const others = [...this.#others];
    this.#makePlaces(places);
    this.#others.clear();
    for (const [place, item] of items.entries()) if (item !== null) this.#put(numbers[place] ?? FREE, item);
    for (const [number, item] of others) this.#put(number, item);
  }

  #makePlaces(count: number): void {
    this.#numbers = emptied(count, FREE);
    this.#items = emptied<T | null>(count, null);
  }
}

function emptied<V>(places: number, value: V): V[] {
  return Array.from({ length: places }, () => value);
}
