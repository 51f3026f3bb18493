import type { Operation, TxnStep } from '../../../kv/contract/operation.ts';
import { NODE_RECORDS } from '../../../wire/keys/node-records.ts';

/**
 * Whether a node, rather than a client, issued this write. Nodes write transactions to reserved keys to record
 * failovers, failover drills and backups.
 */
export function isOfNode(operation: Operation): boolean {
  return operation.type === 'txn' && operation.do.length > 0 && operation.do.every(changesNodeRecord);
}

function changesNodeRecord(step: TxnStep): boolean {
  if (step.type !== 'put' && step.type !== 'delete') return false;
  const key = Buffer.from(step.type === 'put' ? step.key : step.target.start).toString('latin1');
  return NODE_RECORDS.some((prefix) => key.startsWith(prefix));
}
