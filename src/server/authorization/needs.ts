/**
 * Lists the rights that each request needs. A request that reveals anything about a key needs the right to read that
 * key. There is one exception: a caller that may only write a key can learn whether the key exists (SECURITY.md).
 *
 *   request                           rights needed
 *   put with a condition              write and read: a CONFLICT returns the current record
 *   put of a lock waiter's key        write on all keys with the given prefix, because the server appends a suffix
 *   increment                         write and read: it returns the sum
 *   write with a fencing token        also read on the keys of the lock
 *   fencing a prefix, compacting      the right `all`: these operations affect every caller
 *   a new lease or session            the right to write any one key: they take memory, and serve only writes
 *   existing leases and sessions      none here. The state machine checks who owns them
 */
import { unreachable } from '../../kv/contract/assert.ts';
import type { Fence } from '../../kv/contract/fence-operation.ts';
import { type TextRange, textRange } from '../../kv/tables/key-text.ts';
import type {
  AnyQuery,
  Bytes,
  Compare,
  Operation,
  Read,
  ReadStep,
  Txn,
  TxnStep,
  WriteOperation,
} from '../../kv/contract/operation.ts';
import { prefixRange } from '../../wire/keys/ranges.ts';

export type Need =
  | { readonly right: 'read' | 'write'; readonly keys: TextRange }
  | { readonly right: 'someWrite' | 'observe' | 'snapshot' | 'all' };

const ALL: readonly Need[] = [{ right: 'all' }];
const OBSERVE: readonly Need[] = [{ right: 'observe' }];
const SOME_WRITE: readonly Need[] = [{ right: 'someWrite' }];
const NOTHING: readonly Need[] = [];

export function needsOf(operation: Operation): readonly Need[] {
  switch (operation.type) {
    case 'put':
    case 'delete':
    case 'increment':
      return needsOfWrite(operation);
    case 'txn':
      return needsOfTxn(operation);
    case 'compact':
    case 'fenceSet':
    case 'fenceRemove':
      return ALL;
    case 'leaseGrant':
    case 'sessionOpen':
      return SOME_WRITE;
    case 'leaseRenew':
    case 'leaseRevoke':
    case 'sessionRenew':
    case 'sessionClose':
    case 'resolve':
      return NOTHING;
    // Expiry operations require the right `all`, because they are meant to come only from the leader.
    case 'leaseExpire':
    case 'sessionExpire':
      return ALL;
    default:
      return unreachable(operation);
  }
}

export function needsOfQuery(query: AnyQuery): readonly Need[] {
  switch (query.type) {
    case 'get':
    case 'scan':
    case 'past':
      return needsOfRead(query);
    case 'txn':
      return needsOfTxn(query);
    case 'fenceVerify':
      return [reads(allUnder(query.line))];
    case 'fenceList':
    case 'leaseList':
    case 'sessionList':
      return OBSERVE;
    // No right is needed here: the node checks the lease's owner when it answers (clients/connections.ts).
    case 'leaseInspect':
      return NOTHING;
    default:
      return unreachable(query);
  }
}

/** Returns the rights that a watch needs. The right to read the keys also covers their previous values in events. */
export function needsOfWatch(keys: TextRange): readonly Need[] {
  return [reads(keys)];
}

function needsOfWrite(operation: WriteOperation): readonly Need[] {
  const keys = writtenBy(operation);
  const needs: Need[] = [{ right: 'write', keys }];
  if (returnsRecords(operation)) needs.push(reads(keys));
  if (operation.fence !== undefined) needs.push(needOfFence(operation.fence));
  return needs;
}

function writtenBy(operation: WriteOperation): TextRange {
  if (operation.type === 'delete') return textRange(operation.target);
  const isTicket = operation.type === 'put' && operation.ticket === true;
  return isTicket ? allUnder(operation.key) : oneKey(operation.key);
}

function returnsRecords(operation: WriteOperation): boolean {
  return operation.type === 'increment' || operation.returnPrevious || operation.conditions.length > 0;
}

function needOfFence({ line }: Fence): Need {
  return reads(allUnder(line));
}

function needsOfTxn({ when, do: first, otherwise }: Txn<TxnStep | ReadStep>): readonly Need[] {
  return [
    ...when.map(({ target }: Compare) => reads(textRange(target))),
    ...first.flatMap(needsOfStep),
    ...otherwise.flatMap(needsOfStep),
  ];
}

function needsOfStep(step: TxnStep): readonly Need[] {
  switch (step.type) {
    case 'put':
    case 'delete':
    case 'increment':
      return needsOfWrite(step);
    case 'get':
    case 'scan':
    case 'past':
      return needsOfRead(step);
    case 'txn':
      return needsOfTxn(step);
    default:
      return unreachable(step);
  }
}

function needsOfRead(read: Read): readonly Need[] {
  const present = read.type === 'past' ? read.read : read;
  return present.type === 'get'
    ? present.keys.map((key) => reads(oneKey(key)))
    : [reads(textRange(present.range))];
}

function reads(keys: TextRange): Need {
  return { right: 'read', keys };
}

function oneKey(key: Bytes): TextRange {
  return textRange({ start: key, end: null });
}

function allUnder(prefix: Bytes): TextRange {
  return textRange(prefixRange(prefix));
}
