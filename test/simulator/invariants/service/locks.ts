/**
 * Invariant: a lock gives mutual exclusion to clients that use it correctly. The check looks at the responses
 * that clients received. Each response must be consistent with everything that any client knew before the
 * request was sent. In the example, clients a and b increment a counter under the lock; 42 and 57 are their
 * fencing tokens.
 *
 *   a   gets lock, 42 ── reads 7 ── is paused, its lease expires ────────────────── writes 8 with token 42
 *   b                                gets lock, 57 ── reads 7 ── writes 8 with 57   │
 *                                                           must be rejected, or b's increment would be lost
 */
import type { Revision } from '../../../../src/kv/contract/operation-and-query-types.ts';
import { InvariantViolation } from '../model/invariant.ts';

/**
 * The combined knowledge of all clients of the lock at one moment, based on the responses that they have
 * received.
 */
export interface ObservedLockState {
  /** The highest fencing token that has been granted. */
  readonly token: Revision;
  /** The number of acknowledged increments of the counter that the lock protects. */
  readonly done: number;
  readonly isFenced: boolean;
}

// Guarantees: LOCK-1
export const TOKENS_INCREASE = 'each lock holder gets a larger token';
// Guarantees: SAFETY-5, LOCK-2, LOCK-4
export const STALE_TOKEN_REJECTED = 'a replaced token is rejected';
// Guarantees: LOCK-3
export const TOKEN_REQUIRED = 'writes under a fenced prefix need its token';
// Guarantees: SAFETY-5, LOCK-2
export const NO_LOST_UPDATE = 'no update under a lock is lost';
export const LOCK_RELEASED = 'a lock is free when its holders are gone';

export class LockChecker {
  readonly #now: () => number;
  #known: ObservedLockState = { token: 0, done: 0, isFenced: false };
  #begun = 0;
  #grants = 0;
  #rejections = 0;

  constructor(now: () => number) {
    this.#now = now;
  }

  /**
   * What the lock's clients have learnt from responses so far. A client saves this value before it sends a
   * request. When it reports the response to this class, it passes the saved value as the argument `before`.
   */
  get known(): ObservedLockState {
    return this.#known;
  }

  /**
   * The number of distinct fencing tokens granted, and the number of writes rejected because of a stale
   * token.
   */
  get stats(): { readonly grants: number; readonly rejections: number } {
    return { grants: this.#grants, rejections: this.#rejections };
  }

  /**
   * Records that the protected prefix is fenced from now on, so that writes under it need the lock's token.
   */
  onFencingEnabled(): void {
    this.#known = { ...this.#known, isFenced: true };
  }

  onGranted(token: Revision, before: ObservedLockState): void {
    if (token < before.token) this.#fail(TOKENS_INCREASE, `${token} was granted after ${before.token}`);
    if (token <= this.#known.token) return;
    this.#known = { ...this.#known, token };
    this.#grants += 1;
  }

  /**
   * Checks a write or a lock verification that succeeded with the fencing token `token`. Throws if a newer
   * token had been granted before the request was sent.
   */
  onTokenAccepted(token: Revision, before: ObservedLockState): void {
    if (token < before.token) {
      this.#fail(STALE_TOKEN_REJECTED, `token ${token} was accepted after token ${before.token} was granted`);
    }
  }

  onRejected(): void {
    this.#rejections += 1;
  }

  /**
   * Checks a write that succeeded without a valid fencing token. Throws if the key prefix already required a
   * token when the write was sent.
   */
  onUnfencedWrite(what: string, before: ObservedLockState): void {
    if (before.isFenced) this.#fail(TOKEN_REQUIRED, `${what} succeeded without a valid token`);
  }

  /** Records that a lock holder is about to write the incremented counter. */
  onUpdateSent(): void {
    this.#begun += 1;
  }

  onUpdateAcknowledged(): void {
    this.#known = { ...this.#known, done: this.#known.done + 1 };
  }

  checkCounter(count: number, before: ObservedLockState): void {
    if (count < before.done) {
      this.#fail(NO_LOST_UPDATE, `${before.done} updates were acknowledged, but the counter is ${count}`);
    }
    if (count > this.#begun) {
      this.#fail(NO_LOST_UPDATE, `${this.#begun} updates were sent, but the counter is ${count}`);
    }
  }

  /**
   * Checks the final value of the lock-protected counter, and that no sequential keys (the keys of the lock's
   * holder and waiters) are left. Call this after all leases must have expired.
   */
  checkFinalState(count: number, sequentialKeys: number): void {
    this.checkCounter(count, this.#known);
    if (sequentialKeys > 0) this.#fail(LOCK_RELEASED, `${sequentialKeys} sequential keys are left`);
  }

  #fail(invariant: string, detail: string): never {
    throw new InvariantViolation(invariant, null, this.#now(), detail);
  }
}
