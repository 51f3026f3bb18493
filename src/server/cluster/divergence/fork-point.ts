/**
 * Decides from the outlines of two logs whether the history has forked, and which node must stop. Pure
 * functions.
 *
 * Logs often differ without a fork: a deposed leader has entries that were never committed. A fork needs one
 * of these proofs, none of which can occur while a majority keeps its data. Runs are written as first
 * index@term:
 *
 *   proof                                               one log                other log
 *   a term has two leaders (Election Safety)            1@1 5@2 with id 71     1@1 5@2 with id 93
 *   both nodes have committed the differing index       1@1, 9 committed       1@1 5@2, 5 committed
 *   one has committed it, and the other has an entry    1@1, 9 committed,      1@1 5@2
 *   of that node's term or later (Leader Completeness)  now in term 1
 *
 * Each proof holds whenever the two outlines were made, so an outdated outline never causes a false alarm.
 */
import type { LogIndex, LogOutline, MemberId, TermRun } from '../../../raft/contract/types.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';

/**
 * Returns the first index at which the two logs differ, if that is proof of a fork. Otherwise returns null,
 * also if the outlines have no index in common.
 */
export function findForkPoint(one: LogOutline, other: LogOutline): LogIndex | null {
  const differing = firstDifference(one, other);
  const twoLeadersAt = firstTermWithTwoLeaders(one, other);
  if (twoLeadersAt !== null) return Math.min(twoLeadersAt, differing ?? twoLeadersAt);
  if (differing === null) return null;
  return lacksCommittedEntry(one, other, differing) || lacksCommittedEntry(other, one, differing)
    ? differing
    : null;
}

function lacksCommittedEntry(log: LogOutline, other: LogOutline, differing: LogIndex): boolean {
  if (differing > other.commitIndex) return false;
  return differing <= log.commitIndex || (log.terms.at(-1)?.term ?? 0) >= other.term;
}

/** Returns the first index that both outlines cover, and at which their terms differ. */
function firstDifference(one: LogOutline, other: LogOutline): LogIndex | null {
  const lastIndex = Math.min(one.lastIndex, other.lastIndex);
  let left = 0;
  let right = 0;
  for (;;) {
    const a = one.terms[left];
    const b = other.terms[right];
    if (a === undefined || b === undefined) return null;
    const from = Math.max(a.from, b.from);
    if (from > lastIndex) return null;
    const aEnd = one.terms[left + 1]?.from ?? Infinity;
    const bEnd = other.terms[right + 1]?.from ?? Infinity;
    if (from < Math.min(aEnd, bEnd) && a.term !== b.term) return from;
    if (aEnd <= bEnd) left += 1;
    else right += 1;
  }
}

/** Returns the first index of the first term that has a different leader in each log. */
function firstTermWithTwoLeaders(one: LogOutline, other: LogOutline): LogIndex | null {
  const byTerm = new Map(other.terms.map((run) => [run.term, run]));
  for (const run of one.terms) {
    const rival = byTerm.get(run.term);
    if (rival === undefined || run.id === 0 || rival.id === 0) continue;
    if (rival.id !== run.id) return Math.min(run.from, rival.from);
  }
  return null;
}

/** Whether both runs were written by the same leader. Logs that end with such runs cannot have forked. */
export function isSameTermRun(one: TermRun, other: TermRun | undefined): boolean {
  return one.term === other?.term && one.id === other.id;
}

/**
 * Whether the node with the outline `own` must stop, after a fork at `index`. For one pair of outlines it is
 * never true for both nodes. The first row that tells the sides apart decides:
 *
 *   the side stops that                                  because
 *   still has the voters of the fork, while the other    it is an old copy, and counts the votes of former members
 *   has new ones that can form a majority without it,
 *   or while it is the only voter
 *   has no leader                                        the other side has a majority
 *   has fewer voters, if both have a leader              a lone old copy may have been given members of its own
 *   has the lower term id, if both keep their leader     a node runs twice, and one of the two sides has to stop
 *
 * `isLasting` says that the fork has been known for longer than a node believes in a leader that is gone.
 */
export function mustStopAfterFork(
  own: LogOutline,
  other: LogOutline,
  index: LogIndex,
  isLasting: boolean,
): boolean {
  const hasChanged = ({ votersIndex }: LogOutline): boolean => votersIndex >= index;
  if (hasChanged(own) !== hasChanged(other)) {
    const isAlone = (hasChanged(own) ? other : own).voters.length === 1;
    if (isAlone || haveDisjointMajorities(own.voters, other.voters)) return hasChanged(other);
  }
  if (!own.hasLeader || !other.hasLeader) return other.hasLeader;
  if (own.voters.length !== other.voters.length) return own.voters.length < other.voters.length;
  const idOf = ({ terms }: LogOutline): number => terms.findLast(({ from }) => from <= index)?.id ?? 0;
  return isLasting && idOf(own) < idOf(other);
}

/**
 * Whether a majority of one list of voters can have no node in common with a majority of the other. A node
 * whose disk was replaced has a new member id, but is still one node.
 */
function haveDisjointMajorities(one: readonly MemberId[], other: readonly MemberId[]): boolean {
  return majorityOf(one) + majorityOf(other) <= new Set([...one, ...other].map(nodeNameOf)).size;
}

function majorityOf({ length }: readonly MemberId[]): number {
  return (length >> 1) + 1;
}
