/**
 * Bounds the keys that workers add while the store is full. A take adds only keys with a lease or a deadline (workers,
 * claims and delayed jobs), so the reserve is refilled as jobs finish, delays elapse and leases expire.
 *
 * The reserve is not replicated. Every node keeps count, and the leader checks it before it appends a take.
 */
import type { Principal } from '../contract/principal.ts';

/** The size of the reserve in units of `keyWeight`; about 8 MiB of heap. */
const RESERVE_KEYS = 32_768;

export class DrainReserve {
  readonly #measure: () => number;
  readonly #usedBy = new Map<Principal, number>();
  #used = 0;
  #lastWeight = 0;

  /** `measure` returns the total weight of all keys with a lease or a deadline. */
  constructor(measure: () => number) {
    this.#measure = measure;
  }

  /** Whether the principal uses less than remains free in this fraction of the reserve (as in principal-quotas.ts). */
  hasRoom(principal: Principal, fraction: number): boolean {
    this.#refill();
    return this.#usageOf(principal) < fraction * RESERVE_KEYS - this.#used;
  }

  /** Runs a take, and charges its net growth to the principal. */
  *charge<T>(principal: Principal, take: Generator<unknown, T>): Generator<unknown, T> {
    this.#refill();
    const [before, used, own] = [this.#lastWeight, this.#used, this.#usageOf(principal)];
    const response = yield* take;
    this.#lastWeight = this.#measure();
    const growth = this.#lastWeight - before;
    this.#used = Math.max(0, used + growth);
    if (own + growth > 0) this.#usedBy.set(principal, own + growth);
    else this.#usedBy.delete(principal);
    return response;
  }

  #usageOf(principal: Principal): number {
    return Math.min(this.#usedBy.get(principal) ?? 0, this.#used);
  }

  /** Credits the keys that other operations have removed. */
  #refill(): void {
    const weight = this.#measure();
    this.#used = Math.max(0, this.#used - Math.max(0, this.#lastWeight - weight));
    this.#lastWeight = weight;
    if (this.#used === 0) this.#usedBy.clear();
  }
}
