/** Wire schemas (`Shape`s) for queries, replies, errors and other values that the protocols' messages contain. */
import type {
  AnyQuery,
  AnyQueryResult,
  Failure,
  GetQuery,
  GetResult,
  KeyRange,
  KvRecord,
  ReadTxn,
  Reply,
  Resolution,
  RevisionFilter,
  ScanQuery,
  ScanResult,
  StepFailure,
  StepResult,
} from '../../kv/contract/operation.ts';
import { type OpName, type ReplyFieldTypes, type ReplyOf, SPECS } from '../../ops/index.ts';
import { KEYS_IN_READ_MAX } from '../defaults.ts';
import { isErrorCode, QuorateError } from '../errors.ts';
import type { ErrorCode, ErrorDetails, Outcome } from '../errors.ts';
import { decodeOperation, encodeOperation } from '../operations/operation-codec.ts';
import { caller, leaseInfo, ownedFence, quota, sessionInfo } from './lease-session-fence-shapes.ts';
import {
  bool,
  bytes,
  int64,
  integer,
  list,
  Malformed,
  malformed,
  nullable,
  oneOf,
  record,
  text,
  union,
  variants,
} from '../frames/shape.ts';
import type { Fields, Shape } from '../frames/shape.ts';
import { isReadOnly } from '../operations/txn-check.ts';

export const count: Shape<number> = integer();
export const name: Shape<string> = text(256);

/** Limits that accept any size while decoding. The receiving node checks its own limits afterwards. */
const ANY_SIZE = { keyBytesMax: Infinity, valueBytesMax: Infinity };

const SENTENCE_LENGTH_MAX = 4_096;

/**
 * Free text, such as an error message. The encoder truncates it, because the receiver would reject longer text and
 * close the connection.
 */
export const sentence: Shape<string> = {
  ...text(SENTENCE_LENGTH_MAX),
  toWire: (value) => value.slice(0, SENTENCE_LENGTH_MAX),
};

export const outcome: Shape<Outcome> = oneOf<Outcome>('applied', 'not-applied', 'unknown');

/** An error code. It is sent as its name, because a numeric index would change when codes are added. */
export const errorCode: Shape<ErrorCode> = {
  toWire: (code) => code,
  read: (from) => {
    const wire = from.read();
    if (typeof wire === 'string' && isErrorCode(wire)) return wire;
    throw new Malformed(`unknown error code ${String(wire)}`);
  },
};

/**
 * The error details that can be sent. All are optional, so each is sent as a pair [index in this list, value], sorted
 * by index. Add new details at the end of the list, and increase the protocol version.
 */
const DETAILS: readonly (readonly [keyof ErrorDetails, Shape<string> | Shape<number>])[] = [
  ['leader', name],
  ['retryAfterMs', count],
  ['currentRevision', count],
  ['limit', count],
  ['actual', count],
  ['hint', sentence],
  ['floor', count],
  ['revision', count],
  ['at', sentence],
  ['ageMs', count],
  ['current', count],
];

export const errorDetails: Shape<ErrorDetails> = {
  toWire: (details) =>
    DETAILS.flatMap(([field], place) => {
      const value = details[field];
      if (value === undefined) return [];
      return [[place, typeof value === 'string' ? sentence.toWire(value) : value]];
    }),
  read: (from) => {
    const length = from.enter();
    if (length < 0) return malformed('a list', from.read());
    const pairs: [keyof ErrorDetails, string | number][] = [];
    for (let before = -1; pairs.length < length; from.leave()) {
      if (from.enter() !== 2) throw new Malformed('an error detail is a pair');
      const place = count.read(from);
      const row = DETAILS[place];
      if (row === undefined) throw new Malformed(`unknown error detail ${place}`);
      if (place <= before) throw new Malformed('error details are not in order');
      pairs.push([row[0], row[1].read(from)]);
      before = place;
    }
    from.leave();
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
});

/**
 * The keys of a get. The decoder keeps at most one key more than the limit and skips the rest. That extra key lets the
 * node detect and refuse an overlong list.
 */
const keys = list(bytes, KEYS_IN_READ_MAX + 1);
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
  read: (from) => (from.nil() ? undefined : revisionFilter.read(from)),
};
const pastRead = variants<GetQuery | ScanQuery>({ get, scan });
const past = { tag: 3, fields: { revision: count, read: pastRead, filter } };

/** Decodes a transaction that only reads. */
export function decodeReadTxn(encoded: Uint8Array): ReadTxn {
  const decoded = decodeOperation(encoded, ANY_SIZE);
  if (!decoded.ok)
    throw new Malformed(decoded.message, { cause: new QuorateError(decoded.code, decoded.message) });
  if (decoded.value.type === 'txn' && isReadOnly(decoded.value)) return decoded.value;
  throw new Malformed('expected a transaction that only reads');
}
const TAG_TXN = 4;

const untransacted = variants<Exclude<AnyQuery, ReadTxn>>({
  get,
  scan,
  past,
  leaseInspect: { tag: 5, fields: { id: int64 } },
  leaseList: { tag: 6, fields: { after: nullable(int64), limit: count } },
  fenceVerify: { tag: 7, fields: { line: bytes, token: count } },
  fenceList: { tag: 8, fields: { after: nullable(bytes) } },
  sessionList: { tag: 9, fields: { after: nullable(int64), limit: count } },
});

/**
 * Returns the schema of a query. A read-only transaction is sent as a byte string in the same binary format as a write
 * transaction, and `readTxn` decodes it. This way one codec serves both kinds of transaction. Also, nested transactions
 * do not count towards the frame's limit on MessagePack nesting.
 */
