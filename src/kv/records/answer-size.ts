/**
 * Limits the size of a reply. A node builds each reply whole, sends it in one frame, and may store it in a session.
 * Without a limit, a get that names a large key a thousand times could stall the leader until it is deposed.
 */
import type { Bytes, GetResult, KvRecord, StepFailure } from '../contract/operation.ts';

/**
 * Maximum size of the records in one reply, in bytes. A transaction fails if it exceeds this limit, so all nodes must
 * use the same value.
 */
export const ANSWER_BYTES_MAX: number = 8 << 20;

/** Bytes counted for a record's metadata (revisions, version and lease), in addition to its key and value. */
const RECORD_CHARGE_BYTES = 64;

/** Adds up the size of the records in a reply and checks it against the limit. The first record is always accepted. */
export class AnswerSize {
  #bytes = 0;
  #records = 0;

  /** Counts a record towards the reply's size. Returns false if the reply is now too large. */
  takes(record: KvRecord | null): boolean {
    if (record === null) return true;
    this.#records += 1;
    this.#bytes += RECORD_CHARGE_BYTES + record.key.length + record.value.length;
    return this.#bytes <= ANSWER_BYTES_MAX || this.#records === 1;
  }
}

type TooLarge = Extract<StepFailure, { code: 'RESULT_TOO_LARGE' }>;

export function tooLarge(): TooLarge {
  return { code: 'RESULT_TOO_LARGE', limit: ANSWER_BYTES_MAX };
}

type GetAnswer = GetResult | { readonly type: 'failure'; readonly failure: TooLarge };

/**
 * Returns the record of every key, or a failure if the records do not fit in one reply. It never returns a partial
 * result, because the client would take an omitted record to mean that the key does not exist.
 */
export function getAll(keys: readonly Bytes[], read: (key: Bytes) => KvRecord | null): GetAnswer {
  const size = new AnswerSize();
  const records: (KvRecord | null)[] = [];
  for (const key of keys) {
    const record = read(key);
    if (!size.takes(record)) return { type: 'failure', failure: tooLarge() };
    records.push(record);
  }
  return { type: 'get', records };
}

/**
 * Like `getAll`, but yields after each key, for slow reads of past revisions. Reads of current records use `getAll`,
 * because yielding would make them 6 % slower.
 */
export function* getEach(
  keys: readonly Bytes[],
  read: (key: Bytes) => KvRecord | null,
): Generator<unknown, GetAnswer> {
  const size = new AnswerSize();
  const records: (KvRecord | null)[] = [];
  for (const key of keys) {
    const record = read(key);
    if (!size.takes(record)) return { type: 'failure', failure: tooLarge() };
    records.push(record);
    yield;
  }
  return { type: 'get', records };
}
