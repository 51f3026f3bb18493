/**
 * A ticket is a lock waiter's key: the store appends the revision of the put to the requested key. This file converts
 * ticket puts to ordinary puts with the full key. The revision comes from the reply. If the client got no reply, only
 * the log can supply the revision.
 */
import type { Operation, Reply, TxnStep } from '../../kv/contract/operation.ts';
import { ticketDigits } from './history/fenced-lines.ts';
import type { ClientOperation } from './history/history.ts';

export function takesTicket(operation: Operation | TxnStep): boolean {
  if (operation.type === 'txn') return [...operation.do, ...operation.otherwise].some(takesTicket);
  return operation.type === 'put' && operation.ticket !== undefined;
}

/**
 * Rewrites each put with the `ticket` option as an ordinary put. For such a put, the store appends the write's revision
 * to the key; this function takes that revision from `reply`. A rejected write creates no revision, so it uses the
 * revision that it would have created, `reply.revision + 1`.
 */
export function withNumbers(operation: Operation, reply: Reply): Operation {
  if (!takesTicket(operation)) return operation;
  const digits = ticketDigits(reply.type === 'failure' ? reply.revision + 1 : reply.revision);
  if (operation.type === 'txn') return numberedTxn(operation, digits);
  return operation.type === 'put' ? numberedPut(operation, digits) : operation;
}

type Txn = Extract<Operation, { type: 'txn' }>;
type Put = Extract<Operation, { type: 'put' }>;

function numberedTxn(txn: Txn, digits: string): Txn {
  const numbered = (step: TxnStep): TxnStep => {
    if (step.type === 'txn') return numberedTxn(step, digits);
    return step.type === 'put' ? numberedPut(step, digits) : step;
  };
  return { ...txn, do: txn.do.map(numbered), otherwise: txn.otherwise.map(numbered) };
}

function numberedPut({ ticket, ...put }: Put, digits: string): Put {
  if (ticket === undefined) return put;
  const key = Uint8Array.from([...put.key, ...Buffer.from(digits)]);
  return { ...put, key, conditions: [{ type: 'absent' }] };
}

export function numberedCall(call: ClientOperation): ClientOperation {
  if (call.type === 'read' || call.outcome.type !== 'ok') return call;
  return { ...call, operation: withNumbers(call.operation, call.outcome.output) };
}
