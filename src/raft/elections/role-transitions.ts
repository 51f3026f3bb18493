import { invariant } from '../../base/assert.ts';
import type { Millis } from '../../base/clock.ts';
import type { MemberId, Term } from '../contract/types.ts';
import { membersOf } from '../members/quorum.ts';
import { knownClusterTimeMs, recordClusterTime } from '../state/cluster-time.ts';
import { Progress } from '../state/progress.ts';
import type { Candidate, Follower, Leader, PreCandidate, RaftState } from '../state/raft-state.ts';
import { ReadBarriers } from '../state/read-barriers.ts';
import { UncommittedEntries } from '../state/uncommitted-entries.ts';
import { cancelEarlyCampaign, restartElectionTimer } from './campaign-timer.ts';

/**
 * All changes of role:
 *
 *              timeout            pre-vote won             vote won
 *   follower ───────────▶ pre-candidate ─────▶ candidate ─────▶ leader
 *      ▲         timeoutNow (transfer) ────────────▲              │
 *      └── higher term, a leader's message, a lost election, no quorum
 *
 * A candidate that times out becomes a pre-candidate again. Until its term ends, late votes can still make it
 * the leader.
 */
export function newFollower(now: Millis): Follower {
  return {
    kind: 'follower',
    accepted: 0,
    leaderCommit: null,
    acked: 0,
    ackedAt: now,
    ackOwed: false,
    readSeq: 0,
    lastOnTime: { sentAt: -Infinity, receivedAt: now },
    snapshotOffered: false,
    voteOwedTo: null,
  };
}

/**
 * Makes this node a follower in `term`. The vote is cleared only if `term` is higher than the current term,
 * so that this node never votes twice in one term.
 *
 * The election timer restarts only if this node was the leader. If every new term restarted the timer, a
 * candidate that cannot win could keep delaying a node that can.
 */
export function becomeFollower(core: RaftState, term: Term, leader: MemberId | null, now: Millis): Follower {
  invariant(term >= core.currentTerm, 'the term must not decrease');
  // Record that the new term comes from this leader's transfer. The target's vote request would say so too,
  // but a response with the new term can arrive before it.
  const hasSentTimeoutNow = (core.transfer?.timeoutNowSentAt ?? -Infinity) > -Infinity;
  if (core.role.kind === 'leader' && hasSentTimeoutNow && term === core.currentTerm + 1) {
    core.transferTerm = term;
  }
  if (term > core.currentTerm) {
    core.votedFor = null;
    core.overdueCandidacy = null;
  }
  core.currentTerm = term;
  core.leader = leader;
  cancelEarlyCampaign(core);
  if (core.role.kind === 'leader') onLeadershipLost(core, core.role, now);
  const follower = newFollower(now);
  core.role = follower;
  return follower;
}

/** Records this node's vote in the current term. Only a new term clears it. */
export function castVote(core: RaftState, candidate: MemberId): void {
  invariant(core.votedFor === null || core.votedFor === candidate, 'the vote must not change within a term');
  core.votedFor = candidate;
}

/**
 * Starts a pre-vote round, which changes no durable state. Forgets the old leader, so that this node can
 * grant the pre-votes of other nodes.
 */
export function becomePreCandidate(core: RaftState, now: Millis): PreCandidate {
  invariant(core.role.kind !== 'leader', 'a leader must not start an election');
  if (core.role.kind === 'candidate') core.overdueCandidacy = core.role;
  core.leader = null;
  const role: PreCandidate = {
    kind: 'preCandidate',
    since: core.role.kind === 'preCandidate' ? core.role.since : now,
    votes: new Map([[core.id, true]]),
    hasSentRequests: false,
    ahead: new Map(),
    catchUp: null,
  };
  core.role = role;
  return role;
}

