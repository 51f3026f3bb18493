import { QuorateError } from '../../wire/errors.ts';
import { type TimeoutAndSignal, checkOptionNames } from '../arguments/checked-options.ts';
import type { Entry } from '../arguments/entry.ts';
import type { CallOptions } from '../arguments/options.ts';
import type { Value } from '../arguments/values.ts';
import {
  acquireWithLease,
  type AcquiredLock,
  LockHandle,
  type LockOptions,
  type CoordinationContext,
} from './lock-handle.ts';
import { waitQueuePrefixText, sequentialKeyText, enqueueAndWaitUntilFirst } from './wait-queue.ts';

/**
 * Number of queue items that a worker reads at first when it looks for an unclaimed item. Each worker claims only one
 * item at a time. So with fewer workers than this, a single read is enough.
 */
const FIRST_SCAN_LIMIT = 32;

/**
 * A first-in, first-out work queue. An item stays in the queue until its worker calls `done`. If the worker dies or
 * releases the item, another worker gets it. The queue is stored in these keys:
 *
 *   ~queue/mails#item/0000000000000042     an item that a worker has claimed
 *   ~queue/mails#item/0000000000000043     an unclaimed item
 *   ~queue/mails#claims/0000000000000042    the claim on item 42, attached to its worker's lease
 *   ~queue/mails#worker/0000000000000050   an idle worker; only the oldest of them looks for an item
 */
export class Queue {
  readonly #context: CoordinationContext;
  readonly #waitQueue: string;
  readonly #items: string;
  readonly #claims: string;
  readonly #workers: string;

  /** Internal: programs call `db.queue` instead. */
  constructor(context: CoordinationContext, name: string) {
    this.#context = context;
    this.#waitQueue = waitQueuePrefixText('queue', name);
    this.#items = `${this.#waitQueue}item/`;
    this.#claims = `${this.#waitQueue}taken/`;
    this.#workers = `${this.#waitQueue}worker/`;
  }

  /** Appends an item to the queue. Resolves when the item is stored. */
  async push(value: Value, options: CallOptions = {}): Promise<void> {
    checkOptionNames('call', options);
    await this.#context.store.put(this.#items, value, { ...options, sequential: true });
  }

  /**
   * Yields one job after another until the client is closed: `for await (const job of db.queue('mails').jobs())`. If
   * the loop body does not call `job.done()`, the item is released for another worker.
   */
  async *jobs(options: LockOptions = {}): AsyncGenerator<Job, void, undefined> {
    const wasClosed = this.#context.calls.driver.isClosed;
    for (;;) {
      let job: Job;
      try {
        job = await this.take({ timeoutMs: Infinity, ...options });
      } catch (error) {
        if (!wasClosed && QuorateError.is(error) && error.code === 'CLOSED') return;
        throw error;
      }
      try {
        yield job;
      } finally {
        await job.release();
      }
    }
  }

  /** Claims the oldest unclaimed item. Waits if there is none. */
  async take(options: LockOptions = {}): Promise<Job> {
    const { store } = this.#context;
    return await acquireWithLease(this.#context, this.#waitQueue, options, async (attempt) => {
      const { lease, deadline, who } = attempt;
      const token = await enqueueAndWaitUntilFirst(this.#context, this.#workers, who, attempt);
      const leave = {
        delete: sequentialKeyText(this.#workers, token),
        fence: { waitQueue: this.#workers, token },
      };
      for (;;) {
        const { revision, item } = await deadline.retry((limits) => this.#findUnclaimed(limits));
        if (item === null) {
          const items = { start: this.#items, end: this.#workers };
          await deadline.waitForChange({ in: items, from: revision + 1, filter: 'all' }, lease.lost);
          continue;
        }
        const taken = `${this.#claims}${item.slice(this.#items.length)}`;
        // Claim the item with an unconditional put. Two workers cannot claim the same item, because idle workers form a
        // queue and only the first of them claims. If this worker is no longer first, its lease has expired, and a put
        // with an expired lease fails.
        const claim = { put: taken, value: who, lease } as const;
        const isThere = { key: item, operator: '>', version: 0 } as const;
        const take = { when: [isThere], do: [claim, leave, { get: item }] } as const;
        const claimed = await deadline.retry((limits) => store.txn(take, limits));
        const entry = claimed.results[2];
        const held = { waitQueue: taken, token: claimed.revision, sequentialKey: taken, lease };
        if (entry !== undefined) return new Job(this.#context, entry, held);
      }
    });
  }

  /**
   * Returns the key of the oldest unclaimed item (null if there is none) and the revision that was read. It usually
   * takes one round trip. Speed matters here, because only one worker at a time can look for an item.
   */
  async #findUnclaimed(
    limits: TimeoutAndSignal,
  ): Promise<{ readonly revision: number; readonly item: string | null }> {
    const first = { scan: { prefix: this.#items }, keysOnly: true, limit: FIRST_SCAN_LIMIT } as const;
    const query = { do: [{ scan: { prefix: this.#claims }, keysOnly: true }, first] } as const;
    const { revision, results } = await this.#context.store.txn(query, limits);
    const [taken, items] = results;
    const names = new Set(taken.entries.map(({ key }) => key.slice(this.#claims.length)));
    const free = items.entries.find(({ key }) => !names.has(key.slice(this.#items.length)));
    const isKnown = !taken.more && (free !== undefined || !items.more);
    return { revision, item: isKnown ? (free?.key ?? null) : await this.#scanForUnclaimed(limits) };
  }

  /**
   * Finds the oldest item that no worker has claimed, by scanning first the claims and then the items. It may miss an
   * item that a worker releases during the scans. That is harmless, because `take` then watches the queue and looks
   * again.
   */
  async #scanForUnclaimed(limits: TimeoutAndSignal): Promise<string | null> {
    const { store } = this.#context;
    const taken = new Set<string>();
    const terms = { keysOnly: true, ...limits };
    for await (const { key } of store.scan({ prefix: this.#claims }, terms)) {
      taken.add(key.slice(this.#claims.length));
    }
    for await (const { key } of store.scan({ prefix: this.#items }, { ...terms, limit: taken.size + 1 })) {
      if (!taken.has(key.slice(this.#items.length))) return key;
    }
    return null;
  }
}

/** A queue item that this worker has claimed. `job.entry` has the item's key and value. */
export class Job extends LockHandle {
  readonly entry: Entry;
  readonly #store: CoordinationContext['store'];

  /** Internal: programs call `take` or `jobs` instead. */
  constructor(context: CoordinationContext, entry: Entry, held: AcquiredLock) {
    super(context, held);
    this.entry = entry;
    this.#store = context.store;
  }

  /**
   * Deletes the item from the queue and releases the job. Rejects with FENCED if this worker has lost its claim on the
   * item. To store a result and delete the item atomically, use a transaction instead:
   * `txn({ do: [{ put, value, fence: job }, { delete: job.entry.key, fence: job }] })`.
   */
  async done(options: CallOptions = {}): Promise<void> {
    await this.#store.delete(this.entry.key, { ...options, fence: this });
    await this.release();
  }
}
