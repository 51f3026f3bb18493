/**
 * Carries out the changes of members that clients ask for, over HTTP or the etcd API. On the leader, a change waits for
 * the one before it, and is answered when its final membership is committed. A follower forwards the change:
 *
 *   the leader                          the follower
 *   has committed it, or refuses it     passes the answer on, once its own list of members shows the change
 *   no longer leads, and has not begun  asks the next leader
 *   disconnects, or does not answer     reports the outcome `unknown`, and never sends the change again
 *
 * Both nodes check the client's rights. The node that the client has asked writes the audit record.
 */
import type { Sender } from '../../../kv/contract/principal.ts';
import type { MemberId, Millis } from '../../../raft/contract/types.ts';
import type { Raft } from '../../../raft/raft.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { MEMBER_REFUSALS, type MemberChange } from '../../../wire/messages/member-change.ts';
import type { MemberChangeResult, PeerMessage } from '../../../wire/messages/peer-protocol.ts';
import { Deferred } from '../../runtime/host/deferred.ts';
import type { HostClock } from '../../runtime/host/node-host.ts';
import type { LeaderView } from '../../runtime/core/leader-view.ts';
import { checkMemberChange, isChangeApplied } from './member-change-plans.ts';

/** The most changes that may be open on one node, including those that followers have forwarded to it. */
const MAX_OPEN_CHANGES = 64;

export interface MemberChangeCore {
  readonly raft: Pick<Raft, 'status' | 'membershipAt'>;
  readonly loop: { readonly view: Pick<LeaderView, 'self' | 'isLeader' | 'reachableLeader' | 'linkIdOf'> };
}

export interface MemberChangeNode {
  readonly clock: Pick<HostClock, 'now'>;
  /** Returns null while the Raft core is not running. */
  core(): MemberChangeCore | null;
  /** Waits until this node has applied all that is committed. Then rejects unless the sender may change members. */
  authorize(sender: Sender, timeoutMs: Millis): Promise<void>;
  /** Begins the change. Returns false if the log has it already. Throws the errors of `planMemberChange`. */
  begin(change: MemberChange): boolean;
  /** Sends the message at once, or drops it if the peer is not connected. */
  send(peer: MemberId, message: PeerMessage): void;
  /** Returns 32 random hex digits. An answer for an earlier process of this node then matches no request. */
  newRequestId(): string;
}

interface OpenChange {
  readonly change: MemberChange;
  readonly sender: Sender;
  readonly deadline: Millis;
}

interface ForwardedChange {
  readonly leader: MemberId;
  result: MemberChangeResult | null;
}

export class MemberChangeRequests {
  readonly #node: MemberChangeNode;
  /** The changes that this node has forwarded, by the id of the request. */
  readonly #forwarded = new Map<string, ForwardedChange>();
  #openCount = 0;
  #isClosed = false;
  /** Resolves at the next call of `poll`; null while no change waits. */
  #nextPoll: Deferred<void> | null = null;

  constructor(node: MemberChangeNode) {
    this.#node = node;
  }

  /**
   * Resolves when the change is committed: with true, or with false if this call had nothing to change. Rejects with
   * the errors of `planMemberChange`, or with the outcome `unknown` if the change may have begun and the leader was
   * lost or `timeoutMs` has passed.
   */
  async request(change: MemberChange, sender: Sender, timeoutMs: Millis): Promise<boolean> {
    checkMemberChange(change);
    const open = { change, sender, deadline: this.#node.clock.now() + timeoutMs };
    return await this.#admit(open, async () => {
      for (;;) {
        const core = this.#core;
        if (core === null)
          throw new QuorateError('UNAVAILABLE', 'this node has stopped serving; ask another one');
        const { isLeader, reachableLeader: leader } = core.loop.view;
        if (isLeader || leader !== null) {
          const result = leader === null ? await this.#lead(open) : await this.#forward(open, leader, core);
          if (result.type === 'committed') return result.hasChanged;
          if (result.type === 'failed') throw errorOf(result);
        }
        if (this.#remainingMs(open) === 0)
          throw new QuorateError('NO_QUORUM', `no leader took the change of members within ${timeoutMs} ms`);
        await this.#polled();
      }
    });
  }

  /** Handles the messages of forwarded changes, and ignores all others. */
  receive(peer: MemberId, message: PeerMessage): void {
    if (message.type === 'memberChange') {
      const { request, change, principal, credential, timeoutMs } = message;
      const open = {
        change,
        sender: { principal, credential },
        deadline: this.#node.clock.now() + timeoutMs,
      };
      const respond = (result: MemberChangeResult): void =>
        this.#node.send(peer, { type: 'memberChangeResponse', request, result });
      if (this.#core?.loop.view.isLeader !== true) return respond({ type: 'notLeader' });
      this.#admit(open, () => this.#lead(open)).then(respond, (error: unknown) => respond(failureOf(error)));
    } else if (message.type === 'memberChangeResponse') {
      const forwarded = this.#forwarded.get(message.request);
      if (forwarded?.leader === peer) forwarded.result = message.result;
    }
  }

  /**
   * Lets the waiting changes check their progress. Called after each turn of the event loop, and when the core stops.
   * Heartbeats and election timeouts cause turns, so the deadlines need no timer.
   */
  poll(): void {
    this.#nextPoll?.resolve();
    this.#nextPoll = null;
  }

  close(): void {
    this.#isClosed = true;
    this.poll();
  }

  get #core(): MemberChangeCore | null {
    return this.#isClosed ? null : this.#node.core();
  }

