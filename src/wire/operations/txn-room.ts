import { type Refused, refuse } from './decoded.ts';
import { TXN_DEPTH_MAX, TXN_OPERATIONS_MAX } from './txn-check.ts';

/**
 * Maximum number of comparisons, steps and keys that are decoded for one transaction. It is well above the permitted
 * number, so that the error for a slightly too large transaction can name its size (txn-check.ts). Without a limit, a
 * frame could hold half a million items and block a node for 0.2 s.
 */
export const TXN_ITEMS_READ_MAX: number = 8 * TXN_OPERATIONS_MAX;

/** Limits how much of a transaction is decoded, including nested ones. */
export class TxnRoom {
  #items = 0;
  #depth = 0;

  /** Enters a transaction, nested or not. Returns a refusal if the nesting is too deep; otherwise null. */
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
