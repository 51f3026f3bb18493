/** Executes the operations and queries of leases. */
import type { HandlerResult, OperationHandlers, LeaseName, ResponseOf } from '../../ops/index.ts';
import { ALL_KEYS, keyAfter, keyToLatin1, latin1ToBytes } from '../tables/key-text.ts';
import type { AccessTable } from '../access/access-table.ts';
import type { LeaseLimit } from './lease-limit.ts';
import { mayUseLease } from './lease-rights.ts';
import type { StoredLease, LeaseTable } from './lease-table.ts';
import type {
  Failure,
  FailureResponse,
  LeaseInfo,
  LeaseQuery,
  LeaseResult,
} from '../contract/operation-and-query-types.ts';
import type { StateWithTables } from '../entry/apply-progress.ts';
import type { PageLimits } from '../contract/request.ts';
import { endKeys } from '../queues/ended-keys.ts';
import type { QueueTables } from '../queues/stored-queue.ts';

/** The part of the state that operations on leases use. */
type LeaseTableState = StateWithTables<LeaseTables & QueueTables & { readonly leaseLimit: LeaseLimit }>;
type LeaseTables = { readonly leases: LeaseTable; readonly access: AccessTable };

/**
 * Returns the lease, or null if it does not exist. If access rules restrict the client (`isConfined`), the leases of
 * other clients are treated as nonexistent.
 */
function findLease(state: StateWithTables<LeaseTables>, id: bigint): StoredLease | null {
  const lease = state.tables.leases.find(id);
  if (lease === null || !state.isConfined) return lease;
  const { principal } = state;
  const { owner, keys } = lease;
  if (principal === owner.principal) return lease;
  const rights = state.tables.access.current.rightsOf({ principal });
  const mayUse =
    rights === null ||
    mayUseLease(
      { principal, rights },
      { owner: owner.principal, keyCount: keys.size, keys: keys.each(ALL_KEYS) },
    );
  return mayUse ? lease : null;
}

/**
 * Returns the lease if the client may renew it and attach keys to it; otherwise null. A lease from a backup counts as
 * ended here, because it may have ended in the old cluster. It can still be inspected and revoked.
 */
export function findRenewableLease(state: StateWithTables<LeaseTables>, id: bigint): StoredLease | null {
  const lease = findLease(state, id);
  return lease?.isInherited === true ? null : lease;
}

export const LEASE_HANDLERS: OperationHandlers<LeaseTableState, LeaseName> = {
  leaseGrant: (state, { id, ttlMs }) => grantLease(state, id, ttlMs),
  *leaseRenew(state, { ids }) {
    const ttlsMs: number[] = [];
    for (const id of ids) {
      if (ttlsMs.length > 0 && state.meter.isStepFull) yield;
      ttlsMs.push(renewLease(state, id));
    }
    return { type: 'leaseRenew', revision: state.revision, ttlsMs };
  },
  leaseRevoke: (state, { id }) => revokeLease(state, id),
  leaseExpire: (state, { ids, term }) => expireLeases(state, ids, term),
  leaseLimitSet: (state, { maxLeases }) => {
    state.tables.leaseLimit.set(maxLeases);
    return { type: 'leaseLimitSet', revision: state.revision };
  },
};

function grantLease(state: LeaseTableState, chosen: bigint, ttlMs: number): HandlerResult<'leaseGrant'> {
  const { leases } = state.tables;
  const lease = chosen === 0n ? state.generateLeaseOrSessionId((id) => leases.find(id) !== null) : chosen;
  if (leases.find(lease) !== null) return failureResponse(state, { code: 'LEASE_EXISTS', lease });
  const rejection = leases.quotas.checkQuota('TOO_MANY_LEASES', state);
  if (rejection !== null) return failureResponse(state, rejection);
  leases.grant(
    { id: lease, ttlMs, deadlineMs: state.clusterTimeMs + ttlMs, isInherited: false },
    state.principal,
  );
  return { type: 'leaseGrant', revision: state.revision, lease, ttlMs };
}

