/**
 * Validates a transaction as etcd does, with the same errors in the same order. A key that is written twice is not
 * detected here, but by the state machine.
 */
import type { RequestOp, TxnRequest } from '../../schema/kv.ts';
import { type EtcdError, etcdError } from '../../contract/status.ts';
import { checkPut } from './kv.ts';
import { checkRange } from './range.ts';

/**
 * Maximum length of a transaction's `compare`, `success` and `failure` lists. For a nested transaction, the limit is
 * reduced by the length of its parent's longest list.
 */
const OPERATIONS_MAX = 128;

/** Validates a transaction. Returns the error with which etcd would reject it, or null if it is valid. */
export function txnFlaw(
  { compare, success, failure }: TxnRequest,
  room: number = OPERATIONS_MAX,
): EtcdError | null {
  const left = room - Math.max(compare.length, success.length, failure.length);
  if (left < 0) return etcdError('tooManyOps');
  if (compare.some(({ key }) => key.length === 0)) return etcdError('emptyKey');
  for (const op of [...success, ...failure]) {
    const flaw = opFlaw(op, left);
    if (flaw !== null) return flaw;
  }
  return null;
}

function opFlaw(op: RequestOp, room: number): EtcdError | null {
  if (op.request_txn !== undefined) return txnFlaw(op.request_txn, room);
  if (op.request_put !== undefined) return checkPut(op.request_put);
  if (op.request_range !== undefined) return checkRange(op.request_range);
  const range = op.request_delete_range;
  if (range === undefined) return etcdError('keyNotFound');
  return range.key.length === 0 ? etcdError('emptyKey') : null;
}
