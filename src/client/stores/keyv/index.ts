/** `quorate/keyv`: a storage adapter for Keyv. */
import { checkNoUnknownFields } from '../../arguments/checked-options.ts';
import type { Namespace } from '../../namespace.ts';
import { clampTtl, storeNamespace } from '../store-keys.ts';

/** The options of a {@link KeyvStore}. */
export interface KeyvStoreOptions {
  /**
   * The prefix of the keys, including its separator. The name of the Keyv namespace and a slash follow it.
   *
   * @defaultValue `'keyv/'`
   */
  readonly prefix?: string | undefined;
}

/**
 * A storage adapter for Keyv, which serializes the values. Keyv stores its namespace in the adapter, so each
 * Keyv instance needs an adapter of its own.
 *
 * @example
 * ```ts
 * const cache = new Keyv({ store: new KeyvStore(db), namespace: 'prices' });
 * ```
 */
export class KeyvStore {
  /** Keyv offers `iterator()` only if the adapter names a dialect that Keyv knows. */
  opts = { dialect: 'redis' };
  /** The namespace of the Keyv instance, which sets this property. */
  namespace?: string | undefined;
  readonly #root: Namespace;

  /**
   * Creates an adapter. Sends no request.
   *
   * @param db - A client, or a namespace of it. The adapter never closes the client.
   * @param options - The key prefix.
   * @throws `INVALID_ARGUMENT` if `db` is not a client, or an option is unknown or invalid.
   */
  constructor(db: Namespace, options: KeyvStoreOptions = {}) {
    checkNoUnknownFields('the store options', options, ['prefix']);
    this.#root = storeNamespace(db, options.prefix ?? 'keyv/');
  }

  /**
   * The keys of the Keyv namespace. The prefix that Keyv adds to a key cannot separate namespaces:
   * `useKeyPrefix` turns it off, and `a:` also matches the keys of the namespace `a:b`.
   */
  get #keys(): Namespace {
    return this.#root.namespace(`${encodeURIComponent(this.namespace ?? '')}/`);
  }

  /**
   * Ignores a listener. Keyv requires this method, but the adapter reports errors by rejecting the failed
   * call.
   */
  on(): this {
    return this;
  }

  /**
   * Returns the serialized value of a key, or `undefined` if the key does not exist.
   *
   * @typeParam Serialized - Required by Keyv's adapter interface. The value is always a string.
   * @param key - The key, as Keyv passes it.
   */
  get<Serialized = string>(key: string): Promise<Serialized | undefined>;
  async get(key: string): Promise<unknown> {
    return (await this.#keys.get(key))?.text();
  }

  /**
   * Creates or replaces a key.
   *
   * @param key - The key, as Keyv passes it.
   * @param value - The serialized value.
   * @param ttlMs - The TTL in milliseconds, which is clamped to the range from 1 to 2^40. By default the key
   *   does not expire.
   */
  async set(key: string, value: string, ttlMs?: number): Promise<void> {
    await this.#keys.put(key, value, typeof ttlMs === 'number' ? { ttlMs: clampTtl(ttlMs) } : {});
  }

  /**
   * Deletes a key, and returns whether it existed.
   *
   * @param key - The key, as Keyv passes it.
   */
  async delete(key: string): Promise<boolean> {
    return (await this.#keys.delete(key)).deleted > 0;
  }

  /** Deletes all keys of the Keyv namespace. */
  async clear(): Promise<void> {
    await this.#keys.delete({ prefix: '' });
  }

  /** Yields each key of the Keyv namespace with its serialized value, all from one revision. */
  async *iterator(): AsyncGenerator<[key: string, value: string], void> {
    for await (const entry of this.#keys.scan({ prefix: '' })) yield [entry.key, entry.text()];
  }
}
