import * as fc from 'fast-check';

import { RandomSource } from '../../../src/base/seeded-random.ts';
import type {
  Bytes,
  Compare,
  Condition,
  DataOperation,
  Fence,
  FenceOperation,
  GetQuery,
  KeyRange,
  LeaseOperation,
  Operand,
  Read,
  ReadTxn,
  ScanQuery,
  Txn,
  TxnOperation,
  WriteOperation,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type { PageLimits } from '../../../src/kv/contract/request.ts';
import { writeGeneratorsFor } from '../../simulator/model/operations.ts';
import { ClientObservedState } from '../../simulator/workload/requests/client-observed-state.ts';
import { createWriteSource } from '../../simulator/workload/requests/writes.ts';

/**
 * Few different bytes, so that keys often collide. They include the smallest and the largest byte, and
 * incomplete UTF-8.
 */
const keyByte = fc.constantFrom(0x00, 0x61, 0x62, 0x80, 0xc3, 0xff);

export const anyKey: fc.Arbitrary<Bytes> = fc
  .array(keyByte, { minLength: 1, maxLength: 3 })
  .map((bytes) => Uint8Array.from(bytes));

const counters = ['0', '1', '-1', '41', '9223372036854775807', '-9223372036854775808'];
const nearlyCounters = ['-0', '+1', '007', '9223372036854775808', '-', '', '1 '];
const anyValue: fc.Arbitrary<Bytes> = fc.oneof(
  fc.uint8Array({ maxLength: 40 }),
  fc.constantFrom(...counters, ...nearlyCounters).map((text) => Uint8Array.from(Buffer.from(text))),
);

const anyBy = fc.oneof(
  fc.constantFrom(0n, 1n, -1n, 2n ** 63n - 1n, -(2n ** 63n)),
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
);

const empty = fc.constant<Bytes>(new Uint8Array(0));

/** Single keys, prefixes, both open ends, and ranges that end before they start. */
export const anyRange: fc.Arbitrary<KeyRange> = fc.oneof(
  fc.record({ start: anyKey, end: fc.constant(null) }),
  fc.record({ start: fc.oneof(anyKey, empty), end: fc.oneof(anyKey, empty) }),
);

const smallNumber = fc.nat({ max: 12 });
const anyCondition: fc.Arbitrary<Condition> = fc.oneof(
  fc.constant({ type: 'absent' } as const),
  fc.constant({ type: 'present' } as const),
  smallNumber.map((modRevision) => ({ type: 'revision', modRevision }) as const),
  smallNumber.map((version) => ({ type: 'version', version }) as const),
);
const anyConditions = fc.oneof(
  { weight: 3, arbitrary: fc.constant<Condition[]>([]) },
  { weight: 1, arbitrary: fc.array(anyCondition, { minLength: 1, maxLength: 2 }) },
);

/**
 * Leases with given ids. Tests that divide operations into entries in several ways cannot use generated ids,
 * which depend on the entry.
 */
export const LEASES = [1n, 2n, -3n] as const;
const someLeases = fc.array(fc.constantFrom(...LEASES), { maxLength: 4 });

/** Wait queues of one byte. Many keys fall into them, so that fencing tokens are sometimes valid. */
const anyWaitQueue = keyByte.map((byte) => Uint8Array.of(byte));
const anyFence: fc.Arbitrary<Fence> = fc.record({
  waitQueue: anyWaitQueue,
  token: fc.integer({ min: 2, max: 12 }),
});

const anyFreeWrite: fc.Arbitrary<WriteOperation> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record(
      {
        type: fc.constant('put'),
        key: anyKey,
        value: fc.oneof({ weight: 5, arbitrary: anyValue }, fc.constant('keep' as const)),
        conditions: anyConditions,
        returnPrevious: fc.boolean(),
        lease: fc.constantFrom<bigint | 'keep'>('keep', 'keep', ...LEASES),
      },
      { requiredKeys: ['type', 'key', 'value', 'conditions', 'returnPrevious'] },
    ),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      type: fc.constant('delete'),
      target: anyRange,
      conditions: anyConditions,
      returnPrevious: fc.boolean(),
    }),
  },
  { weight: 3, arbitrary: fc.record({ type: fc.constant('increment'), key: anyKey, by: anyBy }) },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant('put'),
      key: anyWaitQueue,
      value: anyValue,
      conditions: fc.constant([]),
      returnPrevious: fc.constant(false),
      sequential: fc.constant(true),
    }),
  },
);

const USES = ['registers', 'counters', 'set', 'txn'] as const;

/**
 * A write from the simulator's table of operations, so that a new operation is tested without a change here.
 */
const anyWriteOfTable: fc.Arbitrary<WriteOperation> = fc
  .tuple(fc.constantFrom(...USES.flatMap(writeGeneratorsFor)), fc.nat(), anyKey, anyValue)
  .map(([{ draw }, seed, key, value]) => {
    const source = createWriteSource(
      new RandomSource(seed).stream('write'),
      new ClientObservedState(),
      () => '',
    );
    return draw({ ...source, key: () => key, value: () => value });
  });

const anyWrite: fc.Arbitrary<WriteOperation> = fc.oneof(
  { weight: 5, arbitrary: anyFreeWrite },
  { weight: 1, arbitrary: anyWriteOfTable },
  {
    weight: 1,
    arbitrary: fc.tuple(anyFreeWrite, anyFence).map(([write, fence]) => ({ ...write, fence })),
  },
);

