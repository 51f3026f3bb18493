/**
 * Implements etcd's method `KV.Txn`. Each etcd operation becomes one step of a Quorate transaction.
 *
 * A range read can be too large for the reply to a transaction, so it is done in three stages:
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
  TxnReply,
  TxnStep,
} from '../../../kv/contract/operation.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { isReadOnly } from '../../../wire/operations/txn-check.ts';
import type { Draft } from '../../protobuf/message.ts';
import { UNKNOWN_VALUE } from '../../protobuf/types.ts';
import type * as schema from '../../schema/kv.ts';
import { etcdError } from '../../contract/status.ts';
import { type Call, headerOf } from '../../contract/call.ts';
import { execute, keyValues, putOperation } from './kv.ts';
import { inSlices, sortedInSteps } from './long-lists.ts';
import { rangeIn, select } from './range.ts';
import { keyValue, overlap, rangeOf, rangeOrNothing } from './ranges.ts';
import { Snapshot } from './snapshot.ts';
import { txnFlaw } from './txn-check.ts';
import { hasType } from './has-type.ts';

export async function txn(request: schema.TxnRequest, call: Call): Promise<Draft<schema.TxnResponse>> {
  const flaw = txnFlaw(request);
  if (flaw !== null) throw flaw;
  const operation = operationOf(request, []);
  const { reply, term } = await run(operation, isSerializable(request), call).catch((error: unknown) => {
    throw isCausedByNegativeRevision(error, request) ? etcdError('compacted') : error;
  });
  const history = new History(reply);
  const answer = answerTo(request, reply, history);
  try {
    return { ...(await answer(call)), header: headerOf(call, { revision: reply.revision, term }) };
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

async function run(
  operation: TxnOperation,
  isLocal: boolean,
  call: Call,
): Promise<{ readonly reply: TxnReply; readonly term: number }> {
  if (!isReadOnly(operation)) {
    const reply = await execute('txn', operation, call);
    return { reply, term: reply.term };
  }
  const { link, timeoutMs } = call;
  const { result, term } = await link.read({
    timeoutMs,
    level: isLocal ? 'local' : 'linearizable',
    minRevision: 0,
    query: operation,
  });
  if (result.type === 'txn') return { reply: result, term };
  throw new QuorateError('INTERNAL', `a transaction was answered with ${result.type}`);
}

/**
 * Converts an etcd transaction to a Quorate transaction. `read` collects the key ranges that the transaction reads. The
 * adapter fetches those ranges only after the transaction, so it must undo later writes to them in the response. Each
 * such write therefore gets `returnPrevious`, which makes it return the records that it replaced.
 */
function operationOf({ compare, success, failure }: schema.TxnRequest, read: KeyRange[]): TxnOperation {
  const stepsOf = (ops: readonly schema.RequestOp[]): TxnStep[] => ops.map((op) => stepOf(op, read));
  return {
    type: 'txn',
    when: compare.map(comparisonOf),
    do: stepsOf(success),
    otherwise: stepsOf(failure),
  };
}

const OPERATORS = { EQUAL: '=', NOT_EQUAL: '!=', LESS: '<', GREATER: '>' } as const;
const MIRRORED = { '=': '=', '!=': '!=', '<': '>', '>': '<' } as const;

function comparisonOf(compare: schema.Compare): Compare {
  if (compare.result === UNKNOWN_VALUE) throw etcdError('invalidCompare');
  const target = rangeOrNothing(compare.key, compare.range_end);
  const operator = OPERATORS[compare.result];
  const operand = operandOf(compare);
  if (!('number' in operand) || operand.number >= 0) return { target, operator, operand };
  // The node takes no negative numbers. Every version and revision lies above them, and below the highest number.
  return { target, operator: MIRRORED[operator], operand: { ...operand, number: Number.MAX_SAFE_INTEGER } };
}

