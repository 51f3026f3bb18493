/**
 * Executes the operations of an import. The revision of the store does not change while an import runs.
 *
 * An import ends at a new revision that has no changes, and history begins there. So a client can read and
 * watch from the revision of any response. The source's last revision would not do: a watch from it would
 * miss its changes.
 *
 * A snapshot in progress reads earlier records from history, so each imported change needs a history event.
 * These events belong to the first revision, which is compacted: no client can read them, and no snapshot
 * contains them.
 */
import type { HandlerResult, ImportName, OperationHandlers, OperationOf } from '../../ops/index.ts';
import { NO_LEASE } from '../../ops/records.ts';
import type { AccessTable } from '../access/access-table.ts';
import type { FailureResponse } from '../contract/operation-and-query-types.ts';
import type { ImportProgress } from '../contract/state-row.ts';
import { EMPTY_STORE_REVISION, type StateWithTables } from '../entry/apply-progress.ts';
import type { KeyHistory } from '../history/history.ts';
import type { LeaseTable } from '../leases/lease-table.ts';
import type { RecordTable } from '../records/record-table.ts';
import { keyToLatin1 } from '../tables/key-text.ts';
import type { ImportTable } from './import-table.ts';

type ImportState = StateWithTables<{
  readonly imports: ImportTable;
  readonly records: RecordTable;
  readonly history: KeyHistory;
  readonly leases: LeaseTable;
  readonly access: AccessTable;
}>;

type Steps<N extends ImportName> = Extract<HandlerResult<N>, Generator>;

/** The deadline of a lease while the import runs, because its holder cannot renew it yet. */
const NO_DEADLINE_MS = Number.MAX_SAFE_INTEGER;
/** The revision of an empty store after an import. */
const EMPTY_IMPORT_REVISION = EMPTY_STORE_REVISION + 1;
export const IMPORT_NOT_RUNNING_MESSAGE = 'the import was aborted or replaced by another import';

export const IMPORT_HANDLERS: OperationHandlers<ImportState, ImportName> = {
  importBegin: beginImport,
  importBatch: applyBatch,
  importFinish: finishImport,
  *importAbort(state) {
    const wasRunning = state.tables.imports.isRunning;
    yield* abortImport(state);
    return { type: 'importAbort', revision: state.revision, wasRunning };
  },
};

function* beginImport(state: ImportState, { id }: OperationOf<'importBegin'>): Steps<'importBegin'> {
  const { imports, leases } = state.tables;
  const { revision } = state;
  if (imports.last?.id === id) {
    return imports.isRunning
      ? { type: 'importBegin', revision }
      : rejection(state, IMPORT_NOT_RUNNING_MESSAGE);
  }
  if (revision > (imports.last === null ? EMPTY_STORE_REVISION : EMPTY_IMPORT_REVISION)) {
    return rejection(state, `the cluster is not empty: its revision is ${revision}`);
  }
  if (!imports.isRunning && leases.size > 0) return rejection(state, 'the cluster has leases');
  imports.set({ phase: 'running', id, batchCount: 0, revision: EMPTY_STORE_REVISION });
  yield* discardData(state);
  return { type: 'importBegin', revision };
}

