/** A store for express-rate-limit. A window is one counter, which expires at the window's end. */
export class RateLimitStore {
  /** express-rate-limit reads it to tell two limiters apart. */
  prefix;
  #counters;
  #windowMs = 60_000;

  /**
   * @param {import('quorate').Namespace} db a client, or a namespace of it
   * @param {{ prefix?: string }} [options] each limiter needs a store and a prefix of its own
   */
  constructor(db, { prefix = 'limits/' } = {}) {
    this.prefix = prefix;
    this.#counters = db.namespace(prefix);
  }

  /** @param {{ windowMs: number }} options */
  init({ windowMs }) {
    this.#windowMs = Math.ceil(windowMs);
  }

  /** @param {string} key */
  async increment(key) {
    const { value, remainingMs } = await this.#counters.increment(key, 1, { ttlMs: this.#windowMs });
    return hits(value, remainingMs);
  }

  /** @param {string} key */
  async get(key) {
    const entry = await this.#counters.get(key);
    return entry && hits(entry.text(), entry.remainingMs);
  }

  /** @param {string} key */
  async decrement(key) {
    // The window may have ended meanwhile, and the next one must not begin below zero.
    await this.#counters.txn({
      when: [
        { key, operator: '>', version: 0 },
        { key, operator: '!=', value: '0' },
      ],
      do: [{ increment: key, by: -1 }],
    });
  }

  /** @param {string} key */
  async resetKey(key) {
    await this.#counters.delete(key);
  }

  async resetAll() {
    await this.#counters.delete({ prefix: '' });
  }
}

/** @param {bigint | string} count @param {number | undefined} remainingMs */
function hits(count, remainingMs = 0) {
  return { totalHits: Number(count), resetTime: new Date(Date.now() + remainingMs) };
}
