/**
 * Generates the most expensive requests for a store from the table of operations. A new operation needs
 * nothing here. A new field type or query needs a row, or this file does not compile.
 */
import { encodeChanges } from '../../../../src/kv/access/change-codec.ts';
import type {
  AnyQuery,
  Compare,
  GetQuery,
  Operation,
  ScanQuery,
  TxnOperation,
  TxnStep,
} from '../../../../src/kv/index.ts';
import { type FieldTypes, isWrite, SPECS } from '../../../../src/ops/index.ts';
import { checkQuery, checkWriteRequest } from '../../../../src/server/access/authorization/request-checks.ts';
import { MAX_TTL_MS } from '../../../../src/wire/defaults.ts';
import { QuorateError } from '../../../../src/wire/errors.ts';
import { DEFAULT_LIMITS } from '../../../../src/wire/node-defaults.ts';
import { encodeOperation } from '../../../../src/wire/operations/operation-codec.ts';
import { isReadOnly } from '../../../../src/wire/operations/txn-check.ts';
import { FEATURE_LEVELS } from '../../../../src/wire/versions.ts';
import { bytes, SCAN } from '../../../unit/kv/store.ts';
import { EARLY_REVISION, ID, LARGEST_VALUE, type LargeStore, QUEUE, RANGE, times } from './stores.ts';

const HIGHEST = Number.MAX_SAFE_INTEGER;
const SMALL = bytes('1');
const NEW_ROLE = encodeChanges([{ type: 'addRole', role: 'new' }]);

/** The values to try for each field type. The first is used while another field varies. */
const FIELDS: {
  readonly [T in keyof FieldTypes]: (key: Uint8Array) => readonly (FieldTypes[T] | undefined)[];
} = {
  key: (key) => [key, SMALL],
  value: () => [NEW_ROLE, LARGEST_VALUE],
  valueOrKeep: () => ['keep', SMALL, LARGEST_VALUE],
  count: () => [1, 0, HIGHEST],
  int64: () => [ID, 0n],
  revision: () => [EARLY_REVISION, HIGHEST],
  target: (start) => [RANGE, { start, end: null }],
  conditions: () => [[], [{ type: 'absent' }]],
  returnPrevious: () => [true, false],
  fence: () => [undefined, { waitQueue: RANGE.start, token: 2 }],
  lease: () => [undefined, ID],
  shared: () => [undefined, true],
  sequential: () => [undefined, true],
  compares: () => [[]],
  steps: () => [[]],
  ttlMs: () => [MAX_TTL_MS],
  keyTtlMs: () => [MAX_TTL_MS],
  keyTtlMsOrKeep: () => [undefined, MAX_TTL_MS],
  sessionTtlMs: () => [1_000],
  secret: () => [undefined],
  ids: () => [[ID]],
  renewedIds: () => [times(1_024, () => ID)],
  bool: () => [true],
  queue: () => [QUEUE],
  note: () => [SMALL, bytes('')],
  delayMs: () => [0],
  jobEnds: () => [[]],
  fencedPrefix: () => [bytes('f/')],
  keys: (key) => [[], [key]],
  records: (key) =>
    [1, HIGHEST].map((version) => [
      { key, value: LARGEST_VALUE, createRevision: 1, modRevision: 1, version, lease: ID },
    ]),
  leases: () => [[{ id: ID, ttlMs: MAX_TTL_MS }]],
};

const gets = (key: Uint8Array): GetQuery[] => [{ type: 'get', keys: [key] }];
const scans = (): ScanQuery[] =>
  [{}, { limit: 1 }, { keysOnly: true, reverse: true }, { countOnly: true }].map((options) => ({
    ...SCAN,
    range: RANGE,
    ...options,
  }));

const QUERIES: {
  readonly [T in Exclude<AnyQuery['type'], 'txn'>]: (key: Uint8Array) => readonly AnyQuery[];
} = {
  get: gets,
  scan: scans,
  historical: (key) =>
    [EARLY_REVISION, 0].flatMap((revision) =>
      [...gets(key), ...scans()].map((read) => ({ type: 'historical', revision, read }) as const),
    ),
  keyHistory: (key) => [{ type: 'keyHistory', key, maxRevision: 0, limit: 0 }],
  leaseInspect: () => [{ type: 'leaseInspect', id: ID, after: null }],
  leaseList: () => [{ type: 'leaseList', after: null, limit: 0 }],
  clusterTime: () => [{ type: 'clusterTime' }],
  leaseLimit: () => [{ type: 'leaseLimit' }],
  fenceVerify: () => [{ type: 'fenceVerify', waitQueue: RANGE.start, token: 2 }],
  fenceList: () => [{ type: 'fenceList', after: null }],
  sessionList: () => [{ type: 'sessionList', after: null, limit: 0 }],
};

/** Both hold for every key, so that all comparisons are evaluated. */
const COMPARES: readonly Compare[] = [
  { target: RANGE, operator: '>', operand: { type: 'version', number: 0 } },
  { target: RANGE, operator: '>', operand: { type: 'count', number: 0 } },
  { target: RANGE, operator: '!=', operand: { type: 'value', value: bytes('other') } },
];

