/**
 * Captures the state of one moment for a snapshot. The capture itself takes next to no time. The rows are then read in
 * small steps while entries are applied; until then, old versions of what changes are kept.
 */
import { invariant } from '../contract/assert.ts';
import { CapturedPast } from './captured-past.ts';
import type { Revision } from '../contract/operation.ts';
import { STEP_COST } from '../tables/row-page.ts';
import type { ScalarsRow, StateRow, TableRows } from '../contract/state-row.ts';
import type { State, Tables } from './state.ts';
import type { Unfinished } from '../entry/unfinished-entry.ts';

export interface StateCapture {
  readonly appliedIndex: number;
  readonly clusterTimeMs: number;
  readonly revision: Revision;
  readonly floor: Revision;
  /** The digest of the captured state, and of the state that is built from its rows. */
  readonly digest: string;
  /**
   * Yields every row once, in pages that may be empty. Entries may be applied between two pages. `costMax` limits the
   * work per page, as `RowPage` counts it; with the default a page takes less than half a millisecond.
   */
  pages(costMax?: number): IterableIterator<readonly StateRow[]>;
  /** Ends the capture and must always be called. Until then, history that the capture has not read cannot be freed. */
  release(): void;
}

/** Number of steps of a partly executed entry that take about as long as producing one page of rows. */
const STEPS_PER_PAGE = 256;

/** The pages of rows of each table. Tables are captured in the order in which they must be restored. */
type CapturedTables = { readonly [K in keyof Tables]: Iterable<readonly TableRows[K][]> };

export class Capture implements StateCapture {
  readonly appliedIndex: number;
  readonly clusterTimeMs: number;
  readonly revision: Revision;
  readonly floor: Revision;
  readonly digest: string;
  readonly #tables: Tables;
  readonly #unfinished: Unfinished;
  readonly #past: CapturedPast;
  /** A copy of all fences, made when the capture begins. There are too few fences to need copy-on-write. */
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
    this.#tables = state.tables;
    this.#unfinished = state.unfinished;
  }

  *pages(costMax: number = STEP_COST): Generator<readonly StateRow[]> {
    invariant(!this.#isGiven, 'the rows of a capture are given once');
    this.#isGiven = true;
    const { appliedIndex, clusterTimeMs, revision, floor } = this;
    const scalars: ScalarsRow = { type: 'scalars', appliedIndex, clusterTimeMs, revision, floor };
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
