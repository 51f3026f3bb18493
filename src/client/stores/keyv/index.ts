/** `quorate-kv/keyv`: a storage adapter for Keyv. */
import { checkNoUnknownFields } from '../../arguments/checked-options.ts';
import type { Namespace } from '../../namespace.ts';
import { readRecord, scanRecords, writeRecord } from '../records.ts';
import { deleteKeys, storeKey, storeNamespace } from '../store-keys.ts';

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
  /**
   * The namespace of the Keyv instance, which sets this property. Keyv 6 does so only if the adapter also has
   * `has`, `hasMany`, `setMany` and `deleteMany`.
   */
  namespace?: string | undefined;
  readonly #root: Namespace;
  #isKeyv6 = false;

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
    return this.#root.namespace(`${encodeURIComponent(this.namespace ? storeKey(this.namespace) : '')}/`);
  }

  /**
   * Declares no capabilities, so that every version of Keyv passes TTLs instead of expiry times. Only Keyv 6
   * reads this property, which tells the adapter what `deleteMany` must return.
   */
  get capabilities(): undefined {
    this.#isKeyv6 = true;
    return undefined;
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
    return (await readRecord(this.#keys, key))?.value;
  }

  /**
   * Calls `get` for several keys concurrently.
   *
   * @typeParam Serialized - Required by Keyv's adapter interface. The values are always strings.
   * @param keys - The keys, as Keyv passes them.
   */
  getMany<Serialized = string>(keys: readonly string[]): Promise<(Serialized | undefined)[]> {
    return Promise.all(keys.map((key) => this.get<Serialized>(key)));
  }

  /**
   * Returns whether a key exists and has not expired.
   *
   * @param key - The key, as Keyv passes it.
   */
  async has(key: string): Promise<boolean> {
    return (await this.get(key)) !== undefined;
  }

  /**
   * Calls `has` for several keys concurrently.
   *
   * @param keys - The keys, as Keyv passes them.
   */
  hasMany(keys: readonly string[]): Promise<boolean[]> {
    return Promise.all(keys.map((key) => this.has(key)));
  }

  /**
   * Creates or replaces a key, and returns `true`.
   *
   * @param key - The key, as Keyv passes it.
   * @param value - The serialized value.
   * @param ttlMs - The TTL in milliseconds, which is limited to 2^40. A negative TTL deletes the key. With 0,
   *   and by default, the key does not expire.
   */
  async set(key: string, value: string, ttlMs?: number | string): Promise<boolean> {
    const expiresAt = Number(ttlMs) ? Date.now() + Number(ttlMs) : null;
    return await writeRecord(this.#keys, { name: key, value, expiresAt });
  }

  /**
   * Calls `set` for several keys concurrently. The writes are not atomic.
   *
   * @typeParam Result - Required because the versions of Keyv declare different results.
   * @param entries - The keys, with their serialized values and their TTLs in milliseconds.
   */
  setMany<Result = boolean[]>(
    entries: readonly { key: string; value: string; ttl?: number }[],
  ): Promise<Result>;
  setMany(entries: readonly { key: string; value: string; ttl?: number }[]): Promise<unknown> {
    return Promise.all(entries.map(({ key, value, ttl }) => this.set(key, value, ttl)));
  }

  /**
   * Deletes a key, and returns whether it existed.
   *
   * @param key - The key, as Keyv passes it.
   */
  async delete(key: string): Promise<boolean> {
    return await deleteKeys(this.#keys, storeKey(key));
  }

  /**
   * Calls `delete` for several keys concurrently. The deletes are not atomic.
   *
   * @typeParam Result - For Keyv 6, whether each key existed. For older versions, whether any key existed.
   * @param keys - The keys, as Keyv passes them.
   */
  deleteMany<Result = boolean | boolean[]>(keys: readonly string[]): Promise<Result>;
  async deleteMany(keys: readonly string[]): Promise<unknown> {
    const existed = await Promise.all(keys.map((key) => this.delete(key)));
    return this.#isKeyv6 ? existed : existed.includes(true);
  }

  /** Deletes all keys of the Keyv namespace. */
  async clear(): Promise<void> {
    await deleteKeys(this.#keys, { prefix: '' });
  }

  /** Yields each key of the Keyv namespace with its serialized value, all from one revision. */
  async *iterator(): AsyncGenerator<[key: string, value: string], void> {
    for await (const { name, value } of scanRecords(this.#keys)) yield [name, value];
  }
}