function operandOf(compare: schema.Compare): Operand {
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

function stepOf(op: schema.RequestOp, read: KeyRange[]): TxnStep {
  if (op.request_range !== undefined) return rangeStep(op.request_range, read);
  if (op.request_txn !== undefined) return operationOf(op.request_txn, read);
  const write = writeOf(op);
  const target = write.type === 'put' ? { start: write.key, end: null } : write.target;
  return read.some((range) => overlap(range, target)) ? { ...write, returnPrevious: true } : write;
}

function writeOf({
  request_put: put,
  request_delete_range: deletion,
}: schema.RequestOp): Extract<TxnStep, { type: 'put' | 'delete' }> {
  if (put !== undefined) return putOperation(put);
  if (deletion === undefined) throw etcdError('keyNotFound');
  const { key, range_end: end, prev_kv: returnPrevious } = deletion;
  return { type: 'delete', target: rangeOrNothing(key, end), conditions: [], returnPrevious };
}

/**
 * Converts a range read to a transaction step. For a range of several keys, the step only counts the keys, and the
 * adapter fetches the records after the transaction. The count is there so that the transaction fails if the client may
 * not read the range, or if the requested revision is unavailable.
 */
function rangeStep({ key, range_end: end, revision }: schema.RangeRequest, read: KeyRange[]): TxnStep {
  const range = rangeOrNothing(key, end);
  if (range.end !== null && revision <= 0) read.push(range);
  const step =
    range.end === null
      ? ({ type: 'get', keys: [key] } as const)
      : ({ type: 'scan', range, limit: 0, reverse: false, keysOnly: true, countOnly: true } as const);
  // In a transaction, etcd calls a revision below -1 compacted, if that branch is taken. The highest revision makes the
  // step fail, and `txn` replaces the error.
  if (revision < -1) return { type: 'past', revision: Number.MAX_SAFE_INTEGER, read: step };
  return revision > 0 ? { type: 'past', revision, read: step } : step;
}

interface Write {
  readonly target: KeyRange;
  /** The records that this write replaced or deleted. */
  readonly previous: readonly KvRecord[];
}

/** The writes that a transaction has executed, in order. */
class History {
  readonly writes: Write[] = [];
  readonly revision: number;
  readonly hasChanges: boolean;
  /** The store's revision after the writes that have been added so far. */
  #reached: number;

  constructor(reply: TxnReply) {
    this.revision = reply.revision;
    this.hasChanges = hasChanged(reply);
    this.#reached = this.hasChanges ? reply.revision - 1 : reply.revision;
  }

  get reached(): number {
    return this.#reached;
  }

  add(write: Write, revision: number): void {
    this.writes.push(write);
    this.#reached = revision;
  }
}

function hasChanged(result: StepResult): boolean {
  if (result.type === 'txn') return result.results.some(hasChanged);
  return result.type === 'put' || (result.type === 'delete' && result.deleted > 0);
}

/**
 * Builds the response to a transaction or one of its operations. It must be called only after all writes of the
 * transaction are in `History`, because the response to a range read has to undo the writes that follow the read.
 */
type Answer<T> = (call: Call) => Promise<Draft<T>>;

function answerTo(
  { success, failure }: schema.TxnRequest,
  { succeeded, results }: TxnReply,
  history: History,
): Answer<schema.TxnResponse> {
  const answers = (succeeded ? success : failure).map((op, at) => answerToOp(op, results[at], history));
  return async (call) => ({
    succeeded,
    responses: await Promise.all(answers.map(async (answer) => await answer(call))),
  });
}

function answerToOp(
  op: schema.RequestOp,
  result: StepResult | undefined,
  history: History,
): Answer<schema.ResponseOp> {
  if (op.request_range !== undefined) return answerToRange(op.request_range, result, history);
  if (op.request_put !== undefined) {
    const { previous, revision } = resultOf(result, 'put');
    const target = { start: op.request_put.key, end: null };
    history.add({ target, previous: previous === null ? [] : [previous] }, revision);
    const prev = op.request_put.prev_kv && previous !== null ? { prev_kv: keyValue(previous) } : {};
    return async () => ({ response_put: { header: { revision }, ...prev } });
  }
  if (op.request_delete_range !== undefined) {
    const { key, range_end: end, prev_kv: wantsPrevious } = op.request_delete_range;
    const { deleted, previous, revision } = resultOf(result, 'delete');
    history.add({ target: rangeOrNothing(key, end), previous }, revision);
    return async (call) => {
      const prev = wantsPrevious ? await keyValues(previous, call) : [];
      return { response_delete_range: { header: { revision }, deleted, prev_kvs: prev } };
    };
  }
  if (op.request_txn === undefined) throw etcdError('keyNotFound');
  const answer = answerTo(op.request_txn, resultOf(result, 'txn'), history);
  return async (call) => ({ response_txn: { ...(await answer(call)), header: {} } });
}

function answerToRange(
  request: schema.RangeRequest,
  result: StepResult | undefined,
  history: History,
): Answer<schema.ResponseOp> {
  const header = { revision: history.reached };
  const read = result?.type === 'past' ? result.result : result;
  if (read?.type === 'get') {
    const records = read.records.filter((record) => record !== null);
    return async (call) => ({ response_range: { header, ...(await select(records, request, call)) } });
  }
  const writesBefore = history.writes.length;
  return async (call) => {
    const later = history.writes.slice(writesBefore);
    return { response_range: { header, ...(await rangeBefore(later, request, history, call)) } };
  };
}

async function rangeBefore(
  later: readonly Write[],
  request: schema.RangeRequest,
  { revision }: History,
  call: Call,
): Promise<Draft<schema.RangeResponse>> {
  const at = request.revision > 0 ? request.revision : revision;
  const snapshot = new Snapshot(call, { at, isSerializable: true, minRevision: revision });
  const range = rangeOf(request.key, request.range_end);
  const undone =
    range === null || at !== revision ? [] : later.filter(({ target }) => overlap(target, range));
  if (range === null || undone.length === 0) return await rangeIn(snapshot, request, call);
  const all = { most: Infinity, reverse: false, keysOnly: false, filter: undefined };
  const isKept = ({ key }: KvRecord): boolean =>
    !undone.some(({ target }) => overlap(target, { start: key, end: null }));
  const kept = await inSlices(await snapshot.scan(range, all), (slice) => slice.filter(isKept), call);
  const replaced = undone
    .flatMap(({ previous }) => previous)
    .filter(({ key }) => overlap(range, { start: key, end: null }));
  const records = await sortedInSteps(
    [...kept, ...replaced],
    (one, other) => Buffer.compare(one.key, other.key),
    call,
  );
  const isReversed = request.sort_target === 'KEY' && request.sort_order === 'DESCEND';
  return await select(isReversed ? records.toReversed() : records, request, call);
}

function resultOf<Type extends StepResult['type']>(
  result: StepResult | undefined,
  type: Type,
): Extract<StepResult, { type: Type }> {
  if (result !== undefined && hasType(result, type)) return result;
  throw new QuorateError('INTERNAL', `a step of a transaction was answered with ${result?.type}`);
}
