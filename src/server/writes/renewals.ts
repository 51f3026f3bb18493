/**
 * Batches renewals of leases and sessions. However many clients there are, renewals cause at most one log entry every
 * 50 ms.
 */
import type { Millis } from '../../raft/contract/types.ts';
import { isRenewal } from '../../wire/operations/write-priority.ts';
import type { Proposal } from './proposal.ts';

export const RENEWALS_EVERY_MS = 50;

export class Renewals {
  #held: Proposal[] = [];
  #notBefore: Millis = 0;

  /** When the collected renewals are proposed; infinite if there are none. */
  get dueAt(): Millis {
    return this.#held.length === 0 ? Number.POSITIVE_INFINITY : this.#notBefore;
  }

  get size(): number {
    return this.#held.length;
  }

  /** Holds the proposal back if it is a renewal of leases or sessions. Returns true if it did. */
  hold(proposal: Proposal): boolean {
    const isOne = isRenewal(proposal.encoded.operation);
    if (isOne) this.#held.push(proposal);
    return isOne;
  }

  /** Removes and returns the held renewals as one batch, at most once in `RENEWALS_EVERY_MS`. */
  take(now: Millis): readonly Proposal[] {
    if (this.#held.length === 0 || now < this.#notBefore) return [];
    this.#notBefore = now + RENEWALS_EVERY_MS;
    return this.takeAll();
  }

  /**
   * Removes and returns all renewals, due or not. They must be proposed before an entry that expires leases, so that
   * renewals that arrived in time count.
   */
  takeAll(): readonly Proposal[] {
    const taken = this.#held;
    this.#held = [];
    return taken;
  }
}