function* applyBatch(state: ImportState, batch: OperationOf<'importBatch'>): Steps<'importBatch'> {
  const { imports, records, leases } = state.tables;
  const response = { type: 'importBatch', revision: state.revision } as const;
  const running = runningImport(state, batch.id);
  if (running === null) return rejection(state, IMPORT_NOT_RUNNING_MESSAGE);
  if (batch.number <= running.batchCount) return response;
  if (batch.number > running.batchCount + 1) {
    return rejection(state, `import batch ${running.batchCount + 1} is missing`);
  }
  const added = new Set(batch.leases.map(({ id }) => id).filter((id) => leases.find(id) === null));
  const { maxRows } = leases.quotas;
  if (leases.size + added.size > maxRows) {
    return rejection(
      state,
      `the cluster can have at most ${maxRows} leases; raise the limit with quorate lease limit`,
    );
  }
  const orphan = batch.records.find(
    ({ lease }) => lease !== NO_LEASE && !added.has(lease) && leases.find(lease) === null,
  );
  if (orphan !== undefined) {
    return rejection(state, `a key refers to lease ${orphan.lease}, which was not imported`);
  }
  let { revision } = running;
  for (const lease of batch.leases) {
    leases.import({ ...lease, deadlineMs: NO_DEADLINE_MS, isInherited: false, isShared: true });
    yield;
  }
  for (const record of batch.records) {
    records.import(record, EMPTY_STORE_REVISION);
    revision = Math.max(revision, record.modRevision);
    yield;
  }
  for (const key of batch.deletedKeys) {
    const text = keyToLatin1(key);
    const row = records.find(text);
    if (row !== undefined) records.remove(text, row, EMPTY_STORE_REVISION);
    yield;
  }
  for (const id of batch.endedLeases) {
    if (leases.find(id)?.keys.size === 0) leases.remove(id);
    yield;
  }
  compactAllHistory(state);
  imports.set({ ...running, batchCount: batch.number, revision });
  return response;
}

function* finishImport(state: ImportState, finish: OperationOf<'importFinish'>): Steps<'importFinish'> {
  const { imports, records, leases, access } = state.tables;
  const { id, revision, leaseCount, ifAccessRevision: ifRevision, accessChanges: changes } = finish;
  if (imports.last?.id === id && imports.last.phase === 'finished') {
    return { type: 'importFinish', revision: state.revision };
  }
  const running = runningImport(state, id);
  if (running === null) return rejection(state, IMPORT_NOT_RUNNING_MESSAGE);
  if (revision < running.revision) {
    return rejection(state, `imported revision ${running.revision} exceeds the final revision ${revision}`);
  }
  if (leaseCount !== leases.size || keyToLatin1(finish.digest) !== records.digest.toHex()) {
    return rejection(state, 'imported keys or leases do not match the source');
  }
  const rejected = access.change({ type: 'accessChange', ifRevision, changes });
  if (rejected !== null) {
    return {
      type: 'failure',
      revision: state.revision,
      failure: { code: 'ACCESS_CHANGE_REJECTED', ...rejected },
    };
  }
  for (const lease of leases.eachId()) {
    leases.renew(lease, state.clusterTimeMs + (leases.find(lease)?.ttlMs ?? 0));
    yield;
  }
  // A watch that has seen the empty store begins at the next revision, and must not go on as if no key had
  // come.
  const replaced = revision === EMPTY_STORE_REVISION ? revision : Math.max(revision, state.revision + 1);
  endImport(state, { ...running, phase: 'finished', revision: replaced });
  return { type: 'importFinish', revision: state.revision };
}

/** Discards the data of the running import, if there is one. */
export function* abortImport(state: ImportState): Generator<unknown, void> {
  const { imports } = state.tables;
  if (imports.last?.phase !== 'running') return;
  yield* discardData(state);
  endImport(state, { ...imports.last, phase: 'aborted', revision: EMPTY_STORE_REVISION });
}

function endImport(state: ImportState, ended: ImportProgress): void {
  state.takeImportedRevision(ended.revision + 1);
  state.tables.history.compact(state.revision);
  state.tables.imports.set(ended);
}

function* discardData(state: ImportState): Generator<unknown, void> {
  const { records, leases } = state.tables;
  yield* records.removeRange({ start: '', end: null }, EMPTY_STORE_REVISION).work;
  for (const id of leases.eachId()) {
    leases.remove(id);
    yield;
  }
  compactAllHistory(state);
}

function compactAllHistory({ tables }: ImportState): void {
  tables.history.compact(EMPTY_IMPORT_REVISION);
}

function runningImport({ tables: { imports } }: ImportState, id: bigint): ImportProgress | null {
  return imports.isRunning && imports.last?.id === id ? imports.last : null;
}

function rejection({ revision }: ImportState, reason: string): FailureResponse {
  return { type: 'failure', revision, failure: { code: 'IMPORT_REJECTED', reason } };
}
