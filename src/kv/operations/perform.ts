/** Executes operations on the state and returns their replies. */
import {
  type Handled,
  type Handlers,
  isWrite,
  type OperationOf,
  type OpName,
  type ReplyOf,
} from '../../ops/index.ts';
import { AnswerSize, tooLarge } from '../records/answer-size.ts';
import { allHold } from '../records/condition.ts';
import { isInt64, parseCounter, printCounter } from '../records/counter.ts';
import { barrierTo, FENCE_HANDLERS } from '../fences/fence.ts';
import { keyText, textBytes, textRange, type TextRange } from '../tables/key-text.ts';
import { NO_LEASE } from '../../ops/records.ts';
import { findLivingLease, LEASE_HANDLERS } from '../leases/lease.ts';
import type {
  Bytes,
  CompactOperation,
  DeleteOperation,
  Failure,
  FailureReply,
  IncrementOperation,
  KeyRange,
  KvRecord,
  Operation,
  PutOperation,
  Reply,
  WriteOperation,
  WriteReply,
} from '../contract/operation.ts';
import type { Row } from '../rows/record-rows.ts';
import type { RecordTable } from '../records/record-table.ts';
import type { Request } from '../contract/request.ts';
import { answeredBefore, isSessionOperation, SESSION_HANDLERS } from '../sessions/session.ts';
import type { State } from '../state/state.ts';
import { numbered } from './ticket.ts';
import { performTxn } from './txn.ts';
import type { Steps } from '../entry/unfinished-entry.ts';

/**
 * Applying an entry is split into steps, and reading this many bytes of values from disk counts as one step. The server
 * runs about 2,000 steps per event-loop turn. So one turn reads at most 8 MiB, plus the values of one reply.
 */
const COPIED_BYTES_PER_STEP = 4_096;

/**
 * Executes the requests of a log entry in order, and yields between the steps of a long request. The state must not be
 * read while the generator is paused. Each reply is pushed to `replies` as soon as it is known. For example, a range
 * delete has its reply before all its keys are deleted.
 */
export function* performEntry(
  state: State,
  requests: readonly Request[],
  replies: Reply[],
  isAwaited: (ordinal: number) => boolean,
): Generator<unknown, void> {
  let ordinal = 0;
  for (const request of requests) {
    const { session, operation } = request;
    const isKept = session !== 0n && !isSessionOperation(operation);
    state.beginOperation(ordinal, isKept || isAwaited(ordinal) ? 'value' : 'length', request);
    const copiedBytes = state.values.coldReadBytes;
    let reply = isKept ? answeredBefore(state, request) : null;
    if (reply === null) {
      const done = perform(state, operation);
      reply = 'next' in done ? yield* done : done;
      if (isKept) state.tables.sessions.keep(session, request.sequence, reply);
    }
    replies.push(reply);
    const rest = state.takeRest();
    if (rest !== null) yield* rest;
    // Yield once for every `COPIED_BYTES_PER_STEP` bytes of values that this request read from disk. The server can
    // then send these values to the client before the next request loads more of them into memory.
    for (let bytes = state.values.coldReadBytes - copiedBytes; bytes >= COPIED_BYTES_PER_STEP; ) {
      bytes -= COPIED_BYTES_PER_STEP;
      yield;
    }
    ordinal += 1;
  }
}

/** What each operation does. A write reaches its handler only after its fence has been checked. */
const HANDLERS: Handlers<State, OpName> = {
  put,
  delete: remove,
  increment,
  compact,
  txn: (state, txn) => performTxn(state, txn, (step) => write(state, step)),
  ...SESSION_HANDLERS,
  ...LEASE_HANDLERS,
  ...FENCE_HANDLERS,
};

function handle<N extends OpName>(state: State, type: N, operation: OperationOf<N>): Handled<N> {
  return HANDLERS[type](state, operation);
}

function perform(state: State, operation: Operation): Steps<Reply> {
  if (isWrite(operation)) return write(state, numbered(state, operation));
  return handle(state, operation.type, operation);
}

/**
 * Checks the write's fencing token, then executes the write. A put with the `ticket` flag must first pass
 * through `numbered`, which appends the revision to the put's key.
 */
function write(state: State, operation: WriteOperation): Steps<WriteReply | FailureReply> {
  const barrier = barrierTo(state, operation);
  if (barrier !== null) return fail(state, barrier);
  return handle(state, operation.type, operation);
}

function put(
  state: State,
  { key, value, conditions, returnPrevious, lease: wanted = NO_LEASE }: PutOperation,
): Handled<'put'> {
  const { records } = state.tables;
  const text = keyText(key);
  const row = records.find(text);
  const readsCurrent = conditions.length > 0 || returnPrevious;
  const current = readsCurrent && row !== undefined ? currentOf(state, row, key, returnPrevious) : null;
  if (!allHold(conditions, current)) return conflict(state, row, key);
  const lease = wanted === 'keep' ? leaseOf(records, row) : wanted;
  if (wanted !== 'keep' && wanted !== NO_LEASE && findLivingLease(state, wanted) === null) {
    return fail(state, { code: 'LEASE_NOT_FOUND', lease: wanted });
  }
  const written = value === 'keep' ? valueOf(records, row) : value;
  if (written === null) return conflict(state, row, key);
  const revision = state.revisionOfChange();
  records.put(text, row, key, written, revision, lease);
  return { type: 'put', revision, previous: returnPrevious ? current : null };
}

