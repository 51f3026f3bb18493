/** Leases in the reference model. A lease outlives its deadline until a `leaseExpire` operation names it. */
import type { KvRecord, LeaseOperation } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { OperationModels } from './operation-model.ts';
import { idFromLogPosition } from './operation-model.ts';
import { withoutExpiredRecords } from './queue-draft.ts';
import type { ModelState } from './state.ts';
import { NO_LEASE } from './state.ts';

export const LEASE_MODELS: OperationModels<LeaseOperation['type']> = {
  leaseGrant: {
    step(state, { id: chosen, ttlMs }, context) {
      const id = chosen === NO_LEASE ? idFromLogPosition(context) : chosen;
      if (state.leases.has(id)) return { code: 'LEASE_EXISTS', lease: id };
      const response = { type: 'leaseGrant', revision: state.revision, lease: id, ttlMs } as const;
      return { state: withLease(state, id, ttlMs), response };
    },
    workload: [],
  },
  leaseRenew: {
    step(before, { ids }) {
      let state = before;
      const ttlsMs = ids.map((id) => {
        const lease = state.leases.get(id);
        if (lease !== undefined) state = withLease(state, id, lease.ttlMs);
        return lease?.ttlMs ?? 0;
      });
      return { state, response: { type: 'leaseRenew', revision: state.revision, ttlsMs } };
    },
    workload: [],
  },
  leaseRevoke: {
    step(before, { id }) {
      if (!before.leases.has(id)) return { code: 'LEASE_NOT_FOUND', lease: id };
      const state = withoutLease(before, id);
      const deleted = recordsByLease(before, id).length;
      return { state, response: { type: 'leaseRevoke', revision: state.revision, deleted } };
    },
    workload: [],
  },
  // The model has no quotas.
  leaseLimitSet: {
    step: (state) => ({ state, response: { type: 'leaseLimitSet', revision: state.revision } }),
    workload: [],
  },
  leaseExpire: {
    step(before, { ids, term }, context) {
      let state = before;
      const expired: bigint[] = [];
      let deleted = 0;
      for (const id of term === context.term ? ids : []) {
        if ((state.leases.get(id)?.deadlineMs ?? Infinity) > state.clusterTimeMs) continue;
        deleted += recordsByLease(state, id).length;
        state = withoutLease(state, id);
        expired.push(id);
      }
      return { state, response: { type: 'leaseExpire', revision: state.revision, expired, deleted } };
    },
    workload: [],
  },
};

/** Creates the lease, or restarts its time to live. */
export function withLease(state: ModelState, id: bigint, ttlMs: number): ModelState {
  return { ...state, leases: state.leases.with(id, { id, ttlMs, deadlineMs: state.clusterTimeMs + ttlMs }) };
}

/** Removes the lease, and deletes its keys in one revision. */
export function withoutLease(state: ModelState, id: bigint): ModelState {
  return { ...withoutExpiredRecords(state, recordsByLease(state, id)), leases: state.leases.without(id) };
}

export function recordsByLease(state: ModelState, id: bigint): readonly KvRecord[] {
  return state.records.values().filter(({ lease }) => lease === id);
}