const anyFenceOperation: fc.Arbitrary<FenceOperation> = fc.oneof(
  fc.record({ type: fc.constant('fenceSet'), prefix: anyKey, waitQueue: anyWaitQueue }),
  fc.record({ type: fc.constant('fenceRemove'), prefix: anyKey }),
);

const anyOperand: fc.Arbitrary<Operand> = fc.oneof(
  anyValue.map((value) => ({ type: 'value', value }) as const),
  fc.record({
    type: fc.constantFrom('version', 'createRevision', 'modRevision', 'count'),
    number: smallNumber,
  }),
  fc.constantFrom(0n, 1n, -3n).map((lease) => ({ type: 'lease', lease }) as const),
);

const anyCompare: fc.Arbitrary<Compare> = fc.record({
  target: anyRange,
  operator: fc.constantFrom('=', '!=', '<', '>'),
  operand: anyOperand,
});

const anyGet: fc.Arbitrary<GetQuery> = fc.record({
  type: fc.constant('get'),
  keys: fc.array(anyKey, { minLength: 1, maxLength: 2 }),
});

export const anyScan: fc.Arbitrary<ScanQuery> = fc.record({
  type: fc.constant('scan'),
  range: anyRange,
  limit: fc.nat({ max: 5 }),
  reverse: fc.boolean(),
  keysOnly: fc.boolean(),
  countOnly: fc.boolean(),
});

const anyRead: fc.Arbitrary<Read> = fc.oneof(
  anyGet,
  anyScan,
  fc.record({ type: fc.constant('historical'), revision: smallNumber, read: anyGet }),
);

function txnOf<Step>(step: fc.Arbitrary<Step>): fc.Arbitrary<Txn<Step>> {
  const steps = fc.array(step, { maxLength: 4 });
  const when = fc.array(anyCompare, { maxLength: 2 });
  return fc.record({ type: fc.constant('txn'), when, do: steps, otherwise: steps });
}

function orNested<Step>(step: fc.Arbitrary<Step>): fc.Arbitrary<Step | Txn<Step>> {
  return fc.oneof({ weight: 5, arbitrary: step }, { weight: 1, arbitrary: txnOf(step) });
}

const anyStep = fc.oneof({ weight: 4, arbitrary: anyWrite }, { weight: 1, arbitrary: anyRead });
export const anyTxn: fc.Arbitrary<TxnOperation> = txnOf(orNested(orNested(anyStep)));
export const anyReadTxn: fc.Arbitrary<ReadTxn> = txnOf(orNested(anyRead));

/** Operations whose result does not depend on the cluster time or the term. */
export const anyTimelessOperation: fc.Arbitrary<DataOperation> = fc.oneof(
  { weight: 11, arbitrary: anyWrite },
  { weight: 1, arbitrary: anyFenceOperation },
  { weight: 3, arbitrary: anyTxn },
  {
    weight: 1,
    arbitrary: fc.record({ type: fc.constant('compact'), revision: fc.integer({ min: 1, max: 40 }) }),
  },
);

const anyLeaseOperation: fc.Arbitrary<LeaseOperation> = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({
      type: fc.constant('leaseGrant'),
      id: fc.constantFrom(...LEASES),
      ttlMs: fc.integer({ min: 1, max: 60 }),
    }),
  },
  fc.record({ type: fc.constant('leaseRenew'), ids: someLeases }),
  fc.record({ type: fc.constant('leaseRevoke'), id: fc.constantFrom(...LEASES) }),
  // The entries of these tests have term 0.
  fc.record({ type: fc.constant('leaseExpire'), ids: someLeases, term: fc.constantFrom(0, 0, 1) }),
);

export const anyOperation: fc.Arbitrary<DataOperation> = fc.oneof(
  { weight: 4, arbitrary: anyTimelessOperation },
  { weight: 1, arbitrary: anyLeaseOperation },
);

const anyTtlMs = fc.integer({ min: 1, max: 30 });
const anyExpiringWrite: fc.Arbitrary<WriteOperation> = fc.oneof(
  fc.record({
    type: fc.constant('put'),
    key: anyKey,
    value: fc.oneof({ weight: 5, arbitrary: anyValue }, fc.constant('keep' as const)),
    conditions: anyConditions,
    returnPrevious: fc.boolean(),
    ttlMs: fc.oneof({ weight: 4, arbitrary: anyTtlMs }, fc.constant('keep' as const)),
  }),
  fc.record({ type: fc.constant('increment'), key: anyKey, by: anyBy, ttlMs: anyTtlMs }),
);

/** With keys that expire. The records of its responses have a `remainingMs`, which the model lacks. */
export const anyOperationWithExpiry: fc.Arbitrary<DataOperation> = fc.oneof(
  { weight: 6, arbitrary: anyOperation },
  { weight: 3, arbitrary: anyExpiringWrite },
  { weight: 1, arbitrary: txnOf(fc.oneof(anyExpiringWrite, anyStep)) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('keyExpire'), limit: fc.nat({ max: 4 }) }) },
);

export const anyLimits: fc.Arbitrary<PageLimits> = fc.record({
  maxPageRecords: fc.integer({ min: 1, max: 8 }),
  maxPageBytes: fc.integer({ min: 1, max: 120 }),
});
