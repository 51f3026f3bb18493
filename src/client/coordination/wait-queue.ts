/**
 * The wait queue of a lock. Each program creates a sequential key: a key that ends with its creation revision
 * (wire/keys/wait-queue-keys.ts). The program with the oldest sequential key holds the lock:
 *
 *   ~lock/nightly#0000000000000042   holds the lock
 *   ~lock/nightly#0000000000000057   watches 42
 *   ~lock/nightly#0000000000000061   watches 57
 *
 * Each program watches only the sequential key before its own, so that releasing the lock wakes only one program.
 */
import { QuorateError } from '../../wire/errors.ts';
import { waitQueuePrefix, toSequentialKey, type WaitQueueKind } from '../../wire/keys/wait-queue-keys.ts';
import { keyBytes, keyText } from '../arguments/keys.ts';
import type { Range } from '../arguments/ranges.ts';
import type { Value } from '../arguments/values.ts';
import type { AcquireAttempt, CoordinationContext } from './lock-handle.ts';

export function waitQueuePrefixText(kind: WaitQueueKind, name: string): string {
  return keyText(waitQueuePrefix(kind, name));
}

export function sequentialKeyText(waitQueue: string, token: number): string {
  return keyText(toSequentialKey(keyBytes(waitQueue, undefined), token));
}

/**
 * Joins the wait queue whose keys have the prefix `waitQueue`, by creating a key there. Waits until that key is the
 * oldest in the queue, and returns its creation revision, which is the fencing token.
 */
export async function enqueueAndWaitUntilFirst(
  { store }: CoordinationContext,
  waitQueue: string,
  value: Value,
  { lease, deadline }: AcquireAttempt,
): Promise<number> {
  const enqueue = { put: waitQueue, value, sequential: true, lease } as const;
  const take = { do: [enqueue, lastTwoKeysScanStep({ prefix: waitQueue })] } as const;
  const taken = await deadline.retry((limits) => store.txn(take, limits));
  const token = taken.revision;
  const mine = sequentialKeyText(waitQueue, token);
  let { revision } = taken;
  let [, last] = taken.results;
  for (;;) {
    const [own, before] = last.entries;
    if (own?.key !== mine)
      throw new QuorateError('LEASE_NOT_FOUND', 'the place among the waiting programs is gone');
    lease.lost.throwIfAborted();
    if (before === undefined) return token;
    await deadline.waitForChange({ in: before.key, from: revision + 1, filter: 'deletes' }, lease.lost);
    const query = { do: [lastTwoKeysScanStep({ start: waitQueue, end: `${mine}\0` })] } as const;
    const seen = await deadline.repeat((limits) => store.txn(query, limits));
    ({ revision } = seen);
    [last] = seen.results;
  }
}

function lastTwoKeysScanStep<R extends Range>(
  range: R,
): { scan: R; reverse: true; limit: 2; keysOnly: true } {
  return { scan: range, reverse: true, limit: 2, keysOnly: true };
}
