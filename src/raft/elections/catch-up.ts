import { invariant } from '../../base/assert.ts';
import type { Millis } from '../../base/clock.ts';
import type { Entry } from '../contract/entry.ts';
import type { PullResponse } from '../contract/message.ts';
import type { LogPosition, MemberId } from '../contract/types.ts';
import { entryBytes } from '../log/entry-tail.ts';
import { tallyVotes } from '../members/quorum.ts';
import type { CatchUpState, PreCandidate, RaftState } from '../state/raft-state.ts';
import { storeEntries } from '../state/store-entries.ts';
import { restartElectionTimer } from './campaign-timer.ts';
import { becomeFollower, becomePreCandidate } from './role-transitions.ts';

/**
 * Lets a node fetch missing entries from a voter, so that the node can win an election (constrained election;
 * Omni-Paxos, NSDI 2023). This is needed when a partial partition leaves node A as the only node that reaches
 * a quorum, and A's log is outdated. Plain Raft then elects no leader: the voters reject A, and the other
 * nodes reach only A. In the example, entries are written as index@term:
 *
 *   A  1@1 2@1 3@2              B rejects A's pre-vote; A asks B for the entries after 3@2
 *   B  1@1 2@1 3@1 4@1 5@3      the logs match only up to 2@1, so A asks again and B sends 3@1 4@1 5@3
 *   A  1@1 2@1 3@1 4@1 5@3      A replaces its conflicting entry in one step, and starts a new term
 *
 * A resolves conflicts as it does for an append. A stores the fetched entries only once they make its log
 * newer.
 *
 * Why this is safe: A does not treat B as a leader, so A acknowledges none of the fetched entries and commits
 * nothing. A also keeps all of its earlier promises:
 *
 * 1. Log Matching holds. The entries keep their index and term, and follow an entry that both logs contain.
 *    So A's log equals B's log up to the last fetched entry. No fetched entry has a term above A's current
 *    term. If A fetched an entry of the current term, A rejects all candidates in that term: a candidate has
 *    no entry of its own term yet, so its log is older than A's.
 * 2. No committed entry is removed. Suppose that the leader of term t commits an entry e of term t, and
 *    thereby all earlier entries, with A's acknowledgement. Then A has e, and A's last term is at least t.
 *    The last fetched entry p is newer than A's last entry. There are two cases:
 *    - p has term t. Then A's last entry has term t too. Both logs are prefixes of the log of t's leader, and
 *      B's log is longer. Nothing is removed.
 *    - p has a later term u. Then u's leader had e when it was elected, by induction over terms
 *      (Raft §5.4.3). That proof needs voters to keep e until they vote, which this argument shows for voters
 *      that fetched entries. B's log equals the log of u's leader up to p, so B's log contains e, and no
 *      fetched entry conflicts with e.
 *    The argument also holds if the leader commits e only after the fetch, by counting A's earlier acknowledgement.
 * 3. A may remove entries that it acknowledged to the current leader but that could not be committed yet,
 *    because they precede the leader's no-op. That leader would still count A's acknowledgement. So whenever
 *    A removes entries, it starts a new term in the same write. A's next response to that leader makes the
 *    leader step down.
 * 4. A's log only becomes more up to date (Raft §5.4.1), so A's earlier votes remain valid.
 *    `storePulledEntries` asserts this.
 *
 * A starts fetching no earlier than its second pre-vote round without a leader (`MIN_LEADERLESS_ROUNDS`), and
 * only if a newer log would win it a quorum. A has one pull request in flight at a time, and starts over in
 * the next round if a request is lost. A response is at most as large as an append.
 *
 * If a voter has compacted the entries that A lacks, A asks the next voter. If all voters have compacted
 * them, A gives up, because only leaders offer snapshots. The cluster then has no leader until another
 * connection recovers.
 */
const MIN_LEADERLESS_ROUNDS = 2;

/**
 * Starts to fetch missing entries from a voter if they would let this node win the election. `role.catchUp`
 * is set while the entries are being fetched.
 */
export function startCatchUpIfNeeded(core: RaftState, role: PreCandidate): void {
  if (role.catchUp !== null) return;
  if (core.leaderlessRounds < MIN_LEADERLESS_ROUNDS || !wouldWinAfterCatchUp(core, role)) return;
  const voter = mostUpToDateVoter(role.ahead);
  if (voter === null) return;
  const [from, goal] = voter;
  core.options.explain?.(
    { about: 'election', term: core.currentTerm, peer: from },
    'pulling entries from peer: only this node can reach a quorum, but its log is out of date',
  );
  sendPull(core, { from, goal, after: core.log.last, pulled: [] });
}

function wouldWinAfterCatchUp(core: RaftState, role: PreCandidate): boolean {
  const votes = new Map(role.votes);
  for (const id of role.ahead.keys()) votes.set(id, true);
  return tallyVotes(core.log.membership, votes) === 'won';
}

