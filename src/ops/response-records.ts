/**
 * Finds and copies the records in a response. They are all the stored data that a response has, and decide its size.
 */
import type { Failure, StepFailure } from './failures.ts';
import { type OperationResponse, SPECS, type StepResult } from './index.ts';
import type { GetResult, ScanResult } from './reads.ts';
import type { Bytes, KvRecord } from './records.ts';

type NullableRecords = readonly (KvRecord | null)[];
const NONE: NullableRecords = [];

/** Returns all records in a response, or in the result of a read. A key that has no record may appear as null. */
export function recordsIn(result: OperationResponse | StepResult): NullableRecords {
  if (result.type === 'get' || result.type === 'scan') return result.records;
  if (result.type === 'historical') return result.result.records;
  if (result.type === 'failure') return recordsOfFailure(result.failure);
  if (result.type === 'txn') return result.results.flatMap(recordsIn);
  if (result.type === 'resolve')
    return result.resolution.type === 'applied' ? recordsIn(result.resolution.response) : NONE;
  const { response } = SPECS[result.type];
  let records = NONE;
  for (const name in response) {
    if (response[name] !== 'record' && response[name] !== 'records') continue;
    const field: KvRecord | null | NullableRecords = Reflect.get(result, name);
    if (field !== null) records = records.concat(field);
  }
  return records;
}

/** A CONFLICT contains the key's current record, which may be large and may go to many clients at once. */
function recordsOfFailure(failure: Failure): NullableRecords {
  if (failure.code === 'TXN_FAILED') return recordsOfFailure(failure.cause);
  return failure.code === 'CONFLICT' ? [failure.current] : NONE;
}

/**
 * Copies a response so that a session can store it. The keys and values in the original response are slices of large
 * shared buffers. Storing those slices would retain a thousand times more memory than the response needs.
 */
export function copyResponse(response: OperationResponse): OperationResponse {
  return response.type === 'failure'
    ? { ...response, failure: copyFailure(response.failure) }
    : copyFields(response);
}

/** Returns the response itself if it has no records. A `resolve` is never stored, so its resolution needs no copy. */
function copyFields<R extends Exclude<OperationResponse, { type: 'failure' }>>(response: R): R {
  const fields = SPECS[response.type].response;
  let copy = response;
  for (const name in fields) {
    const type = fields[name];
    const field = Reflect.get<object, string>(response, name);
    if (type === 'record' && field !== null) copy = { ...copy, [name]: copyRecord(field) };
    else if (type === 'records') copy = { ...copy, [name]: copyRecords(field) };
    else if (type === 'results') copy = { ...copy, [name]: field.map(copyStepResult) };
  }
  return copy;
}

function copyStepResult(result: StepResult): StepResult {
  if (result.type === 'get' || result.type === 'scan') return copyReadResult(result);
  if (result.type !== 'historical') return copyFields(result);
  return { ...result, result: copyReadResult(result.result), resume: result.resume?.slice() ?? null };
}

function copyReadResult(result: GetResult | ScanResult): GetResult | ScanResult {
  return result.type === 'get'
    ? { ...result, records: result.records.map(copyRecordOrNull) }
    : { ...result, records: copyRecords(result.records) };
}

function copyFailure(failure: Failure): Failure {
  if (failure.code !== 'TXN_FAILED') return failure.code === 'CONFLICT' ? copyConflict(failure) : failure;
  return failure.cause.code === 'CONFLICT' ? { ...failure, cause: copyConflict(failure.cause) } : failure;
}

function copyConflict(failure: Extract<StepFailure, { code: 'CONFLICT' }>): StepFailure {
  return { code: 'CONFLICT', current: copyRecordOrNull(failure.current) };
}

function copyRecordOrNull(record: KvRecord | null): KvRecord | null {
  return record === null ? null : copyRecord(record);
}

/**
 * Copies the keys and values of the records into one buffer. One buffer suffices because the records are freed
 * together. For 100,000 small records this takes 35 ms, compared with 150 ms for separate buffers.
 */
function copyRecords(records: readonly KvRecord[]): readonly KvRecord[] {
  const buffer = new Uint8Array(records.reduce((sum, { key, value }) => sum + key.length + value.length, 0));
  let at = 0;
  const copy = (bytes: Bytes): Bytes => {
    buffer.set(bytes, at);
    at += bytes.length;
    return buffer.subarray(at - bytes.length, at);
  };
  return records.map((record) => ({ ...record, key: copy(record.key), value: copy(record.value) }));
}

function copyRecord(record: KvRecord): KvRecord {
  return { ...record, key: Uint8Array.from(record.key), value: Uint8Array.from(record.value) };
}
