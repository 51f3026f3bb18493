/**
 * Limits the rows that one caller has in a table that all callers share. A caller may add a row while it has fewer rows
 * than are free, or fewer than `weight` times as many:
 *
 *   callers that take all they can     each gets     free for the next caller
 *   1                                  1/2           1/2
 *   2                                  1/3           1/3
 *   n                                  1/(n + 1)     1/(n + 1)
 *
 * So one caller never fills the table, and a single caller can use half of it. A caller with weight n gets as much as n
 * callers together, which is n/(n + 1). The weight comes with the request, because it must be the same on every node
 * (dynamic thresholds: Choudhury and Hahne, "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches", 1998).
 * The numbers hold for callers that grow together; one that comes later gets half of what is free then.
 */
import type { Caller } from '../contract/caller.ts';
import type { Lanes } from '../digest/murmur128.ts';
import type { QuotaFailure } from '../contract/operation.ts';
import { hashCaller } from '../digest/state-hash.ts';

/** The quota record of one caller in one table: how much the caller uses. Each of its rows refers to this record. */
export interface Share {
  readonly caller: Caller;
  /** Hash of the caller's name, for the digest of each row. */
  readonly hash: Lanes;
  rows: number;
  /** Bytes stored by the caller's rows. Only the session table counts them, for stored replies. */
  bytes: number;
}

/** How full a table is, for status and metrics. */
export interface TableUse {
  readonly count: number;
  readonly max: number;
  /** The caller with the most rows; null while the table is empty. */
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
   * Returns the failure if the caller may not add a row, and null if it may. Depends only on the rows in the table and
   * the request.
   */
  refusal(
    code: QuotaFailure['code'],
    { caller, weight }: { readonly caller: Caller; readonly weight: number },
  ): QuotaFailure | null {
    const own = this.#shares.get(caller)?.rows ?? 0;
    const free = Math.max(0, this.#rowsMax - this.#rows);
    return own < weight * free ? null : { code, caller, own, free, limit: this.#rowsMax };
  }

  /** Counts a new row. Never refuses, because a snapshot is restored row by row in any order. */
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

  /** Counts a removed row. */
  remove(share: Share): void {
    share.rows -= 1;
    this.#rows -= 1;
    if (share.rows === 0) this.#shares.delete(share.caller);
  }

  /** How full the table is, and which caller has the most rows. Takes time proportional to the number of callers. */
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
