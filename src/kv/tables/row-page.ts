/** Collects snapshot rows into pages, each of which takes only a short time to produce. */
import type { Bytes } from '../contract/operation-and-query-types.ts';

/**
 * Default number of rows that are examined to produce one page of a snapshot. A row takes up to 2 µs. Large values take
 * longer, so every 512 bytes of a value count as one more row.
 */
export const DEFAULT_PAGE_COST: number = 128;
const VALUE_BYTES_PER_COST_UNIT = 512;

export class RowPage<Row> {
  readonly #maxCost: number;
  #rows: Row[] = [];
  #cost = 0;

  constructor(maxCost: number) {
    this.#maxCost = maxCost;
  }

  get isFull(): boolean {
    return this.#cost >= this.#maxCost;
  }

  /** Adds a row and counts its cost. Pass null to count a row that was examined but is not part of the snapshot. */
  add(row: Row | null, value?: Bytes): void {
    this.#cost += 1 + (value === undefined ? 0 : value.length / VALUE_BYTES_PER_COST_UNIT);
    if (row !== null) this.#rows.push(row);
  }

  /** Returns the rows and begins a new page. */
  take(): readonly Row[] {
    const rows = this.#rows;
    this.#rows = [];
    this.#cost = 0;
    return rows;
  }
}
