/**
 * Chooses successors and transfers leadership, on request (`POST /v1/transfer`) or for a reason of this node.
 * Writes wait until the next leader is known, so a transfer begins only if the target can take over
 * immediately. If it fails anyway, this node continues to lead after at most one election timeout
 * (raft/elections/leadership-transfer.ts).
 */
import type { Millis } from '../../../base/clock.ts';
import type { RaftResult } from '../../../raft/contract/io.ts';
import type { MemberId, RequestRef } from '../../../raft/contract/types.ts';
import type { Raft } from '../../../raft/raft.ts';
import type { PeerStatus, RaftStatus } from '../../../raft/status.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';
import { leaderRankOf } from '../../../wire/names/zones.ts';
import type { PeerStability } from '../../cluster/placement/peer-stability.ts';
import type { LeaderView } from '../../contract/leader-view.ts';
import type { TransferRequest } from '../../contract/loop-types.ts';
import type { PressureTracker } from '../../maintenance/space/pressure-tracker.ts';

/**
 * A leadership transfer is rejected if the target lacks more committed entries than this. A healthy follower
 * under full load lacks a few dozen, and gets them within milliseconds.
 */
const MAX_LAG_ENTRIES = 1_000;
/**
 * The request id (`ref`) of the leadership transfers that `transferToAny` starts. This id and the next
 * must differ from those in loop/graceful-shutdown.ts and space/pressure-tracker.ts.
 */
const TRANSFER_TO_ANY_REF: RequestRef = 2;
const PREFERRED_ZONE_REF: RequestRef = 3;
const FIRST_REF: RequestRef = 4;

interface PendingTransfer extends TransferRequest {
  readonly target: MemberId;
  readonly since: Millis;
}

interface TransferRequestsParts {
  readonly raft: Raft;
  readonly view: LeaderView;
  readonly space: PressureTracker;
  readonly stability: PeerStability;
  readonly maxSilentMs: Millis;
}

export class TransferRequests {
  readonly #raft: Raft;
  readonly #view: LeaderView;
  readonly #space: PressureTracker;
  readonly #stability: PeerStability;
  readonly #maxSilentMs: Millis;
  /** The target of the transfer in progress. The Raft core runs one at a time. */
  #target: MemberId | null = null;
  readonly #pending = new Map<RequestRef, PendingTransfer>();
  /**
   * Requests for a leadership transfer that the Raft core has finished, but that are not completed yet. The
   * target may still be running its election, so the response waits until the next leader is known.
   */
  readonly #undecided = new Set<PendingTransfer>();
  #nextRef = FIRST_REF;

  /** A follower that has sent nothing for longer than `maxSilentMs` cannot take over. */
  constructor({ raft, view, space, stability, maxSilentMs }: TransferRequestsParts) {
    this.#raft = raft;
    this.#view = view;
    this.#space = space;
    this.#stability = stability;
    this.#maxSilentMs = maxSilentMs;
  }

  begin(request: TransferRequest, now: Millis): void {
    const { self, leader, term } = this.#view;
    const reject = (reason: string): void =>
      request.respond({ ok: false, code: 'TRANSFER_REJECTED', reason });
    if (!this.#view.isLeader) {
      return reject(
        leader === null
          ? 'there is no leader'
          : `${nodeNameOf(self)} is not the leader; the leader is ${nodeNameOf(leader)}`,
      );
    }
    if (request.to === nodeNameOf(self)) {
      return request.respond({ ok: true, leader: nodeNameOf(self), term, leaderlessMs: 0 });
    }
    const target = this.#targetOf(request.to, now);
    if (typeof target === 'string') return reject(target);
    const [preferred] = request.to === null ? [] : this.#preferredTo(target.id, now);
    if (preferred !== undefined) {
      return reject(
        `the placement would move leadership from ${request.to} to ${nodeNameOf(preferred.id)} immediately; ` +
          'choose a node in a preferred zone, or change the zones with quorate placement set --leader',
      );
    }
    const ref = this.#nextRef;
    this.#nextRef += 1;
    this.#pending.set(ref, { ...request, target: target.id, since: now });
    this.transferTo(target.id, ref, now);
  }

  /**
   * Transfers leadership to another node if this node leads. Called when this node's state differs from the
   * majority's.
   */
  transferToAny(now: Millis): void {
    if (this.#view.isLeader) this.transferTo(this.successor(now), TRANSFER_TO_ANY_REF, now);
  }

  /** Transfers leadership if the placement prefers the zone of a stable voter that has caught up. */
  transferToPreferredZone(isCaughtUp: (id: MemberId) => boolean, now: Millis): void {
    const ownRank = leaderRankOf(this.#raft.membership, this.#view.self);
    if (ownRank === 0) return;
    const target = this.#preferredTo(this.#view.self, now).find(({ id }) => isCaughtUp(id));
    if (target !== undefined) this.transferTo(target.id, PREFERRED_ZONE_REF, now);
  }

  /** Returns the stable followers whose zones the placement prefers to that of `member`, the best first. */
  #preferredTo(member: MemberId, now: Millis): readonly PeerStatus[] {
    const { membership } = this.#raft;
    const rank = leaderRankOf(membership, member);
    return this.#successors(now).filter(
      ({ id }) => leaderRankOf(membership, id) < rank && this.#stability.isStable(id, now),
    );
  }

