import type { KeyRange, StateMachine } from '../../../src/kv/index.ts';
import { LEASES } from './arbitraries.ts';

const ALL: KeyRange = { start: new Uint8Array(0), end: new Uint8Array(0) };
const PAGE = { maxPageRecords: 1_000, maxPageBytes: 1 << 20 };
const SMALL_PAGE = { maxPageRecords: 2, maxPageBytes: 1 << 20 };

export function numbersOf(machine: StateMachine): object {
  const { appliedIndex, revision, clusterTimeMs, keyCount, leaseCount, sessionCount } = machine;
  return { appliedIndex, revision, clusterTimeMs, keyCount, leaseCount, sessionCount };
}

/** The responses to all possible queries of a state. */
export function* responsesOf(machine: StateMachine): Generator {
  const { compactRevision, revision } = machine.history;
  yield { ...numbersOf(machine), compactRevision };
  yield machine.digest();
  yield [machine.expiringKeyCount, machine.earliestKeyDeadlineMs];
  yield machine.leasesDue(Number.MAX_SAFE_INTEGER, 99);
  yield machine.sessionsDue(Number.MAX_SAFE_INTEGER, 99);
  yield machine.query({ type: 'leaseList', after: null, limit: 0 }, PAGE);
  yield machine.query({ type: 'fenceList', after: null }, PAGE);
  for (const id of LEASES) yield machine.query({ type: 'leaseInspect', id, after: null }, PAGE);
  const scan = {
    type: 'scan',
    range: ALL,
    limit: 0,
    reverse: false,
    keysOnly: false,
    countOnly: false,
  } as const;
  const all = machine.query(scan, PAGE);
  yield all;
  // Also reads the keys one by one, because values that are read often in this way return to memory.
  if (all.type === 'scan') {
    for (const { key } of all.records) yield machine.query({ type: 'get', keys: [key] }, PAGE);
  }
  for (let at = Math.max(0, compactRevision - 1); at <= revision + 1; at += 1) {
    const read = { ...scan, reverse: at % 2 === 0 };
    yield machine.query({ type: 'historical', revision: at, read }, at % 3 === 0 ? SMALL_PAGE : PAGE);
  }
}
