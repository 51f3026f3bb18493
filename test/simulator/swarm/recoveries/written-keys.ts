/**
 * Finds the keys that `RecoveryWriter` puts. Each is written once and never deleted, so it stands for one
 * write.
 */
import type { StateMachine } from '../../../../src/kv/index.ts';
import type { Entry } from '../../../../src/raft/index.ts';
import { bytes, getQuery } from '../../workload/requests/keys.ts';
import { decodeEntryRequests } from './cluster-histories.ts';

export const KEY_PREFIX = 'K/';
const RANGE = { start: bytes(KEY_PREFIX), end: bytes('K0') };
const ONE_PAGE = { maxPageRecords: 1 << 20, maxPageBytes: 1 << 30 };

/**
 * Returns the keys that an entry tries to put. A write in a session that has ended is in the log, but fails.
 */
export function keysInEntry(entry: Entry): readonly string[] {
  return decodeEntryRequests(entry)
    .flatMap(({ operation }) => (operation.type === 'put' ? Buffer.from(operation.key).toString() : []))
    .filter((key) => key.startsWith(KEY_PREFIX));
}

export function keysInState(machine: StateMachine): Set<string> {
  const scan = {
    type: 'scan',
    range: RANGE,
    limit: 0,
    reverse: false,
    keysOnly: true,
    countOnly: false,
  } as const;
  const found = machine.query(scan, ONE_PAGE);
  return new Set(found.type === 'scan' ? found.records.map(({ key }) => Buffer.from(key).toString()) : []);
}

export function hasKey(machine: StateMachine, key: string): boolean {
  const found = machine.query(getQuery(key), ONE_PAGE);
  return found.type === 'get' && found.records[0] !== null;
}
