/**
 * Wire schemas (`Shape`s) for queries, responses, errors and other values that the protocols' messages
 * contain.
 */

import type {
  AnyQuery,
  AnyQueryResult,
  Failure,
  FencedPrefixWithCreator,
  GetQuery,
  GetResult,
  KeyRange,
  KvRecord,
  LeaseInfo,
  OperationResponse,
  ReadTxn,
  RevisionFilter,
  ScanQuery,
  ScanResult,
  SessionInfo,
  StepFailure,
  StepResult,
  WriteResolution,
} from '../../kv/contract/operation-and-query-types.ts';
import type { Principal } from '../../kv/contract/principal.ts';
import { type OpName, type ResponseFieldTypes, type ResponseOf, SPECS } from '../../ops/index.ts';
import { QUERY_SPECS, type QueryFields, type QueryName } from '../../ops/queries.ts';
import type { QueryFieldTypes } from '../../ops/query-spec.ts';
import { MAX_KEYS_PER_READ } from '../defaults.ts';
import { type ErrorCode, type ErrorDetails, isErrorCode, type Outcome, QuorateError } from '../errors.ts';
import type { FieldShapes, Shape } from '../frames/shape.ts';
import {
  bool,
  bytes,
  enumShape,
  int64,
  integer,
  list,
  nullable,
  optionalTrailing,
  record,
  SchemaMismatchError,
  taggedUnionShape,
  text,
  throwMismatch,
  unionByTypeShape,
} from '../frames/shape.ts';
import { peekFirstElement } from '../frames/wire-reader.ts';
import { type WireValue } from '../frames/wire-value.ts';
import { isPrincipal } from '../names/principals.ts';
import { decodeOperation, encodeOperation } from '../operations/operation-codec.ts';
import { isReadOnly } from '../operations/txn-check.ts';

export const count: Shape<number> = integer();
export const name: Shape<string> = text(256);

/** Limits that accept any size while decoding. The receiving node checks its own limits afterwards. */
const NO_SIZE_LIMITS = { maxKeyBytes: Infinity, maxValueBytes: Infinity };

const MAX_FREE_TEXT_LENGTH = 4_096;

/**
 * Free text, such as an error message. The encoder truncates it, because the receiver would reject longer
 * text and close the connection.
 */
export const freeText: Shape<string> = {
  ...text(MAX_FREE_TEXT_LENGTH),
  toWire: (value) => value.slice(0, MAX_FREE_TEXT_LENGTH),
};

export const outcome: Shape<Outcome> = enumShape<Outcome>('applied', 'not-applied', 'unknown');

/** An error code. It is sent as its name, because a numeric index would change when codes are added. */
export const errorCode: Shape<ErrorCode> = {
  toWire: (code) => code,
  read: (from) => {
    const wire = from.read();
    if (typeof wire === 'string' && isErrorCode(wire)) return wire;
    throw new SchemaMismatchError(`unknown error code ${String(wire)}`);
  },
};

/**
 * The error details that can be sent. All are optional, so each is sent as a pair [index in this list,
 * value], sorted by index. Add new details at the end of the list, and increase the protocol version.
 */
const DETAILS: readonly (readonly [keyof ErrorDetails, Shape<string> | Shape<number>])[] = [
  ['leader', name],
  ['retryAfterMs', count],
  ['currentRevision', count],
  ['limit', count],
  ['actual', count],
  ['hint', freeText],
  ['compactRevision', count],
  ['revision', count],
  ['at', freeText],
  ['ageMs', count],
  ['current', count],
];

