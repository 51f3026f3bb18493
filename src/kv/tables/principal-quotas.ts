/**
 * Enforces quotas in a table that all principals share, such as the table of leases. A principal may add
 * a row only while it owns fewer rows than are still free in the table. If several principals take all they
 * can at the same time, the table is divided like this:
 *
 *   principals  each gets     left free
 *   1           1/2           1/2
 *   2           1/3           1/3
 *   n           1/(n + 1)     1/(n + 1)
 *
 * So one principal cannot fill the table, and a principal that arrives later still gets half of the free rows
 * (Choudhury and Hahne, "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches", 1998).
 *
 * A principal with quota weight n may own up to n times the number of free rows, so it gets as much as n
 * principals together. Each request in the log carries its principal's weight, so that all nodes use the same
 * weight.
 */

import type { QuotaFailure } from '../contract/operation-and-query-types.ts';
import type { Principal } from '../contract/principal.ts';
import type { Hash128 } from '../digest/murmur128.ts';
import { hashPrincipal } from '../digest/state-hash.ts';

/**
 * The quota usage of one client identity in one table. Every row that the client owns refers to this object.
 */
export interface QuotaUsage {
  readonly principal: Principal;
  /** Hash of the client's identity. It goes into the hash of every row that the client owns. */
  readonly hash: Hash128;
  rows: number;
  /**
   * Total size of the responses that this client's sessions store. Always 0 in the tables of leases and
   * fences.
   */
  bytes: number;
}

/** How full a table is, for status and metrics. */
export interface TableOccupancy {
  readonly count: number;
  readonly max: number;
  /** The client identity that owns the most rows; null while the table is empty. */
  readonly largest: { readonly principal: Principal; readonly count: number } | null;
}

export class PrincipalQuotas {
  readonly #shares = new Map<Principal, QuotaUsage>();
  /** It may be set below the number of rows. The table then takes no new row until enough are removed. */
  maxRows: number;
  #rows = 0;

  constructor(maxRows: number) {
    this.maxRows = maxRows;
  }

  /**
   * Returns a quota failure if the client may not add a row to the table; null if it may. The result is the
   * same on every node, because it depends only on the table's content and the request.
   */
  checkQuota(
    code: QuotaFailure['code'],
    { principal, weight }: { readonly principal: Principal; readonly weight: number },
  ): QuotaFailure | null {
    const own = this.#shares.get(principal)?.rows ?? 0;
    const free = Math.max(0, this.maxRows - this.#rows);
    return own < weight * free ? null : { code, principal, own, free, limit: this.maxRows };
  }

  /**
   * Counts a new row for the client. Does not check the quota, because restoring a snapshot must accept every
   * row.
   */
  add(principal: Principal): QuotaUsage {
    const share = this.#shares.getOrInsertComputed(principal, () => ({
      principal,
      hash: hashPrincipal(principal),
      rows: 0,
      bytes: 0,
    }));
    share.rows += 1;
    this.#rows += 1;
    return share;
  }

  /** Subtracts a removed row from its owner's quota usage. */
  remove(share: QuotaUsage): void {
    share.rows -= 1;
    this.#rows -= 1;
    if (share.rows === 0) this.#shares.delete(share.principal);
  }

  /**
   * How full the table is, and which client owns the most rows. Reading it is O(n) in the number of client
   * identities.
   */
  get usage(): TableOccupancy {
    let largest: TableOccupancy['largest'] = null;
    for (const { principal, rows } of this.#shares.values()) {
      const isLarger =
        largest === null || rows > largest.count || (rows === largest.count && principal < largest.principal);
      if (isLarger) largest = { principal, count: rows };
    }
    return { count: this.#rows, max: this.maxRows, largest };
  }
}
