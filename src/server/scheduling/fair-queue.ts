/**
 * Queues writes until the log, or the connection to the leader, has room for them. That room is counted in bytes, and
 * not in time. Nearly always, all writes can proceed at once. Under overload, callers are served by `RoundRobin`: each
 * round-robin turn grants a caller 64 KiB, and the caller's connections share its turns. So a caller with many requests
 * or connections delays only itself. The size of a write is known, so a queue saves up for it and never gets into debt.
 *
 *   caller a   a1 a2 a3, of 1 MiB each                     a1 is taken in the 16th turn of its caller, a2 in the 32nd
 *   caller b   b1 on one connection, b2 on another one     b1 is taken in the next turn of its caller, b2 a turn later
 *
 * `take` is called in every iteration of the event loop. Its cost depends on the number of new and taken items, not on
 * the number of waiting items.
 */
import { RoundRobin } from './round-robin.ts';

export interface FairQueueOptions<T> {
  readonly callerOf: (item: T) => unknown;
  /** Returns how many consecutive round-robin turns the item's caller gets. */
  readonly weightOf: (item: T) => number;
  /** Returns the item's owner, such as its connection. Items of one owner stay in order. */
  readonly ownerOf: (item: T) => unknown;
  readonly bytesOf: (item: T) => number;
  /**
   * Whether the item has priority: it ignores the byte limit of `take`, and waits only for earlier items of its owner.
   * The result must not change while the item is queued.
   */
  readonly goesAhead: (item: T) => boolean;
  /**
   * Whether the item is obsolete, such as a request that has timed out. The queue drops obsolete items only now and
   * then. Until it does, an obsolete item may delay priority items queued behind it by the same owner (connection).
   */
  readonly isOver: (item: T) => boolean;
  /** Whether `item` must be dequeued together with the preceding item `before`, even if that exceeds the byte limit. */
  readonly goesWith: (item: T, before: T) => boolean;
}

interface OwnerQueue<T> {
  readonly caller: unknown;
  readonly owner: unknown;
  items: T[];
  /** The deficit counter: the bytes that this queue was granted in earlier round-robin turns and has not used. */
  creditBytes: number;
}

const TURN_BYTES = 64 * 1024;
/**
 * The queue scans for obsolete items, such as timed-out requests, after enough new items have arrived. Each call of
 * `take` counts as this many new items, so that scans also happen when nothing arrives.
 */
const SCAN_CREDIT_PER_TAKE = 64;

export class FairQueue<T> {
  readonly #options: FairQueueOptions<T>;
  /** New items that are not in a queue yet. */
  #fresh: T[] = [];
  /** The queues by caller and owner (connection). None of them is empty. */
  readonly #queues = new Map<unknown, Map<unknown, OwnerQueue<T>>>();
  readonly #turns = new RoundRobin<unknown, OwnerQueue<T>>(TURN_BYTES);
  /**
   * The queues whose first item has changed since the last `take`, in round-robin order. `take` looks for priority
   * items only in these queues, because it has already checked the others.
   */
  #changed = new Set<OwnerQueue<T>>();
  #length = 0;
  /**
   * The number of items added since the last scan for obsolete items. The next scan is due when this reaches half the
   * number of queued items.
   */
  #addedSinceScan = 0;

  constructor(options: FairQueueOptions<T>) {
    this.#options = options;
  }

  /** The number of queued items, including obsolete ones that have not been dropped yet. */
  get length(): number {
    return this.#length;
  }

  push(item: T): void {
    this.#fresh.push(item);
    this.#length += 1;
  }

  pushAll(items: readonly T[]): void {
    for (const item of items) this.push(item);
  }

