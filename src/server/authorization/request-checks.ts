import type {
  AnyQuery,
  Bytes,
  Compare,
  KeyRange,
  Operation,
  ReadStep,
  ReadTxn,
} from '../../kv/contract/operation.ts';
import { SESSION_TTL_MS_MAX } from '../../kv/sessions/session-table.ts';
import { type FieldTypes, levelOf, SPECS } from '../../ops/index.ts';
import { decodeAcknowledged } from '../../wire/operations/acknowledged-operation.ts';
import type { ErrorCode, ErrorDetails } from '../../wire/errors.ts';
import { checkValue } from '../../wire/operations/decoded.ts';
import { KEYS_IN_READ_MAX } from '../../wire/defaults.ts';
import { NODE_RECORDS } from '../../wire/keys/node-records.ts';
import { checkTxn, checkTxnSize } from '../../wire/operations/txn-check.ts';
import { versionOf } from '../../wire/versions.ts';
import { type Need, needsOf, needsOfQuery } from './needs.ts';
import type { Rights } from './rights.ts';
import type { NodeLimits } from '../config/settings.ts';
import { isLeaseQuery } from '../../kv/contract/query-kinds.ts';
import { isSessionQuery } from '../../kv/contract/query-kinds.ts';

/** A write from a client, possibly forwarded by another node. `session` is 0n if the write has no client session. */
export interface OfferedRequest {
  readonly session: bigint;
  readonly sequence: number;
  /** The operation, as the client encoded it. */
  readonly operation: Bytes;
}

export interface Refusal {
  readonly code: ErrorCode;
  readonly message: string;
  readonly details?: ErrorDetails;
  /** Set with PERMISSION_DENIED: the right that the caller lacks, or null if no access rule names the caller. */
  readonly missing?: Need | null;
}

/**
 * The maximum number of leases or sessions that one request may renew. Each renewal costs the state machine about as
 * much as a write.
 */
const RENEWED_MAX = 1_024;

/**
 * The minimum length of a fenced prefix (a key prefix under which writes need a fencing token). The requirement applies
 * to all clients. With one-byte prefixes, one client could block writes to every key by fencing just 256 prefixes. Two
 * bytes still allow a namespace such as `k/`.
 */
const FENCED_BYTES_MIN = 2;

/**
 * Returns why the request is refused, or null if it is valid. Every request is checked here before it enters the log.
 * `rights` are the caller's rights; null if the caller may do everything or another node has already checked them.
 * `level` is the feature level of the cluster.
 */
export function checkRequest(
  request: OfferedRequest,
  limits: NodeLimits,
  level: number,
  rights: Rights | null = null,
): Refusal | null {
  const decoded = decodeAcknowledged(request.operation, limits);
  if (!decoded.ok) return decoded;
  if (request.session !== 0n && request.sequence < 1) return invalid('sequences of a session start at 1');
  const { operation } = decoded.value;
  return checkOperation(operation, level) ?? rights?.refusalOf(needsOf(operation)) ?? null;
}

function checkOperation(operation: Operation, level: number): Refusal | null {
  if (SPECS[operation.type].who === 'leader')
    return invalid(`${operation.type} is proposed by the leader alone`);
  const needed = levelOf(operation);
  if (needed > level) return levelTooLow(operation, needed, level);
  if (operation.type === 'txn') return checkTxn(operation);
  for (const [name, type] of LIMITED_FIELDS.get(operation.type) ?? []) {
    const refusal = checkField(type, Reflect.get(operation, name));
    if (refusal !== null) return refusal;
  }
  return null;
}

/** A member of an older version could not decode the entry, and would stop. */
function levelTooLow({ type }: Operation, needed: number, level: number): Refusal {
  return {
    code: 'PROTOCOL_MISMATCH',
    message: `this ${type} needs feature level ${versionOf(needed)}, and the cluster has ${versionOf(level)}; run Quorate ${versionOf(needed)} or later on all members`,
  };
}

/** The limits that apply to a client's request, but not to an entry that is read from the log. */
const FIELD_LIMITS: { readonly [T in keyof FieldTypes]?: (value: FieldTypes[T]) => Refusal | null } = {
  renewedIds: ({ length }) =>
    length <= RENEWED_MAX
      ? null
      : { code: 'TOO_MANY_OPERATIONS', message: `${length} renewals in one; the most is ${RENEWED_MAX}` },
  sessionTtlMs: (ttlMs) =>
    ttlMs <= SESSION_TTL_MS_MAX
      ? null
      : invalid(`a session of ${ttlMs} ms; the most is ${SESSION_TTL_MS_MAX} ms between renewals`),
  fencedPrefix: (prefix) => checkFencedPrefix(Buffer.from(prefix).toString('latin1')),
};

