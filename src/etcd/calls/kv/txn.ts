/**
 * Implements etcd's method `KV.Txn`. Each etcd operation becomes one step of a Quorate transaction.
 *
 * The records of a range can be too large for the result of a transaction. So the transaction only counts its
 * keys, and the adapter then reads the records from history (txn-view.ts). It does the same for single keys
 * and previous records if the result has no room for them.
 */

import { hasType } from '../../../base/has-type.ts';
import type {
  Compare,
  KeyRange,
  Operand,
  StepResult,
  TxnOperation,
  TxnResponse,
  TxnStep,
} from '../../../kv/contract/operation-and-query-types.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { isReadOnly } from '../../../wire/operations/txn-check.ts';
import { maxTxnItems } from '../../../wire/operations/txn-decode-budget.ts';
import { type CallContext, responseHeader } from '../../contract/call-context.ts';
import { type EtcdError, etcdError } from '../../contract/etcd-errors.ts';
import type { ResponseDraft } from '../../protobuf/streamed.ts';
import { UNKNOWN_VALUE } from '../../protobuf/types.ts';
import type * as schema from '../../schema/kv.ts';
import type { RequestOp, TxnRequest } from '../../schema/kv.ts';
import { rangesOverlap, toKeyRangeOrEmpty, toKeyValue } from './key-ranges.ts';
import {
  executeWrite,
  runWithResultSizeFallback,
  toKeyValues,
  toPutOperation,
  validatePut,
} from './put-delete-compact.ts';
import { readAllRecords, readRangeFrom, singleKeyResponse, validateRange } from './range.ts';
import { ResponseMemory } from './response-memory.ts';
import { type RecordSource, RevisionReader } from './revision-reader.ts';
import { TxnView } from './txn-view.ts';

/**
 * The memory of an operation or comparison while its transaction runs: decoded, converted, and its response.
 */
const ITEM_BYTES = 1_024;
/** The number of operations that are converted before other work may run. */
const ITEMS_PER_STEP = 512;

export async function txn(
  request: schema.TxnRequest,
  call: CallContext,
): Promise<ResponseDraft<schema.TxnResponse>> {
  const invalid = validateTxn(request, call.node.limits.maxTxnOps);
  if (invalid !== null) throw invalid;
  const memory = new ResponseMemory(call);
  const items = countItems(request);
  if (items > maxTxnItems(call.node.limits.maxTxnOps)) throw etcdError('tooManyOps');
  memory.add(items * ITEM_BYTES);
  const { response, term, hasRecords } = await runWithResultSizeFallback(async (withRecords) => {
    if (items > ITEMS_PER_STEP) await call.link.turn();
    const operation = toTxnOperation(request, withRecords);
    if (items > ITEMS_PER_STEP) await call.link.turn();
    return { hasRecords: withRecords, ...(await executeTxn(operation, isSerializable(request), call)) };
  }).catch((error: unknown) => {
    throw isCausedByNegativeRevision(error, request) ? etcdError('compacted') : error;
  });
  const builder = new TxnResponseBuilder({ request, response, hasRecords, memory });
  const { succeeded, responses } = await builder.build(request, response);
  return { header: responseHeader(call, { revision: response.revision, term }), succeeded, responses };
}

function countItems({ compare, success, failure }: schema.TxnRequest): number {
  let items = compare.length + success.length + failure.length;
  for (const { request_txn: nested } of [...success, ...failure]) {
    if (nested !== undefined) items += countItems(nested);
  }
  return items;
}

/**
 * Whether the step at which a transaction has failed, such as `do[1].otherwise[0]`, reads a negative
 * revision.
 */
function isCausedByNegativeRevision(error: unknown, request: schema.TxnRequest): boolean {
  if (!QuorateError.is(error) || error.code !== 'FUTURE_REVISION') return false;
  let op: Partial<schema.RequestOp> | undefined = { request_txn: request };
  for (const [, branch, number] of (error.details.at ?? '').matchAll(/(do|otherwise)\[(\d+)\]/gu)) {
    op = op?.request_txn?.[branch === 'do' ? 'success' : 'failure'][Number(number)];
  }
  return (op?.request_range?.revision ?? 0) < 0;
}

/**
 * Whether all operations are serializable reads. As in etcd, the node may then respond from its local state.
 */
function isSerializable({ success, failure }: schema.TxnRequest): boolean {
  return [...success, ...failure].every((op) => op.request_range?.serializable === true);
}

