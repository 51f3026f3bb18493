/**
 * The replay checker: checks linearizability with the help of the committed log. The log gives the order of
 * the writes, and the revision in each response shows where that operation belongs in this order. The checker
 * replays the log on the reference model (simulator/model), and reports every response that differs from the
 * replayed response. It takes O(n log n) time, so it can check long runs.
 *
 * The caller must pass the complete log, from the first entry until after the last operation of the history.
 */
import type { Failure, Operation } from '../../../../src/kv/contract/operation-and-query-types.ts';
import { isLinearizable } from '../../../../src/wire/messages/read-level.ts';
import type { ModelSessionLimits } from '../../model/operation-model.ts';
import { DEFAULT_CONTEXT } from '../../model/operation-model.ts';
import { describeOperation } from '../history/describe.ts';
import type { CommittedLog, History } from '../history/history.ts';
import { NOT_RECORDED } from '../history/history.ts';
import { MalformedHistory, validateHistory } from '../history/validate.ts';
import { checkHistoricalReads } from './compact-revisions.ts';
import type { PositionedOperation } from './completed-operations.ts';
import { CompletedOperations } from './completed-operations.ts';
import type { AckedWrite } from './match-writes.ts';
import { matchAcknowledged, matchUnknown } from './match-writes.ts';
import type { CompletedRead } from './reads.ts';
import { checkNoFutureReads, checkReadLevel, completedReads } from './reads.ts';
import type { LeaseTermination } from './replay-log.ts';
import { checkLogOrder, positionOfRead, replayLog } from './replay-log.ts';
import type { ReplayedRequest } from './replayed-request.ts';
import type { ReplayViolation } from './violation.ts';
import { ViolationCollector } from './violation.ts';

export type ReplayVerdict =
  /**
   * The history is linearizable. `slots` lists the log's requests, each with the client operation that sent
   * it.
   */
  | {
      readonly type: 'legal';
      readonly slots: readonly ReplayedRequest[];
      readonly leaseEnds: readonly LeaseTermination[];
    }
  | {
      readonly type: 'illegal';
      readonly violations: readonly ReplayViolation[];
      readonly violationCount: number;
    };

export interface ReplayOptions {
  /**
   * The cluster's session limit. The log replay needs it to reject the same sessions as the cluster did.
   * @default 10,000
   */
  readonly maxSessions?: number;
  /**
   * Tells which requests were rejected for the bytes that they read or return, or that their session stores.
   * The replay does not model bytes. It checks that such a request had no effect, and that its client
   * received this failure.
   * @default no request
   */
  readonly rejectionAt?: RejectionLookup;
}

/**
 * Returns the failure of the request at this position of the log if a limit on bytes caused it; otherwise
 * null.
 */
export type RejectionLookup = (index: number, ordinal: number) => Failure | null;

export function checkReplay(
  history: History,
  log: CommittedLog,
  { maxSessions = DEFAULT_CONTEXT.limits.maxSessions, rejectionAt = () => null }: ReplayOptions = {},
): ReplayVerdict {
  validateHistory(history);
  const findings = new ViolationCollector();
  checkLogOrder(log, findings);
  const reads = completedReads(history);
  const asked = new Set(history.map((each) => (each.type === 'write' ? each.operation.type : 'read')));
  const isRecorded = ({ type }: Operation): boolean =>
    type !== 'keyExpire' && (!type.startsWith('lease') || asked.has(type));
  const limits: ModelSessionLimits = {
    maxSessions,
    canStoreResponse: (_request, _state, { index, ordinal }) =>
      rejectionAt(index, ordinal)?.code !== 'TOO_MANY_UNACKNOWLEDGED',
    sizeFailure: ({ index, ordinal }) => {
      const failure = rejectionAt(index, ordinal);
      return failure?.code === 'TOO_MANY_UNACKNOWLEDGED' ? null : failure;
    },
  };
  const { slots, leaseEnds, revision } = replayLog(log, reads, findings, { limits, isRecorded });
  matchAcknowledged(history, acknowledgedWrites(history), slots, findings);
  matchUnknown(history, slots, new CompletedOperations(positionOperations(slots, reads)), findings);
  checkRealTime(positionOperations(slots, reads), findings);
  for (const read of reads) checkReadLevel(read, findings);
  checkHistoricalReads(reads, slots, findings);
  checkNoFutureReads(reads, slots, revision, findings);
  if (findings.count === 0) return { type: 'legal', slots, leaseEnds };
  return { type: 'illegal', violations: findings.violations, violationCount: findings.count };
}

/** Returns the acknowledged writes with their responses, ordered by call time. */
function acknowledgedWrites(history: History): AckedWrite[] {
  const acked: AckedWrite[] = [];
  for (const write of history) {
    if (write.type !== 'write' || write.outcome.type !== 'ok') continue;
    const response = write.outcome.output;
    if (response.revision === NOT_RECORDED) {
      throw new MalformedHistory(
        `the replay needs the revision of every response: ${describeOperation(write)}`,
      );
    }
    acked.push({ write, response });
  }
  return acked.toSorted((a, b) => a.write.callMs - b.write.callMs);
}

/**
 * Returns the writes and linearizable reads, each with its position in the order that the log defines. Weaker
 * reads are left out, because they need not respect real-time order.
 */
function positionOperations(
  slots: readonly ReplayedRequest[],
  reads: readonly CompletedRead[],
): PositionedOperation[] {
  const placed: PositionedOperation[] = [];
  for (const { owner, position } of slots) {
    if (owner !== null) placed.push({ operation: owner, position });
  }
  for (const { read, response } of reads) {
    if (!isLinearizable(response.level)) continue;
    placed.push({ operation: read, position: positionOfRead(response.revision) });
  }
  return placed;
}

function checkRealTime(placed: readonly PositionedOperation[], findings: ViolationCollector): void {
  const finished = new CompletedOperations(placed);
  for (const { operation, position } of placed) {
    const before = finished.before(operation.callMs);
    if (before.operation === null || before.position <= position) continue;
    const message = `${describeOperation(operation)} is ordered before ${describeOperation(before.operation)}`;
    findings.add('real-time order', `${message}, which had finished when it was called`, [
      before.operation.callId,
      operation.callId,
    ]);
  }
}
