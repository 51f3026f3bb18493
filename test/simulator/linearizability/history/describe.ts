/** Formats client operations and their results as text for the reports of the linearizability checkers. */
import type {
  Bytes,
  Condition,
  Failure,
  Fence,
  KeyRange,
  KvRecord,
  Operation,
  OperationResponse,
  PutOperation,
  Query,
  QueryResult,
  StepResult,
  TxnOperation,
  TxnStep,
} from '../../../../src/kv/contract/operation-and-query-types.ts';
import { isRead } from '../../../../src/ops/index.ts';
import { isBytes } from '../../../../src/wire/bytes/is-bytes.ts';
import { bytesToText, NO_LEASE } from '../../model/state.ts';
import type { ClientOperation, RecordedReadResponse } from './history.ts';
import { NOT_RECORDED } from './history.ts';

const MAX_TEXT = 40;

/** Returns one line for a report, such as `[12.5 … 14] c2 #7 put a = x if absent → revision 3`. */
export function describeOperation(operation: ClientOperation): string {
  const { callMs, returnMs, client, callId } = operation;
  const end = returnMs === Infinity ? '∞' : formatHistoryTime(returnMs);
  return `[${formatHistoryTime(callMs)} … ${end}] ${client} #${callId}  ${describeRequest(operation)} → ${describeOutcome(operation)}`;
}

export function formatHistoryTime(ms: number): string {
  return Number.isInteger(ms) ? String(ms) : ms.toFixed(3);
}

export function describeWrite(operation: Operation): string {
  if (operation.type === 'put') {
    const { sequential, key, value, conditions, lease, fence } = operation;
    const what = `${formatBytes(key)} = ${value === 'keep' ? 'the present value' : formatBytes(value)}`;
    const options = `${conditionsText(conditions)}${leaseText(lease)}${fenceText(fence)}`;
    return `${sequential === undefined ? 'put' : 'put sequential'} ${what}${options}`;
  }
  if (operation.type === 'delete') {
    return `delete ${rangeText(operation.target)}${conditionsText(operation.conditions)}${fenceText(operation.fence)}`;
  }
  if (operation.type === 'txn') return txnText(operation);
  if (operation.type === 'leaseRevoke') return `revoke lease ${operation.id}`;
  const { type, ...fields } = operation;
  return `${type} ${fieldsText(fields)}`;
}

export function describeResponse(response: OperationResponse): string {
  const revision = revisionText(response.revision);
  if (response.type === 'put') {
    return response.previous === null ? revision : `${revision}, before ${recordText(response.previous)}`;
  }
  if (response.type === 'delete') {
    return `${response.deleted} deleted, ${revision}${recordsText(response.previous)}`;
  }
  if (response.type === 'failure') return `${failureText(response.failure)}, ${revision}`;
  if (response.type === 'txn') {
    return `${response.succeeded ? 'did' : 'did otherwise'} (${response.results.map(stepText).join('; ')}), ${revision}`;
  }
  const { type: _, revision: __, ...fields } = response;
  return [fieldsText(fields), revision].filter(Boolean).join(', ');
}

/**
 * Formats the fields of any operation, response or failure in the order of their names, such as
 * `by 2, key n0`.
 */
function fieldsText(fields: object): string {
  const given = Object.entries(fields).filter(([, value]) => value !== undefined);
  return given
    .map(([name, value]) => `${name} ${valueText(value)}`)
    .toSorted()
    .join(', ');
}

function valueText(value: unknown): string {
  if (isBytes(value)) return formatBytes(value);
  if (Array.isArray(value)) return `[${value.map(valueText).join(', ')}]`;
  return typeof value === 'object' && value !== null ? `(${fieldsText(value)})` : String(value);
}

export function describeReadResponse({ revision, level, result }: RecordedReadResponse): string {
  return `${resultText(result)}, ${level} at ${revisionText(revision)}`;
}

function resultText(result: QueryResult): string {
  switch (result.type) {
    case 'get':
      return result.records.map(recordText).join(', ');
    case 'scan':
      return `${result.count}${result.more ? ' and more' : ''}${recordsText(result.records)}`;
    case 'historical':
      return `${resultText(result.result)}${result.resume === null ? '' : ` up to ${formatBytes(result.resume)}`}`;
    case 'txn':
      return describeResponse(result);
    case 'failure':
      return failureText(result.failure);
  }
}

