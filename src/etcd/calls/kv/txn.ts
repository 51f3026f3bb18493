/**
 * Implements etcd's method `KV.Txn`. Each etcd operation becomes one step of a Quorate transaction.
 *
 * A range read can be too large for the response to a transaction, so it is done in three stages:
 * 1. The transaction only counts the keys in the range.
 * 2. Afterwards, the adapter reads the records at the transaction's revision.
 * 3. Those records include writes that follow the range read in the same transaction. The adapter undoes these writes
 *    in the response, using the previous records that the writes returned.
 */
import type {
  Compare,
  KeyRange,
  KvRecord,
  Operand,
  StepResult,
  TxnOperation,
  TxnResponse,
  TxnStep,
} from '../../../kv/contract/operation-and-query-types.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { isReadOnly } from '../../../wire/operations/txn-check.ts';
import type { PartialMessage } from '../../protobuf/message.ts';
import { UNKNOWN_VALUE } from '../../protobuf/types.ts';
import type * as schema from '../../schema/kv.ts';
import { etcdError, type EtcdError } from '../../contract/etcd-errors.ts';
import { type CallContext, responseHeader } from '../../contract/call-context.ts';
import { executeWrite, toKeyValues, toPutOperation, validatePut } from './put-delete-compact.ts';
import { mapInSlices, sortInSteps } from './incremental-map-sort.ts';
import { readRangeFromSnapshot, buildRangeResponse, validateRange } from './range.ts';
import { toKeyValue, rangesOverlap, toKeyRange, toKeyRangeOrEmpty } from './key-ranges.ts';
import { RevisionReader } from './revision-reader.ts';
import { hasType } from './has-type.ts';
import type { RequestOp, TxnRequest } from '../../schema/kv.ts';

export async function txn(
  request: schema.TxnRequest,
  call: CallContext,
): Promise<PartialMessage<schema.TxnResponse>> {
  const invalid = validateTxn(request);
  if (invalid !== null) throw invalid;
  const operation = toTxnOperation(request, []);
  const { response: reply, term } = await executeTxn(operation, isSerializable(request), call).catch(
    (error: unknown) => {
      throw isCausedByNegativeRevision(error, request) ? etcdError('compacted') : error;
    },
  );
  const history = new TxnWriteLog(reply);
  const response = txnResponseBuilder(request, reply, history);
  try {
    return { ...(await response(call)), header: responseHeader(call, { revision: reply.revision, term }) };
  } catch (error) {
    // Reading the transaction's ranges has failed. If the transaction has written anything, the client must not retry
    // it, so report a timeout. etcd clients do not retry a write after a timeout.
    throw history.hasChanges ? etcdError('timeoutByLeader') : error;
  }
}

/** Whether the step at which a transaction has failed, such as `do[1].otherwise[0]`, reads a negative revision. */
function isCausedByNegativeRevision(error: unknown, request: schema.TxnRequest): boolean {
  if (!QuorateError.is(error) || error.code !== 'FUTURE_REVISION') return false;
  let op: Partial<schema.RequestOp> | undefined = { request_txn: request };
  for (const [, branch, number] of (error.details.at ?? '').matchAll(/(do|otherwise)\[(\d+)\]/gu))
    op = op?.request_txn?.[branch === 'do' ? 'success' : 'failure'][Number(number)];
  return (op?.request_range?.revision ?? 0) < 0;
}

/** Whether all operations are serializable reads. As in etcd, the node may then answer from its local state. */
function isSerializable({ success, failure }: schema.TxnRequest): boolean {
  return [...success, ...failure].every((op) => op.request_range?.serializable === true);
}

