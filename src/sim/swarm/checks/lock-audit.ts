/** Checks the state of locks at the end of a run. Other checks are in workload/lock-holder.ts. */
import type { KvRecord, ScanQuery } from '../../../kv/contract/operation.ts';
import type { LockBook } from '../../laws/service/locks.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { COUNT, TICKETS } from '../../workload/requests/guarded.ts';
import { countOf } from '../../workload/lock-holder.ts';

const PAGE = { pageRecordsMax: 1_000, pageBytesMax: 1 << 20 };
const ALL_TICKETS: ScanQuery = {
  type: 'scan',
  range: TICKETS,
  limit: 0,
  reverse: false,
  keysOnly: true,
  countOnly: false,
};

/**
 * Checks on every node that the lock-protected counter is correct, and that no key of a lock holder or waiter is left.
 * Call this after all leases have expired. @throws LawBroken
 */
export function locksAreFree(nodes: readonly SimulatedNode[], book: LockBook): void {
  for (const { running } of nodes) {
    const machine = running?.core?.machine;
    if (machine === undefined) continue;
    const read = (query: Parameters<typeof machine.query>[0]): readonly (KvRecord | null)[] => {
      const result = machine.query(query, PAGE);
      return result.type === 'get' || result.type === 'scan' ? result.records : [];
    };
    book.isOver(countOf(read({ type: 'get', keys: [COUNT] })), read(ALL_TICKETS).length);
  }
}
