/**
 * Carries out the administrative requests that only the leader can: changes of members, and the routes with
 * `to: 'leader'`. On the leader, a change waits for the one before it, and is acknowledged when its final
 * membership is committed. A follower forwards the request over its peer connection, so a client cannot name
 * another sender:
 *
 *   the leader                          the follower
 *   has committed it, or rejects it     passes the response on, once its own list of members shows the change
 *   no longer leads, and has not begun  asks the next leader
 *   disconnects, or does not respond    reports the outcome `unknown`, and never sends the request again
 *
 * Both nodes check the client's permissions. The node that the client has asked writes the audit record.
 */
import type { Cancel, Millis } from '../../../base/clock.ts';
import type { SenderIdentity } from '../../../kv/contract/principal.ts';
import type { MemberId } from '../../../raft/contract/types.ts';
import type { Raft } from '../../../raft/raft.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { MEMBER_REJECTIONS, type MemberChange } from '../../../wire/messages/member-change.ts';
import {
  type AdminResult,
  type LeaderTask,
  MAX_ROUTE_TEXT_LENGTH,
  type PeerMessage,
  type PeerMessageOf,
  type RouteCall,
} from '../../../wire/messages/peer-protocol.ts';
import type { CurrentRuntime } from '../../contract/active-runtime.ts';
import type { LeaderView } from '../../contract/leader-view.ts';
import type { HostClock } from '../../host/node-host.ts';
import { checkMemberChange, isChangeApplied } from './member-change-plans.ts';

/** The most requests that may be open on one node, including those that followers have forwarded to it. */
const MAX_OPEN_REQUESTS = 64;
/**
 * The longest time between two checks of a waiting request. No event announces its deadline, the end of a
 * leadership transfer, or a commit that changes no member.
 */
const RECHECK_MS = 20;

export interface LeaderRequestRuntime {
  readonly raft: Pick<Raft, 'status' | 'membershipAt'>;
  readonly loop: { readonly view: Pick<LeaderView, 'self' | 'isLeader' | 'reachableLeader' | 'linkIdOf'> };
}

export interface LeaderTasks {
  /**
   * Waits until this node has applied all that is committed. Then rejects unless the sender has the right.
   */
  readonly authorize: (sender: SenderIdentity, timeoutMs: Millis, task: LeaderTask) => Promise<void>;
  /** Runs the handler of the route on this node, and resolves with the JSON of its response. */
  readonly handle: (call: RouteCall, sender: SenderIdentity) => Promise<string>;
}

export interface LeaderRequestDeps extends LeaderTasks {
  readonly clock: Pick<HostClock, 'now' | 'schedule'>;
  readonly current: Pick<CurrentRuntime<LeaderRequestRuntime>, 'serving'>;
  /** Begins the change. Returns false if the log has it already. Throws the errors of `planMemberChange`. */
  begin(change: MemberChange): boolean;
  /** Sends the message immediately, or drops it if the peer is not connected. */
  send(peer: MemberId, message: PeerMessage): void;
  /** Returns 32 random hex digits. A response for an earlier process of this node then matches no request. */
  newRequestId(): string;
}

interface OpenRequest {
  readonly task: LeaderTask;
  readonly sender: SenderIdentity;
  readonly deadline: Millis;
}

interface ForwardedRequest {
  readonly leader: MemberId;
  result: AdminResult | null;
}

export class LeaderRequests {
  readonly #node: LeaderRequestDeps;
  /** The requests that this node has forwarded, by their ids. */
  readonly #forwarded = new Map<string, ForwardedRequest>();
  #openCount = 0;
  #isClosed = false;
  /** Resolves at the next call of `recheck`; null while no request waits. */
  #recheck: (PromiseWithResolvers<void> & { readonly cancelTimer: Cancel }) | null = null;

  constructor(node: LeaderRequestDeps) {
    this.#node = node;
  }

  /**
   * Resolves when the change is committed: with true, or with false if this call had nothing to change.
   * Rejects with the errors of `planMemberChange`, or with the outcome `unknown` if the change may have begun
   * and the leader was lost or `timeoutMs` has passed.
   */
  async changeMembers(change: MemberChange, sender: SenderIdentity, timeoutMs: Millis): Promise<boolean> {
    checkMemberChange(change);
    const result = await this.#request(change, sender, timeoutMs);
    if (result.type === 'committed') return result.hasChanged;
    throw new QuorateError('INTERNAL', `unexpected response to a membership change: ${result.type}`);
  }

