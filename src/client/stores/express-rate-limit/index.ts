/** `quorate-kv/express-rate-limit`: a store for rate limits that all instances of an application share. */
import { createHash } from 'node:crypto';

import { invalidArgumentError } from '../../../wire/errors.ts';
import { checkNoUnknownFields } from '../../arguments/checked-options.ts';
import { VIEW_PROPERTY } from '../../arguments/keyspace-view.ts';
import type { Namespace } from '../../namespace.ts';
import { storeNamespace } from '../prefixes.ts';
import { clampTtl, storeKey } from '../store-keys.ts';
import { StoreKeyspace } from '../store-keyspace.ts';

/** The options of a {@link RateLimitStore}. */
export interface RateLimitStoreOptions {
  /**
   * The prefix of the counters. The limiter's window and limit follow it.
   * Limiters share their counters if all three are equal. Within one client, that takes an explicit prefix.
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

/** The counters of one limiter. */
interface Counters {
  readonly keys: StoreKeyspace;
  readonly prefix: string;
  readonly windowMs: number;
}

/** The default of `express-rate-limit`, until it calls `init`. */
const DEFAULT_WINDOW_MS = 60_000;
const LIMIT_HASH_LENGTH = 16;

/**
 * A store for `express-rate-limit`, with fixed windows. Each client has one counter, which its first request
 * creates and which expires after `windowMs`. Calls take effect in call order. The client's `timeoutMs` is
 * the deadline of every call except `resetAll`.
 *
 * @example
 * ```ts
 * app.use(rateLimit({ store: new RateLimitStore(db), windowMs: 60_000, limit: 100 }));
 * ```
 */
export class RateLimitStore {
  readonly #root: Namespace;
  readonly #hasOwnPrefix: boolean;
  #counters: Counters;
  #hasLimiter = false;

  /**
   * Creates a store for one limiter. Sends no request.
   *
   * @param db - A client, or a namespace of it. The store never closes the client.
   * @param options - The key prefix.
   * @throws `INVALID_ARGUMENT` if `db` is not a client, or an option is unknown or invalid.
   */
  constructor(db: Namespace, options: RateLimitStoreOptions = {}) {
    checkNoUnknownFields('the store options', options, ['prefix']);
    this.#root = storeNamespace(db, options.prefix ?? 'limits/');
    this.#hasOwnPrefix = options.prefix !== undefined;
    this.#counters = this.#countersOf({ windowMs: DEFAULT_WINDOW_MS, isExclusive: false });
  }

  /** The full prefix of the counters. `express-rate-limit` reads it to tell two limiters apart. */
  get prefix(): string {
    return this.#counters.prefix;
  }

  /**
   * Selects the counters of a limiter. `express-rate-limit` calls it when the limiter is created.
   *
   * @param options - The options of the limiter. Version 6 passes its limit as `max`.
   * @throws `INVALID_ARGUMENT` if the store already has a limiter, or if another store of the client uses the
   *   same keys.
   */
  init(options: { readonly windowMs: number; readonly limit?: unknown; readonly max?: unknown }): void {
    try {
      if (this.#hasLimiter) {
        throw invalidArgumentError(
          'this RateLimitStore already belongs to a limiter, whose counters a second one would share',
          'pass a new RateLimitStore(db) to each limiter',
        );
      }
      this.#counters = this.#countersOf({
        windowMs: clampTtl(options.windowMs),
        limit: options.limit ?? options.max,
        isExclusive: !this.#hasOwnPrefix,
      });
      this.#hasLimiter = true;
    } catch (error) {
      this.#failSetup(error);
      throw error;
    }
  }

  /**
   * Counts a request, and starts a window if the client has none.
   *
   * @param key - The client, as returned by the limiter's `keyGenerator`.
   */
  async increment(key: string | number): Promise<RateLimitWindow> {
    const { keys, windowMs } = this.#counters;
    const counter = storeKey(key);
    const { value, remainingMs } = await keys.write(counter, (db) =>
      db.increment(counter, 1, { ttlMs: windowMs }),
    );
    return toWindow(value, remainingMs);
  }

  /**
   * Returns the current window of a client, or `undefined` if it has none.
   *
   * @param key - The client, as returned by the limiter's `keyGenerator`.
   */
  async get(key: string | number): Promise<RateLimitWindow | undefined> {
    const entry = await this.#counters.keys.get(storeKey(key));
    if (entry === undefined || entry.remainingMs === 0) return undefined;
    return toWindow(entry.text(), entry.remainingMs);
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
      await this.#counters.keys.write(counter, (db) =>
        db.txn({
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
    await this.#counters.keys.delete(storeKey(key));
  }

  /** Ends the current windows of all clients of this limiter. */
  async resetAll(): Promise<void> {
    await this.#counters.keys.clear();
  }

  /** Limiters have no names, so their settings identify them in all instances of an application. */
  #countersOf(limiter: { windowMs: number; limit?: unknown; isExclusive: boolean }): Counters {
    const { windowMs, limit, isExclusive } = limiter;
    const namespace = this.#root.namespace(`${limitName(limit)}-in-${windowMs}ms/`);
    const keys = new StoreKeyspace(namespace, { store: 'RateLimitStore', isExclusive, hasDeadlines: true });
    return { keys, prefix: namespace[VIEW_PROPERTY].prefixText, windowMs };
  }

  /**
   * Makes `rateLimit()` throw. Version 8 only logs an error of `init`, and would then count in the wrong keys.
   * Its next use of the store, in the same call, is to read `resetKey`.
   */
  #failSetup(error: unknown): void {
    Object.defineProperty(this, 'resetKey', {
      configurable: true,
      get: () => {
        throw error;
      },
    });
    queueMicrotask(() => Reflect.deleteProperty(this, 'resetKey'));
  }
}

/** Returns a limit as part of a key. A function is identified by its source text. */
function limitName(limit: unknown): string {
  if (typeof limit === 'function') {
    return createHash('sha256').update(String(limit)).digest('hex').slice(0, LIMIT_HASH_LENGTH);
  }
  return limit === undefined ? 'any' : String(Number(limit));
}

function toWindow(count: bigint | string, remainingMs = 0): RateLimitWindow {
  return { totalHits: Number(count), resetTime: new Date(Date.now() + remainingMs) };
}
