/**
 * A forward index over history events (key changes), used while a snapshot is written. An event itself points
 * only to the previous event of its key. This index links each event in [`start`, `boundary`) to the next
 * event of its key, and a key's last event back to its first. So a key's first or next event is found in
 * constant time. If a key changes again from `boundary` on, `#firstLaterEvent` records the first such event.
 *
 *   event        1    2    3    4    5  |  6    7    8      the bar is `boundary`
 *   key          a    b    a    c    a  |  b    b    d
 *   #nextOfKey     3    2    5    4    1  |
 *   #firstLaterEvent             6                 |
 *
 * The index takes 8 bytes per event and is built in one pass.
 */
import { invariant } from '../../base/assert.ts';
import type { EventNumber, EventRing, HistoryEventListener } from './event-ring.ts';

/** Number of events that one step of `buildInSteps` handles. Each event takes about 0.02 µs. */
const EVENTS_PER_STEP = 4_096;

export class KeyEventIndex implements HistoryEventListener {
  readonly #events: EventRing;
  readonly #start: EventNumber;
  readonly #boundary: EventNumber;
  /**
   * Links each history event to the next event of the same key, and a key's last event back to the key's
   * first event. Array positions and array values are both event numbers minus `#start`.
   */
  readonly #nextOfKey: Uint32Array;
  /**
   * Records the first change of each indexed key after the snapshot began, that is, from the event
   * `#boundary` on. If `old` is a key's last event before `#boundary`, and `later` is the key's next event,
   * then:
   *
   *   #firstLaterEvent[old - #start] = later - #boundary + 1      or 0 if the key has not changed again
   */
  readonly #firstLaterEvent: Uint32Array;

  constructor(events: EventRing, start: EventNumber, boundary: EventNumber) {
    this.#events = events;
    this.#start = start;
    this.#boundary = boundary;
    this.#nextOfKey = new Uint32Array(boundary - start);
    this.#firstLaterEvent = new Uint32Array(boundary - start);
  }

  /**
   * Builds the index. Periodically yields an empty page of snapshot rows, so that the node can do other work.
   * Must finish before `next` or `first` is called.
   */
  *buildInSteps(): Generator<readonly never[]> {
    for (let at = 0; at < this.#nextOfKey.length; at++) {
      if (at % EVENTS_PER_STEP === EVENTS_PER_STEP - 1) yield [];
      const previous = this.#events.previous(this.#start + at) - this.#start;
      if (previous < 0) {
        this.#nextOfKey[at] = at;
        continue;
      }
      // Append this event to the circular list of its key's events. As the new last event, it links to the
      // first one.
      this.#nextOfKey[at] = this.#nextEventOffsetAt(previous);
      this.#nextOfKey[previous] = at;
    }
  }

  onAppend(event: EventNumber, previous: EventNumber): void {
    this.#setFirstEventAfterSnapshot(previous, event - this.#boundary + 1);
  }

  onRollBack(previous: EventNumber): void {
    this.#setFirstEventAfterSnapshot(previous, 0);
  }

  #setFirstEventAfterSnapshot(previous: EventNumber, then: number): void {
    if (previous >= this.#start && previous < this.#boundary) {
      this.#firstLaterEvent[previous - this.#start] = then;
    }
  }

  /**
   * Returns the next event of the same key, even if it was appended after the index was created; null if none
   * exists.
   */
  next(event: EventNumber): EventNumber | null {
    const next = this.#start + this.#nextEventOffsetAt(event - this.#start);
    if (next > event) return next;
    const then = this.#firstLaterEvent[event - this.#start] ?? 0;
    return then === 0 ? null : this.#boundary + then - 1;
  }

  /** Returns a key's first event in the indexed range. `last` must be the key's last event in that range. */
  first(last: EventNumber): EventNumber {
    return this.#start + this.#nextEventOffsetAt(last - this.#start);
  }

  #nextEventOffsetAt(at: number): number {
    const to = this.#nextOfKey[at];
    invariant(to !== undefined, 'event is outside the indexed range');
    return to;
  }
}
