/**
 * Finds the *predecessors* of a write: the pending writes of earlier calls with which it shares a key or a
 * lease. A write carries their sequence numbers, and the state machine executes it only after them (WRITE-5).
 * The client can therefore send a write as soon as its predecessors are in flight:
 *
 *   put a    number 1                rejected: OVERLOADED ── 50 ms ──► number 4             applied
 *   put b    number 2                applied
 *   txn a    number 3, follows 1     fails: OUT_OF_ORDER ────────────► number 5, follows 4  applied
 *
 * The transaction gets a new number because its predecessor has. Without a session a write has no number,
 * so later writes wait for its result.
 */
import { overlaps, type ScopePart, type WriteScope } from '../../../wire/operations/write-scope.ts';
import type { PendingRequest, WritePlace } from '../state/request.ts';

type PlacesByName = Map<WritePlace['name'], WritePlace>;

export class WriteOrder {
  /**
   * The place of the last pending write to each key or lease, and to each range. Adding a range scans all
   * entries. There are normally at most 1,000, because writes are added only when their turn comes.
   */
  readonly #newest: PlacesByName = new Map();
  readonly #newestOfRanges: PlacesByName = new Map();
  #round = 0;

  /** Gives the write its position. The writes must be added in call order. */
  add(write: PendingRequest, { parts }: WriteScope): void {
    const follows: WritePlace[] = [];
    for (const part of parts) {
      addOverlapping(part, this.#newestOfRanges, follows);
      if (typeof part === 'object') addOverlapping(part, this.#newest, follows);
    }
    const places: WritePlace[] = [];
    for (const part of parts) {
      // The separator is not a byte value, so no two ranges have the same name.
      const name = typeof part === 'object' ? `${part.start}\u0100${part.end ?? ''}` : part;
      const newest = this.#newestFor(part);
      const previous = newest.get(name) ?? null;
      if (previous?.write === write) continue;
      if (previous !== null) follows.push(previous);
      const place = { write, part, name, previous };
      newest.set(name, place);
      places.push(place);
    }
    write.position = { places, follows, round: this.#round, precedesDeletion: false };
  }

  /** Removes a write that has succeeded or failed. Later writes then follow the writes before it. */
  remove(write: PendingRequest): void {
    for (const place of write.position?.places ?? []) {
      place.previous = firstPending(place.previous);
      const newest = this.#newestFor(place.part);
      const last = firstPending(newest.get(place.name) ?? null);
      if (last === null) newest.delete(place.name);
      else newest.set(place.name, last);
    }
    // Otherwise each write to a busy key would keep all earlier ones in memory.
    write.position = null;
  }

  #newestFor(part: ScopePart): PlacesByName {
    return typeof part === 'object' ? this.#newestOfRanges : this.#newest;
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

export function predecessorsOf({ position }: PendingRequest): readonly PendingRequest[] {
  const predecessors: PendingRequest[] = [];
  for (const place of position?.follows ?? []) {
    const pending = firstPending(place);
    if (pending !== null) predecessors.push(pending.write);
  }
  return predecessors.length > 1 ? [...new Set(predecessors)] : predecessors;
}

/**
 * Sets `precedesDeletion` for all writes that the deletion follows, directly or not. Returns the newly
 * marked writes.
 */
export function markBeforeDeletion(deletion: PendingRequest): readonly PendingRequest[] {
  const found = [deletion];
  for (const write of found) {
    for (const earlier of predecessorsOf(write)) {
      if (earlier.position?.precedesDeletion !== false) continue;
      earlier.position.precedesDeletion = true;
      found.push(earlier);
    }
  }
  return found.slice(1);
}

function addOverlapping(part: ScopePart, newest: PlacesByName, found: WritePlace[]): void {
  if (newest.size === 0) return;
  for (const place of newest.values()) if (overlaps(part, place.part)) found.push(place);
}

function firstPending(from: WritePlace | null): WritePlace | null {
  let place = from;
  while (place?.write.phase.at === 'settled') place = place.previous;
  return place;
}
