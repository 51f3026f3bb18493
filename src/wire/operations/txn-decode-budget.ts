import { type DecodeFailure, decodeFailure } from './decode-result.ts';
import { MAX_TXN_DEPTH, MAX_TXN_OPERATIONS } from './txn-check.ts';

/**
 * The decoder rejects a transaction that has more than this many comparisons, steps and keys in total. Otherwise a
 * frame with half a million of them could block a node for 0.2 s. The actual size limit, `MAX_TXN_OPERATIONS`, is
 * checked after decoding. This limit is higher, so that the error for a slightly oversized transaction can report its
 * exact size.
 */
export const MAX_TXN_ITEMS_READ: number = 8 * MAX_TXN_OPERATIONS;

/** Counts the items and the nesting depth of a transaction while it is decoded, and enforces their limits. */
export class TxnDecodeBudget {
  #items = 0;
  #depth = 0;

  /**
   * Call this before decoding a transaction or a nested one. Returns a rejection if the nesting is too deep, or null.
   */
  enter(): DecodeFailure | null {
    this.#depth += 1;
    if (this.#depth <= MAX_TXN_DEPTH) return null;
    return decodeFailure('TOO_MANY_OPERATIONS', `transactions nest at most ${MAX_TXN_DEPTH} deep`);
  }

  leave(): void {
    this.#depth -= 1;
  }

  /** Counts a list of `length` items. Returns a rejection if the transaction has too many items; otherwise null. */
  countItems(length: number): DecodeFailure | null {
    this.#items += length;
    if (this.#items <= MAX_TXN_ITEMS_READ) return null;
    return decodeFailure('TOO_MANY_OPERATIONS', `a transaction has at most ${MAX_TXN_OPERATIONS} operations`);
  }
}
