import { type DecodeFailure, decodeFailure } from './decode-result.ts';

/**
 * Maximum number of comparisons, steps and keys of a transaction, with both branches and all nested transactions. A node
 * decodes and checks them in one turn of its event loop. With the default of `maxTxnOps`, only a transaction with three
 * or more levels can reach this limit.
 */
export const MAX_TXN_ITEMS = 32_768;
/**
 * Maximum nesting depth of transactions, which is what the default of `maxTxnOps` allows. A response nests as deeply as
 * its transaction, and must stay within the depth limit of a MessagePack frame.
 */
export const MAX_TXN_DEPTH = 129;

export function checkTxnItems(items: number): DecodeFailure | null {
  if (items <= MAX_TXN_ITEMS) return null;
  const message = `a transaction has at most ${MAX_TXN_ITEMS} operations and compares in all`;
  return decodeFailure('TOO_MANY_OPERATIONS', message);
}

export function checkTxnDepth(depth: number): DecodeFailure | null {
  if (depth <= MAX_TXN_DEPTH) return null;
  return decodeFailure('TOO_MANY_OPERATIONS', `transactions nest at most ${MAX_TXN_DEPTH} deep`);
}

/** Counts the items and the nesting depth of a transaction while it is decoded, and enforces their limits. */
export class TxnDecodeBudget {
  #items = 0;
  #depth = 0;

  /**
   * Call this before decoding a transaction or a nested one. Returns a rejection if the nesting is too deep, or null.
   */
  enter(): DecodeFailure | null {
    this.#depth += 1;
    return checkTxnDepth(this.#depth);
  }

  leave(): void {
    this.#depth -= 1;
  }

  /** Counts a list of `length` items. Returns a rejection if the transaction has too many items; otherwise null. */
  countItems(length: number): DecodeFailure | null {
    this.#items += length;
    return checkTxnItems(this.#items);
  }
}
