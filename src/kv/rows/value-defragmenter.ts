/**
 * Defragments value storage: moves live values out of mostly empty blocks, so that these blocks can be freed.
 * Otherwise one small value could keep a block of two hundred times its size allocated.
 */
import type { BlockNumber, ValueBlocks } from './value-blocks.ts';

/**
 * A table of numbered items, each of which may own a stored value. The items are either records or history
 * events.
 */
export interface ValueOwnerTable {
  readonly front: number;
  /** One more than the highest item number. */
  readonly next: number;
  blockOf(number: number): BlockNumber;
  /** Moves the item's value to the newest value block, so that its old block can be freed. */
  moveValue(number: number): void;
}

const EXAMINE_COST = 1;
const MOVE_COST = 20;
const COLD_MOVE_COST = 600;

export class ValueDefragmenter {
  readonly #values: ValueBlocks;
  readonly #tables: readonly ValueOwnerTable[];
  /**
   * The cursor of the search for values to move: `#table` is an index into `#tables`, `#cursor` an item in
   * that table.
   */
  #table = 0;
  #cursor = 0;
  /** Number of records and history events that were examined since a value was last moved. */
  #examinedSinceMove = 0;

  constructor(values: ValueBlocks, tables: readonly ValueOwnerTable[]) {
    this.#values = values;
    this.#tables = tables;
  }

  /**
   * Continues moving values out of mostly empty blocks. `maxCost` limits the work; one unit is the time to
   * examine one record or history event, about 10 ns.
   */
  advance(maxCost: number): void {
    if (!this.#values.isFragmented) return;
    const owners = this.#tables.reduce((sum, { front, next }) => sum + next - front, 0);
    for (let cost = 0; cost < maxCost; cost += EXAMINE_COST) {
      if (this.#examinedSinceMove > owners) {
        this.#examinedSinceMove = 0;
        return this.#values.pauseDefragmentation();
      }
      this.#examinedSinceMove += 1;
      const table = this.#advanceCursor();
      const block = table?.blockOf(this.#cursor);
      if (table === null || block === undefined || !this.#values.isSparse(block)) continue;
      this.#examinedSinceMove = 0;
      cost += this.#values.isCold(block) ? COLD_MOVE_COST : MOVE_COST;
      table.moveValue(this.#cursor);
    }
  }

  /**
   * Advances the cursor to the next item and returns that item's table. At the end of a table, it switches to
   * the next table and returns null.
   */
  #advanceCursor(): ValueOwnerTable | null {
    const table = this.#tables[this.#table];
    this.#cursor = Math.max(this.#cursor + 1, table?.front ?? 0);
    if (table !== undefined && this.#cursor < table.next) return table;
    this.#table = (this.#table + 1) % this.#tables.length;
    this.#cursor = -1;
    return null;
  }
}
