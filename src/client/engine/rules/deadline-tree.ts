import type { Millis } from '../../../base/clock.ts';

/**
 * Stores a due time for each slot of a table, and finds the slots that are due. It is a binary tree in which
 * each inner node holds the minimum of its children. An update takes O(log n), and a search visits only
 * subtrees that contain a due slot.
 */

export class DeadlineTree {
  /**
   * The tree: the root is at index 1, the children of n are at 2n and 2n + 1, and the second half holds the
   * leaves.
   */
  readonly #times: Float64Array;
  readonly #slots: number;

  /** `slots` is the number of slots, and must be a power of two. */
  constructor(slots: number) {
    this.#slots = slots;
    this.#times = new Float64Array(2 * slots).fill(Infinity);
  }

  /** Returns the due time of the slot with index `slot`; Infinity if it has none. */
  at(slot: number): Millis {
    return this.#dueTimeOfNode(this.#slots + slot);
  }

  /** The earliest due time of all slots; Infinity if no slot has one. */
  get next(): Millis {
    return this.#dueTimeOfNode(1);
  }

  set(slot: number, time: Millis): void {
    let at = this.#slots + slot;
    let earliest = time;
    while (at > 0 && this.#dueTimeOfNode(at) !== earliest) {
      this.#times[at] = earliest;
      earliest = Math.min(earliest, this.#dueTimeOfNode(at ^ 1));
      at >>= 1;
    }
  }

  /**
   * Returns the indexes of all slots that are due at `now`, in ascending order. The timers of a burst of calls
   * are due together, so the search fills one array instead of copying the result at each level of the tree.
   */
  dueBy(now: Millis): number[] {
    const due: number[] = [];
    const search = (at: number): void => {
      if (this.#dueTimeOfNode(at) > now) return;
      if (at >= this.#slots) {
        due.push(at - this.#slots);
      } else {
        search(2 * at);
        search(2 * at + 1);
      }
    };
    search(1);
    return due;
  }

  #dueTimeOfNode(at: number): Millis {
    return this.#times[at] ?? Infinity;
  }
}
