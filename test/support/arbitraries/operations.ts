/** Generates operations and queries for the state machine. */

import type { Arbitrary } from 'fast-check';
import * as fc from 'fast-check';

import type {
  Compare,
  Condition,
  GetQuery,
  KeyRange,
  Operation,
  Query,
  Read,
  ReadTxn,
  ScanQuery,
  Txn,
  TxnOperation,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import { checkRequest } from '../../../src/ops/checks.ts';
import { type FieldTypes, isWrite, SPECS } from '../../../src/ops/index.ts';
import type { OpSpec } from '../../../src/ops/spec.ts';
import { JOB_OUTCOMES } from '../../../src/ops/spec.ts';
import { bytes, count, int64, key } from './values.ts';

const condition: Arbitrary<Condition> = fc.oneof(
  fc.constant<Condition>({ type: 'absent' }),
  fc.constant<Condition>({ type: 'present' }),
  count.map<Condition>((modRevision) => ({ type: 'revision', modRevision })),
  count.map<Condition>((version) => ({ type: 'version', version })),
);

export const keyRange: Arbitrary<KeyRange> = fc.oneof(
  fc.record({ start: key, end: fc.constant(null) }),
  fc.record({ start: bytes, end: bytes }),
);

const read: Arbitrary<GetQuery | ScanQuery> = fc.oneof(
  fc.record({ type: fc.constant('get' as const), keys: fc.array(key, { maxLength: 4 }) }),
  fc.record({
    type: fc.constant('scan' as const),
    range: keyRange,
    limit: count,
    reverse: fc.boolean(),
    keysOnly: fc.boolean(),
    countOnly: fc.boolean(),
  }),
);

const anyRead: Arbitrary<Read> = fc.oneof(
  read,
  fc.record({ type: fc.constant('historical' as const), revision: count, read }),
);

const compare: Arbitrary<Compare> = fc.record({
  target: keyRange,
  operator: fc.constantFrom('=' as const, '!=' as const, '<' as const, '>' as const),
  operand: fc.oneof(
    fc.record({ type: fc.constant('value' as const), value: bytes }),
    fc.record({
      type: fc.constantFrom(
        'version' as const,
        'createRevision' as const,
        'modRevision' as const,
        'count' as const,
      ),
      number: count,
    }),
    fc.record({ type: fc.constant('lease' as const), lease: int64 }),
  ),
});

function txnOf<Step>(step: Arbitrary<Step>): Arbitrary<Txn<Step>> {
  const steps = fc.array(step, { maxLength: 3 });
  const when = fc.array(compare, { maxLength: 2 });
  return fc.record({ type: fc.constant('txn' as const), when, do: steps, otherwise: steps });
}

export const ids = fc.array(int64, { maxLength: 4 });
const ttlMs = fc.integer({ min: 100, max: 2 ** 40 });
const keyTtlMs = fc.integer({ min: 1, max: 2 ** 40 });
const delayMs = fc.integer({ min: 0, max: 2 ** 39 });
const note = fc.uint8Array({ maxLength: 8 });
const orOmitted = <T>(value: Arbitrary<T>): Arbitrary<T | undefined> =>
  fc.oneof(fc.constant(undefined), value);

/** A generator for each field type. An operation's generator is derived from its description. */
const FIELDS: { readonly [T in keyof FieldTypes]: Arbitrary<FieldTypes[T] | undefined> } = {
  key,
  fencedPrefix: key,
  value: bytes,
  valueOrKeep: fc.oneof(bytes, fc.constant('keep' as const)),
  target: keyRange,
  // Some operations accept only small numbers, and `described` draws until they do.
  count: fc.oneof(count, fc.nat(1)),
  revision: fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }),
  ttlMs,
  keyTtlMs: orOmitted(keyTtlMs),
  keyTtlMsOrKeep: orOmitted(fc.oneof(keyTtlMs, fc.constant('keep' as const))),
  sessionTtlMs: ttlMs,
  int64,
  secret: orOmitted(fc.bigInt({ min: 1n, max: 2n ** 63n - 1n })),
  ids,
  renewedIds: ids,
  bool: fc.boolean(),
  queue: fc.constantFrom('a', 'b/é').map((name) => new TextEncoder().encode(`~queue/${name}#`)),
  note,
  delayMs,
  jobEnds: fc.array(
    fc.record({ job: note, outcome: fc.constantFrom(...JOB_OUTCOMES), delayMs, failure: note }),
    { maxLength: 2 },
  ),
  keys: fc.array(key, { maxLength: 3 }),
  records: fc.array(
    fc.record({ key, value: bytes, createRevision: count, modRevision: count, version: count, lease: int64 }),
    { maxLength: 2 },
  ),
  leases: fc.array(fc.record({ id: int64, ttlMs }), { maxLength: 2 }),
  lease: orOmitted(
    fc.oneof(
      fc.constant('keep' as const),
      int64.filter((id) => id !== 0n),
    ),
  ),
  fence: orOmitted(fc.record({ waitQueue: key, token: count })),
  returnPrevious: fc.boolean(),
  shared: orOmitted(fc.constant(true as const)),
  sequential: orOmitted(fc.constant(true as const)),
  conditions: fc.oneof(fc.constant([]), fc.array(condition, { maxLength: 3 })),
  // `txnOf` generates transactions, because it limits their depth.
  compares: fc.constant([]),
  steps: fc.constant([]),
};

/**
 * Removes the combinations that no client may send. These rules are written here by hand, and not taken from
 * the decoder, so that the tests notice if it rejects a valid operation.
 */
function withValidOptions(drawn: Operation): Operation {
  if (drawn.type === 'delete' && drawn.target.end !== null) return { ...drawn, conditions: [] };
  if (drawn.type !== 'put' || drawn.sequential === undefined) return drawn;
  const { lease, value, ...rest } = drawn;
  const leased = typeof lease === 'bigint' ? { lease } : {};
  return {
    ...rest,
    ...leased,
    value: value === 'keep' ? Uint8Array.of() : value,
    conditions: [],
    returnPrevious: false,
  };
}

const NO_LIMITS = { maxKeyBytes: Infinity, maxValueBytes: Infinity };

function described([type, spec]: readonly [string, OpSpec]): Arbitrary<Operation> {
  return (
    fc
      .record(
        Object.fromEntries(
          Object.entries(spec.request).map(([name, of]): [string, Arbitrary<unknown>] => [name, FIELDS[of]]),
        ),
      )
      .map((fields) => Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)))
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the type `Operation` is derived from the same fields
      .map((fields) => withValidOptions({ type, ...fields } as Operation))
      .filter((drawn) => checkRequest(drawn.type, drawn, NO_LIMITS) === null)
  );
}

const specs = Object.entries(SPECS);

const write = fc.oneof(...specs.filter(([, spec]) => 'touches' in spec).map(described)).filter(isWrite);
const txn: Arbitrary<TxnOperation> = txnOf(fc.oneof(write, anyRead, txnOf(fc.oneof(write, anyRead))));
const readTxn: Arbitrary<ReadTxn> = txnOf(fc.oneof(anyRead, txnOf(anyRead)));

export const operation: Arbitrary<Operation> = fc.oneof(
  { weight: 3, arbitrary: write },
  { weight: 2, arbitrary: txn },
  { weight: 4, arbitrary: fc.oneof(...specs.map(described)) },
);

export const query: Arbitrary<Query> = fc.oneof(anyRead, readTxn);
