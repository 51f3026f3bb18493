/**
 * The stored form of sessions and Keyv values: a line of JSON, followed by the library's value.
 *
 *   ["",1798830000000]      the generation and the expiry time, and also the name if the key is a hash
 *   {"value":4}
 *
 * A key can outlast its TTL, so it only frees the space. The expiry time decides whether a record
 * still exists.
 */
import type { Entry } from '../arguments/entry.ts';
import { concatBytes } from '../arguments/keys.ts';
import { valueBytes } from '../arguments/values.ts';
import type { TxnCompare, TxnStep } from '../keyspace/txn-types.ts';
import type { Namespace } from '../namespace.ts';
import { clampTtl, storeKey, toWellFormed } from './store-keys.ts';

export interface NewRecord {
  /** The session ID or Keyv key. */
  readonly name: string;
  readonly value: string;
  /** Changes when `@fastify/session` regenerates a session. Empty for Keyv. */
  readonly generation?: string;
  /** In milliseconds since the epoch. Null if the record does not expire. */
  readonly expiresAt: number | null;
}

interface StoredRecord extends NewRecord {
  readonly modRevision: number;
}

type Header = [generation?: string, expiresAt?: number | null, name?: string];

/** Returns a record, or `undefined` if it does not exist or has expired. */
export async function readRecord(db: Namespace, name: string): Promise<StoredRecord | undefined> {
  const entry = await db.outsideTransaction(() => db.get(storeKey(name)));
  return entry && decodeUnlessExpired(entry);
}

/** Yields the records that have not expired, all from one revision. */
export async function* scanRecords(db: Namespace): AsyncGenerator<StoredRecord, void> {
  const entries = db.scan({ prefix: '' })[Symbol.asyncIterator]();
  for (;;) {
    // A generator runs in the context of whoever resumes it, so each step must leave the transaction.
    const next = await db.outsideTransaction(() => entries.next());
    if (next.done === true) return;
    const record = decodeUnlessExpired(next.value);
    if (record !== undefined) yield record;
  }
}

/** Writes a record if `when` holds, and returns whether it did. An expired record is deleted instead. */
export async function writeRecord(
  db: Namespace,
  record: NewRecord,
  when: TxnCompare[] = [],
): Promise<boolean> {
  return (await db.outsideTransaction(() => db.txn({ when, do: [toStep(record)] }))).succeeded;
}

/**
 * Returns the conditions that a record exists, has this generation and has not expired. They compare only the
 * start of the value, so concurrent writers of one generation do not conflict. Expiry times have 13 digits,
 * so they sort as text, and before `~`.
 */
export function whenGeneration(name: string, generation: string): TxnCompare[] {
  const key = storeKey(name);
  const start = `[${JSON.stringify(generation)},`;
  return [
    { key, operator: '>', value: `${start}${Date.now()}` },
    { key, operator: '<', value: `${start}~` },
  ];
}

function toStep({ name, value, generation = '', expiresAt }: NewRecord): TxnStep {
  const key = storeKey(name);
  const now = Date.now();
  // The negation also covers NaN, which an invalid date gives.
  if (expiresAt !== null && !(expiresAt > now)) return { delete: key };
  const ttlMs = expiresAt === null ? undefined : clampTtl(expiresAt - now);
  const header: Header = [generation, ttlMs === undefined ? null : now + ttlMs];
  if (key !== name) header.push(toWellFormed(name));
  const headerBytes = valueBytes(`${JSON.stringify(header)}\n`, undefined);
  return { put: key, value: concatBytes(headerBytes, valueBytes(value, undefined)), ttlMs };
}

function decodeUnlessExpired(entry: Entry): StoredRecord | undefined {
  const text = entry.text();
  // A value without a header, such as an imported one, expires with its key.
  const valueStart = text.startsWith('[') ? text.indexOf('\n') + 1 : 0;
  const header: Header = JSON.parse(text.slice(0, valueStart) || '[]');
  const [generation = '', expiresAt = null, name = entry.key] = header;
  if (entry.remainingMs === 0 || (expiresAt ?? Infinity) <= Date.now()) return undefined;
  return { name, value: text.slice(valueStart), generation, expiresAt, modRevision: entry.modRevision };
}
