/**
 * The wire schemas for information about leases, sessions and fenced prefixes, as list queries return it. The field
 * `caller` is the identity of the client that owns the item, such as `cert:app`.
 */
import type { Caller } from '../../kv/contract/caller.ts';
import type { LeaseInfo, OwnedFence, SessionInfo } from '../../kv/contract/operation.ts';
import { isCaller } from '../names/callers.ts';
import { bytes, int64, integer, malformed, record, type Shape } from '../frames/shape.ts';

const count: Shape<number> = integer();
export const caller: Shape<Caller> = {
  toWire: (value) => value,
  read: (from) => {
    const wire = from.read();
    return typeof wire === 'string' && isCaller(wire) ? wire : malformed('a caller', wire);
  },
};

/** The fields of a quota failure, which reports that a caller has too many sessions, leases or fences. */
export const quota = { caller, own: count, free: count, limit: count };

export const leaseInfo: Shape<LeaseInfo> = record<LeaseInfo>({
  id: int64,
  caller,
  ttlMs: count,
  remainingMs: count,
  keyCount: count,
});

export const sessionInfo: Shape<SessionInfo> = record<SessionInfo>({
  id: int64,
  caller,
  ttlMs: count,
  remainingMs: count,
  replyCount: count,
  replyBytes: count,
});

export const ownedFence: Shape<OwnedFence> = record<OwnedFence>({ prefix: bytes, line: bytes, caller });
