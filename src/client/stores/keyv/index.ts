/** `quorate-kv/keyv`: a storage adapter for Keyv. */
import { invalidArgumentError } from '../../../wire/errors.ts';
import { checkNoUnknownFields } from '../../arguments/checked-options.ts';
import type { Namespace } from '../../namespace.ts';
import { storeNamespace } from '../prefixes.ts';
import { readRecord, scanRecords, writeRecord } from '../records.ts';
import { storeKey } from '../store-keys.ts';
import { StoreKeyspace } from '../store-keyspace.ts';

/** The options of a {@link KeyvStore}. */
export interface KeyvStoreOptions {
  /**
   * The prefix of the keys. The Keyv namespace and a slash follow it.
   *
   * @defaultValue `'keyv/'`
   */
  readonly prefix?: string | undefined;
}

/**
 * A storage adapter for Keyv, which serializes the values. Its calls take effect in call order. Keyv stores
 * its namespace in the adapter, so passing an adapter to a second Keyv instance throws `INVALID_ARGUMENT`.
 *
 * @example
 * ```ts
 * const cache = new Keyv({ store: new KeyvStore(db), namespace: 'prices' });
 * ```
 */
export class KeyvStore {
  /** Keyv offers `iterator()` only if the adapter names a dialect that Keyv knows. */
  opts = { dialect: 'redis' };
  readonly #root: Namespace;
  #namespace: string | undefined;
  #keys: StoreKeyspace;
  #hasKeyv = false;
  #isKeyv6 = false;
  /** Keyv 4 and 5 look for `on` before they assign their namespace, but not when it is changed later. */
  #isKeyvAttaching = false;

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
    this.#keys = this.#keysOf(undefined);
  }

  /**
   * The namespace of the Keyv instance, which sets this property. Keyv 6 does so only if the adapter also has
   * `has`, `hasMany`, `setMany` and `deleteMany`.
   */
  get namespace(): string | undefined {
    return this.#namespace;
  }

  set namespace(namespace: string | undefined) {
    if (this.#isKeyvAttaching) this.#attachKeyv();
    if (namespace === this.#namespace) return;
    this.#keys = this.#keysOf(namespace);
    this.#namespace = namespace;
  }

  /**
   * Declares no capabilities, so that every version of Keyv passes TTLs instead of expiry times. Only Keyv 6
   * reads this property, once for each instance. That tells the adapter what `deleteMany` must return.
   */
  get capabilities(): undefined {
    this.#isKeyv6 = true;
    this.#attachKeyv();
    return undefined;
  }

  /**
   * Ignores a listener. Keyv requires this method, but the adapter reports errors by rejecting the failed
   * call.
   */
  get on(): () => this {
    this.#isKeyvAttaching = !this.#isKeyv6;
    return () => this;
  }

  /** Calls do not say which Keyv instance has made them, so an adapter can serve only one. */
  #attachKeyv(): void {
    this.#isKeyvAttaching = false;
    if (this.#hasKeyv) {
      throw invalidArgumentError(
        'this KeyvStore already belongs to a Keyv instance, whose keys a second one would read and clear',
        'pass a new KeyvStore(db) to each Keyv instance',
      );
    }
    this.#hasKeyv = true;
  }

  /**
   * Returns the keys of a Keyv namespace. The prefix that Keyv adds to a key cannot separate namespaces:
   * `useKeyPrefix` turns it off, and `a:` also matches the keys of the namespace `a:b`.
   */
  #keysOf(namespace: string | undefined): StoreKeyspace {
    const keys = this.#root.namespace(`${encodeURIComponent(namespace ? storeKey(namespace) : '')}/`);
    return new StoreKeyspace(keys, { store: 'KeyvStore', hasDeadlines: false });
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
    if (typeof value !== 'string') {
      throw invalidArgumentError(
        `a KeyvStore stores text, but Keyv has passed a value of the type ${typeof value}`,
        "use Keyv's default serialization, or one that returns a string",
      );
    }
    const expiresAt = Number(ttlMs) ? Date.now() + Number(ttlMs) : null;
    await writeRecord(this.#keys, { name: key, value, expiresAt });
    return true;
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
    return await this.#keys.delete(storeKey(key));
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
    await this.#keys.clear();
  }

  /** Yields each key of the Keyv namespace with its serialized value, all from one revision. */
  async *iterator(): AsyncGenerator<[key: string, value: string], void> {
    for await (const { name, value } of scanRecords(this.#keys)) yield [name, value];
  }
}
