/**
 * Everything in the reference model that only reads: gets, scans, earlier revisions, conditions and
 * comparisons.
 */
import type {
  Compare,
  Condition,
  GetQuery,
  GetResult,
  HistoricalQuery,
  HistoricalResult,
  KvRecord,
  ScanQuery,
  ScanResult,
  StepFailure,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type { RevisionField, StepContext } from './operation-model.ts';
import { UNKNOWN } from './operation-model.ts';
import type { ModelState, RecordMap } from './state.ts';
import { bytesToText, findRecord, recordsAt, recordsInRange } from './state.ts';

export interface PageSize {
  readonly maxRecords: number;
  /** Counts keys and values. A page has at least one record, however large it is. */
  readonly maxBytes: number;
}

/** The page of a scan in a transaction. It must equal the fixed limit in src/kv. */
const TXN_PAGE: PageSize = { maxRecords: 1_000, maxBytes: 1 << 20 };
const NO_BYTES = new Uint8Array(0);

export function read(
  records: RecordMap,
  query: GetQuery | ScanQuery,
  size = TXN_PAGE,
): GetResult | ScanResult {
  if (query.type === 'get') {
    return { type: 'get', records: query.keys.map((key) => findRecord(records, key)) };
  }
  return firstScanPage(recordsInRange(records, query.range), query, size);
}

/** Returns the first page of a scan that finds the sorted records `found`. */
export function firstScanPage(found: readonly KvRecord[], query: ScanQuery, size: PageSize): ScanResult {
  if (query.countOnly) return { type: 'scan', records: [], count: found.length, more: false };
  const maxRecords = query.limit === 0 ? size.maxRecords : Math.min(query.limit, size.maxRecords);
  const records: KvRecord[] = [];
  let bytes = 0;
  for (const whole of query.reverse ? found.toReversed() : found) {
    const record = query.keysOnly ? { ...whole, value: NO_BYTES } : whole;
    bytes += record.key.length + record.value.length;
    if (records.length > 0 && (records.length >= maxRecords || bytes > size.maxBytes)) break;
    records.push(record);
  }
  return { type: 'scan', records, count: records.length, more: records.length < found.length };
}

/** Reads an earlier revision as a step of a transaction. The current revision is always readable. */
export function readHistorical(state: ModelState, query: HistoricalQuery): HistoricalResult | StepFailure {
  const revision = query.revision === 0 ? state.revision : query.revision;
  if (revision > state.revision) return { code: 'FUTURE_REVISION', revision: state.revision };
  if (revision < Math.min(state.compactRevision, state.revision)) {
    return { code: 'COMPACTED', compactRevision: state.compactRevision };
  }
  const result = read(recordsAt(state, revision), query.read);
  const resume = result.type === 'scan' && result.more ? (result.records.at(-1)?.key ?? null) : null;
  return { type: 'historical', result, resume };
}

/** Whether all conditions of a write hold for the record, which is null if the key does not exist. */
export function meetsConditions(
  record: KvRecord | null,
  conditions: readonly Condition[],
  context: StepContext,
): boolean {
  return conditions.every((condition) => {
    if (record === null) return condition.type === 'absent';
    if (condition.type === 'version') return record.version === condition.version;
    if (condition.type !== 'revision') return condition.type === 'present';
    return compareRevision(record, 'modRevision', '=', condition.modRevision, context);
  });
}

/**
 * Evaluates a transaction's comparison. A missing key has the numbers 0, and no value that could be compared.
 */
export function evaluateCompare(
  state: ModelState,
  { target, operator, operand }: Compare,
  context: StepContext,
): boolean {
  const records = recordsInRange(state.records, target);
  if (operand.type === 'count') return compare(records.length, operator, operand.number);
  if (operand.type === 'value') {
    const value = bytesToText(operand.value);
    return records.length > 0 && records.every((each) => compare(bytesToText(each.value), operator, value));
  }
  if (operand.type === 'lease') {
    if (records.length === 0) return compare(0n, operator, operand.lease);
    return records.every((each) => compare(each.lease, operator, operand.lease));
  }
  const { type, number } = operand;
  if (records.length === 0) return compare(0, operator, number);
  if (type === 'version') return records.every((each) => compare(each.version, operator, number));
  return records.every((each) => compareRevision(each, type, operator, number, context));
}

export function compareRevision(
  record: KvRecord,
  field: RevisionField,
  operator: Compare['operator'],
  number: number,
  { oracle }: StepContext,
): boolean {
  if (record[field] !== UNKNOWN || oracle === undefined) return compare(record[field], operator, number);
  // Even an unknown revision is greater than 0.
  return number === 0 ? compare(1, operator, 0) : oracle.compare(record, field, operator, number);
}

function compare<T extends string | number | bigint>(
  left: T,
  operator: Compare['operator'],
  right: T,
): boolean {
  if (operator === '=') return left === right;
  if (operator === '!=') return left !== right;
  return operator === '<' ? left < right : left > right;
}
