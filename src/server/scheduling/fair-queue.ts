/**
 * Queues writes until the log, or the connection to the leader, has capacity for them. Capacity is counted in
 * bytes, and not in time. Nearly always, all writes can proceed immediately. Under overload, principals are
 * served by `RoundRobin`: each round-robin turn grants a principal 64 KiB, and the principal's connections
 * share its turns. So a principal with many requests or connections delays only itself. The size of a write
 * is known, so a queue saves up for it and never gets into debt.
 *
 *   principal a   a1 a2 a3, of 1 MiB each          a1 is taken in the 16th turn of its principal, a2 in the 32nd
 *   principal b   b1 and b2, on two connections    b1 is taken in the next turn of its principal, b2 a turn later
 *
 * `take` is called in every iteration of the event loop. Its cost depends on the number of new and taken
 * items and of skipped owners, not on the number of waiting items.
 */
import { RoundRobin } from './round-robin.ts';

export interface FairQueueOptions<T> {
  readonly principalOf: (item: T) => unknown;
  /** Returns how many consecutive round-robin turns the item's principal gets. */
  readonly weightOf: (item: T) => number;
  /** Returns the item's owner, such as its connection. Items of one owner stay in order. */
  readonly ownerOf: (item: T) => unknown;
  readonly bytesOf: (item: T) => number;
  /**
   * Called when an item is taken in a round-robin turn. It may change the item's size.
   * The new size counts toward the byte limit of `take`.
   */
  readonly onDequeued?: (item: T) => void;
  /**
   * Whether the item has priority: it ignores the byte limit of `take`, and waits only for earlier items of
   * its owner. The result must not change while the item is queued.
   */
  readonly hasPriority: (item: T) => boolean;
  /**
   * Whether the item is obsolete, such as a request that has timed out. The queue drops obsolete items only
   * now and then. Until it does, an obsolete item may delay priority items queued behind it by the same owner
   * (connection).
   */
  readonly isObsolete: (item: T) => boolean;
  /**
   * Whether `item` must be dequeued together with the preceding item `before`, even if that exceeds the byte
   * limit.
   */
  readonly staysWith: (item: T, before: T) => boolean;
}

interface OwnerQueue<T> {
  readonly principal: unknown;
  readonly owner: unknown;
  items: T[];
  /**
   * The deficit counter: the bytes that this queue was granted in earlier round-robin turns and has not used.
   */
  creditBytes: number;
}

const QUANTUM_BYTES = 64 * 1024;
/**
 * The queue scans for obsolete items, such as timed-out requests, after enough new items have arrived. Each
 * call of `take` counts as this many new items, so that scans also happen when nothing arrives.
 */
const SCAN_CREDIT_PER_TAKE = 64;

