/**
 * Moves live values out of blocks that mostly consist of released values, when much space is wasted. Otherwise one
 * small value could keep a block of two hundred times its size allocated.
 */
import type { BlockNumber, ValueBlocks } from './value-blocks.ts';

/** A table of numbered items, record rows or history events, each of which may own a value. */
export interface ValueOwners {
  readonly front: number;
  /** One more than the highest item number. */
  readonly next: number;
  blockOf(number: number): BlockNumber;
  /** Moves the value to the newest block. */
  moveValue(number: number): void;
}

const LOOK_COST = 1;
const MOVE_COST = 20;
const COLD_MOVE_COST = 600;

export class ValuePacking {
  readonly #values: ValueBlocks;
  readonly #tables: readonly ValueOwners[];
  /** The index of the table in which the search continues. `#hand` is the item number within that table. */
  #table = 0;
  #hand = 0;
  /** Number of rows and events examined since a value was last moved. */
  #looksInVain = 0;

  constructor(values: ValueBlocks, tables: readonly ValueOwners[]) {
    this.#values = values;
    this.#tables = tables;
  }

  /** Continues repacking. `costMax` limits the work, in units of examining one row or event (about 10 ns). */
  advance(costMax: number): void {
    if (!this.#values.isWasteful) return;
    const owners = this.#tables.reduce((sum, { front, next }) => sum + next - front, 0);
    for (let cost = 0; cost < costMax; cost += LOOK_COST) {
      if (this.#looksInVain > owners) {
        this.#looksInVain = 0;
        return this.#values.lookedInVain();
      }
      this.#looksInVain += 1;
      const table = this.#step();
      const block = table?.blockOf(this.#hand);
      if (table === null || block === undefined || !this.#values.isSparse(block)) continue;
      this.#looksInVain = 0;
      cost += this.#values.isCold(block) ? COLD_MOVE_COST : MOVE_COST;
      table.moveValue(this.#hand);
    }
  }

  /** Advances to the next row or event and returns its table. Returns null once when it moves on to the next table. */
  #step(): ValueOwners | null {
    const table = this.#tables[this.#table];
    this.#hand = Math.max(this.#hand + 1, table?.front ?? 0);
    if (table !== undefined && this.#hand < table.next) return table;
    this.#table = (this.#table + 1) % this.#tables.length;
    this.#hand = -1;
    return null;
  }
}
