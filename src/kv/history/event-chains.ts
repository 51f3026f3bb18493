/**
 * An index for finding the history events of one key among the events from `start` to `boundary`. An event itself
 * points only to the previous event of its key. This index adds a link to the next event, and from the last event back
 * to the first. So a key's first or next event is found at once, even if the key changed a million times. Events after
 * the boundary are linked as they are appended.
 *
 *   event        1    2    3    4    5  |  6    7    8
 *   key          a    b    a    c    a  |  b    b    d
 *   leads to     3    2    5    4    1  |
 *   then              6                 |
 *
 * Takes 8 bytes for each event and is built in one pass.
 */
import { invariant } from '../contract/assert.ts';
import type { EventListener, EventNumber, EventRing } from './event-ring.ts';

/** Number of events that one step of `link` handles. Each event takes about 0.02 µs. */
const EVENTS_PER_STEP = 4_096;

export class EventChains implements EventListener {
  readonly #events: EventRing;
  readonly #start: EventNumber;
  readonly #boundary: EventNumber;
  /** For each event, the next event of its key, or the key's first event if none follows. Offsets from `start`. */
  readonly #leadsTo: Uint32Array;
  /** For a key's last event before the boundary: its first event from the boundary on, counted from 1; 0 for none. */
  readonly #then: Uint32Array;

  constructor(events: EventRing, start: EventNumber, boundary: EventNumber) {
    this.#events = events;
    this.#start = start;
    this.#boundary = boundary;
    this.#leadsTo = new Uint32Array(boundary - start);
    this.#then = new Uint32Array(boundary - start);
  }

  /** Builds the links in steps, yielding an empty page after each. Must finish before `next` or `first` is called. */
  *link(): Generator<readonly never[]> {
    for (let at = 0; at < this.#leadsTo.length; at++) {
      if (at % EVENTS_PER_STEP === EVENTS_PER_STEP - 1) yield [];
      const previous = this.#events.previous(this.#start + at) - this.#start;
      if (previous < 0) {
        this.#leadsTo[at] = at;
        continue;
      }
      // The previous event was its key's last so far and linked to the key's first event. Move that link here.
      this.#leadsTo[at] = this.#from(previous);
      this.#leadsTo[previous] = at;
    }
  }

  appended(event: EventNumber, previous: EventNumber): void {
    this.#note(previous, event - this.#boundary + 1);
  }

  takenBack(previous: EventNumber): void {
    this.#note(previous, 0);
  }

  #note(previous: EventNumber, then: number): void {
    if (previous >= this.#start && previous < this.#boundary) this.#then[previous - this.#start] = then;
  }

  /** Returns the next event of the same key, also after the boundary; null if there is none. */
  next(event: EventNumber): EventNumber | null {
    const next = this.#start + this.#from(event - this.#start);
    if (next > event) return next;
    const then = this.#then[event - this.#start] ?? 0;
    return then === 0 ? null : this.#boundary + then - 1;
  }

  /** Returns the first event of a key, given the key's last event before the boundary. */
  first(last: EventNumber): EventNumber {
    return this.#start + this.#from(last - this.#start);
  }

  #from(at: number): number {
    const to = this.#leadsTo[at];
    invariant(to !== undefined, 'chains are of the events that they were made for');
    return to;
  }
}
