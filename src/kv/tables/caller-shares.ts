/**
 * Enforces quotas in a table that all callers (client identities) share, such as the table of leases. A caller may add
 * a row only while it owns fewer rows than are still free in the table. If several callers take all they can at the
 * same time, the table is divided like this:
 *
 *   callers     each gets     left free
 *   1           1/2           1/2
 *   2           1/3           1/3
 *   n           1/(n + 1)     1/(n + 1)
 *
 * So one caller cannot fill the table, and a caller that arrives later still gets half of the free rows (Choudhury and
 * Hahne, "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches", 1998).
 *
 * A caller with quota weight n may own up to n times the number of free rows, so it gets as much as n callers together.
 * Each request in the log carries its caller's weight, so that all nodes use the same weight.
 */
import type { Caller } from '../contract/caller.ts';
import type { Lanes } from '../digest/murmur128.ts';
import type { QuotaFailure } from '../contract/operation.ts';
import { hashCaller } from '../digest/state-hash.ts';

/** The quota usage of one client identity in one table. Every row that the client owns refers to this object. */
export interface Share {
  readonly caller: Caller;
  /** Hash of the client's identity. It goes into the hash of every row that the client owns. */
  readonly hash: Lanes;
  rows: number;
  /** Total size of the replies that this client's sessions store. Always 0 in the tables of leases and fences. */
  bytes: number;
}

/** How full a table is, for status and metrics. */
export interface TableUse {
  readonly count: number;
  readonly max: number;
  /** The client identity that owns the most rows; null while the table is empty. */
  readonly largest: { readonly caller: Caller; readonly count: number } | null;
}

export class CallerShares {
  readonly #shares = new Map<Caller, Share>();
  readonly #rowsMax: number;
  #rows = 0;

  constructor(rowsMax: number) {
    this.#rowsMax = rowsMax;
  }

  /**
   * Returns a quota failure if the client may not add a row to the table; null if it may. The result is the same on
   * every node, because it depends only on the table's content and the request.
   */
  refusal(
    code: QuotaFailure['code'],
    { caller, weight }: { readonly caller: Caller; readonly weight: number },
  ): QuotaFailure | null {
    const own = this.#shares.get(caller)?.rows ?? 0;
    const free = Math.max(0, this.#rowsMax - this.#rows);
    return own < weight * free ? null : { code, caller, own, free, limit: this.#rowsMax };
  }

  /** Counts a new row for the client. Does not check the quota, because restoring a snapshot must accept every row. */
  add(caller: Caller): Share {
    let share = this.#shares.get(caller);
    if (share === undefined) {
      share = { caller, hash: hashCaller(caller), rows: 0, bytes: 0 };
      this.#shares.set(caller, share);
    }
    share.rows += 1;
    this.#rows += 1;
    return share;
  }

  /** Subtracts a removed row from its owner's quota usage. */
  remove(share: Share): void {
    share.rows -= 1;
    this.#rows -= 1;
    if (share.rows === 0) this.#shares.delete(share.caller);
  }

  /**
   * How full the table is, and which client owns the most rows. Reading it is O(n) in the number of client identities.
   */
  get use(): TableUse {
    let largest: TableUse['largest'] = null;
    for (const { caller, rows } of this.#shares.values()) {
      const isLarger =
        largest === null || rows > largest.count || (rows === largest.count && caller < largest.caller);
      if (isLarger) largest = { caller, count: rows };
    }
    return { count: this.#rows, max: this.#rowsMax, largest };
  }
}
