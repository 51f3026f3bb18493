/**
 * The table of leases, a part of the replicated state. Each record names its own lease. The set of keys
 * stored with each lease is only a reverse index: `record-table.ts` keeps it up to date, and it is not part
 * of the state's hash.
 */
import { invariant } from '../../base/assert.ts';
import { IdMap } from '../../base/id-map.ts';
import { DEFAULT_MAX_LEASES } from '../../ops/leases.ts';
import { keyWeight, NO_LEASE } from '../../ops/records.ts';
import type { Principal } from '../contract/principal.ts';
import type { LeaseFields, TableRows } from '../contract/state-row.ts';
import { COST_US, type WorkMeter } from '../cost/meter.ts';
import type { Hash128 } from '../digest/murmur128.ts';
import { SetDigest } from '../digest/set-digest.ts';
import { LeaseHasher } from '../digest/state-hash.ts';
import { type CopyOnWriteRow, CopyOnWriteRows } from '../tables/copy-on-write-rows.ts';
import { DeadlineHeap } from '../tables/deadline-heap.ts';
import { OrderedIds } from '../tables/ordered-ids.ts';
import { OrderedKeys, type ReadonlyOrderedKeys } from '../tables/ordered-keys.ts';
import { PrincipalQuotas, type QuotaUsage } from '../tables/principal-quotas.ts';

/**
 * Stands for an owner that is hidden, or that etcd did not record for an imported lease. No client has this
 * name.
 */
export const UNKNOWN_LEASE_OWNER: Principal = 'node';

export interface StoredLease extends LeaseFields {
  /** The identity and quota usage of the client that the lease was granted to. */
  readonly owner: Readonly<QuotaUsage>;
  readonly keys: ReadonlyOrderedKeys;
  /** The total `keyWeight` of `keys`. */
  readonly weight: number;
}

interface LeaseRow extends StoredLease, CopyOnWriteRow {
  ttlMs: number;
  deadlineMs: number;
  isInherited: boolean;
  readonly owner: QuotaUsage;
  hash: Hash128;
  readonly keys: OrderedKeys;
  weight: number;
}

export class LeaseTable {
  readonly digest = new SetDigest();
  readonly #rows = new IdMap<bigint, LeaseRow>();
  readonly captured: CopyOnWriteRows<LeaseRow, TableRows['leases']> = new CopyOnWriteRows(
    this.#rows,
    toSnapshotRows,
  );
  readonly #order: OrderedIds;
  readonly #meter: WorkMeter;
  readonly quotas = new PrincipalQuotas(DEFAULT_MAX_LEASES);
  readonly #deadlines = new DeadlineHeap();
  readonly #hasher = new LeaseHasher();
  /**
   * The most recently removed lease. Its keys are deleted after its removal, and `detach` still needs its key
   * set.
   */
  #lastRemoved: Pick<LeaseRow, 'id' | 'keys' | 'weight'>;
  /** The total weight of all leases. */
  weight = 0;

  constructor(meter: WorkMeter) {
    this.#meter = meter;
    this.#order = new OrderedIds(meter);
    this.#lastRemoved = { id: NO_LEASE, keys: new OrderedKeys(meter), weight: 0 };
  }

  get size(): number {
    return this.#rows.size;
  }

  find(id: bigint): StoredLease | null {
    this.#meter.charge(COST_US.row);
    return this.#rows.get(id) ?? null;
  }

