/**
 * The stored form of sessions and Keyv values: a line of JSON, followed by the library's value.
 *
 *   ["",1798830000000]      the generation and the expiry time, and also the name if the key is a hash
 *   {"value":4}
 *
 * A key can outlast its TTL, so it only frees the space. The expiry time decides whether a record
 * still exists. The key of a session outlives it by a grace period, so that a request that began in time can
 * tell an expiry from a logout, which deletes the key.
 */
import { errorCodeOf } from '../../base/thrown.ts';
import type { Entry } from '../arguments/entry.ts';
import { concatBytes } from '../arguments/keys.ts';
import { valueBytes } from '../arguments/values.ts';
import type { DeleteStep, PutStep, TxnCompare } from '../keyspace/txn-types.ts';
import { clampTtl, storeKey, toWellFormed } from './store-keys.ts';
import type { StoreKeyspace } from './store-keyspace.ts';

export interface NewRecord {
  /** The session ID or Keyv key. */
  readonly name: string;
  readonly value: string;
  /** Changes when `@fastify/session` regenerates a session. Empty for Keyv. */
  readonly generation?: string;
  /** In milliseconds since the epoch. Null if the record does not expire. */
  readonly expiresAt: number | null;
  /** How long the key outlives the record. */
  readonly graceMs?: number;
}

export interface StoredRecord extends NewRecord {
  readonly modRevision: number;
}

type Header = [generation?: string, expiresAt?: number | null, name?: string];

/** Concurrent requests of a session ask for nearly the same expiry, so one of their writes is enough. */
const TOUCH_TOLERANCE_MS = 1_000;
const MAX_CONCURRENT_DELETES = 256;

/** Returns a record, or `undefined` if it does not exist or has expired. */
export async function readRecord(keys: StoreKeyspace, name: string): Promise<StoredRecord | undefined> {
  const entry = await keys.get(storeKey(name));
  return entry && decodeUnlessExpired(entry);
}

/** Like `readRecord`, but deletes the key of an expired record, so that a record that it omits cannot return. */
export async function readRecordDeletingExpired(
  keys: StoreKeyspace,
  name: string,
): Promise<StoredRecord | undefined> {
  const entry = await keys.get(storeKey(name));
  return (
    entry && (decodeUnlessExpired(entry) ?? (isInGrace(entry) ? await deleteOrRead(keys, entry) : undefined))
  );
}

/** Takes an entry whose record has expired. A key without a TTL was not written by a store. */
function isInGrace({ remainingMs }: Entry): boolean {
  return remainingMs !== undefined;
}

/** Yields the records that have not expired, all from one revision. */
export async function* scanRecords(keys: StoreKeyspace): AsyncGenerator<StoredRecord, void> {
  for await (const entry of keys.scan()) {
    const record = decodeUnlessExpired(entry);
    if (record !== undefined) yield record;
  }
}

/**
 * Like `scanRecords`, but deletes the keys of expired records, so that no record that it omits can return. A
 * record that is written before its deletion is yielded in its new state.
 */
export async function* scanRecordsDeletingExpired(keys: StoreKeyspace): AsyncGenerator<StoredRecord, void> {
  const expired: Pick<Entry, 'key' | 'modRevision'>[] = [];
  for await (const entry of keys.scan()) {
    const record = decodeUnlessExpired(entry);
    if (record !== undefined) yield record;
    else if (isInGrace(entry)) expired.push({ key: entry.key, modRevision: entry.modRevision });
  }
  while (expired.length > 0) {
    const deletions = expired.splice(-MAX_CONCURRENT_DELETES).map((version) => deleteOrRead(keys, version));
    yield* (await Promise.all(deletions)).filter((record) => record !== undefined);
  }
}

/** Deletes a key unless it has changed since `modRevision`, and otherwise returns its record. */
async function deleteOrRead(
  keys: StoreKeyspace,
  { key, modRevision }: Pick<Entry, 'key' | 'modRevision'>,
): Promise<StoredRecord | undefined> {
  try {
    await keys.write(key, (db) => db.delete(key, { ifRevision: modRevision }));
    return undefined;
  } catch (error) {
    // A client that may only read cannot log anybody out either.
    const code = errorCodeOf(error);
    if (code !== 'CONFLICT' && code !== 'PERMISSION_DENIED') throw error;
    const entry = await keys.get(key);
    return entry && decodeUnlessExpired(entry);
  }
}

