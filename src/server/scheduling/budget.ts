/**
 * Divides a pool of memory among principals. A principal may hold at most a multiple of what is still free (Choudhury
 * and Hahne, "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches", 1998). So a few principals cannot
 * fill the pool, and no principal needs a fixed quota. If all principals take as much as they can:
 *
 *   principals   each gets, with `timesFree` 1   with `timesFree` 3
 *   1            1/2                             3/4
 *   2            1/3                             3/7
 *   n            1/(n + 1)                       3/(3n + 1)
 *
 * A principal with weight n gets as much as n principals together.
 */
import { type Caller, type CallerWeights, weightOf } from '../../kv/contract/caller.ts';

/** The memory that one principal holds in a pool. Only `Budget` changes it. */
export interface Account {
  /** null stands for all connections that have shown no credentials. */
  readonly principal: Caller | null;
  readonly weight: number;
  /** The calls of `open` without a call of `close`; usually one for each connection. */
  holders: number;
  bytes: number;
}

export class Budget {
  readonly #timesFree: number;
  readonly #weights: CallerWeights | undefined;
  readonly #accounts = new Map<Caller | null, Account>();
  #bytes = 0;
  #openWeight = 0;

  constructor(timesFree: number, weights: CallerWeights | undefined) {
    this.#timesFree = timesFree;
    this.#weights = weights;
  }

  /** The bytes that all principals hold. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The sum of the weights of the principals that have an open account. */
  get openWeight(): number {
    return this.#openWeight;
  }

  accountOf(principal: Caller): Account | undefined {
    return this.#accounts.get(principal);
  }

  /**
   * Returns the limit that `bytes` more would exceed in a pool of `maxBytes`, or null if they fit. A principal that
   * holds nothing is limited only by the pool.
   */
  exceeded(principal: Caller, bytes: number, maxBytes: number): 'pool' | 'share' | null {
    const freeBytes = maxBytes - this.#bytes - bytes;
    if (freeBytes < 0) return 'pool';
    const account = this.#accounts.get(principal);
    if (account === undefined || account.bytes === 0) return null;
    return account.bytes + bytes <= this.#timesFree * account.weight * freeBytes ? null : 'share';
  }

  /** Returns the account of a principal. It exists until each call of `open` has had its call of `close`. */
  open(principal: Caller | null): Account {
    let account = this.#accounts.get(principal);
    if (account === undefined) {
      const weight = principal === null ? 1 : weightOf(this.#weights, principal);
      account = { principal, weight, holders: 0, bytes: 0 };
      this.#accounts.set(principal, account);
      this.#openWeight += weight;
    }
    account.holders += 1;
    return account;
  }

  close(account: Account): void {
    account.holders -= 1;
    if (account.holders > 0) return;
    this.#accounts.delete(account.principal);
    this.#openWeight -= account.weight;
  }

  /** Counts `bytes` for an account, or releases them if they are negative. Checks no limit: `exceeded` does that. */
  reserve(account: Account, bytes: number): void {
    account.bytes += bytes;
    this.#bytes += bytes;
  }
}
