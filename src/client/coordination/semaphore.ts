import { parseWaitQueue } from '../../wire/keys/wait-queue-keys.ts';
import { printAs } from '../arguments/print.ts';
import { checkInteger } from '../arguments/checked-options.ts';
import {
  LockHandle,
  acquireWithLease,
  type AcquireAttempt,
  type LockOptions,
  type CoordinationContext,
} from './lock-handle.ts';
import { waitQueuePrefixText, sequentialKeyText, enqueueAndWaitUntilFirst } from './wait-queue.ts';

/**
 * A lock that several programs can hold at once: `await using permit = await db.semaphore('exports', 3).acquire()`.
 * Waiting programs form a queue. The first waits for a free permit, and each of the others waits for its predecessor:
 *
 *   ~semaphore/exports#held/0000000000000042   has a permit
 *   ~semaphore/exports#next/0000000000000057   waits for a permit
 *   ~semaphore/exports#next/0000000000000061   waits for 57
 */
export class Semaphore {
  readonly #context: CoordinationContext;
  readonly #waitQueue: string;
  readonly #permits: number;
  readonly #held: string;
  readonly #next: string;

  static {
    printAs(this, (it) => ({ name: parseWaitQueue(it.#waitQueue)?.name, permits: it.#permits }));
  }

  /** Internal: programs call `db.semaphore` instead. */
  constructor(context: CoordinationContext, name: string, permits: number) {
    this.#context = context;
    this.#waitQueue = waitQueuePrefixText('semaphore', name);
    this.#permits = checkInteger('permits', permits, 1);
    this.#held = `${this.#waitQueue}held/`;
    this.#next = `${this.#waitQueue}next/`;
  }

  /** Waits for a permit. Programs get permits in the order in which they called `acquire`. */
  async acquire(options: LockOptions = {}): Promise<LockHandle> {
    return await acquireWithLease(this.#context, this.#waitQueue, options, async (attempt) => {
      const token = await enqueueAndWaitUntilFirst(this.#context, this.#next, attempt.who, attempt);
      await this.#waitForPermit(attempt);
      const first = { waitQueue: this.#next, token };
      const permit = { put: this.#held, value: attempt.who, sequential: true, lease: attempt.lease } as const;
      const leave = { delete: sequentialKeyText(this.#next, token), fence: first };
      const take = { do: [permit, leave] } as const;
      const { revision } = await attempt.deadline.retry((limits) => this.#context.store.txn(take, limits));
      const key = sequentialKeyText(this.#held, revision);
      return new LockHandle(this.#context, {
        waitQueue: key,
        token: revision,
        sequentialKey: key,
        lease: attempt.lease,
      });
    });
  }

  async #waitForPermit({ lease, deadline }: AcquireAttempt): Promise<void> {
    const held = { prefix: this.#held };
    for (;;) {
      const { results, revision } = await deadline.repeat((limits) =>
        this.#context.store.txn({ do: [{ count: held }] }, limits),
      );
      if (results[0] < this.#permits) return;
      await deadline.waitForChange({ in: held, from: revision + 1, filter: 'deletes' }, lease.lost);
    }
  }
}
