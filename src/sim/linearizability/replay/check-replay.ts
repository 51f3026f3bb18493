/**
 * The linearizability checker that uses the log. The committed log gives the order of all operations, the replies show
 * the position of each operation, and a replay gives the answer that each must have got. It takes O(n log n), so it can
 * check runs of any length. It does not trust the server: a reply that differs from the replay is a finding.
 *
 * The caller guarantees that the log is complete: from the first entry to after the last operation of the history.
 */
import type { LeaseOperation } from '../../../kv/contract/operation.ts';
import { isLinearizable } from '../../../wire/messages/read-level.ts';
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
  /** The history is legal. `slots` lists the log's requests, each with the client operation that sent it. */
  | { readonly type: 'legal'; readonly slots: readonly Slot[]; readonly leaseEnds: readonly LeaseEnd[] }
  | { readonly type: 'illegal'; readonly violations: readonly Violation[]; readonly violationCount: number };

export interface ReplayOptions {
  /** The most sessions that the cluster allows. The replay needs it to refuse the same sessions. @default 10,000 */
  readonly sessionsMax?: number;
}

const SESSIONS_MAX = 10_000;

export function checkReplay(
  history: History,
  log: CommittedLog,
  { sessionsMax = SESSIONS_MAX }: ReplayOptions = {},
): ReplayVerdict {
  checkAssumptions(history);
  const findings = new Findings();
  checkLogOrder(log, findings);
  const reads = answeredReads(history);
  const asked = new Set(history.map((each) => (each.type === 'write' ? each.operation.type : 'read')));
  const isRecorded = ({ type }: LeaseOperation): boolean => asked.has(type);
  const { slots, leaseEnds, revision } = replayLog(log, reads, findings, { sessionsMax, isRecorded });
  claimAcknowledged(acknowledged(history), slots, findings);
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

/** Returns the writes and linearizable reads with their positions. Other reads guarantee no order and are left out. */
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
