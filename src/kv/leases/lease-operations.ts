/** Executes the operations and queries of leases. */
import type {
  HandlerResult,
  LeaseName,
  OperationHandlers,
  OperationOf,
  ResponseOf,
} from '../../ops/index.ts';
import type { AccessTable } from '../access/access-table.ts';
import { failureResponse } from '../contract/failure-response.ts';
import type {
  Failure,
  FailureResponse,
  LeaseInfo,
  MetadataQuery,
  MetadataResult,
} from '../contract/operation-and-query-types.ts';
import type { QueryContext } from '../contract/request.ts';
import type { StateWithTables } from '../entry/apply-progress.ts';
import { deleteExpiredKeys } from '../queues/ended-keys.ts';
import type { QueueState } from '../queues/stored-queue.ts';
import { ALL_KEYS, keyAfter, keyToLatin1, latin1ToBytes } from '../tables/key-text.ts';
import type { LeaseLimit } from './lease-limit.ts';
import { canUseLease, canViewLease, hasPermissionToAllKeys, type LeaseClient } from './lease-permissions.ts';
import { type LeaseTable, type StoredLease, UNKNOWN_LEASE_OWNER } from './lease-table.ts';

/** The part of the state that operations on leases use. */
type LeaseTableState = StateWithTables<LeaseTables & { readonly leaseLimit: LeaseLimit }> & QueueState;
type LeaseTables = { readonly leases: LeaseTable; readonly access: AccessTable };

const DENIED = { code: 'PERMISSION_DENIED' } as const;

/** Returns the lease, or why the client cannot use it (lease-permissions.ts). */
function findLease(state: StateWithTables<LeaseTables>, id: bigint): StoredLease | Failure {
  const lease = state.tables.leases.find(id);
  if (lease === null || !canViewLease(state, lease)) return { code: 'LEASE_NOT_FOUND', lease: id };
  return canUseLease(state, lease) ? lease : DENIED;
}

/**
 * Returns the lease, or why the client cannot renew it and attach keys to it. A lease from a backup counts as
 * expired here, because it may have expired in the old cluster. It can still be inspected and revoked.
 */
export function findRenewableLease(state: StateWithTables<LeaseTables>, id: bigint): StoredLease | Failure {
  const lease = findLease(state, id);
  return 'code' in lease || !lease.isInherited ? lease : { code: 'LEASE_NOT_FOUND', lease: id };
}

export const LEASE_HANDLERS: OperationHandlers<LeaseTableState, LeaseName> = {
  leaseGrant: grantLease,
  leaseRenew: renewLeases,
  leaseRevoke: (state, { id }) => revokeLease(state, id),
  leaseExpire: (state, { ids, term }) => expireLeases(state, ids, term),
  leaseLimitSet: (state, { maxLeases }) => {
    state.tables.leaseLimit.set(maxLeases);
    return { type: 'leaseLimitSet', revision: state.revision };
  },
};

function grantLease(
  state: LeaseTableState,
  { id: chosen, ttlMs, shared }: OperationOf<'leaseGrant'>,
): HandlerResult<'leaseGrant'> {
  const { leases } = state.tables;
  const lease = chosen === 0n ? state.generateLeaseOrSessionId((id) => leases.find(id) !== null) : chosen;
  if (leases.find(lease) !== null) return failureResponse(state, { code: 'LEASE_EXISTS', lease });
  const rejection = leases.quotas.checkQuota('TOO_MANY_LEASES', state);
  if (rejection !== null) return failureResponse(state, rejection);
  leases.grant(
    {
      id: lease,
      ttlMs,
      deadlineMs: state.clusterTimeMs + ttlMs,
      isInherited: false,
      isShared: shared === true,
    },
    state.principal,
  );
  return { type: 'leaseGrant', revision: state.revision, lease, ttlMs };
}

/**
 * Moves the deadline of each lease to a full TTL after the entry's timestamp, even if the old deadline has
 * passed. Reports a TTL of 0 for a lease that does not exist. Renews none if the client may not use one of
 * the leases.
 */
function* renewLeases(
  state: LeaseTableState,
  { ids }: OperationOf<'leaseRenew'>,
): Generator<unknown, ResponseOf<'leaseRenew'> | FailureResponse> {
  const ttlsMs: number[] = [];
  for (const id of ids) {
    if (ttlsMs.length > 0 && state.meter.isStepFull) yield;
    const lease = findRenewableLease(state, id);
    if (lease === DENIED) return failureResponse(state, DENIED);
    ttlsMs.push('code' in lease ? 0 : lease.ttlMs);
  }
  for (const [at, id] of ids.entries()) {
    if (at > 0 && state.meter.isStepFull) yield;
    const ttlMs = ttlsMs[at] ?? 0;
    if (ttlMs > 0) state.tables.leases.renew(id, state.clusterTimeMs + ttlMs);
  }
  return { type: 'leaseRenew', revision: state.revision, ttlsMs };
}

