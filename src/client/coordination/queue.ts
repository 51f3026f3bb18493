import { QuorateError } from '../../wire/errors.ts';
import { type CallLimits, checkNames } from '../arguments/checked-options.ts';
import type { Entry } from '../arguments/entry.ts';
import type { CallOptions } from '../arguments/options.ts';
import type { Value } from '../arguments/values.ts';
import { attempted, type Held, Hold, type HoldOptions, type Tools } from './hold.ts';
import { lineText, ticketText, turn } from './line.ts';

/** Number of items that the first read fetches. Most queues have fewer workers, so one of these items is free. */
const FIRST_LOOK = 32;

/**
 * A queue of items, first in, first out. An item stays until its worker calls `done`. If the worker dies or releases
 * it, the next one gets it.
 *
 *   ~queue/mails#item/0000000000000042     an item, taken
 *   ~queue/mails#item/0000000000000043     a free item
 *   ~queue/mails#taken/0000000000000042    on the lease of its worker
 *   ~queue/mails#worker/0000000000000050   the worker that looks for an item; all others wait behind it
 */
export class Queue {
  readonly #tools: Tools;
  readonly #line: string;
  readonly #items: string;
  readonly #taken: string;
  readonly #workers: string;

  /** Use `db.queue`. */
  constructor(tools: Tools, name: string) {
    this.#tools = tools;
    this.#line = lineText('queue', name);
    this.#items = `${this.#line}item/`;
    this.#taken = `${this.#line}taken/`;
    this.#workers = `${this.#line}worker/`;
  }

  /** Resolves when the item is stored. */
  async push(value: Value, options: CallOptions = {}): Promise<void> {
    checkNames('call', options);
    await this.#tools.store.put(this.#items, value, { ...options, ticket: true });
  }

  /**
   * Iterates over items as long as the client is open: `for await (const job of db.queue('mails').jobs())`. A job that
   * is not `done` when the loop continues or ends is released for the next worker.
   */
  async *jobs(options: HoldOptions = {}): AsyncGenerator<Job, void, undefined> {
    const isTooLate = this.#tools.calls.driver.isClosed;
    for (;;) {
      let job: Job;
      try {
        job = await this.take({ timeoutMs: Infinity, ...options });
      } catch (error) {
        if (!isTooLate && QuorateError.is(error) && error.code === 'CLOSED') return;
        throw error;
      }
      try {
        yield job;
      } finally {
        await job.release();
      }
    }
  }

  /** Resolves with the first free item, as soon as there is one. */
  async take(options: HoldOptions = {}): Promise<Job> {
    const { store } = this.#tools;
    return await attempted(this.#tools, this.#line, options, async (attempt) => {
      const { lease, patience, who } = attempt;
      const token = await turn(this.#tools, this.#workers, who, attempt);
      const leave = {
        delete: ticketText(this.#workers, token),
        fence: { line: this.#workers, token },
      };
      for (;;) {
        const { revision, item } = await patience.insist((limits) => this.#look(limits));
        if (item === null) {
          const items = { start: this.#items, end: this.#workers };
          await patience.change({ in: items, from: revision + 1, filter: 'all' }, lease.lost);
          continue;
        }
        const taken = `${this.#taken}${item.slice(this.#items.length)}`;
        // Only the first worker in the line takes an item. A worker that was paused and is no longer first has lost its
        // lease, so its transaction fails.
        const claim = { put: taken, value: who, lease } as const;
        const isThere = { key: item, operator: '>', version: 0 } as const;
        const take = { when: [isThere], do: [claim, leave, { get: item }] } as const;
        const claimed = await patience.insist((limits) => store.txn(take, limits));
        const entry = claimed.results[2];
        const held = { line: taken, token: claimed.revision, ticket: taken, lease };
        if (entry !== undefined) return new Job(this.#tools, entry, held);
      }
    });
  }

  /**
   * Returns the key of the first free item, or null, and the revision from which to watch for changes. It usually needs
   * one round trip, which matters because all other workers wait meanwhile.
   */
  async #look(limits: CallLimits): Promise<{ readonly revision: number; readonly item: string | null }> {
    const first = { scan: { prefix: this.#items }, keysOnly: true, limit: FIRST_LOOK } as const;
    const look = { do: [{ scan: { prefix: this.#taken }, keysOnly: true }, first] } as const;
    const { revision, results } = await this.#tools.store.txn(look, limits);
    const [taken, items] = results;
    const names = new Set(taken.entries.map(({ key }) => key.slice(this.#taken.length)));
    const free = items.entries.find(({ key }) => !names.has(key.slice(this.#items.length)));
    const isKnown = !taken.more && (free !== undefined || !items.more);
    return { revision, item: isKnown ? (free?.key ?? null) : await this.#firstFree(limits) };
  }

  /**
   * Finds the first free item with full scans. An item released during the scans may be missed; the watch reports it.
   */
  async #firstFree(limits: CallLimits): Promise<string | null> {
    const { store } = this.#tools;
    const taken = new Set<string>();
    const terms = { keysOnly: true, ...limits };
    for await (const { key } of store.scan({ prefix: this.#taken }, terms)) {
      taken.add(key.slice(this.#taken.length));
    }
    for await (const { key } of store.scan({ prefix: this.#items }, { ...terms, limit: taken.size + 1 })) {
      if (!taken.has(key.slice(this.#items.length))) return key;
    }
    return null;
  }
}

/** An item and the right to work on it. `job.entry` is the item. */
export class Job extends Hold {
  readonly entry: Entry;
  readonly #store: Tools['store'];

  /** Use `take`. */
  constructor(tools: Tools, entry: Entry, held: Held) {
    super(tools, held);
    this.entry = entry;
    this.#store = tools.store;
  }

  /**
   * Deletes the item and releases the job. Rejects with FENCED if this worker no longer has the item. To store a result
   * atomically: `txn({ do: [{ put, value, fence: job }, { delete: job.entry.key, fence: job }] })`.
   */
  async done(options: CallOptions = {}): Promise<void> {
    await this.#store.delete(this.entry.key, { ...options, fence: this });
    await this.release();
  }
}