export function queryShape(readTxn: (encoded: Uint8Array) => ReadTxn): Shape<AnyQuery> {
  return {
    toWire: (value) =>
      value.type === 'txn' ? [TAG_TXN, bytes.toWire(encodeOperation(value))] : untransacted.toWire(value),
    read: (from) => {
      if (from.first() !== TAG_TXN) return untransacted.read(from);
      if (from.enter() !== 2) throw new Malformed('expected a tuple of 2');
      from.read();
      const txn = readTxn(bytes.read(from));
      from.leave();
      return txn;
    },
  };
}

const stepFailures = {
  CONFLICT: { tag: 1, fields: { current: nullable(kvRecord) } },
  NOT_A_COUNTER: { tag: 2, fields: {} },
  COUNTER_OVERFLOW: { tag: 3, fields: { value: int64 } },
  COMPACTED: { tag: 4, fields: { floor: count } },
  FUTURE_REVISION: { tag: 5, fields: { revision: count } },
  DUPLICATE_KEY: { tag: 6, fields: {} },
  LEASE_NOT_FOUND: { tag: 12, fields: { lease: int64 } },
  RESULT_TOO_LARGE: { tag: 15, fields: { limit: count } },
  FENCED: { tag: 16, fields: { current: nullable(count) } },
};

const failure = union<'code', Failure>('code', {
  ...stepFailures,
  TXN_FAILED: { tag: 7, fields: { at: sentence, cause: union<'code', StepFailure>('code', stepFailures) } },
  SESSION_EXPIRED: { tag: 8, fields: {} },
  SESSION_NOT_OWNED: { tag: 19, fields: { owner: caller } },
  SEQUENCE_ACKNOWLEDGED: { tag: 9, fields: { acknowledgedThrough: count } },
  RESOLVED_NEVER: { tag: 10, fields: {} },
  TOO_MANY_UNACKNOWLEDGED: { tag: 11, fields: { acknowledgedThrough: count } },
  LEASE_EXISTS: { tag: 13, fields: { lease: int64 } },
  TOO_MANY_LEASES: { tag: 14, fields: quota },
  TOO_MANY_FENCES: { tag: 17, fields: quota },
  TOO_MANY_SESSIONS: { tag: 18, fields: quota },
});

const gotten = { records: list(nullable(kvRecord)) };
const scanned = { records: list(kvRecord), count, more: bool };
const pastResult = {
  result: variants<GetResult | ScanResult>({
    get: { tag: 1, fields: gotten },
    scan: { tag: 2, fields: scanned },
  }),
  resume: nullable(bytes),
};

/** The result of one step of a transaction. It refers to `stepResults` lazily, because transactions can be nested. */
const stepResult: Shape<StepResult> = {
  toWire: (result) => stepResults.toWire(result),
  read: (from) => stepResults.read(from),
};

/**
 * The stored reply that a `resolve` operation returns. It refers to `reply` lazily, because the schema is recursive.
 */
const earlier: Shape<Reply> = {
  toWire: (value) => reply.toWire(value),
  read: (from) => reply.read(from),
};

const REPLY_FIELDS: { readonly [T in keyof ReplyFieldTypes]: Shape<ReplyFieldTypes[T]> } = {
  count,
  counts: list(count),
  int64,
  ids: list(int64),
  bool,
  record: nullable(kvRecord),
  records: list(kvRecord),
  results: list(stepResult),
  resolution: variants<Resolution>({
    applied: { tag: 1, fields: { reply: earlier } },
    never: { tag: 2, fields: {} },
  }),
};

/** The tag of a failure among the replies. The reply to an operation has its tag, or one more from this tag on. */
const TAG_FAILURE = 4;

type ReplyCases = {
  readonly [N in OpName]: { readonly tag: number; readonly fields: Fields<Omit<ReplyOf<N>, 'type'>> };
};

/** Returns the schemas of the replies to the operations that `isWanted` selects. Use only the selected ones. */
function replyCases(isWanted: (spec: object) => boolean): ReplyCases {
  const cases: Record<string, object> = {};
  for (const [type, spec] of Object.entries(SPECS)) {
    const fields: Record<string, object> = { revision: count };
    for (const [field, fieldType] of Object.entries(spec.reply)) fields[field] = REPLY_FIELDS[fieldType];
    if (isWanted(spec)) cases[type] = { tag: spec.tag < TAG_FAILURE ? spec.tag : spec.tag + 1, fields };
  }
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the type `Reply` is derived from the same fields
  return cases as ReplyCases;
}

const replies = replyCases(() => true);
const txnReply = replies.txn.fields;

export const reply: Shape<Reply> = variants<Reply>({
  ...replies,
  failure: { tag: TAG_FAILURE, fields: { revision: count, failure } },
});

const stepResults = variants<StepResult>({
  ...replyCases((spec) => 'touches' in spec),
  get: { tag: 4, fields: gotten },
  scan: { tag: 5, fields: scanned },
  past: { tag: 6, fields: pastResult },
  txn: { tag: 7, fields: txnReply },
});

export const queryResult: Shape<AnyQueryResult> = variants<AnyQueryResult>({
  get: { tag: 1, fields: gotten },
  scan: { tag: 2, fields: scanned },
  past: { tag: 3, fields: pastResult },
  failure: { tag: 4, fields: { failure } },
  txn: { tag: 5, fields: txnReply },
  leaseInspect: { tag: 6, fields: { lease: nullable(leaseInfo), keys: list(bytes) } },
  leaseList: { tag: 7, fields: { leases: list(leaseInfo), more: bool } },
  fenceVerify: { tag: 8, fields: { holds: bool, current: nullable(count) } },
  fenceList: { tag: 9, fields: { fences: list(ownedFence), more: bool } },
  sessionList: { tag: 10, fields: { sessions: list(sessionInfo), more: bool } },
});