  /**
   * Removes and returns the priority items at the head of each queue, and other items up to `roomBytes` in total. The
   * last item may exceed that limit. If `roomBytes` is 0 or less, only priority items are returned.
   */
  take(roomBytes: number): readonly T[] {
    if (this.#length === 0) return [];
    if (this.#turns.size === 0 && this.#fits(roomBytes)) return this.takeAll();
    this.#enqueueFresh();
    if (2 * this.#addedSinceScan >= this.#length) this.#dropObsolete();
    const taken = this.#takeAhead();
    let leftBytes = roomBytes;
    while (leftBytes > 0 && this.#turns.size > 0) {
      for (const item of this.#nextTurn(leftBytes)) {
        taken.push(item);
        leftBytes -= this.#options.bytesOf(item);
      }
    }
    return taken;
  }

  takeAll(): readonly T[] {
    const { isOver } = this.#options;
    let all = this.#fresh;
    if (this.#turns.size > 0) {
      all = this.#turns
        .flows()
        .flatMap(({ items }) => items)
        .concat(this.#fresh);
      this.#queues.clear();
      this.#turns.clear();
    }
    this.#changed = new Set();
    this.#fresh = [];
    this.#length = 0;
    return all.some(isOver) ? all.filter((item) => !isOver(item)) : all;
  }

  #takeAhead(): T[] {
    const { goesAhead, isOver } = this.#options;
    const ahead: T[] = [];
    for (const queue of this.#changed) {
      const { items } = queue;
      const others = items.findIndex((item) => !goesAhead(item) && !isOver(item));
      if (others === 0) continue;
      const gone = items.splice(0, others === -1 ? items.length : others);
      this.#length -= gone.length;
      if (items.length === 0) this.#remove(queue);
      for (const item of gone) if (!isOver(item)) ahead.push(item);
    }
    this.#changed = new Set();
    return ahead;
  }

  #fits(roomBytes: number): boolean {
    const { bytesOf, goesAhead } = this.#options;
    let bytes = 0;
    for (const item of this.#fresh) if (!goesAhead(item)) bytes += bytesOf(item);
    return bytes <= roomBytes;
  }

  #enqueueFresh(): void {
    const { callerOf, ownerOf, weightOf } = this.#options;
    for (const item of this.#fresh) {
      const [caller, owner] = [callerOf(item), ownerOf(item)];
      const queues = this.#queues.get(caller) ?? new Map<unknown, OwnerQueue<T>>();
      const queue = queues.get(owner);
      if (queue === undefined) {
        const first = { caller, owner, items: [item], creditBytes: 0 };
        this.#queues.set(caller, queues.set(owner, first));
        this.#turns.add(caller, weightOf(item), first);
        this.#changed.add(first);
      } else {
        queue.items.push(item);
      }
    }
    this.#addedSinceScan += this.#fresh.length + SCAN_CREDIT_PER_TAKE;
    this.#fresh = [];
  }

  /** Removes an empty queue. */
  #remove(queue: OwnerQueue<T>): void {
    const queues = this.#queues.get(queue.caller);
    queues?.delete(queue.owner);
    if (queues?.size === 0) this.#queues.delete(queue.caller);
    this.#turns.delete(queue.caller, queue);
  }

  /** Drops all obsolete items (`isOver`), and the queues that become empty. */
  #dropObsolete(): void {
    const { isOver } = this.#options;
    const changed = this.#changed;
    this.#changed = new Set();
    for (const queue of this.#turns.flows()) {
      const { items } = queue;
      const isShorter = items.some(isOver);
      if (isShorter) queue.items = items.filter((item) => !isOver(item));
      this.#length -= items.length - queue.items.length;
      if (queue.items.length === 0) this.#remove(queue);
      else if (isShorter || changed.has(queue)) this.#changed.add(queue);
    }
    this.#addedSinceScan = 0;
  }

  /**
   * Runs one round-robin turn: takes items from the next queue of the next caller. That queue then moves to the back of
   * its caller's queues. The caller moves to the back too if it has used up its consecutive turns.
   */
  #nextTurn(roomBytes: number): readonly T[] {
    const { isOver, bytesOf, goesWith } = this.#options;
    const queue = this.#turns.next();
    if (queue === undefined) return [];
    this.#turns.charge(queue.caller, TURN_BYTES);
    const taken: T[] = [];
    let leftBytes = roomBytes;
    let count = 0;
    queue.creditBytes += TURN_BYTES;
    for (const item of queue.items) {
      if (!isOver(item)) {
        const bytes = bytesOf(item);
        const before = taken.at(-1);
        const isLate = leftBytes <= 0 || bytes > queue.creditBytes;
        if (isLate && (before === undefined || !goesWith(item, before))) break;
        queue.creditBytes -= bytes;
        leftBytes -= bytes;
        taken.push(item);
      }
      count += 1;
    }
    queue.items.splice(0, count);
    this.#length -= count;
    this.#changed.delete(queue);
    const [next] = queue.items;
    if (next !== undefined) {
      // Cap the queue's unused byte allowance at the size of its next item. Otherwise a queue that is held up by
      // `roomBytes` would gain allowance in every round, and later spend it in a burst.
      queue.creditBytes = Math.min(queue.creditBytes, bytesOf(next));
      this.#turns.rotate(queue.caller, queue);
      this.#changed.add(queue);
    } else {
      this.#remove(queue);
    }
    return taken;
  }
}
