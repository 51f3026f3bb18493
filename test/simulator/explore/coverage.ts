import type { RequestVote } from '../../../src/raft/contract/message.ts';
import type { ExploredNodeEvent, NodeState, NodeTransition } from './states.ts';

interface Step extends NodeTransition {
  readonly from: NodeState;
  readonly what: ExploredNodeEvent;
}

/**
 * Situations that an exploration can reach. Finding no violation says nothing about those that it did not
 * reach.
 */
const GOALS = {
  elected: ({ elected }) => elected.length > 0,
  electedInJoint: ({ elected, to }) => elected.length > 0 && isJoint(to),
  restartedInJoint: ({ what, to }) => what.type === 'crash' && isJoint(to),
  changeRequestedBeforeNoopCommit: ({ what, from }) => what.type === 'reconfigure' && !hasCommittedNoop(from),
  committedBelowJoint: (step) => commitsAsLeader(step) && isJoint(step.to),
  jointCommitted: (step) => commitsAsLeader(step) && isJoint(step.from) && !isJoint(step.to),
  leaderRemoved: (step) =>
    commitsAsLeader(step) &&
    step.to.commitIndex === step.to.log.length &&
    !step.to.membership.voters.includes(step.to.id),
  jointTruncated: (step) =>
    step.what.type === 'message' &&
    truncates(step) &&
    isJoint(step.from) &&
    step.to.membership.voters.join() !== step.from.membership.voters.join(),
  readConfirmed: ({ confirmedReads }) => confirmedReads > 0,
  readConfirmedInJoint: ({ confirmedReads, to }) => confirmedReads > 0 && isJoint(to),
  readAtNewLeader: (step) => readsAboveCommitIndex(step) && !hasCommittedNoop(step.from),
  readAtDeposedLeader: (step) => readsAboveCommitIndex(step) && hasCommittedNoop(step.from),
  pullAppendedJoint: (step) => isPullResponse(step) && !isJoint(step.from) && isJoint(step.to),
  pullTruncatedJoint: (step) =>
    isPullResponse(step) && truncates(step) && isJoint(step.from) && !isJoint(step.to),
  transferTimedOut: ({ from, to }) => from.isTransferring && to.leads && !to.isTransferring,
  transferVoteInTime: (step) => transferVoteOf(step) !== null && step.from.leads && step.from.isTransferring,
  transferVoteAfterTimeout: (step) =>
    transferVoteOf(step) !== null && step.from.leads && !step.from.isTransferring,
  transferVoteLacksCommitted: (step) =>
    (transferVoteOf(step)?.lastLog.index ?? Infinity) < step.from.commitIndex,
} satisfies Record<string, (step: Step) => boolean>;

export type CoverageGoal = keyof typeof GOALS;

/** A goal that was never reached is absent. */
export type CoverageCounts = Readonly<Partial<Record<CoverageGoal, number>>>;

/** Counts the transitions that reach each goal. */
export class Coverage {
  readonly #goalsOf = new Map<NodeTransition, readonly string[]>();
  readonly #counts = new Map<string, number>();

  record(from: NodeState, what: ExploredNodeEvent, transition: NodeTransition): void {
    let goals = this.#goalsOf.get(transition);
    if (goals === undefined) {
      const step = { ...transition, from, what };
      goals = Object.entries(GOALS).flatMap(([goal, isReached]) => (isReached(step) ? [goal] : []));
      this.#goalsOf.set(transition, goals);
    }
    for (const goal of goals) this.#counts.set(goal, (this.#counts.get(goal) ?? 0) + 1);
  }

  counts(): CoverageCounts {
    return Object.fromEntries(this.#counts);
  }
}

function isJoint({ membership }: NodeState): boolean {
  return membership.outgoing.length > 0;
}

/** The label of a no-op entry is only its term. */
function hasCommittedNoop({ log, commitIndex, term }: NodeState): boolean {
  return log.slice(0, commitIndex).includes(String(term));
}

function commitsAsLeader({ from, to }: Step): boolean {
  return from.leads && to.term === from.term && to.commitIndex > from.commitIndex;
}

function truncates({ from, to }: Step): boolean {
  return from.log.some((label, at) => to.log[at] !== label);
}

function readsAboveCommitIndex({ what, from }: Step): boolean {
  return what.type === 'read' && what.minIndex > from.commitIndex;
}

/**
 * Returns the vote request that the step delivers, if it belongs to a transfer and has a newer term;
 * otherwise null.
 */
function transferVoteOf({ what, from }: Step): RequestVote | null {
  if (what.type !== 'message' || what.message.type !== 'vote') return null;
  return what.message.reason === 'transfer' && what.message.term > from.term ? what.message : null;
}

function isPullResponse({ what }: Step): boolean {
  return what.type === 'message' && what.message.type === 'pullResponse';
}