async function executeTxn(
  operation: TxnOperation,
  isLocal: boolean,
  call: CallContext,
): Promise<{ readonly response: TxnResponse; readonly term: number }> {
  if (!isReadOnly(operation)) {
    const response = await executeWrite('txn', operation, call);
    return { response, term: response.term };
  }
  const { link, timeoutMs } = call;
  const { result, term } = await link.read({
    timeoutMs,
    level: isLocal ? 'local' : 'linearizable',
    minRevision: 0,
    query: operation,
  });
  if (result.type === 'txn') return { response: result, term };
  throw new QuorateError('INTERNAL', `a transaction was answered with ${result.type}`);
}

/**
 * Converts an etcd transaction to a Quorate transaction. `read` collects the key ranges that the transaction reads. The
 * adapter fetches those ranges only after the transaction, so it must undo later writes to them in the response. Each
 * such write therefore gets `returnPrevious`, which makes it return the records that it replaced.
 */
function toTxnOperation({ compare, success, failure }: schema.TxnRequest, read: KeyRange[]): TxnOperation {
  const stepsOf = (ops: readonly schema.RequestOp[]): TxnStep[] => ops.map((op) => toTxnStep(op, read));
  return {
    type: 'txn',
    when: compare.map(toComparison),
    do: stepsOf(success),
    otherwise: stepsOf(failure),
  };
}

const OPERATORS = { EQUAL: '=', NOT_EQUAL: '!=', LESS: '<', GREATER: '>' } as const;
const MIRRORED = { '=': '=', '!=': '!=', '<': '>', '>': '<' } as const;

function toComparison(compare: schema.Compare): Compare {
  if (compare.result === UNKNOWN_VALUE) throw etcdError('invalidCompare');
  const target = toKeyRangeOrEmpty(compare.key, compare.range_end);
  const operator = OPERATORS[compare.result];
  const operand = toOperand(compare);
  if (!('number' in operand) || operand.number >= 0) return { target, operator, operand };
  // The node takes no negative numbers. Every version and revision lies above them, and below the highest number.
  return { target, operator: MIRRORED[operator], operand: { ...operand, number: Number.MAX_SAFE_INTEGER } };
}

function toOperand(compare: schema.Compare): Operand {
  switch (compare.target) {
    case 'VERSION':
      return { type: 'version', number: compare.version ?? 0 };
    case 'CREATE':
      return { type: 'createRevision', number: compare.create_revision ?? 0 };
    case 'MOD':
      return { type: 'modRevision', number: compare.mod_revision ?? 0 };
    case 'VALUE':
      return { type: 'value', value: compare.value ?? new Uint8Array(0) };
    case 'LEASE':
      return { type: 'lease', lease: compare.lease ?? 0n };
    case UNKNOWN_VALUE:
      throw etcdError('invalidCompare');
  }
}

function toTxnStep(op: schema.RequestOp, read: KeyRange[]): TxnStep {
  if (op.request_range !== undefined) return toRangeStep(op.request_range, read);
  if (op.request_txn !== undefined) return toTxnOperation(op.request_txn, read);
  const write = toWriteStep(op);
  const target = write.type === 'put' ? { start: write.key, end: null } : write.target;
  return read.some((range) => rangesOverlap(range, target)) ? { ...write, returnPrevious: true } : write;
}

function toWriteStep({
  request_put: put,
  request_delete_range: deletion,
}: schema.RequestOp): Extract<TxnStep, { type: 'put' | 'delete' }> {
  if (put !== undefined) return toPutOperation(put);
  if (deletion === undefined) throw etcdError('keyNotFound');
  const { key, range_end: end, prev_kv: returnPrevious } = deletion;
  return { type: 'delete', target: toKeyRangeOrEmpty(key, end), conditions: [], returnPrevious };
}

/**
 * Converts a range read to a transaction step. For a range of several keys, the step only counts the keys, and the
 * adapter fetches the records after the transaction. The count is there so that the transaction fails if the client may
 * not read the range, or if the requested revision is unavailable.
 */
