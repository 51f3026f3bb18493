import { DEFAULT_LIMITS } from '../../wire/defaults.ts';
import { parseWaitQueue } from '../../wire/keys/wait-queue-keys.ts';
import { printAs } from '../arguments/print.ts';
import { type TimeoutAndSignal, checkOptionNames, checkInteger } from '../arguments/checked-options.ts';
import {
  type AcquireAttempt,
  acquireWithLease,
  LockHandle,
  type LockOptions,
  type CoordinationContext,
} from './lock-handle.ts';
import { withNameInError } from './named-errors.ts';
import { waitQueuePrefixText, sequentialKeyText } from './wait-queue.ts';
import { WaitDeadline, type WaitOptions } from './wait-deadline.ts';

/**
 * A gate at which programs wait while any program holds it closed. One program closes it with
 * `await using closed = await gate.hold()`, and other programs call `await gate.wait()`.
 */
export class Gate {
  readonly #context: CoordinationContext;
  readonly #waitQueue: string;

  static {
    printAs(this, (it) => ({ name: parseWaitQueue(it.#waitQueue)?.name }));
  }

  /** Internal: programs call `db.barrier(name)` instead. */
  constructor(context: CoordinationContext, name: string) {
    this.#context = context;
    this.#waitQueue = waitQueuePrefixText('barrier', name);
  }

  /** Closes the gate until the returned handle is released. Several programs can hold the gate at the same time. */
  async hold(options: LockOptions = {}): Promise<LockHandle> {
    return await acquireWithLease(
      this.#context,
      this.#waitQueue,
      options,
      async ({ lease, deadline, who }) => {
        const putOptions = { sequential: true, lease } as const;
        const { revision } = await deadline.retry((limits) =>
          this.#context.store.put(this.#waitQueue, who, { ...putOptions, ...limits }),
        );
        lease.lost.throwIfAborted();
        const key = sequentialKeyText(this.#waitQueue, revision);
        return new LockHandle(this.#context, { waitQueue: key, token: revision, sequentialKey: key, lease });
      },
    );
  }

  /** Resolves when no program holds the gate. */
  async wait(options: WaitOptions = {}): Promise<void> {
    checkOptionNames('call', options);
    const deadline = new WaitDeadline(this.#context.calls, this.#waitQueue, options);
    await withNameInError(this.#waitQueue, this.#waitUntilOpen(deadline));
  }

  async #waitUntilOpen(deadline: WaitDeadline): Promise<void> {
    const { store } = this.#context;
    for (;;) {
      const query = { do: [{ scan: { prefix: this.#waitQueue }, limit: 1, keysOnly: true }] } as const;
      const { revision, results } = await deadline.repeat((limits) => store.txn(query, limits));
      const holder = results[0]?.entries[0];
      if (holder === undefined) return;
      await deadline.waitForChange({ in: holder.key, from: revision + 1, filter: 'deletes' });
    }
  }
}

/**
 * A barrier at which `parties` programs wait for each other. For example, `await db.barrier('start', 3).wait()`
 * resolves in three programs as soon as the third has called it. The next three programs can then reuse the barrier.
 */
export class Barrier {
  readonly #context: CoordinationContext;
  readonly #waitQueue: string;
  readonly #parties: number;

  static {
    printAs(this, (it) => ({ name: parseWaitQueue(it.#waitQueue)?.name, parties: it.#parties }));
  }

  /** Internal: programs call `db.barrier(name, parties)` instead. */
  constructor(context: CoordinationContext, name: string, parties: number) {
    this.#context = context;
    this.#waitQueue = waitQueuePrefixText('barrier', name);
    this.#parties = checkInteger('parties', parties, 1);
  }

  /** Waits until `parties` programs are waiting. Programs that die or give up while waiting do not count. */
  async wait(options: LockOptions = {}): Promise<void> {
    await acquireWithLease(this.#context, this.#waitQueue, options, async (attempt) => {
      const { lease, deadline, who } = attempt;
      const putOptions = { sequential: true, lease } as const;
      const { revision } = await deadline.retry((limits) =>
        this.#context.store.put(this.#waitQueue, who, { ...putOptions, ...limits }),
      );
      const mine = sequentialKeyText(this.#waitQueue, revision);
      try {
        await this.#waitOrOpenBarrier(mine, attempt);
        // This program's key at the barrier was deleted, either because the barrier opened or because the lease
        // expired. If the lease expired, `revoke` throws. Otherwise the barrier opened.
        await lease.revoke();
      } catch (error) {
        // The barrier may have opened for this program despite the error. In that case, report success: the other
        // parties have moved on, so a retry would wait for them in vain.
        if (!(await this.#didOpenDespiteError(mine, revision, attempt))) throw error;
      }
    });
  }

  async #waitOrOpenBarrier(mine: string, { lease, deadline }: AcquireAttempt): Promise<void> {
    const { store } = this.#context;
    for (;;) {
      const own = await deadline.repeat((limits) => store.read(mine, limits));
      if (own.entry === undefined) return;
      const sequentialKeys = await deadline.repeat((limits) => this.#scanWaiterKeys(limits));
      const last = sequentialKeys[this.#parties - 1];
      if (last === undefined) {
        await deadline.waitForChange({ in: mine, from: own.revision + 1, filter: 'deletes' }, lease.lost);
        continue;
      }
      // All parties have arrived, and each has a sequential key at the barrier. Open the barrier by deleting these keys
      // in one transaction, provided that they still exist. A transaction has at most `maxTxnOps` comparisons,
      // so only that many keys are checked.
      const here = sequentialKeys.slice(0, DEFAULT_LIMITS.maxTxnOps);
      const when = here.map((key) => ({ key, operator: '>', version: 0 }) as const);
      const pass = { when, do: [{ delete: { start: this.#waitQueue, end: `${last}\0` } }] } as const;
      await deadline.repeat((limits) => store.txn(pass, limits));
    }
  }

  /**
   * Checks, after a failed wait, whether the barrier nevertheless opened for this program. `mine` is the key that this
   * program created when it arrived, and `taken` is the revision of that key. Returns false if the check times out.
   */
  async #didOpenDespiteError(
    mine: string,
    taken: number,
    { lease, deadline }: AcquireAttempt,
  ): Promise<boolean> {
    const cleanup = deadline.forCleanup();
    try {
      // Revoke the lease before checking whether the barrier opened. Revoking deletes this program's key, so the
      // barrier cannot open for this program after the check.
      await cleanup.revoke(lease);
      return await cleanup.repeat((limits) => this.#wasDeletedWithOthers(mine, taken, limits));
    } catch {
      return false;
    }
  }

  /**
   * Whether the barrier opened for this program, whose key at the barrier is `sequentialKey`. Opening the barrier
   * deletes the keys of all parties in one revision, whereas an expired or revoked lease deletes only one key. So this
   * method checks whether `sequentialKey` was deleted together with other keys.
   */
  async #wasDeletedWithOthers(
    sequentialKey: string,
    taken: number,
    limits: TimeoutAndSignal,
  ): Promise<boolean> {
    const { store, calls } = this.#context;
    if ((await store.read(sequentialKey, limits)).entry !== undefined) return false;
    const terms = { from: taken + 1, filter: 'deletes', ...limits } as const;
    const deletions = store.watch({ prefix: this.#waitQueue }, terms);
    let together = 0;
    const find = async (): Promise<void> => {
      for await (const { events } of deletions) {
        if (!events.some(({ key }) => key === sequentialKey)) continue;
        together = events.length;
        return;
      }
    };
    try {
      await calls.waitAtMost(find(), limits);
    } finally {
      // `await using` would also close the watch, but compilers translate it into a large amount of helper code.
      deletions.close();
    }
    return together >= Math.min(2, this.#parties);
  }

  /** Returns the keys of the programs that wait at the barrier, oldest first. Returns at most `parties` keys. */
  async #scanWaiterKeys(limits: TimeoutAndSignal): Promise<readonly string[]> {
    const range = { prefix: this.#waitQueue };
    const terms = { limit: this.#parties, keysOnly: true, ...limits };
    const keys: string[] = [];
    for await (const { key } of this.#context.store.scan(range, terms)) keys.push(key);
    return keys;
  }
}
