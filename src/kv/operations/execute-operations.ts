/** Executes operations on the state and returns their responses. */

import { unreachable } from '../../base/assert.ts';
import {
  type HandlerResult,
  isWrite,
  OPS,
  type OperationHandlers,
  type OperationOf,
  type OpName,
  type ResponseOf,
} from '../../ops/index.ts';
import { expiryWeight } from '../../ops/queues.ts';
import { type KeyLifetime, NO_LEASE } from '../../ops/records.ts';
import { responseBytes } from '../../ops/response-size.ts';
import { touchedKeysOf } from '../../ops/touched-keys.ts';
import { executeAccessChange } from '../access/access-table.ts';
import { executeLoginRenew } from '../access/login-table.ts';
import { denialErrorCode } from '../access/permissions.ts';
import { requiredPermissions } from '../access/required-permissions.ts';
import { failureResponse } from '../contract/failure-response.ts';
import type {
  Bytes,
  CompactOperation,
  Condition,
  DeleteOperation,
  FailureResponse,
  IncrementOperation,
  KeyRange,
  KvRecord,
  Operation,
  OperationResponse,
  PutOperation,
  WriteOperation,
  WriteResponse,
} from '../contract/operation-and-query-types.ts';
import type { CommittedRequest } from '../contract/request.ts';
import { COST_US, YIELD_THRESHOLD_US } from '../cost/meter.ts';
import { ResponseBudget } from '../cost/response-budget.ts';
import type { Resumable } from '../entry/partially-applied-entry.ts';
import { executeEventLogWrite } from '../event-log/event-log-table.ts';
import { checkFence, FENCE_HANDLERS } from '../fences/fence-operations.ts';
import { IMPORT_HANDLERS } from '../imports/import-operations.ts';
import { findRenewableLease, LEASE_HANDLERS } from '../leases/lease-operations.ts';
import { deleteExpiredKeys } from '../queues/ended-keys.ts';
import { formatCounter, isInt64, parseCounter } from '../records/counter.ts';
import type { RecordTable } from '../records/record-table.ts';
import type { RowNumber } from '../rows/record-rows.ts';
import {
  admitToSession,
  applyAcknowledgement,
  isSessionOperation,
  SESSION_HANDLERS,
} from '../sessions/session-operations.ts';
import type { KvState } from '../state/state.ts';
import { keyToLatin1, latin1ToBytes, type TextRange, toLatin1Range } from '../tables/key-text.ts';
import { QUEUE_HANDLERS } from './queue-operations.ts';
import { withSequentialSuffix } from './sequential-key.ts';
import { performTxn } from './txn.ts';

/**
 * Executes the requests of a log entry in order, and yields between the steps of a long request. The state
 * must not be read while the generator is paused. Each response is pushed to `responses` as soon as it is
 * known. For example, a range delete has its response before all its keys are deleted.
 */
export function* executeEntryRequests(
  state: KvState,
  requests: readonly CommittedRequest[],
  responses: OperationResponse[],
  isAwaited: (ordinal: number) => boolean,
): Generator<unknown, void> {
  const { order } = state.tables.records;
  if (!order.isSorted && state.appliedIndex >= state.sortKeysAtIndex) yield* order.sortIncrementally();
  let ordinal = 0;
  for (const request of requests) {
    if (state.isStopped) return;
    if (state.meter.stepUs >= YIELD_THRESHOLD_US) yield;
    const { session, operation } = request;
    if (!order.isSorted && mayReadRange(state, operation)) yield* order.sortIncrementally();
    const isInSession = session !== 0n && !isSessionOperation(operation);
    const permissions = state.tables.access.current.permissionsOf(request);
    state.beginOperation(
      ordinal,
      isInSession || isAwaited(ordinal) ? 'value' : 'length',
      request,
      permissions,
    );
    // An operation on sessions, such as a renewal, is not deduplicated. But it may acknowledge earlier
    // responses, which the session can then drop.
    if (session !== 0n && !isInSession) applyAcknowledgement(state, request);
    // A number means that the request is new, and is the room for its response in bytes. Anything else is the
    // response itself: the stored one of an earlier attempt, or the session's rejection.
    const admitted = isInSession ? admitToSession(state, request) : Number.POSITIVE_INFINITY;
    let response: OperationResponse;
    let bytes: number;
    if (typeof admitted === 'number') {
      const start = state.savepoint();
      // Check permissions only after deduplication. The retry of an applied write must get its stored
      // response, even if the client has lost the permission since.
      const denial = permissions?.check(requiredPermissions(operation)) ?? null;
      const done =
        denial === null
          ? executeOperation(state, operation)
          : failureResponse(state, { code: denialErrorCode(denial) });
      response = 'next' in done ? yield* done : done;
      const budget = new ResponseBudget(state.limits, admitted);
      const tooLarge = budget.add(response);
      ({ bytes } = budget);
      if (tooLarge !== null && canBeUndone(response)) {
        yield* state.rollBack(start);
        response = failureResponse(state, tooLarge);
        bytes = responseBytes(response);
      }
      if (isInSession) state.tables.sessions.storeResponse(session, request.sequence, response, bytes);
    } else {
      response = admitted;
      bytes = responseBytes(response);
    }
    state.meter.charge(COST_US.row + COST_US.responseByte * bytes);
    // The server encodes a response as soon as it is pushed. Yield before a large one, so that producing it
    // and encoding it do not add up to one long step.
    if (COST_US.responseByte * bytes >= YIELD_THRESHOLD_US) yield;
    responses.push(response);
    const rest = state.takeDeferredWork();
    if (rest !== null) yield* rest;
    ordinal += 1;
  }
}

