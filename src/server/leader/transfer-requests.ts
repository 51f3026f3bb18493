/**
 * Transfers leadership on request (`POST /v1/transfer`). Writes wait until the next leader is known, so a transfer
 * begins only if the target can take over at once. If it fails anyway, this node continues to lead after at most one
 * election timeout (raft/elections/leadership-transfer.ts).
 */
import type { RaftResult } from '../../raft/contract/io.ts';
import type { Raft } from '../../raft/raft.ts';
import type { PeerStatus, RaftStatus } from '../../raft/status.ts';
import type { MemberId, Millis, RequestRef } from '../../raft/contract/types.ts';
import { nodeNameOf } from '../../wire/names/member-id.ts';
import type { LeaderView } from '../loop/leader-view.ts';
import type { ShortageTracker } from '../space/shortage-tracker.ts';
import type { TransferRequest } from '../loop/loop-types.ts';

/**
 * A leadership transfer is refused if the target lacks more committed entries than this. A healthy follower under full
 * load lacks a few dozen, and gets them within milliseconds.
 */
const MAX_LAG_ENTRIES = 1_000;
/**
 * The request id (`ref`) of the leadership transfers that `transferToAny` starts. Their results are ignored. The id
 * must differ from those in node/graceful-shutdown.ts and space/shortage-tracker.ts.
 */
const TRANSFER_TO_ANY_REF: RequestRef = 2;
const FIRST_REF: RequestRef = 3;

interface PendingTransfer extends TransferRequest {
  readonly target: MemberId;
  readonly since: Millis;
}

interface TransferRequestsParts {
  readonly raft: Raft;
  readonly view: LeaderView;
  readonly space: ShortageTracker;
  readonly maxSilentMs: Millis;
}

export class TransferRequests {
  readonly #raft: Raft;
  readonly #view: LeaderView;
  readonly #space: ShortageTracker;
  readonly #maxSilentMs: Millis;
  readonly #pending = new Map<RequestRef, PendingTransfer>();
  /**
   * Requests for a leadership transfer that the Raft core has finished, but that are not answered yet. The target may
   * still be running its election, so the response waits until the next leader is known.
   */
  readonly #undecided = new Set<PendingTransfer>();
  #nextRef = FIRST_REF;

  /** A follower that has sent nothing for longer than `maxSilentMs` cannot take over. */
  constructor({ raft, view, space, maxSilentMs }: TransferRequestsParts) {
    this.#raft = raft;
    this.#view = view;
    this.#space = space;
    this.#maxSilentMs = maxSilentMs;
  }

  begin(request: TransferRequest, now: Millis): void {
    const { self, leader, term } = this.#view;
    const reject = (reason: string): void => request.respond({ ok: false, reason });
    if (!this.#view.isLeader)
      return reject(
        leader === null
          ? 'there is no leader'
          : `${nodeNameOf(self)} is not the leader, ${nodeNameOf(leader)} is`,
      );
    if (request.to === nodeNameOf(self))
      return request.respond({ ok: true, leader: nodeNameOf(self), term, leaderlessMs: 0 });
    const target = this.#targetOf(request.to, now);
    if (typeof target === 'string') return reject(target);
    const ref = this.#nextRef;
    this.#nextRef += 1;
    this.#pending.set(ref, { ...request, target: target.id, since: now });
    this.#raft.step({ type: 'transfer', ref, to: target.id }, now);
  }

  /**
   * Transfers leadership to another node if this node leads. Called when this node's state differs from the majority's.
   */
  transferToAny(now: Millis): void {
    if (this.#view.isLeader) this.#raft.step({ type: 'transfer', ref: TRANSFER_TO_ANY_REF, to: null }, now);
  }

  /**
   * Returns the target of a transfer: the voter named `to`, or the most up-to-date voter if `to` is null. If that voter
   * cannot take over, returns the reason as a string.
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
    const [best] = voters
      .filter((peer) => this.#whyCannotTakeOver(peer, status, now) === null)
      .toSorted((a, b) => b.match - a.match);
    return (
      best ??
      `no node can take over: ${voters.map((peer) => this.#whyCannotTakeOver(peer, status, now)).join(', ')}`
    );
  }

  #whyCannotTakeOver(peer: PeerStatus, { committed }: RaftStatus, now: Millis): string | null {
    const { id, linkUp, contactAt, state, match } = peer;
    const name = nodeNameOf(id);
    if (!linkUp || this.#view.linkIdOf(id) === null)
      return `${name} is not reachable from ${nodeNameOf(this.#view.self)}`;
    // `timeoutMultiplier` is a factor from 1 to 3 that extends the timeout while packets are being lost or machines are
    // busy.
    if (now - contactAt >= this.#maxSilentMs * this.#raft.timeoutMultiplier(now))
      return `${name} has not answered for ${now - contactAt} ms`;
    if (state === 'snapshot') return `${name} is far behind and is fetching a snapshot`;
    if (committed - match > MAX_LAG_ENTRIES) return `${name} is ${committed - match} entries behind`;
    if (this.#space.shortMembers.includes(id)) return `${name} is short of disk space or memory`;
    return null;
  }

  onTransferEnded({ ref }: Extract<RaftResult, { type: 'transferred' }>, now: Millis): void {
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
      if (took) respond({ ok: true, leader: nodeNameOf(leader), term, leaderlessMs: now - since });
      else
        respond({
          ok: false,
          reason: `${nodeNameOf(target)} did not take over within ${now - since} ms; the leader is ${nodeNameOf(leader)}`,
        });
    }
    this.#undecided.clear();
  }
}
