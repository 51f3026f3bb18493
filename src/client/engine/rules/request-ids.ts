/**
 * Half of the 32-bit id space. Requests use the lower half and watches the upper half, because they share
 * connections and their ids must not collide.
 */
const HALF = 2 ** 31;
export const REQUEST_IDS: IdRange = { first: 1, last: HALF - 1 };
export const WATCH_IDS: IdRange = { first: HALF, last: 2 * HALF - 1 };

interface IdRange {
  readonly first: number;
  readonly last: number;
}

export class RequestIdAllocator {
  readonly #first: number;
  readonly #last: number;
  #next: number;

  constructor({ first, last }: IdRange) {
    this.#first = first;
    this.#last = last;
    this.#next = first;
  }

  /** Returns the next id that is not in use according to `open`. Wraps around at the end of the range. */
  take(open: { has(id: number): boolean }): number {
    for (;;) {
      const id = this.#next;
      this.#next = id === this.#last ? this.#first : id + 1;
      if (!open.has(id)) return id;
    }
  }
}
