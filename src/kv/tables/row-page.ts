/** Collects snapshot rows into pages, each of which takes only a short time to produce. */

/**
 * Default number of rows that are examined to produce one page of a snapshot. A large row counts as several.
 */
export const DEFAULT_PAGE_COST: number = 128;
/** The time for a small row. */
const ROW_US = 2;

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

  /**
   * Adds a row. Pass null to count a row that was examined but is not part of the snapshot. `workUs` is what
   * the meter has counted for reading it.
   */
  add(row: Row | null, workUs = 0): void {
    this.#cost += Math.max(1, workUs / ROW_US);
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
