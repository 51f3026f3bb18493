import { invariant } from '../../base/assert.ts';
import type { Millis } from '../../base/clock.ts';
import type { ProposalRejectionReason, RaftInput } from '../contract/io.ts';
import type { AppendRejected, AppendResponse } from '../contract/message.ts';
import type { LogIndex, MemberId, RequestRef, Term } from '../contract/types.ts';
import { stepDownIfRemovedOrStalled } from '../elections/leadership-transfer.ts';
import { becomeFollower } from '../elections/role-transitions.ts';
import { highestQuorumValue, isQuorum } from '../members/quorum.ts';
import { advanceMembershipChange } from '../members/reconfigure.ts';
import { commitThrough } from '../state/commit.ts';
import type { Progress } from '../state/progress.ts';
import type { Leader, RaftState } from '../state/raft-state.ts';

type ProposeInput = Extract<RaftInput, { type: 'propose' }>;
type ReadInput = Extract<RaftInput, { type: 'read' }>;

/**
 * Steps down if the leader has not heard from a quorum for an election timeout (CheckQuorum, thesis §6.2).
 * The timeout is up to three times as long if responses were often delayed recently (heartbeat-gaps.ts).
 *
 * The leader extends the deadline up to one heartbeat interval before it expires. It wakes up in that
 * interval anyway to send heartbeats, so a healthy leader needs no separate wake-up for this check.
 */
export function checkQuorum(core: RaftState, leader: Leader, now: Millis): void {
  const { heartbeatMs, maxElectionTimeoutMs } = core.options;
  if (now < Math.max(leader.quorumDeadline - heartbeatMs, core.graceUntil)) return;
  const timeoutMs = maxElectionTimeoutMs * core.heartbeatGaps.timeoutMultiplier(now);
  leader.quorumDeadline = Math.max(leader.quorumDeadline, lastQuorumContactAt(core, leader, now) + timeoutMs);
  if (now < leader.quorumDeadline) return;
  core.options.explain?.(
    { about: 'election', term: core.currentTerm },
    `stepping down: no quorum has responded for ${now - lastQuorumContactAt(core, leader, now)} ms`,
  );
  becomeFollower(core, core.currentTerm, null, now);
}

/** Returns the latest time at which a quorum is known to have been alive. */
export function lastQuorumContactAt(core: RaftState, leader: Leader, now: Millis): Millis {
  return highestQuorumValue(core.log.membership, (id) =>
    id === core.id ? now : (leader.peers.get(id)?.contactAt ?? -Infinity),
  );
}

/**
 * Handles a follower's response to an append or a snapshot offer. Updates the follower's progress, and then
 * commits the entries and releases the reads that now have a quorum.
 */
export function onAppendResponse(core: RaftState, message: AppendResponse, now: Millis): void {
  const { role } = core;
  if (role.kind !== 'leader') return;
  const peer = role.peers.get(message.from);
  if (peer === undefined) return;
  const { result } = message;
  const index = result.accepted ? result.matchIndex : result.prevLogIndex;
  if (message.readSeq > role.reads.latest || index > core.log.lastIndex) {
    // The response refers to a read barrier or an index that this leader never sent.
    core.malformed += 1;
    return;
  }
  if (!result.accepted && hasLostEntries(peer, result, message.sentAt)) {
    peer.markLogRegressed();
    // The peer has lost entries, so the index that a quorum has stored (`quorumMatch`) may now be lower.
    // Reset that index, so that it grows again as the other peers catch up. Also restart the timer that
    // detects stalled replication.
    role.quorumMatch = 0;
    role.progressAt = now;
  }
  if (peer.hasLogRegressed) {
    core.regressedPeers.push(peer.id);
    return;
  }
  // Record when the acknowledged append was sent, not when the response arrived. A response that waited in a
  // queue while this process was paused does not prove that the peer is alive now.
  peer.ackedSentAt = Math.max(peer.ackedSentAt, Math.min(message.sentAt, now));
  recordPeerContact(core, role, peer, now);
  peer.health = message.health;
  peer.readSeq = Math.max(peer.readSeq, message.readSeq);
  if (result.accepted) {
    const hasMore = result.matchIndex > peer.matchIndex;
    peer.recordAccepted(result.matchIndex, now);
    // If the peer acknowledges new entries while more are in flight, record it as alive now. Normally the
    // time of contact is derived from the append's send time, but that time is too old when appends queue up
    // on a slow link.
    if (hasMore && peer.inFlight > 0 && now >= core.graceUntil) peer.contactAt = now;
    if (peer.matchIndex > role.quorumMatch) advanceCommit(core, role, now);
  } else {
    onAppendRejected(core, peer, result);
  }
  releaseConfirmedReads(core, role);
}

