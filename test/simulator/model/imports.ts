/** Imports in the reference model. */
import type { ImportName } from '../../../src/ops/index.ts';
import { recordsByLease, withLease } from './leases.ts';
import type { OperationModels } from './operation-model.ts';
import type { ModelState } from './state.ts';
import { bytesToText, EMPTY_STATE, NO_LEASE } from './state.ts';

/** The model does not know the reasons. */
const REJECTED = { code: 'IMPORT_REJECTED', reason: '' } as const;

export const IMPORT_MODELS: OperationModels<ImportName> = {
  importBegin: {
    step(state, { id }) {
      const response = { type: 'importBegin', revision: state.revision } as const;
      if (state.lastImport?.id === id) return isImporting(state) ? { state, response } : REJECTED;
      const hasWrites = state.revision > (state.lastImport === null ? 1 : 2);
      if (hasWrites || (!isImporting(state) && state.leases.size > 0)) return REJECTED;
      const lastImport = { phase: 'running', id, batchCount: 0, revision: 1 } as const;
      return { state: { ...emptied(state), lastImport }, response };
    },
    workload: [],
  },
  importBatch: {
    step(before, batch) {
      const response = { type: 'importBatch', revision: before.revision } as const;
      const { lastImport: last } = before;
      if (last?.phase !== 'running' || last.id !== batch.id || batch.number > last.batchCount + 1) {
        return REJECTED;
      }
      if (batch.number <= last.batchCount) return { state: before, response };
      let { records, leases } = before;
      for (const lease of batch.leases) {
        leases = leases.with(lease.id, { ...lease, deadlineMs: Number.MAX_SAFE_INTEGER });
      }
      if (batch.records.some(({ lease }) => lease !== NO_LEASE && !leases.has(lease))) return REJECTED;
      for (const record of batch.records) records = records.with(bytesToText(record.key), record);
      for (const key of batch.deletedKeys) records = records.without(bytesToText(key));
      for (const id of batch.endedLeases) {
        if (recordsByLease({ ...before, records }, id).length === 0) leases = leases.without(id);
      }
      const revision = Math.max(last.revision, ...batch.records.map(({ modRevision }) => modRevision));
      const lastImport = { ...last, batchCount: batch.number, revision };
      return { state: { ...before, records, leases, lastImport }, response };
    },
    workload: [],
  },
  // The model has no hash of the records and no rules, so it takes `digest` and `accessChanges` to be right.
  importFinish: {
    step(before, { id, revision, leaseCount }) {
      const { lastImport: last } = before;
      if (last?.id !== id || last.phase === 'aborted') return REJECTED;
      if (last.phase === 'finished') {
        return { state: before, response: { type: 'importFinish', revision: before.revision } };
      }
      if (revision < last.revision || leaseCount !== before.leases.size) return REJECTED;
      const next = revision === 1 ? 2 : Math.max(revision, before.revision + 1) + 1;
      const lastImport = { ...last, phase: 'finished', revision: next - 1 } as const;
      let state: ModelState = { ...before, revision: next, compactRevision: next, lastImport };
      for (const lease of before.leases.values()) state = withLease(state, lease.id, lease.ttlMs);
      return { state, response: { type: 'importFinish', revision: next } };
    },
    workload: [],
  },
  importAbort: {
    step(before) {
      const { lastImport: last } = before;
      const wasRunning = last?.phase === 'running';
      const state: ModelState = wasRunning
        ? { ...emptied(before), revision: 2, lastImport: { ...last, phase: 'aborted', revision: 1 } }
        : before;
      return { state, response: { type: 'importAbort', revision: state.revision, wasRunning } };
    },
    workload: [],
  },
};

export function isImporting({ lastImport }: ModelState): boolean {
  return lastImport?.phase === 'running';
}

function emptied(state: ModelState): ModelState {
  return { ...state, records: EMPTY_STATE.records, leases: EMPTY_STATE.leases, compactRevision: 2 };
}
