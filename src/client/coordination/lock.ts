/** Implements `lock`, `tryLock` and `withLock`. */
import { QuorateError } from '../../wire/errors.ts';
import { fromApplication } from '../arguments/caller-stack.ts';
import { checkFunction } from '../arguments/checked-options.ts';
import { acquireWithLease, type CoordinationContext, LockHandle, type LockOptions } from './lock-handle.ts';
import { enqueueAndWaitUntilFirst, sequentialKeyText, waitQueuePrefixText } from './wait-queue.ts';

export async function lock(
  context: CoordinationContext,
  name: string,
  options: LockOptions,
): Promise<LockHandle> {
  const waitQueue = waitQueuePrefixText('lock', name);
  return await acquireWithLease(context, 'lock', waitQueue, options, async (attempt) => {
    return new LockHandle(
      context,
      await enqueueAndWaitUntilFirst(context, waitQueue, attempt.label, attempt),
    );
  });
}

/** Joins the wait queue only if it is empty, so a failed try neither passes nor delays a waiting client. */
export async function tryLock(
  context: CoordinationContext,
  name: string,
  options: LockOptions,
): Promise<LockHandle | undefined> {
  const waitQueue = waitQueuePrefixText('lock', name);
  const limited = context.calls.withLimits(options);
  return await acquireWithLease(
    context,
    'tryLock',
    waitQueue,
    limited,
    async ({ lease, deadline, label }) => {
      const take = {
        when: [{ prefix: waitQueue, version: 0 }],
        do: [{ put: waitQueue, value: label, sequential: true, lease }],
      } as const;
      const { succeeded, revision } = await deadline.retry((limits) => context.store.txn(take, limits));
      lease.lost.throwIfAborted();
      const sequentialKey = sequentialKeyText(waitQueue, revision);
      if (succeeded) return new LockHandle(context, { waitQueue, token: revision, sequentialKey, lease });
      await context.calls.waitAtMost(lease.end(), deadline.forCleanup().limits());
      return undefined;
    },
  );
}

export async function withLock<Result>(
  context: CoordinationContext,
  name: string,
  work: (lock: LockHandle) => Result | Promise<Result>,
  options: LockOptions,
): Promise<Result> {
  checkFunction('the second argument of withLock', work);
  return await context.calls.driver.trace('withLock', waitQueuePrefixText('lock', name), async () => {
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
