/**
 * The leader promotes or removes learners automatically:
 *
 * - A learner that has caught up becomes a voter. If it were promoted earlier, commits might have to wait for it (Raft
 *   dissertation, section 4.2.1). If a voter has the same node name, the learner replaces that voter.
 * - A learner is removed if the voter that it was meant to replace is connected again.
 */
import type { DecisionLogger } from '../../raft/contract/io.ts';
import type { Membership } from '../../raft/contract/membership.ts';
import type { Raft } from '../../raft/raft.ts';
import type { PeerStatus, RaftStatus } from '../../raft/status.ts';
import type { LogIndex, MemberId, Millis } from '../../raft/contract/types.ts';
import { nodeNameOf } from '../../wire/names/member-id.ts';
import type { LeaderView } from '../loop/leader-view.ts';
import { NEVER, type Timer, type TimerQueue } from '../scheduling/timer-queue.ts';

/**
 * The interval between checks of the learners. A learner counts as caught up if it has every entry that was committed
 * at the time of the previous check.
 */
const CHECK_INTERVAL_MS: Millis = 500;

interface LearnerPromoterParts {
  readonly raft: Raft;
  readonly view: LeaderView;
  readonly timers: TimerQueue;
  readonly explain: DecisionLogger | undefined;
}

export class LearnerPromoter {
  readonly #parts: LearnerPromoterParts;
  readonly #timer: Timer;
  /** The commit index at the previous check. */
  #committed: LogIndex = Number.POSITIVE_INFINITY;

  constructor(parts: LearnerPromoterParts) {
    this.#parts = parts;
    this.#timer = parts.timers.add((now) => this.#promoteOrRemoveLearner(now));
  }

  onMembersChanged(now: Millis): void {
    this.#restartCheckTimer(now + CHECK_INTERVAL_MS);
  }

  onLeadershipChanged(now: Millis): void {
    this.#restartCheckTimer(now);
  }

  #restartCheckTimer(firstAt: Millis): void {
    const { raft, view } = this.#parts;
    this.#committed = Number.POSITIVE_INFINITY;
    this.#timer.at = view.isLeader && raft.membership.learners.length > 0 ? firstAt : NEVER;
  }

  /** Proposes the promotion or removal of a learner if one is due. */
  #promoteOrRemoveLearner(now: Millis): void {
    const { raft, view, explain } = this.#parts;
    this.#timer.runBy(now + CHECK_INTERVAL_MS);
    const status = raft.status();
    const next = nextMembership(status, this.#committed, (id) => view.linkIdOf(id) !== null);
    this.#committed = status.committed;
    if (next === null || !status.mayReconfigure) return;
    const isPromotion = next.voters !== status.membership.voters;
    explain?.(
      { about: 'members' },
      isPromotion
        ? 'a learner has caught up: it becomes a voter'
        : 'removing a learner: the voter with the same name is back',
    );
    raft.step({ type: 'reconfigure', membership: next }, now);
  }
}

interface LearnerProgress extends Pick<RaftStatus, 'membership'> {
  readonly peers: readonly Pick<PeerStatus, 'id' | 'match' | 'linkUp'>[];
}

/** Returns the membership with one learner promoted or removed, or null if all learners stay as they are. */
export function nextMembership(
  { membership, peers }: LearnerProgress,
  committed: LogIndex,
  isUp: (id: MemberId) => boolean,
): Membership | null {
  const { voters, learners } = membership;
  const unneeded = learners.find((id) =>
    voters.some((voter) => nodeNameOf(voter) === nodeNameOf(id) && isUp(voter)),
  );
  if (unneeded !== undefined) return { ...membership, learners: learners.filter((id) => id !== unneeded) };
  const ready = peers.find(({ id, match, linkUp }) => learners.includes(id) && linkUp && match >= committed);
  if (ready === undefined) return null;
  return {
    ...membership,
    voters: [...voters.filter((id) => nodeNameOf(id) !== nodeNameOf(ready.id)), ready.id].toSorted(),
    learners: learners.filter((id) => id !== ready.id),
  };
}
