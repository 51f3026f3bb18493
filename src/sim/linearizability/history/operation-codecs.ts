/**
 * The JSON codecs for the operations and responses in a history. Those of operations and their responses are derived
 * from the descriptions in src/ops, with one codec for each type of field.
 */
import type {
  Compare,
  Condition,
  Failure,
  Fence,
  KeyRange,
  KvRecord,
  Operand,
  Operation,
  PutOperation,
  Query,
  QueryResult,
  ReadStep,
  OperationResponse,
  RevisionFilter,
  StepFailure,
  StepResult,
  Txn,
  TxnStep,
} from '../../../kv/contract/operation-and-query-types.ts';
import { SPECS } from '../../../ops/index.ts';
import type { FieldTypes, ResponseFieldTypes, WriteResolution } from '../../../ops/index.ts';
import type { OpSpec, OptionalFieldType } from '../../../ops/spec.ts';
import { NOT_RECORDED } from './history.ts';
import {
  bigint,
  bytes,
  derivedUnion,
  flag,
  lazy,
  list,
  nullable,
  number,
  oneOf,
  optional,
  record,
  text,
  union,
  withDefault,
} from './json-shape.ts';
import type { JsonFields, JsonShape } from './json-shape.ts';
import { throwNotModeled } from './not-modeled.ts';
import { JOB_OUTCOMES, type JobCompletion } from '../../../ops/spec.ts';

export const optionalNumberShape: JsonShape<number> = withDefault(number, NOT_RECORDED);
const optionalFlag = withDefault(flag, false);

const range = record<KeyRange>({ start: bytes, end: withDefault(nullable(bytes), null) });
const stored = record<KvRecord>({
  key: bytes,
  value: bytes,
  createRevision: optionalNumberShape,
  modRevision: optionalNumberShape,
  version: optionalNumberShape,
  lease: withDefault(bigint, 0n),
  deadlineMs: optional(number),
  remainingMs: optional(number),
});
const optionalRecord = withDefault(nullable(stored), null);
const conditions = withDefault(
  list(
    union<'type', Condition>('type', {
      absent: {},
      present: {},
      revision: { modRevision: number },
      version: { version: number },
    }),
  ),
  [],
);

const valueOfPut: JsonShape<PutOperation['value']> = {
  encode: (value) => (value === 'keep' ? throwNotModeled('a put that keeps the value') : bytes.encode(value)),
  decode: bytes.decode,
};

/** The JSON codec for a put's lease: the lease id as a string of digits, `"keep"`, or a missing field. */
const leaseOfPut: JsonShape<PutOperation['lease']> = {
  encode: (value) => (value === undefined || value === 'keep' ? value : bigint.encode(value)),
  decode: (json, path) => (json === undefined || json === 'keep' ? json : bigint.decode(json, path)),
};

const trueOrOmitted: JsonShape<true | undefined> = {
  encode: (value) => value,
  decode: (json, path) => (optionalFlag.decode(json, path) ? true : undefined),
};
const fence = optional(record<Fence>({ waitQueue: bytes, token: number }));

const get = { keys: list(bytes) };
const scan = {
  range,
  limit: withDefault(number, 0),
  reverse: optionalFlag,
  keysOnly: optionalFlag,
  countOnly: optionalFlag,
};
type GetOrScanQuery = Extract<Query, { readonly type: 'get' | 'scan' }>;
const noFilter: JsonShape<RevisionFilter | undefined> = {
  encode: (value) => (value === undefined ? undefined : throwNotModeled('a filter of revisions')),
  decode: (json) => (json === undefined ? undefined : throwNotModeled('a filter of revisions')),
};

const reads = {
  get,
  scan,
  historical: {
    revision: number,
    read: union<'type', GetOrScanQuery>('type', { get, scan }),
    filter: noFilter,
  },
};

/** The type `Operand`, rewritten so that each union member has a single `type` value. The `union` codec needs this. */
type OperandForm =
  | Extract<Operand, { readonly type: 'value' | 'lease' | 'count' }>
  | { readonly type: 'version'; readonly number: number }
  | { readonly type: 'createRevision'; readonly number: number }
  | { readonly type: 'modRevision'; readonly number: number };
const operand: JsonShape<Operand> = union<'type', OperandForm>('type', {
  value: { value: bytes },
  version: { number },
  createRevision: { number },
  modRevision: { number },
  lease: { lease: bigint },
  count: { number },
});
const compares = list(record<Compare>({ target: range, operator: oneOf('=', '!=', '<', '>'), operand }));

/** Returns the JSON fields of a transaction. `when`, `do` and `otherwise` may be missing and default to empty lists. */
function txnFieldCodecs<Step>(step: JsonShape<Step>): JsonFields<Omit<Txn<Step>, 'type'>> {
  const steps = withDefault(list(step), []);
  return { when: withDefault(compares, []), do: steps, otherwise: steps };
}

const readStep: JsonShape<ReadStep> = lazy(() =>
  union<'type', ReadStep>('type', { ...reads, txn: txnFieldCodecs(readStep) }),
);
const txnStep: JsonShape<TxnStep> = lazy(() =>
  derivedUnion<'type', TxnStep>('type', { ...txnStepCodecs(requests), ...reads }),
);

