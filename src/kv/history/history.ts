/**
 * The past of the store: all events above the floor, the floor itself, and deleted keys that can still be read at some
 * revision.
 *
 * What etcd calls compaction is two things here. `compact` raises the floor. It is an operation in the log, so it
 * happens at the same place on every node. `cleanUp` frees events that nobody may read any more. Each node does that
 * when it has time, in small steps, and no answer or digest depends on it.
 *
 *   floor F          what is answered                                         what stays
 *   read below F     COMPACTED                                                nothing
 *   read at F        the state right after revision F                         the record of each key at F
 *   events from F    those of revision F too, also a deletion                 all events of F and above
 *
 * F may be the next revision. Then only the present can be read.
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

/** Event numbers of deleted keys are stored modulo this value, which exceeds the number of events ever held at once. */
const NUMBER_ENDS = 2 ** 31;

/** Recovers a full event number: returns the first number from `front` on that equals `end` modulo `NUMBER_ENDS`. */
export function withEnd(end: number, front: EventNumber): EventNumber {
  const behind = (end - (front % NUMBER_ENDS) + NUMBER_ENDS) % NUMBER_ENDS;
  return front + behind;
}

/** The value of the floor, the oldest readable revision, before the first compaction. */
export const NO_FLOOR: Revision = 0;

export class History {
  readonly events: EventRing;
  /** Maps each deleted key to the event that deleted it, modulo `NUMBER_ENDS`. Overwriting a key never touches it. */
  readonly #gone: KeyDirectory;
  readonly #goneOrder = new OrderedKeys();
  readonly #totalAtFloor = new SetDigest();
  #floor: Revision = NO_FLOOR;
  /** The first event that a snapshot in progress still needs, so `cleanUp` stops there; null without a snapshot. */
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

  /** Digest of the events above the floor and their order. */
  get digest(): SetDigest {
    const digest = new SetDigest();
    digest.add(this.events.total);
    digest.subtract(this.#throughFloor());
    return digest;
  }

  /** Returns the digest of all events up to the floor revision, including events appended after the floor was set. */
  #throughFloor(): Lanes {
    const last = this.events.firstAfter(this.#floor) - 1;
    return last < this.events.front ? this.#totalAtFloor : this.events.digest(last);
  }

  /** Returns the event that deleted the key; 0 if history does not know it. */
  goneAt(text: string): EventNumber {
    const end = this.#gone.find(text);
    return end === undefined ? 0 : withEnd(end, this.events.front);
  }

  /**
   * Returns at most `max` deleted keys that are still readable at some revision, in key order or reversed. Keys that
   * were deleted at or below the floor and only wait for clean-up are skipped. There may be a million of those, so the
   * generator yields after each skipped key.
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

  /** Returns at most `max` deleted keys that were not cleaned up yet, in order. */
  goneKeysKept(range: TextRange, max: number): string[] {
    return this.#goneOrder.keys(range, max);
  }

  setGone(text: string, event: EventNumber): void {
    this.#gone.add(text, event % NUMBER_ENDS);
    this.#goneOrder.insert(text);
  }

  /**
   * Removes a key from the list of deleted keys because it exists again. Returns the event that had deleted it, or 0.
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

  /** Raises the floor, at most to the next revision. Takes one binary search. */
  compact(floor: Revision): void {
    this.#floor = floor;
    this.#totalAtFloor.set(this.#throughFloor());
  }

  /** Keeps all events from `from` on for a snapshot, until `letGo` or `release`. */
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

  /** Frees at most `eventsMax` events that are below the floor and not held by a snapshot. Returns their number. */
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
