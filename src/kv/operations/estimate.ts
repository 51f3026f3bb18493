/** Estimates the work of an operation before it enters the log (`StateMachine.estimateKeyCount`). */

import { sumBy } from '../../base/sum.ts';
import { isWrite, type Operation, type TxnStep } from '../../ops/index.ts';
import { MAX_JOBS_PER_TAKE } from '../../ops/queues.ts';
import { type KeyRange, keyWeight } from '../../ops/records.ts';
import { touchedKeysOf, touchedRangeOf } from '../../ops/touched-keys.ts';
import type { Compare } from '../contract/operation-and-query-types.ts';
import type { KvState } from '../state/state.ts';
import { keyToLatin1, toLatin1Range } from '../tables/key-text.ts';
import { TXN_PAGE_LIMITS } from './txn.ts';

/** Ranges are no longer counted after this much work. An operation that needs more has many large ranges. */
const MAX_ESTIMATE_US = 100;
/** Reading and returning this many stored bytes takes about as long as deleting a key. */
const READ_BYTES_PER_KEY = 1_024;
/**
 * The payloads of a take are not known in advance, so it is charged for the largest response so far. The rate
 * is lower than `READ_BYTES_PER_KEY`, so that about 30 takes can still share a commit after one response of
 * 1 MiB.
 */
const PAYLOAD_BYTES_PER_KEY = 8_192;
const MIN_PAYLOAD_KEYS = 32;
/** Moving a job deletes one key and creates another. */
const KEYS_PER_JOB = 2;
/**
 * The least that the comparison of a value counts. A write that is not applied yet may enlarge the value, so
 * the leader must not append any number of such comparisons at once.
 */
const MIN_VALUE_KEYS = 8;

export function estimateKeyCount(
  state: KvState,
  operation: Operation,
  max: number,
  extraRangeKeys: number,
): number {
  const { meter } = state;
  const { records, leases } = state.tables;
  const untilUs = meter.workUs + MAX_ESTIMATE_US;
  const ofTarget = (target: KeyRange): number => {
    if (target.end !== null) {
      const canCount = meter.workUs < untilUs && records.order.isSorted;
      return canCount ? records.count(toLatin1Range(target)) + extraRangeKeys : max;
    }
    const row = records.find(keyToLatin1(target.start));
    return row === undefined ? 0 : Math.floor(records.valueBytes(row) / READ_BYTES_PER_KEY);
  };
  const ofCompare = ({ target, operand: { type } }: Compare): number => {
    if (type === 'count') return 0;
    if (type !== 'value') return ofTarget(target);
    // The number of keys in a range does not show how large their values are.
    return target.end === null ? Math.max(MIN_VALUE_KEYS, ofTarget(target)) : max;
  };
  const ofStep = (step: Operation | TxnStep): number => {
    if (step.type === 'txn') {
      const compared = sumBy(step.when, ofCompare);
      return compared + Math.max(sumBy(step.do, ofStep), sumBy(step.otherwise, ofStep));
    }
    if (step.type === 'delete' && step.target.end !== null) return ofTarget(step.target);
    if (isWrite(step) || step.type === 'get') {
      return sumBy(touchedKeysOf(step), (touch) =>
        touch.does === 'read' ? ofTarget(touchedRangeOf(touch)) : 0,
      );
    }
    if (step.type === 'queueTake') {
      const jobs = step.ends.length + Math.min(step.maxJobs, MAX_JOBS_PER_TAKE);
      const payloadKeys = Math.ceil(state.largestTakeBytes / PAYLOAD_BYTES_PER_KEY);
      return Math.max(MIN_PAYLOAD_KEYS, payloadKeys) + KEYS_PER_JOB * jobs * keyWeight(step.key.length);
    }
    if (step.type === 'leaseRevoke') return leases.find(step.id)?.weight ?? 0;
    if (step.type === 'resolve') return estimateReplayKeyCount(state, step.session, step.sequence);
    // The current records do not show how many keys or bytes an earlier revision had.
    if (step.type === 'historical') return max;
    if (step.type !== 'scan' || step.countOnly) return 0;
    return Math.min(ofTarget(step.range), TXN_PAGE_LIMITS.maxPageRecords);
  };
  return Math.min(max, ofStep(operation));
}

export function estimateReplayKeyCount({ tables }: KvState, session: bigint, sequence: number): number {
  return Math.floor(
    (tables.sessions.find(session)?.responses.get(sequence)?.bytes ?? 0) / READ_BYTES_PER_KEY,
  );
}
