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
import { byRevision, type Reading } from './batches.ts';
import { COST_PER_CHANGE, COST_PER_TURN, FOLLOWED_MAX, LOOKS_PER_PIECE } from './costs.ts';

export class UnsentChanges {
  readonly #changes: ChangeLog;
  #begin: ChangePlace;
  #next: ChangePlace;
  #found: ChangePlace[] = [];
  #isThere = false;

  constructor(changes: ChangeLog) {
    this.#changes = changes;
    this.#begin = changes.end;
    this.#next = changes.end;
  }

  /** Up-to-date watches have been sent all changes before this position in history. */
  get begin(): ChangePlace {
    return this.#begin;
  }

  /** True if the last event-loop turn did not finish sending the new changes to the up-to-date watches. */
  get isThere(): boolean {
    return this.#isThere;
  }

  /**
   * Yields the unsent changes to watched keys, grouped by revision. The changes count as sent (`begin` advances) only
   * when the caller resumes the generator after them, which may be several event-loop turns later.
   */
  *take(isFollowed: (text: string) => boolean): Generator<Reading> {
    let cost = 0;
    this.#isThere = this.#next < this.#changes.end;
    while (this.#next < this.#changes.end && cost < COST_PER_TURN) {
      const { places, next, isCut } = this.#changes.find(this.#next, LOOKS_PER_PIECE, isFollowed);
      this.#next = next;
      this.#found.push(...places);
      if (isCut) cost += LOOKS_PER_PIECE + COST_PER_CHANGE * places.length;
      if (isCut && this.#found.length < FOLLOWED_MAX) continue;
      const changes = this.#changes.read(this.#found, next);
      this.#found = [];
      yield* byRevision(changes, isCut);
      this.#begin = next;
    }
    this.#isThere = this.#next < this.#changes.end;
  }

  /** Marks all changes as sent. Called when there are no watches. */
  skip(): void {
    this.#begin = this.#changes.end;
    this.#next = this.#begin;
    this.#found = [];
    this.#isThere = false;
  }
}
