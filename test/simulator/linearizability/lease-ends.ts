/**
 * Leases expire at times that no client knows. The linearizability search models an expiry as a revocation
 * with an unknown outcome, issued by the pseudo-client "time". The revocation may take effect at any time
 * after the lease first appears in the history, or never.
 *
 *   client a       [put x=1 with lease 7]   [get x: absent]
 *   client time    [revoke lease 7 …)
 *
 * A lease id can expire once for each of its grants in the history. A lease without a recorded grant is
 * assumed to have been granted once, before its first use. That assumption always holds for ids that the
 * cluster chooses.
 */
import type { Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import { NO_LEASE } from '../model/state.ts';
import { flattenTxn } from '../model/txn.ts';
import type { ClientOperation, History, RecordedWriteOperation } from './history/history.ts';

/** What the history shows about one lease id. */
interface LeaseUsage {
  /** When the lease id first appears in the history. The lease cannot expire earlier. */
  sinceMs: number;
  /** How often a lease with this id was granted. It can expire once for each grant. */
  grants: number;
}

export function syntheticLeaseRevokes(history: History): RecordedWriteOperation[] {
  const lives = [...collectLeaseUsage(history)];
  const ends = lives.flatMap(([lease, { sinceMs, grants }]) =>
    Array.from({ length: Math.max(1, grants) }, () => ({ lease, sinceMs })),
  );
  return ends.map(({ lease, sinceMs }, at) => syntheticLeaseRevoke(lease, sinceMs, at));
}

/**
 * Returns a made-up `leaseRevoke` operation with an unknown outcome, which stands for the expiry of a lease.
 * Pass a different `number` for each expiry. It determines the call id, which is negative so that it differs
 * from real ids.
 */
export function syntheticLeaseRevoke(lease: bigint, sinceMs: number, number: number): RecordedWriteOperation {
  return {
    client: 'time',
    callId: -1 - number,
    callMs: sinceMs,
    returnMs: Infinity,
    type: 'write',
    operation: { type: 'leaseRevoke', id: lease },
    outcome: { type: 'unknown' },
  };
}

export function collectLeaseUsage(history: History): ReadonlyMap<bigint, LeaseUsage> {
  const lives = new Map<bigint, LeaseUsage>();
  const recordUse = (lease: bigint, sinceMs: number): LeaseUsage => {
    const life = lives.get(lease) ?? { sinceMs, grants: 0 };
    life.sinceMs = Math.min(life.sinceMs, sinceMs);
    lives.set(lease, life);
    return life;
  };
  for (const call of history) {
    if (call.type !== 'write') continue;
    for (const lease of attachedLeases(call.operation)) recordUse(lease, call.callMs);
    const granted = leaseGrantedBy(call);
    if (granted !== null) recordUse(granted, call.callMs).grants += 1;
  }
  return lives;
}

/** Returns the lease that the call may have granted, or null if there is none or its id is unknown. */
export function leaseGrantedBy(call: ClientOperation): bigint | null {
  if (call.type !== 'write' || call.operation.type !== 'leaseGrant') return null;
  const { outcome, operation } = call;
  if (outcome.type === 'ok') return outcome.output.type === 'leaseGrant' ? outcome.output.lease : null;
  return outcome.type === 'failed' || operation.id === NO_LEASE ? null : operation.id;
}

/** Returns the leases to which the operation attaches keys, in both branches of a transaction too. */
export function attachedLeases(operation: Operation): readonly bigint[] {
  const leases: bigint[] = [];
  for (const part of flattenTxn(operation)) {
    if ('lease' in part && typeof part.lease === 'bigint' && part.lease !== NO_LEASE) leases.push(part.lease);
  }
  return leases;
}