/** Whether the operation may need the order of keys. A wrong guess costs time, but changes no result. */
function mayReadRange({ tables }: KvState, operation: Operation): boolean {
  if (tables.fences.size > 0 || operation.type in IMPORT_HANDLERS || operation.type in QUEUE_HANDLERS) {
    return true;
  }
  return touchedKeysOf(operation).some(
    (keys) => ('isPrefix' in keys && keys.isPrefix) || (keys.end ?? null) !== null,
  );
}

/**
 * Whether the operation can be rolled back if its response is too large. That holds for operations on keys,
 * and for failures. Other operations need no rollback: their responses either fit into the space that a
 * session reserves for them (test/property/kv/costs), or are never stored.
 */
function canBeUndone({ type }: OperationResponse): boolean {
  return type === 'failure' || OPS[type].permission === 'keys';
}

/** What each operation does. A write reaches its handler only after its fence has been checked. */
const HANDLERS: OperationHandlers<KvState, OpName> = {
  put: executePut,
  delete: executeDelete,
  increment: executeIncrement,
  keyExpire: expireKeys,
  compact: executeCompact,
  txn: (state, txn) => performTxn(state, txn, (step) => checkFenceAndWrite(state, step)),
  accessChange: executeAccessChange,
  loginRenew: executeLoginRenew,
  eventLogWrite: executeEventLogWrite,
  ...SESSION_HANDLERS,
  ...LEASE_HANDLERS,
  ...IMPORT_HANDLERS,
  ...FENCE_HANDLERS,
  ...QUEUE_HANDLERS,
};

function callOperationHandler<N extends OpName>(
  state: KvState,
  type: N,
  operation: OperationOf<N>,
): HandlerResult<N> {
  return HANDLERS[type](state, operation);
}

function executeOperation(state: KvState, operation: Operation): Resumable<OperationResponse> {
  if (state.tables.imports.isRunning && usesKeysOrLeases(operation)) {
    return failureResponse(state, { code: 'IMPORTING' });
  }
  if (isWrite(operation)) return checkFenceAndWrite(state, withSequentialSuffix(state, operation));
  return callOperationHandler(state, operation.type, operation);
}

function usesKeysOrLeases({ type }: Operation): boolean {
  return OPS[type].permission === 'keys' || (type in LEASE_HANDLERS && type !== 'leaseLimitSet');
}

/**
 * Checks the write's fencing token, then executes the write. A put with the `sequential` flag must first pass
 * through `withSequentialSuffix`, which appends the revision to the put's key.
 */
function checkFenceAndWrite(
  state: KvState,
  operation: WriteOperation,
): Resumable<WriteResponse | FailureResponse> {
  const fenceFailure = checkFence(state, operation);
  if (fenceFailure !== null) return failureResponse(state, fenceFailure);
  return callOperationHandler(state, operation.type, operation);
}