export const errorDetails: Shape<ErrorDetails> = {
  toWire: (details) =>
    DETAILS.flatMap(([field], index) => {
      const value = details[field];
      if (value === undefined) return [];
      return [[index, typeof value === 'string' ? freeText.toWire(value) : value]];
    }),
  read: (from) => {
    const length = from.enterList();
    if (length < 0) return throwMismatch('a list', from.read());
    const pairs: [keyof ErrorDetails, string | number][] = [];
    for (let before = -1; pairs.length < length; from.leaveList()) {
      if (from.enterList() !== 2) throw new SchemaMismatchError('an error detail must be a pair');
      const index = count.read(from);
      const row = DETAILS[index];
      if (row === undefined) throw new SchemaMismatchError(`unknown error detail ${index}`);
      if (index <= before) throw new SchemaMismatchError('error details are not in order');
      pairs.push([row[0], row[1].read(from)]);
      before = index;
    }
    from.leaveList();
    return Object.fromEntries(pairs);
  },
};

export const keyRange: Shape<KeyRange> = record<KeyRange>({ start: bytes, end: nullable(bytes) });

export const kvRecord: Shape<KvRecord> = record<KvRecord>({
  key: bytes,
  value: bytes,
  createRevision: count,
  modRevision: count,
  version: count,
  lease: int64,
  deadlineMs: optionalTrailing(count),
  remainingMs: optionalTrailing(count),
});

/**
 * The keys of a get. The decoder keeps at most one key more than the limit and skips the rest. That extra key
 * lets the node detect and reject an overlong list.
 */
const keys = list(bytes, MAX_KEYS_PER_READ + 1);
const get = { tag: 1, fields: { keys } };
const scan = {
  tag: 2,
  fields: { range: keyRange, limit: count, reverse: bool, keysOnly: bool, countOnly: bool },
};

const revisionFilter = record<RevisionFilter>({
  minModRevision: count,
  maxModRevision: count,
  minCreateRevision: count,
  maxCreateRevision: count,
});
const filter: Shape<RevisionFilter | undefined> = {
  toWire: (value) => (value === undefined ? null : revisionFilter.toWire(value)),
  read: (from) => (from.skipNil() ? undefined : revisionFilter.read(from)),
};
const getOrScan = unionByTypeShape<GetQuery | ScanQuery>({ get, scan });
const historical = { tag: 3, fields: { revision: count, read: getOrScan, filter } };

/** Decodes a transaction that only reads. */
function decodeReadTxn(encoded: Uint8Array): ReadTxn {
  const decoded = decodeOperation(encoded, NO_SIZE_LIMITS);
  if (!decoded.ok) {
    throw new SchemaMismatchError(decoded.message, {
      cause: new QuorateError(decoded.code, decoded.message),
    });
  }
  if (decoded.value.type === 'txn' && isReadOnly(decoded.value)) return decoded.value;
  throw new SchemaMismatchError('expected a read-only transaction');
}

export const principal: Shape<Principal> = {
  toWire: (value) => value,
  read: (from) => {
    const wire = from.read();
    return typeof wire === 'string' && isPrincipal(wire) ? wire : throwMismatch('a principal', wire);
  },
};

/** The fields of a quota failure, which reports that a principal has too many sessions, leases or fences. */
const quota = { principal, own: count, free: count, limit: count };

const leaseInfo: Shape<LeaseInfo> = record<LeaseInfo>({
  id: int64,
  principal,
  ttlMs: count,
  remainingMs: count,
  keyCount: count,
});

const sessionInfo: Shape<SessionInfo> = record<SessionInfo>({
  id: int64,
  principal,
  ttlMs: count,
  remainingMs: count,
  responseCount: count,
  responseBytes: count,
});

const ownedFence: Shape<FencedPrefixWithCreator> = record<FencedPrefixWithCreator>({
  prefix: bytes,
  waitQueue: bytes,
  principal,
});

const QUERY_FIELDS: { readonly [T in keyof QueryFieldTypes]: Shape<QueryFieldTypes[T]> } = {
  count,
  countOrNull: nullable(count),
  counts: list(count),
  int64,
  int64OrNull: nullable(int64),
  bool,
  bytes,
  bytesOrNull: nullable(bytes),
  keysOrNull: nullable(list(bytes)),
  leaseOrNull: nullable(leaseInfo),
  leases: list(leaseInfo),
  fences: list(ownedFence),
  sessions: list(sessionInfo),
};