/**
 * Updates the time at which the peer was last known to be alive. The estimate is the send time of the
 * acknowledged append plus the shortest round trip. With the send time alone, a leader with distant followers
 * would step down needlessly. If the leader had not heard from a quorum for a while before this response, the
 * gap is recorded, because frequent gaps lengthen the timeouts (heartbeat-gaps.ts).
 */
function recordPeerContact(core: RaftState, leader: Leader, peer: Progress, now: Millis): void {
  peer.roundTripMs = Math.min(peer.roundTripMs, now - peer.ackedSentAt);
  const silentMs = peer.lastResponseAt - peer.contactAt;
  if (silentMs <= 0) return;
  const before = core.heartbeatGaps.isGap(silentMs) ? lastQuorumContactAt(core, leader, now) : null;
  peer.contactAt = peer.lastResponseAt;
  if (before !== null) core.heartbeatGaps.recordGap(lastQuorumContactAt(core, leader, now) - before, now);
}

/**
 * Whether the rejection shows that the peer has lost entries which it had acknowledged, for example after a
 * disk rollback. A correct follower keeps acknowledged entries for the whole term. So data was lost if the
 * peer rejects an append that was sent after the acknowledgement, and whose `prevLog` is an acknowledged
 * entry. A rejection with `prevLogIndex` 0 is ignored, because it responds to a message from an older term
 * (dispatch.ts).
 */
function hasLostEntries(peer: Progress, { prevLogIndex }: AppendRejected, sentAt: Millis): boolean {
  return prevLogIndex > 0 && prevLogIndex <= peer.matchIndex && sentAt > peer.matchedAt;
}

/**
 * Chooses where to retry after a follower rejected an append. The rejection's hint is the follower's last
 * entry that may match. The leader searches backwards from the hint's index and skips its own entries with a
 * term above the hint's term, because those cannot match. So each round trip can skip a whole term instead of
 * one entry. If the search reaches compacted entries, the follower is offered a snapshot (replication.ts).
 */
function onAppendRejected(core: RaftState, peer: Progress, rejection: AppendRejected): void {
  if (peer.isStaleRejection(rejection.prevLogIndex)) return;
  const maxIndex = Math.min(rejection.hint.index, rejection.prevLogIndex - 1);
  const possibleMatch = core.log.lastWithTermAtMost(maxIndex, rejection.hint.term);
  peer.becomeProbe((possibleMatch?.index ?? 0) + 1);
}

/**
 * Advances the commit index to the highest index that is durable on a quorum. Only entries of this term, from
 * the no-op on, are committed by counting replicas; earlier entries are committed with them (Raft §5.4.2).
 * The leader's own copy counts once it is durable.
 */
export function advanceCommit(core: RaftState, leader: Leader, now: Millis): void {
  const index = highestQuorumValue(core.log.membership, (id) =>
    id === core.id ? core.writes.durable.index : (leader.peers.get(id)?.matchIndex ?? 0),
  );
  if (index > leader.quorumMatch) {
    leader.quorumMatch = index;
    leader.progressAt = now;
  }
  if (index <= core.commitIndex || index < leader.noopIndex) return;
  const previous = core.commitIndex;
  commitThrough(core, index);
  leader.uncommitted.commit(index);
  scheduleCommitNotices(core, leader, previous, now);
  releaseConfirmedReads(core, leader);
  // A membership change can continue only when this term's no-op or the newest membership entry commits. If
  // both were committed before, there is nothing to do.
  if (previous >= Math.max(leader.noopIndex, core.log.membershipIndex)) return;
  advanceMembershipChange(core, leader, now);
  stepDownIfRemovedOrStalled(core, leader, now);
}

/**
 * Sets when each peer must be told that the commit index has risen above `previous`. The delay gives the next
 * regular append a chance to carry the index. When a client writes one value after another, this saves one
 * message per write and follower.
 */