/**
 * Reads a key's current record in order to check a write's conditions. Set `withValue` only if the reply must include
 * the previous value. Conditions never use the value, and reading it may need a disk access.
 */
function currentOf({ tables, wanted }: State, row: Row, key: Bytes, withValue: boolean): KvRecord {
  return tables.records.read(row, key, withValue ? wanted : 'nothing');
}

/**
 * Returns a `CONFLICT` failure that contains the key's current record. Many requests may conflict on the same key, so
 * this uses `get` rather than `read`: only `get` moves frequently read values from disk back into memory.
 */
function conflict(state: State, row: Row | undefined, key: Bytes): FailureReply {
  const current = row === undefined ? null : state.tables.records.get(row, key, state.wanted);
  return fail(state, { code: 'CONFLICT', current });
}

function valueOf(records: RecordTable, row: Row | undefined): Bytes | null {
  return row === undefined ? null : records.value(row);
}

function leaseOf(records: RecordTable, row: Row | undefined): bigint {
  return row === undefined ? NO_LEASE : records.lease(row);
}

function remove(state: State, operation: DeleteOperation): Handled<'delete'> {
  const { target } = operation;
  return target.end === null
    ? removeKey(state, target.start, operation)
    : removeRange(state, target, operation);
}

function removeKey(
  state: State,
  key: Bytes,
  { conditions, returnPrevious }: DeleteOperation,
): Handled<'delete'> {
  const { records } = state.tables;
  const text = keyText(key);
  const row = records.find(text);
  const current = row === undefined ? null : currentOf(state, row, key, returnPrevious);
  if (!allHold(conditions, current)) return conflict(state, row, key);
  if (row === undefined || current === null) return deleted(state, 0, []);
  records.remove(text, row, state.revisionOfChange());
  return deleted(state, 1, returnPrevious ? [current] : []);
}

function removeRange(state: State, target: KeyRange, operation: DeleteOperation): Handled<'delete'> {
  // Fail a range delete with conditions, because a condition applies to one record. This is only a safeguard: the
  // server refuses such requests before they enter the log.
  if (operation.conditions.length > 0) return fail(state, { code: 'CONFLICT', current: null });
  const range = textRange(target);
  if (state.tables.records.count(range) === 0) return deleted(state, 0, []);
  return operation.returnPrevious ? takeRange(state, range) : removeAll(state, range, []);
}

/**
 * Deletes a range and returns the deleted records, yielding after each record that it reads. If the records do not fit
 * in one reply, it fails and deletes nothing.
 */
function* takeRange(state: State, range: TextRange): Generator<unknown, ReplyOf<'delete'> | FailureReply> {
  const { records } = state.tables;
  const size = new AnswerSize();
  const found: KvRecord[] = [];
  for (const text of records.eachKey(range)) {
    const record = records.read(records.rowOf(text), textBytes(text), state.wanted);
    if (!size.takes(record)) return fail(state, tooLarge());
    found.push(record);
    yield;
  }
  return removeAll(state, range, found);
}

function removeAll(state: State, range: TextRange, previous: readonly KvRecord[]): ReplyOf<'delete'> {
  const { count, work } = state.tables.records.removeRange(range, state.revisionOfChange());
  state.leave(work);
  return deleted(state, count, previous);
}

function deleted(state: State, count: number, previous: readonly KvRecord[]): ReplyOf<'delete'> {
  return { type: 'delete', revision: state.revision, deleted: count, previous };
}

/** Adds to a counter. Adding 0 to an existing counter changes nothing and creates no revision. */
function increment(state: State, { key, by }: IncrementOperation): Handled<'increment'> {
  const { records } = state.tables;
  const text = keyText(key);
  const row = records.find(text);
  const before = row === undefined ? 0n : parseCounter(records.value(row));
  if (before === null) return fail(state, { code: 'NOT_A_COUNTER' });
  const value = before + by;
  if (!isInt64(value)) return fail(state, { code: 'COUNTER_OVERFLOW', value: before });
  if (row === undefined || by !== 0n) {
    records.put(text, row, key, printCounter(value), state.revisionOfChange(), leaseOf(records, row));
  }
  return { type: 'increment', revision: state.revision, value };
}

/**
 * Makes `revision` the oldest readable revision. Fails if history is already compacted that far, or if `revision` is
 * greater than the current revision plus one.
 */
function compact(state: State, { revision }: CompactOperation): Handled<'compact'> {
  const { history } = state.tables;
  if (revision > state.revision + 1)
    return fail(state, { code: 'FUTURE_REVISION', revision: state.revision });
  if (revision <= history.floor) return fail(state, { code: 'COMPACTED', floor: history.floor });
  history.compact(revision);
  state.times.forgetBelow(revision);
  return { type: 'compact', revision: state.revision, floor: revision };
}

function fail(state: State, failure: Failure): FailureReply {
  return { type: 'failure', revision: state.revision, failure };
}