  /**
   * Resolves with the JSON of the leader's response. Rejects with its error, or with the outcome `unknown`.
   */
  async callRoute(call: RouteCall, sender: SenderIdentity, timeoutMs: Millis): Promise<string> {
    if (call.query.length > MAX_ROUTE_TEXT_LENGTH) {
      throw new QuorateError(
        'REQUEST_TOO_LARGE',
        `the parameters exceed ${MAX_ROUTE_TEXT_LENGTH} characters`,
      );
    }
    const result = await this.#request(call, sender, timeoutMs);
    if (result.type === 'responded') return result.json;
    throw new QuorateError('INTERNAL', `unexpected response to ${call.name}: ${result.type}`);
  }

  #request(task: LeaderTask, sender: SenderIdentity, timeoutMs: Millis): Promise<AdminResult> {
    const open = { task, sender, deadline: this.#node.clock.now() + timeoutMs };
    return this.#admit(open, async () => {
      for (;;) {
        const runtime = this.#runtime;
        if (runtime === null) {
          throw new QuorateError('UNAVAILABLE', 'this node has stopped serving; use another node');
        }
        const { isLeader, reachableLeader: leader } = runtime.loop.view;
        if (isLeader || leader !== null) {
          const result =
            leader === null ? await this.#lead(open) : await this.#forward(open, leader, runtime);
          if (result.type === 'failed') throw failureToError(result);
          if (result.type !== 'notLeader') return result;
        }
        if (this.#remainingMs(open) === 0) {
          throw new QuorateError('NO_QUORUM', `no leader accepted ${nounOf(task)} within ${timeoutMs} ms`);
        }
        await this.#nextRecheck();
      }
    });
  }

  onRequest(peer: MemberId, message: PeerMessageOf<'adminRequest'>, task: LeaderTask): void {
    const { request, principal, credential, timeoutMs } = message;
    const open = { task, sender: { principal, credential }, deadline: this.#node.clock.now() + timeoutMs };
    const respond = (result: AdminResult): void =>
      this.#node.send(peer, { type: 'adminResponse', request, result });
    if (this.#runtime?.loop.view.isLeader !== true) return respond({ type: 'notLeader' });
    this.#admit(open, () => this.#lead(open)).then(respond, (error: unknown) =>
      respond(errorToFailure(error)),
    );
  }

  onResponse(peer: MemberId, { request, result }: PeerMessageOf<'adminResponse'>): void {
    const forwarded = this.#forwarded.get(request);
    if (forwarded?.leader !== peer) return;
    forwarded.result = result;
    this.recheck();
  }

  /** Lets the waiting requests check their progress, after a change of leader, members, links or runtime. */
  recheck(): void {
    this.#recheck?.cancelTimer();
    this.#recheck?.resolve();
    this.#recheck = null;
  }

  close(): void {
    this.#isClosed = true;
    this.recheck();
  }

  get #runtime(): LeaderRequestRuntime | null {
    return this.#isClosed ? null : this.#node.current.serving;
  }

  async #admit<T>(open: OpenRequest, work: () => Promise<T>): Promise<T> {
    if (this.#openCount >= MAX_OPEN_REQUESTS) {
      throw new QuorateError(
        'OVERLOADED',
        `${MAX_OPEN_REQUESTS} requests to the leader are pending; try again later`,
      );
    }
    this.#openCount += 1;
    try {
      // A leader that was replaced without noticing would otherwise respond "nothing to change" from an old
      // membership.
      await this.#node.authorize(open.sender, Math.max(1, this.#remainingMs(open)), open.task);
      return await work();
    } finally {
      this.#openCount -= 1;
    }
  }

  async #lead(open: OpenRequest): Promise<AdminResult> {
    const { task, sender } = open;
    if (task.type === 'route') return await this.#handle(task, sender);
    for (let hasBegun = false; ; await this.#nextRecheck()) {
      const raft = this.#runtime?.raft;
      if (raft === undefined) return leadershipLost(task, { hasBegun });
      const { role, commitIndex, mayReconfigure } = raft.status();
      const leads = role === 'leader';
      // A leader that removes itself steps down as soon as the change is committed.
      if ((leads || hasBegun) && isChangeApplied(task, raft.membershipAt(commitIndex).membership)) {
        return { type: 'committed', hasChanged: hasBegun, index: commitIndex };
      }
      if (!leads) return leadershipLost(task, { hasBegun });
      if (this.#remainingMs(open) === 0) throw timeoutError(task, { hasBegun });
      if (mayReconfigure) hasBegun = this.#node.begin(task) || hasBegun;
    }
  }

  async #handle(call: RouteCall, sender: SenderIdentity): Promise<AdminResult> {
    if (this.#runtime?.loop.view.isLeader !== true) return { type: 'notLeader' };
    const json = await this.#node.handle(call, sender);
    if (json.length <= MAX_ROUTE_TEXT_LENGTH) return { type: 'responded', json };
    throw new QuorateError(
      'RESULT_TOO_LARGE',
      'the response is too large to forward; query the leader directly',
      { outcome: 'applied' },
    );
  }

  async #forward(open: OpenRequest, leader: MemberId, runtime: LeaderRequestRuntime): Promise<AdminResult> {
    const { view } = runtime.loop;
    const { task, sender } = open;
    const { principal, credential = '' } = sender;
    const request = this.#node.newRequestId();
    const link = view.linkIdOf(leader);
    const forwarded: ForwardedRequest = { leader, result: null };
    this.#forwarded.set(request, forwarded);
    try {
      const timeoutMs = this.#remainingMs(open);
      this.#node.send(leader, { type: 'adminRequest', request, task, principal, credential, timeoutMs });
      for (; forwarded.result === null; await this.#nextRecheck()) {
        if (this.#runtime !== runtime || view.linkIdOf(leader) !== link) {
          return leadershipLost(task, { hasBegun: true });
        }
        if (this.#remainingMs(open) === 0) throw timeoutError(task, { hasBegun: true });
      }
    } finally {
      this.#forwarded.delete(request);
    }
    const { result } = forwarded;
    // A node that is being removed may never hear that this was committed.
    const isBehind = (index: number): boolean => {
      const { commitIndex, membership } = runtime.raft.status();
      return commitIndex < index && [...membership.voters, ...membership.learners].includes(view.self);
    };
    if (result.type === 'committed') {
      while (this.#runtime === runtime && isBehind(result.index) && this.#remainingMs(open) > 0) {
        await this.#nextRecheck();
      }
    }
    return result;
  }

  #remainingMs({ deadline }: OpenRequest): Millis {
    return Math.max(0, Math.ceil(deadline - this.#node.clock.now()));
  }

  #nextRecheck(): Promise<void> {
    this.#recheck ??= {
      ...Promise.withResolvers(),
      cancelTimer: this.#node.clock.schedule(RECHECK_MS, () => this.recheck()),
    };
    return this.#recheck.promise;
  }
}

