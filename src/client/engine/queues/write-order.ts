/**
 * Finds the *predecessors* of a write: the pending writes of earlier calls with which it shares a key
 * (write-scope.ts). A write carries their numbers, and the state machine executes it after them (WRITE-5).
 * The client can therefore send a write as soon as its predecessors are in flight:
 *
 *   put a    number 1                rejected: OVERLOADED ── 50 ms ──► number 4             applied
 *   put b    number 2                applied
 *   txn a    number 3, follows 1     fails: OUT_OF_ORDER ────────────► number 5, follows 4  applied
 *
 * The transaction gets a new number because its predecessor has. Without a session a write has no number,
 * so later writes wait for its result.
 */
import type { WriteScope } from '../../../wire/operations/write-scope.ts';
import type { PendingRequest } from '../state/request.ts';
import { previousWrites, WriteIndex } from '../state/write-index.ts';

export class WriteOrder {
  readonly #index = new WriteIndex<PendingRequest>();
  #round = 0;

  /** Gives the write its position. The writes must be added in call order. */
  add(write: PendingRequest, { parts }: WriteScope): void {
    write.position = { entry: this.#index.add(write, parts), round: this.#round };
  }

  /** Removes a write that has succeeded or failed. Later writes then follow the writes before it. */
  remove(write: PendingRequest): void {
    if (write.position !== null) this.#index.remove(write.position.entry);
    write.position = null;
  }

  /**
   * Called after OUT_OF_ORDER. The writes in flight may fail too, so no write is sent behind those of earlier
   * rounds. Otherwise, on a busy key, each retry would cause the next rejection.
   */
  beginRound(): void {
    this.#round += 1;
  }

  sent({ position }: PendingRequest): void {
    if (position !== null) position.round = this.#round;
  }

  /** Whether a write of `session` can be sent behind this predecessor without waiting for its result. */
  canFollow({ phase, slot, position }: PendingRequest, session: bigint | null): boolean {
    return phase.at === 'inFlight' && slot?.session === session && position?.round === this.#round;
  }
}

/** Returns the pending predecessors, newest first. The newest is usually the last that a write waits for. */
export function predecessorsOf({ position }: PendingRequest): readonly PendingRequest[] {
  return position === null ? [] : previousWrites(position.entry).toSorted((a, b) => b.arrival - a.arrival);
}
