/**
 * A copy-on-write view of a table for a snapshot. It yields the rows as they were when the snapshot began,
 * although the table keeps changing. Code that is about to change or remove a row must call
 * `copyBeforeChange` first.
 *
 *   since the snapshot began, the row was      it is yielded
 *   not changed                                when the iteration reaches it
 *   changed or removed before it was reached   at the end, from a copy made before the change
 *   added                                      never
 *
 * So beginning a snapshot takes no time. Copying the table instead would block the node for 20 ms with
 * 100,000 leases, and for 45 ms with 10,000 sessions of 200 responses each.
 */
import { RowPage } from './row-page.ts';

export interface CopyOnWriteRow {
  /**
   * The serial number of a snapshot that must skip this row when it iterates over the table. It is set when
   * the snapshot has read or copied the row. A new row gets the number of the latest snapshot, which began
   * before the row existed.
   */
  capture: number;
}

interface IterableTable<Row> {
  values(): Iterable<Row>;
}

export class CopyOnWriteRows<Row extends CopyOnWriteRow, SnapshotRow> {
  readonly #table: IterableTable<Row>;
  readonly #toSnapshotRows: (row: Row) => readonly SnapshotRow[];
  #capture = 0;
  #isOpen = false;
  #copiedRows: (readonly SnapshotRow[])[] = [];

  /** `toSnapshotRows` converts a table row into its snapshot rows. */
  constructor(table: IterableTable<Row>, toSnapshotRows: (row: Row) => readonly SnapshotRow[]) {
    this.#table = table;
    this.#toSnapshotRows = toSnapshotRows;
  }

  /**
   * The serial number of the latest snapshot. Store it in the `capture` field of each new row, so that a
   * snapshot in progress does not include rows that were added after it began.
   */
  get capture(): number {
    return this.#capture;
  }

  beginSnapshot(): void {
    this.#capture += 1;
    this.#isOpen = true;
  }

  endSnapshot(): void {
    this.#isOpen = false;
    this.#copiedRows = [];
  }

  /**
   * Call this before changing or removing a row. It copies the row if a snapshot in progress has not read it
   * yet.
   */
  copyBeforeChange(row: Row): void {
    if (this.#isOpen && row.capture !== this.#capture) this.#copiedRows.push(this.#captureRow(row));
  }

  #captureRow(row: Row): readonly SnapshotRow[] {
    row.capture = this.#capture;
    return this.#toSnapshotRows(row);
  }

  /**
   * Yields the captured rows in pages, which may be empty. Call it once, between `beginSnapshot` and
   * `endSnapshot`.
   */
  *pages(maxCost: number): Generator<readonly SnapshotRow[]> {
    const page = new RowPage<SnapshotRow>(maxCost);
    // The table may change while this generator is paused. That is safe, because a Map iterator skips removed
    // rows and visits new rows last.
    for (const row of this.#table.values()) {
      if (row.capture === this.#capture) page.add(null);
      else for (const toSnapshotRows of this.#captureRow(row)) page.add(toSnapshotRows);
      if (page.isFull) yield page.take();
    }
    for (const rows of this.#copiedRows) {
      for (const toSnapshotRows of rows) page.add(toSnapshotRows);
      if (page.isFull) yield page.take();
    }
    yield page.take();
  }
}
