/**
 * Builds the result of `Raft.drain`. `hasOutput` must be true whenever `takeOutput` would do anything, so both
 * use the same condition for each source. invariants/step-checker.ts checks that they agree.
 */
import type { Millis } from '../base/clock.ts';
import { EMPTY_LIST, type LeadershipStatus, type LogWrite, type RaftOutput } from './contract/io.ts';
import { hasElectionMessages, sendElectionMessages } from './elections/election.ts';
import { isTimeoutNowDue, sendTimeoutNow } from './elections/leadership-transfer.ts';
import { requestStorageReadForPull } from './elections/serve-pull.ts';
import { nextWakeAt } from './elections/wake-deadlines.ts';
import { hasMembershipChanged, takeMembershipChange } from './members/reconfigure.ts';
import { canTakeEntriesToApply, evictAppliedEntries, takeEntriesToApply } from './replication/apply.ts';
import { acknowledgeAppends, isAcknowledgementDue, takeSnapshotOffer } from './replication/follower.ts';
import { needsReplication, replicate } from './replication/replication.ts';
import type { RaftState } from './state/raft-state.ts';

/** Whether `takeOutput` has anything to do. Changes nothing. */
export function hasOutput(core: RaftState, now: Millis): boolean {
  const { role, outbox, results, regressedPeers, fetches, pendingPull } = core;
  return (
    outbox.length + results.length + regressedPeers.length + fetches.requests.length > 0 ||
    isLogWriteDue(core, now) ||
    (role.kind === 'leader'
      ? needsReplication(core, role, now) || isTimeoutNowDue(core, role, now)
      : hasElectionMessages(core) || isAcknowledgementDue(core)) ||
    pendingPull?.fetch === null ||
    canTakeEntriesToApply(core) ||
    (role.kind === 'follower' && role.snapshotOffered) ||
    hasMembershipChanged(core) ||
    hasLeadershipChanged(core)
  );
}

/** Returns everything that is safe to send, persist or apply now, and records that it was returned. */
export function takeOutput(core: RaftState, now: Millis): RaftOutput {
  const { role } = core;
  const persist = takeLogWrite(core, now);
  if (role.kind === 'leader') {
    replicate(core, role, now);
    sendTimeoutNow(core, role, now);
  } else {
    sendElectionMessages(core);
    acknowledgeAppends(core, now);
  }
  requestStorageReadForPull(core);
  const apply = takeEntriesToApply(core);
  if (persist !== null) evictAppliedEntries(core);
  return {
    persist,
    messages: takeAll(core.outbox),
    apply,
    fetches: takeAll(core.fetches.requests),
    results: takeAll(core.results),
    regressedPeers: takeAll(core.regressedPeers),
    snapshotFrom: takeSnapshotOffer(core),
    members: takeMembershipChange(core),
    leadership: takeLeadershipChange(core),
    wakeAt: nextWakeAt(core, now),
  };
}

function takeAll<T>(queue: T[]): readonly T[] {
  return queue.length === 0 ? EMPTY_LIST : queue.splice(0);
}

function isLogWriteDue(core: RaftState, now: Millis): boolean {
  if (core.writes.inFlight >= core.options.maxWritesInFlight) return false;
  return core.log.hasUnwritten() || hasHardStateChanged(core) || isDiskProbeDue(core, now);
}

function hasHardStateChanged({ writes: { lastHardState }, currentTerm, votedFor }: RaftState): boolean {
  return lastHardState.term !== currentTerm || lastHardState.votedFor !== votedFor;
}

/**
 * An idle node whose disk was slow needs a write to learn whether the disk has recovered. For that probe it
 * rewrites the unchanged term and vote.
 */
function isDiskProbeDue({ writes, diskLatency }: RaftState, now: Millis): boolean {
  return writes.inFlight === 0 && diskLatency.needsProbe(now);
}

/** Returns the unwritten changes to the term, vote and log as one atomic write; null if no write is due. */
function takeLogWrite(core: RaftState, now: Millis): LogWrite | null {
  if (!isLogWriteDue(core, now)) return null;
  const { lastHardState } = core.writes;
  const hasChanged = hasHardStateChanged(core);
  const isProbe = isDiskProbeDue(core, now);
  const hardState = hasChanged ? { term: core.currentTerm, votedFor: core.votedFor } : lastHardState;
  const { truncateFrom, append } = core.log.takeUnwritten();
  const seq = core.writes.recordIssuedWrite(hardState, core.log.lastIndex, now);
  return {
    seq,
    hardState: hasChanged || isProbe ? hardState : null,
    truncateFrom,
    append,
    commitHint: core.commitIndex,
  };
}

function hasLeadershipChanged({ announced, currentTerm, leader, role }: RaftState): boolean {
  return announced.term !== currentTerm || announced.leader !== leader || announced.role !== role.kind;
}

function takeLeadershipChange(core: RaftState): LeadershipStatus | null {
  if (!hasLeadershipChanged(core)) return null;
  const isTransfer = core.leader === null && core.transferTerm === core.currentTerm;
  core.announced = { term: core.currentTerm, leader: core.leader, role: core.role.kind, isTransfer };
  return core.announced;
}