function executePut(
  state: KvState,
  { key, value, conditions, returnPrevious, lease: wanted = NO_LEASE, ttlMs }: PutOperation,
): HandlerResult<'put'> {
  const { records } = state.tables;
  const text = keyToLatin1(key);
  const row = records.find(text);
  const readsCurrent = conditions.length > 0 || returnPrevious;
  const current =
    readsCurrent && row !== undefined ? readCurrentRecord(state, row, key, returnPrevious) : null;
  if (!areConditionsMet(conditions, current)) return conflictResponse(state, row, key);
  const lease = wanted === 'keep' ? leaseOf(records, row) : wanted;
  if (wanted !== 'keep' && wanted !== NO_LEASE) {
    const found = findRenewableLease(state, wanted);
    if ('code' in found) return failureResponse(state, found);
  }
  if (value === 'keep' && row === undefined) return conflictResponse(state, row, key);
  const revision = state.allocateRevision();
  const deadlineMs = ttlMs === 'keep' ? deadlineOf(records, row) : deadlineAfter(state, text, ttlMs);
  records.put(text, row, key, value, revision, lifetimeOf(lease, deadlineMs));
  state.putCount += 1;
  return { type: 'put', revision, previous: returnPrevious ? current : null };
}

/**
 * Reads a key's current record in order to check a write's conditions. Set `withValue` only if the response
 * must include the previous value. Conditions never use the value, and reading it may need a disk access.
 */
function readCurrentRecord(
  { tables, valueMode, clusterTimeMs }: KvState,
  row: RowNumber,
  key: Bytes,
  withValue: boolean,
): KvRecord {
  const record = tables.records.read(row, key, withValue ? valueMode : 'nothing');
  return tables.clocks.withRemainingMs(record, clusterTimeMs);
}

/**
 * Returns a `CONFLICT` failure that contains the key's current record. Many requests may conflict on the same
 * key, so this uses `get` rather than `read`: only `get` moves frequently read values from disk back into
 * memory.
 */
function conflictResponse(state: KvState, row: RowNumber | undefined, key: Bytes): FailureResponse {
  // Omit the record if the client may not read it. That can happen with a sequential put, which can conflict
  // but needs no read permission.
  const denial = state.permissions?.check([
    { permission: 'read', keys: toLatin1Range({ start: key, end: null }) },
  ]);
  const found = row === undefined || denial ? null : state.tables.records.get(row, key, state.valueMode);
  const current = found && state.tables.clocks.withRemainingMs(found, state.clusterTimeMs);
  return failureResponse(state, { code: 'CONFLICT', current });
}

function leaseOf(records: RecordTable, row: RowNumber | undefined): bigint {
  return row === undefined ? NO_LEASE : records.lease(row);
}

function deadlineOf(records: RecordTable, row: RowNumber | undefined): number | undefined {
  return row === undefined ? undefined : records.deadlineMs(row);
}

function deadlineAfter(state: KvState, text: string, ttlMs: number | undefined): number | undefined {
  return ttlMs === undefined
    ? undefined
    : state.tables.clocks.fromClusterTime(text, state.clusterTimeMs + ttlMs);
}

function lifetimeOf(lease: bigint, deadlineMs: number | undefined): KeyLifetime {
  return deadlineMs === undefined ? { lease } : { lease: NO_LEASE, deadlineMs };
}

function expireKeys(state: KvState, { limit }: OperationOf<'keyExpire'>): HandlerResult<'keyExpire'> {
  const { records } = state.tables;
  const due: string[] = [];
  let weight = 0;
  for (const key of records.expiring.dueKeys(state.clusterTimeMs, limit)) {
    if (weight >= limit) break;
    weight += expiryWeight(key);
    due.push(key);
  }
  if (due.length > 0) deleteExpiredKeys(state, due);
  return { type: 'keyExpire', revision: state.revision, deleted: due.length };
}

function executeDelete(state: KvState, operation: DeleteOperation): HandlerResult<'delete'> {
  const { target } = operation;
  return target.end === null
    ? removeKey(state, target.start, operation)
    : removeRange(state, target, operation);
}

function removeKey(
  state: KvState,
  key: Bytes,
  { conditions, returnPrevious }: DeleteOperation,
): HandlerResult<'delete'> {
  const { records } = state.tables;
  const text = keyToLatin1(key);
  const row = records.find(text);
  const current = row === undefined ? null : readCurrentRecord(state, row, key, returnPrevious);
  if (!areConditionsMet(conditions, current)) return conflictResponse(state, row, key);
  if (row === undefined || current === null) return deleteResponse(state, 0, []);
  records.remove(text, row, state.allocateRevision());
  return deleteResponse(state, 1, returnPrevious ? [current] : []);
}

