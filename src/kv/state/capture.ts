/**
 * Provides a point-in-time view of the state for writing a snapshot. Creating the view is almost free. Its
 * rows are then read in small steps, while new log entries are applied. If an entry changes data that was not
 * read yet, the old version is kept for the view.
 */
import { invariant } from '../../base/assert.ts';
import type { Revision } from '../contract/operation-and-query-types.ts';
import type { ClusterOrigin, ScalarsRow, StateRow, TableRows } from '../contract/state-row.ts';
import type { PartiallyAppliedEntry } from '../entry/partially-applied-entry.ts';
import { DEFAULT_PAGE_COST } from '../tables/row-page.ts';
import { CapturedHistory, type RecordOrder } from './captured-history.ts';
import type { KvState, KvTables } from './state.ts';

/**
 * A snapshot must read its rows between log entries, so `pages` first finishes any partly applied entry. It
 * yields after this much work of that entry, which takes about as long as producing one page of rows.
 */
const PAGE_US = 512;

/**
 * The snapshot rows of each table, in pages. The tables are read in the order in which they must be restored.
 */
type CapturedTables = { readonly [K in keyof KvTables]: Iterable<readonly TableRows[K][]> };

export class StateCapture {
  readonly appliedIndex: number;
  readonly clusterTimeMs: number;
  readonly revision: Revision;
  readonly compactRevision: Revision;
  /** The hash of the captured state. A state that is restored from the snapshot's rows has the same hash. */
  readonly digest: string;
  readonly #origin: ClusterOrigin;
  readonly #tables: KvTables;
  readonly #unfinished: PartiallyAppliedEntry;
  readonly #history: CapturedHistory;
  readonly #leaseLimit: readonly TableRows['leaseLimit'][];
  readonly #clocks: readonly TableRows['clocks'][];
  readonly #imports: readonly TableRows['imports'][];
  /**
   * A copy of all fenced prefixes, made when the snapshot begins. The table is small, so it needs no
   * copy-on-write.
   */
  readonly #fences: readonly TableRows['fences'][];
  readonly #access: Iterable<readonly TableRows['access'][]>;
  readonly #logins: readonly TableRows['logins'][];
  readonly #eventLog: readonly TableRows['eventLog'][];
  #hasStarted = false;
  #isReleased = false;

  constructor(state: KvState, order: RecordOrder) {
    const { leases, sessions, fences, access, eventLog, records, history } = state.tables;
    this.#history = new CapturedHistory(state.meter, records, history, order);
    this.#imports = state.tables.imports.rows();
    this.#leaseLimit = state.tables.leaseLimit.rows();
    this.#clocks = state.tables.clocks.rows();
    leases.captured.beginSnapshot();
    sessions.captured.beginSnapshot();
    this.#fences = fences.rows();
    this.#access = access.pages();
    this.#logins = state.tables.logins.rows();
    this.#eventLog = eventLog.rows();
    this.appliedIndex = state.appliedIndex;
    this.clusterTimeMs = state.clusterTimeMs;
    this.revision = state.revision;
    this.compactRevision = history.compactRevision;
    this.digest = state.digest();
    this.#origin = state.origin;
    this.#tables = state.tables;
    this.#unfinished = state.unfinished;
  }

  /**
   * Yields all rows of the snapshot in pages; a page may be empty. Log entries may be applied between two
   * pages. `maxCost` limits the work per page (see `RowPage`). With the default, a page takes less than half
   * a millisecond.
   */
  *pages(maxCost: number = DEFAULT_PAGE_COST): Generator<readonly StateRow[]> {
    invariant(!this.#hasStarted, 'state snapshot can be read only once');
    this.#hasStarted = true;
    const { appliedIndex, clusterTimeMs, revision, compactRevision } = this;
    const origin = this.#origin;
    const scalars: ScalarsRow = {
      type: 'scalars',
      appliedIndex,
      clusterTimeMs,
      revision,
      compactRevision,
      origin,
    };
    const captured: CapturedTables = {
      leases: this.#tables.leases.captured.pages(maxCost),
      leaseLimit: this.#leaseLimit.map((row) => [row]),
      clocks: this.#clocks.map((row) => [row]),
      sessions: this.#tables.sessions.captured.pages(maxCost),
      fences: [this.#fences],
      access: this.#access,
      logins: pagesOf(this.#logins, maxCost),
      eventLog: [this.#eventLog],
      imports: this.#imports.map((row) => [row]),
      records: this.#history.records(maxCost),
      history: this.#history.events(maxCost),
    };
    for (const pages of [[[scalars]], ...Object.values(captured)]) {
      for (const page of pages) {
        yield page;
        while (this.#unfinished.hasWork) {
          this.#unfinished.advance(PAGE_US);
          yield [];
        }
        invariant(!this.#isReleased, 'state snapshot was read after its release');
      }
    }
  }

  /**
   * Closes this view. Always call it: until then, history events that `pages` has not reached cannot be
   * freed.
   */
  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    const { leases, sessions, history } = this.#tables;
    leases.captured.endSnapshot();
    sessions.captured.endSnapshot();
    history.unpin();
  }
}

function* pagesOf<Row>(rows: readonly Row[], maxRows: number): Generator<readonly Row[]> {
  for (let start = 0; start < rows.length; start += maxRows) yield rows.slice(start, start + maxRows);
}
