import type { CatchUp, Core, PreCandidate } from '../state/core.ts';
import { entryBytes } from '../log/entry-tail.ts';
import type { Entry } from '../contract/entry.ts';
import type { PullReply } from '../contract/message.ts';
import { tally } from '../members/quorum.ts';
import { storeEntries } from '../state/store-entries.ts';
import { restartElectionTimer } from './timing.ts';
import { becomeFollower, becomePreCandidate } from './transitions.ts';
import type { MemberId, Millis, Position } from '../contract/types.ts';

/**
 * Lets a node that alone reaches a quorum, but whose log is too old to win an election, fetch the entries that it lacks
 * (constrained election; Omni-Paxos, NSDI 2023). Plain Raft never elects a leader in this situation: nobody votes for
 * A, and every node with a newer log reaches only A.
 *
 *   A  1@1 2@1 3@2              refused by B, whose log ends at 5@3; asks B for what follows 3@2
 *   B  1@1 2@1 3@1 4@1 5@3      has only 2@1 in common with A: sends 3@1 4@1 5@3
 *   A  1@1 2@1 3@1 4@1 5@3      takes all of it over in one step, and starts a new term
 *
 * Entries are compared as in an append. A never takes over a part that ends below its own last position.
 *
 * Why this is safe: B is not a leader. So A acknowledges nothing (`accepted` counts appends of a leader only), and
 * nothing is committed. It remains to show that A keeps everything that it has promised.
 *
 * 1. Log Matching: entries keep their index and term, and follow a position that both logs contain. Afterwards A's log
 *    equals B's up to there. No entry has a higher term than A. A candidate of that very term has no entry of it yet,
 *    so A, which now has one, refuses it for its log.
 * 2. No committed entry is removed. Let e of term t be committed with the help of A's acknowledgement. Then A holds e,
 *    and its last term is at least t. B's last position p is later than A's. If p is of term t, then so is A's last
 *    entry; both logs are prefixes of the log of t's leader, B's is longer, and nothing is removed. If p is of a later
 *    term u, then u's leader had e when it was elected, by the usual induction over terms (Raft §5.4.3). Its only step
 *    about a voter is "it still had e when it voted for u", and this argument extends it to voters that have fetched
 *    entries. So B's log, which equals the log of u's leader up to p, contains e. The same holds when a leader commits
 *    e later by counting an earlier acknowledgement.
 * 3. A may remove entries of the current term that it acknowledged and that could not commit by themselves (below the
 *    leader's no-op), and the leader of this term would still count them. So A starts a new term in the same write.
 *    That leader, if it still exists, learns of the new term from A's first answer.
 * 4. A's log only becomes newer, in the order that elections compare. So the votes that A gave remain justified
 *    (transition-laws.ts).
 *
 * Fetching begins only in the second pre-vote round without a leader, and only if the voters that refused A solely for
 * its log would give A a quorum. A has one pull in flight at a time, a reply is at most as large as an append, and a
 * lost pull is repeated in the next round.
 *
 * A voter that has compacted what A lacks cannot help, so A asks the next one. If all have, A gives up, because only
 * leaders offer snapshots. The cluster then waits until another connection works.
 */
const ROUNDS_ALONE_MIN = 2;

/**
 * Starts to fetch missing entries from a voter if they would let this node win the election. Returns true while entries
 * are being fetched; the caller must then not treat the pre-vote as lost.
 */
export function catchUpIfAlone(core: Core, role: PreCandidate): boolean {
  if (role.catchUp !== null) return true;
  if (core.roundsAlone < ROUNDS_ALONE_MIN || !wouldWin(core, role)) return false;
  const [from, goal] = furthest(role.ahead) ?? [];
  if (from === undefined || goal === undefined) return false;
  core.options.explain?.(
    { about: 'election', term: core.term, peer: from },
    'asks the peer for entries: this node alone reaches a majority, and its log is too old to win',
  );
  ask(core, { from, goal, asked: core.log.last, pulled: [] });
  return true;
}