function removeRange(state: KvState, target: KeyRange, operation: DeleteOperation): HandlerResult<'delete'> {
  // Fail a range delete with conditions, because a condition applies to one record. This is only a safeguard:
  // the server rejects such requests before they enter the log.
  if (operation.conditions.length > 0) return failureResponse(state, { code: 'CONFLICT', current: null });
  const range = toLatin1Range(target);
  if (state.tables.records.count(range) === 0) return deleteResponse(state, 0, []);
  return operation.returnPrevious
    ? removeRangeWithPrevious(state, range)
    : startRangeDelete(state, range, []);
}

/**
 * Deletes a range and returns the deleted records, yielding after each record that it reads. If the records
 * do not fit in one response, it fails and deletes nothing.
 */
function* removeRangeWithPrevious(
  state: KvState,
  range: TextRange,
): Generator<unknown, ResponseOf<'delete'> | FailureResponse> {
  const { records } = state.tables;
  const budget = new ResponseBudget(state.limits);
  const found: KvRecord[] = [];
  for (const text of records.eachKey(range)) {
    const record = records.read(records.rowOf(text), latin1ToBytes(text), state.valueMode);
    const tooLarge = budget.add(record);
    if (tooLarge !== null) return failureResponse(state, tooLarge);
    found.push(state.tables.clocks.withRemainingMs(record, state.clusterTimeMs));
    yield;
  }
  return startRangeDelete(state, range, found);
}

function startRangeDelete(
  state: KvState,
  range: TextRange,
  previous: readonly KvRecord[],
): ResponseOf<'delete'> {
  const { count, work } = state.tables.records.removeRange(range, state.allocateRevision());
  state.deferWork(work);
  return deleteResponse(state, count, previous);
}

function deleteResponse(state: KvState, count: number, previous: readonly KvRecord[]): ResponseOf<'delete'> {
  return { type: 'delete', revision: state.revision, deleted: count, previous };
}

/** Adds to a counter. Adding 0 to an existing counter changes nothing and creates no revision. */
function executeIncrement(
  state: KvState,
  { key, by, ttlMs }: IncrementOperation,
): HandlerResult<'increment'> {
  const { records } = state.tables;
  const text = keyToLatin1(key);
  const row = records.find(text);
  const before = row === undefined ? 0n : parseCounter(records.value(row));
  if (before === null) return failureResponse(state, { code: 'NOT_A_COUNTER' });
  const value = before + by;
  if (!isInt64(value)) return failureResponse(state, { code: 'COUNTER_OVERFLOW', value: before });
  const deadlineMs = row === undefined ? deadlineAfter(state, text, ttlMs) : records.deadlineMs(row);
  if (row === undefined || by !== 0n) {
    const lifetime = lifetimeOf(leaseOf(records, row), deadlineMs);
    records.put(text, row, key, formatCounter(value), state.allocateRevision(), lifetime);
  }
  const { revision } = state;
  if (deadlineMs === undefined) return { type: 'increment', revision, value };
  const remainingMs = Math.max(0, state.tables.clocks.toClusterTime(text, deadlineMs) - state.clusterTimeMs);
  return { type: 'increment', revision, value, remainingMs };
}

/**
 * Makes `revision` the oldest readable revision. Fails if history is already compacted that far, or if
 * `revision` is greater than the current revision plus one.
 */
function executeCompact(state: KvState, { revision }: CompactOperation): HandlerResult<'compact'> {
  const { history } = state.tables;
  if (revision > state.revision + 1) {
    return failureResponse(state, { code: 'FUTURE_REVISION', revision: state.revision });
  }
  if (revision <= history.compactRevision) {
    return failureResponse(state, { code: 'COMPACTED', compactRevision: history.compactRevision });
  }
  history.compact(revision);
  state.times.forgetBelow(revision);
  return { type: 'compact', revision: state.revision, compactRevision: revision };
}

/** Whether all conditions hold for the record `current`, which is null if the key is absent. */
function areConditionsMet(conditions: readonly Condition[], current: KvRecord | null): boolean {
  return conditions.every((condition) => isConditionMet(condition, current));
}

/**
 * Whether one condition is true. `revision` and `version` conditions are false for a missing key, even if
 * they compare with 0.
 */
function isConditionMet(condition: Condition, current: KvRecord | null): boolean {
  switch (condition.type) {
    case 'absent':
      return current === null;
    case 'present':
      return current !== null;
    case 'revision':
      return current?.modRevision === condition.modRevision;
    case 'version':
      return current?.version === condition.version;
    default:
      return unreachable(condition);
  }
}