async function executeTxn(
  operation: TxnOperation,
  isLocal: boolean,
  call: CallContext,
): Promise<{ readonly response: TxnResponse; readonly term: number }> {
  if (!isReadOnly(operation)) {
    const response = await executeWrite(call, operation);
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
  throw new QuorateError('INTERNAL', `unexpected response to a transaction: ${result.type}`);
}

/** Converts an etcd transaction. Without `hasRecords`, its result has no records at all. */
function toTxnOperation({ compare, success, failure }: schema.TxnRequest, hasRecords: boolean): TxnOperation {
  const stepsOf = (ops: readonly schema.RequestOp[]): TxnStep[] => ops.map((op) => toTxnStep(op, hasRecords));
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
  // The node takes no negative numbers. Every version and revision lies above them, and below the highest
  // number.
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

function toTxnStep(op: schema.RequestOp, hasRecords: boolean): TxnStep {
  if (op.request_range !== undefined) return toRangeStep(op.request_range, hasRecords);
  if (op.request_txn !== undefined) return toTxnOperation(op.request_txn, hasRecords);
  const write = toWriteStep(op);
  return hasRecords ? write : { ...write, returnPrevious: false };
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
 * Converts a range read to a transaction step. For a range of several keys, the step only counts the keys,
 * and the adapter fetches the records after the transaction. The count is there so that the transaction fails
 * if the client may not read the range, or if the requested revision is unavailable.
 */
function toRangeStep({ key, range_end: end, revision }: schema.RangeRequest, hasRecords: boolean): TxnStep {
  const range = toKeyRangeOrEmpty(key, end);
  const step =
    range.end === null && hasRecords
      ? ({ type: 'get', keys: [key] } as const)
      : ({ type: 'scan', range, limit: 0, reverse: false, keysOnly: true, countOnly: true } as const);
  // In a transaction, etcd calls a revision below -1 compacted, if that branch is taken. The highest revision
  // makes the step fail, and `txn` replaces the error.
  if (revision < -1) return { type: 'historical', revision: Number.MAX_SAFE_INTEGER, read: step };
  return revision > 0 ? { type: 'historical', revision, read: step } : step;
}

/** Returns the keys and ranges in which a transaction has changed something, in the order of its steps. */
function changedRanges(
  { success, failure }: schema.TxnRequest,
  { succeeded, results }: TxnResponse,
): KeyRange[] {
  return (succeeded ? success : failure).flatMap((op, at) => {
    const { request_put: put, request_delete_range: deletion, request_txn: nested } = op;
    if (op.request_range !== undefined) return [];
    if (nested !== undefined) return changedRanges(nested, requireStepResult(results[at], 'txn'));
    if (put !== undefined) return [{ start: put.key, end: null }];
    if (deletion === undefined || requireStepResult(results[at], 'delete').deleted === 0) return [];
    return [toKeyRangeOrEmpty(deletion.key, deletion.range_end)];
  });
}

interface ExecutedTxn {
  readonly request: schema.TxnRequest;
  readonly response: TxnResponse;
  /** Whether the result has the records of single keys and the previous records. */
  readonly hasRecords: boolean;
  readonly memory: ResponseMemory;
}

/** Builds the responses to the operations of a transaction, in the order in which they were executed. */
class TxnResponseBuilder {
  readonly #revision: number;
  readonly #hasRecords: boolean;
  readonly #memory: ResponseMemory;
  readonly #changed: readonly KeyRange[];
  /** How many of `#changed` belong to the operations so far. */
  #changes = 0;
  #operations = 0;

  constructor({ request, response, hasRecords, memory }: ExecutedTxn) {
    this.#revision = response.revision;
    this.#hasRecords = hasRecords;
    this.#memory = memory;
    this.#changed = changedRanges(request, response);
  }

  async build(
    { success, failure }: schema.TxnRequest,
    { succeeded, results }: TxnResponse,
  ): Promise<ResponseDraft<schema.TxnResponse>> {
    const responses: ResponseDraft<schema.ResponseOp>[] = [];
    for (const [at, op] of (succeeded ? success : failure).entries()) {
      this.#operations += 1;
      if (this.#operations % ITEMS_PER_STEP === 0) await this.#memory.call.link.turn();
      const isPlainPut =
        op.request_put?.prev_kv === false && op.request_range === undefined && op.request_txn === undefined;
      // Loading a store consists of such puts. Their responses need no reads, and so no promises.
      responses.push(
        isPlainPut
          ? { response_put: this.#acknowledgePut(results[at]) }
          : await this.#respondTo(op, results[at]),
      );
    }
    return { header: {}, succeeded, responses };
  }

  async #respondTo(op: schema.RequestOp, result?: StepResult): Promise<ResponseDraft<schema.ResponseOp>> {
    const {
      request_range: range,
      request_put: put,
      request_delete_range: deletion,
      request_txn: nested,
    } = op;
    if (range !== undefined) return { response_range: await this.#respondToRange(range, result) };
    if (nested !== undefined) {
      return { response_txn: await this.build(nested, requireStepResult(result, 'txn')) };
    }
    if (put !== undefined) return { response_put: await this.#respondToPutWithPrevious(put, result) };
    if (deletion === undefined) throw etcdError('keyNotFound');
    return { response_delete_range: await this.#respondToDeletion(deletion, result) };
  }

  async #respondToRange(
    request: schema.RangeRequest,
    result?: StepResult,
  ): Promise<ResponseDraft<schema.RangeResponse>> {
    const header = { revision: this.#revision - (this.#changes === 0 && this.#changed.length > 0 ? 1 : 0) };
    const read = result?.type === 'historical' ? result.result : result;
    if (read?.type === 'get') {
      return {
        header,
        ...singleKeyResponse(
          read.records.filter((record) => record !== null),
          request,
        ),
      };
    }
    const source =
      request.revision > 0 && request.revision !== this.#revision
        ? this.#readerAt(request.revision)
        : this.#currentView(toKeyRangeOrEmpty(request.key, request.range_end));
    return { header, ...(await readRangeFrom(source, request, this.#memory)) };
  }

  #acknowledgePut(result?: StepResult): { readonly header: { readonly revision: number } } {
    this.#changes += 1;
    return { header: { revision: requireStepResult(result, 'put').revision } };
  }

  async #respondToPutWithPrevious(
    request: schema.PutRequest,
    result?: StepResult,
  ): Promise<ResponseDraft<schema.PutResponse>> {
    const { previous } = requireStepResult(result, 'put');
    const { header } = this.#acknowledgePut(result);
    if (this.#hasRecords) return { header, prev_kv: previous === null ? undefined : toKeyValue(previous) };
    const target = { start: request.key, end: null };
    const records = await readAllRecords(this.#readerAt(this.#revision - 1), target, this.#memory);
    return { header, prev_kv: 'pages' in records ? records : records[0] };
  }

  async #respondToDeletion(
    { key, range_end: end, prev_kv: wantsPrevious }: schema.DeleteRangeRequest,
    result?: StepResult,
  ): Promise<ResponseDraft<schema.DeleteRangeResponse>> {
    const { deleted, previous, revision } = requireStepResult(result, 'delete');
    const header = { revision };
    if (deleted === 0) return { header };
    const target = toKeyRangeOrEmpty(key, end);
    const records =
      wantsPrevious && !this.#hasRecords
        ? await readAllRecords(this.#currentView(target), target, this.#memory)
        : await toKeyValues(previous, this.#memory.call);
    this.#changes += 1;
    return { header, deleted, prev_kvs: records };
  }

  /** Returns the records of `range` as they were after the operations so far. */
  #currentView(range: KeyRange): RecordSource {
    const overlaps = (changed: KeyRange): boolean => rangesOverlap(changed, range);
    const after = this.#readerAt(this.#revision);
    if (!this.#changed.slice(this.#changes).some(overlaps)) return after;
    const before = this.#readerAt(this.#revision - 1);
    const changes = this.#changes;
    const written = (): KeyRange[] => this.#changed.slice(0, changes).filter(overlaps);
    return written().length === 0 ? before : new TxnView({ before, after, written });
  }

  #readerAt(at: number): RevisionReader {
    const isAfterWrite = this.#changed.length > 0;
    return new RevisionReader(this.#memory.call, {
      at,
      isSerializable: true,
      minRevision: this.#revision,
      isAfterWrite,
    });
  }
}

function requireStepResult<Type extends StepResult['type']>(
  result: StepResult | undefined,
  type: Type,
): Extract<StepResult, { type: Type }> {
  if (result !== undefined && hasType(result, type)) return result;
  throw new QuorateError('INTERNAL', `unexpected response to a transaction operation: ${result?.type}`);
}

// Validates a transaction as etcd does, with the same errors in the same order. A key that is written twice
// is not detected here, but by the state machine.

/**
 * Validates a transaction. Returns the error with which etcd would reject it, or null if it is valid.
 * `maxOps` limits each of its three lists. For a nested transaction, the limit is reduced by the length of
 * its parent's longest list.
 */
function validateTxn({ compare, success, failure }: TxnRequest, maxOps: number): EtcdError | null {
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