function revokeLease(state: LeaseTableState, id: bigint): HandlerResult<'leaseRevoke'> {
  const lease = findLease(state, id);
  if ('code' in lease) return failureResponse(state, lease);
  // The permissions for a shared lease are those for its keys, so a lease without keys is open to everyone.
  // Require some write permission, or any user could revoke each new lease before it gets its first key.
  if (state.principal !== lease.owner.principal && state.permissions?.check([{ permission: 'someWrite' }])) {
    return failureResponse(state, DENIED);
  }
  const deleted = removeLease(state, lease);
  return { type: 'leaseRevoke', revision: state.revision, deleted };
}

/**
 * Removes the expired leases among `ids`, with their keys. Skips a lease whose deadline was moved by a
 * renewal that precedes this operation in the log.
 */
function* expireLeases(
  state: LeaseTableState,
  ids: readonly bigint[],
  term: number,
): Generator<unknown, ResponseOf<'leaseExpire'>> {
  const { leases } = state.tables;
  const expired: bigint[] = [];
  let deleted = 0;
  // A leader's decision that a lease is due holds only in its own term (ops/leases.ts).
  const candidates = term === state.term ? ids : [];
  for (const id of candidates) {
    yield;
    // Finish deleting the keys of the previous lease, because each lease expires in a revision of its own.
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

/**
 * Removes a lease and schedules the deletion of its keys, in key order and in one revision. Returns the key
 * count.
 */
function removeLease(state: LeaseTableState, { id, keys }: StoredLease): number {
  const { leases } = state.tables;
  const { size } = keys;
  leases.remove(id);
  if (size > 0) deleteExpiredKeys(state, keys.keys(ALL_KEYS, size));
  return size;
}

export function inspectLease(
  state: LeaseTableState,
  query: MetadataQuery<'leaseInspect'>,
  { limits, nowMs, sender }: QueryContext,
): MetadataResult<'leaseInspect'> {
  const permissions = state.tables.access.current.permissionsOf(sender);
  const client = { principal: sender.principal, permissions, meter: state.meter };
  const lease = state.tables.leases.find(query.id);
  if (lease === null || !canViewLease(client, lease)) return { type: 'leaseInspect', lease: null, keys: [] };
  const info = withoutHiddenOwner(toLeaseInfo(lease, nowMs), client);
  // Check the permission for all keys of the lease, not only for this page. Otherwise a client could discover
  // the name of a forbidden key by trying values of `after`.
  if (!hasPermissionToAllKeys(client, 'read', lease)) {
    return { type: 'leaseInspect', lease: { ...info, keyCount: 0 }, keys: null };
  }
  const start = query.after === null ? '' : keyAfter(keyToLatin1(query.after));
  const texts = firstPage(lease.keys.keys({ start, end: null }, limits.maxPageRecords), limits.maxPageBytes);
  return { type: 'leaseInspect', lease: info, keys: texts.map(latin1ToBytes) };
}

export function listLeases(
  state: LeaseTableState,
  { after, limit }: MetadataQuery<'leaseList'>,
  { limits, nowMs }: QueryContext,
): MetadataResult<'leaseList'> {
  const { leases } = state.tables;
  const max = limit === 0 ? limits.maxPageRecords : Math.min(limit, limits.maxPageRecords);
  // Fetch one id more than the page holds, to find out whether the list continues.
  const ids = leases.idsAfter(after, max + 1);
  const found = ids.slice(0, max).map((id) => leases.find(id));
  const infos = found.filter((lease) => lease !== null).map((lease) => toLeaseInfo(lease, nowMs));
  return { type: 'leaseList', leases: infos, more: ids.length > max };
}

/** Hides the owner of another principal's lease, unless the client has the permission `observe`. */
function withoutHiddenOwner(info: LeaseInfo, { principal, permissions }: LeaseClient): LeaseInfo {
  const isHidden = principal !== info.principal && permissions?.check([{ permission: 'observe' }]);
  return isHidden ? { ...info, principal: UNKNOWN_LEASE_OWNER } : info;
}

/** Returns the first keys, up to the one that reaches `maxBytes`. */
function firstPage(texts: readonly string[], maxBytes: number): readonly string[] {
  let bytes = 0;
  for (const [at, { length }] of texts.entries()) {
    bytes += length;
    if (bytes >= maxBytes) return texts.slice(0, at + 1);
  }
  return texts;
}

function toLeaseInfo({ id, ttlMs, deadlineMs, owner, keys }: StoredLease, nowMs: number): LeaseInfo {
  const remainingMs = Math.max(0, deadlineMs - nowMs);
  return { id, principal: owner.principal, ttlMs, remainingMs, keyCount: keys.size };
}