type QueryShapes<Part extends 'request' | 'response'> = {
  readonly [N in QueryName]: { readonly tag: number; readonly fields: FieldShapes<QueryFields<N, Part>> };
};

/** Returns the schemas of all metadata queries, or of their results. */
function buildQueryShapes<Part extends 'request' | 'response'>(part: Part): QueryShapes<Part> {
  const cases: Record<string, object> = {};
  for (const [type, spec] of Object.entries(QUERY_SPECS)) {
    const fields: Record<string, object> = {};
    for (const [field, fieldType] of Object.entries(spec[part])) fields[field] = QUERY_FIELDS[fieldType];
    cases[type] = { tag: part === 'request' ? spec.tag : spec.tag + 1, fields };
  }
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- both are derived from the same fields
  return cases as QueryShapes<Part>;
}

const TAG_TXN = 4;

const nonTxnQuery = unionByTypeShape<Exclude<AnyQuery, ReadTxn>>({
  get,
  scan,
  historical,
  ...buildQueryShapes('request'),
});

/**
 * Encodes a query. A read-only transaction is sent as a byte string in the same binary format as a write
 * transaction. This way one codec serves both kinds of transaction. Also, nested transactions do not count
 * toward the frame's limit on MessagePack nesting.
 */
export function queryToWire(query: AnyQuery): WireValue {
  return query.type === 'txn' ? [TAG_TXN, bytes.toWire(encodeOperation(query))] : nonTxnQuery.toWire(query);
}

/** The schema of a query. Only nodes read queries, so a browser build drops it and the operation decoders. */
export const anyQuery: Shape<AnyQuery> = {
  toWire: queryToWire,
  read: (from) => {
    if (peekFirstElement(from) !== TAG_TXN) return nonTxnQuery.read(from);
    if (from.enterList() !== 2) throw new SchemaMismatchError('expected a tuple of 2');
    from.read();
    const txn = decodeReadTxn(bytes.read(from));
    from.leaveList();
    return txn;
  },
};

const stepFailures = {
  CONFLICT: { tag: 1, fields: { current: nullable(kvRecord) } },
  NOT_A_COUNTER: { tag: 2, fields: {} },
  COUNTER_OVERFLOW: { tag: 3, fields: { value: int64 } },
  COMPACTED: { tag: 4, fields: { compactRevision: count } },
  FUTURE_REVISION: { tag: 5, fields: { revision: count } },
  DUPLICATE_KEY: { tag: 6, fields: {} },
  LEASE_NOT_FOUND: { tag: 12, fields: { lease: int64 } },
  RESULT_TOO_LARGE: { tag: 15, fields: { limit: count } },
  TOO_MANY_OPERATIONS: { tag: 27, fields: { limit: count, unit: optionalTrailing(enumShape('keys')) } },
  PERMISSION_DENIED: { tag: 20, fields: {} },
  FENCED: { tag: 16, fields: { current: nullable(count) } },
};

const failure = taggedUnionShape<'code', Failure>('code', {
  ...stepFailures,
  TXN_FAILED: {
    tag: 7,
    fields: { at: freeText, cause: taggedUnionShape<'code', StepFailure>('code', stepFailures) },
  },
  SESSION_EXPIRED: { tag: 8, fields: {} },
  SESSION_NOT_OWNED: { tag: 19, fields: { owner: principal } },
  SEQUENCE_ACKNOWLEDGED: { tag: 9, fields: { acknowledgedThrough: count } },
  WRITE_CANCELED: { tag: 10, fields: {} },
  TOO_MANY_UNACKNOWLEDGED: { tag: 11, fields: { acknowledgedThrough: count } },
  OUT_OF_ORDER: { tag: 28, fields: {} },
  LEASE_EXISTS: { tag: 13, fields: { lease: int64 } },
  TOO_MANY_LEASES: { tag: 14, fields: quota },
  TOO_MANY_FENCES: { tag: 17, fields: quota },
  TOO_MANY_SESSIONS: { tag: 18, fields: quota },
  UNAUTHENTICATED: { tag: 21, fields: {} },
  ACCESS_CHANGE_REJECTED: { tag: 22, fields: { reason: freeText, subject: freeText } },
  IMPORTING: { tag: 25, fields: {} },
  IMPORT_REJECTED: { tag: 26, fields: { reason: freeText } },
});