export function becomeCandidate(core: RaftState, reason: Candidate['reason'], now: Millis): Candidate {
  invariant(core.role.kind !== 'leader', 'a leader must not start an election');
  const preVoteMs = core.role.kind === 'preCandidate' ? cappedRoundTripMs(core, core.role.since, now) : 0;
  core.currentTerm += 1;
  core.options.explain?.(
    { about: 'election', term: core.currentTerm },
    `starting election: ${reason === 'transfer' ? 'leadership transfer requested' : 'a majority granted the pre-vote'}`,
  );
  if (reason === 'transfer') core.transferTerm = core.currentTerm;
  core.votedFor = core.id;
  core.overdueCandidacy = null;
  core.leader = null;
  restartElectionTimer(core, now);
  const role: Candidate = {
    kind: 'candidate',
    reason,
    votes: new Map(),
    hasSentRequests: false,
    voteDurableAt: now,
    preVoteMs,
  };
  core.role = role;
  return role;
}

/**
 * Makes this node the leader and appends a no-op entry. Committing the no-op tells the new leader which
 * earlier entries are committed (thesis §6.4).
 */
export function becomeLeader(core: RaftState, candidacy: Candidate, now: Millis): Leader {
  const { durable } = core.writes;
  invariant(
    candidacy === core.role || candidacy === core.overdueCandidacy,
    'a node must be a candidate of the current term to become leader',
  );
  // Extend the first CheckQuorum deadline by the time that the election took: distant or slow peers need as
  // long to respond to an append as they needed to vote.
  const voteMs = cappedRoundTripMs(core, candidacy.voteDurableAt, now);
  invariant(
    durable.term === core.currentTerm && durable.votedFor === core.id,
    'a leader must have persisted its own vote',
  );
  const noopIndex = core.log.lastIndex + 1;
  const inheritedMs = knownClusterTimeMs(core);
  core.log.append({
    kind: 'noop',
    index: noopIndex,
    term: core.currentTerm,
    termId: core.options.termId ?? 0,
  });
  // Record the inherited cluster time under the new term. A reading from an earlier term becomes unusable as
  // soon as this leader appends an entry after its no-op (cluster-time.ts).
  recordClusterTime(core, core.currentTerm, inheritedMs);
  const role: Leader = {
    kind: 'leader',
    noopIndex,
    peers: createPeerProgress(core, noopIndex, now),
    reads: new ReadBarriers(),
    uncommitted: new UncommittedEntries(),
    quorumDeadline: now + voteMs + core.options.maxElectionTimeoutMs,
    quorumMatch: 0,
    progressAt: now,
    quorumLatencyAt: -Infinity,
    isSteppingDown: false,
  };
  role.uncommitted.add(noopIndex, 0, now);
  core.overdueCandidacy = null;
  core.leaderlessRounds = 0;
  core.leader = core.id;
  core.role = role;
  return role;
}

/**
 * Returns how long the peers took to respond to a request sent at `sentAt`. Callers extend timeouts by this
 * time. It is capped at one election timeout, because a longer time means that this process was paused,
 * perhaps for hours.
 */
function cappedRoundTripMs({ options }: RaftState, sentAt: Millis, now: Millis): Millis {
  return Math.min(now - sentAt, options.maxElectionTimeoutMs);
}

function createPeerProgress(core: RaftState, nextIndex: number, now: Millis): Map<MemberId, Progress> {
  const peers = new Map<MemberId, Progress>();
  for (const id of membersOf(core.log.membership)) {
    if (id !== core.id) peers.set(id, new Progress(id, nextIndex, core.options, now));
  }
  return peers;
}

/**
 * Fails all unconfirmed reads when this node stops leading. Uncommitted proposals stay in the log; a later
 * leader commits or overwrites them.
 */
function onLeadershipLost(core: RaftState, leader: Leader, now: Millis): void {
  for (const ref of leader.reads.takeAll()) {
    core.results.push({ type: 'unreadable', ref, leader: core.leader });
  }
  restartElectionTimer(core, now);
}