/**
 * How often a step is repeated on each level of a transaction. The last shape has nearly the most items
 * allowed.
 */
const SHAPES: readonly (readonly number[])[] = [[5], [40], [23, 23, 23]];

export interface CostlyRequest {
  readonly name: string;
  /** Present if a node accepts the request for its log. */
  readonly operation?: Operation;
  /** Present if a node accepts the request as a read. */
  readonly query?: AnyQuery;
}

export function* costlyRequests({ keyAt }: LargeStore): Generator<CostlyRequest> {
  const key = keyAt(0);
  for (const [name, withKey] of operationVariants(key)) {
    const operation = withKey(key);
    if (!isAccepted(operation)) continue;
    yield { name, operation };
    if (!isWrite(operation)) continue;
    // A transaction may write a key only once. `leaf(1)` begins each shape.
    let next = 0;
    yield* repeated(name, (count) => {
      const first = next;
      next = count === 1 ? 0 : next + count;
      return txn(times(count, (at) => withKey(keyAt(first + at))).filter((each) => isWrite(each)));
    });
  }
  for (const variants of Object.values(QUERIES)) {
    for (const [number, query] of variants(key).entries()) {
      const name = `${query.type} #${number}`;
      if (checkQuery(query, DEFAULT_LIMITS) === null) yield { name, query };
      if (query.type === 'get' || query.type === 'scan' || query.type === 'historical') {
        yield* repeated(name, (count) => txn(times(count, () => query)));
      }
    }
  }
  for (const compare of COMPARES) {
    yield* repeated(`a comparison of the ${compare.operand.type}`, (count) => ({
      ...txn([]),
      when: times(count, () => compare),
    }));
  }
}

function* repeated(name: string, leaf: (count: number) => TxnOperation): Generator<CostlyRequest> {
  for (const shape of SHAPES) {
    const count = shape.reduce((product, each) => product * each);
    const step = leaf(1);
    if (!isAccepted(step) || count * encodeOperation(step).length > DEFAULT_LIMITS.maxRequestBytes) return;
    const operation = nest(shape, leaf);
    if (isAccepted(operation)) {
      yield {
        name: `${count} times ${name}`,
        operation,
        ...(isReadOnly(operation) ? { query: operation } : {}),
      };
    }
  }
}

/** Yields each operation with the first value of every field, and with each other value of one field. */
function* operationVariants(key: Uint8Array): Generator<[string, (key: Uint8Array) => Operation]> {
  for (const [type, { request }] of Object.entries(SPECS)) {
    const fields = Object.entries(request);
    const variant =
      (varied: string, number: number) =>
      (other: Uint8Array): Operation => {
        const values = fields.map(([name, kind]) => [
          name,
          FIELDS[kind](other)[name === varied ? number : 0],
        ]);
        return Object.fromEntries([['type', type], ...values.filter(([, value]) => value !== undefined)]);
      };
    yield [type, variant('', 0)];
    for (const [name, kind] of fields) {
      for (let number = 1; number < FIELDS[kind](key).length; number += 1) {
        yield [`${type} with ${name} #${number}`, variant(name, number)];
      }
    }
  }
}

export type FieldValues = { readonly [T in keyof FieldTypes]?: FieldTypes[T] | undefined } & {
  readonly dedupId?: Uint8Array;
};

/**
 * One builder for each operation that an unprivileged user may send. It takes the values of some field types.
 */
export const USER_OPERATIONS = Object.entries(SPECS)
  .filter(([, { permission }]) => permission !== 'admin' && permission !== 'leader')
  .map(([type, { request }]) => (given: FieldValues): Operation => {
    const values = Object.entries(request).map(([name, kind]) => [
      name,
      (name === 'dedupId' ? given.dedupId : given[kind]) ?? FIELDS[kind](SMALL)[0],
    ]);
    return Object.fromEntries([['type', type], ...values.filter(([, value]) => value !== undefined)]);
  });

function txn(steps: readonly TxnStep[]): TxnOperation {
  return { type: 'txn', when: [], do: steps, otherwise: [] };
}

function nest([count = 1, ...inner]: readonly number[], leaf: (count: number) => TxnOperation): TxnOperation {
  return inner.length === 0 ? leaf(count) : txn(times(count, () => nest(inner, leaf)));
}

function isAccepted(operation: Operation): boolean {
  if (SPECS[operation.type].permission === 'leader') return true;
  try {
    const encoded = encodeOperation(operation);
    const write = { session: 0n, sequence: 0, operation: encoded };
    return (
      encoded.length <= DEFAULT_LIMITS.maxRequestBytes &&
      checkWriteRequest(write, DEFAULT_LIMITS, FEATURE_LEVELS.max) === null
    );
  } catch (error) {
    if (QuorateError.is(error)) return false;
    throw error;
  }
}