function mostUpToDateVoter(ahead: PreCandidate['ahead']): readonly [MemberId, LogPosition] | null {
  let best: readonly [MemberId, LogPosition] | null = null;
  for (const [id, end] of ahead) {
    if (end !== null && (best === null || isMoreUpToDate(end, best[1]))) best = [id, end];
  }
  return best;
}

function isMoreUpToDate(left: LogPosition, right: LogPosition): boolean {
  return left.term === right.term ? left.index > right.index : left.term > right.term;
}

/**
 * Handles a voter's response with missing entries. Stores the entries if they make this log more up to date.
 * Then requests more, or starts a new pre-vote round if the log has reached the voter's.
 */
export function onPullResponse(core: RaftState, message: PullResponse, now: Millis): void {
  const catchUp = core.role.kind === 'preCandidate' ? core.role.catchUp : null;
  if (catchUp === null || message.from !== catchUp.from || !isSamePosition(message.after, catchUp.after)) {
    return;
  }
  const { prevLog, entries } = message;
  const isCompacted = entries.length === 0 && prevLog.index === 0;
  if (isCompacted) return pullFromAnotherVoter(core, message.from);
  if (!isSamePosition(prevLog, catchUp.after) && core.log.termAt(prevLog.index) !== prevLog.term) {
    // This node's log differs from the voter's log at `prevLog`. Ask again from the last earlier position at
    // which the logs can match.
    const after = core.log.lastWithTermAtMost(prevLog.index, prevLog.term);
    if (after === null) return abortCatchUp(core);
    return sendPull(core, { ...catchUp, after, pulled: [] });
  }
  const last = entries[entries.length - 1];
  if (last === undefined) return abortCatchUp(core);
  restartElectionTimer(core, now);
  const pulled = isSamePosition(prevLog, catchUp.after) ? [...catchUp.pulled, ...entries] : entries;
  if (core.log.isAtLeastAsNewAs(last)) return bufferAndPullMore(core, { ...catchUp, after: last, pulled });
  storePulledEntries(core, pulled, now);
  if (core.log.isAtLeastAsNewAs(catchUp.goal)) becomePreCandidate(core, now);
  else sendPull(core, { ...catchUp, after: core.log.last, pulled: [] });
}

/**
 * Buffers the entries fetched from a voter so far, and requests more. The entries cannot be stored yet,
 * because they would not make this node's log more up to date. Gives up if the buffer exceeds
 * `maxUncommittedBytes`, which is the limit for a leader's uncommitted entries.
 */
function bufferAndPullMore(core: RaftState, catchUp: CatchUpState): void {
  let bytes = 0;
  for (const entry of catchUp.pulled) bytes += entryBytes(entry);
  if (bytes > core.options.maxUncommittedBytes) return abortCatchUp(core);
  sendPull(core, catchUp);
}

/**
 * Stores entries that were fetched from a voter. If that removes conflicting entries, this node first starts
 * a new term (point 3 of the safety argument above).
 */
export function storePulledEntries(core: RaftState, entries: readonly Entry[], now: Millis): void {
  const { last } = core.log;
  const truncates = entries.some(({ index, term }) => (core.log.termAt(index) ?? term) !== term);
  if (truncates) {
    becomeFollower(core, core.currentTerm + 1, null, now);
    const role = becomePreCandidate(core, now);
    // Request no pre-votes yet. The caller starts a new round once it has fetched all missing entries.
    role.hasSentRequests = true;
  }
  // Stop counting late votes for an earlier candidacy. They were cast for the old log, and the new entries
  // may change the membership by which they would be counted.
  core.overdueCandidacy = null;
  storeEntries(core, entries);
  invariant(
    core.log.isAtLeastAsNewAs(last),
    'the log must not regress while there is no leader (Raft §5.4.1)',
  );
}

function sendPull(core: RaftState, catchUp: CatchUpState): void {
  if (core.role.kind !== 'preCandidate') return;
  core.role.catchUp = catchUp;
  core.outbox.push({
    type: 'pull',
    from: core.id,
    to: catchUp.from,
    term: core.currentTerm,
    after: catchUp.after,
  });
}

/**
 * Asks another voter for the missing entries. `previous` is the previous voter, which has compacted those
 * entries.
 */
function pullFromAnotherVoter(core: RaftState, previous: MemberId): void {
  if (core.role.kind !== 'preCandidate') return;
  core.role.ahead.set(previous, null);
  core.role.catchUp = null;
  startCatchUpIfNeeded(core, core.role);
}

/** Stops fetching entries, for example because the voter has no more. The next pre-vote round starts over. */
function abortCatchUp(core: RaftState): void {
  if (core.role.kind === 'preCandidate') core.role.catchUp = null;
}

function isSamePosition(left: LogPosition, right: LogPosition): boolean {
  return left.index === right.index && left.term === right.term;
}
