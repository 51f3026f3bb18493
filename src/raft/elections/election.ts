import { invariant } from '../../base/assert.ts';
import type { Millis } from '../../base/clock.ts';
import type { PreVote, PreVoteResponse, RequestVote, TimeoutNow, VoteResponse } from '../contract/message.ts';
import type { LogPosition, MemberId } from '../contract/types.ts';
import { isVoter, tallyVotes, votersOf } from '../members/quorum.ts';
import { recordClusterTime } from '../state/cluster-time.ts';
import type { Campaign, Candidate, RaftState } from '../state/raft-state.ts';
import {
  campaignDueAt,
  deferCampaignToOtherNode,
  postponeEarlyCampaign,
  rescheduleDueCampaign,
  restartElectionTimer,
} from './campaign-timer.ts';
import { startCatchUpIfNeeded } from './catch-up.ts';
import {
  becomeCandidate,
  becomeFollower,
  becomeLeader,
  becomePreCandidate,
  castVote,
} from './role-transitions.ts';

/**
 * How long a follower keeps supporting a leader whose messages all arrive late, in election timeouts.
 * Messages arrive late when they are queued behind a large value on a slow link. After this time the follower
 * may vote for another node.
 */
const LATE_ELECTION_TIMEOUTS = 3;

/**
 * Starts a pre-vote if a campaign is due (campaign-timer.ts). Called on each `wake` unless this node leads.
 */
export function onElectionTimer(core: RaftState, now: Millis): void {
  if (now < campaignDueAt(core, now)) return;
  const reason = rescheduleDueCampaign(core, now);
  const { explain } = core.options;
  const { currentTerm, leader: peer } = core;
  const obstacle = reasonNotToCampaign(core, now) ?? reasonToAwaitVoteWrite(core);
  if (obstacle !== null) {
    // The leader has been silent, so stop reporting it as the leader. A voter does that when it campaigns,
    // but a learner never campaigns.
    if (peer !== null && !mayBeVoter(core)) becomeFollower(core, currentTerm, null, now);
    explain?.({ about: 'election', term: currentTerm, peer }, `cannot start election: ${obstacle}`);
    return;
  }
  explain?.(
    { about: 'election', term: currentTerm, peer },
    `starting pre-vote: ${describeCampaignReason(core, reason, now)}`,
  );
  if (reason !== 'startup') core.leaderlessRounds += 1;
  becomePreCandidate(core, now);
  advanceOnPreVoteTally(core, now);
}

function describeCampaignReason(core: RaftState, reason: Campaign['reason'], now: Millis): string {
  const silentMs = now - core.leaderContactAt;
  switch (reason) {
    case 'startup':
      return 'quorum connected, but no leader contact since startup';
    case 'disconnected':
      return `connection closed, last leader contact ${silentMs} ms ago`;
    case 'yielded':
      return 'no leader elected after yielding to other candidates';
    case 'firstTimeout':
    case 'timeout':
      return core.leader === null
        ? `no leader, attempt ${core.leaderlessRounds + 1}`
        : `last leader contact ${silentMs} ms ago`;
  }
}

/**
 * Returns why this node may not start an election, or null if it may. There are two requirements:
 *
 * - The node must be a voter in the newest membership or in the committed membership. A node whose removal is
 *   not committed yet still qualifies, because it may be the only node with an up-to-date log.
 * - The node's disk must not be stuck. A candidate that cannot store its vote can never win.
 */
function reasonNotToCampaign(core: RaftState, now: Millis): string | null {
  if (!mayBeVoter(core)) return 'this node is not a voter';
  const oldest = core.writes.oldestIssuedAt;
  if (oldest === null || now - oldest < core.options.maxElectionTimeoutMs) return null;
  return `disk write pending for ${now - oldest} ms`;
}

function mayBeVoter({ log, commitIndex, id }: RaftState): boolean {
  return isVoter(log.membership, id) || isVoter(log.membershipAt(commitIndex).membership, id);
}

/**
 * Returns a reason to postpone an election while this node's latest vote is still being written to disk;
 * otherwise null. The vote may be for this node or for another candidate. The election timer restarts once
 * the vote is durable.
 *
 * Meanwhile this node also rejects pre-votes. A new term would discard the vote and need another write, so a
 * quorum that depends on a slow disk would never finish an election. Quorums without this node are not
 * affected.
 */
function reasonToAwaitVoteWrite(core: RaftState): string | null {
  const isUnderWay = core.leader === null && core.votedFor !== null && !isVoteDurable(core, core.votedFor);
  return isUnderWay ? 'vote is not persisted yet' : null;
}