type Failure = Extract<AdminResult, { type: 'failed' }>;

export function errorToFailure(error: unknown): Failure {
  const { code, message, outcome, details } = QuorateError.is(error)
    ? error
    : new QuorateError('INTERNAL', String(error), { outcome: 'unknown' });
  const reason = MEMBER_REJECTIONS.find((each) => each === details.reason) ?? null;
  return { type: 'failed', code, message, outcome, reason, details };
}

export function failureToError({ code, message, outcome, reason, details }: Failure): QuorateError {
  return new QuorateError(code, message, {
    outcome,
    details: reason === null ? details : { ...details, reason },
  });
}

function nounOf(task: LeaderTask): string {
  return task.type === 'route' ? `the request "${task.name}"` : 'the membership change';
}

function describeUnknownOutcome(task: LeaderTask): string {
  return task.type === 'route'
    ? 'it may have taken effect'
    : 'it may still be committed, so check quorate member list';
}

function leadershipLost(task: LeaderTask, { hasBegun }: { readonly hasBegun: boolean }): AdminResult {
  if (!hasBegun) return { type: 'notLeader' };
  const message = `the leader was lost during ${nounOf(task)}; ${describeUnknownOutcome(task)}`;
  return errorToFailure(new QuorateError('UNAVAILABLE', message, { outcome: 'unknown' }));
}

function timeoutError(task: LeaderTask, { hasBegun }: { readonly hasBegun: boolean }): QuorateError {
  if (hasBegun) {
    return new QuorateError('TIMEOUT', `${nounOf(task)} timed out; ${describeUnknownOutcome(task)}`);
  }
  const message = 'timed out waiting for another membership or leader change; try again';
  return new QuorateError('TIMEOUT', message, { outcome: 'not-applied' });
}