/** The fields of each operation that `FIELD_LIMITS` has a row for. Most operations, such as a put, have none. */
const LIMITED_FIELDS = new Map(
  Object.entries(SPECS).map(([name, { request }]) => [
    name,
    Object.entries(request).filter(([, type]) => type in FIELD_LIMITS),
  ]),
);

function checkField<T extends keyof FieldTypes>(type: T, value: FieldTypes[T]): Refusal | null {
  return FIELD_LIMITS[type]?.(value) ?? null;
}

function checkFencedPrefix(prefix: string): Refusal | null {
  if (prefix.length < FENCED_BYTES_MIN)
    return invalid(`a fenced prefix has at least ${FENCED_BYTES_MIN} bytes, since it binds every caller`);
  // The nodes store their own records, such as those of failovers, without a fencing token. So refuse to require
  // fencing tokens under a prefix that overlaps those records: the nodes could no longer write them.
  const records = NODE_RECORDS.find((each) => each.startsWith(prefix) || prefix.startsWith(each));
  return records === undefined ? null : invalid(`nodes keep records under ${records}; fence another prefix`);
}

function invalid(message: string): Refusal {
  return { code: 'INVALID_ARGUMENT', message };
}

/** Returns why a query is refused, or null if it is valid. `rights` is null if the caller may read everything. */
export function checkQuery(
  query: AnyQuery,
  limits: NodeLimits,
  rights: Rights | null = null,
): Refusal | null {
  return checkSizes(query, limits) ?? rights?.refusalOf(needsOfQuery(query)) ?? null;
}

function checkSizes(query: AnyQuery, limits: NodeLimits): Refusal | null {
  if (isLeaseQuery(query) || isSessionQuery(query) || query.type === 'fenceList') return null;
  if (query.type === 'fenceVerify') return checkKey(query.line, limits);
  if (query.type === 'past') return checkSizes(query.read, limits);
  if (query.type === 'txn') return checkTxnSize(query) ?? checkReadTxn(query, limits);
  if (query.type === 'scan') return query.range.end === null ? checkKeys([query.range.start], limits) : null;
  const { keys } = query;
  if (keys.length > limits.pageRecordsMax) {
    const count = keys.length > KEYS_IN_READ_MAX ? `more than ${KEYS_IN_READ_MAX}` : keys.length;
    const message = `${count} keys in one read; the most is ${limits.pageRecordsMax}`;
    return { code: 'REQUEST_TOO_LARGE', message };
  }
  return checkKeys(keys, limits);
}

function checkReadTxn({ when, do: first, otherwise }: ReadTxn, limits: NodeLimits): Refusal | null {
  return (
    firstFlaw(when, (compare) => checkCompare(compare, limits)) ??
    firstFlaw([...first, ...otherwise], (step) => checkStep(step, limits))
  );
}

function checkCompare({ target, operand }: Compare, limits: NodeLimits): Refusal | null {
  return checkRange(target, limits) ?? (operand.type === 'value' ? checkValue(operand.value, limits) : null);
}

function checkStep(step: ReadStep, limits: NodeLimits): Refusal | null {
  if (step.type === 'txn') return checkReadTxn(step, limits);
  const read = step.type === 'past' ? step.read : step;
  return read.type === 'get' ? checkKeys(read.keys, limits) : checkRange(read.range, limits);
}

/** Checks the bounds of a range. They have the same size limit as keys, but may be empty. */
export function checkRange({ start, end }: KeyRange, limits: NodeLimits): Refusal | null {
  return checkKeys(end === null ? [start] : [start, end].filter(({ length }) => length > 0), limits);
}

function firstFlaw<T>(items: readonly T[], check: (item: T) => Refusal | null): Refusal | null {
  for (const item of items) {
    const flaw = check(item);
    if (flaw !== null) return flaw;
  }
  return null;
}

function checkKeys(keys: readonly Bytes[], limits: NodeLimits): Refusal | null {
  return firstFlaw(keys, (key) => checkKey(key, limits));
}

function checkKey({ length }: Bytes, { keyBytesMax }: NodeLimits): Refusal | null {
  if (length === 0) return invalid('a key cannot be empty');
  if (length <= keyBytesMax) return null;
  return { code: 'KEY_TOO_LARGE', message: `a key of ${length} bytes; the most is ${keyBytesMax}` };
}
