/**
 * Remembers roughly when the store reached each revision, so that the leader can compact history by age. This data is
 * local to each node; only the `compact` operation that the leader proposes is replicated.
 *
 * One sample of (time, revision) is stored every ten seconds, if the revision has changed. When there are more than
 * 1,024 samples, every second sample is dropped and the interval doubles, so memory use is bounded.
 */
import type { Revision } from '../contract/operation-and-query-types.ts';

interface RevisionSample {
  readonly clusterTimeMs: number;
  /** The store's revision at `clusterTimeMs`. */
  readonly revision: Revision;
}

const STEP_MS = 10_000;
const MAX_SAMPLES = 1_024;

export class RevisionTimes {
  #samples: RevisionSample[] = [];
  #stepMs = STEP_MS;
  #nextMs = 0;

  /** Records that the store is at `revision` when cluster time reaches `clusterTimeMs`. */
  record(clusterTimeMs: number, revision: Revision): void {
    if (clusterTimeMs < this.#nextMs || this.#samples.at(-1)?.revision === revision) return;
    this.#samples.push({ clusterTimeMs, revision });
    if (this.#samples.length > MAX_SAMPLES) {
      this.#samples = this.#samples.filter((_, index) => index % 2 === 0);
      this.#stepMs *= 2;
    }
    this.#nextMs = clusterTimeMs + this.#stepMs;
  }

  /** Returns the revision of the last sample taken at or before `clusterTimeMs`; 0 if there is no such sample. */
  revisionAt(clusterTimeMs: number): Revision {
    return this.#samples.findLast((mark) => mark.clusterTimeMs <= clusterTimeMs)?.revision ?? 0;
  }

  forgetBelow(compactRevision: Revision): void {
    this.#samples = this.#samples.filter(({ revision }) => revision >= compactRevision);
  }
}
