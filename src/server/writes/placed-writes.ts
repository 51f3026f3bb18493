/**
 * Tracks the writes of this node's clients after the leader has reported their position in the log: an entry (index,
 * term) and an ordinal within it. From then on, the log alone decides each write's outcome:
 *
 * - The index is applied with that term: the client gets the reply.
 * - The index is applied with another term: the write is lost, and may be proposed again.
 * - An earlier index is applied with a later term: the write is lost too, because terms never decrease along a log.
 * - A later leader has only reported a position for another write: nothing is decided. That leader may fail before it
 *   commits, and a node with the older entry may still be elected (Raft paper, section 5.4.2 and figure 8).
 */
import type { Reply } from '../../kv/contract/operation.ts';
import { SequenceMap } from '../../kv/tables/sequence-map.ts';
import type { LogIndex, MemberId, Position, Term } from '../../raft/contract/types.ts';
import type { WriteRequest } from '../contract/requests.ts';
import { LOOK_THROUGH_MIN } from '../contract/waiting-list.ts';

/** The writes that wait for one log entry, by their ordinal within that entry. */
type Waiters = Map<number, WriteRequest>;

interface Place {
  readonly term: Term;
  /** The leader that reported the write's position in the log; null if it is this node. */
  readonly by: MemberId | null;
  readonly waiters: Waiters;
}

export interface PlacedWritesOwner {
  answered(request: WriteRequest, term: Term, reply: Reply): void;
  /**
   * Called with writes whose entries can never be committed, so that they may be proposed again. Also called, possibly
   * with an empty list, when the first entry of a term is applied. All writes from earlier terms are then decided, so
   * newer writes that waited for them may proceed.
   */
  lost(requests: readonly WriteRequest[]): void;
  /**
   * Called if the leader reports a write's log position only after this node has begun to apply that entry. The write's
   * reply was not kept, so the client cannot be given its result.
   */
  missed(request: WriteRequest): void;
  /** Called when the leader `by` reported these writes as part of an entry, but the applied entry lacks them. */
  misplaced(requests: readonly WriteRequest[], by: MemberId): void;
}

export class PlacedWrites {
  readonly #owner: PlacedWritesOwner;
  /**
   * The writes that wait to be applied, by log index. At each index, they are grouped by term and by the leader that
   * assigned their position. The group that this node assigned as leader comes first. So it gets the replies even if a
   * faulty peer claims to have assigned the same index and term.
   */
  readonly #places = new SequenceMap<Place[]>();
  /** A lower bound for the terms of all waiting writes. */
  #oldestTerm: Term = 0;
  /** The term of the last applied entry. */
  #appliedTerm: Term = 0;
  /** The entry that is being applied or was applied last, and the requests that wait for it. */
  #begun: Position = { index: 0, term: 0 };
  #waiters: Waiters | null = null;
  /**
   * How many more writes may be added before the next sweep for timed-out writes. Without the sweep, timed-out writes
   * would pile up on a node that is far behind and applies nothing for a long time.
   */
  #untilLook = LOOK_THROUGH_MIN;

  constructor(owner: PlacedWritesOwner) {
    this.#owner = owner;
  }

  /** Whether a write from a term before `term` may still be undecided, and so may have to be proposed again. */
  hasOlderThan(term: Term): boolean {
    return this.#places.size > 0 && this.#oldestTerm < term;
  }

  add(request: WriteRequest, term: Term, index: LogIndex, ordinal: number, by: MemberId | null): void {
    if (index <= this.#begun.index) return this.#owner.missed(request);
    if (term < this.#begun.term) return this.#owner.lost([request]);
    this.#oldestTerm = this.#places.size === 0 ? term : Math.min(this.#oldestTerm, term);
    const places = this.#places.get(index) ?? [];
    if (places.length === 0) this.#places.set(index, places);
    const place = places.find((other) => other.term === term && other.by === by);
    if (place === undefined) {
      const added = { term, by, waiters: new Map([[ordinal, request]]) };
      if (by === null) places.unshift(added);
      else places.push(added);
    } else {
      place.waiters.set(ordinal, request);
    }
    this.#untilLook -= 1;
    if (this.#untilLook === 0) this.#lookThrough();
  }

  #lookThrough(): void {
    let open = 0;
    for (const [index, places] of this.#places.entries()) {
      for (const { waiters } of places) forgetSettled(waiters);
      const left = places.reduce((sum, { waiters }) => sum + waiters.size, 0);
      if (left === 0) this.#places.delete(index);
      open += left;
    }
    this.#untilLook = Math.max(LOOK_THROUGH_MIN, open);
  }

  /** Called right before an entry is applied. Selects the writes that wait for it; no more can be added after this. */
  begin({ index, term }: Position): void {
    this.#begun = { index, term };
    this.#waiters = this.#places.get(index)?.find((place) => place.term === term)?.waiters ?? null;
  }

  /** Whether a client of this node waits for the reply to request number `ordinal` of the entry being applied. */
  isAwaited(ordinal: number): boolean {
    return this.#waiters?.get(ordinal)?.settled === false;
  }

  /**
   * Delivers the reply to request number `ordinal` of the entry being applied. Replies are delivered one by one,
   * because together they may hold many large values in memory.
   */
  answer(ordinal: number, reply: Reply): void {
    const request = this.#waiters?.get(ordinal);
    if (request === undefined) return;
    this.#waiters?.delete(ordinal);
    this.#owner.answered(request, this.#begun.term, reply);
  }

  /** Called when the current entry is applied and answered. Reports the writes that this entry proves to be lost. */
  applied(): void {
    const { index, term } = this.#begun;
    const isFirst = term > this.#appliedTerm;
    this.#appliedTerm = term;
    const lost = [...this.#lostAt(index, term), ...(isFirst ? this.#takeOlderThan(term) : [])];
    if (isFirst || lost.length > 0) this.#owner.lost(lost);
  }

  #lostAt(index: LogIndex, term: Term): readonly WriteRequest[] {
    const places = this.#places.get(index);
    if (places === undefined) return [];
    this.#places.delete(index);
    for (const { term: placedIn, by, waiters } of places) {
      if (placedIn !== term || waiters.size === 0) continue;
      if (by === null) throw new Error(`entry ${index} lacks a request`);
      this.#owner.misplaced([...waiters.values()], by);
    }
    return requestsAt(places.filter((place) => place.term !== term));
  }

  #takeOlderThan(term: Term): readonly WriteRequest[] {
    const older: Place[] = [];
    for (const [index, places] of this.#places.entries()) {
      const left = places.filter((place) => place.term >= term);
      older.push(...places.filter((place) => place.term < term));
      if (left.length === 0) this.#places.delete(index);
      else this.#places.set(index, left);
    }
    this.#oldestTerm = Math.max(this.#oldestTerm, term);
    return requestsAt(older);
  }

  /** Removes and returns all writes. */
  takeAll(): readonly WriteRequest[] {
    const places = this.#places.values().flat();
    this.#places.clear();
    return requestsAt(places);
  }
}

function requestsAt(places: readonly Place[]): readonly WriteRequest[] {
  return places.flatMap(({ waiters }) => [...waiters.values()]);
}

function forgetSettled(waiters: Waiters): void {
  for (const [ordinal, { settled }] of waiters) if (settled) waiters.delete(ordinal);
}
