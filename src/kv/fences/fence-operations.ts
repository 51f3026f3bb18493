/** Checks the fencing tokens of writes, and executes the operations and queries on fenced prefixes. */

import type { FenceName, OperationHandlers } from '../../ops/index.ts';
import type { KeyAccess } from '../../ops/spec.ts';
import { declaredKeyAccessesOf, touchedRangeOf } from '../../ops/touched-keys.ts';
import type {
  Fence,
  FencedPrefixWithCreator,
  MetadataQuery,
  MetadataResult,
  Revision,
  StepFailure,
  WriteOperation,
} from '../contract/operation-and-query-types.ts';
import type { PageLimits, QueryContext } from '../contract/request.ts';
import type { StateWithTables } from '../entry/apply-progress.ts';
import type { RecordTable } from '../records/record-table.ts';
import { keyToLatin1, toLatin1Range } from '../tables/key-text.ts';
import type { FenceTable } from './fence-table.ts';

/** The part of the state that fences use. */
type FenceState = StateWithTables<{ readonly fences: FenceTable; readonly records: RecordTable }>;

/**
 * Returns a `FENCED` failure if the write's fencing token is stale or missing; null if the write may proceed.
 * Every write passes through this check. TTL expiry, the deletion of a lease's keys, and job state changes
 * bypass it.
 */
export function checkFence(state: FenceState, operation: WriteOperation): StepFailure | null {
  const { fence } = operation;
  if (fence === undefined && state.tables.fences.size === 0) return null;
  const waitQueue = fence === undefined ? null : keyToLatin1(fence.waitQueue);
  if (fence !== undefined && !isTokenCurrent(state, fence)) {
    return fencedFailure(state, keyToLatin1(fence.waitQueue));
  }
  for (const access of declaredKeyAccessesOf(operation)) {
    // A range delete may lack the fencing tokens of several locks. Sort the locks, so that every node reports
    // the same one: the insertion order of the fences can differ between nodes.
    const [missing] = [...requiredLockPrefixes(state, access)]
      .filter((needed) => needed !== waitQueue)
      .toSorted();
    if (missing === undefined) continue;
    state.tables.fences.recordFencedWrite(keyToLatin1(access.key), missing, state.clusterTimeMs);
    return fencedFailure(state, missing);
  }
  return null;
}

const NONE: readonly string[] = [];

/** Returns the locks whose fencing tokens the access needs, each as the key prefix of its wait queue. */
function requiredLockPrefixes(state: FenceState, access: KeyAccess): Iterable<string> {
  const { fences } = state.tables;
  if (fences.size === 0 || access.does === 'read') return NONE;
  if (access.does === 'delete') return fences.waitQueuesForRange(toLatin1Range(touchedRangeOf(access)));
  const waitQueue = fences.waitQueueForKey(keyToLatin1(access.key));
  return waitQueue === null ? NONE : [waitQueue];
}

function fencedFailure(state: FenceState, waitQueue: string): StepFailure {
  return { code: 'FENCED', current: currentTokenOf(state, waitQueue) };
}

function isTokenCurrent(state: FenceState, { waitQueue, token }: Fence): boolean {
  return currentTokenOf(state, keyToLatin1(waitQueue)) === token;
}

/**
 * Returns the fencing token of the lock's current holder. Returns null if the lock is free, or if its first
 * sequential key comes from a backup: the old cluster may have given the lock to another client after the
 * backup.
 */
function currentTokenOf(state: FenceState, waitQueue: string): Revision | null {
  const { records } = state.tables;
  const [first] = records.keys({ start: waitQueue, end: null }, false, 1);
  if (first?.startsWith(waitQueue) !== true) return null;
  const token = records.createRevision(records.rowOf(first));
  return token > state.origin.revision ? token : null;
}

export const FENCE_HANDLERS: OperationHandlers<FenceState, FenceName> = {
  fenceSet: (state, operation) => {
    const { fences } = state.tables;
    const { revision, principal } = state;
    const isOwn = fences.creatorOf(keyToLatin1(operation.prefix)) === principal;
    const failure = isOwn ? null : fences.quotas.checkQuota('TOO_MANY_FENCES', state);
    if (failure !== null) return { type: 'failure', revision, failure };
    fences.set({ ...operation, principal });
    return { type: 'fenceSet', revision };
  },
  fenceRemove: ({ tables, revision }, { prefix }) => ({
    type: 'fenceRemove',
    revision,
    removed: tables.fences.remove(keyToLatin1(prefix)),
  }),
};

export function verifyFence(
  state: FenceState,
  query: MetadataQuery<'fenceVerify'>,
): MetadataResult<'fenceVerify'> {
  const current = currentTokenOf(state, keyToLatin1(query.waitQueue));
  return { type: 'fenceVerify', holds: current === query.token, current };
}

export function listFences(
  state: FenceState,
  query: MetadataQuery<'fenceList'>,
  { limits }: QueryContext,
): MetadataResult<'fenceList'> {
  const after = query.after === null ? null : keyToLatin1(query.after);
  const all = state.tables.fences.list();
  const left = all.filter(({ prefix }) => after === null || keyToLatin1(prefix) > after);
  const fences = fencesWithinPageLimits(left, limits);
  return { type: 'fenceList', fences, more: fences.length < left.length };
}

/**
 * Returns the leading fences that fit within the page limits. Always includes the first fence, even if it is
 * too large.
 */
function fencesWithinPageLimits(
  fences: readonly FencedPrefixWithCreator[],
  { maxPageRecords, maxPageBytes }: PageLimits,
): FencedPrefixWithCreator[] {
  let bytes = 0;
  const end = fences.findIndex(({ prefix, waitQueue }, number) => {
    bytes += prefix.length + waitQueue.length;
    return number === maxPageRecords || (number > 0 && bytes > maxPageBytes);
  });
  return fences.slice(0, end < 0 ? fences.length : end);
}