/**
 * Writes a record if `when` holds, and returns the revision of the write, or else `undefined`. An expired
 * record is deleted instead.
 */
export async function writeRecord(
  keys: StoreKeyspace,
  record: NewRecord,
  when: TxnCompare[] = [],
): Promise<number | undefined> {
  return await keys.write(storeKey(record.name), async (db) => {
    const step = toStep(record);
    // A put costs the nodes a third as much as a transaction with that put.
    if (when.length === 0 && 'put' in step) {
      return (await db.put(step.put, step.value, { ttlMs: step.ttlMs })).revision;
    }
    const { succeeded, revision } = await db.txn({ when, do: [step] });
    return succeeded ? revision : undefined;
  });
}

/** Gives an existing record a new expiry time. An expired record needs `revives`. */
export async function touchRecord(
  keys: StoreKeyspace,
  name: string,
  {
    expiresAt,
    graceMs,
    revives,
  }: { readonly expiresAt: number; readonly graceMs: number; readonly revives: boolean },
): Promise<void> {
  // A later write can replace a touch, but must not find a record that this call has ended.
  if (isPast(expiresAt)) {
    await keys.delete(storeKey(name));
    return;
  }
  await keys.touch(storeKey(name), (entry, attempt) => {
    const record = revives ? decode(entry) : decodeUnlessExpired(entry);
    if (record === undefined) return undefined;
    const isExtended = attempt > 0 && (record.expiresAt ?? 0) > expiresAt - TOUCH_TOLERANCE_MS;
    return isExtended ? undefined : toStep({ ...record, expiresAt, graceMs });
  });
}

/** Returns the conditions that a record exists, and was not deleted and created again after `revision`. */
export function whenNotDeletedSince(name: string, revision: number): TxnCompare[] {
  const key = storeKey(name);
  return [
    { key, operator: '>', createRevision: 0 },
    { key, operator: '<', createRevision: revision + 1 },
  ];
}

/**
 * Returns the conditions that the key of a record exists and has this generation. They compare only the start
 * of the value, so concurrent writers of one generation do not conflict. An expiry time sorts before `~`.
 */
export function whenGeneration(name: string, generation: string): TxnCompare[] {
  const key = storeKey(name);
  const start = `[${JSON.stringify(generation)},`;
  return [
    { key, operator: '>', value: start },
    { key, operator: '<', value: `${start}~` },
  ];
}

function isPast(expiresAt: number): boolean {
  // The negation also covers NaN, which an invalid date gives.
  return !(expiresAt > Date.now());
}

function toStep({ name, value, generation = '', expiresAt, graceMs = 0 }: NewRecord): PutStep | DeleteStep {
  const key = storeKey(name);
  const now = Date.now();
  if (expiresAt !== null && isPast(expiresAt)) return { delete: key };
  const ttlMs = expiresAt === null ? undefined : clampTtl(expiresAt - now);
  const header: Header = [generation, ttlMs === undefined ? null : now + ttlMs];
  if (key !== name) header.push(toWellFormed(name));
  const headerBytes = valueBytes(`${JSON.stringify(header)}\n`, undefined);
  const keyTtlMs = ttlMs === undefined ? undefined : clampTtl(ttlMs + graceMs);
  return { put: key, value: concatBytes(headerBytes, valueBytes(value, undefined)), ttlMs: keyTtlMs };
}

function decodeUnlessExpired(entry: Entry): StoredRecord | undefined {
  const record = decode(entry);
  return entry.remainingMs === 0 || (record.expiresAt ?? Infinity) <= Date.now() ? undefined : record;
}

function decode(entry: Entry): StoredRecord {
  const text = entry.text();
  // A value without a header, such as an imported one, expires with its key.
  const valueStart = text.startsWith('[') ? text.indexOf('\n') + 1 : 0;
  const header: Header = JSON.parse(text.slice(0, valueStart) || '[]');
  const [generation = '', expiresAt = null, name = entry.key] = header;
  return { name, value: text.slice(valueStart), generation, expiresAt, modRevision: entry.modRevision };
}
