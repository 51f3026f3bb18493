/**
 * A scheduled event. Events are ordered by `atMs`; events with the same time run in the order of scheduling.
 */

export interface ScheduledEvent {
  readonly atMs: number;
  readonly order: number;
  /** The callback to run; null once the event has been cancelled. */
  task: (() => void) | null;
}

/**
 * A binary min-heap of scheduled events. A cancelled event stays in the heap until it is due and is then
 * skipped.
 */
export class EventHeap {
  readonly #slots: ScheduledEvent[] = [];
  #order = 0;

  push(atMs: number, task: () => void): ScheduledEvent {
    this.#order += 1;
    const event: ScheduledEvent = { atMs, order: this.#order, task };
    this.#siftUp(event);
    return event;
  }

  /** Removes and returns the next event that was not cancelled, if it is due by `untilMs`. */
  popUntil(untilMs: number): ScheduledEvent | null {
    for (let first = this.#slots[0]; first !== undefined && first.atMs <= untilMs; first = this.#slots[0]) {
      this.#removeFirst();
      if (first.task !== null) return first;
    }
    return null;
  }

  #siftUp(event: ScheduledEvent): void {
    const slots = this.#slots;
    let at = slots.length;
    slots.push(event);
    while (at > 0) {
      const above = (at - 1) >> 1;
      const parent = this.#slot(above);
      if (!precedes(event, parent)) break;
      slots[at] = parent;
      at = above;
    }
    slots[at] = event;
  }

  #removeFirst(): void {
    const slots = this.#slots;
    const last = slots.pop();
    if (last === undefined || slots.length === 0) return;
    let at = 0;
    for (let below = 1; below < slots.length; below = 2 * at + 1) {
      let child = this.#slot(below);
      const right = slots[below + 1];
      if (right !== undefined && precedes(right, child)) {
        below += 1;
        child = right;
      }
      if (!precedes(child, last)) break;
      slots[at] = child;
      at = below;
    }
    slots[at] = last;
  }

  #slot(at: number): ScheduledEvent {
    const event = this.#slots[at];
    if (event === undefined) throw new Error(`the heap has no slot ${at}`);
    return event;
  }
}

function precedes(left: ScheduledEvent, right: ScheduledEvent): boolean {
  return left.atMs < right.atMs || (left.atMs === right.atMs && left.order < right.order);
}
