/**
 * Invariant: a lock gives mutual exclusion to clients that use it correctly. The check looks at the answers that
 * clients received. Each answer must be consistent with everything that any client knew before the request was sent. In
 * the example, clients a and b increment a counter under the lock; 42 and 57 are their fencing tokens.
 *
 *   a   gets lock, 42 ── reads 7 ── is paused, its lease expires ────────────────── writes 8 with token 42
 *   b                                gets lock, 57 ── reads 7 ── writes 8 with 57   │
 *                                                           must be rejected, or b's increment would be lost
 */
import type { Revision } from '../../../kv/contract/operation.ts';
import { LawBroken } from '../model/law.ts';

/** The combined knowledge of all clients of the lock at one moment, based on the answers that they have received. */
export interface Known {
  /** The highest fencing token that has been granted. */
  readonly token: Revision;
  /** The number of acknowledged increments of the counter that the lock protects. */
  readonly done: number;
  readonly isFenced: boolean;
}

export const RISING = 'each lock holder gets a larger token';
export const STALE = 'a replaced token is refused';
export const WITHOUT = 'writes under a fenced prefix need its token';
export const LOST = 'no update under a lock is lost';
export const FREE = 'a lock is free when its holders are gone';

export class LockBook {
  readonly #now: () => number;
  #known: Known = { token: 0, done: 0, isFenced: false };
  #begun = 0;
  #grants = 0;
  #refusals = 0;

  constructor(now: () => number) {
    this.#now = now;
  }

  /**
   * What the lock's clients have learnt from answers so far. A client saves this value before it sends a request. When
   * it reports the answer to this class, it passes the saved value as the argument `before`.
   */
  get known(): Known {
    return this.#known;
  }

  /** The number of distinct fencing tokens granted, and the number of writes rejected because of a stale token. */
  get figures(): { readonly grants: number; readonly refusals: number } {
    return { grants: this.#grants, refusals: this.#refusals };
  }

  /** Records that the protected prefix is fenced from now on, so that writes under it need the lock's token. */
  fenced(): void {
    this.#known = { ...this.#known, isFenced: true };
  }

  granted(token: Revision, before: Known): void {
    if (token < before.token) this.#broken(RISING, `${token} was granted after ${before.token}`);
    if (token <= this.#known.token) return;
    this.#known = { ...this.#known, token };
    this.#grants += 1;
  }

  /**
   * Checks a write or a lock verification that succeeded with the fencing token `token`. Throws if a newer token had
   * been granted before the request was sent.
   */
  held(token: Revision, before: Known): void {
    if (token < before.token) this.#broken(STALE, `${token} held although ${before.token} had been granted`);
  }

  refused(): void {
    this.#refusals += 1;
  }

  /**
   * Checks a write that succeeded without a valid fencing token. Throws if the key prefix already required a token when
   * the write was sent.
   */
  trespassed(what: string, before: Known): void {
    if (before.isFenced) this.#broken(WITHOUT, `${what} was done`);
  }

  /** Records that a lock holder is about to write the incremented counter. */
  updates(): void {
    this.#begun += 1;
  }

  updated(): void {
    this.#known = { ...this.#known, done: this.#known.done + 1 };
  }

  counted(count: number, before: Known): void {
    if (count < before.done) this.#broken(LOST, `${before.done} were acknowledged, and ${count} are there`);
    if (count > this.#begun) this.#broken(LOST, `${this.#begun} were begun, and ${count} are there`);
  }

  /**
   * Checks the final value of the lock-protected counter, and that no tickets (the keys of the lock's holder and
   * waiters) are left. Call this after all leases must have expired.
   */
  isOver(count: number, tickets: number): void {
    this.counted(count, this.#known);
    if (tickets > 0) this.#broken(FREE, `${tickets} tickets are left`);
  }

  #broken(law: string, sentence: string): never {
    throw new LawBroken(law, null, this.#now(), sentence);
  }
}
