/**
 * Tracks which new key changes must still be sent to the up-to-date watches: the watches that have finished reading
 * older history and now wait for new changes. These watches share one position in history, so the node checks only once
 * for each change whether its key is watched.
 *
 * A change is normally examined and sent in the event-loop turn that applies it. A revision with many changes takes
 * several turns, and later revisions wait until it has been sent:
 *
 *   ──── sent ────│──── examined, not sent ────│──── rest of the same revision ────│ later revisions │ end
 */
import type { ChangeLog, ChangePlace } from '../../kv/records/changes.ts';
import type { Micros } from '../scheduling/lane.ts';
import { byRevision, type Reading } from './batches.ts';
import { CHANGE_US, FOLLOWED_MAX, LOOK_US, LOOKS_PER_PIECE } from './costs.ts';

export class UnsentChanges {
  readonly #changes: ChangeLog;
  #begin: ChangePlace;
  #next: ChangePlace;
  #found: ChangePlace[] = [];

  constructor(changes: ChangeLog) {
    this.#changes = changes;
    this.#begin = changes.end;
    this.#next = changes.end;
  }

  /** Up-to-date watches have been sent all changes before this position in history. */
  get begin(): ChangePlace {
    return this.#begin;
  }

  /** True if there are changes that the up-to-date watches have not been sent. */
  get isThere(): boolean {
    return this.#begin < this.#changes.end;
  }

  /**
   * Yields the unsent changes to watched keys, grouped by revision. The changes count as sent (`begin` advances) only
   * when the caller resumes the generator after them, which may be several event-loop turns later. Within a large
   * revision, also yields the cost of each examined piece, so that the caller can pause.
   */
  *take(isFollowed: (text: string) => boolean): Generator<Reading | Micros> {
    while (this.#next < this.#changes.end) {
      const { places, next, isCut } = this.#changes.find(this.#next, LOOKS_PER_PIECE, isFollowed);
      this.#next = next;
      this.#found.push(...places);
      if (isCut) yield LOOK_US * LOOKS_PER_PIECE + CHANGE_US * places.length;
      if (isCut && this.#found.length < FOLLOWED_MAX) continue;
      const changes = this.#changes.read(this.#found, next);
      this.#found = [];
      yield* byRevision(changes, isCut);
      this.#begin = next;
    }
  }

  /** Marks all changes as sent. Called when there are no watches. */
  skip(): void {
    this.#begin = this.#changes.end;
    this.#next = this.#begin;
    this.#found = [];
  }
}
