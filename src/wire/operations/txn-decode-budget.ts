import { type DecodeFailure, decodeFailure } from './decode-result.ts';

/**
 * Maximum number of comparisons, steps and keys of a transaction, with both branches and all nested
 * transactions. This is the decoder's limit, which fits the highest `maxTxnOps`.
 */
export const MAX_TXN_ITEMS = 32_768;
/**
 * Maximum nesting depth of transactions, which is what the default of `maxTxnOps` allows. A response nests as
 * deeply as its transaction, and must stay within the depth limit of a MessagePack frame.
 */
export const MAX_TXN_DEPTH = 129;

/**
 * Returns the same limit for a node with this `maxTxnOps`. A node checks a transaction in one turn of its
 * event loop, at about 5 µs for each item. With the default, 64 nested transactions with three lists of 64
 * fit.
 */
export function maxTxnItems(maxTxnOps: number): number {
  return Math.max(12_800, 3 * maxTxnOps);
}

export function checkTxnItems(items: number, maxItems: number): DecodeFailure | null {
  if (items <= maxItems) return null;
  const message = `transaction exceeds the total limit of ${maxItems} operations and compares`;
  return decodeFailure('TOO_MANY_OPERATIONS', message);
}

export function checkTxnDepth(depth: number): DecodeFailure | null {
  if (depth <= MAX_TXN_DEPTH) return null;
  return decodeFailure('TOO_MANY_OPERATIONS', `transaction nesting exceeds ${MAX_TXN_DEPTH} levels`);
}

/** Counts the items and the nesting depth of a transaction while it is decoded, and enforces their limits. */
export class TxnDecodeBudget {
  #items = 0;
  #depth = 0;

  /**
   * Call this before decoding a transaction or a nested one. Returns a rejection if the nesting is too deep,
   * or null.
   */
  enter(): DecodeFailure | null {
    this.#depth += 1;
    return checkTxnDepth(this.#depth);
  }

  leave(): void {
    this.#depth -= 1;
  }

  /**
   * Counts a list of `length` items. Returns a rejection if the transaction has too many items; otherwise
   * null.
   */
  countItems(length: number): DecodeFailure | null {
    this.#items += length;
    return checkTxnItems(this.#items, MAX_TXN_ITEMS);
  }
}