function scheduleCommitNotices(
  { options }: RaftState,
  leader: Leader,
  previous: LogIndex,
  now: Millis,
): void {
  for (const peer of leader.peers.values()) {
    const delayMs = peer.awaitedIndex > previous ? 0 : (options.commitDelayMs ?? 0);
    peer.commitNotificationDueAt = Math.min(peer.commitNotificationDueAt, now + delayMs);
  }
}

/**
 * Appends one command entry per payload to the leader's log, or rejects the whole proposal. The next `drain`
 * writes the entries to disk and sends them to the followers.
 */
export function propose(core: RaftState, { ref, payloads, awaitedBy = [] }: ProposeInput, now: Millis): void {
  const { role } = core;
  invariant(payloads.length > 0, 'a proposal must have at least one payload');
  if (role.kind !== 'leader') return rejectProposal(core, ref, 'not-leader', core.leader);
  if (core.transfer !== null) return rejectProposal(core, ref, 'transferring', core.transfer.to);
  let bytes = 0;
  for (const payload of payloads) bytes += payload.length;
  if (!role.uncommitted.canAccept(bytes, core.options.maxUncommittedBytes)) {
    return rejectProposal(core, ref, 'overloaded', core.id);
  }
  const first = core.log.lastIndex + 1;
  for (const data of payloads) {
    core.log.append({ kind: 'command', index: core.log.lastIndex + 1, term: core.currentTerm, data });
  }
  role.uncommitted.add(core.log.lastIndex, bytes, now);
  for (const id of awaitedBy) {
    const peer = role.peers.get(id);
    if (peer !== undefined) peer.awaitedIndex = core.log.lastIndex;
  }
  core.results.push({ type: 'proposed', ref, term: core.currentTerm, first });
}

function rejectProposal(
  core: RaftState,
  ref: RequestRef,
  reason: ProposalRejectionReason,
  leader: MemberId | null,
): void {
  core.results.push({ type: 'rejected', ref, reason, leader });
}

/**
 * Starts a linearizable read (ReadIndex, thesis §6.4). The read index is at least the index of this term's
 * no-op, because a new leader does not know the true commit index until its no-op is committed.
 */
export function startReadIndex(core: RaftState, input: ReadInput, now: Millis): void {
  const { ref, awaitedBy = null, peerTerm } = input;
  const { role } = core;
  if (role.kind !== 'leader') {
    core.results.push({ type: 'unreadable', ref, leader: core.leader });
    return;
  }
  // A peer can serve the read only once it knows that the read index is committed. So if a commit
  // notification for that peer is being delayed, send it now.
  const peer = awaitedBy === null ? undefined : role.peers.get(awaitedBy);
  if (peer !== undefined && peer.commitNotificationDueAt !== Infinity) peer.commitNotificationDueAt = now;
  if (peer !== undefined && isConfirmedByRequester(core, role, peer, peerTerm)) {
    core.results.push({ type: 'readable', ref, index: core.commitIndex });
    return;
  }
  role.reads.add(ref, Math.max(core.commitIndex, role.noopIndex));
  releaseConfirmedReads(core, role);
}

/**
 * Whether this leader and the peer that asks for a read index are a quorum that was in this term after the
 * peer's reads began (proof: docs/internals/raft.md#reads-through-a-follower). `peerTerm` dates from when the
 * peer sent the request, so it must not confirm any other read.
 */
function isConfirmedByRequester(
  core: RaftState,
  leader: Leader,
  peer: Progress,
  peerTerm: Term | undefined,
): boolean {
  return (
    peerTerm === core.currentTerm &&
    core.commitIndex >= leader.noopIndex &&
    !peer.hasLogRegressed &&
    isQuorum(core.log.membership, (id) => id === core.id || id === peer.id)
  );
}

/** Reports each read as `readable` once a quorum has echoed its read barrier and its index is committed. */
function releaseConfirmedReads(core: RaftState, leader: Leader): void {
  if (leader.reads.pending === 0) return;
  const confirmed = highestQuorumValue(core.log.membership, (id) =>
    id === core.id ? leader.reads.latest : (leader.peers.get(id)?.readSeq ?? 0),
  );
  for (const { ref, index } of leader.reads.takeConfirmed(confirmed, core.commitIndex)) {
    core.results.push({ type: 'readable', ref, index });
  }
}