const getResultFields = { records: list(nullable(kvRecord)) };
const scanResultFields = { records: list(kvRecord), count, more: bool };
const historicalResult = {
  result: unionByTypeShape<GetResult | ScanResult>({
    get: { tag: 1, fields: getResultFields },
    scan: { tag: 2, fields: scanResultFields },
  }),
  resume: nullable(bytes),
};

/**
 * The result of one step of a transaction. It refers to `stepResults` lazily, because transactions can be
 * nested.
 */
const stepResult: Shape<StepResult> = {
  toWire: (result) => stepResults.toWire(result),
  read: (from) => stepResults.read(from),
};

/**
 * The stored response that a `resolve` operation returns. It refers to `response` lazily, because the schema
 * is recursive.
 */
const resolvedResponse: Shape<OperationResponse> = {
  toWire: (value) => response.toWire(value),
  read: (from) => response.read(from),
};

const RESPONSE_FIELDS: { readonly [T in keyof ResponseFieldTypes]: Shape<ResponseFieldTypes[T]> } = {
  count,
  optionalCount: optionalTrailing(count),
  counts: list(count),
  int64,
  ids: list(int64),
  bool,
  values: list(bytes),
  record: nullable(kvRecord),
  records: list(kvRecord),
  results: list(stepResult),
  resolution: unionByTypeShape<WriteResolution>({
    applied: { tag: 1, fields: { response: resolvedResponse } },
    never: { tag: 2, fields: {} },
  }),
};

/**
 * The tag of a failure among the responses. The response to an operation has its tag, or one more from this
 * tag on.
 */
const TAG_FAILURE = 4;

type ResponseShapesByOperation = {
  readonly [N in OpName]: { readonly tag: number; readonly fields: FieldShapes<Omit<ResponseOf<N>, 'type'>> };
};

/**
 * Returns the schemas of the responses to the operations that `isWanted` selects. Use only the selected ones.
 */
function buildResponseShapes(isWanted: (spec: object) => boolean): ResponseShapesByOperation {
  const cases: Record<string, object> = {};
  for (const [type, spec] of Object.entries(SPECS)) {
    const fields: Record<string, object> = { revision: count };
    for (const [field, fieldType] of Object.entries(spec.response)) {
      fields[field] = RESPONSE_FIELDS[fieldType];
    }
    if (isWanted(spec)) cases[type] = { tag: spec.tag < TAG_FAILURE ? spec.tag : spec.tag + 1, fields };
  }
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- both are derived from the same fields
  return cases as ResponseShapesByOperation;
}

const responses = buildResponseShapes(() => true);
const txnResponse = responses.txn.fields;

export const response: Shape<OperationResponse> = unionByTypeShape<OperationResponse>({
  ...responses,
  failure: { tag: TAG_FAILURE, fields: { revision: count, failure } },
});

const stepResults = unionByTypeShape<StepResult>({
  ...buildResponseShapes((spec) => 'touches' in spec),
  get: { tag: 4, fields: getResultFields },
  scan: { tag: 5, fields: scanResultFields },
  historical: { tag: 6, fields: historicalResult },
  txn: { tag: 7, fields: txnResponse },
});

export const queryResult: Shape<AnyQueryResult> = unionByTypeShape<AnyQueryResult>({
  get: { tag: 1, fields: getResultFields },
  scan: { tag: 2, fields: scanResultFields },
  historical: { tag: 3, fields: historicalResult },
  failure: { tag: 4, fields: { failure } },
  txn: { tag: 5, fields: txnResponse },
  ...buildQueryShapes('response'),
});
