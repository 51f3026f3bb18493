/**
 * Implements semaphores. The first waiting client waits for a free permit, and each of the others for its
 * predecessor:
 *
 *   ~semaphore/exports#held/0000000000000042   has a permit
 *   ~semaphore/exports#next/0000000000000057   waits for a permit
 *   ~semaphore/exports#next/0000000000000061   waits for 57
 */
import { parseWaitQueue } from '../../wire/keys/wait-queue-keys.ts';
import { reportCallers } from '../arguments/caller-stack.ts';
import { checkArguments, checkInteger } from '../arguments/checked-options.ts';
import { defineCustomInspect } from '../arguments/print.ts';
import {
  type AcquireAttempt,
  acquireWithLease,
  type CoordinationContext,
  LockHandle,
  type LockOptions,
} from './lock-handle.ts';
import { enqueueAndWaitUntilFirst, sequentialKeyText, waitQueuePrefixText } from './wait-queue.ts';

/**
 * A lock that a limited number of clients can hold at a time, returned by `db.semaphore`.
 *
 * @example
 * ```ts
 * await using permit = await db.semaphore('exports', 3).acquire();
 * ```
 */
export class Semaphore {
  readonly #context: CoordinationContext;
  readonly #waitQueue: string;
  readonly #permits: number;
  readonly #held: string;
  readonly #next: string;

  static {
    reportCallers(this);
    defineCustomInspect(this, (it) => ({ name: parseWaitQueue(it.#waitQueue)?.name, permits: it.#permits }));
  }

  /** Applications call `db.semaphore` instead. @internal */
  constructor(context: CoordinationContext, name: string, permits: number) {
    this.#context = context;
    this.#waitQueue = waitQueuePrefixText('semaphore', name);
    this.#permits = checkInteger('permits', permits, 1);
    this.#held = `${this.#waitQueue}held/`;
    this.#next = `${this.#waitQueue}next/`;
  }

  /**
   * Waits for a permit. Clients get permits in the order in which they called `acquire`.
   *
   * @param options - The TTL, the name of the holder, and how long to wait.
   * @returns The permit, which is released and used for fencing like a lock.
   * @throws
   * - `TIMEOUT` if no permit became available within `timeoutMs`.
   * - `TOO_MANY_LEASES` if the client's principal has reached its lease quota.
   */
  async acquire(options: LockOptions = {}): Promise<LockHandle> {
    checkArguments('hold', arguments, 1);
    return await acquireWithLease(this.#context, 'acquire', this.#waitQueue, options, async (attempt) => {
      const { lease, deadline, label } = attempt;
      const first = await enqueueAndWaitUntilFirst(this.#context, this.#next, label, attempt);
      await this.#waitForPermit(attempt);
      const permit = { put: this.#held, value: label, sequential: true, lease } as const;
      const take = { do: [permit, { delete: first.sequentialKey, fence: first }] } as const;
      const { revision: token } = await deadline.retry((limits) => this.#context.store.txn(take, limits));
      const key = sequentialKeyText(this.#held, token);
      return new LockHandle(this.#context, { waitQueue: key, token, sequentialKey: key, lease });
    });
  }

  /** Only the first waiting client takes a permit, so the number of holders can only fall meanwhile. */
  async #waitForPermit({ lease, deadline }: AcquireAttempt): Promise<void> {
    const held = { prefix: this.#held };
    for (;;) {
      const { results, revision } = await deadline.repeat((limits) =>
        this.#context.store.txn({ do: [{ count: held }] }, limits),
      );
      let [holders] = results;
      const until = (): boolean => (holders -= 1) < this.#permits;
      if (holders >= this.#permits) {
        await deadline.waitForDeletions({ range: held, revision, until }, lease.lost);
      }
      if (holders < this.#permits) return;
    }
  }
}