  /** Starts a transfer. If `to` is null, the Raft core chooses any voter that responds. */
  transferTo(to: MemberId | null, ref: RequestRef, now: Millis): void {
    this.#raft.step({ type: 'transfer', ref, to }, now);
    this.#target = this.#raft.status().transferTarget;
  }

  /** Returns the best voter that can take over immediately; null if there is none. */
  successor(now: Millis): MemberId | null {
    return this.#successors(now)[0]?.id ?? null;
  }

  /**
   * Returns the voters that can take over immediately, the best first. Those that have responded lately come
   * first. If the placement has zones for the leader, stability and then the zone decide next. The longest
   * log decides the rest.
   */
  #successors(now: Millis): readonly PeerStatus[] {
    const status = this.#raft.status();
    const { membership } = status;
    const hasPreference = (membership.placement?.leaderZones.length ?? 0) > 0;
    const isLate = ({ contactAt }: PeerStatus): number => Number(now - contactAt >= this.#maxSilentMs / 2);
    const isUnstable = ({ id }: PeerStatus): number =>
      Number(hasPreference && !this.#stability.isStable(id, now));
    return status.peers
      .filter(
        (peer) => membership.voters.includes(peer.id) && this.#whyCannotTakeOver(peer, status, now) === null,
      )
      .toSorted(
        (a, b) =>
          isLate(a) - isLate(b) ||
          isUnstable(a) - isUnstable(b) ||
          leaderRankOf(membership, a.id) - leaderRankOf(membership, b.id) ||
          b.matchIndex - a.matchIndex,
      );
  }

  /**
   * Whether the peer has not responded for an election timeout, which is extended while packets are being
   * lost.
   */
  isUnresponsive({ contactAt }: PeerStatus, now: Millis): boolean {
    return now - contactAt >= this.#maxSilentMs * this.#raft.timeoutMultiplier(now);
  }

  /**
   * Returns the target of a transfer: the voter named `to`, or the best successor if `to` is null. If that
   * voter cannot take over, returns the reason as a string.
   */
  #targetOf(to: string | null, now: Millis): PeerStatus | string {
    const status = this.#raft.status();
    const voters = status.peers.filter(({ id }) => status.membership.voters.includes(id));
    if (to !== null) {
      const target = voters.find(({ id }) => nodeNameOf(id) === to);
      return target === undefined
        ? `${to} is not a voter`
        : (this.#whyCannotTakeOver(target, status, now) ?? target);
    }
    if (voters.length === 0) return `${nodeNameOf(status.id)} is the only voter`;
    const [best] = this.#successors(now);
    return (
      best ??
      `no eligible transfer target: ${voters.map((peer) => this.#whyCannotTakeOver(peer, status, now)).join(', ')}`
    );
  }

  #whyCannotTakeOver(peer: PeerStatus, { commitIndex }: RaftStatus, now: Millis): string | null {
    const { id, linkUp, contactAt, state, matchIndex, health } = peer;
    const name = nodeNameOf(id);
    if (!linkUp || this.#view.linkIdOf(id) === null) {
      return `${name} is not reachable from ${nodeNameOf(this.#view.self)}`;
    }
    if (this.isUnresponsive(peer, now)) return `${name} has not responded for ${now - contactAt} ms`;
    if (state === 'snapshot') return `${name} is lagging and is fetching a snapshot`;
    if (commitIndex - matchIndex > MAX_LAG_ENTRIES) {
      return `${name} is ${commitIndex - matchIndex} entries behind`;
    }
    if (health.isDiskDegraded) {
      return `${name} has a slow disk (retry after it logs "disk is no longer degraded")`;
    }
    if (!health.isCaughtUp) return `${name} is still applying committed entries`;
    if (this.#space.membersUnderPressure.includes(id)) return `${name} is low on disk space or memory`;
    return null;
  }

  onTransferEnded({ ref, ok }: Extract<RaftResult, { type: 'transferred' }>, now: Millis): void {
    // A transfer that a newer one has replaced ends while the newer one is in progress.
    if (this.#target !== null && this.#raft.status().transferTarget === null) {
      if (!ok) this.#stability.recordFailure(this.#target, now);
      this.#target = null;
    }
    const pending = this.#pending.get(ref);
    if (pending === undefined) return;
    this.#pending.delete(ref);
    this.#undecided.add(pending);
    this.leadershipChanged(now);
  }

  leadershipChanged(now: Millis): void {
    const { self, leader, term } = this.#view;
    if (leader === null) return;
    for (const { to, target, since, respond } of this.#undecided) {
      const took = leader === target || (to === null && leader !== self);
      if (took) {
        respond({ ok: true, leader: nodeNameOf(leader), term, leaderlessMs: now - since });
      } else {
        respond({
          ok: false,
          code: 'TIMEOUT',
          reason: `${nodeNameOf(target)} did not become leader within ${now - since} ms; the leader is ${nodeNameOf(leader)}`,
        });
      }
    }
    this.#undecided.clear();
  }
}
