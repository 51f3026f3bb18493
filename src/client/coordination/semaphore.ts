/**
 * Implements semaphores. A client takes a free permit at once if nobody waits. Otherwise, the first waiting
 * client waits for a free permit, and each of the others for its predecessor:
 *
 *   ~semaphore/exports#held/0000000000000042   has a permit
 *   ~semaphore/exports#next/0000000000000057   waits for a permit
 *   ~semaphore/exports#next/0000000000000061   waits for 57
 */
import { parseWaitQueue } from '../../wire/keys/wait-queue-keys.ts';
import { checkInteger, LOCK_OPTIONS } from '../arguments/checked-options.ts';
import { defineMethods } from '../arguments/methods.ts';
import { defineCustomInspect } from '../arguments/print.ts';
import { toTxn } from '../keyspace/txn-encode.ts';
import { txnResult } from '../keyspace/txn-results.ts';
import type { PutStep, TxnResult } from '../keyspace/txn-types.ts';
import type { Call } from '../requests/call.ts';
import { unwrapWriteResponse } from '../requests/responses.ts';
import {
  type AcquireAttempt,
  acquireWithLease,
  type CoordinationContext,
  LockHandle,
  type LockOptions,
} from './lock-handle.ts';
import {
  type Joined,
  joinSteps,
  sequentialKeyText,
  waitQueuePrefixText,
  waitUntilFirst,
} from './wait-queue.ts';

type Take = readonly [PutStep];
type Join = ReturnType<typeof joinSteps>;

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
    defineMethods(this, {
      acquire: ['async', 1, LOCK_OPTIONS],
    });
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
    return await acquireWithLease(this.#context, this.#context.root.waiting(options), options, {
      operation: 'acquire',
      waitQueue: this.#waitQueue,
      join: ({ lease, label }, call) => this.#takeOrJoin(call, lease, label),
      acquire: async (first, attempt) => {
        const token = first.succeeded ? first.revision : await this.#takeInTurn(first, attempt);
        const key = sequentialKeyText(this.#held, token);
        return new LockHandle(this.#context, {
          waitQueue: key,
          token,
          sequentialKey: key,
          lease: attempt.lease,
        });
      },
    });
  }

  /** Succeeds with a permit if one is free and nobody waits. Otherwise joins the wait queue. */
  async #takeOrJoin(call: Call, lease: bigint, label: string): Promise<TxnResult<Take, Join>> {
    const { view } = this.#context;
    const txn = { do: [this.#permit(lease, label)], otherwise: joinSteps(this.#next, label, lease) };
    // The SDK's `txn` cannot compare the number of keys.
    const hasFewer = (prefix: string, number: number) =>
      ({ target: view.range({ prefix }), operator: '<', operand: { type: 'count', number } }) as const;
    const operation = {
      ...toTxn(txn, view),
      when: [hasFewer(this.#next, 1), hasFewer(this.#held, this.#permits)],
    };
    const response = await call.write(operation);
    return txnResult<Take, Join, Uint8Array>(txn, unwrapWriteResponse('txn', response, operation), view);
  }

  /** Waits in the wait queue, takes a permit, and returns its fencing token. */
  async #takeInTurn(joined: Joined, attempt: AcquireAttempt): Promise<number> {
    const { lease, waiter, label } = attempt;
    const first = await waitUntilFirst(this.#context, this.#next, joined, attempt);
    await this.#waitForPermit(attempt);
    const take = {
      do: [this.#permit(lease.id, label), { delete: first.sequentialKey, fence: first }],
    } as const;
    return (await waiter.retry((call) => this.#context.store(call).txn(take))).revision;
  }

  #permit(lease: bigint, label: string): PutStep {
    return { put: this.#held, value: label, sequential: true, lease };
  }

  /**
   * While a client waits, only the first one takes a permit, so the number of holders can only fall
   * meanwhile.
   */
  async #waitForPermit({ lease, waiter }: AcquireAttempt): Promise<void> {
    const held = { prefix: this.#held };
    for (;;) {
      const { results, revision } = await waiter.repeat((call) =>
        this.#context.store(call).txn({ do: [{ count: held }] }),
      );
      let [holders] = results;
      const until = (): boolean => (holders -= 1) < this.#permits;
      if (holders >= this.#permits) {
        await waiter.waitForDeletions({ range: held, revision, until }, lease.lost);
      }
      if (holders < this.#permits) return;
    }
  }
}