function renewLease(state: LeaseTableState, id: bigint): number {
  const lease = findRenewableLease(state, id);
  if (lease === null) return 0;
  state.tables.leases.renew(id, state.clusterTimeMs + lease.ttlMs);
  return lease.ttlMs;
}

function revokeLease(state: LeaseTableState, id: bigint): HandlerResult<'leaseRevoke'> {
  const lease = findLease(state, id);
  if (lease === null) return failureResponse(state, { code: 'LEASE_NOT_FOUND', lease: id });
  const deleted = removeLease(state, lease);
  return { type: 'leaseRevoke', revision: state.revision, deleted };
}

/**
 * Removes the expired leases among `ids`, with their keys. Skips leases renewed after the leader proposed the expiry.
 */
function* expireLeases(
  state: LeaseTableState,
  ids: readonly bigint[],
  term: number,
): Generator<unknown, ResponseOf<'leaseExpire'>> {
  const { leases } = state.tables;
  const expired: bigint[] = [];
  let deleted = 0;
  for (const id of term === state.term ? ids : []) {
    yield;
    const rest = state.takeDeferredWork();
    if (rest !== null) yield* rest;
    if (state.isStopped) break;
    const lease = leases.find(id);
    if (lease === null || lease.deadlineMs > state.clusterTimeMs) continue;
    state.startNewRevision();
    deleted += removeLease(state, lease);
    expired.push(id);
  }
  return { type: 'leaseExpire', revision: state.revision, expired, deleted };
}

/** Removes a lease and schedules the deletion of its keys, in key order and in one revision. Returns the key count. */
function removeLease(state: LeaseTableState, { id, keys }: StoredLease): number {
  const { leases } = state.tables;
  const { size } = keys;
  leases.remove(id);
  if (size > 0) endKeys(state, keys.keys(ALL_KEYS, size));
  return size;
}

function failureResponse(state: LeaseTableState, failure: Failure): FailureResponse {
  return { type: 'failure', revision: state.revision, failure };
}

export function runLeaseQuery(
  state: LeaseTableState,
  query: LeaseQuery,
  limits: PageLimits,
  clusterTimeMs: number,
): LeaseResult {
  const { leases } = state.tables;
  if (query.type === 'leaseLimit')
    return { type: 'leaseLimit', maxLeases: leases.quotas.maxRows, leaseCount: leases.size };
  const nowMs = Math.max(state.clusterTimeMs, clusterTimeMs);
  if (query.type === 'leaseInspect') {
    const lease = leases.find(query.id);
    if (lease === null) return { type: 'leaseInspect', lease: null, keys: [] };
    const start = query.after === null ? '' : keyAfter(keyToLatin1(query.after));
    const texts = firstPage(
      lease.keys.keys({ start, end: null }, limits.maxPageRecords),
      limits.maxPageBytes,
    );
    return { type: 'leaseInspect', lease: toLeaseInfo(lease, nowMs), keys: texts.map(latin1ToBytes) };
  }
  const { limit, after } = query;
  const max = limit === 0 ? limits.maxPageRecords : Math.min(limit, limits.maxPageRecords);
  // Fetch one id more than the page holds, to find out whether the list continues.
  const ids = leases.idsAfter(after, max + 1);
  const found = ids.slice(0, max).map((id) => leases.find(id));
  const infos = found.filter((lease) => lease !== null).map((lease) => toLeaseInfo(lease, nowMs));
  return { type: 'leaseList', leases: infos, more: ids.length > max };
}

/** Returns the first keys, up to the one that reaches `maxBytes`. */
function firstPage(texts: readonly string[], maxBytes: number): readonly string[] {
  let bytes = 0;
  const last = texts.findIndex(({ length }) => (bytes += length) >= maxBytes);
  return last === -1 ? texts : texts.slice(0, last + 1);
}

function toLeaseInfo({ id, ttlMs, deadlineMs, owner, keys }: StoredLease, nowMs: number): LeaseInfo {
  const remainingMs = Math.max(0, deadlineMs - nowMs);
  return { id, principal: owner.principal, ttlMs, remainingMs, keyCount: keys.size };
}
