/**
 * The wait queue of a lock. Each client creates a sequential key: a key that ends with its creation revision
 * (wire/keys/wait-queue-keys.ts). The client with the oldest sequential key holds the lock:
 *
 *   ~lock/nightly#0000000000000042   holds the lock
 *   ~lock/nightly#0000000000000057   watches 42 to 57
 *   ~lock/nightly#0000000000000061   watches 42 to 61
 *
 * No key can appear before an existing one. So a client that knows all keys before its own holds the lock as
 * soon as it has seen their deletions, without another request. A client further back watches only the
 * nearest keys, and reads again when one is deleted. So a release wakes at most `WATCHED_AHEAD` clients,
 * however many wait.
 */
import { QuorateError } from '../../wire/errors.ts';
import { toSequentialKey, type WaitQueueKind, waitQueuePrefix } from '../../wire/keys/wait-queue-keys.ts';
import { keyBytes, keyText } from '../arguments/keys.ts';
import type { Value } from '../arguments/values.ts';
import type { PutStep, ScanPage, ScanStep } from '../keyspace/txn-types.ts';
import type { AcquireAttempt, AcquiredLock, CoordinationContext } from './lock-handle.ts';

/** How many keys before its own a client watches. With three, it has two holders' time for its last read. */
const WATCHED_AHEAD = 3;
const LAST_KEYS = { reverse: true, limit: WATCHED_AHEAD + 1, keysOnly: true } as const;

export function waitQueuePrefixText(kind: WaitQueueKind, name: string): string {
  return keyText(waitQueuePrefix(kind, name));
}

export function sequentialKeyText(waitQueue: string, token: number): string {
  return keyText(toSequentialKey(keyBytes(waitQueue), token));
}

/** The result of `joinSteps`. */
export interface Joined {
  readonly revision: number;
  readonly results: readonly [unknown, ScanPage];
}

/** Returns the steps of a transaction that creates a key in the wait queue, and reads the keys before it. */
export function joinSteps(waitQueue: string, value: Value, lease: bigint): readonly [PutStep, ScanStep] {
  return [
    { put: waitQueue, value, sequential: true, lease },
    { scan: { prefix: waitQueue }, ...LAST_KEYS },
  ];
}

/** Waits until the key that `joinSteps` has created is the oldest with the prefix `waitQueue`. */
export async function waitUntilFirst(
  { store }: CoordinationContext,
  waitQueue: string,
  { revision: token, results }: Joined,
  { lease, waiter }: AcquireAttempt,
): Promise<AcquiredLock> {
  const own = sequentialKeyText(waitQueue, token);
  const end = `${own}\0`;
  const query = { do: [{ scan: { start: waitQueue, end }, ...LAST_KEYS }] } as const;
  let seen = { revision: token, page: results[1] };
  for (;;) {
    const { entries } = seen.page;
    const keys = new Set(entries.map(({ key }) => key));
    const watched = new Set(keys);
    const range = { start: entries.slice(1).at(-1)?.key ?? waitQueue, end };
    let knowsAll = !seen.page.more;
    const isDecided = (): boolean => !keys.has(own) || (knowsAll && keys.size === 1);
    const readAgain = async (): Promise<void> => {
      const [page] = (await store(waiter.call).txn(query)).results;
      for (const key of keys) if (!page.entries.some((entry) => entry.key === key)) keys.delete(key);
      knowsAll = !page.more && page.entries.every(({ key }) => watched.has(key));
    };
    let reading: Promise<void> | undefined;
    // The watch stays open during the read, because it usually covers all keys that are left.
    const until = async (key: string): Promise<boolean> => {
      keys.delete(key);
      if (!knowsAll && keys.has(own)) await (reading ??= readAgain());
      return !knowsAll || isDecided();
    };
    if (!isDecided()) await waiter.waitForDeletions({ range, revision: seen.revision, until }, lease.lost);
    if (!keys.has(own)) throw new QuorateError('LEASE_NOT_FOUND', 'position in the wait queue was lost');
    lease.lost.throwIfAborted();
    if (isDecided()) return { waitQueue, token, sequentialKey: own, lease };
    const read = await waiter.repeat((call) => store(call).txn(query));
    seen = { revision: read.revision, page: read.results[0] };
  }
}