function wouldWin(core: Core, role: PreCandidate): boolean {
  const votes = new Map(role.votes);
  for (const id of role.ahead.keys()) votes.set(id, true);
  return tally(core.log.membership, votes) === 'won';
}

function furthest(ahead: PreCandidate['ahead']): readonly [MemberId, Position] | null {
  let best: readonly [MemberId, Position] | null = null;
  for (const [id, end] of ahead) {
    if (end !== null && (best === null || isBeyond(end, best[1]))) best = [id, end];
  }
  return best;
}

function isBeyond(left: Position, right: Position): boolean {
  return left.term === right.term ? left.index > right.index : left.term > right.term;
}

export function onPullReply(core: Core, message: PullReply, now: Millis): void {
  const catchUp = core.role.kind === 'preCandidate' ? core.role.catchUp : null;
  if (catchUp === null || message.from !== catchUp.from || !isSame(message.asked, catchUp.asked)) return;
  const { prev, entries } = message;
  if (entries.length === 0 && prev.index === 0) return askAnother(core, message.from);
  if (!isSame(prev, catchUp.asked) && core.log.termAt(prev.index) !== prev.term) {
    // The two logs already differ at `prev`. Pull again from the last position that both logs can contain, so that each
    // pull moves further back in the log.
    const asked = core.log.lastWithTermAtMost(prev.index, prev.term);
    return asked === null ? giveUp(core) : ask(core, { ...catchUp, asked, pulled: [] });
  }
  const last = entries[entries.length - 1];
  if (last === undefined) return giveUp(core);
  restartElectionTimer(core, now);
  const pulled = isSame(prev, catchUp.asked) ? [...catchUp.pulled, ...entries] : entries;
  if (core.log.isAtLeast(last)) return keepForLater(core, { ...catchUp, asked: last, pulled });
  adopt(core, pulled, now);
  if (core.log.isAtLeast(catchUp.goal)) becomePreCandidate(core, now);
  else ask(core, { ...catchUp, asked: core.log.last, pulled: [] });
}

/**
 * Buffers pulled entries and pulls more. The buffered entries end before this node's log does, so storing them now
 * would make the log older. Gives up if the buffer exceeds `uncommittedBytesMax`, the most that a leader may leave
 * uncommitted.
 */
function keepForLater(core: Core, catchUp: CatchUp): void {
  let bytes = 0;
  for (const entry of catchUp.pulled) bytes += entryBytes(entry);
  if (bytes > core.options.uncommittedBytesMax) return giveUp(core);
  ask(core, catchUp);
}

function adopt(core: Core, entries: readonly Entry[], now: Millis): void {
  const cuts = entries.some(({ index, term }) => (core.log.termAt(index) ?? term) !== term);
  if (cuts) {
    becomeFollower(core, core.term + 1, null, now);
    becomePreCandidate(core, now).asked = true;
  }
  storeEntries(core, entries);
}

function ask(core: Core, catchUp: CatchUp): void {
  if (core.role.kind !== 'preCandidate') return;
  core.role.catchUp = catchUp;
  core.outbox.push({ type: 'pull', from: core.id, to: catchUp.from, term: core.term, after: catchUp.asked });
}

/** Tries the next voter, because the voter `than` has compacted the entries that this node needs. */
function askAnother(core: Core, than: MemberId): void {
  if (core.role.kind !== 'preCandidate') return;
  core.role.ahead.set(than, null);
  core.role.catchUp = null;
  catchUpIfAlone(core, core.role);
}

/** Stops fetching entries, for example because the voter has no more. The next pre-vote round starts over. */
function giveUp(core: Core): void {
  if (core.role.kind === 'preCandidate') core.role.catchUp = null;
}

function isSame(left: Position, right: Position): boolean {
  return left.index === right.index && left.term === right.term;
}
