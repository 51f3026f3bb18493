import { type Refused, refuse } from './decoded.ts';
import { TXN_DEPTH_MAX, TXN_OPERATIONS_MAX } from './txn-check.ts';

/**
 * The decoder rejects a transaction that has more than this many comparisons, steps and keys in total. Otherwise a
 * frame with half a million of them could block a node for 0.2 s. The actual size limit, `TXN_OPERATIONS_MAX`, is
 * checked after decoding. This limit is higher, so that the error for a slightly oversized transaction can report its
 * exact size.
 */
export const TXN_ITEMS_READ_MAX: number = 8 * TXN_OPERATIONS_MAX;

/** Counts the items and the nesting depth of a transaction while it is decoded, and enforces their limits. */
export class TxnRoom {
  #items = 0;
  #depth = 0;

  /** Call this before decoding a transaction or a nested one. Returns a refusal if the nesting is too deep, or null. */
  enter(): Refused | null {
    this.#depth += 1;
    if (this.#depth <= TXN_DEPTH_MAX) return null;
    return refuse('TOO_MANY_OPERATIONS', `transactions nest at most ${TXN_DEPTH_MAX} deep`);
  }

  leave(): void {
    this.#depth -= 1;
  }

  /** Counts a list of `length` items. Returns a refusal if the transaction has too many items; otherwise null. */
  list(length: number): Refused | null {
    this.#items += length;
    if (this.#items <= TXN_ITEMS_READ_MAX) return null;
    return refuse('TOO_MANY_OPERATIONS', `a transaction has at most ${TXN_OPERATIONS_MAX} operations`);
  }
}
