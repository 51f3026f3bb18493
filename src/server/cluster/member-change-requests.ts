/**
 * Carries out the changes of members that clients ask for, over HTTP or the etcd API. A change waits for the one before
 * it, and is answered when its final membership is committed.
 */
import type { Millis } from '../../raft/contract/types.ts';
import type { Raft } from '../../raft/raft.ts';
import { QuorateError } from '../../wire/errors.ts';
import { Deferred } from '../host/deferred.ts';
import type { HostClock } from '../host/node-host.ts';
import { isChangeApplied, type MemberChange } from './membership-plans.ts';

export interface MemberChangeNode {
  readonly clock: Pick<HostClock, 'now'>;
  /** Returns the Raft core; null while it is not running. */
  raft(): Pick<Raft, 'status' | 'membershipAt'> | null;
  /** Begins the change. Returns false if the log has it already. Throws the errors of `planMemberChange`. */
  begin(change: MemberChange): boolean;
}

export class MemberChangeRequests {
  readonly #node: MemberChangeNode;
  /** Resolves at the next call of `poll`; null while no change waits. */
  #nextPoll: Deferred<void> | null = null;

  constructor(node: MemberChangeNode) {
    this.#node = node;
  }

  /**
   * Resolves when the change is committed: with true, or with false if this call had nothing to change. Rejects with
   * the errors of `planMemberChange`, or with the outcome `unknown` if the change has begun and this node has lost
   * leadership or `timeoutMs` has passed.
   */
  async request(change: MemberChange, timeoutMs: Millis): Promise<boolean> {
    const { clock } = this.#node;
    const deadline = clock.now() + timeoutMs;
    let hasBegun = false;
    for (;;) {
      const raft = this.#node.raft();
      if (raft === null) throw leadershipLostError(hasBegun);
      const { role, committed, mayReconfigure } = raft.status();
      const leads = role === 'leader';
      // A leader that removes itself steps down as soon as the change is committed.
      if ((leads || hasBegun) && isChangeApplied(change, raft.membershipAt(committed).membership))
        return hasBegun;
      if (hasBegun && !leads) throw leadershipLostError(hasBegun);
      if (clock.now() >= deadline) throw timeoutError(hasBegun, timeoutMs);
      // On a follower, `begin` throws the error that names the leader.
      if (mayReconfigure || !leads) hasBegun = this.#node.begin(change) || hasBegun;
      this.#nextPoll ??= new Deferred();
      await this.#nextPoll.promise;
    }
  }

  /**
   * Lets the waiting changes check their progress. Called after each turn of the event loop, and when the core stops. A
   * leader has a turn at every heartbeat, so the deadlines need no timer.
   */
  poll(): void {
    this.#nextPoll?.resolve();
    this.#nextPoll = null;
  }
}

const MAY_COMMIT = 'it may still be committed, so repeat it or check quorate member list';

function leadershipLostError(hasBegun: boolean): QuorateError {
  if (!hasBegun) return new QuorateError('UNAVAILABLE', 'this node no longer leads; ask the new leader');
  const message = `this node lost leadership during the change of members; ${MAY_COMMIT}`;
  return new QuorateError('UNAVAILABLE', message, { outcome: 'unknown' });
}

function timeoutError(hasBegun: boolean, timeoutMs: Millis): QuorateError {
  if (hasBegun)
    return new QuorateError('TIMEOUT', `the change of members took more than ${timeoutMs} ms; ${MAY_COMMIT}`);
  const message = `another change of members or of the leader was in progress for ${timeoutMs} ms; try again`;
  return new QuorateError('TIMEOUT', message, { outcome: 'not-applied' });
}
