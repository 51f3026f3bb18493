/**
 * The store's history: the events (key changes) that can still be read, and an index of deleted keys. The
 * oldest readable revision is called the compact revision.
 *
 * Compaction has two parts. `compact` raises the compact revision. It is an operation in the log, so every
 * node applies it at the same index. `freeCompactedEvents` frees the events below the compact revision. Each
 * node does that in small steps when it has time, and no response or digest depends on it.
 *
 *   request, compacted to F result                                       what must be kept for it
 *   read below F            COMPACTED                                    nothing
 *   read at F               the state right after revision F             the record of each key at F
 *   watch from F            all changes from F on, including deletions   all events of F and above
 *
 * The compact revision may be the current revision plus one. Then only the current state can be read.
 */
import { invariant } from '../../base/assert.ts';
import type { Revision } from '../contract/operation-and-query-types.ts';
import type { WorkMeter } from '../cost/meter.ts';
import type { Hash128 } from '../digest/murmur128.ts';
import { SetDigest } from '../digest/set-digest.ts';
import type { ValueBlocks } from '../rows/value-blocks.ts';
import { KeyHashTable } from '../tables/key-hash-table.ts';
import { inRange, keyAfter, type TextRange } from '../tables/key-text.ts';
import { OrderedKeys } from '../tables/ordered-keys.ts';
import { type EventNumber, EventRing, type HistoryEventListener } from './event-ring.ts';

/** A point in history to which a failed transaction can be rolled back. */
export interface Savepoint {
  readonly next: EventNumber;
  readonly total: Hash128;
}

/**
 * The index of deleted keys stores event numbers modulo this value, so that they fit in 32 bits. The full
 * number can be recovered, because history never holds this many events at once.
 */
const EVENT_NUMBER_MODULUS = 2 ** 31;

/**
 * Recovers a full event number from `end`, its remainder modulo `EVENT_NUMBER_MODULUS`. Returns the smallest
 * number that has this remainder and is at least `front`.
 */
export function unwrapEventNumber(end: number, front: EventNumber): EventNumber {
  const behind = (end - (front % EVENT_NUMBER_MODULUS) + EVENT_NUMBER_MODULUS) % EVENT_NUMBER_MODULUS;
  return front + behind;
}

/** The value of `compactRevision` (the oldest readable revision) while history has never been compacted. */
export const NO_COMPACT_REVISION: Revision = 0;

/** The work that `freeCompactedEvents` allows for each event. A key of 600 bytes needs that much. */
const MAX_FREE_US = 8;

/**
 * The most events that `recentlyDeletedKeys` examines, and the largest share of the history that they may be.
 */
const MAX_RECENT_EVENTS = 256;
const MAX_RECENT_SHARE = 1 / 16;

export class KeyHistory {
  readonly events: EventRing;
  /** Maps each deleted key to the number of the event that deleted it, modulo `EVENT_NUMBER_MODULUS`. */
  readonly #tombstones: KeyHashTable;
  readonly #orderedTombstones: OrderedKeys;
  /**
   * The deleted keys that a scan has found compacted, and has taken out of `#orderedTombstones`. So each is
   * skipped only once, however many scans follow before it is freed. A snapshot may still need them.
   */
  readonly #skippedTombstones: OrderedKeys;
  readonly #meter: WorkMeter;
  readonly #totalAtCompactRevision = new SetDigest();
  #compactRevision: Revision = NO_COMPACT_REVISION;
  /**
   * The oldest event that the snapshot in progress needs, which `freeCompactedEvents` must keep; null if
   * there is no snapshot.
   */
  #pinnedFrom: EventNumber | null = null;

