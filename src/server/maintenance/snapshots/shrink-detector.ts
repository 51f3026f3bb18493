/**
 * Detects that the snapshots and the log hold a much larger state than the current one, as after a
 * compaction. Log growth would not replace them on an idle node. It takes two new snapshots to do so, one per
 * check.
 *
 * Sizes are compared only with earlier values of the same estimate, so a state that does not shrink is never
 * rewritten, except after a restore.
 */
import type { StateMachine } from '../../../kv/index.ts';
import type { SnapshotManifest } from '../../../storage/index.ts';

type SnapshotFacts = Pick<SnapshotManifest, 'bytes' | 'terms'>;

/** The interval between calls of `check`. */
export const SHRINK_CHECK_INTERVAL_MS = 60_000;
/**
 * Space is not reclaimed if the current write rate would refill it within this many checks. That is twice the
 * compaction interval of Kubernetes, whose compactions therefore cause no additional snapshots under a steady
 * load.
 */
const REFILL_CHECKS = 10;

/**
 * Only a restored cluster's first snapshot has no terms. It is always replaced, because it can be a copy of the
 * backup, with the deleted values of the original cluster.
 */
function isFromRestore(manifest: SnapshotFacts | undefined): boolean {
  return manifest?.terms.length === 0;
}

export class ShrinkDetector {
  readonly #machine: StateMachine;
  /**
   * The state's peak size in three consecutive periods: from the older snapshot, the newest, and the last
   * attempt.
   */
  readonly #peakBytes: { older: number; newest: number; attempt: number };
  #addedBytesAtCheck: number;

  /**
   * `machine` must hold the state of the newest snapshot. Replaying the log then restores the later peaks.
   */
  constructor(machine: StateMachine, [newest, older]: readonly SnapshotFacts[]) {
    this.#machine = machine;
    this.#addedBytesAtCheck = machine.addedHistoryBytes;
    const bytes = machine.estimatedBytes;
    const shrunkBytes = Math.max(0, (older?.bytes ?? 0) - (newest?.bytes ?? 0));
    this.#peakBytes = {
      older: isFromRestore(older) ? Number.POSITIVE_INFINITY : bytes + shrunkBytes,
      newest: isFromRestore(newest) ? Number.POSITIVE_INFINITY : bytes,
      attempt: bytes,
    };
  }

  onEntryApplied(): void {
    this.#peakBytes.attempt = Math.max(this.#peakBytes.attempt, this.#machine.estimatedBytes);
  }

  onSnapshotStarted(): void {
    this.#peakBytes.newest = Math.max(this.#peakBytes.newest, this.#peakBytes.attempt);
    this.#peakBytes.attempt = this.#machine.estimatedBytes;
  }

  onSnapshotCreated(): void {
    this.#peakBytes.older = this.#peakBytes.newest;
    this.#peakBytes.newest = 0;
  }

  /**
   * Returns true if the state has shrunk by more than `minBytes`, and writes will not refill that space soon.
   */
  check(minBytes: number): boolean {
    const { estimatedBytes, addedHistoryBytes } = this.#machine;
    const refillBytes = REFILL_CHECKS * (addedHistoryBytes - this.#addedBytesAtCheck);
    this.#addedBytesAtCheck = addedHistoryBytes;
    return Math.max(...Object.values(this.#peakBytes)) - estimatedBytes > Math.max(minBytes, refillBytes);
  }
}