export class FairQueue<T> {
  readonly #options: FairQueueOptions<T>;
  /** New items that are not in a queue yet. */
  #incoming: T[] = [];
  /** The queues by principal and owner (connection). None of them is empty. */
  readonly #queues = new Map<unknown, Map<unknown, OwnerQueue<T>>>();
  readonly #turns = new RoundRobin<unknown, OwnerQueue<T>>(QUANTUM_BYTES);
  /**
   * The queues whose first item has changed since the last `take`, in round-robin order. `take` looks for
   * priority items only in these queues, because it has already checked the others.
   */
  #changed = new Set<OwnerQueue<T>>();
  #length = 0;
  /**
   * The number of items added since the last scan for obsolete items. The next scan is due when this reaches
   * half the number of queued items.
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
    this.#incoming.push(item);
    this.#length += 1;
  }

  pushAll(items: readonly T[]): void {
    for (const item of items) this.push(item);
  }

  /**
   * Removes and returns the priority items at the head of each queue, and other items up to `budgetBytes` in
   * total. The last item may exceed that limit. If `budgetBytes` is 0 or less, only priority items are
   * returned. An item without priority for which `mustWait` is true stays queued, as do the later items of its
   * owner.
   */
  take(budgetBytes: number, mustWait: (item: T) => boolean = () => false): readonly T[] {
    if (this.#length === 0) return [];
    if (this.#turns.size === 0 && this.#incomingFitsBudget(budgetBytes) && !this.#incoming.some(mustWait)) {
      return this.takeAll();
    }
    this.#enqueueIncoming();
    if (2 * this.#addedSinceScan >= this.#length) this.#dropObsolete();
    const taken = this.#takePriorityItems();
    let leftBytes = budgetBytes;
    const skipped: [queue: OwnerQueue<T>, weight: number][] = [];
    while (leftBytes > 0) {
      const queue = this.#turns.next();
      if (queue === undefined) break;
      const [first] = queue.items;
      if (first !== undefined && !this.#options.isObsolete(first) && mustWait(first)) {
        this.#turns.delete(queue.principal, queue);
        skipped.push([queue, this.#options.weightOf(first)]);
        continue;
      }
      for (const item of this.#takeFromQueue(queue, leftBytes, mustWait)) {
        taken.push(item);
        leftBytes -= this.#options.bytesOf(item);
      }
    }
    for (const [queue, weight] of skipped) this.#turns.add(queue.principal, weight, queue);
    return taken;
  }

  takeAll(): readonly T[] {
    const { isObsolete } = this.#options;
    let all = this.#incoming;
    if (this.#turns.size > 0) {
      all = this.#turns
        .flows()
        .flatMap(({ items }) => items)
        .concat(this.#incoming);
      this.#queues.clear();
      this.#turns.clear();
    }
    this.#changed = new Set();
    this.#incoming = [];
    this.#length = 0;
    return all.some(isObsolete) ? all.filter((item) => !isObsolete(item)) : all;
  }

  #takePriorityItems(): T[] {
    const { hasPriority, isObsolete } = this.#options;
    const ahead: T[] = [];
    for (const queue of this.#changed) {
      const { items } = queue;
      const others = items.findIndex((item) => !hasPriority(item) && !isObsolete(item));
      if (others === 0) continue;
      const gone = items.splice(0, others === -1 ? items.length : others);
      this.#length -= gone.length;
      if (items.length === 0) this.#remove(queue);
      for (const item of gone) if (!isObsolete(item)) ahead.push(item);
    }
    this.#changed = new Set();
    return ahead;
  }

  #incomingFitsBudget(budgetBytes: number): boolean {
    const { bytesOf, hasPriority } = this.#options;
    let bytes = 0;
    for (const item of this.#incoming) if (!hasPriority(item)) bytes += bytesOf(item);
    return bytes <= budgetBytes;
  }

  #enqueueIncoming(): void {
    const { principalOf, ownerOf, weightOf } = this.#options;
    for (const item of this.#incoming) {
      const principal = principalOf(item);
      const owner = ownerOf(item);
      const queues = this.#queues.get(principal) ?? new Map<unknown, OwnerQueue<T>>();
      const queue = queues.get(owner);
      if (queue === undefined) {
        const first = { principal, owner, items: [item], creditBytes: 0 };
        this.#queues.set(principal, queues.set(owner, first));
        this.#turns.add(principal, weightOf(item), first);
        this.#changed.add(first);
      } else {
        queue.items.push(item);
      }
    }
    this.#addedSinceScan += this.#incoming.length + SCAN_CREDIT_PER_TAKE;
    this.#incoming = [];
  }

  /** Removes an empty queue. */
  #remove(queue: OwnerQueue<T>): void {
    const queues = this.#queues.get(queue.principal);
    queues?.delete(queue.owner);
    if (queues?.size === 0) this.#queues.delete(queue.principal);
    this.#turns.delete(queue.principal, queue);
  }

  /** Drops all obsolete items, and the queues that become empty. */
  #dropObsolete(): void {
    const { isObsolete } = this.#options;
    const changed = this.#changed;
    this.#changed = new Set();
    for (const queue of this.#turns.flows()) {
      const { items } = queue;
      const isShorter = items.some(isObsolete);
      if (isShorter) queue.items = items.filter((item) => !isObsolete(item));
      this.#length -= items.length - queue.items.length;
      if (queue.items.length === 0) this.#remove(queue);
      else if (isShorter || changed.has(queue)) this.#changed.add(queue);
    }
    this.#addedSinceScan = 0;
  }

  /**
   * Runs one round-robin turn: takes items from the next queue of the next principal. That queue then moves
   * to the back of its principal's queues. The principal moves to the back too if it has used up its
   * consecutive turns.
   */
  #takeFromQueue(queue: OwnerQueue<T>, budgetBytes: number, mustWait: (item: T) => boolean): readonly T[] {
    const { isObsolete, bytesOf, staysWith } = this.#options;
    this.#turns.charge(queue.principal, QUANTUM_BYTES);
    const taken: T[] = [];
    let leftBytes = budgetBytes;
    let count = 0;
    queue.creditBytes += QUANTUM_BYTES;
    for (const item of queue.items) {
      if (!isObsolete(item)) {
        const bytes = bytesOf(item);
        const before = taken.at(-1);
        const isLate = leftBytes <= 0 || bytes > queue.creditBytes || mustWait(item);
        if (isLate && (before === undefined || !staysWith(item, before))) break;
        queue.creditBytes -= bytes;
        this.#options.onDequeued?.(item);
        leftBytes -= bytesOf(item);
        taken.push(item);
      }
      count += 1;
    }
    queue.items.splice(0, count);
    this.#length -= count;
    this.#changed.delete(queue);
    const [next] = queue.items;
    if (next !== undefined) {
      // Cap the queue's unused byte allowance at the size of its next item. Otherwise a queue that is held up
      // by `budgetBytes` would gain allowance in every round, and later spend it in a burst.
      queue.creditBytes = Math.min(queue.creditBytes, bytesOf(next));
      this.#turns.rotate(queue.principal, queue);
      this.#changed.add(queue);
    } else {
      this.#remove(queue);
    }
    return taken;
  }
}