  /** Adds a lease. `id` must not be in use. */
  grant(lease: LeaseFields, principal: Principal): void {
    const { id, ttlMs, deadlineMs, isInherited, isShared } = lease;
    const owner = this.quotas.add(principal);
    const hash = this.#hashOf(lease, owner);
    const { capture } = this.captured;
    const keys = new OrderedKeys(this.#meter);
    this.#rows.set(id, {
      id,
      ttlMs,
      deadlineMs,
      isInherited,
      isShared,
      owner,
      hash,
      keys,
      weight: 0,
      capture,
    });
    this.#order.insert(id);
    this.#deadlines.set(id, deadlineMs);
    this.digest.add(hash);
  }

  /** Adds a lease of an import. If the import has brought this id before, the lease keeps its keys. */
  import(lease: LeaseFields): void {
    const row = this.#rows.get(lease.id);
    if (row === undefined) return this.grant(lease, UNKNOWN_LEASE_OWNER);
    this.captured.copyBeforeChange(row);
    row.ttlMs = lease.ttlMs;
    this.renew(lease.id, lease.deadlineMs);
  }

  renew(id: bigint, deadlineMs: number): void {
    const row = this.#requireRow(id);
    this.captured.copyBeforeChange(row);
    this.digest.subtract(row.hash);
    row.deadlineMs = deadlineMs;
    row.hash = this.#hashOf(row, row.owner);
    this.digest.add(row.hash);
    this.#deadlines.set(id, deadlineMs);
  }

  /** Marks a lease as coming from a backup, and gives it its full TTL from `clusterTimeMs` on. */
  markRestoredFromBackup(id: bigint, clusterTimeMs: number): void {
    const row = this.#requireRow(id);
    this.captured.copyBeforeChange(row);
    row.isInherited = true;
    this.renew(id, clusterTimeMs + row.ttlMs);
  }

  /** Removes the lease from the table. The calling code must then delete the lease's keys. */
  remove(id: bigint): void {
    const row = this.#requireRow(id);
    invariant(
      this.#lastRemoved.keys.size === 0,
      'cannot remove lease: the previously removed lease still has keys',
    );
    this.#lastRemoved = row;
    this.captured.copyBeforeChange(row);
    this.digest.subtract(row.hash);
    this.#rows.delete(id);
    this.#order.remove(id);
    this.#deadlines.delete(id);
    this.quotas.remove(row.owner);
  }

  attach(id: bigint, text: string): void {
    if (id !== NO_LEASE) this.#addWeight(id, keyWeight(text.length)).insert(text);
  }

  detach(id: bigint, text: string): void {
    if (id !== NO_LEASE) this.#addWeight(id, -keyWeight(text.length)).remove(text);
  }

  /** Returns the key set of the lease, which the caller must update to match. */
  #addWeight(id: bigint, weight: number): OrderedKeys {
    const lease = this.#rows.get(id) ?? this.#lastRemoved;
    invariant(lease.id === id, 'key refers to an unknown lease');
    lease.weight += weight;
    this.weight += weight;
    return lease.keys;
  }

  /**
   * Returns leases whose deadline has passed, earliest first. The returned leases and their keys together
   * weigh at most `max`. The first due lease is always returned, even if it has too many keys.
   */
  expiredIds(clusterTimeMs: number, max: number): bigint[] {
    let weight = 0;
    return this.#deadlines.expiredIds(clusterTimeMs, (id) => {
      const isFirst = weight === 0;
      weight += 1 + this.#requireRow(id).weight;
      return isFirst || weight <= max;
    });
  }

  get earliestDeadlineMs(): number {
    return this.#deadlines.earliestMs;
  }

  /** Returns at most `max` lease ids greater than `after`, in ascending order. */
  idsAfter(after: bigint | null, max: number): bigint[] {
    return this.#order.after(after, max);
  }

  /** Yields all ids in ascending order. Leases may be removed meanwhile. */
  *eachId(): Generator<bigint> {
    for (let [id] = this.idsAfter(null, 1); id !== undefined; [id] = this.idsAfter(id, 1)) yield id;
  }

  #requireRow(id: bigint): LeaseRow {
    const row = this.#rows.get(id);
    invariant(row !== undefined, 'cannot update lease: lease not found');
    return row;
  }

  #hashOf(lease: LeaseFields, owner: QuotaUsage): Hash128 {
    this.#meter.countWrite();
    const { a, b, c, d } = this.#hasher.hash(lease, owner.hash);
    return { a, b, c, d };
  }
}

function toSnapshotRows({
  id,
  ttlMs,
  deadlineMs,
  isInherited,
  isShared,
  owner,
}: StoredLease): readonly TableRows['leases'][] {
  return [{ type: 'lease', id, ttlMs, deadlineMs, isInherited, isShared, principal: owner.principal }];
}
