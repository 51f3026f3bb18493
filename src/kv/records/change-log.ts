/**
 * Supplies the changes that watches report: each history event in order, with the record before and after it.
 *
 * An event stores only the record before its change. The record after the change is stored in the next event
 * of the same key, or is the current record. So `read` walks the events backwards and remembers each key's
 * next event. A key changes at most once per revision.
 *
 *   event   change         stores (the record before)   the record after is found in
 *   5       put a = 1      a is absent                  event 7
 *   6       put b = 8      b is absent                  the current record of b
 *   7       put a = 2      a = 1                        event 8
 *   8       put a = 3      a = 2                        the current record of a
 */

import type { KvRecord, Revision } from '../contract/operation-and-query-types.ts';
import type { PartiallyAppliedEntry } from '../entry/partially-applied-entry.ts';
import type { EventNumber } from '../history/event-ring.ts';
import type { KeyHistory } from '../history/history.ts';
import { latin1ToBytes } from '../tables/key-text.ts';
import type { RecordTable } from './record-table.ts';

/**
 * The position of a change in this node's history. Positions differ between nodes, so never send or replicate
 * one.
 */
export type ChangePosition = EventNumber;

/**
 * One change of a key. `before` and `after` read the records lazily from history, so call them before
 * `cleanUp` frees the change.
 */
export interface KeyChange {
  readonly position: ChangePosition;
  readonly revision: Revision;
  /** The key, as a string with one character per byte (key-text.ts). */
  readonly text: string;
  readonly isDeletion: boolean;
  /** Returns the record after the change; null if the change deleted the key. */
  after(): KvRecord | null;
  /** Returns the record before the change; null if the key did not exist. */
  before(): KvRecord | null;
}

export interface ChangeSearchResult {
  /** The history positions of the changes whose keys passed the `isWanted` filter, in order. */
  readonly positions: readonly ChangePosition[];
  /** The history position at which the next call of `find` should continue. */
  readonly next: ChangePosition;
  /**
   * True if the search stopped in the middle of a revision. The rest of that revision's changes begin at
   * `next`.
   */
  readonly isMidRevision: boolean;
}

const ORDINARY_KEY_BYTES = 512;

export class ChangeLog {
  readonly #records: RecordTable;
  readonly #history: KeyHistory;
  readonly #unfinished: PartiallyAppliedEntry;

  constructor(records: RecordTable, history: KeyHistory, unfinished: PartiallyAppliedEntry) {
    this.#records = records;
    this.#history = history;
    this.#unfinished = unfinished;
  }

  /** The position that the next change will get. */
  get end(): ChangePosition {
    this.#unfinished.finish();
    return this.#history.events.next;
  }

  /** The position of the oldest change that is still in memory. Earlier changes were compacted and freed. */
  get front(): ChangePosition {
    return this.#history.events.front;
  }

  /** The oldest revision whose changes can be read; 0 if nothing was compacted. */
  get compactRevision(): Revision {
    return this.#history.compactRevision;
  }

  /**
   * Returns the position of the first change at or after `revision`. `revision` must not have been compacted.
   */
  positionOf(revision: Revision): ChangePosition {
    return this.#history.events.firstEventAfterRevision(revision - 1);
  }

  /**
   * Finds the changes whose keys pass `isWanted`, starting at position `from`. Examines at most `maxExamined`
   * changes, at about 0.05 µs each; a change of a long key counts as several.
   * The search normally stops between two revisions. It stops inside a revision only if that
   * revision alone has more than `maxExamined` changes left.
   */
  find(from: ChangePosition, maxExamined: number, isWanted: (text: string) => boolean): ChangeSearchResult {
    this.#unfinished.finish();
    const { events } = this.#history;
    let most = from;
    for (let examined = 0; examined < maxExamined && most < events.next; most += 1) {
      examined += this.weightOf(most);
    }
    const isAll = most >= events.next;
    const begin = isAll ? events.next : events.firstEventAfterRevision(events.revision(most) - 1);
    const isMidRevision = !isAll && begin <= from;
    const next = isMidRevision ? most : begin;
    const positions: ChangePosition[] = [];
    for (let position = from; position < next; position += 1) {
      if (isWanted(events.keyTextOf(position))) positions.push(position);
    }
    return { positions, next, isMidRevision };
  }

  /** Returns how many ordinary changes take as long to examine and read as the change at `position`. */
  weightOf(position: ChangePosition): number {
    return Math.ceil(this.#history.events.keyTextOf(position).length / ORDINARY_KEY_BYTES);
  }

  /**
   * Returns the changes at the history positions `positions`, which must be ascending and below the position
   * `boundary`. If `positions` contains a change of a key, it must also contain that key's later changes
   * below `boundary`. This is needed because a change stores only the old record; the new record is read from
   * the key's next change.
   */
  read(positions: readonly ChangePosition[], boundary: ChangePosition): KeyChange[] {
    const laterOf = new Map<string, EventNumber>();
    const changes: KeyChange[] = [];
    for (const event of positions.toReversed()) {
      const text = this.#history.events.keyTextOf(event);
      const firstLater = (): EventNumber | null => this.#firstEventFrom(boundary, text);
      const later = laterOf.get(text) ?? firstLater();
      changes.push(new LazyChange(this.#records, this.#history, event, later, firstLater));
      laterOf.set(text, event);
    }
    return changes.toReversed();
  }

  #firstEventFrom(boundary: EventNumber, text: string): EventNumber | null {
    const last = this.#records.lastEvent(text);
    return last < boundary ? null : this.#history.events.earliestKeyEventFrom(last, boundary);
  }
}

class LazyChange implements KeyChange {
  readonly position: ChangePosition;
  readonly text: string;
  readonly revision: Revision;
  readonly isDeletion: boolean;
  readonly #records: RecordTable;
  readonly #history: KeyHistory;
  /** The key's next event after this change; null if none existed when this object was created. */
  readonly #later: EventNumber | null;
  /**
   * Looks up the key's next history event. Used if `#later` is null, because the key may have changed since.
   */
  readonly #firstLater: () => EventNumber | null;

  constructor(
    records: RecordTable,
    history: KeyHistory,
    event: EventNumber,
    later: EventNumber | null,
    firstLater: () => EventNumber | null,
  ) {
    const { events } = history;
    this.position = event;
    this.text = events.keyTextOf(event);
    this.revision = events.revision(event);
    this.isDeletion = later === null ? records.find(this.text) === undefined : events.isCreation(later);
    this.#records = records;
    this.#history = history;
    this.#later = later;
    this.#firstLater = firstLater;
  }

  after(): KvRecord | null {
    if (this.isDeletion) return null;
    const key = latin1ToBytes(this.text);
    const later = this.#later ?? this.#firstLater();
    if (later !== null) return this.#history.events.recordBefore(later, key);
    return this.#records.read(this.#records.rowOf(this.text), key);
  }

  before(): KvRecord | null {
    return this.#history.events.recordBefore(this.position, latin1ToBytes(this.text));
  }
}
