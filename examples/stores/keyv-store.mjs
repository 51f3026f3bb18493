import { EventEmitter } from 'node:events';

/** A store for Keyv 5. Keyv serializes the values, and begins each key with its own namespace and a colon. */
export class KeyvStore extends EventEmitter {
  /** Keyv offers `iterator()` only for the dialects that it knows. */
  opts = { dialect: 'etcd' };
  /** Keyv sets it. @type {string | undefined} */
  namespace;
  #keys;

  /** @param {import('quorate').Namespace} db a client, or a namespace of it @param {{ prefix?: string }} [options] */
  constructor(db, { prefix = 'keyv/' } = {}) {
    super();
    this.#keys = db.namespace(prefix);
  }

  /** @param {string} key */
  async get(key) {
    return (await this.#keys.get(key))?.text();
  }

  /** @param {string} key @param {string} value @param {number} [ttlMs] */
  async set(key, value, ttlMs) {
    await this.#keys.put(key, value, ttlMs === undefined ? {} : { ttlMs: Math.max(1, Math.ceil(ttlMs)) });
  }

  /** @param {string} key */
  async delete(key) {
    return (await this.#keys.delete(key)).deleted > 0;
  }

  async clear() {
    await this.#keys.delete(keysOf(this.namespace));
  }

  /** @param {string} [namespace] */
  async *iterator(namespace) {
    for await (const entry of this.#keys.scan(keysOf(namespace))) yield [entry.key, entry.text()];
  }
}

/** @param {string | undefined} namespace */
function keysOf(namespace) {
  return { prefix: namespace ? `${namespace}:` : '' };
}