/**
 * Whether a whole term has passed without a leader, as far as this node knows: the current term is at least
 * two above the last term that had one. A partition alone does not cause this, because failed pre-votes do
 * not raise the term.
 */
export function hasVoteRoundFailed({ currentTerm, leaderContactTerm, log }: RaftState): boolean {
  return currentTerm > Math.max(leaderContactTerm, log.lastTerm) + 1;
}

/**
 * Returns why this node must not help `candidate` replace the current leader, or null if it may help. A
 * leader always rejects. A follower rejects if it has heard from its leader within the minimum election
 * timeout (thesis §4.2.3), except in three cases:
 *
 * - `candidate` is the leader itself, which therefore no longer leads.
 * - The connection to the leader is closed, so the leader is probably down.
 * - The leader's messages have been arriving late for several election timeouts, so they may be stale.
 */
export function voteRejectionReason(core: RaftState, candidate: MemberId, now: Millis): string | null {
  if (core.role.kind === 'leader') return 'this node is the leader';
  if (core.leader === null || core.leader === candidate || core.linksDown.has(core.leader)) return null;
  if (now < core.graceUntil) return 'process was paused; leader messages are pending';
  const { minElectionTimeoutMs, maxElectionTimeoutMs } = core.options;
  const isLate =
    core.role.kind === 'follower' &&
    now - core.role.lastOnTime.receivedAt >= LATE_ELECTION_TIMEOUTS * maxElectionTimeoutMs;
  const silentMs = now - core.leaderContactAt;
  if (isLate || silentMs >= minElectionTimeoutMs * core.heartbeatGaps.timeoutMultiplier(now)) return null;
  return `leader is active, last contact ${silentMs} ms ago`;
}

/**
 * Responds to a pre-vote request, without changing this node's term or vote. If this node grants the request,
 * it postpones any early election that it has scheduled, and may abandon its own pre-vote round (see
 * `shouldAbandonPreVoteFor`).
 */
export function onPreVote(core: RaftState, message: PreVote, now: Millis): void {
  const { term, from: peer } = message;
  const obstacle =
    term > core.currentTerm
      ? (voteRejectionReason(core, peer, now) ?? reasonToAwaitVoteWrite(core))
      : `already in term ${core.currentTerm}`;
  const rejection = obstacle ?? reasonCandidateLogIsStale(core, message.lastLog);
  const granted = rejection === null;
  const isRejectedOnlyForLog = obstacle === null && !granted;
  core.options.explain?.(
    { about: 'election', term, peer },
    granted ? 'pre-vote granted' : `pre-vote rejected: ${rejection}`,
  );
  if (granted) postponeEarlyCampaign(core, now);
  core.outbox.push({
    type: 'preVoteResponse',
    from: core.id,
    to: message.from,
    term: granted ? message.term : core.currentTerm,
    granted,
    ahead: isRejectedOnlyForLog ? core.log.last : null,
  });
  // If this node is a pre-candidate too and has the newer log, the sender would grant it a pre-vote. Ask the
  // sender now instead of in the next round, because the sender may have missed this round's first request.
  if (isRejectedOnlyForLog && core.role.kind === 'preCandidate') requestPreVote(core, message.from);
  if (!granted || !shouldAbandonPreVoteFor(core, peer)) return;
  core.options.explain?.({ about: 'election', term, peer }, 'pre-vote withdrawn: peer has priority');
  becomeFollower(core, core.currentTerm, null, now);
  core.yieldedInTerm = core.currentTerm;
  // Wait one extra election timeout. The other candidate needs one round trip for its pre-vote and another
  // for the votes, which together may take longer than a normal timeout.
  deferCampaignToOtherNode(core, now);
}

/**
 * Whether this node abandons its own pre-vote round in favor of `candidate`. If two nodes start pre-votes
 * within one round trip, both can win them and then split the real vote, term after term. So the node with
 * the higher id yields. It yields only once per term, because a `candidate` that cannot reach a quorum would
 * otherwise block elections forever.
 */
function shouldAbandonPreVoteFor(
  { role, currentTerm, yieldedInTerm, id }: RaftState,
  candidate: MemberId,
): boolean {
  return (
    role.kind === 'preCandidate' && role.catchUp === null && yieldedInTerm !== currentTerm && candidate < id
  );
}