const REQUEST_FIELDS: {
  readonly [T in keyof FieldTypes]: JsonShape<
    FieldTypes[T] | (T extends OptionalFieldType ? undefined : never)
  >;
} = {
  key: bytes,
  value: bytes,
  fencedPrefix: bytes,
  valueOrKeep: valueOfPut,
  target: range,
  count: number,
  revision: number,
  int64: bigint,
  ids: list(bigint),
  keys: list(bytes),
  records: list(stored),
  leases: list(record<FieldTypes['leases'][number]>({ id: bigint, ttlMs: number })),
  renewedIds: list(bigint),
  bool: flag,
  queue: bytes,
  note: bytes,
  delayMs: number,
  jobEnds: list(
    record<JobCompletion>({ job: bytes, outcome: oneOf(...JOB_OUTCOMES), delayMs: number, failure: bytes }),
  ),
  ttlMs: optionalNumberShape,
  keyTtlMs: optional(number),
  keyTtlMsOrKeep: optional<number | 'keep'>({
    encode: (ttlMs) => ttlMs,
    decode: (json, path) => (json === 'keep' ? json : number.decode(json, path)),
  }),
  sessionTtlMs: number,
  secret: optional(bigint),
  conditions,
  returnPrevious: optionalFlag,
  fence,
  lease: leaseOfPut,
  sequential: trueOrOmitted,
  shared: trueOrOmitted,
  compares: withDefault(compares, []),
  steps: withDefault(list(txnStep), []),
};

type CodecsByOperation = Readonly<Record<string, object>>;

/** Returns the codecs of each operation's fields, by the operation's name. */
function codecsPerOperation(codecsOf: (spec: OpSpec) => object): CodecsByOperation {
  return Object.fromEntries(Object.entries(SPECS).map(([name, spec]) => [name, codecsOf(spec)]));
}

function codecsForFields<T extends string>(
  fields: Readonly<Record<string, T>>,
  table: Readonly<Record<T, object>>,
): object {
  return Object.fromEntries(Object.entries(fields).map(([name, type]) => [name, table[type]]));
}

/** Returns the cases that can be part of a transaction: the writes, and transactions. */
function txnStepCodecs(cases: CodecsByOperation): CodecsByOperation {
  const names = Object.entries(SPECS).filter(([name, spec]) => 'touches' in spec || name === 'txn');
  return Object.fromEntries(names.map(([name]) => [name, cases[name] ?? {}]));
}

const derivedRequests = codecsPerOperation((spec) => codecsForFields(spec.request, REQUEST_FIELDS));
/** A grant may omit its id, so that the cluster chooses one. */
const requests = {
  ...derivedRequests,
  leaseGrant: { ...derivedRequests['leaseGrant'], id: withDefault(bigint, 0n) },
};

export const operationShape: JsonShape<Operation> = derivedUnion<'type', Operation>('type', requests);

export const queryShape: JsonShape<Query> = union<'type', Query>('type', {
  ...reads,
  txn: txnFieldCodecs(readStep),
});

const stepFailureFields = {
  CONFLICT: { current: optionalRecord },
  NOT_A_COUNTER: {},
  PERMISSION_DENIED: {},
  COUNTER_OVERFLOW: { value: bigint },
  COMPACTED: { compactRevision: number },
  FUTURE_REVISION: { revision: number },
  DUPLICATE_KEY: {},
  LEASE_NOT_FOUND: { lease: bigint },
  FENCED: { current: nullable(number) },
  TOO_MANY_OPERATIONS: { limit: number },
  RESULT_TOO_LARGE: { limit: number },
};
type EncodableFailure = StepFailure | Extract<Failure, { readonly code: 'TXN_FAILED' | 'LEASE_EXISTS' }>;
const failureFields = {
  ...stepFailureFields,
  TXN_FAILED: { at: text, cause: union<'code', StepFailure>('code', stepFailureFields) },
  LEASE_EXISTS: { lease: bigint },
};
const failures = union<'code', EncodableFailure>('code', failureFields);
/** The failures of sessions and quotas have no JSON form. */
const failure: JsonShape<Failure> = {
  encode: (value) => (isEncodable(value) ? failures.encode(value) : throwNotModeled(value.code)),
  decode: failures.decode,
};

function isEncodable(value: Failure): value is EncodableFailure {
  return value.code in failureFields;
}

const records = { records: list(nullable(stored)) };
const page = { records: list(stored), count: number, more: optionalFlag };
type GetOrScanResult = Extract<QueryResult, { readonly type: 'get' | 'scan' }>;
const readResults = {
  get: records,
  scan: page,
  historical: {
    result: union<'type', GetOrScanResult>('type', { get: records, scan: page }),
    resume: withDefault(nullable(bytes), null),
  },
};

const stepResult: JsonShape<StepResult> = lazy(() =>
  derivedUnion<'type', StepResult>('type', { ...txnStepCodecs(responses), ...readResults }),
);

const RESPONSE_FIELDS: {
  readonly [T in keyof ResponseFieldTypes]: JsonShape<
    ResponseFieldTypes[T] | (T extends OptionalFieldType ? undefined : never)
  >;
} = {
  count: number,
  optionalCount: optional(number),
  counts: list(number),
  int64: bigint,
  ids: list(bigint),
  bool: flag,
  values: list(bytes),
  record: optionalRecord,
  records: withDefault(list(stored), []),
  results: list(stepResult),
  resolution: lazy(() =>
    union<'type', WriteResolution>('type', { applied: { response: responseShape }, never: {} }),
  ),
};

const responses = codecsPerOperation((spec) => ({
  revision: optionalNumberShape,
  ...codecsForFields(spec.response, RESPONSE_FIELDS),
}));

export const responseShape: JsonShape<OperationResponse> = derivedUnion<'type', OperationResponse>('type', {
  ...responses,
  leaseGrant: { ...responses['leaseGrant'], ttlMs: optionalNumberShape },
  failure: { revision: optionalNumberShape, failure },
});

export const resultShape: JsonShape<QueryResult> = derivedUnion<'type', QueryResult>('type', {
  ...readResults,
  txn: { ...responses['txn'] },
  failure: { failure },
});
