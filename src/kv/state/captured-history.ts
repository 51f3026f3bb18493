/**
 * Reads records and history as they were when a snapshot began, although both keep changing. It first yields
 * the records as they were just before the oldest readable revision, and then all history events from that
 * revision on.
 *
 * History keeps each event until it has been yielded, because the snapshot may need the old record that the
 * event stores. After that the event may be freed: the remaining rows are built only from later events and
 * current records.
 *
 *   ── yielded ── │ ── not yet yielded ── │ ── appended after the snapshot began ──
 *   #start                                #boundary
 */
import { invariant } from '../../base/assert.ts';
import type { KvRecord } from '../contract/operation-and-query-types.ts';
import type { TableRows } from '../contract/state-row.ts';
import type { WorkMeter } from '../cost/meter.ts';
import type { EventNumber } from '../history/event-ring.ts';
import { type KeyHistory, NO_COMPACT_REVISION } from '../history/history.ts';
import { KeyEventIndex } from '../history/key-event-index.ts';
import type { RecordTable } from '../records/record-table.ts';
import { ALL_KEYS, keyAfter, latin1ToBytes } from '../tables/key-text.ts';
import { RowPage } from '../tables/row-page.ts';

/** Number of keys that are fetched at a time from the sorted lists of current and of deleted keys. */
const PAGE_KEYS = 256;

/**
 * The order of the records in a snapshot. `as stored` needs no sorted keys, and reads values on disk mostly
 * in sequence, but no entry may be applied until the snapshot is complete.
 */
export type RecordOrder = 'by key' | 'as stored';

export class CapturedHistory {
  readonly #meter: WorkMeter;
  readonly #records: RecordTable;
  readonly #history: KeyHistory;
  readonly #start: EventNumber;
  readonly #boundary: EventNumber;
  readonly #chains: KeyEventIndex;
  readonly #isWholeHistory: boolean;
  readonly #order: RecordOrder;

  constructor(meter: WorkMeter, records: RecordTable, history: KeyHistory, order: RecordOrder) {
    const { events, compactRevision } = history;
    this.#meter = meter;
    this.#order = order;
    this.#records = records;
    this.#history = history;
    this.#isWholeHistory = compactRevision === NO_COMPACT_REVISION;
    this.#start = events.firstEventAfterRevision(compactRevision - 1);
    this.#boundary = events.next;
    this.#chains = new KeyEventIndex(events, this.#start, this.#boundary);
    history.pinEventsFrom(this.#start, this.#chains);
  }

  /**
   * The work that counts toward a page. A snapshot gets one page per event-loop turn, so counting waits for
   * the disk would reduce it to one row per turn, and the log could outgrow it.
   */
  get #cpuUs(): number {
    return this.#meter.workUs - this.#meter.diskWaitUs;
  }

  /** Yields the records as they were just before the oldest readable revision, in pages. */
  *records(maxCost: number): Generator<readonly TableRows['records'][]> {
    yield* this.#chains.buildInSteps();
    // If history was never compacted, no records are needed: replaying its events rebuilds them all.
    if (this.#isWholeHistory) return;
    const page = new RowPage<TableRows['records']>(maxCost);
    for (const texts of this.#order === 'by key' ? this.#sortedKeys() : this.#storedKeys()) {
      for (const text of texts) {
        const beforeUs = this.#cpuUs;
        const record = this.#recordBeforeOldestEvent(text);
        page.add(record === null ? null : { type: 'record', record }, this.#cpuUs - beforeUs);
        if (page.isFull) yield page.take();
      }
    }
    yield page.take();
  }

  *#sortedKeys(): Generator<readonly string[]> {
    for (let from = ''; ;) {
      const texts = this.#nextKeyBatch(from);
      const last = texts.at(-1);
      if (last === undefined) return;
      yield texts;
      from = keyAfter(last);
    }
  }

  *#storedKeys(): Generator<readonly string[]> {
    yield* this.#records.keyPages();
    yield this.#history.deletedKeysInMemory(ALL_KEYS, Number.POSITIVE_INFINITY);
    invariant(this.#history.events.next === this.#boundary, 'records were modified during iteration');
  }

  /**
   * Returns the next batch of keys from `start` on. Deleted keys are included, because they may have existed
   * at the revision that the snapshot reads.
   */
  #nextKeyBatch(start: string): string[] {
    const range = { start, end: null };
    const present = this.#records.keys(range, false, PAGE_KEYS);
    const deleted = this.#history.deletedKeysInMemory(range, PAGE_KEYS);
    return deleted.length === 0 ? present : [...present, ...deleted].toSorted().slice(0, PAGE_KEYS);
  }

  /**
   * Returns the key's record as it was just before the snapshot's oldest history event; null if it did not
   * exist then.
   */
  #recordBeforeOldestEvent(text: string): KvRecord | null {
    const key = latin1ToBytes(text);
    const last = this.#records.lastEventBefore(this.#boundary, text);
    if (last < this.#start) return this.#records.readBeforeEvent(this.#boundary, text, key);
    return this.#history.events.recordBefore(this.#chains.first(last), key);
  }

  /** Yields the captured history events in order, in pages. Call it after `records` has finished. */
  *events(maxCost: number): Generator<readonly TableRows['history'][]> {
    const page = new RowPage<TableRows['history']>(maxCost);
    for (let event = this.#start; event < this.#boundary; event++) {
      const beforeUs = this.#cpuUs;
      const row = this.#eventRow(event);
      page.add(row, this.#cpuUs - beforeUs);
      this.#history.unpinBefore(event + 1);
      if (page.isFull) yield page.take();
    }
    yield page.take();
  }

  /**
   * Returns the snapshot row for an event. An event stores only the old record, so the new record is taken
   * from the key's next event, or from the current state.
   */
  #eventRow(event: EventNumber): TableRows['history'] {
    const { events } = this.#history;
    const revision = events.revision(event);
    const text = events.keyTextOf(event);
    const key = latin1ToBytes(text);
    const next = this.#chains.next(event);
    const wanted = events.keepsValue(event) ? 'nothing' : 'value';
    const record =
      next === null
        ? this.#records.readBeforeEvent(this.#boundary, text, key, wanted)
        : events.recordBefore(next, key, wanted);
    if (record === null) return { type: 'delete', revision, key };
    const { lease, deadlineMs } = record;
    const value = wanted === 'value' ? record.value : 'keep';
    return deadlineMs === undefined
      ? { type: 'put', revision, key, value, lease }
      : { type: 'put', revision, key, value, lease, deadlineMs };
  }
}
