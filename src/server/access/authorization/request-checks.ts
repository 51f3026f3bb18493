import type { AccessState } from '../../../kv/access/access-state.ts';
import { decodeChanges } from '../../../kv/access/change-codec.ts';
import { requiredPermissions } from '../../../kv/access/required-permissions.ts';
import type {
  AnyQuery,
  Bytes,
  Compare,
  KeyRange,
  Operation,
  ReadStep,
  ReadTxn,
} from '../../../kv/contract/operation-and-query-types.ts';
import type { SenderIdentity } from '../../../kv/contract/principal.ts';
import { MAX_SESSION_TTL_MS } from '../../../kv/sessions/session-table.ts';
import { type FieldTypes, featureLevelOf, SPECS } from '../../../ops/index.ts';
import { isMetadata, QUERY_SPECS } from '../../../ops/queries.ts';
import { MAX_KEYS_PER_READ } from '../../../wire/defaults.ts';
import { limitedPartOfBound } from '../../../wire/keys/ranges.ts';
import { checkValueSize } from '../../../wire/operations/decode-result.ts';
import { decodePrefixedOperation } from '../../../wire/operations/session-prefix.ts';
import { checkTxn, checkTxnSize } from '../../../wire/operations/txn-check.ts';
import { releaseForFeatureLevel } from '../../../wire/versions.ts';
import type { NodeLimits } from '../../config/settings.ts';
import { describeDenial, type RequestRejection } from './rejections.ts';

/**
 * A write from a client, possibly forwarded by another node. `session` is 0n if the write has no client
 * session.
 */
export interface UncheckedWrite {
  readonly session: bigint;
  readonly sequence: number;
  /** The operation, as the client encoded it. */
  readonly operation: Bytes;
}

/**
 * The maximum number of leases or sessions that one request may renew. Each renewal costs the state machine
 * about as much as a write.
 */
const MAX_RENEWALS = 1_024;

/**
 * The minimum length of a fenced prefix (a key prefix under which writes need a fencing token). The
 * requirement applies to all clients. With one-byte prefixes, one client could block writes to every key by
 * fencing just 256 prefixes. Two bytes still allow a namespace such as `k/`.
 */
const MIN_FENCED_BYTES = 2;

/**
 * Returns why the request is rejected, or null if it is valid. Every request is checked here before it enters
 * the log. `level` is the feature level of the cluster. With `auth`, a write is also rejected if its sender
 * lacks a permission. That only keeps it out of the log: the state machine checks every write.
 */
export function checkWriteRequest(
  request: UncheckedWrite,
  limits: NodeLimits,
  level: number,
  auth: { readonly access: AccessState; readonly sender: SenderIdentity } | null = null,
): RequestRejection | null {
  const decoded = decodePrefixedOperation(request.operation, limits);
  if (!decoded.ok) return decoded;
  if (request.session !== 0n && request.sequence < 1) {
    return invalidArgument('session sequence numbers start at 1');
  }
  const { operation, order } = decoded.value;
  if (request.session === 0n && order !== undefined) {
    return invalidArgument('only a write in a session can follow or cancel other writes');
  }
  const permissions = auth?.access.permissionsOf(auth.sender) ?? null;
  const denial = permissions === null ? null : permissions.check(requiredPermissions(operation));
  return auth === null || denial === null
    ? checkOperation(operation, limits, level)
    : describeDenial(auth.sender, denial);
}

function checkOperation(operation: Operation, limits: NodeLimits, level: number): RequestRejection | null {
  if (SPECS[operation.type].permission === 'leader') {
    return invalidArgument(`${operation.type} can only be proposed by the leader`);
  }
  const needed = featureLevelOf(operation);
  if (needed > level) return featureLevelRejection(operation, needed, level);
  if (operation.type === 'txn') return checkTxn(operation, limits.maxTxnOps);
  if (operation.type === 'accessChange') return checkAccessChanges(operation.changes);
  for (const [name, type] of LIMITED_FIELDS.get(operation.type) ?? []) {
    const rejection = checkField(type, Reflect.get(operation, name));
    if (rejection !== null) return rejection;
  }
  return null;
}

function checkAccessChanges(bytes: Bytes): RequestRejection | null {
  const changes = decodeChanges(bytes);
  if (changes === null) return invalidArgument('malformed access changes');
  const isInternal = changes.some(({ type }) => type === 'requireTls');
  return isInternal ? invalidArgument('requireTls can only be proposed by the leader') : null;
}

/** A member of an older version could not decode the entry, and would stop. */
function featureLevelRejection({ type }: Operation, needed: number, level: number): RequestRejection {
  return {
    code: 'PROTOCOL_MISMATCH',
    message: `this ${type} requires feature level ${releaseForFeatureLevel(needed)}, but the cluster is at ${releaseForFeatureLevel(level)}; run Quorate ${releaseForFeatureLevel(needed)} or later on all members`,
  };
}

