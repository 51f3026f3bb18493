/**
 * The store's history: the events (key changes) that can still be read, and an index of deleted keys. The oldest
 * readable revision is called the floor.
 *
 * Compaction has two parts. `compact` raises the floor. It is an operation in the log, so every node applies it at the
 * same index. `cleanUp` frees the events below the floor. Each node does that in small steps when it has time, and no
 * reply or digest depends on it.
 *
 *   request, with floor F   result                                       what must be kept for it
 *   read below F            COMPACTED                                    nothing
 *   read at F               the state right after revision F             the record of each key at F
 *   watch from F            all changes from F on, including deletions   all events of F and above
 *
 * The floor may be the current revision plus one. Then only the current state can be read.
 */
import { invariant } from '../contract/assert.ts';
import { type EventListener, type EventNumber, EventRing } from './event-ring.ts';
import { KeyDirectory } from '../tables/key-directory.ts';
import { after, type TextRange } from '../tables/key-text.ts';
import type { Lanes } from '../digest/murmur128.ts';
import type { Revision } from '../contract/operation.ts';
import { OrderedKeys } from '../tables/ordered-keys.ts';
import { SetDigest } from '../digest/set-digest.ts';
import type { ValueBlocks } from '../rows/value-blocks.ts';

/** A point in history to which a failed transaction can be rolled back. */
export interface Savepoint {
  readonly next: EventNumber;
  readonly total: Lanes;
}

/**
 * The index of deleted keys stores event numbers modulo this value, so that they fit in 32 bits. The full number can be
 * recovered, because history never holds this many events at once.
 */
const NUMBER_ENDS = 2 ** 31;

/**
 * Recovers a full event number from `end`, its remainder modulo `NUMBER_ENDS`. Returns the smallest number that has
 * this remainder and is at least `front`.
 */
export function withEnd(end: number, front: EventNumber): EventNumber {
  const behind = (end - (front % NUMBER_ENDS) + NUMBER_ENDS) % NUMBER_ENDS;
  return front + behind;
}

/** The value of `floor` (the oldest readable revision) while history has never been compacted. */
export const NO_FLOOR: Revision = 0;

export class History {
  readonly events: EventRing;
  /** Maps each deleted key to the number of the event that deleted it, modulo `NUMBER_ENDS`. */
  readonly #gone: KeyDirectory;
  readonly #goneOrder = new OrderedKeys();
  readonly #totalAtFloor = new SetDigest();
  #floor: Revision = NO_FLOOR;
  /** The oldest event that the snapshot in progress needs, which `cleanUp` must keep; null if there is no snapshot. */
  #heldFrom: EventNumber | null = null;

  /** `keySeed` seeds the hash table of deleted keys (see `StateMemory`). */
  constructor(values: ValueBlocks, keySeed: number) {
    const events = new EventRing(values);
    this.events = events;
    this.#gone = new KeyDirectory(keySeed, (end) => events.text(withEnd(end, events.front)));
  }

  /** The oldest revision that can be read. */
  get floor(): Revision {
    return this.#floor;
  }

  /** An order-sensitive hash of all history events after the oldest readable revision. */
  get digest(): SetDigest {
    const digest = new SetDigest();
    digest.add(this.events.total);
    digest.subtract(this.#throughFloor());
    return digest;
  }

  /**
   * Returns the running hash of all events up to and including the floor (the oldest readable revision). The hash is
   * read from the last such event. The copy that `compact` saved in `#totalAtFloor` is used only if that event was
   * freed. The copy can be stale: if the floor was set to the current revision plus one, that revision's events came
   * later.
   */
  #throughFloor(): Lanes {
    const last = this.events.firstAfter(this.#floor) - 1;
    return last < this.events.front ? this.#totalAtFloor : this.events.digest(last);
  }

  /** Returns the number of the event that deleted the key; 0 if history has no record of the key as deleted. */
  goneAt(text: string): EventNumber {
    const end = this.#gone.find(text);
    return end === undefined ? 0 : withEnd(end, this.events.front);
  }

  /**
   * Lists the deleted keys in the range that a read of a past revision could still see. Returns at most `max` keys, in
   * ascending order or, with `reverse`, in descending order. Skips keys that were deleted at or before the oldest
   * readable revision. There may be a million such keys, so the generator yields after skipping each one.
   */
  *goneKeys(range: TextRange, reverse: boolean, max: number): Generator<unknown, string[]> {
    const found: string[] = [];
    let rest = range;
    while (found.length < max) {
      const some = reverse ? this.#goneOrder.keysReversed(rest, max) : this.#goneOrder.keys(rest, max);
      for (const text of some) {
        // Look the key up again: `cleanUp` may have removed it while this generator was paused.
        const event = this.goneAt(text);
        if (event !== 0 && this.events.revision(event) > this.#floor) found.push(text);
        else yield;
      }
      const last = some.at(-1);
      if (last === undefined || some.length < max) break;
      rest = reverse ? { start: rest.start, end: last } : { start: after(last), end: rest.end };
    }
    return found.slice(0, max);
  }

  /** Returns at most `max` deleted keys of the range in order, including compacted keys that are not freed yet. */
  goneKeysKept(range: TextRange, max: number): string[] {
    return this.#goneOrder.keys(range, max);
  }

  setGone(text: string, event: EventNumber): void {
    this.#gone.add(text, event % NUMBER_ENDS);
    this.#goneOrder.insert(text);
  }

  /**
   * Removes a key from the index of deleted keys; call it when the key is created again. Returns the number of the
   * event that had deleted the key, or 0 if the key was not in the index.
   */
  takeGone(text: string): EventNumber {
    if (this.#goneOrder.size === 0) return 0;
    const event = this.goneAt(text);
    if (event !== 0) this.#forgetGone(text);
    return event;
  }

  #forgetGone(text: string): void {
    this.#gone.delete(text);
    this.#goneOrder.remove(text);
  }

  /**
   * Makes `floor` the oldest readable revision; it may be at most the current revision plus one. This takes only a
   * binary search, because `cleanUp` frees the events later.
   */
  compact(floor: Revision): void {
    this.#floor = floor;
    this.#totalAtFloor.set(this.#throughFloor());
  }

  /**
   * Keeps `cleanUp` from freeing the events numbered `from` and above, because a snapshot needs them. Call `letGo` as
   * the snapshot progresses, and `release` when it ends.
   */
  hold(from: EventNumber, listener: EventListener): void {
    invariant(this.#heldFrom === null, 'one snapshot is made at a time');
    this.#heldFrom = from;
    this.events.listener = listener;
  }

  /** Allows `cleanUp` to free the events below `before`, which the snapshot in progress no longer needs. */
  letGo(before: EventNumber): void {
    invariant(this.#heldFrom !== null && before >= this.#heldFrom, 'what was let go of is not held again');
    this.#heldFrom = before;
  }

  release(): void {
    this.#heldFrom = null;
    this.events.listener = null;
  }

  /** Frees at most `eventsMax` compacted events, except those that a snapshot needs. Returns how many were freed. */
  cleanUp(eventsMax: number): number {
    const { events } = this;
    const end = Math.min(events.next, this.#heldFrom ?? Infinity, events.front + eventsMax);
    let freed = 0;
    while (events.front < end && events.revision(events.front) < this.#floor) {
      const text = events.text(events.front);
      if (this.goneAt(text) === events.front) this.#forgetGone(text);
      events.dropFront();
      freed += 1;
    }
    return freed;
  }

  savepoint(): Savepoint {
    const { a, b, c, d } = this.events.total;
    return { next: this.events.next, total: { a, b, c, d } };
  }
}
