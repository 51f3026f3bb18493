/**
 * Tracks which new key changes must still be sent to the up-to-date watches: the watches that have finished
 * reading older history and now wait for new changes. These watches share one position in history, so the
 * node checks only once for each change whether its key is watched.
 *
 * A change is normally examined and sent in the event-loop turn that applies it. A revision with many changes
 * takes several turns, and later revisions wait until it has been sent:
 *
 *   ──── sent ────│──── examined, not sent ────│──── rest of the same revision ────│ later revisions │ end
 */
import type { ChangeLog, ChangePosition } from '../../../kv/records/change-log.ts';
import type { Micros } from '../../scheduling/lane.ts';
import { CHANGE_COST_US, MAX_SCANNED_PER_CHUNK, MAX_SYNCED_CHANGES, RANGE_CHECK_COST_US } from './costs.ts';
import { groupByRevision, type RevisionChanges } from './event-batches.ts';

export class UnsentChanges {
  readonly #changes: ChangeLog;
  #firstUnsent: ChangePosition;
  #next: ChangePosition;
  #found: ChangePosition[] = [];

  constructor(changes: ChangeLog) {
    this.#changes = changes;
    this.#firstUnsent = changes.end;
    this.#next = changes.end;
  }

  /** Up-to-date watches have been sent all changes before this position in history. */
  get firstUnsent(): ChangePosition {
    return this.#firstUnsent;
  }

  /** True if there are changes that the up-to-date watches have not been sent. */
  get hasAny(): boolean {
    return this.#firstUnsent < this.#changes.end;
  }

  /**
   * Yields the unsent changes to watched keys, grouped by revision. The changes count as sent (`firstUnsent`
   * advances) only when the caller resumes the generator after them, which may be several event-loop turns
   * later. Within a large revision, also yields the cost of each examined piece, so that the caller can
   * pause.
   */
  *take(isWatched: (text: string) => boolean): Generator<RevisionChanges | Micros> {
    while (this.#next < this.#changes.end) {
      const { positions, next, isMidRevision } = this.#changes.find(
        this.#next,
        MAX_SCANNED_PER_CHUNK,
        isWatched,
      );
      this.#next = next;
      this.#found.push(...positions);
      if (isMidRevision) {
        yield RANGE_CHECK_COST_US * MAX_SCANNED_PER_CHUNK + CHANGE_COST_US * positions.length;
      }
      if (isMidRevision && this.#foundWeight < MAX_SYNCED_CHANGES) continue;
      const changes = this.#changes.read(this.#found, next);
      this.#found = [];
      yield* groupByRevision(changes, isMidRevision);
      this.#firstUnsent = next;
    }
  }

  get #foundWeight(): number {
    return this.#found.reduce((sum, position) => sum + this.#changes.weightOf(position), 0);
  }

  /** Marks all changes as sent. Called when there are no watches. */
  skipAll(): void {
    this.#firstUnsent = this.#changes.end;
    this.#next = this.#firstUnsent;
    this.#found = [];
  }
}
