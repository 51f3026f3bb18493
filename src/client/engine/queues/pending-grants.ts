/**
 * Ties a write to the pending grant of its lease, if the SDK has chosen the lease's ID
 * (`LeaseRenewer.grantWith`). The write is sent behind the grant, and is never sent once the grant has
 * failed, because the ID may then be that of another client's lease.
 */
import type { RequestPayload } from '../rules/request-payload.ts';
import type { LeaseGrantState, PendingRequest } from '../state/request.ts';

const NO_LEASE = 0n;

export class PendingGrants {
  readonly #byLease = new Map<bigint, LeaseGrantState>();

  /** Call it with each new request. */
  add(request: PendingRequest): void {
    const granted = leaseGrantedBy(request.payload);
    if (granted !== undefined) this.#byLease.set(granted, { request, hasFailed: false });
    else if (this.#byLease.size > 0) request.grant = this.#byLease.get(leaseUsedBy(request.payload)) ?? null;
  }

  /** Call it with each request that has its final result. */
  settle({ payload }: PendingRequest, result: 'succeeded' | 'failed'): void {
    const granted = leaseGrantedBy(payload);
    if (granted === undefined) return;
    const state = this.#byLease.get(granted);
    if (state !== undefined) state.hasFailed = result === 'failed';
    this.#byLease.delete(granted);
  }
}

function leaseGrantedBy(payload: RequestPayload): bigint | undefined {
  return payload.kind === 'write' ? payload.grantsLease : undefined;
}

function leaseUsedBy(payload: RequestPayload): bigint {
  if (payload.kind === 'write') return payload.scope.lease ?? NO_LEASE;
  return (payload.kind === 'repeat' ? payload.lease : undefined) ?? NO_LEASE;
}
