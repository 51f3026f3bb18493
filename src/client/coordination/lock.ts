/** Implements `lock`, `tryLock` and `withLock`. */
import { QuorateError } from '../../wire/errors.ts';
import { fromApplication } from '../arguments/caller-stack.ts';
import { checkFunction } from '../arguments/checked-options.ts';
import { acquireWithLease, type CoordinationContext, LockHandle, type LockOptions } from './lock-handle.ts';
import { joinSteps, sequentialKeyText, waitQueuePrefixText, waitUntilFirst } from './wait-queue.ts';

export async function lock(
  context: CoordinationContext,
  name: string,
  options: LockOptions,
): Promise<LockHandle> {
  const waitQueue = waitQueuePrefixText('lock', name);
  return await acquireWithLease(context, context.root.waiting(options), options, {
    operation: 'lock',
    waitQueue,
    join: ({ lease, label }, call) => context.store(call).txn({ do: joinSteps(waitQueue, label, lease) }),
    acquire: async (joined, attempt) =>
      new LockHandle(context, await waitUntilFirst(context, waitQueue, joined, attempt)),
  });
}

/** Joins the wait queue only if it is empty, so a failed try neither passes nor delays a waiting client. */
export async function tryLock(
  context: CoordinationContext,
  name: string,
  options: LockOptions,
): Promise<LockHandle | undefined> {
  const waitQueue = waitQueuePrefixText('lock', name);
  return await acquireWithLease(context, context.root.with(options), options, {
    operation: 'tryLock',
    waitQueue,
    join: ({ lease, label }, call) => {
      const put = { put: waitQueue, value: label, sequential: true, lease } as const;
      return context.store(call).txn({ when: [{ prefix: waitQueue, version: 0 }], do: [put] });
    },
    acquire: ({ succeeded, revision }, { lease }) => {
      const sequentialKey = sequentialKeyText(waitQueue, revision);
      if (succeeded) return new LockHandle(context, { waitQueue, token: revision, sequentialKey, lease });
      // The lease has no key, so the caller need not wait for its revocation. A closing client does.
      void lease.end();
      return undefined;
    },
  });
}

export async function withLock<Result>(
  context: CoordinationContext,
  name: string,
  work: (lock: LockHandle) => Result | Promise<Result>,
  options: LockOptions,
): Promise<Result> {
  checkFunction('the second argument of withLock', work);
  return await context.root.driver.trace('withLock', waitQueuePrefixText('lock', name), async () => {
    const held = await lock(context, name, options);
    try {
      const result = await work(held);
      if (!held.lost.aborted) return result;
      const cause: unknown = held.lost.reason;
      const why = QuorateError.is(cause) ? cause.message : String(cause);
      throw new QuorateError('LOCK_LOST', `lock lost before the callback finished: ${why}`, { cause });
    } catch (error) {
      throw fromApplication(error);
    } finally {
      await held.release();
    }
  });
}