function describeRequest(operation: ClientOperation): string {
  if (operation.type === 'write') return describeWrite(operation.operation);
  return `${operation.level === 'local' ? 'local ' : ''}${queryText(operation.query)}`;
}

function describeOutcome(operation: ClientOperation): string {
  if (operation.outcome.type !== 'ok') return operation.outcome.type;
  if (operation.type === 'read') return describeReadResponse(operation.outcome.output);
  return describeResponse(operation.outcome.output);
}

function queryText(query: Query): string {
  if (query.type === 'get') return `get ${query.keys.map(formatBytes).join(', ')}`;
  if (query.type === 'txn') return txnText(query);
  if (query.type === 'historical') return `${queryText(query.read)} as of revision ${query.revision}`;
  const { range, limit, reverse, keysOnly, countOnly } = query;
  const options = [limit > 0 && `limit ${limit}`, reverse && 'reverse', keysOnly && 'keys only'].filter(
    Boolean,
  );
  return [countOnly ? 'count' : 'scan', rangeText(range), ...options].join(' ');
}

function txnText({ when, do: first, otherwise }: TxnOperation): string {
  const compares = when.map(({ target, operator, operand }) => {
    const { type } = operand;
    const to =
      type === 'value' ? formatBytes(operand.value) : type === 'lease' ? operand.lease : operand.number;
    return `${type} of ${rangeText(target)} ${operator} ${to}`;
  });
  return `txn when (${compares.join(', ')}) do (${stepsText(first)}) otherwise (${stepsText(otherwise)})`;
}

function stepsText(steps: readonly TxnStep[]): string {
  return steps.map((step) => (isRead(step) ? queryText(step) : describeWrite(step))).join('; ');
}

function stepText(result: StepResult): string {
  const isOfRead = result.type === 'get' || result.type === 'scan' || result.type === 'historical';
  return isOfRead ? resultText(result) : describeResponse(result);
}

function rangeText({ start, end }: KeyRange): string {
  if (end === null) return formatBytes(start);
  return `[${formatBytes(start)}, ${end.length === 0 ? '…' : formatBytes(end)})`;
}

function leaseText(lease: PutOperation['lease']): string {
  if (lease === undefined || lease === NO_LEASE) return '';
  return lease === 'keep' ? ' keeping its lease' : ` on lease ${lease}`;
}

function fenceText(fence: Fence | undefined): string {
  return fence === undefined ? '' : ` with token ${fence.token} of ${formatBytes(fence.waitQueue)}`;
}

function conditionsText(conditions: readonly Condition[]): string {
  return conditions.map((condition) => ` if ${conditionText(condition)}`).join('');
}

function conditionText(condition: Condition): string {
  switch (condition.type) {
    case 'absent':
    case 'present':
      return condition.type;
    case 'revision':
      return `at revision ${condition.modRevision}`;
    case 'version':
      return `at version ${condition.version}`;
  }
}

function failureText(failure: Failure): string {
  if (failure.code === 'CONFLICT') return `CONFLICT with ${recordText(failure.current)}`;
  if (failure.code === 'TXN_FAILED') return `TXN_FAILED at ${failure.at}: ${failureText(failure.cause)}`;
  const { code, ...fields } = failure;
  return Object.keys(fields).length === 0 ? code : `${code} (${fieldsText(fields)})`;
}

function recordsText(records: readonly KvRecord[]): string {
  return records.length === 0 ? '' : `: ${records.map(recordText).join(', ')}`;
}

function recordText(record: KvRecord | null): string {
  if (record === null) return 'absent';
  const stamp = [
    record.modRevision === NOT_RECORDED ? '' : `@${record.modRevision}`,
    record.version === NOT_RECORDED ? '' : `v${record.version}`,
    record.lease === NO_LEASE ? '' : ` on lease ${record.lease}`,
  ].join('');
  return `${formatBytes(record.key)} = ${formatBytes(record.value)}${stamp === '' ? '' : ` ${stamp}`}`;
}

function revisionText(revision: number): string {
  return revision === NOT_RECORDED ? 'revision not stated' : `revision ${revision}`;
}

function formatBytes(given: Bytes): string {
  const text = bytesToText(given);
  const quoted = /^[\w./:-]+$/u.test(text) ? text : JSON.stringify(text);
  return quoted.length <= MAX_TEXT ? quoted : `${quoted.slice(0, MAX_TEXT)}… (${given.length} bytes)`;
}
