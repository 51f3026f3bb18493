/**
 * How far the log is applied: the entry and the operation that are being executed, and the revision that their changes
 * get. `State` adds the tables.
 */
import { invariant } from '../contract/assert.ts';
import type { Caller } from '../contract/caller.ts';
import type { Revision } from '../contract/operation.ts';
import type { Request } from '../contract/request.ts';
import type { ScalarsRow } from '../contract/state-row.ts';
import type { ValueWanted } from '../rows/value-blocks.ts';

/** The revision of an empty store. Its first write makes revision 2. */
export const EMPTY_STORE: Revision = 1;

type RequestHead = Pick<Request, 'caller' | 'isConfined' | 'weight'>;
const OWN_REQUEST: RequestHead = { caller: 'node' };

/** Number of low bits of a generated id that hold the request's position in its entry. The rest hold the log index. */
const ORDINAL_BITS = 20n;

/** The part of the state that an operation needs: the apply progress and the given tables. */
export type StateWith<Tables> = Progress & { readonly tables: Tables };

export class Progress {
  #rest: Iterable<unknown> | null = null;
  #appliedIndex = 0;
  #clusterTimeMs = 0;
  #revision: Revision = EMPTY_STORE;
  #changed = false;
  #term = 0;
  #ordinal = 0;
  #wanted: ValueWanted = 'value';
  #caller: Caller = 'node';
  #isConfined = false;
  #weight = 1;

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  get clusterTimeMs(): number {
    return this.#clusterTimeMs;
  }

  /** The term of the entry that is being applied. */
  get term(): number {
    return this.#term;
  }

  /** The caller of the operation that is being executed. */
  get caller(): Caller {
    return this.#caller;
  }

  /** Whether the current operation must treat the leases and sessions of other callers as nonexistent. */
  get isConfined(): boolean {
    return this.#isConfined;
  }

  /** The quota weight of the current operation's caller (`CallerWeights`). */
  get weight(): number {
    return this.#weight;
  }

  /** The revision of the last change. The reply to an operation that changes nothing carries this revision. */
  get revision(): Revision {
    return this.#revision;
  }

  beginEntry(index: number, clusterTimeMs: number, term: number): void {
    invariant(
      index === this.#appliedIndex + 1,
      `the log is applied in order, without a gap: ${index} after ${this.#appliedIndex}`,
    );
    this.#appliedIndex = index;
    this.#term = term;
    // Cluster time never decreases, whatever an entry says. An entry without requests has the stamp 0.
    this.#clusterTimeMs = Math.max(this.#clusterTimeMs, clusterTimeMs);
  }

  /**
   * Starts an operation. `ordinal` is its position in the entry; `wanted` is how much of each value its reply needs.
   */
  beginOperation(
    ordinal: number,
    wanted: ValueWanted = 'value',
    { caller, isConfined = false, weight = 1 }: RequestHead = OWN_REQUEST,
  ): void {
    this.#caller = caller;
    this.#isConfined = isConfined;
    this.#weight = weight;
    this.#ordinal = ordinal;
    this.#wanted = wanted;
    this.#changed = false;
  }

  /** Defers the remaining work of a large change, such as a range delete, so that it can be executed in steps. */
  leave(rest: Iterable<unknown>): void {
    invariant(this.#rest === null, 'what was left is done before the next change');
    this.#rest = rest;
  }

  /** Returns and clears the work that `leave` deferred; null for none. The caller must run it before anything else. */
  takeRest(): Iterable<unknown> | null {
    const rest = this.#rest;
    this.#rest = null;
    return rest;
  }

  /** Starts a new change within the current operation, so that the following modifications get a new revision. */
  beginChange(): void {
    this.#changed = false;
  }

  /**
   * Generates an id from the entry's index and the operation's position in the entry. Clients may choose ids too, so if
   * the id is taken, the next free id is returned.
   */
  madeId(isTaken: (id: bigint) => boolean): bigint {
    let id = (BigInt(this.#appliedIndex) << ORDINAL_BITS) + BigInt(this.#ordinal);
    while (isTaken(id)) id += 1n;
    return id;
  }

  /** Restores the applied index, cluster time and revision from a snapshot. Call it after the tables are filled. */
  restore({ appliedIndex, clusterTimeMs, revision }: ScalarsRow): void {
    this.#appliedIndex = appliedIndex;
    this.#clusterTimeMs = clusterTimeMs;
    this.#revision = revision;
  }

  /** The revision that `revisionOfChange` would return. */
  get nextRevision(): Revision {
    return this.#changed ? this.#revision : this.#revision + 1;
  }

  /** Call this for every change of a record. All changes of an operation get the same revision. */
  revisionOfChange(): Revision {
    if (this.#changed) return this.#revision;
    this.#changed = true;
    this.#revision += 1;
    invariant(Number.isSafeInteger(this.#revision), 'revisions stay below 2^53');
    return this.#revision;
  }

  /** How much of each value the reply to the current operation needs: the bytes, only the length, or nothing. */
  get wanted(): ValueWanted {
    return this.#wanted;
  }

  /** Whether the operation has changed something. */
  get hasChanged(): boolean {
    return this.#changed;
  }

  /** Gives back the revision that the current operation took. Call it after the operation's changes were undone. */
  takeBackRevision(): void {
    if (this.#changed) this.#revision -= 1;
    this.#changed = false;
  }
}