function toRangeStep({ key, range_end: end, revision }: schema.RangeRequest, read: KeyRange[]): TxnStep {
  const range = toKeyRangeOrEmpty(key, end);
  if (range.end !== null && revision <= 0) read.push(range);
  const step =
    range.end === null
      ? ({ type: 'get', keys: [key] } as const)
      : ({ type: 'scan', range, limit: 0, reverse: false, keysOnly: true, countOnly: true } as const);
  // In a transaction, etcd calls a revision below -1 compacted, if that branch is taken. The highest revision makes the
  // step fail, and `txn` replaces the error.
  if (revision < -1) return { type: 'historical', revision: Number.MAX_SAFE_INTEGER, read: step };
  return revision > 0 ? { type: 'historical', revision, read: step } : step;
}

interface ExecutedWrite {
  readonly target: KeyRange;
  /** The records that this write replaced or deleted. */
  readonly previous: readonly KvRecord[];
}

/** The writes that a transaction has executed, in order. */
class TxnWriteLog {
  readonly writes: ExecutedWrite[] = [];
  readonly revision: number;
  readonly hasChanges: boolean;
  /** The store's revision after the writes that have been added so far. */
  #reached: number;

  constructor(response: TxnResponse) {
    this.revision = response.revision;
    this.hasChanges = hasModifiedKeys(response);
    this.#reached = this.hasChanges ? response.revision - 1 : response.revision;
  }

  get reachedRevision(): number {
    return this.#reached;
  }

  add(write: ExecutedWrite, revision: number): void {
    this.writes.push(write);
    this.#reached = revision;
  }
}

function hasModifiedKeys(result: StepResult): boolean {
  if (result.type === 'txn') return result.results.some(hasModifiedKeys);
  return result.type === 'put' || (result.type === 'delete' && result.deleted > 0);
}

/**
 * Builds the response to a transaction or one of its operations. It must be called only after all writes of the
 * transaction are in `TxnWriteLog`, because the response to a range read has to undo the writes that follow the read.
 */
type ResponseBuilder<T> = (call: CallContext) => Promise<PartialMessage<T>>;

function txnResponseBuilder(
  { success, failure }: schema.TxnRequest,
  { succeeded, results }: TxnResponse,
  history: TxnWriteLog,
): ResponseBuilder<schema.TxnResponse> {
  const responses = (succeeded ? success : failure).map((op, at) =>
    opResponseBuilder(op, results[at], history),
  );
  return async (call) => ({
    succeeded,
    responses: await Promise.all(responses.map(async (response) => await response(call))),
  });
}

function opResponseBuilder(
  op: schema.RequestOp,
  result: StepResult | undefined,
  history: TxnWriteLog,
): ResponseBuilder<schema.ResponseOp> {
  if (op.request_range !== undefined) return rangeResponseBuilder(op.request_range, result, history);
  if (op.request_put !== undefined) {
    const { previous, revision } = requireStepResult(result, 'put');
    const target = { start: op.request_put.key, end: null };
    history.add({ target, previous: previous === null ? [] : [previous] }, revision);
    const prev = op.request_put.prev_kv && previous !== null ? { prev_kv: toKeyValue(previous) } : {};
    return async () => ({ response_put: { header: { revision }, ...prev } });
  }
  if (op.request_delete_range !== undefined) {
    const { key, range_end: end, prev_kv: wantsPrevious } = op.request_delete_range;
    const { deleted, previous, revision } = requireStepResult(result, 'delete');
    history.add({ target: toKeyRangeOrEmpty(key, end), previous }, revision);
    return async (call) => {
      const prev = wantsPrevious ? await toKeyValues(previous, call) : [];
      return { response_delete_range: { header: { revision }, deleted, prev_kvs: prev } };
    };
  }
  if (op.request_txn === undefined) throw etcdError('keyNotFound');
  const response = txnResponseBuilder(op.request_txn, requireStepResult(result, 'txn'), history);
  return async (call) => ({ response_txn: { ...(await response(call)), header: {} } });
}