/** The limits that apply to a client's request, but not to an entry that is read from the log. */
const FIELD_LIMITS: { readonly [T in keyof FieldTypes]?: (value: FieldTypes[T]) => RequestRejection | null } =
  {
    renewedIds: ({ length }) =>
      length <= MAX_RENEWALS
        ? null
        : {
            code: 'TOO_MANY_OPERATIONS',
            message: `${length} renewals in one request; the limit is ${MAX_RENEWALS}`,
          },
    sessionTtlMs: (ttlMs) =>
      ttlMs <= MAX_SESSION_TTL_MS
        ? null
        : invalidArgument(`session TTL of ${ttlMs} ms exceeds the limit of ${MAX_SESSION_TTL_MS} ms`),
    fencedPrefix: ({ length }) =>
      length >= MIN_FENCED_BYTES
        ? null
        : invalidArgument(
            `a fenced prefix must be at least ${MIN_FENCED_BYTES} bytes long, because it applies to every principal`,
          ),
  };

/**
 * The fields of each operation that `FIELD_LIMITS` has a row for. Most operations, such as a put, have none.
 */
const LIMITED_FIELDS = new Map(
  Object.entries(SPECS).map(([name, { request }]) => [
    name,
    Object.entries(request).filter(([, type]) => type in FIELD_LIMITS),
  ]),
);

function checkField<T extends keyof FieldTypes>(type: T, value: FieldTypes[T]): RequestRejection | null {
  return FIELD_LIMITS[type]?.(value) ?? null;
}

function invalidArgument(message: string): RequestRejection {
  return { code: 'INVALID_ARGUMENT', message };
}

/**
 * Returns why a query is rejected, or null if it is valid. Its permissions are checked when it is executed.
 */
export function checkQuery(query: AnyQuery, limits: NodeLimits): RequestRejection | null {
  if (isMetadata(query)) {
    const spec = QUERY_SPECS[query.type];
    if (spec.permission !== 'keys') return null;
    return firstRejection(spec.touches(query), ({ key }) => checkKey(key, limits));
  }
  if (query.type === 'historical') return checkQuery(query.read, limits);
  if (query.type === 'txn') return checkTxnSize(query, limits.maxTxnOps) ?? checkReadTxn(query, limits);
  if (query.type === 'scan') return query.range.end === null ? checkKeys([query.range.start], limits) : null;
  const { keys } = query;
  if (keys.length > limits.maxPageRecords) {
    const count = keys.length > MAX_KEYS_PER_READ ? `more than ${MAX_KEYS_PER_READ}` : keys.length;
    const message = `${count} keys in one read; the limit is ${limits.maxPageRecords}`;
    return { code: 'REQUEST_TOO_LARGE', message };
  }
  return checkKeys(keys, limits);
}

function checkReadTxn({ when, do: first, otherwise }: ReadTxn, limits: NodeLimits): RequestRejection | null {
  return (
    firstRejection(when, (compare) => checkCompare(compare, limits)) ??
    firstRejection([...first, ...otherwise], (step) => checkReadStep(step, limits))
  );
}

function checkCompare({ target, operand }: Compare, limits: NodeLimits): RequestRejection | null {
  return (
    checkRange(target, limits) ?? (operand.type === 'value' ? checkValueSize(operand.value, limits) : null)
  );
}

function checkReadStep(step: ReadStep, limits: NodeLimits): RequestRejection | null {
  if (step.type === 'txn') return checkReadTxn(step, limits);
  const read = step.type === 'historical' ? step.read : step;
  return read.type === 'get' ? checkKeys(read.keys, limits) : checkRange(read.range, limits);
}

/** Checks the bounds of a range. They have the same size limit as keys, but may be empty. */
export function checkRange({ start, end }: KeyRange, limits: NodeLimits): RequestRejection | null {
  if (end === null) return checkKey(start, limits);
  const bounds = [start, end].map(limitedPartOfBound).filter(({ length }) => length > 0);
  return checkKeys(bounds, limits);
}

function firstRejection<T>(
  items: readonly T[],
  check: (item: T) => RequestRejection | null,
): RequestRejection | null {
  for (const item of items) {
    const rejection = check(item);
    if (rejection !== null) return rejection;
  }
  return null;
}

function checkKeys(keys: readonly Bytes[], limits: NodeLimits): RequestRejection | null {
  return firstRejection(keys, (key) => checkKey(key, limits));
}

function checkKey({ length }: Bytes, { maxKeyBytes }: NodeLimits): RequestRejection | null {
  if (length === 0) return invalidArgument('a key cannot be empty');
  if (length <= maxKeyBytes) return null;
  return { code: 'KEY_TOO_LARGE', message: `key is too large: ${length} bytes; the limit is ${maxKeyBytes}` };
}
