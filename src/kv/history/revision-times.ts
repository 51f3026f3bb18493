/**
 * Remembers roughly when the store reached each revision, so that the leader can compact history by age. This
 * data is local to each node; only the `compact` operation that the leader proposes is replicated.
 *
 * One sample of (time, revision) is stored every ten seconds, if the revision has changed. When there are
 * more than 4,096 samples, the old ones are thinned out. Recent ones stay, because a full store keeps only
 * half a minute of history.
 *
 * For people, who ask when a key changed, it also keeps finer periods of revisions, with a similar bound.
 */
import type { Revision } from '../contract/operation-and-query-types.ts';

interface RevisionSample {
  readonly clusterTimeMs: number;
  /** The store's revision at `clusterTimeMs`. */
  readonly revision: Revision;
}

/** The cluster times between which some consecutive revisions were created. */
export interface RevisionPeriod {
  readonly fromMs: number;
  readonly untilMs: number;
}

interface OpenPeriod {
  readonly firstRevision: Revision;
  readonly fromMs: number;
  untilMs: number;
}

const PERIOD_MS = 1_000;
const MAX_PERIODS = 4_096;
const STEP_MS = 10_000;
const MAX_SAMPLES = 4_096;
/**
 * Thinning makes no gap longer than this share of its age. That leaves fewer than 3,300 samples of a hundred
 * years.
 */
const MAX_GAP_SHARE = 1 / 100;

export class RevisionTimes {
  #samples: RevisionSample[] = [];
  #nextMs = 0;
  #periods: OpenPeriod[] = [];
  /**
   * The revision before the latest entry, and the time of that entry. No revision has a time before the first
   * entry.
   */
  #latestRevision = Number.POSITIVE_INFINITY;
  #latestMs = 0;
  /** When the store reached `#latestRevision`. For a revision from a snapshot, the time of the next entry. */
  #reachedMs = Number.POSITIVE_INFINITY;

  /** Records that the store is at `revision` when cluster time reaches `clusterTimeMs`. */
  record(clusterTimeMs: number, revision: Revision): void {
    if (revision > this.#latestRevision) this.#addToPeriod(this.#latestRevision + 1, this.#latestMs);
    this.#reachedMs =
      revision > this.#latestRevision ? this.#latestMs : Math.min(this.#reachedMs, clusterTimeMs);
    this.#latestRevision = revision;
    this.#latestMs = clusterTimeMs;
    if (clusterTimeMs < this.#nextMs || this.#samples.at(-1)?.revision === revision) return;
    this.#samples.push({ clusterTimeMs: this.#reachedMs, revision });
    if (this.#samples.length > MAX_SAMPLES) this.#thinSamples(clusterTimeMs);
    this.#nextMs = clusterTimeMs + STEP_MS;
  }

  #thinSamples(nowMs: number): void {
    let lastKeptMs = Number.NEGATIVE_INFINITY;
    this.#samples = this.#samples.filter(({ clusterTimeMs }, index, all) => {
      const nextMs = all[index + 1]?.clusterTimeMs ?? nowMs;
      if (nextMs - lastKeptMs <= MAX_GAP_SHARE * (nowMs - nextMs)) return false;
      lastKeptMs = clusterTimeMs;
      return true;
    });
  }

  #addToPeriod(firstRevision: Revision, timeMs: number): void {
    const last = this.#periods.at(-1);
    if (last !== undefined && timeMs < last.fromMs + PERIOD_MS) last.untilMs = timeMs;
    else this.#periods.push({ firstRevision, fromMs: timeMs, untilMs: timeMs });
    if (this.#periods.length <= MAX_PERIODS) return;
    // Merge the older half in pairs, so that recent revisions keep their precision.
    this.#periods = this.#periods.flatMap((period, index, all) => {
      if (index >= MAX_PERIODS / 2) return period;
      return index % 2 === 0 ? { ...period, untilMs: all[index + 1]?.untilMs ?? period.untilMs } : [];
    });
  }

  /** Returns when an existing revision was created; null if it came to this node in a snapshot. */
  periodOf(revision: Revision): RevisionPeriod | null {
    if (revision > this.#latestRevision) return { fromMs: this.#latestMs, untilMs: this.#latestMs };
    return this.#periods.findLast(({ firstRevision }) => firstRevision <= revision) ?? null;
  }

  /**
   * Returns the revision of the last sample taken at or before `clusterTimeMs`; 0 if there is no such sample.
   */
  revisionAt(clusterTimeMs: number): Revision {
    if (clusterTimeMs >= this.#reachedMs) return this.#latestRevision;
    return this.#samples.findLast((mark) => mark.clusterTimeMs <= clusterTimeMs)?.revision ?? 0;
  }

  forgetBelow(compactRevision: Revision): void {
    this.#samples = this.#samples.filter(({ revision }) => revision >= compactRevision);
  }
}
