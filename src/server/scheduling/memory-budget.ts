/**
 * Divides a pool of memory among principals. A principal may hold at most a multiple of what is still free
 * (Choudhury and Hahne, "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches", 1998). So a few
 * principals cannot fill the pool, and no principal needs a fixed quota. If all principals take as much as
 * they can:
 *
 *   principals   each gets, with `freeMultiple` 1   with `freeMultiple` 3
 *   1            1/2                             3/4
 *   2            1/3                             3/7
 *   n            1/(n + 1)                       3/(3n + 1)
 *
 * A principal with weight n gets as much as n principals together.
 */
import { type Principal, type PrincipalWeights, quotaWeightOf } from '../../kv/contract/principal.ts';

/** The memory that one principal holds in a pool. Only `MemoryBudget` changes it. */
export interface BudgetAccount {
  /** null stands for all connections that have shown no credentials. */
  readonly principal: Principal | null;
  readonly weight: number;
  /** The calls of `open` without a call of `close`; usually one for each connection. */
  holders: number;
  bytes: number;
}

export class MemoryBudget {
  readonly #freeMultiple: number;
  readonly #weights: PrincipalWeights | undefined;
  readonly #accounts = new Map<Principal | null, BudgetAccount>();
  #bytes = 0;
  #openWeight = 0;

  constructor(freeMultiple: number, weights: PrincipalWeights | undefined) {
    this.#freeMultiple = freeMultiple;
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

  accountOf(principal: Principal): BudgetAccount | undefined {
    return this.#accounts.get(principal);
  }

  /**
   * Returns the limit that `bytes` more would exceed in a pool of `maxBytes`, or null if they fit. A
   * principal that holds nothing is limited only by the pool.
   */
  exceededLimit(principal: Principal, bytes: number, maxBytes: number): 'pool' | 'share' | null {
    const freeBytes = maxBytes - this.#bytes - bytes;
    if (freeBytes < 0) return 'pool';
    const account = this.#accounts.get(principal);
    if (account === undefined || account.bytes === 0) return null;
    return account.bytes + bytes <= this.#freeMultiple * account.weight * freeBytes ? null : 'share';
  }

  /** Returns the account of a principal. It exists until each call of `open` has had its call of `close`. */
  open(principal: Principal | null): BudgetAccount {
    let account = this.#accounts.get(principal);
    if (account === undefined) {
      const weight = principal === null ? 1 : quotaWeightOf(this.#weights, principal);
      account = { principal, weight, holders: 0, bytes: 0 };
      this.#accounts.set(principal, account);
      this.#openWeight += weight;
    }
    account.holders += 1;
    return account;
  }

  close(account: BudgetAccount): void {
    account.holders -= 1;
    if (account.holders > 0) return;
    this.#accounts.delete(account.principal);
    this.#openWeight -= account.weight;
  }

  /**
   * Counts `bytes` for an account, or releases them if they are negative. Checks no limit: `exceededLimit`
   * does that.
   */
  reserve(account: BudgetAccount, bytes: number): void {
    account.bytes += bytes;
    this.#bytes += bytes;
  }
}
