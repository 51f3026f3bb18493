/**
 * The replay checker: checks linearizability with the help of the committed log. The log gives the order of the writes,
 * and the revision in each answer shows where that operation belongs in this order. The checker replays the log on the
 * reference model (sim/model), and reports every answer that differs from the replayed answer. It takes O(n log n)
 * time, so it can check long runs.
 *
 * The caller must pass the complete log, from the first entry until after the last operation of the history.
 */
import type { Operation } from '../../../kv/contract/operation.ts';
import { isLinearizable } from '../../../wire/messages/read-level.ts';
import { DEFAULT_CONTEXT } from '../../model/row.ts';
import type { SessionLimits } from '../../model/row.ts';
import { checkAssumptions, MalformedHistory } from '../history/assumptions.ts';
import { describeOperation } from '../history/describe.ts';
import { UNSTATED } from '../history/history.ts';
import type { CommittedLog, History } from '../history/history.ts';
import { claimAcknowledged, claimUnknown } from './claims.ts';
import type { AckedWrite } from './claims.ts';
import { Finished } from './finished.ts';
import type { Placed } from './finished.ts';
import { checkPast } from './floors.ts';
import { answeredReads, checkContract, checkFuture } from './reads.ts';
import type { AnsweredRead } from './reads.ts';
import { checkLogOrder, positionSeenAt, replayLog } from './slots.ts';
import type { LeaseEnd } from './slots.ts';
import type { Slot } from './slot.ts';
import { Findings } from './violation.ts';
import type { Violation } from './violation.ts';

export type ReplayVerdict =
  /** The history is linearizable. `slots` lists the log's requests, each with the client operation that sent it. */
  | { readonly type: 'legal'; readonly slots: readonly Slot[]; readonly leaseEnds: readonly LeaseEnd[] }
  | { readonly type: 'illegal'; readonly violations: readonly Violation[]; readonly violationCount: number };

export interface ReplayOptions {
  /**
   * The cluster's session limit. The log replay needs it to reject the same sessions as the cluster did.
   * @default 10,000
   */
  readonly sessionsMax?: number;
  /**
   * Tells which requests were refused because their session had no room for the reply. That depends on the bytes of the
   * replies, which the replay does not model. It checks that such a request had no effect.
   * @default no request
   */
  readonly hadNoRoom?: HadNoRoom;
}

/** Whether the request at this position of the log was refused with TOO_MANY_UNACKNOWLEDGED. */
export type HadNoRoom = (index: number, ordinal: number) => boolean;

export function checkReplay(
  history: History,
  log: CommittedLog,
  { sessionsMax = DEFAULT_CONTEXT.limits.maxSessions, hadNoRoom = () => false }: ReplayOptions = {},
): ReplayVerdict {
  checkAssumptions(history);
  const findings = new Findings();
  checkLogOrder(log, findings);
  const reads = answeredReads(history);
  const asked = new Set(history.map((each) => (each.type === 'write' ? each.operation.type : 'read')));
  const isRecorded = ({ type }: Operation): boolean => !type.startsWith('lease') || asked.has(type);
  const limits: SessionLimits = {
    maxSessions: sessionsMax,
    hasRoom: (_request, _state, { index, ordinal }) => !hadNoRoom(index, ordinal),
  };
  const { slots, leaseEnds, revision } = replayLog(log, reads, findings, { limits, isRecorded });
  claimAcknowledged(history, acknowledged(history), slots, findings);
  claimUnknown(history, slots, new Finished(placedOf(slots, reads)), findings);
  checkRealTime(placedOf(slots, reads), findings);
  for (const read of reads) checkContract(read, findings);
  checkPast(reads, slots, findings);
  checkFuture(reads, slots, revision, findings);
  if (findings.count === 0) return { type: 'legal', slots, leaseEnds };
  return { type: 'illegal', violations: findings.violations, violationCount: findings.count };
}

/** Returns the acknowledged writes with their replies, ordered by call time. */
function acknowledged(history: History): AckedWrite[] {
  const acked: AckedWrite[] = [];
  for (const write of history) {
    if (write.type !== 'write' || write.outcome.type !== 'ok') continue;
    const reply = write.outcome.output;
    if (reply.revision === UNSTATED) {
      throw new MalformedHistory(`the replay needs the revision of every reply: ${describeOperation(write)}`);
    }
    acked.push({ write, reply });
  }
  return acked.toSorted((a, b) => a.write.callMs - b.write.callMs);
}

/**
 * Returns the writes and linearizable reads, each with its position in the order that the log defines. Weaker reads are
 * left out, because they need not respect real-time order.
 */
function placedOf(slots: readonly Slot[], reads: readonly AnsweredRead[]): Placed[] {
  const placed: Placed[] = [];
  for (const { owner, position } of slots) {
    if (owner !== null) placed.push({ operation: owner, position });
  }
  for (const { read, answer } of reads) {
    if (!isLinearizable(answer.level)) continue;
    placed.push({ operation: read, position: positionSeenAt(answer.revision) });
  }
  return placed;
}

function checkRealTime(placed: readonly Placed[], findings: Findings): void {
  const finished = new Finished(placed);
  for (const { operation, position } of placed) {
    const before = finished.before(operation.callMs);
    if (before.operation === null || before.position <= position) continue;
    const message = `${describeOperation(operation)} stands before ${describeOperation(before.operation)}`;
    findings.add('real-time order', `${message}, which had finished when it was called`, [
      before.operation.callId,
      operation.callId,
    ]);
  }
}