  /** `keySeed` seeds the hash table of deleted keys (see `MemoryOptions`). */
  constructor(meter: WorkMeter, values: ValueBlocks, keySeed: number) {
    const events = new EventRing(meter, values);
    this.#meter = meter;
    this.#orderedTombstones = new OrderedKeys(meter);
    this.#skippedTombstones = new OrderedKeys(meter);
    this.events = events;
    this.#tombstones = new KeyHashTable(meter, keySeed, (end) =>
      events.keyTextOf(unwrapEventNumber(end, events.front)),
    );
  }

  /** The oldest revision that can be read. */
  get compactRevision(): Revision {
    return this.#compactRevision;
  }

  /** An order-sensitive hash of all history events after the oldest readable revision. */
  get digest(): SetDigest {
    const digest = new SetDigest();
    digest.add(this.events.total);
    digest.subtract(this.#hashAtCompactRevision());
    return digest;
  }

  /**
   * Returns the running hash of all events up to and including the compact revision. The hash is
   * read from the last such event. The copy that `compact` saved in `#totalAtCompactRevision` is used only if
   * that event was freed. The copy can be stale: if the compact revision was set to the current revision plus
   * one, that revision's events came later.
   */
  #hashAtCompactRevision(): Hash128 {
    const last = this.events.firstEventAfterRevision(this.#compactRevision) - 1;
    return last < this.events.front ? this.#totalAtCompactRevision : this.events.digest(last);
  }

  /**
   * Returns the number of the event that deleted the key; 0 if history has no record of the key as deleted.
   */
  deletionEventOf(text: string): EventNumber {
    if (this.#orderedTombstones.size + this.#skippedTombstones.size === 0) return 0;
    const end = this.#tombstones.find(text);
    return end === undefined ? 0 : unwrapEventNumber(end, this.events.front);
  }

  /**
   * Lists the deleted keys in the range that a read of a past revision could still see. Returns at most `max`
   * keys, in ascending order or, with `reverse`, in descending order. Skips keys that were deleted at or
   * before the oldest readable revision. There may be a million such keys, so the generator yields after each
   * key.
   */
  *deletedKeys(range: TextRange, reverse: boolean, max: number): Generator<unknown, string[]> {
    const found: string[] = [];
    let rest = range;
    while (found.length < max) {
      const some = reverse
        ? this.#orderedTombstones.keysReversed(rest, max)
        : this.#orderedTombstones.keys(rest, max);
      for (const text of some) {
        // Look the key up again: `freeCompactedEvents` may have removed it while this generator was paused.
        const event = this.deletionEventOf(text);
        if (event !== 0 && this.events.revision(event) > this.#compactRevision) {
          found.push(text);
        } else if (this.#orderedTombstones.has(text)) {
          this.#orderedTombstones.remove(text);
          this.#skippedTombstones.insert(text);
        }
        yield;
      }
      const last = some.at(-1);
      if (last === undefined || some.length < max) break;
      rest = reverse ? { start: rest.start, end: last } : { start: keyAfter(last), end: rest.end };
    }
    return found.slice(0, max);
  }

  /**
   * Lists the absent keys of the range that the event `from` or a later one has deleted; null if there are
   * too many such events. A scan of a recent revision needs only these, whereas `deletedKeys` has every past
   * holder of a lock.
   */
  *recentlyDeletedKeys(range: TextRange, from: EventNumber): Generator<unknown, string[] | null> {
    const { events } = this;
    const readable = events.next - events.firstEventAfterRevision(this.#compactRevision);
    if (events.next - from > Math.min(MAX_RECENT_EVENTS, MAX_RECENT_SHARE * readable)) return null;
    const found: string[] = [];
    for (let event = from; event < events.next; event += 1) {
      const text = events.keyTextOf(event);
      if (inRange(text, range) && this.deletionEventOf(text) === event) found.push(text);
      yield;
    }
    return found;
  }

  /**
   * Returns at most `max` deleted keys of the range in order, including compacted keys that are not freed
   * yet.
   */
  deletedKeysInMemory(range: TextRange, max: number): string[] {
    const sets = [this.#orderedTombstones, this.#skippedTombstones];
    return sets
      .flatMap((set) => set.keys(range, max))
      .toSorted()
      .slice(0, max);
  }

  /**
   * Indexes the key that `event` has deleted. It shares the event's string, so that a deletion needs no
   * second copy.
   */
  addTombstone(event: EventNumber): void {
    const text = this.events.keyTextOf(event);
    this.#tombstones.add(text, event % EVENT_NUMBER_MODULUS);
    this.#orderedTombstones.insert(text);
  }

  /**
   * Removes a key from the index of deleted keys; call it when the key is created again. Returns the number
   * of the event that had deleted the key, or 0 if the key was not in the index.
   */
  takeTombstone(text: string): EventNumber {
    const event = this.deletionEventOf(text);
    if (event !== 0) this.#removeTombstone(text);
    return event;
  }

  #removeTombstone(text: string): void {
    this.#tombstones.delete(text);
    const isSkipped = this.#skippedTombstones.size > 0 && this.#skippedTombstones.has(text);
    (isSkipped ? this.#skippedTombstones : this.#orderedTombstones).remove(text);
  }

  /**
   * Makes `compactRevision` the oldest readable revision; it may be at most the current revision plus one.
   * This takes only a binary search, because `freeCompactedEvents` frees the events later.
   */
  compact(compactRevision: Revision): void {
    this.#compactRevision = compactRevision;
    this.#totalAtCompactRevision.set(this.#hashAtCompactRevision());
  }

  /**
   * Keeps `freeCompactedEvents` from freeing the events numbered `from` and above, because a snapshot needs
   * them. Call `unpinBefore` as the snapshot progresses, and `unpin` when it ends.
   */
  pinEventsFrom(from: EventNumber, listener: HistoryEventListener): void {
    invariant(this.#pinnedFrom === null, 'only one snapshot may pin the history at a time');
    this.#pinnedFrom = from;
    this.events.listener = listener;
  }

  /**
   * Allows `freeCompactedEvents` to free the events below `before`, which the snapshot in progress no longer
   * needs.
   */
  unpinBefore(before: EventNumber): void {
    invariant(
      this.#pinnedFrom !== null && before >= this.#pinnedFrom,
      'the pinned history position must not decrease',
    );
    this.#pinnedFrom = before;
  }

  unpin(): void {
    this.#pinnedFrom = null;
    this.events.listener = null;
  }

  /** Whether the oldest event is below the compact revision. */
  get hasCompactedEvents(): boolean {
    const { events } = this;
    const { front } = events;
    return front < events.next && events.revision(front) < this.#compactRevision;
  }

  /**
   * Frees at most `maxEvents` compacted events, and fewer if their keys are long. Keeps those that a snapshot
   * needs. Returns how many were freed.
   */
  freeCompactedEvents(maxEvents: number): number {
    const untilUs = this.#meter.workUs + maxEvents * MAX_FREE_US;
    const { events } = this;
    const end = Math.min(events.next, this.#pinnedFrom ?? Infinity, events.front + maxEvents);
    let freed = 0;
    while (events.front < end && this.hasCompactedEvents && this.#meter.workUs < untilUs) {
      const text = events.keyTextOf(events.front);
      if (this.deletionEventOf(text) === events.front) this.#removeTombstone(text);
      events.dropFront();
      freed += 1;
    }
    return freed;
  }

  /**
   * Returns the revision to compact to, so that history holds `retainedBytes`; 0 if it holds less. The
   * revision that crosses the limit and the state before it stay readable. Otherwise a large deletion would
   * be compacted before its watches have got it.
   */
  revisionKeeping(retainedBytes: number): Revision {
    const count = this.eventsBeyond(retainedBytes);
    return count === 0 ? 0 : this.events.revision(this.events.front + count - 1) - 1;
  }

  eventsBeyond(retainedBytes: number): number {
    const { events } = this;
    return events.firstEventWhere((event) => events.bytesFrom(event) <= retainedBytes) - events.front;
  }

  savepoint(): Savepoint {
    const { a, b, c, d } = this.events.total;
    return { next: this.events.next, total: { a, b, c, d } };
  }
}
