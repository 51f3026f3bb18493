/**
 * Sorts many keys in steps, by an MSD radix sort: it orders them by the first three bytes in which they
 * differ, and then each group with equal bytes in the same way. Those bytes are copied to an array, because
 * reading a key is a cache miss. A comparison sort reads each of a million keys twenty times, and cannot
 * pause.
 */
import { COST_US, type WorkMeter } from '../cost/meter.ts';

/** A group of at most this many keys is sorted by comparisons. */
const MAX_COMPARED_KEYS = 24;
/** The number of keys in one step. */
const STEP_KEYS = 512;
/** A digit is a byte of a key plus one, or 0 after the key's end. A window is three consecutive digits. */
const DIGIT_BITS = 9;
const DIGIT_MASK = (1 << DIGIT_BITS) - 1;
const DIGIT_VALUES = 257;
const WINDOW_DIGITS = 3;

/** The keys at the places [from, to) of the sorted order. They agree in at least `sharedBytes` first bytes. */
interface KeyGroup {
  from: number;
  readonly to: number;
  readonly sharedBytes: number;
}

/** For each place in an order, the index of the key there, and that key's window. */
interface Order {
  readonly indexes: Uint32Array;
  readonly windows: Uint32Array;
}

/** Calls `emit` with each key in ascending order. The keys must be distinct. */
export function* sortKeys(
  keys: readonly string[],
  meter: WorkMeter,
  emit: (key: string) => void,
): Generator<void> {
  const sorter = new WindowSorter(keys, meter);
  yield* sorter.numberKeys();
  // Each of these groups is in the order of its windows, and lies within the one before it.
  const open: KeyGroup[] = [{ from: 0, to: keys.length, sharedBytes: 0 }];
  for (let rest = open.at(-1); rest !== undefined; rest = open.at(-1)) {
    if (rest.from === rest.to) {
      open.pop();
      continue;
    }
    const group = { from: rest.from, to: sorter.endOfWindow(rest), sharedBytes: rest.sharedBytes };
    rest.from = group.to;
    if (group.to - group.from > MAX_COMPARED_KEYS) open.push(yield* sorter.sortByNextWindow(group));
    else for (const key of sorter.sortByComparisons(group)) emit(key);
    if (meter.isStepFull) yield;
  }
}

class WindowSorter {
  readonly #keys: readonly string[];
  readonly #meter: WorkMeter;
  readonly #order: Order;
  readonly #spare: Order;
  /** For each value of a digit, how many keys have it, and then the place for the next of them. */
  readonly #places = new Uint32Array(DIGIT_VALUES);

  constructor(keys: readonly string[], meter: WorkMeter) {
    this.#keys = keys;
    this.#meter = meter;
    this.#order = { indexes: new Uint32Array(keys.length), windows: new Uint32Array(keys.length) };
    this.#spare = { indexes: new Uint32Array(keys.length), windows: new Uint32Array(keys.length) };
  }

  numberKeys(): Generator<void> {
    const { indexes } = this.#order;
    return this.#inSteps({ from: 0, to: indexes.length }, COST_US.element, (from, to) => {
      for (let place = from; place < to; place++) indexes[place] = place;
    });
  }

  /** Returns the first place of the group whose window differs from that of its first key. */
  endOfWindow({ from, to }: KeyGroup): number {
    const { windows } = this.#order;
    let end = from + 1;
    while (end < to && windows[end] === windows[from]) end += 1;
    return end;
  }

  sortByComparisons({ from, to }: KeyGroup): readonly string[] {
    const sorted: string[] = [];
    for (let place = from; place < to; place++) {
      const key = this.#keyAt(place);
      this.#meter.charge(COST_US.element + COST_US.keyByte * key.length);
      let at = sorted.length;
      for (; at > 0 && (sorted[at - 1] ?? '') > key; at--) sorted[at] = sorted[at - 1] ?? '';
      sorted[at] = key;
    }
    return sorted;
  }

  /** Orders the group by the first window in which its keys differ, and returns it with that window's end. */
  *sortByNextWindow(group: KeyGroup): Generator<void, KeyGroup> {
    const first = this.#keyAt(group.from);
    let start = first.length;
    for (let place = group.from; place < group.to && start > group.sharedBytes; place++) {
      this.#meter.charge(COST_US.element + COST_US.keyByte * (start - group.sharedBytes));
      start = firstDifference(first, this.#keyAt(place), group.sharedBytes, start);
      if (this.#meter.isStepFull) yield;
    }
    const { indexes, windows } = this.#spare;
    yield* this.#inSteps(group, 4 * COST_US.element, (from, to) => {
      for (let place = from; place < to; place++) {
        indexes[place] = this.#order.indexes[place] ?? 0;
        windows[place] = windowAt(this.#keyAt(place), start);
      }
    });
    yield* this.#sortByDigit(group, 0, this.#spare, this.#order);
    yield* this.#sortByDigit(group, DIGIT_BITS, this.#order, this.#spare);
    yield* this.#sortByDigit(group, 2 * DIGIT_BITS, this.#spare, this.#order);
    return { from: group.from, to: group.to, sharedBytes: start + WINDOW_DIGITS };
  }

  /** A stable counting sort of the group from `source` to `target`, by the digit at the bit `shift`. */
  *#sortByDigit(group: KeyGroup, shift: number, source: Order, target: Order): Generator<void> {
    const places = this.#places.fill(0);
    yield* this.#inSteps(group, COST_US.element, (from, to) => {
      for (let place = from; place < to; place++) {
        const digit = ((source.windows[place] ?? 0) >>> shift) & DIGIT_MASK;
        places[digit] = (places[digit] ?? 0) + 1;
      }
    });
    for (let digit = 0, next = group.from; digit < DIGIT_VALUES; digit++) {
      const count = places[digit] ?? 0;
      places[digit] = next;
      next += count;
    }
    yield* this.#inSteps(group, COST_US.element, (from, to) => {
      for (let place = from; place < to; place++) {
        const window = source.windows[place] ?? 0;
        const digit = (window >>> shift) & DIGIT_MASK;
        const next = places[digit] ?? 0;
        places[digit] = next + 1;
        target.indexes[next] = source.indexes[place] ?? 0;
        target.windows[next] = window;
      }
    });
  }

  *#inSteps(
    places: Pick<KeyGroup, 'from' | 'to'>,
    keyUs: number,
    work: (from: number, to: number) => void,
  ): Generator<void> {
    for (let from = places.from; from < places.to; from += STEP_KEYS) {
      const to = Math.min(places.to, from + STEP_KEYS);
      work(from, to);
      this.#meter.charge(keyUs * (to - from));
      if (this.#meter.isStepFull) yield;
    }
  }

  #keyAt(place: number): string {
    return this.#keys[this.#order.indexes[place] ?? 0] ?? '';
  }
}

function windowAt(key: string, start: number): number {
  let window = 0;
  for (let at = start; at < start + WINDOW_DIGITS; at++) {
    window = (window << DIGIT_BITS) | (at < key.length ? key.charCodeAt(at) + 1 : 0);
  }
  return window;
}

/**
 * Returns the first position in [from, end) at which the keys differ or `other` ends; `end` if there is none.
 */
function firstDifference(one: string, other: string, from: number, end: number): number {
  let at = from;
  while (at < end && at < other.length && one.charCodeAt(at) === other.charCodeAt(at)) at += 1;
  return at;
}
