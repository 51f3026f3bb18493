/**
 * The password hashes that wait. One runs at a time, because LevelDB needs the other threads of the pool. The
 * address that has the fewest waiting and recently failed ones goes first, and takes the place of another in
 * a full queue. So addresses that guess delay mostly each other.
 */
import type { Millis } from '../../../base/clock.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { addressPrincipal } from '../../../wire/names/client-address.ts';
import type { LoginClient } from '../../host/listening.ts';
import { addToCache } from './credential-cache.ts';

/** About as many as a node computes in `MAX_WAIT_MS`. */
export const MAX_QUEUED_HASHES = 128;
export const MAX_QUEUED_HASHES_PER_ADDRESS = 32;
export const MAX_WAIT_MS: Millis = 10_000;
/**
 * A hash counts against its address until it has a result other than null, or for this long after the earlier
 * ones.
 */
const COUNTS_FOR_MS: Millis = 60_000;
const MAX_COUNTS_FOR_MS: Millis = 600_000;

interface Waiter<T> {
  readonly client: LoginClient;
  readonly since: Millis;
  readonly resolve: (result: Promise<T>) => void;
  readonly reject: (error: QuorateError) => void;
}

interface Job<T> {
  readonly id: string | null;
  readonly network: string;
  readonly hash: () => Promise<T>;
  readonly waiters: Set<Waiter<T>>;
}

export class HashQueue<T> {
  readonly #now: () => Millis;
  /** The first one is running. */
  #jobs: Job<T>[] = [];
  /** For each address, the time from which none of its hashes counts. */
  readonly #countsUntil = new Map<string, Millis>();

  constructor(now: () => Millis) {
    this.#now = now;
  }

  /** Waits for the result of the hash that was added with this id. Returns null if the queue has none. */
  join(id: string, client: LoginClient): Promise<T> | null {
    const job = this.#jobs.find((each) => each.id === id);
    return job === undefined ? null : this.#waitFor(job, client);
  }

  /** Rejects with OVERLOADED if the hash finds no room, has waited too long, or its client has left. */
  async add(id: string | null, client: LoginClient, hash: () => Promise<T>): Promise<T> {
    const network = addressPrincipal(client.address);
    this.#count(network, COUNTS_FOR_MS);
    if (this.#jobs.filter((each) => each.network === network).length === MAX_QUEUED_HASHES_PER_ADDRESS) {
      throw overloaded();
    }
    const job: Job<T> = { id, network, hash, waiters: new Set() };
    const result = this.#waitFor(job, client);
    this.#jobs.push(job);
    if (this.#jobs.length === 1) void this.#runAll();
    if (this.#jobs.length > MAX_QUEUED_HASHES) {
      this.#jobs.push(...this.#inOrder(this.#jobs.splice(1)));
      for (const { reject } of this.#jobs.pop()?.waiters ?? []) reject(overloaded());
    }
    if ((await result) !== null) this.#count(network, -COUNTS_FOR_MS);
    return await result;
  }

  #count(network: string, ms: Millis): void {
    const now = this.#now();
    const until = Math.max(this.#countsUntil.get(network) ?? now, now) + ms;
    addToCache(this.#countsUntil, network, Math.min(until, now + MAX_COUNTS_FOR_MS));
  }

  #waitFor({ waiters }: Job<T>, client: LoginClient): Promise<T> {
    return new Promise((resolve, reject) => {
      waiters.add({ client, since: this.#now(), resolve, reject });
    });
  }

  #inOrder(jobs: readonly Job<T>[]): Job<T>[] {
    const rankOf = ({ network }: Job<T>): Millis => this.#countsUntil.get(network) ?? 0;
    return jobs.toSorted((one, other) => rankOf(one) - rankOf(other));
  }

  /** Never rejects. */
  async #runAll(): Promise<void> {
    for (let [job] = this.#jobs; job !== undefined; [job] = this.#jobs) {
      const result = job.hash();
      await Promise.allSettled([result]);
      for (const { resolve } of job.waiters) resolve(result);
      this.#jobs.shift();
      for (const each of this.#jobs) this.#dropGoneAndLateWaiters(each);
      this.#jobs = this.#inOrder(this.#jobs.filter(({ waiters }) => waiters.size > 0));
    }
  }

  #dropGoneAndLateWaiters({ waiters }: Job<T>): void {
    for (const waiter of waiters) {
      if (!waiter.client.hasLeft() && this.#now() - waiter.since < MAX_WAIT_MS) continue;
      waiters.delete(waiter);
      waiter.reject(overloaded());
    }
  }
}

function overloaded(): QuorateError {
  return new QuorateError('OVERLOADED', 'too many pending password checks; try again');
}
