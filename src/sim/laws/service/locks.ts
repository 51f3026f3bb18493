/**
 * Mutual exclusion for programs that use locks correctly. The law checks the answers that clients received: an answer
 * must be consistent with everything that any client had learnt before the request was sent.
 *
 *   a   granted 42 ── reads 7 ── paused, its lease ends ────────────────────── writes 8 with token 42
 *   b                                    granted 57 ── reads 7 ── writes 8 with token 57
 *                                                                              └ refused, or b's write would be lost
 */
import type { Revision } from '../../../kv/contract/operation.ts';
import { LawBroken } from '../model/law.ts';

/** What all clients of the lock together had learnt from their answers by a certain time. */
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

  /** What the clients have learnt so far. Read it before sending a request, and pass it as `before` with the answer. */
  get known(): Known {
    return this.#known;
  }

  /** The number of different tokens, and of writes that were refused because their token was stale. */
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

  /** Records that a write or a verification with this token succeeded. Throws if a newer token was granted before. */
  held(token: Revision, before: Known): void {
    if (token < before.token) this.#broken(STALE, `${token} held although ${before.token} had been granted`);
  }

  refused(): void {
    this.#refusals += 1;
  }

  /**
   * Records that a write without a valid token succeeded. Throws if the prefix was fenced before the write was sent.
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

  /** Checks the final counter and that no lock tickets are left. Call this after all leases must have expired. */
  isOver(count: number, tickets: number): void {
    this.counted(count, this.#known);
    if (tickets > 0) this.#broken(FREE, `${tickets} tickets are left`);
  }

  #broken(law: string, sentence: string): never {
    throw new LawBroken(law, null, this.#now(), sentence);
  }
}
