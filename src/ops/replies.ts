/** Finds and copies the records in a reply. They are all the stored data that a reply has, and decide its size. */
import type { Failure, StepFailure } from './failures.ts';
import { type Reply, SPECS, type StepResult } from './index.ts';
import type { GetResult, ScanResult } from './reads.ts';
import type { Bytes, KvRecord } from './records.ts';

type Records = readonly (KvRecord | null)[];
const NONE: Records = [];

/** Returns all records in a reply, or in the result of a read. A key that has no record may appear as null. */
export function recordsIn(result: Reply | StepResult): Records {
  if (result.type === 'get' || result.type === 'scan') return result.records;
  if (result.type === 'past') return result.result.records;
  if (result.type === 'failure') return recordsOfFailure(result.failure);
  if (result.type === 'txn') return result.results.flatMap(recordsIn);
  if (result.type === 'resolve')
    return result.resolution.type === 'applied' ? recordsIn(result.resolution.reply) : NONE;
  const { reply } = SPECS[result.type];
  let records = NONE;
  for (const name in reply) {
    if (reply[name] !== 'record' && reply[name] !== 'records') continue;
    const field: KvRecord | null | Records = Reflect.get(result, name);
    if (field !== null) records = records.concat(field);
  }
  return records;
}

/** A CONFLICT contains the key's current record, which may be large and may go to many clients at once. */
function recordsOfFailure(failure: Failure): Records {
  if (failure.code === 'TXN_FAILED') return recordsOfFailure(failure.cause);
  return failure.code === 'CONFLICT' ? [failure.current] : NONE;
}

/**
 * Copies a reply so that a session can store it. The keys and values in the original reply are slices of large shared
 * buffers. Storing those slices would retain a thousand times more memory than the reply needs.
 */
export function detachedReply(reply: Reply): Reply {
  return reply.type === 'failure' ? { ...reply, failure: ofFailure(reply.failure) } : ofFields(reply);
}

/** Returns the reply itself if it has no records. A `resolve` is never stored, so its resolution needs no copy. */
function ofFields<R extends Exclude<Reply, { type: 'failure' }>>(reply: R): R {
  const fields = SPECS[reply.type].reply;
  let copy = reply;
  for (const name in fields) {
    const type = fields[name];
    const field = Reflect.get<object, string>(reply, name);
    if (type === 'record' && field !== null) copy = { ...copy, [name]: present(field) };
    else if (type === 'records') copy = { ...copy, [name]: allPresent(field) };
    else if (type === 'results') copy = { ...copy, [name]: field.map(ofStep) };
  }
  return copy;
}

function ofStep(result: StepResult): StepResult {
  if (result.type === 'get' || result.type === 'scan') return ofRead(result);
  if (result.type !== 'past') return ofFields(result);
  return { ...result, result: ofRead(result.result), resume: result.resume?.slice() ?? null };
}

function ofRead(result: GetResult | ScanResult): GetResult | ScanResult {
  return result.type === 'get'
    ? { ...result, records: result.records.map(ofRecord) }
    : { ...result, records: allPresent(result.records) };
}

function ofFailure(failure: Failure): Failure {
  if (failure.code !== 'TXN_FAILED') return failure.code === 'CONFLICT' ? ofConflict(failure) : failure;
  return failure.cause.code === 'CONFLICT' ? { ...failure, cause: ofConflict(failure.cause) } : failure;
}

function ofConflict(failure: Extract<StepFailure, { code: 'CONFLICT' }>): StepFailure {
  return { code: 'CONFLICT', current: ofRecord(failure.current) };
}

function ofRecord(record: KvRecord | null): KvRecord | null {
  return record === null ? null : present(record);
}

/**
 * Copies the keys and values of the records into one buffer. One buffer suffices because the records are freed
 * together. For 100,000 small records this takes 35 ms, compared with 150 ms for separate buffers.
 */
function allPresent(records: readonly KvRecord[]): readonly KvRecord[] {
  const room = new Uint8Array(records.reduce((sum, { key, value }) => sum + key.length + value.length, 0));
  let at = 0;
  const own = (bytes: Bytes): Bytes => {
    room.set(bytes, at);
    at += bytes.length;
    return room.subarray(at - bytes.length, at);
  };
  return records.map((record) => ({ ...record, key: own(record.key), value: own(record.value) }));
}

function present(record: KvRecord): KvRecord {
  return { ...record, key: Uint8Array.from(record.key), value: Uint8Array.from(record.value) };
}