export function onPreVoteResponse(core: RaftState, message: PreVoteResponse, now: Millis): void {
  if (core.role.kind !== 'preCandidate') return;
  // A grant carries the proposed term, and a rejection the sender's own term. Ignore responses to a round for
  // another term.
  if (message.granted !== (message.term === core.currentTerm + 1)) return;
  // The voter rejected an older log than this node has by now, so the rejection no longer applies.
  if (message.ahead !== null && core.log.isAtLeastAsNewAs(message.ahead)) return;
  logVoteResponse(core, message, 'pre-vote');
  core.role.votes.set(message.from, message.granted);
  if (message.ahead !== null) core.role.ahead.set(message.from, message.ahead);
  advanceOnPreVoteTally(core, now);
}

/**
 * Returns a reason to reject a candidate whose log is older than this node's, otherwise null (Raft §5.4.1).
 */
function reasonCandidateLogIsStale({ log }: RaftState, theirs: LogPosition): string | null {
  if (log.isCandidateUpToDate(theirs)) return null;
  const { index, term } = log.last;
  return `candidate log (index ${theirs.index}, term ${theirs.term}) is behind local log (index ${index}, term ${term})`;
}

/**
 * Responds to a vote request. Grants at most one vote per term, to the first candidate whose log is at least
 * as up to date as this node's log (Raft §5.2, §5.4.1). `sendElectionMessages` sends the grant once the vote
 * is durable. `dispatchMessage` has already rejected a lower term or adopted a higher one.
 */
export function onVote(core: RaftState, message: RequestVote, now: Millis): void {
  const { role } = core;
  const { term, from: peer } = message;
  invariant(term === core.currentTerm, 'only a vote request of the current term may be handled');
  if (message.reason === 'transfer') core.transferTerm = term;
  // Compare the logs for a repeated request too: this node's log may have grown since it first granted the
  // vote.
  const rejection = reasonVoteIsUnavailable(core, peer) ?? reasonCandidateLogIsStale(core, message.lastLog);
  core.options.explain?.(
    { about: 'election', term, peer },
    rejection === null ? 'vote granted' : `vote rejected: ${rejection}`,
  );
  if (rejection !== null) return rejectVote(core, peer);
  const follower = role.kind === 'follower' ? role : becomeFollower(core, core.currentTerm, null, now);
  castVote(core, message.from);
  follower.voteOwedTo = message.from;
  restartElectionTimer(core, now);
}

/** Returns why this node's vote in this term is not available to `candidate`, or null if it is available. */
function reasonVoteIsUnavailable({ role, votedFor, leader }: RaftState, candidate: MemberId): string | null {
  if (role.kind === 'candidate') return 'this node is also a candidate';
  if (role.kind === 'leader') return 'this node is the leader';
  if (votedFor === null) return leader === null ? null : 'a leader is already elected in this term';
  return votedFor === candidate ? null : 'already voted for another candidate';
}

function rejectVote(core: RaftState, to: MemberId): void {
  core.outbox.push({
    type: 'voteResponse',
    from: core.id,
    to,
    term: core.currentTerm,
    granted: false,
    clusterTime: null,
  });
}

/**
 * Counts a vote of the current term, even if it arrives after the election timeout. A vote is valid for its
 * whole term (Raft §5.2), so an election succeeds however long the voters need to sync.
 */
export function onVoteResponse(core: RaftState, message: VoteResponse, now: Millis): void {
  const candidacy = core.role.kind === 'candidate' ? core.role : core.overdueCandidacy;
  if (candidacy === null || !candidacy.hasSentRequests) return;
  logVoteResponse(core, message, 'vote');
  if (message.clusterTime !== null) recordClusterTime(core, message.clusterTime.term, message.clusterTime.ms);
  candidacy.votes.set(message.from, message.granted);
  advanceOnVoteTally(core, candidacy, now);
}

function logVoteResponse(
  { options, currentTerm }: RaftState,
  response: PreVoteResponse | VoteResponse,
  kind: string,
): void {
  options.explain?.(
    { about: 'election', term: currentTerm, peer: response.from },
    `${kind} ${response.granted ? 'granted' : 'rejected'} by the peer`,
  );
}

/**
 * Starts an election without a pre-vote, because the leader chose this node to take over (thesis §3.10).
 * Ignores the message if it is not from the current leader, or if this node's log does not end at
 * `message.lastLog`.
 */
export function onTimeoutNow(core: RaftState, message: TimeoutNow, now: Millis): void {
  const { index, term } = message.lastLog;
  if (core.leader !== message.from || index !== core.log.lastIndex || term !== core.log.lastTerm) return;
  const obstacle = reasonNotToCampaign(core, now);
  if (obstacle === null) {
    becomeCandidate(core, 'transfer', now);
    return;
  }
  core.options.explain?.(
    { about: 'election', term: core.currentTerm, peer: message.from },
    `leadership transfer ignored: ${obstacle}`,
  );
}

