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
import {
  ABOVE_ALL_KEYS,
  overlaps,
  type ScopePart,
  type WriteScope,
} from '../../../wire/operations/write-scope.ts';
import type { PendingRequest, WritePlace } from '../state/request.ts';

type PlacesByName = Map<string, WritePlace>;

/**
 * Ranges are compared with all entries, so a backlog of them would take quadratic time and memory. No write
 * is added while the pending ones have scanned this many entries together. 1,000 ranges in flight need a
 * quarter.
 */
const MAX_SCAN_COUNT = 4_000_000;

export class WriteOrder {
  /** The place of the last pending write to each key, and to each range. */
  readonly #newest: PlacesByName = new Map();
  readonly #newestOfRanges: PlacesByName = new Map();
  #round = 0;
  #scanCount = 0;

  get isFull(): boolean {
    return this.#scanCount >= MAX_SCAN_COUNT;
  }

  /** Gives the write its position. The writes must be added in call order. */
  add(write: PendingRequest, { parts }: WriteScope): void {
    const follows: WritePlace[] = [];
    let scanCount = 0;
    for (const part of parts) {
      scanCount += addOverlapping(part, this.#newestOfRanges, follows);
      if (typeof part === 'object') scanCount += addOverlapping(part, this.#newest, follows);
    }
    const places: WritePlace[] = [];
    for (const part of parts) {
      const name = typeof part === 'object' ? part.start + ABOVE_ALL_KEYS + part.end : part;
      const newest = this.#newestFor(part);
      const previous = newest.get(name) ?? null;
      if (previous?.write === write) continue;
      if (previous !== null) follows.push(previous);
      const place = { write, part, name, previous };
      newest.set(name, place);
      places.push(place);
    }
    this.#scanCount += scanCount;
    write.position = { places, follows, scanCount, round: this.#round };
  }

  /** Removes a write that has succeeded or failed. Later writes then follow the writes before it. */
  remove(write: PendingRequest): void {
    if (write.position === null) return;
    this.#scanCount -= write.position.scanCount;
    for (const place of write.position.places) {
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

/** Returns the pending predecessors, newest first. The newest is usually the last that a write waits for. */
export function predecessorsOf({ position }: PendingRequest): readonly PendingRequest[] {
  const predecessors: PendingRequest[] = [];
  for (const place of position?.follows ?? []) {
    const pending = firstPending(place);
    if (pending !== null) predecessors.push(pending.write);
  }
  return predecessors.length > 1
    ? [...new Set(predecessors)].toSorted((a, b) => b.arrival - a.arrival)
    : predecessors;
}

/** Returns the number of scanned entries. */
function addOverlapping(part: ScopePart, newest: PlacesByName, found: WritePlace[]): number {
  if (newest.size === 0) return 0;
  for (const place of newest.values()) if (overlaps(part, place.part)) found.push(place);
  return newest.size;
}

function firstPending(from: WritePlace | null): WritePlace | null {
  let place = from;
  while (place?.write.phase.at === 'settled') place = place.previous;
  return place;
}
