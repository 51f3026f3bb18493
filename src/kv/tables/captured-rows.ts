/**
 * Returns the rows of a table as they were when a snapshot began, while the table changes. Code that is about to change
 * or remove a row has to call `changes` first:
 *
 *   a row that                                 is returned
 *   has not changed                            when its turn comes
 *   is changed or removed before that          as it was: it is copied first, and returned after the others
 *   was added since                            never
 *
 * So the beginning of a snapshot takes no time. Copying 100,000 leases would block the node for 20 ms, and the replies
 * of 10,000 sessions, 200 each, for 45 ms.
 */
import { RowPage } from './row-page.ts';

export interface Capturable {
  /** The number of the last capture that has taken this row, or that began before the row was added. */
  capture: number;
}

export class CapturedRows<Row extends Capturable, Told> {
  readonly #table: ReadonlyMap<bigint, Row>;
  readonly #told: (row: Row) => readonly Told[];
  #capture = 0;
  #isOpen = false;
  #aside: (readonly Told[])[] = [];

  /** `told` converts a table row into its snapshot rows. */
  constructor(table: ReadonlyMap<bigint, Row>, told: (row: Row) => readonly Told[]) {
    this.#table = table;
    this.#told = told;
  }

  /** The number of the latest capture. A new row must store it, so that a capture in progress skips that row. */
  get capture(): number {
    return this.#capture;
  }

  begin(): void {
    this.#capture += 1;
    this.#isOpen = true;
  }

  end(): void {
    this.#isOpen = false;
    this.#aside = [];
  }

  /** Call this before changing or removing a row. */
  changes(row: Row): void {
    if (this.#isOpen && row.capture !== this.#capture) this.#aside.push(this.#take(row));
  }

  #take(row: Row): readonly Told[] {
    row.capture = this.#capture;
    return this.#told(row);
  }

  /** Yields the captured rows in pages, which may be empty. Call it once, between `begin` and `end`. */
  *pages(costMax: number): Generator<readonly Told[]> {
    const page = new RowPage<Told>(costMax);
    // The table may change while this generator is paused. A Map iterator skips removed rows and visits new rows last.
    for (const row of this.#table.values()) {
      if (row.capture === this.#capture) page.add(null);
      else for (const told of this.#take(row)) page.add(told);
      if (page.isFull) yield page.take();
    }
    for (const rows of this.#aside) {
      for (const told of rows) page.add(told);
      if (page.isFull) yield page.take();
    }
    yield page.take();
  }
}