/**
 * Continues an election once this node's vote is durable. Called after each completed write. A candidate
 * counts its own vote and restarts its election timer. A follower that voted for another node also restarts
 * its timer, so that the winner has time to send its first heartbeat.
 */
export function onVoteDurable(core: RaftState, now: Millis): void {
  const { role } = core;
  if (role.kind === 'follower' && role.voteOwedTo !== null && isVoteDurable(core, role.voteOwedTo)) {
    // While the vote was being written, the winner may have contacted this node and then disconnected. That
    // schedules an early campaign, which restarting the timer would cancel.
    if (core.campaign.reason !== 'disconnected') restartElectionTimer(core, now);
    return;
  }
  if (role.kind !== 'candidate' || !isVoteDurable(core, core.id) || role.votes.has(core.id)) return;
  role.voteDurableAt = now;
  restartElectionTimer(core, now, role.preVoteMs);
  role.votes.set(core.id, true);
  advanceOnVoteTally(core, role, now);
}

function isVoteDurable(core: RaftState, candidate: MemberId): boolean {
  const { durable } = core.writes;
  return durable.term === core.currentTerm && durable.votedFor === candidate;
}

function advanceOnPreVoteTally(core: RaftState, now: Millis): void {
  if (core.role.kind !== 'preCandidate') return;
  const { votes } = core.role;
  const result = tallyVotes(core.log.membership, votes);
  if (result === 'won') {
    becomeCandidate(core, 'election', now);
    return;
  }
  startCatchUpIfNeeded(core, core.role);
  // While this node fetches missing entries the pre-vote is not lost, because a newer log would win it.
  if (result === 'lost' && core.role.catchUp === null) {
    core.options.explain?.(
      { about: 'election', term: core.currentTerm },
      'pre-vote lost: too many rejections',
    );
    becomeFollower(core, core.currentTerm, null, now);
  }
}

function advanceOnVoteTally(core: RaftState, role: Candidate, now: Millis): void {
  const result = tallyVotes(core.log.membership, role.votes);
  if (result === 'pending') return;
  core.options.explain?.(
    { about: 'election', term: core.currentTerm },
    result === 'won' ? 'election won' : 'election lost: too many rejections',
  );
  // If the lost candidacy had already timed out (`overdueCandidacy`), this node keeps its present role.
  if (result === 'won') becomeLeader(core, role, now);
  else if (role === core.role) becomeFollower(core, core.currentTerm, null, now);
}

/**
 * Whether election messages are ready to be sent. Pre-vote requests are ready immediately, and vote requests
 * and granted votes only after this node's vote is durable.
 */
export function hasElectionMessages(core: RaftState): boolean {
  const { role } = core;
  switch (role.kind) {
    case 'preCandidate':
      return !role.hasSentRequests;
    case 'candidate':
      // Request votes only once this node's own vote is durable. Otherwise a crash could make the node forget
      // its vote, and it could lead this term twice.
      return !role.hasSentRequests && isVoteDurable(core, core.id);
    case 'follower':
      // Send the grant only once the vote is durable (thesis §3.8).
      return role.voteOwedTo !== null && isVoteDurable(core, role.voteOwedTo);
    case 'leader':
      return false;
  }
}

/** Adds the election messages that are ready to the outbox. */
export function sendElectionMessages(core: RaftState): void {
  if (!hasElectionMessages(core)) return;
  const { role } = core;
  if (role.kind === 'preCandidate') {
    role.hasSentRequests = true;
    requestPreVotes(core);
  } else if (role.kind === 'candidate') {
    role.hasSentRequests = true;
    requestVotes(core, role);
  } else if (role.kind === 'follower' && role.voteOwedTo !== null) {
    core.outbox.push({
      type: 'voteResponse',
      from: core.id,
      to: role.voteOwedTo,
      term: core.currentTerm,
      granted: true,
      clusterTime: core.clusterTime,
    });
    role.voteOwedTo = null;
  }
}

function requestPreVotes(core: RaftState): void {
  for (const to of votersOf(core.log.membership)) if (to !== core.id) requestPreVote(core, to);
}

function requestPreVote(core: RaftState, to: MemberId): void {
  core.outbox.push({
    type: 'preVote',
    from: core.id,
    to,
    term: core.currentTerm + 1,
    lastLog: core.log.last,
  });
}

function requestVotes(core: RaftState, role: Candidate): void {
  for (const to of votersOf(core.log.membership)) {
    if (to === core.id) continue;
    core.outbox.push({
      type: 'vote',
      from: core.id,
      to,
      term: core.currentTerm,
      lastLog: core.log.last,
      reason: role.reason,
    });
  }
}