function rangeResponseBuilder(
  request: schema.RangeRequest,
  result: StepResult | undefined,
  history: TxnWriteLog,
): ResponseBuilder<schema.ResponseOp> {
  const header = { revision: history.reachedRevision };
  const read = result?.type === 'historical' ? result.result : result;
  if (read?.type === 'get') {
    const records = read.records.filter((record) => record !== null);
    return async (call) => ({
      response_range: { header, ...(await buildRangeResponse(records, request, call)) },
    });
  }
  const writesBefore = history.writes.length;
  return async (call) => {
    const later = history.writes.slice(writesBefore);
    return { response_range: { header, ...(await readRangeBeforeWrites(later, request, history, call)) } };
  };
}

async function readRangeBeforeWrites(
  later: readonly ExecutedWrite[],
  request: schema.RangeRequest,
  { revision }: TxnWriteLog,
  call: CallContext,
): Promise<PartialMessage<schema.RangeResponse>> {
  const at = request.revision > 0 ? request.revision : revision;
  const snapshot = new RevisionReader(call, { at, isSerializable: true, minRevision: revision });
  const range = toKeyRange(request.key, request.range_end);
  const undone =
    range === null || at !== revision ? [] : later.filter(({ target }) => rangesOverlap(target, range));
  if (range === null || undone.length === 0) return await readRangeFromSnapshot(snapshot, request, call);
  const all = { maxRecords: Infinity, reverse: false, keysOnly: false, filter: undefined };
  const isKept = ({ key }: KvRecord): boolean =>
    !undone.some(({ target }) => rangesOverlap(target, { start: key, end: null }));
  const kept = await mapInSlices(await snapshot.scan(range, all), (slice) => slice.filter(isKept), call);
  const replaced = undone
    .flatMap(({ previous }) => previous)
    .filter(({ key }) => rangesOverlap(range, { start: key, end: null }));
  const records = await sortInSteps(
    [...kept, ...replaced],
    (one, other) => Buffer.compare(one.key, other.key),
    call,
  );
  const isReversed = request.sort_target === 'KEY' && request.sort_order === 'DESCEND';
  return await buildRangeResponse(isReversed ? records.toReversed() : records, request, call);
}

function requireStepResult<Type extends StepResult['type']>(
  result: StepResult | undefined,
  type: Type,
): Extract<StepResult, { type: Type }> {
  if (result !== undefined && hasType(result, type)) return result;
  throw new QuorateError('INTERNAL', `a step of a transaction was answered with ${result?.type}`);
}

// Validates a transaction as etcd does, with the same errors in the same order. A key that is written twice is not
// detected here, but by the state machine.

/**
 * Maximum length of a transaction's `compare`, `success` and `failure` lists. For a nested transaction, the limit is
 * reduced by the length of its parent's longest list.
 */
const MAX_OPERATIONS = 128;

/** Validates a transaction. Returns the error with which etcd would reject it, or null if it is valid. */
function validateTxn(
  { compare, success, failure }: TxnRequest,
  maxOps: number = MAX_OPERATIONS,
): EtcdError | null {
  const left = maxOps - Math.max(compare.length, success.length, failure.length);
  if (left < 0) return etcdError('tooManyOps');
  if (compare.some(({ key }) => key.length === 0)) return etcdError('emptyKey');
  for (const op of [...success, ...failure]) {
    const error = validateOp(op, left);
    if (error !== null) return error;
  }
  return null;
}

function validateOp(op: RequestOp, maxOps: number): EtcdError | null {
  if (op.request_txn !== undefined) return validateTxn(op.request_txn, maxOps);
  if (op.request_put !== undefined) return validatePut(op.request_put);
  if (op.request_range !== undefined) return validateRange(op.request_range);
  const range = op.request_delete_range;
  if (range === undefined) return etcdError('keyNotFound');
  return range.key.length === 0 ? etcdError('emptyKey') : null;
}
