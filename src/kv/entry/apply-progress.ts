/**
 * Tracks how far the log is applied: the current entry, the current operation within it, and the store's
 * revision. The subclass `KvState` adds the tables that hold the data.
 */

import { invariant } from '../../base/assert.ts';
import type { Permissions } from '../access/permissions.ts';
import type { Revision } from '../contract/operation-and-query-types.ts';
import type { Principal } from '../contract/principal.ts';
import type { CommittedRequest } from '../contract/request.ts';
import type { ClusterOrigin, ScalarsRow } from '../contract/state-row.ts';
import { WorkMeter } from '../cost/meter.ts';
import type { ValueReadMode } from '../rows/value-blocks.ts';

/** The revision of an empty store. Its first write makes revision 2. */
export const EMPTY_STORE_REVISION: Revision = 1;

type RequestSender = Pick<CommittedRequest, 'principal' | 'weight'>;
const OWN_REQUEST: RequestSender = { principal: 'node' };

/**
 * A generated lease or session id stores the request's position within its log entry in this many low bits.
 * The higher bits store the entry's index.
 */
const ORDINAL_BITS = 20n;
/** Marks an id that replaces a generated id which was taken. Such an id is never 0. */
const SPARE_IDS = 1n << 62n;
/**
 * The multiplier of Knuth's generator MMIX. With any odd increment, the generator visits every 62-bit number.
 */
const MULTIPLIER = 6_364_136_223_846_793_005n;

/** The part of the state that an operation needs: the apply progress and the given tables. */
export type StateWithTables<Tables> = ApplyProgress & { readonly tables: Tables };

export class ApplyProgress {
  readonly meter = new WorkMeter();
  #deferredWork: Iterable<unknown> | null = null;
  #appliedIndex = 0;
  #clusterTimeMs = 0;
  #revision: Revision = EMPTY_STORE_REVISION;
  #origin: ClusterOrigin = { revision: EMPTY_STORE_REVISION, idOffset: 0n };
  /** The revision of `StateMachine.stopAtRevision`; null in a running node. */
  #lastRevision: Revision | null = null;
  #changed = false;
  #term = 0;
  #ordinal = 0;
  #valueMode: ValueReadMode = 'value';
  #principal: Principal = 'node';
  #permissions: Permissions | null = null;
  #weight = 1;

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  get clusterTimeMs(): number {
    return this.#clusterTimeMs;
  }

  get origin(): ClusterOrigin {
    return this.#origin;
  }

  /** The term of the entry that is being applied. */
  get term(): number {
    return this.#term;
  }

  /** The identity of the client whose operation is being executed. */
  get principal(): Principal {
    return this.#principal;
  }

  /** The permissions of the current client; null if it may do everything. */
  get permissions(): Permissions | null {
    return this.#permissions;
  }

  /**
   * The current client's quota weight. A client with weight n gets n times the usual quota
   * (`PrincipalWeights`).
   */
  get weight(): number {
    return this.#weight;
  }

  /**
   * The revision of the last change. The response to an operation that changes nothing carries this revision.
   */
  get revision(): Revision {
    return this.#revision;
  }

  stopAtRevision(revision: Revision): void {
    this.#lastRevision = revision;
  }

  /** Whether the revision of `stopAtRevision` is reached. Ask only between two changes. */
  get isStopped(): boolean {
    return this.#lastRevision !== null && this.#revision >= this.#lastRevision;
  }

  beginEntry(index: number, clusterTimeMs: number, term: number): void {
    invariant(
      index === this.#appliedIndex + 1,
      `entries must be applied in order, without a gap: index ${index} after ${this.#appliedIndex}`,
    );
    this.#appliedIndex = index;
    this.#term = term;
    // Never let the replicated clock go backwards. An entry without requests passes 0 as its timestamp.
    this.#clusterTimeMs = Math.max(this.#clusterTimeMs, clusterTimeMs);
  }

  /**
   * Starts an operation. `ordinal` is the operation's position within the log entry. `valueMode` says whether
   * the response needs the bytes of record values, only their lengths, or neither. `permissions` is null if
   * the sender may do everything.
   */
  beginOperation(
    ordinal: number,
    valueMode: ValueReadMode = 'value',
    { principal, weight = 1 }: RequestSender = OWN_REQUEST,
    permissions: Permissions | null = null,
  ): void {
    this.#principal = principal;
    this.#permissions = permissions;
    this.#weight = weight;
    this.#ordinal = ordinal;
    this.#valueMode = valueMode;
    this.#changed = false;
  }

  /**
   * Defers the remaining work of a large change, such as a range delete, so that it can be executed in steps.
   */
  deferWork(rest: Iterable<unknown>): void {
    invariant(this.#deferredWork === null, 'deferred work must finish before the next change');
    this.#deferredWork = rest;
  }

  /**
   * Returns and clears the deferred work of the last change, such as the deletions of a range delete; null if
   * there is none. The caller must run that work before it reads or changes the state again.
   */
  takeDeferredWork(): Iterable<unknown> | null {
    const rest = this.#deferredWork;
    this.#deferredWork = null;
    return rest;
  }

  /**
   * Makes the next change of a record create another revision, even if the current operation has already
   * created one.
   */
  startNewRevision(): void {
    this.#changed = false;
  }

  /**
   * Generates a lease or session id from the entry's index and the operation's position in the entry. If that
   * id is taken (clients may choose their own ids), draws others from a sequence that depends on the entry's
   * timestamp. If it tried the following ids instead, a client could take a long run of them, and every grant
   * would walk that run.
   */
  generateLeaseOrSessionId(isTaken: (id: bigint) => boolean): bigint {
    let id = this.#origin.idOffset + (BigInt(this.#appliedIndex) << ORDINAL_BITS) + BigInt(this.#ordinal);
    while (isTaken(id)) {
      id = SPARE_IDS | BigInt.asUintN(62, (id + 2n * BigInt(this.#clusterTimeMs)) * MULTIPLIER + 1n);
    }
    return id;
  }

  /** Restores the numbers of this class from a snapshot. Call it after the tables are filled. */
  restore({ appliedIndex, clusterTimeMs, revision, origin }: ScalarsRow): void {
    this.#origin = origin;
    this.#appliedIndex = appliedIndex;
    this.#clusterTimeMs = clusterTimeMs;
    this.#revision = revision;
  }

  /** Moves a store without writes to the revision at which its import ends. */
  takeImportedRevision(revision: Revision): void {
    invariant(revision >= this.#revision, 'an import must not lower the revision');
    this.#revision = revision;
  }

  /**
   * The revision that the current operation's next change will get. Reading it does not create that revision.
   */
  get nextRevision(): Revision {
    return this.#changed ? this.#revision : this.#revision + 1;
  }

  /**
   * Returns the revision for a change of a record. The first call in an operation increments the store's
   * revision; later calls return the same revision.
   */
  allocateRevision(): Revision {
    if (this.#changed) return this.#revision;
    this.#changed = true;
    this.#revision += 1;
    invariant(Number.isSafeInteger(this.#revision), 'the revision must stay below 2^53');
    return this.#revision;
  }

  /**
   * Whether the current operation's response needs the bytes of record values, only their lengths, or
   * neither.
   */
  get valueMode(): ValueReadMode {
    return this.#valueMode;
  }

  /** Whether the operation has changed something. */
  get hasChanged(): boolean {
    return this.#changed;
  }

  /**
   * Reverts the current operation's increment of the revision, if any. Call it after undoing the operation's
   * changes.
   */
  rollBackRevision(): void {
    if (this.#changed) this.#revision -= 1;
    this.#changed = false;
  }
}
