/**
 * The records of drills. Each has its own key, named after its start:
 *
 *   ~drill/2026-12-22T10:36:46.123Z    {"fault":"leader-pause","node":"n2","term":7,"forMs":2000, …}
 *
 * The node writes the record before it causes the fault, so every drill is recorded. The client adds its measurements
 * later.
 */
import type { KvRecord, TxnOperation, TxnStep } from '../../kv/contract/operation-and-query-types.ts';
import type { Millis } from '../../raft/contract/types.ts';
import { DRILLS_PREFIX } from '../../wire/keys/system-key-prefixes.ts';
import { datedRecordsQuery } from '../events/dated-records.ts';
import type { FaultName } from '../host/faults.ts';

/** The number of drill records that are kept in the store. Older records are deleted. */
export const MAX_DRILL_RECORDS = 100;

export const ALL_DRILLS = datedRecordsQuery(DRILLS_PREFIX);

/** The part of a drill's record that the node writes. The client adds its measurements later. */
export interface DrillDetails {
  readonly fault: FaultName;
  /** The name of the node into which the fault is injected. */
  readonly node: string;
  readonly term: number;
  readonly forMs: Millis;
}

/**
 * Returns a transaction that stores the record of a drill and deletes the oldest records. It takes effect only if no
 * drill was recorded after `revision`. `kept` lists the drill records at that revision.
 */
export function buildDrillRecordTxn(
  key: string,
  facts: DrillDetails,
  kept: readonly Pick<KvRecord, 'key'>[],
  revision: number,
): TxnOperation {
  const put: TxnStep = {
    type: 'put',
    key: Buffer.from(key),
    value: Buffer.from(JSON.stringify(facts)),
    conditions: [],
    returnPrevious: false,
  };
  const surplus = kept.slice(0, Math.max(0, kept.length + 1 - MAX_DRILL_RECORDS));
  const deletes = surplus.map(
    ({ key: start }): TxnStep => ({
      type: 'delete',
      target: { start, end: null },
      conditions: [],
      returnPrevious: false,
    }),
  );
  const number = revision + 1;
  const noneSince = {
    target: ALL_DRILLS.range,
    operator: '<',
    operand: { type: 'createRevision', number },
  } as const;
  return { type: 'txn', when: [noneSince], do: [put, ...deletes], otherwise: [] };
}
