/**
 * Supplies the changes that watches report: each history event in order, with the record before and after it.
 *
 * An event stores only the record before its change. The record after the change is stored in the next event of the
 * same key, or is the current record. So `read` walks the events backwards and remembers each key's next event. A key
 * changes at most once per revision.
 *
 *   event   change         stores (the record before)   the record after is found in
 *   5       put a = 1      a is absent                  event 7
 *   6       put b = 8      b is absent                  the current record of b
 *   7       put a = 2      a = 1                        event 8
 *   8       put a = 3      a = 2                        the current record of a
 */
import type { EventNumber } from '../history/event-ring.ts';
import type { History } from '../history/history.ts';
import { textBytes } from '../tables/key-text.ts';
import type { KvRecord, Revision } from '../contract/operation.ts';
import type { RecordTable } from './record-table.ts';
import type { Unfinished } from '../entry/unfinished-entry.ts';

/** The position of a change in this node's history. Positions differ between nodes, so never send or replicate one. */
export type ChangePlace = EventNumber;

/**
 * One change of a key. `before` and `after` read the records lazily from history, so call them before `cleanUp` frees
 * the change.
 */
export interface Change {
  readonly place: ChangePlace;
  readonly revision: Revision;
  /** The key, as a string with one character per byte (key-text.ts). */
  readonly text: string;
  readonly isDeletion: boolean;
  /** Returns the record after the change; null if the change deleted the key. */
  after(): KvRecord | null;
  /** Returns the record before the change; null if the key did not exist. */
  before(): KvRecord | null;
}

export interface ChangesFound {
  /** The history positions of the changes whose keys passed the `isWanted` filter, in order. */
  readonly places: readonly ChangePlace[];
  /** The history position at which the next call of `find` should continue. */
  readonly next: ChangePlace;
  /** True if the search stopped in the middle of a revision. The rest of that revision's changes begin at `next`. */
  readonly isCut: boolean;
}

export class ChangeLog {
  readonly #records: RecordTable;
  readonly #history: History;
  readonly #unfinished: Unfinished;

  constructor(records: RecordTable, history: History, unfinished: Unfinished) {
    this.#records = records;
    this.#history = history;
    this.#unfinished = unfinished;
  }

  /** The position that the next change will get. */
  get end(): ChangePlace {
    this.#unfinished.finish();
    return this.#history.events.next;
  }

  /** The position of the oldest change that is still in memory. Earlier changes were compacted and freed. */
  get front(): ChangePlace {
    return this.#history.events.front;
  }

  /** The oldest revision whose changes can be read; 0 if nothing was compacted. */
  get floor(): Revision {
    return this.#history.floor;
  }

  /** Returns the position of the first change at or after `revision`. `revision` must not have been compacted. */
  placeOf(revision: Revision): ChangePlace {
    return this.#history.events.firstAfter(revision - 1);
  }

  /**
   * Finds the changes whose keys pass `isWanted`, starting at position `from`. Examines at most `looksMax` changes, at
   * about 0.05 µs each. The search normally stops between two revisions. It stops inside a revision only if that
   * revision alone has more than `looksMax` changes left.
   */
  find(from: ChangePlace, looksMax: number, isWanted: (text: string) => boolean): ChangesFound {
    this.#unfinished.finish();
    const { events } = this.#history;
    const most = from + looksMax;
    const isAll = most >= events.next;
    const begin = isAll ? events.next : events.firstAfter(events.revision(most) - 1);
    const isCut = !isAll && begin <= from;
    const next = isCut ? most : begin;
    const places: ChangePlace[] = [];
    for (let place = from; place < next; place += 1) if (isWanted(events.text(place))) places.push(place);
    return { places, next, isCut };
  }

  /**
   * Returns the changes at the history positions `places`, which must be ascending and below the position `boundary`.
   * If `places` contains a change of a key, it must also contain that key's later changes below `boundary`. This is
   * needed because a change stores only the old record; the new record is read from the key's next change.
   */
  read(places: readonly ChangePlace[], boundary: ChangePlace): Change[] {
    const laterOf = new Map<string, EventNumber>();
    const changes: Change[] = [];
    for (const event of places.toReversed()) {
      const text = this.#history.events.text(event);
      const firstLater = (): EventNumber | null => this.#firstFrom(boundary, text);
      const later = laterOf.get(text) ?? firstLater();
      changes.push(new KeyChange(this.#records, this.#history, event, later, firstLater));
      laterOf.set(text, event);
    }
    return changes.toReversed();
  }

  #firstFrom(boundary: EventNumber, text: string): EventNumber | null {
    const last = this.#records.lastEvent(text);
    return last < boundary ? null : this.#history.events.earliest(last, boundary);
  }
}

class KeyChange implements Change {
  readonly place: ChangePlace;
  readonly text: string;
  readonly revision: Revision;
  readonly isDeletion: boolean;
  readonly #records: RecordTable;
  readonly #history: History;
  /** The key's next event after this change; null if none existed when this object was created. */
  readonly #later: EventNumber | null;
  /** Looks up the key's next history event. Used if `#later` is null, because the key may have changed since. */
  readonly #firstLater: () => EventNumber | null;

  constructor(
    records: RecordTable,
    history: History,
    event: EventNumber,
    later: EventNumber | null,
    firstLater: () => EventNumber | null,
  ) {
    const { events } = history;
    this.place = event;
    this.text = events.text(event);
    this.revision = events.revision(event);
    this.isDeletion = later === null ? records.find(this.text) === undefined : events.isCreation(later);
    this.#records = records;
    this.#history = history;
    this.#later = later;
    this.#firstLater = firstLater;
  }

  after(): KvRecord | null {
    if (this.isDeletion) return null;
    const key = textBytes(this.text);
    const later = this.#later ?? this.#firstLater();
    if (later !== null) return this.#history.events.before(later, key);
    return this.#records.read(this.#records.rowOf(this.text), key);
  }

  before(): KvRecord | null {
    return this.#history.events.before(this.place, textBytes(this.text));
  }
}
