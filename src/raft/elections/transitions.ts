import { invariant } from '../contract/assert.ts';
import { Backlog } from '../state/backlog.ts';
import type { Candidate, Core, Follower, Leader, PreCandidate } from '../state/core.ts';
import { Progress } from '../state/progress.ts';
import { membersOf } from '../members/quorum.ts';
import { ReadBarriers } from '../state/reads.ts';
import { cancelEarlyCampaign, restartElectionTimer } from './campaign-timer.ts';
import type { MemberId, Millis, Term } from '../contract/types.ts';

/**
 * All changes of role:
 *
 *              timeout            pre-vote won             vote won
 *   follower ───────────▶ pre-candidate ─────▶ candidate ─────▶ leader
 *      ▲         timeoutNow (transfer) ────────────▲              │
 *      └── higher term, a leader's message, a lost election, no quorum
 */
export function newFollower(now: Millis): Follower {
  return {
    kind: 'follower',
    accepted: 0,
    leaderCommitted: null,
    acked: 0,
    ackedAt: now,
    ackOwed: false,
    readSeq: 0,
    inTime: { sentAt: -Infinity, heardAt: now },
    snapshotOffered: false,
    voteOwedTo: null,
  };
}

/**
 * Makes this node a follower in `term`. The vote is cleared only if `term` is higher than the current term, so that
 * this node never votes twice in one term.
 *
 * The election timer restarts only if this node was the leader. If every new term restarted the timer, a candidate that
 * cannot win could keep delaying a node that can.
 */
export function becomeFollower(core: Core, term: Term, leader: MemberId | null, now: Millis): Follower {
  invariant(term >= core.term, 'terms never fall');
  if (term > core.term) core.votedFor = null;
  core.term = term;
  core.leader = leader;
  cancelEarlyCampaign(core);
  if (core.role.kind === 'leader') leaveLeadership(core, core.role, now);
  const follower = newFollower(now);
  core.role = follower;
  return follower;
}

/**
 * Starts a pre-vote round, which changes no durable state. Forgets the old leader, so that this node can grant the
 * pre-votes of other nodes.
 */
export function becomePreCandidate(core: Core, now: Millis): PreCandidate {
  invariant(core.role.kind !== 'leader', 'a leader does not campaign');
  core.leader = null;
  const role: PreCandidate = {
    kind: 'preCandidate',
    since: core.role.kind === 'preCandidate' ? core.role.since : now,
    votes: new Map([[core.id, true]]),
    asked: false,
    ahead: new Map(),
    catchUp: null,
  };
  core.role = role;
  return role;
}

export function becomeCandidate(
  core: Core,
  reason: Candidate['reason'],
  preVoters: readonly MemberId[],
  now: Millis,
): Candidate {
  invariant(core.role.kind !== 'leader', 'a leader does not campaign');
  const preVoteMs = core.role.kind === 'preCandidate' ? distanceMs(core, core.role.since, now) : 0;
  core.term += 1;
  core.options.explain?.(
    { about: 'election', term: core.term },
    `election begins: ${reason === 'transfer' ? 'the leader hands over to this node' : 'a majority granted the pre-vote'}`,
  );
  if (reason === 'transfer') core.handoverTerm = core.term;
  core.votedFor = core.id;
  core.leader = null;
  restartElectionTimer(core, now);
  const role: Candidate = {
    kind: 'candidate',
    reason,
    votes: new Map(),
    asked: false,
    voteDurableAt: now,
    preVoteMs,
    preVoters,
  };
  core.role = role;
  return role;
}

/**
 * Makes this node the leader and appends a no-op entry. Committing the no-op tells the new leader which earlier entries
 * are committed (thesis §6.4).
 */
export function becomeLeader(core: Core, now: Millis): Leader {
  const { durable } = core.writes;
  invariant(core.role.kind === 'candidate', 'only a candidate becomes leader');
  // Extend the first CheckQuorum deadline by the time that the election took: distant or slow peers need as long to
  // answer an append as they needed to vote.
  const ballotMs = distanceMs(core, core.role.voteDurableAt, now);
  invariant(durable.term === core.term && durable.votedFor === core.id, 'a leader has its own vote on disk');
  const noopIndex = core.log.lastIndex + 1;
  core.log.append({ kind: 'noop', index: noopIndex, term: core.term, termId: core.options.termId ?? 0 });
  const role: Leader = {
    kind: 'leader',
    noopIndex,
    peers: peersFrom(core, noopIndex, now),
    reads: new ReadBarriers(),
    backlog: new Backlog(),
    quorumDeadline: now + ballotMs + core.options.electionTimeoutMaxMs,
    quorumMatch: 0,
    progressAt: now,
    abdicating: false,
  };
  role.backlog.add(noopIndex, 0, now);
  core.roundsAlone = 0;
  core.leader = core.id;
  core.role = role;
  return role;
}

/**
 * Returns how long the peers took to answer a request sent at `askedAt`. Callers extend timeouts by this time. It is
 * capped at one election timeout, because a longer time means that this process was paused, perhaps for hours.
 */
function distanceMs({ options }: Core, askedAt: Millis, now: Millis): Millis {
  return Math.min(now - askedAt, options.electionTimeoutMaxMs);
}

function peersFrom(core: Core, next: number, now: Millis): Map<MemberId, Progress> {
  const peers = new Map<MemberId, Progress>();
  for (const id of membersOf(core.log.membership)) {
    if (id !== core.id) peers.set(id, new Progress(id, next, core.options, now));
  }
  return peers;
}

/**
 * Fails all unconfirmed reads when this node stops leading. Uncommitted proposals stay in the log; a later leader
 * commits or overwrites them.
 */
function leaveLeadership(core: Core, leader: Leader, now: Millis): void {
  for (const ref of leader.reads.abandon())
    core.settled.push({ type: 'unreadable', ref, leader: core.leader });
  restartElectionTimer(core, now);
}
