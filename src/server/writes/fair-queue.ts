/**
 * Queues requests until there is capacity for them. Nearly always, all requests can proceed at once. Under overload,
 * callers (client identities) are served by deficit round robin (Shreedhar and Varghese 1995): each round-robin turn
 * grants a caller 64 KiB, and the caller's connections share its turns. So a caller with many requests or connections
 * delays only itself.
 *
 *   caller a   a1 a2 a3, of 1 MiB each                     a1 is taken in the 16th turn of its caller, a2 in the 32nd
 *   caller b   b1 on one connection, b2 on another one     b1 is taken in the next turn of its caller, b2 a turn later
 *
 * `take` is called in every iteration of the event loop. Its cost depends on the number of new and taken items, not on
 * the number of waiting items.
 */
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

/** The queues of one caller. */
interface Group<T> {
  readonly caller: unknown;
  readonly weight: number;
  /** How many more round-robin turns this caller gets before the next caller is served. */
  turnsLeft: number;
  /** The caller's queues, one for each owner (connection). None of them is empty. */
  readonly queues: Map<unknown, OwnerQueue<T>>;
  /** The caller's queues in round-robin order. May include queues that have become empty. */
  turns: Rotation<OwnerQueue<T>>;
}

interface OwnerQueue<T> {
  readonly group: Group<T>;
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
  /** The group of queues of each caller. Every group has at least one queue. */
  readonly #groups = new Map<unknown, Group<T>>();
  /** The callers' groups in round-robin order. May include groups that have become empty. */
  #turns = new Rotation<Group<T>>();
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
    if (this.#groups.size === 0 && this.#fits(roomBytes)) return this.takeAll();
    this.#enqueueFresh();
    if (2 * this.#addedSinceScan >= this.#length) this.#dropObsolete();
    const taken = this.#takeAhead();
    let leftBytes = roomBytes;
    while (leftBytes > 0 && this.#groups.size > 0) {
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
    if (this.#groups.size > 0) {
      all = this.#inTurn()
        .flatMap(({ items }) => items)
        .concat(this.#fresh);
      this.#groups.clear();
    }
    this.#turns = new Rotation();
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
    const { callerOf, ownerOf } = this.#options;
    for (const item of this.#fresh) {
      const group = this.#groupOf(callerOf(item), item);
      const owner = ownerOf(item);
      const queue = group.queues.get(owner);
      if (queue === undefined) {
        const first = { group, owner, items: [item], creditBytes: 0 };
        group.queues.set(owner, first);
        this.#moveToBack(first);
      } else {
        queue.items.push(item);
      }
    }
    this.#addedSinceScan += this.#fresh.length + SCAN_CREDIT_PER_TAKE;
    this.#fresh = [];
  }

  #groupOf(caller: unknown, item: T): Group<T> {
    const known = this.#groups.get(caller);
    if (known !== undefined) return known;
    const weight = this.#options.weightOf(item);
    const group: Group<T> = { caller, weight, turnsLeft: weight, queues: new Map(), turns: new Rotation() };
    this.#groups.set(caller, group);
    this.#turns.push(group);
    return group;
  }

  /** Removes an empty queue. */
  #remove({ group, owner }: OwnerQueue<T>): void {
    group.queues.delete(owner);
    if (group.queues.size === 0) this.#groups.delete(group.caller);
  }

  /**
   * Makes this queue the last of its caller's queues in round-robin order. Also marks the queue, so that the next
   * `take` checks whether its first item has priority.
   */
  #moveToBack(queue: OwnerQueue<T>): void {
    queue.group.turns.push(queue);
    this.#changed.delete(queue);
    this.#changed.add(queue);
  }

  /** Drops all obsolete items (`isOver`), and the queues that become empty. */
  #dropObsolete(): void {
    const { isOver } = this.#options;
    const queues = this.#inTurn();
    const changed = this.#changed;
    this.#changed = new Set();
    for (const queue of queues) {
      const { items } = queue;
      const isShorter = items.some(isOver);
      if (isShorter) queue.items = items.filter((item) => !isOver(item));
      this.#length -= items.length - queue.items.length;
      if (queue.items.length === 0) this.#remove(queue);
      else if (isShorter || changed.has(queue)) this.#changed.add(queue);
    }
    this.#turns = new Rotation(this.#turns.all.filter((group) => group.queues.size > 0));
    for (const group of this.#turns.all) {
      group.turns = new Rotation(group.turns.all.filter(({ items }) => items.length > 0));
    }
    this.#addedSinceScan = 0;
  }

  #inTurn(): OwnerQueue<T>[] {
    return this.#turns.all.flatMap(({ turns }) => turns.all).filter(({ items }) => items.length > 0);
  }

  /**
   * Runs one round-robin turn: takes items from the next queue of the next caller. That queue then moves to the back of
   * its caller's queues. The caller moves to the back too if it has used up its consecutive turns.
   */
  #nextTurn(roomBytes: number): readonly T[] {
    const { isOver, bytesOf, goesWith } = this.#options;
    const group = this.#turns.first;
    if (group === undefined) return [];
    group.turnsLeft -= 1;
    if (group.turnsLeft === 0 || group.queues.size === 0) this.#turns.shift();
    if (group.queues.size === 0) return [];
    if (group.turnsLeft === 0) {
      group.turnsLeft = group.weight;
      this.#turns.push(group);
    }
    const queue = group.turns.shift();
    if (queue === undefined || queue.items.length === 0) return [];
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
    const [next] = queue.items;
    if (next !== undefined) {
      // Cap the queue's unused byte allowance at the size of its next item. Otherwise a queue that is held up by
      // `roomBytes` would gain allowance in every round, and later spend it in a burst.
      queue.creditBytes = Math.min(queue.creditBytes, bytesOf(next));
      this.#moveToBack(queue);
    } else {
      this.#remove(queue);
      this.#changed.delete(queue);
    }
    return taken;
  }
}

/** A FIFO queue for round-robin scheduling. `shift` takes amortized constant time. */
class Rotation<T> {
  #items: T[];
  #shifted = 0;

  constructor(items: T[] = []) {
    this.#items = items;
  }

  get all(): T[] {
    return this.#items.slice(this.#shifted);
  }

  get first(): T | undefined {
    return this.#items[this.#shifted];
  }

  push(item: T): void {
    this.#items.push(item);
  }

  /**
   * Removes and returns the first item. The array is compacted only when half of it is consumed, to avoid moving all
   * items at each call.
   */
  shift(): T | undefined {
    const item = this.#items[this.#shifted];
    this.#shifted += 1;
    if (2 * this.#shifted >= this.#items.length) {
      this.#items.splice(0, this.#shifted);
      this.#shifted = 0;
    }
    return item;
  }
}
