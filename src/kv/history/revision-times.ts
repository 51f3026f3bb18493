/**
 * Remembers roughly when the store reached which revision. The leader uses it to keep history for a certain time. It is
 * not replicated: what the leader decides becomes a `compact` operation.
 *
 * There is a mark for every ten seconds of cluster time with a write. When there are more than 1,024, every other one
 * is removed and the interval doubles. So memory is bounded.
 */
import type { Revision } from '../contract/operation.ts';

interface Mark {
  readonly clusterTimeMs: number;
  /** The store's revision at `clusterTimeMs`. */
  readonly revision: Revision;
}

const STEP_MS = 10_000;
const MARKS_MAX = 1_024;

export class RevisionTimes {
  #marks: Mark[] = [];
  #stepMs = STEP_MS;
  #nextMs = 0;

  /** Records that the store is at `revision` when cluster time reaches `clusterTimeMs`. */
  passed(clusterTimeMs: number, revision: Revision): void {
    if (clusterTimeMs < this.#nextMs || this.#marks.at(-1)?.revision === revision) return;
    this.#marks.push({ clusterTimeMs, revision });
    if (this.#marks.length > MARKS_MAX) {
      this.#marks = this.#marks.filter((_, place) => place % 2 === 0);
      this.#stepMs *= 2;
    }
    this.#nextMs = clusterTimeMs + this.#stepMs;
  }

  /** Returns the latest known revision that existed at that time; 0 if none is known. */
  revisionAt(clusterTimeMs: number): Revision {
    return this.#marks.findLast((mark) => mark.clusterTimeMs <= clusterTimeMs)?.revision ?? 0;
  }

  forgetBelow(floor: Revision): void {
    this.#marks = this.#marks.filter(({ revision }) => revision >= floor);
  }
}
