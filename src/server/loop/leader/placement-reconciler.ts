/**
 * The leader's regular check of its members. It promotes learners, gives the votes to the members that the
 * placement asks for (placement/choose-voters.ts), and transfers leadership to a more preferred zone. Without
 * a placement it runs only while there is a learner.
 */
import type { Millis } from '../../../base/clock.ts';
import type { DecisionLogger } from '../../../raft/contract/io.ts';
import type { LogIndex, MemberId } from '../../../raft/contract/types.ts';
import type { Raft } from '../../../raft/raft.ts';
import type { PeerStatus, RaftStatus } from '../../../raft/status.ts';
import { type MemberCondition, nextMembership } from '../../cluster/placement/choose-voters.ts';
import type { PeerStability } from '../../cluster/placement/peer-stability.ts';
import type { LeaderView } from '../../contract/leader-view.ts';
import type { PressureTracker } from '../../maintenance/space/pressure-tracker.ts';
import { NEVER, type Timer, type TimerQueue } from '../../scheduling/timer-queue.ts';
import type { TransferRequests } from './transfer-requests.ts';

/**
 * The interval between checks. A member counts as caught up if it reports so (raft/state/apply-progress.ts),
 * and has every entry that was committed at the previous check. A member on a slow link cannot know the
 * latter.
 */
const CHECK_INTERVAL_MS: Millis = 500;

const UNKNOWN: MemberCondition = { isConnected: false, isCaughtUp: false, isAbsent: false, isFit: false };

interface PlacementReconcilerParts {
  readonly raft: Raft;
  readonly view: LeaderView;
  readonly space: PressureTracker;
  readonly stability: PeerStability;
  readonly transfers: TransferRequests;
  readonly timers: TimerQueue;
  readonly explain: DecisionLogger | undefined;
}

export class PlacementReconciler {
  readonly #parts: PlacementReconcilerParts;
  readonly #timer: Timer;
  /** The commit index at the previous check. */
  #committed: LogIndex = Number.POSITIVE_INFINITY;

  constructor(parts: PlacementReconcilerParts) {
    this.#parts = parts;
    this.#timer = parts.timers.add((now, pausedMs) => this.#check(now, pausedMs));
  }

  onMembersChanged(now: Millis): void {
    this.#restartCheckTimer(now + CHECK_INTERVAL_MS);
  }

  onLeadershipChanged(now: Millis): void {
    this.#restartCheckTimer(now);
  }

  /** Whether the peer responds, and has every entry that was committed at the last check, or else now. */
  isCaughtUp(id: MemberId, now: Millis): boolean {
    const { raft, view, transfers } = this.#parts;
    const { peers, commitIndex } = raft.status();
    const peer = peers.find((each) => each.id === id);
    if (peer === undefined || view.linkIdOf(id) === null || transfers.isUnresponsive(peer, now)) return false;
    return hasCaughtUp(peer, Math.min(this.#committed, commitIndex));
  }

  #restartCheckTimer(firstAt: Millis): void {
    const { raft, view } = this.#parts;
    const { learners, placement } = raft.membership;
    this.#committed = Number.POSITIVE_INFINITY;
    this.#timer.at = view.isLeader && (learners.length > 0 || placement !== undefined) ? firstAt : NEVER;
  }

  #check(now: Millis, pausedMs: Millis): void {
    const { raft, stability, transfers, explain } = this.#parts;
    this.#timer.runBy(now + CHECK_INTERVAL_MS);
    const status = raft.status();
    // After a pause of this process, every peer seems to have been unresponsive.
    if (pausedMs === 0) {
      for (const peer of status.peers) {
        const isUnresponsive = transfers.isUnresponsive(peer, now);
        if (isUnresponsive) stability.recordOutage(peer.id, peer.contactAt, now);
        if (isUnresponsive || peer.health.isDiskDegraded) stability.recordTrouble(peer.id, now);
      }
    }
    const conditions = new Map(status.peers.map((peer) => [peer.id, this.#conditionOf(peer, status, now)]));
    const conditionOf = (id: MemberId): MemberCondition => conditions.get(id) ?? UNKNOWN;
    this.#committed = status.commitIndex;
    if (!status.mayReconfigure) return;
    const next = nextMembership(status.membership, status.id, conditionOf);
    if (next === null) return transfers.transferToPreferredZone((id) => conditionOf(id).isCaughtUp, now);
    explain?.({ about: 'members' }, next.reason);
    raft.step({ type: 'reconfigure', membership: next.membership }, now);
  }

  #conditionOf(peer: PeerStatus, { membership }: RaftStatus, now: Millis): MemberCondition {
    const { view, space, stability, transfers } = this.#parts;
    const { id, contactAt, progressAt } = peer;
    const absentMs = Math.max(stability.unresponsiveMs(id, contactAt, now), now - progressAt);
    return {
      isConnected: view.linkIdOf(id) !== null,
      isCaughtUp: hasCaughtUp(peer, this.#committed),
      isAbsent: absentMs >= (membership.placement?.replaceAfterMs ?? Infinity),
      isFit:
        !transfers.isUnresponsive(peer, now) &&
        !space.membersUnderPressure.includes(id) &&
        stability.isLongConnected(id, now),
    };
  }
}

function hasCaughtUp({ linkUp, matchIndex, health }: PeerStatus, through: LogIndex): boolean {
  if (!health.isCaughtUp) return false;
  // `matchIndex` is 0 until the peer has responded to this leader.
  return linkUp && matchIndex > 0 && matchIndex >= through;
}
