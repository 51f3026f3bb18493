/**
 * The rules for requests that their field types do not express. Only nodes decode requests, so this table is
 * separate from the descriptions, which every web page with the SDK loads.
 */
import { MAX_RENEWED_LOGINS } from './access.ts';
import { EVENT_LOG_KINDS, MAX_DATE_MS, MAX_EVENT_LOG_DETAILS_BYTES } from './event-log.ts';
import { MAX_FENCE_KEY_BYTES } from './fences.ts';
import { MAX_IMPORTED_NUMBER } from './imports.ts';
import type { OperationOf, OpName } from './index.ts';
import { MAX_LEASES_HARD_LIMIT } from './leases.ts';
import { checkQueueKeyLifetime } from './queue-records.ts';
import { DEDUP_DIRECTORY, MAX_JOBS_PER_TAKE } from './queues.ts';
import { NO_LEASE } from './records.ts';
import type { OperationLimits } from './spec.ts';

type Check<N extends OpName> = (request: OperationOf<N>, limits: OperationLimits) => string | null;

const CHECKS: { readonly [N in OpName]?: Check<N> } = {
  put: ({ key, lease, ttlMs }) =>
    lease !== undefined && ttlMs !== undefined && !(lease === 'keep' && ttlMs === 'keep')
      ? 'a key cannot have both a lease and a TTL'
      : checkQueueKeyLifetime(key, { lease, ttlMs }),
  increment: ({ key, ttlMs }) => checkQueueKeyLifetime(key, { ttlMs }),
  fenceSet: ({ prefix, waitQueue }) => {
    if (Math.max(prefix.length, waitQueue.length) > MAX_FENCE_KEY_BYTES) {
      return `a fenced prefix and its lock name must not exceed ${MAX_FENCE_KEY_BYTES} bytes`;
    }
    // If one began with the other, a client could need the lock's token to add its own key to the wait queue.
    return prefix.every((byte, at) => byte === (waitQueue[at] ?? byte))
      ? 'the fenced prefix must not overlap the keys of its own lock or election'
      : null;
  },
  loginRenew: ({ ids }) => (ids.length <= MAX_RENEWED_LOGINS ? null : 'too many login tokens'),
  eventLogWrite: ({ kind, atMs, details }) =>
    kind < EVENT_LOG_KINDS.length && atMs <= MAX_DATE_MS && details.length <= MAX_EVENT_LOG_DETAILS_BYTES
      ? null
      : 'an event log record requires a valid kind, a timestamp, and at most 4 KiB of details',
  leaseLimitSet: ({ maxLeases }) =>
    maxLeases >= 1 && maxLeases <= MAX_LEASES_HARD_LIMIT
      ? null
      : `the lease limit must be from 1 to ${MAX_LEASES_HARD_LIMIT}`,
  importBatch({ leases, records }) {
    if (leases.some(({ id }) => id === NO_LEASE)) return 'imported lease ID cannot be 0';
    if (records.some(({ modRevision, version }) => Math.max(modRevision, version) > MAX_IMPORTED_NUMBER)) {
      return 'imported versions and revisions must be at most 4e15';
    }
    const areValid = records.every(
      ({ createRevision, modRevision, version }) =>
        createRevision >= 1 && modRevision >= createRevision && version >= 1,
    );
    return areValid
      ? null
      : 'an imported record requires version >= 1 and 1 <= createRevision <= modRevision';
  },
  importFinish: ({ revision }) =>
    revision <= MAX_IMPORTED_NUMBER ? null : 'an imported revision must be at most 4e15',
  queuePush: ({ key, dedupId }, { maxKeyBytes }) =>
    key.length + DEDUP_DIRECTORY.length + dedupId.length <= maxKeyBytes
      ? null
      : `queue name and dedupId exceed the key size limit of ${maxKeyBytes} bytes`,
  queueTake: ({ ends }) =>
    ends.length <= MAX_JOBS_PER_TAKE ? null : `a request can finish at most ${MAX_JOBS_PER_TAKE} jobs`,
};

/**
 * Returns why the request is invalid, or null. It also runs when an entry is read from the log, without limits,
 * so a later version must not make a check stricter.
 */
export function checkRequest<N extends OpName>(
  type: N,
  request: OperationOf<N>,
  limits: OperationLimits,
): string | null {
  return CHECKS[type]?.(request, limits) ?? null;
}
