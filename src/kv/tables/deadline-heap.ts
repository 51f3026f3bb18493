/**
 * Tracks which lease or session expires next, in a binary min-heap ordered by (deadline, id). When a deadline
 * changes, the stale entry stays in the heap and is skipped when it reaches the top. So a renewal, the most
 * frequent change, costs only one push. The heap is rebuilt when over half of its entries are stale.
 */
import { invariant } from '../../base/assert.ts';
import { IdMap } from '../../base/id-map.ts';

interface DeadlineEntry {
  readonly deadlineMs: number;
  readonly id: bigint;
}

const MIN_STALE_TO_REBUILD = 64;

export class DeadlineHeap {
  /** A binary min-heap: the entry at index i sorts no later than its children at 2i + 1 and 2i + 2. */
  #heap: DeadlineEntry[] = [];
  readonly #deadlineOf = new IdMap<bigint, number>();

  /** A time before which no deadline passes; Infinity if there is none. It may be that of a stale entry. */
  get earliestMs(): number {
    return this.#heap[0]?.deadlineMs ?? Number.POSITIVE_INFINITY;
  }

  set(id: bigint, deadlineMs: number): void {
    if (this.#deadlineOf.get(id) === deadlineMs) return;
    this.#deadlineOf.set(id, deadlineMs);
    this.#push({ deadlineMs, id });
    if (this.#heap.length > 2 * this.#deadlineOf.size + MIN_STALE_TO_REBUILD) this.#rebuild();
  }

  delete(id: bigint): void {
    this.#deadlineOf.delete(id);
  }

  /**
   * Returns the id with the earliest deadline; null if there are no deadlines. Ties go to the smallest id.
   */
  first(): bigint | null {
    for (;;) {
      const entry = this.#heap[0];
      if (entry === undefined) return null;
      if (this.#isCurrent(entry)) return entry.id;
      this.#pop();
    }
  }

  /**
   * Returns the ids whose deadline has passed, earliest first. Stops at the first id for which `accepts`
   * returns false.
   */
  expiredIds(timeMs: number, accepts: (id: bigint) => boolean): bigint[] {
    const found = new IdMap<bigint, DeadlineEntry>();
    for (;;) {
      const id = this.first();
      const entry = this.#heap[0];
      if (id === null || entry === undefined || entry.deadlineMs > timeMs) break;
      // Call `accepts` only once per id. An id can come up twice: if its deadline was changed and then
      // changed back, the heap has two valid entries for it.
      if (!found.has(id) && !accepts(id)) break;
      found.set(id, entry);
      this.#pop();
    }
    for (const entry of found.values()) this.#push(entry);
    return Array.from(found, ([id]) => id);
  }

  #isCurrent({ id, deadlineMs }: DeadlineEntry): boolean {
    return this.#deadlineOf.get(id) === deadlineMs;
  }

  #rebuild(): void {
    this.#heap = [];
    // A push takes constant time on average. So this is faster than sorting, which matters with a million
    // leases.
    for (const [id, deadlineMs] of this.#deadlineOf) this.#push({ deadlineMs, id });
  }

  #push(entry: DeadlineEntry): void {
    let at = this.#heap.push(entry) - 1;
    while (at > 0) {
      const parentAt = (at - 1) >>> 1;
      const parent = this.#entryAt(parentAt);
      if (!hasEarlierDeadline(entry, parent)) break;
      this.#heap[at] = parent;
      at = parentAt;
    }
    this.#heap[at] = entry;
  }

  /** Removes the top entry of the heap. */
  #pop(): void {
    const entry = this.#heap.pop();
    const { length } = this.#heap;
    if (entry === undefined || length === 0) return;
    let at = 0;
    for (;;) {
      let childAt = 2 * at + 1;
      if (childAt >= length) break;
      if (childAt + 1 < length && hasEarlierDeadline(this.#entryAt(childAt + 1), this.#entryAt(childAt))) {
        childAt += 1;
      }
      const child = this.#entryAt(childAt);
      if (!hasEarlierDeadline(child, entry)) break;
      this.#heap[at] = child;
      at = childAt;
    }
    this.#heap[at] = entry;
  }

  #entryAt(at: number): DeadlineEntry {
    const entry = this.#heap[at];
    invariant(entry !== undefined, 'deadline heap index out of bounds');
    return entry;
  }
}

function hasEarlierDeadline(left: DeadlineEntry, right: DeadlineEntry): boolean {
  return left.deadlineMs < right.deadlineMs || (left.deadlineMs === right.deadlineMs && left.id < right.id);
}
