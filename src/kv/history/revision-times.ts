/**
 * Remembers roughly when the store reached each revision, so that the leader can compact history by age. This data is
 * local to each node; only the `compact` operation that the leader proposes is replicated.
 *
 * One sample of (time, revision) is stored every ten seconds, if the revision has changed. When there are more than
 * 1,024 samples, every second sample is dropped and the interval doubles, so memory use is bounded.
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

  /** Returns the revision of the last sample taken at or before `clusterTimeMs`; 0 if there is no such sample. */
  revisionAt(clusterTimeMs: number): Revision {
    return this.#marks.findLast((mark) => mark.clusterTimeMs <= clusterTimeMs)?.revision ?? 0;
  }

  forgetBelow(floor: Revision): void {
    this.#marks = this.#marks.filter(({ revision }) => revision >= floor);
  }
}
