/**
 * Defragments value storage: moves live values out of mostly empty blocks, so that these blocks can be freed. Otherwise
 * one small value could keep a block of two hundred times its size allocated.
 */
import type { BlockNumber, ValueBlocks } from './value-blocks.ts';

/** A table of numbered items, each of which may own a stored value. The items are either records or history events. */
export interface ValueOwners {
  readonly front: number;
  /** One more than the highest item number. */
  readonly next: number;
  blockOf(number: number): BlockNumber;
  /** Moves the item's value to the newest value block, so that its old block can be freed. */
  moveValue(number: number): void;
}

const LOOK_COST = 1;
const MOVE_COST = 20;
const COLD_MOVE_COST = 600;

export class ValuePacking {
  readonly #values: ValueBlocks;
  readonly #tables: readonly ValueOwners[];
  /**
   * The cursor of the search for values to move: `#table` is an index into `#tables`, `#hand` an item in that table.
   */
  #table = 0;
  #hand = 0;
  /** Number of records and history events that were examined since a value was last moved. */
  #looksInVain = 0;

  constructor(values: ValueBlocks, tables: readonly ValueOwners[]) {
    this.#values = values;
    this.#tables = tables;
  }

  /**
   * Continues moving values out of mostly empty blocks. `costMax` limits the work; one unit is the time to examine one
   * record or history event, about 10 ns.
   */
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

  /**
   * Advances the cursor to the next item and returns that item's table. At the end of a table, it switches to the next
   * table and returns null.
   */
  #step(): ValueOwners | null {
    const table = this.#tables[this.#table];
    this.#hand = Math.max(this.#hand + 1, table?.front ?? 0);
    if (table !== undefined && this.#hand < table.next) return table;
    this.#table = (this.#table + 1) % this.#tables.length;
    this.#hand = -1;
    return null;
  }
}
