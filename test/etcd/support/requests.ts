/** Shorthands for etcd requests. Keys and values are Latin-1. */
import type { PartialMessage } from '../../../src/etcd/protobuf/message.ts';
import type { Compare, PutRequest, RangeRequest, RequestOp } from '../../../src/etcd/schema/kv.ts';

export const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');

export function put(
  key: string,
  value = '',
  more: PartialMessage<PutRequest> = {},
): PartialMessage<PutRequest> {
  return { key: bytes(key), value: bytes(value), ...more };
}

export function keys(
  key: string,
  end = '',
  more: PartialMessage<RangeRequest> = {},
): PartialMessage<RangeRequest> {
  return { key: bytes(key), range_end: bytes(end), ...more };
}

/** Operations of a transaction. */
export const ops = {
  put: (...args: Parameters<typeof put>): PartialMessage<RequestOp> => ({ request_put: put(...args) }),
  range: (...args: Parameters<typeof keys>): PartialMessage<RequestOp> => ({ request_range: keys(...args) }),
  delete: (key: string, end = '', prev_kv = false): PartialMessage<RequestOp> => ({
    request_delete_range: { key: bytes(key), range_end: bytes(end), prev_kv },
  }),
  /** A nested transaction that branches on whether the key exists. */
  ifExists: (
    key: string,
    success: PartialMessage<RequestOp>[],
    failure: PartialMessage<RequestOp>[] = [],
  ): PartialMessage<RequestOp> => ({
    request_txn: {
      compare: [{ target: 'CREATE', result: 'GREATER', key: bytes(key) }],
      success,
      failure,
    },
  }),
  nested: (...success: PartialMessage<RequestOp>[]): PartialMessage<RequestOp> => ({
    request_txn: { success },
  }),
  puts: (count: number, prefix: string): PartialMessage<RequestOp>[] =>
    Array.from({ length: count }, (_, number) => ops.put(`${prefix}${String(number).padStart(3, '0')}`)),
  counts: (count: number): PartialMessage<RequestOp>[] =>
    Array<PartialMessage<RequestOp>>(count).fill(ops.range('many/', 'many0', { count_only: true })),
};

export function compares(count: number): PartialMessage<Compare>[] {
  return Array.from({ length: count }, () => ({ key: bytes('a'), target: 'VERSION' }));
}
