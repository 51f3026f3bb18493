/**
 * Provides a point-in-time view of the state for writing a snapshot. Creating the view is almost free. Its rows are
 * then read in small steps, while new log entries are applied. If an entry changes data that was not read yet, the old
 * version is kept for the view.
 */
import { invariant } from '../contract/assert.ts';
import { CapturedPast } from './captured-past.ts';
import type { Revision } from '../contract/operation.ts';
import { STEP_COST } from '../tables/row-page.ts';
import type { Origin, ScalarsRow, StateRow, TableRows } from '../contract/state-row.ts';
import type { State, Tables } from './state.ts';
import type { Unfinished } from '../entry/unfinished-entry.ts';

export interface StateCapture {
  readonly appliedIndex: number;
  readonly clusterTimeMs: number;
  readonly revision: Revision;
  readonly floor: Revision;
  /** The hash of the captured state. A state that is restored from the snapshot's rows has the same hash. */
  readonly digest: string;
  /**
   * Yields all rows of the snapshot in pages; a page may be empty. Log entries may be applied between two pages.
   * `costMax` limits the work per page (see `RowPage`). With the default, a page takes less than half a millisecond.
   */
  pages(costMax?: number): IterableIterator<readonly StateRow[]>;
  /** Closes this view. Always call it: until then, history events that `pages` has not reached cannot be freed. */
  release(): void;
}

/**
 * A snapshot must read its rows between log entries, so `pages` first finishes any partly applied entry. It yields
 * after this many steps of that entry, which take about as long as producing one page of rows.
 */
const STEPS_PER_PAGE = 256;

/** The snapshot rows of each table, in pages. The tables are read in the order in which they must be restored. */
type CapturedTables = { readonly [K in keyof Tables]: Iterable<readonly TableRows[K][]> };

export class Capture implements StateCapture {
  readonly appliedIndex: number;
  readonly clusterTimeMs: number;
  readonly revision: Revision;
  readonly floor: Revision;
  readonly digest: string;
  readonly #origin: Origin;
  readonly #tables: Tables;
  readonly #unfinished: Unfinished;
  readonly #past: CapturedPast;
  /** A copy of all fenced prefixes, made when the snapshot begins. The table is small, so it needs no copy-on-write. */
  readonly #fences: readonly TableRows['fences'][];
  #isGiven = false;
  #isReleased = false;

  constructor(state: State) {
    const { leases, sessions, fences, records, history } = state.tables;
    this.#past = new CapturedPast(records, history);
    leases.captured.begin();
    sessions.captured.begin();
    this.#fences = fences.rows();
    this.appliedIndex = state.appliedIndex;
    this.clusterTimeMs = state.clusterTimeMs;
    this.revision = state.revision;
    this.floor = history.floor;
    this.digest = state.digest();
    this.#origin = state.origin;
    this.#tables = state.tables;
    this.#unfinished = state.unfinished;
  }

  *pages(costMax: number = STEP_COST): Generator<readonly StateRow[]> {
    invariant(!this.#isGiven, 'the rows of a capture are given once');
    this.#isGiven = true;
    const { appliedIndex, clusterTimeMs, revision, floor } = this;
    const origin = this.#origin;
    const scalars: ScalarsRow = { type: 'scalars', appliedIndex, clusterTimeMs, revision, floor, origin };
    const captured: CapturedTables = {
      leases: this.#tables.leases.captured.pages(costMax),
      sessions: this.#tables.sessions.captured.pages(costMax),
      fences: [this.#fences],
      records: this.#past.records(costMax),
      history: this.#past.events(costMax),
    };
    for (const pages of [[[scalars]], ...Object.values(captured)]) {
      for (const page of pages) {
        yield page;
        while (this.#unfinished.isThere) {
          this.#unfinished.advance(STEPS_PER_PAGE);
          yield [];
        }
        invariant(!this.#isReleased, 'the rows of a capture are given before it is released');
      }
    }
  }

  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    const { leases, sessions, history } = this.#tables;
    leases.captured.end();
    sessions.captured.end();
    history.release();
  }
}
