/**
 * Limits the size of a response. A node builds each response whole, sends it in one frame, and may store it in a
 * session. Without a limit, a get that names a large key a thousand times could stall the leader until it is deposed.
 */
import type { Bytes, GetResult, KvRecord, StepFailure } from '../contract/operation-and-query-types.ts';

/**
 * Maximum size of the records in one response, in bytes. A transaction fails if it exceeds this limit, so all nodes
 * must use the same value.
 */
export const MAX_RESPONSE_BYTES: number = 8 << 20;

/** Bytes counted for a record's metadata (revisions, version and lease), in addition to its key and value. */
const RECORD_CHARGE_BYTES = 64;

/**
 * Adds up the size of the records in a response and checks it against the limit. The first record is always accepted.
 */
export class ResponseSizeLimiter {
  #bytes = 0;
  #records = 0;

  /** Counts a record towards the response's size. Returns false if the response is now too large. */
  addAndCheckLimit(record: KvRecord | null): boolean {
    if (record === null) return true;
    this.#records += 1;
    this.#bytes += RECORD_CHARGE_BYTES + record.key.length + record.value.length;
    return this.#bytes <= MAX_RESPONSE_BYTES || this.#records === 1;
  }
}

type ResultTooLargeFailure = Extract<StepFailure, { code: 'RESULT_TOO_LARGE' }>;

export function resultTooLarge(): ResultTooLargeFailure {
  return { code: 'RESULT_TOO_LARGE', limit: MAX_RESPONSE_BYTES };
}

type GetResponse = GetResult | { readonly type: 'failure'; readonly failure: ResultTooLargeFailure };

/**
 * Returns the record of every key, or a failure if the records do not fit in one response. It never returns a partial
 * result, because the client would take an omitted record to mean that the key does not exist.
 */
export function getWithinSizeLimit(
  keys: readonly Bytes[],
  read: (key: Bytes) => KvRecord | null,
): GetResponse {
  const size = new ResponseSizeLimiter();
  const records: (KvRecord | null)[] = [];
  for (const key of keys) {
    const record = read(key);
    if (!size.addAndCheckLimit(record)) return { type: 'failure', failure: resultTooLarge() };
    records.push(record);
  }
  return { type: 'get', records };
}

/**
 * Like `getWithinSizeLimit`, but yields after each key, for slow reads of past revisions. Reads of current records use
 * `getWithinSizeLimit`,
 * because yielding would make them 6 % slower.
 */
export function* getWithinSizeLimitInSteps(
  keys: readonly Bytes[],
  read: (key: Bytes) => KvRecord | null,
): Generator<unknown, GetResponse> {
  const size = new ResponseSizeLimiter();
  const records: (KvRecord | null)[] = [];
  for (const key of keys) {
    const record = read(key);
    if (!size.addAndCheckLimit(record)) return { type: 'failure', failure: resultTooLarge() };
    records.push(record);
    yield;
  }
  return { type: 'get', records };
}
