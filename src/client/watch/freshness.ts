/**
 * Measures how old a copy can be, by this program's clock alone. A linearizable read returns a revision that existed
 * when it was sent, or a later one. Once the copy has that revision, it contains everything that was acknowledged
 * before the read.
 *
 *   asked ──► answered: revision 17 ──► the copy has 17: everything from before `asked` is in it ──► pause ──► asked …
 */
import type { Calls } from '../requests/calls.ts';

interface Question {
  readonly askedAt: number;
  readonly revision: number;
}

export class Freshness {
  readonly #calls: Calls;
  readonly #key: Uint8Array;
  readonly #everyMs: number;
  #completeAt = Number.NEGATIVE_INFINITY;
  #open: Question | null = null;
  #revision = 0;
  #cancelTimer: () => void = () => {};
  #isClosed = false;

  constructor(calls: Calls, key: Uint8Array, everyMs: number) {
    this.#calls = calls;
    this.#key = key;
    this.#everyMs = everyMs;
    void this.#ask();
  }

  /** An upper bound of the cached copy's age in milliseconds; Infinity until the copy is first complete. */
  get ageMs(): number {
    return this.#calls.driver.now() - this.#completeAt;
  }

  /** Records that the cached copy is up to date through `revision`. */
  reached(revision: number): void {
    this.#revision = revision;
    if (this.#open === null || revision < this.#open.revision) return;
    this.#completeAt = this.#open.askedAt;
    this.#open = null;
    this.#askLater();
  }

  /** Records that the copy was reloaded by a linearizable read that was sent at `askedAt` or later. */
  readAnew(askedAt: number): void {
    this.#completeAt = Math.max(this.#completeAt, askedAt);
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer();
  }

  async #ask(): Promise<void> {
    const askedAt = this.#calls.driver.now();
    try {
      const revision = await this.#calls.present(this.#key, this.#calls.limits({}));
      this.#open = { askedAt, revision };
      this.reached(this.#revision);
    } catch {
      // A failed check is only retried later. The program notices it by the growing `ageMs`.
      this.#askLater();
    }
  }

  #askLater(): void {
    if (this.#isClosed) return;
    this.#cancelTimer = this.#calls.driver.schedule(this.#everyMs, () => void this.#ask());
  }
}
