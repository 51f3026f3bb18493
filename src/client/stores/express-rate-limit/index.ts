/** `quorate-kv/express-rate-limit`: a store for rate limits that all instances of an application share. */
import { checkNoUnknownFields } from '../../arguments/checked-options.ts';
import type { Namespace } from '../../namespace.ts';
import { clampTtl, deleteKeys, storeKey, storeNamespace, withDeadline } from '../store-keys.ts';

/** The options of a {@link RateLimitStore}. */
export interface RateLimitStoreOptions {
  /**
   * The prefix of the counters, including its separator. Limiters with the same prefix share their counters,
   * so give each limiter its own. `resetAll` deletes all keys with this prefix.
   *
   * @defaultValue `'limits/'`
   */
  readonly prefix?: string | undefined;
}

/** The state of one client's current window. */
export interface RateLimitWindow {
  /** The number of requests that were counted in the window. */
  totalHits: number;
  /** When the window ends. */
  resetTime: Date;
}

/**
 * A store for `express-rate-limit`, with fixed windows. Each client has one counter, which its first request
 * creates and which expires after `windowMs`. The client's `timeoutMs` is the deadline of every call except
 * `resetAll`.
 *
 * @example
 * ```ts
 * app.use(rateLimit({ store: new RateLimitStore(db), windowMs: 60_000, limit: 100 }));
 * ```
 */
export class RateLimitStore {
  /** The prefix of the counters. `express-rate-limit` reads it to tell two limiters apart. */
  readonly prefix: string;
  readonly #counters: Namespace;
  /** The default of `express-rate-limit`, until it calls `init`. */
  #windowMs = 60_000;

  /**
   * Creates a store for one limiter. Sends no request.
   *
   * @param db - A client, or a namespace of it. The store never closes the client.
   * @param options - The key prefix.
   * @throws `INVALID_ARGUMENT` if `db` is not a client, or an option is unknown or invalid.
   */
  constructor(db: Namespace, options: RateLimitStoreOptions = {}) {
    checkNoUnknownFields('the store options', options, ['prefix']);
    this.prefix = options.prefix ?? 'limits/';
    this.#counters = storeNamespace(db, this.prefix);
  }

  /**
   * Sets the length of a window. `express-rate-limit` calls it when the limiter is created.
   *
   * @param options - The options of the limiter.
   */
  init(options: { readonly windowMs: number }): void {
    this.#windowMs = clampTtl(options.windowMs);
  }

  /**
   * Counts a request, and starts a window if the client has none.
   *
   * @param key - The client, as returned by the limiter's `keyGenerator`.
   */
  async increment(key: string | number): Promise<RateLimitWindow> {
    const { value, remainingMs } = await this.#counters.outsideTransaction(() =>
      withDeadline(this.#counters).increment(storeKey(key), 1, { ttlMs: this.#windowMs }),
    );
    return toWindow(value, remainingMs);
  }

  /**
   * Returns the current window of a client, or `undefined` if it has none.
   *
   * @param key - The client, as returned by the limiter's `keyGenerator`.
   */
  async get(key: string | number): Promise<RateLimitWindow | undefined> {
    const entry = await this.#counters.outsideTransaction(() =>
      withDeadline(this.#counters).get(storeKey(key)),
    );
    return entry && toWindow(entry.text(), entry.remainingMs);
  }

  /**
   * Subtracts a request, for `skipSuccessfulRequests` and `skipFailedRequests`. The call never rejects: if
   * the write fails, the request stays counted.
   *
   * @param key - The client, as returned by the limiter's `keyGenerator`.
   */
  async decrement(key: string | number): Promise<void> {
    const counter = storeKey(key);
    try {
      // The window may have ended since the request was counted, and the next one must not start below zero.
      await this.#counters.outsideTransaction(() =>
        withDeadline(this.#counters).txn({
          when: [
            { key: counter, operator: '>', version: 0 },
            { key: counter, operator: '!=', value: '0' },
          ],
          do: [{ increment: counter, by: -1 }],
        }),
      );
    } catch {
      // Older versions of the limiter do not handle a rejection here, so it would crash the process.
    }
  }

  /**
   * Ends the current window of a client.
   *
   * @param key - The client, as returned by the limiter's `keyGenerator`.
   */
  async resetKey(key: string | number): Promise<void> {
    await deleteKeys(withDeadline(this.#counters), storeKey(key));
  }

  /** Ends the current windows of all clients. */
  async resetAll(): Promise<void> {
    await deleteKeys(this.#counters, { prefix: '' });
  }
}

function toWindow(count: bigint | string, remainingMs = 0): RateLimitWindow {
  return { totalHits: Number(count), resetTime: new Date(Date.now() + remainingMs) };
}
