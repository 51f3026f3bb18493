/**
 * Bounds the keys that workers add while the store is full. A take adds only keys with a lease or a deadline
 * (workers, claims and delayed jobs), so the reserve is refilled as jobs finish, delays elapse and leases
 * expire. A pause adds one key without either, which is counted separately.
 *
 * The reserve is not replicated. Every node keeps count, and the leader checks it before it appends a take.
 */
import type { Principal } from '../contract/principal.ts';

/** The size of the reserve in units of `keyWeight`; about 8 MiB of heap. */
const RESERVE_KEYS = 32_768;
/** The number of principals and queues whose usage is remembered. Forgetting one affects only fairness. */
const MAX_ACCOUNTS = 1_024;

export class DrainReserve {
  readonly #measure: () => number;
  /** The usage by principal and by queue prefix. Only the latter begin with `~`. */
  readonly #usedBy = new Map<string, number>();
  #used = 0;
  #lastWeight = 0;
  #pauseWeight = 0;

  /** `measure` returns the total weight of all keys with a lease or a deadline. */
  constructor(measure: () => number) {
    this.#measure = () => measure() + this.#pauseWeight;
  }

  /** Counts the key of a pause; a negative weight counts its removal. Call it inside `charge`. */
  countPause(weight: number): void {
    this.#pauseWeight += weight;
  }

  /**
   * Whether the principal uses less than remains free in this fraction of the reserve (as in
   * principal-quotas.ts), and the queue less than remains of the principal's share.
   */
  hasRoom(principal: Principal, queue: string, fraction: number): boolean {
    this.#refill();
    return this.#usageOf(queue) < fraction * RESERVE_KEYS - this.#used - this.#usageOf(principal);
  }

  /** Runs a take or a pause, and charges its net growth to the principal and the queue. */
  *charge<T>(principal: Principal, queue: string, work: Generator<unknown, T>): Generator<unknown, T> {
    this.#refill();
    const before = this.#lastWeight;
    const used = this.#used;
    const usages = [principal, queue].map((account) => ({ account, usage: this.#usageOf(account) }));
    const response = yield* work;
    this.#lastWeight = this.#measure();
    const growth = this.#lastWeight - before;
    this.#used = Math.max(0, used + growth);
    for (const { account, usage } of usages) {
      this.#usedBy.delete(account);
      if (usage + growth > 0) this.#usedBy.set(account, usage + growth);
    }
    for (const oldest of this.#usedBy.keys()) {
      if (this.#usedBy.size <= MAX_ACCOUNTS) break;
      this.#usedBy.delete(oldest);
    }
    return response;
  }

  #usageOf(account: string): number {
    return Math.min(this.#usedBy.get(account) ?? 0, this.#used);
  }

  /** Credits the keys that other operations have removed. */
  #refill(): void {
    const weight = this.#measure();
    this.#used = Math.max(0, this.#used - Math.max(0, this.#lastWeight - weight));
    this.#lastWeight = weight;
    if (this.#used === 0) this.#usedBy.clear();
  }
}