  async #admit<T>(open: OpenChange, work: () => Promise<T>): Promise<T> {
    if (this.#openCount >= MAX_OPEN_CHANGES)
      throw new QuorateError(
        'OVERLOADED',
        `${MAX_OPEN_CHANGES} changes of members are waiting; try again later`,
      );
    this.#openCount += 1;
    try {
      // A leader that was replaced without noticing would otherwise answer "nothing to change" from an old membership.
      await this.#node.authorize(open.sender, Math.max(1, this.#remainingMs(open)));
      return await work();
    } finally {
      this.#openCount -= 1;
    }
  }

  async #lead(open: OpenChange): Promise<MemberChangeResult> {
    for (let hasBegun = false; ; await this.#polled()) {
      const raft = this.#core?.raft;
      if (raft === undefined) return leadershipLost({ hasBegun });
      const { role, committed, mayReconfigure } = raft.status();
      const leads = role === 'leader';
      // A leader that removes itself steps down as soon as the change is committed.
      if ((leads || hasBegun) && isChangeApplied(open.change, raft.membershipAt(committed).membership))
        return { type: 'committed', hasChanged: hasBegun, index: committed };
      if (!leads) return leadershipLost({ hasBegun });
      if (this.#remainingMs(open) === 0) throw timeoutError({ hasBegun });
      if (mayReconfigure) hasBegun = this.#node.begin(open.change) || hasBegun;
    }
  }

  async #forward(open: OpenChange, leader: MemberId, core: MemberChangeCore): Promise<MemberChangeResult> {
    const { view } = core.loop;
    const { change, sender } = open;
    const { principal, credential = '' } = sender;
    const [request, link] = [this.#node.newRequestId(), view.linkIdOf(leader)];
    const forwarded: ForwardedChange = { leader, result: null };
    this.#forwarded.set(request, forwarded);
    try {
      const timeoutMs = this.#remainingMs(open);
      this.#node.send(leader, { type: 'memberChange', request, change, principal, credential, timeoutMs });
      for (; forwarded.result === null; await this.#polled()) {
        if (this.#core !== core || view.linkIdOf(leader) !== link) return leadershipLost({ hasBegun: true });
        if (this.#remainingMs(open) === 0) throw timeoutError({ hasBegun: true });
      }
    } finally {
      this.#forwarded.delete(request);
    }
    const { result } = forwarded;
    // A node that is being removed may never hear that this was committed.
    const isBehind = (index: number): boolean => {
      const { committed, membership } = core.raft.status();
      return committed < index && [...membership.voters, ...membership.learners].includes(view.self);
    };
    if (result.type === 'committed')
      while (this.#core === core && isBehind(result.index) && this.#remainingMs(open) > 0)
        await this.#polled();
    return result;
  }

  #remainingMs({ deadline }: OpenChange): Millis {
    return Math.max(0, Math.ceil(deadline - this.#node.clock.now()));
  }

  #polled(): Promise<void> {
    this.#nextPoll ??= new Deferred();
    return this.#nextPoll.promise;
  }
}

type Failure = Extract<MemberChangeResult, { type: 'failed' }>;

function failureOf(error: unknown): Failure {
  const { code, message, outcome, details } = QuorateError.is(error)
    ? error
    : new QuorateError('INTERNAL', String(error), { outcome: 'unknown' });
  const reason = MEMBER_REFUSALS.find((each) => each === details.reason) ?? null;
  return { type: 'failed', code, message, outcome, reason, details };
}

function errorOf({ code, message, outcome, reason, details }: Failure): QuorateError {
  return new QuorateError(code, message, {
    outcome,
    details: reason === null ? details : { ...details, reason },
  });
}

const MAY_COMMIT = 'it may still be committed, so check quorate member list';

function leadershipLost({ hasBegun }: { readonly hasBegun: boolean }): MemberChangeResult {
  if (!hasBegun) return { type: 'notLeader' };
  const message = `the leader was lost during the change of members; ${MAY_COMMIT}`;
  return failureOf(new QuorateError('UNAVAILABLE', message, { outcome: 'unknown' }));
}

function timeoutError({ hasBegun }: { readonly hasBegun: boolean }): QuorateError {
  if (hasBegun)
    return new QuorateError('TIMEOUT', `the change of members did not end in time; ${MAY_COMMIT}`);
  const message = 'another change of members or of the leader was in progress until the timeout; try again';
  return new QuorateError('TIMEOUT', message, { outcome: 'not-applied' });
}
