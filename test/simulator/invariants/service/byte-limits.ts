/**
 * Replays the committed log on a fresh state machine, to find the requests that a limit on bytes has
 * rejected. The reference model does not count bytes, and takes these failures from here. Two invariants hold
 * meanwhile:
 *
 * - All sessions together never store more than `maxAllBytes`.
 * - No request is too large for the production limits, because simulated data is far below them.
 */
import type { Failure } from '../../../../src/kv/contract/operation-and-query-types.ts';
import { STATE_LIMITS } from '../../../../src/kv/cost/limits.ts';
import { createStateMachine, type StateLimits, type StateMachine } from '../../../../src/kv/index.ts';
import type { CommittedLog } from '../../linearizability/index.ts';
import type { RejectionLookup } from '../../linearizability/replay/check-replay.ts';
import { InvariantViolation } from '../model/invariant.ts';
import { applyEmptyEntriesBefore } from './replicas.ts';

export const LIMIT_EVENTS = [
  'responses beyond the limit',
  'responses beyond the share',
  'transactions that read too much',
  'requests to a full session',
] as const;

export type LimitEvent = (typeof LIMIT_EVENTS)[number];

export interface LimitRejections {
  readonly rejectionAt: RejectionLookup;
  readonly counts: Readonly<Partial<Record<LimitEvent, number>>>;
}

/** @throws InvariantViolation */
export function checkByteLimits(log: CommittedLog, limits: StateLimits, nowMs: number): LimitRejections {
  const machine = createStateMachine(limits);
  const rejected = new Map<string, Failure>();
  const counts: Partial<Record<LimitEvent, number>> = {};
  for (const entry of log) {
    const { index, term } = entry;
    applyEmptyEntriesBefore(machine, index);
    for (const [ordinal, response] of machine.applyBatch(entry, entry).entries()) {
      if (response.type !== 'failure') continue;
      const event = limitEventOf(response.failure, limits);
      if (event === null) continue;
      if (
        event !== 'requests to a full session' &&
        limits.maxResponseBytes === STATE_LIMITS.maxResponseBytes
      ) {
        const detail = `entry ${index}@${term} has ${event}`;
        throw new InvariantViolation('small requests are not too large', null, nowMs, detail);
      }
      rejected.set(`${index}/${ordinal}`, response.failure);
      counts[event] = (counts[event] ?? 0) + 1;
    }
    const bytes = storedResponseBytes(machine, limits);
    if (bytes <= limits.maxAllBytes) continue;
    const detail = `after entry ${index}@${term} they store ${bytes} bytes, and the limit is ${limits.maxAllBytes}`;
    throw new InvariantViolation('sessions keep their limit', null, nowMs, detail);
  }
  return { rejectionAt: (index, ordinal) => rejected.get(`${index}/${ordinal}`) ?? null, counts };
}

function limitEventOf(failure: Failure, { maxResponseBytes }: StateLimits): LimitEvent | null {
  const cause = failure.code === 'TXN_FAILED' ? failure.cause : failure;
  if (cause.code === 'TOO_MANY_UNACKNOWLEDGED') return 'requests to a full session';
  if (cause.code === 'TOO_MANY_OPERATIONS') return 'transactions that read too much';
  if (cause.code !== 'RESULT_TOO_LARGE') return null;
  return cause.limit === maxResponseBytes ? 'responses beyond the limit' : 'responses beyond the share';
}

function storedResponseBytes(machine: StateMachine, { maxSessions }: StateLimits): number {
  const page = { maxPageRecords: maxSessions, maxPageBytes: Infinity };
  const { sessions } = machine.query({ type: 'sessionList', after: null, limit: 0 }, page);
  return sessions.reduce((sum, { responseBytes }) => sum + responseBytes, 0);
}
