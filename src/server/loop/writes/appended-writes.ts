/**
 * Tracks the writes of this node's clients after the leader has reported their position in the log: an entry
 * (index, term) and an ordinal within it. From then on, the log alone decides each write's outcome:
 *
 * - The index is applied with that term: the client gets the response.
 * - The index is applied with another term: the write is lost, and may be proposed again.
 * - An earlier index is applied with a later term: the write is lost too, because terms never decrease along
 *   a log.
 * - A later leader has only reported a position for another write: nothing is decided. That leader may fail
 *   before it commits, and a node with the older entry may still be elected (Raft paper, section 5.4.2 and
 *   figure 8).
 */

import { SequenceMap } from '../../../base/sequence-map.ts';
import type { OperationResponse } from '../../../kv/contract/operation-and-query-types.ts';
import type { LogIndex, LogPosition, MemberId, Term } from '../../../raft/contract/types.ts';
import { MIN_SWEEP_LENGTH } from '../requests/request-queue.ts';
import type { WriteRequest } from '../requests/request-table.ts';

/** The writes that wait for one log entry, by their ordinal within that entry. */
type WritesByOrdinal = Map<number, WriteRequest>;

interface EntryWaiters {
  readonly term: Term;
  /** The leader that reported the write's position in the log; null if it is this node. */
  readonly by: MemberId | null;
  readonly waiters: WritesByOrdinal;
}

export interface AppendedWritesCallbacks {
  respond(request: WriteRequest, term: Term, response: OperationResponse): void;
  /** Called with writes whose entries can never be committed, so that they may be proposed again. */
  lost(requests: readonly WriteRequest[]): void;
  /**
   * Called if the leader reports a write's log position only after this node has begun to apply that entry.
   * The write's response was not kept, so the client cannot be given its result.
   */
  missed(request: WriteRequest): void;
  /**
   * Called when the leader `by` reported these writes as part of an entry, but the applied entry lacks them.
   */
  missingFromEntry(requests: readonly WriteRequest[], by: MemberId): void;
}

export class AppendedWrites {
  readonly #callbacks: AppendedWritesCallbacks;
  /**
   * The writes that wait to be applied, by log index. At each index, they are grouped by term and by the
   * leader that assigned their position. The group that this node assigned as leader comes first. So it gets
   * the responses even if a faulty peer claims to have assigned the same index and term.
   */
  readonly #byIndex = new SequenceMap<EntryWaiters[]>();
  /** The term of the last applied entry. */
  #appliedTerm: Term = 0;
  /** The entry that is being applied or was applied last, and the requests that wait for it. */
  #current: LogPosition = { index: 0, term: 0 };
  #waiters: WritesByOrdinal | null = null;
  /**
   * How many more writes may be added before the next sweep for timed-out writes. Without the sweep,
   * timed-out writes would pile up on a node that is far behind and applies nothing for a long time.
   */
  #addsUntilSweep = MIN_SWEEP_LENGTH;

  constructor(callbacks: AppendedWritesCallbacks) {
    this.#callbacks = callbacks;
  }

  /** Makes a write wait for its entry, unless the entries that are already applied decide its outcome. */
  add(request: WriteRequest, term: Term, index: LogIndex, ordinal: number, by: MemberId | null): void {
    if (index <= this.#current.index) return this.#callbacks.missed(request);
    if (term < this.#current.term) return this.#callbacks.lost([request]);
    const groups = this.#byIndex.get(index) ?? [];
    if (groups.length === 0) this.#byIndex.set(index, groups);
    const group = groups.find((other) => other.term === term && other.by === by);
    if (group === undefined) {
      const added = { term, by, waiters: new Map([[ordinal, request]]) };
      if (by === null) groups.unshift(added);
      else groups.push(added);
    } else {
      group.waiters.set(ordinal, request);
    }
    this.#addsUntilSweep -= 1;
    if (this.#addsUntilSweep === 0) this.#sweepSettled();
  }

  #sweepSettled(): void {
    let open = 0;
    for (const [index, groups] of this.#byIndex.entries()) {
      for (const { waiters } of groups) removeSettled(waiters);
      const left = groups.reduce((sum, { waiters }) => sum + waiters.size, 0);
      if (left === 0) this.#byIndex.delete(index);
      open += left;
    }
    this.#addsUntilSweep = Math.max(MIN_SWEEP_LENGTH, open);
  }

  /**
   * Called right before an entry is applied. Selects the writes that wait for it; no more can be added after
   * this.
   */
  beginEntry({ index, term }: LogPosition): void {
    this.#current = { index, term };
    this.#waiters = this.#byIndex.get(index)?.find((group) => group.term === term)?.waiters ?? null;
  }

  /**
   * Whether a client of this node waits for the response to request number `ordinal` of the entry being
   * applied.
   */
  isAwaited(ordinal: number): boolean {
    return this.#waiters?.get(ordinal)?.settled === false;
  }

  /**
   * Delivers the response to request number `ordinal` of the entry being applied. Responses are delivered one
   * by one, because together they may hold many large values in memory.
   */
  respond(ordinal: number, response: OperationResponse): void {
    const request = this.#waiters?.get(ordinal);
    if (request === undefined) return;
    this.#waiters?.delete(ordinal);
    this.#callbacks.respond(request, this.#current.term, response);
  }

  /** Called once all responses of the current entry are delivered. Reports the writes that it proves lost. */
  endEntry(): void {
    const { index, term } = this.#current;
    const isFirstOfTerm = term > this.#appliedTerm;
    this.#appliedTerm = term;
    const overwritten = this.#takeOverwrittenAt(index, term);
    const ofOlderTerms = isFirstOfTerm ? this.#takeOlderThan(term) : [];
    if (overwritten.length + ofOlderTerms.length > 0) this.#callbacks.lost([...overwritten, ...ofOlderTerms]);
  }

  /**
   * Removes all writes that still wait at an applied index, and returns those of other terms. A write of the
   * applied term can be left only if its reported ordinal was wrong, because `respond` removes all others.
   */
  #takeOverwrittenAt(index: LogIndex, term: Term): readonly WriteRequest[] {
    const groups = this.#byIndex.get(index);
    if (groups === undefined) return [];
    this.#byIndex.delete(index);
    for (const { term: appendedIn, by, waiters } of groups) {
      if (appendedIn !== term || waiters.size === 0) continue;
      if (by === null) throw new Error(`applied entry ${index} is missing a locally appended write`);
      this.#callbacks.missingFromEntry([...waiters.values()], by);
    }
    return requestsOf(groups.filter((group) => group.term !== term));
  }

  #takeOlderThan(term: Term): readonly WriteRequest[] {
    const older: EntryWaiters[] = [];
    for (const [index, groups] of this.#byIndex.entries()) {
      const left = groups.filter((group) => group.term >= term);
      older.push(...groups.filter((group) => group.term < term));
      if (left.length === 0) this.#byIndex.delete(index);
      else this.#byIndex.set(index, left);
    }
    return requestsOf(older);
  }

  /** Removes and returns all writes. */
  takeAll(): readonly WriteRequest[] {
    const groups = this.#byIndex.values().flat();
    this.#byIndex.clear();
    return requestsOf(groups);
  }
}

function requestsOf(groups: readonly EntryWaiters[]): readonly WriteRequest[] {
  return groups.flatMap(({ waiters }) => [...waiters.values()]);
}

function removeSettled(waiters: WritesByOrdinal): void {
  for (const [ordinal, { settled }] of waiters) if (settled) waiters.delete(ordinal);
}
