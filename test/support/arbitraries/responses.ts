/** Generates responses of the state machine. */

import type { Arbitrary } from 'fast-check';
import * as fc from 'fast-check';

import type {
  Failure,
  GetResult,
  KvRecord,
  OperationResponse,
  QueryResult,
  ReadResult,
  ScanResult,
  SessionFailure,
  StepFailure,
  StepResult,
  TxnResponse,
  WriteResolution,
  WriteResponse,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import { DeadlineClocks } from '../../../src/kv/tables/deadline-clocks.ts';
import { ids } from './operations.ts';
import { bytes, count, int64, key, name, orNull } from './values.ts';

const recordFields = { key, value: bytes, createRevision: count, modRevision: count, version: count };

/** A record as the state has it. */
export const storedRecord: Arbitrary<KvRecord> = fc.oneof(
  fc.record({ ...recordFields, lease: int64 }),
  fc.record({ ...recordFields, lease: fc.constant(0n), deadlineMs: count }),
);

export const kvRecord: Arbitrary<KvRecord> = fc
  .tuple(storedRecord, count)
  .map(([record, nowMs]) => new DeadlineClocks().withRemainingMs(record, nowMs));

const stepFailure: Arbitrary<StepFailure> = fc.oneof(
  fc.record({ code: fc.constant('CONFLICT' as const), current: orNull(kvRecord) }),
  fc.constant({ code: 'NOT_A_COUNTER' as const }),
  fc.record({ code: fc.constant('COUNTER_OVERFLOW' as const), value: int64 }),
  fc.record({ code: fc.constant('COMPACTED' as const), compactRevision: count }),
  fc.record({ code: fc.constant('FUTURE_REVISION' as const), revision: count }),
  fc.constant({ code: 'DUPLICATE_KEY' as const }),
  fc.record({ code: fc.constant('LEASE_NOT_FOUND' as const), lease: int64 }),
  fc.record({ code: fc.constant('FENCED' as const), current: orNull(count) }),
);

const failure: Arbitrary<Failure> = fc.oneof(
  stepFailure,
  fc.record({ code: fc.constant('TXN_FAILED' as const), at: name, cause: stepFailure }),
  fc.record({ code: fc.constant('LEASE_EXISTS' as const), lease: int64 }),
  fc.constantFrom<Failure[]>({ code: 'PERMISSION_DENIED' }, { code: 'UNAUTHENTICATED' }),
  fc.record({ code: fc.constant('ACCESS_CHANGE_REJECTED' as const), reason: name, subject: name }),
  fc.constant({ code: 'IMPORTING' as const }),
  fc.record({ code: fc.constant('IMPORT_REJECTED' as const), reason: name }),
  fc.constant<SessionFailure>({ code: 'SESSION_EXPIRED' }),
  fc.constant<SessionFailure>({ code: 'WRITE_CANCELED' }),
  fc.constant<SessionFailure>({ code: 'OUT_OF_ORDER' }),
  fc.record({
    code: fc.constantFrom('SEQUENCE_ACKNOWLEDGED' as const, 'TOO_MANY_UNACKNOWLEDGED' as const),
    acknowledgedThrough: count,
  }),
);

const readResult: Arbitrary<GetResult | ScanResult> = fc.oneof(
  fc.record({ type: fc.constant('get' as const), records: fc.array(orNull(kvRecord), { maxLength: 3 }) }),
  fc.record({
    type: fc.constant('scan' as const),
    records: fc.array(kvRecord, { maxLength: 3 }),
    count,
    more: fc.boolean(),
  }),
);

const anyReadResult: Arbitrary<ReadResult> = fc.oneof(
  readResult,
  fc.record({ type: fc.constant('historical' as const), result: readResult, resume: orNull(key) }),
);

const writeResponse: Arbitrary<WriteResponse> = fc.oneof(
  fc.record({ type: fc.constant('put' as const), revision: count, previous: orNull(kvRecord) }),
  fc.record({
    type: fc.constant('delete' as const),
    revision: count,
    deleted: count,
    previous: fc.array(kvRecord, { maxLength: 2 }),
  }),
  fc.record({ type: fc.constant('increment' as const), revision: count, value: int64 }),
  fc.record({ type: fc.constant('increment' as const), revision: count, value: int64, remainingMs: count }),
  fc.record({
    type: fc.constant('queuePush' as const),
    revision: count,
    pushRevision: count,
    ordinal: count,
    isDuplicate: fc.boolean(),
  }),
);

function txnResponseOf(step: Arbitrary<StepResult>): Arbitrary<TxnResponse> {
  return fc.record({
    type: fc.constant('txn' as const),
    revision: count,
    succeeded: fc.boolean(),
    results: fc.array(step, { maxLength: 3 }),
  });
}

const stepResult: Arbitrary<StepResult> = fc.oneof(writeResponse, anyReadResult);
const txnResponse = txnResponseOf(fc.oneof(stepResult, txnResponseOf(stepResult)));

export const queryResult: Arbitrary<QueryResult> = fc.oneof(
  anyReadResult,
  txnResponse,
  fc.record({ type: fc.constant('failure' as const), failure }),
);

const plainResponse: Arbitrary<OperationResponse> = fc.oneof(
  writeResponse,
  txnResponse,
  fc.record({
    type: fc.constant('failure' as const),
    revision: count,
    failure,
  }),
  fc.record({ type: fc.constant('compact' as const), revision: count, compactRevision: count }),
  fc.record({ type: fc.constant('leaseGrant' as const), revision: count, lease: int64, ttlMs: count }),
  fc.record({
    type: fc.constantFrom('leaseRevoke' as const, 'keyExpire' as const),
    revision: count,
    deleted: count,
  }),
  fc.record({ type: fc.constant('leaseExpire' as const), revision: count, expired: ids, deleted: count }),
  fc.record({ type: fc.constant('accessChange' as const), revision: count, accessRevision: count }),
  fc.record({
    type: fc.constantFrom(
      ...(['fenceSet', 'leaseLimitSet', 'loginRenew', 'importBegin', 'importBatch', 'importFinish'] as const),
    ),
    revision: count,
  }),
  fc.record({
    type: fc.constant('queueTake' as const),
    revision: count,
    token: count,
    items: fc.array(kvRecord, { maxLength: 2 }),
    states: fc.array(bytes, { maxLength: 2 }),
    rejected: fc.array(count, { maxLength: 2 }),
    isIdle: fc.boolean(),
    isBlocked: fc.boolean(),
  }),
  fc.record({ type: fc.constant('queueRetry' as const), revision: count, wasDead: fc.boolean() }),
  fc.record({ type: fc.constant('queuePause' as const), revision: count, wasPaused: fc.boolean() }),
  fc.record({ type: fc.constant('importAbort' as const), revision: count, wasRunning: fc.boolean() }),
  fc.record({ type: fc.constant('eventLogWrite' as const), revision: count, isStored: fc.boolean() }),
  fc.record({ type: fc.constant('fenceRemove' as const), revision: count, removed: fc.boolean() }),
  fc.record({ type: fc.constant('sessionOpen' as const), revision: count, session: int64 }),
  fc.record({
    type: fc.constantFrom('sessionRenew' as const, 'leaseRenew' as const),
    revision: count,
    ttlsMs: fc.array(count, { maxLength: 3 }),
  }),
  fc.record({ type: fc.constant('sessionClose' as const), revision: count, closed: fc.boolean() }),
  fc.record({ type: fc.constant('sessionExpire' as const), revision: count, expired: ids }),
);

export const response: Arbitrary<OperationResponse> = fc.oneof(
  { weight: 8, arbitrary: plainResponse },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant('resolve' as const),
      revision: count,
      resolution: fc.oneof(
        fc.record({ type: fc.constant('applied' as const), response: plainResponse }),
        fc.constant<WriteResolution>({ type: 'never' }),
      ),
    }),
  },
);
