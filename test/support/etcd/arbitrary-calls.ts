/** Generated questions about a few keys, so that many of them meet. */

import type { Arbitrary } from 'fast-check';
import * as fc from 'fast-check';

import type { PartialMessage } from '../../../src/etcd/protobuf/message.ts';
import type {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../../src/etcd/schema/kv.ts';
import { DELETE, PUT, RANGE, type Rpc, TXN } from './methods.ts';

type Ask = <Request, Response>(
  rpc: Rpc<Request, Response>,
  request: PartialMessage<Request>,
) => Promise<unknown>;
export type EtcdCall = (ask: Ask) => Promise<unknown>;

const key = fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f', 'aa', 'b\0', '\xff').map(bytes);
/** Rarely an empty key, which is an error. */
const anyKey = fc.oneof({ weight: 60, arbitrary: key }, fc.constant(bytes('')));
const end = fc.oneof(fc.constant(bytes('')), fc.constant(bytes('\0')), key);
const value = fc.constantFrom('', 'one', 'two', 'value a').map(bytes);
const lease = fc.constantFrom(0n, 0n, 0n, 7n, 404n);

function bytes(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}

function rarely<T>(value_: T): Arbitrary<T | undefined> {
  return fc.option(fc.constant(value_), { freq: 8, nil: undefined });
}

interface Requests {
  readonly range: Arbitrary<PartialMessage<RangeRequest>>;
  readonly put: Arbitrary<PartialMessage<PutRequest>>;
  readonly deletion: Arbitrary<PartialMessage<DeleteRangeRequest>>;
  readonly txn: Arbitrary<PartialMessage<TxnRequest>>;
}

/** `revision` is the current one. Some of the requests use later ones. */
export function anyRequests(revision: number): Requests {
  const someRevision = fc.integer({ min: revision, max: revision + 200 });
  const bound = fc.option(someRevision, { freq: 4, nil: 0 });
  const range: Arbitrary<PartialMessage<RangeRequest>> = fc.record({
    key: anyKey,
    range_end: end,
    limit: fc.constantFrom(0, 0, 1, 2, 3),
    revision: fc.option(someRevision, { freq: 4, nil: 0 }),
    sort_order: fc.constantFrom('NONE', 'ASCEND', 'DESCEND'),
    sort_target: fc.constantFrom('KEY', 'VERSION', 'CREATE', 'MOD', 'VALUE'),
    serializable: fc.constant(false),
    keys_only: fc.boolean(),
    count_only: fc.constantFrom(false, false, false, true),
    min_mod_revision: bound,
    max_create_revision: bound,
  });
  const put: Arbitrary<PartialMessage<PutRequest>> = fc.record({
    key: anyKey,
    value,
    lease,
    prev_kv: fc.boolean(),
    ignore_value: rarely(true),
    ignore_lease: rarely(true),
  });
  const deletion: Arbitrary<PartialMessage<DeleteRangeRequest>> = fc.record({
    key: anyKey,
    range_end: fc.oneof({ weight: 3, arbitrary: fc.constant(bytes('')) }, end),
    prev_kv: fc.boolean(),
  });
  const compare: Arbitrary<PartialMessage<Compare>> = fc.record({
    key: anyKey,
    range_end: fc.oneof({ weight: 3, arbitrary: fc.constant(bytes('')) }, end),
    result: fc.constantFrom('EQUAL', 'NOT_EQUAL', 'GREATER', 'LESS'),
    target: fc.constantFrom('VERSION', 'CREATE', 'MOD', 'VALUE', 'LEASE'),
  });
  const txn = (depth: number): Arbitrary<PartialMessage<TxnRequest>> => {
    const simple = [
      range.map((request_range): PartialMessage<RequestOp> => ({ request_range })),
      put.map((request_put): PartialMessage<RequestOp> => ({ request_put })),
      deletion.map((request_delete_range): PartialMessage<RequestOp> => ({ request_delete_range })),
    ];
    const nested =
      depth > 1 ? [txn(depth - 1).map((request_txn): PartialMessage<RequestOp> => ({ request_txn }))] : [];
    const ops = fc.array(fc.oneof(...simple, ...nested), { maxLength: 4 });
    return fc.record({ compare: fc.array(compare, { maxLength: 1 }), success: ops, failure: ops });
  };
  return { range, put, deletion, txn: txn(2) };
}

export function anyEtcdCall(revision: number): Arbitrary<EtcdCall> {
  const { range, put, deletion, txn } = anyRequests(revision);
  return fc.oneof(
    {
      weight: 2,
      arbitrary: range.map(
        (request): EtcdCall =>
          (ask) =>
            ask(RANGE, request),
      ),
    },
    {
      weight: 2,
      arbitrary: put.map(
        (request): EtcdCall =>
          (ask) =>
            ask(PUT, request),
      ),
    },
    {
      weight: 1,
      arbitrary: deletion.map(
        (request): EtcdCall =>
          (ask) =>
            ask(DELETE, request),
      ),
    },
    {
      weight: 4,
      arbitrary: txn.map(
        (request): EtcdCall =>
          (ask) =>
            ask(TXN, request),
      ),
    },
  );
}
