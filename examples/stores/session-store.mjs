import { callbackify } from 'node:util';

import session from 'express-session';

/**
 * @typedef {import('express-session').SessionData} SessionData
 * @typedef {(error?: unknown) => void} Done
 */

/** A store for express-session. A session is one key, which expires with the session's cookie. */
export class SessionStore extends session.Store {
  #sessions;
  #ttlMs;

  /**
   * @param {import('quorate').Namespace} db a client, or a namespace of it
   * @param {{ prefix?: string, ttlMs?: number }} [options] `ttlMs` is for cookies without `maxAge`
   */
  constructor(db, { prefix = 'sessions/', ttlMs = 24 * 3_600_000 } = {}) {
    super();
    this.#sessions = db.namespace(prefix);
    this.#ttlMs = ttlMs;
  }

  /** @override @param {string} id @param {(error: unknown, data?: SessionData | null) => void} done */
  get(id, done) {
    callbackify(async () => {
      const entry = await this.#sessions.get(id);
      // A key without time left is readable until its expiry is committed.
      return entry === undefined || entry.remainingMs === 0
        ? null
        : /** @type {SessionData} */ (entry.json());
    })(done);
  }

  /** @override @param {string} id @param {SessionData} data @param {Done} [done] */
  set(id, data, done = () => {}) {
    callbackify(() => this.#sessions.put(id, JSON.stringify(data), { ttlMs: this.#ttlMsOf(data) }))(done);
  }

  /** @override @param {string} id @param {SessionData} data @param {Done} [done] */
  touch(id, data, done = () => {}) {
    callbackify(() => this.#sessions.touch(id, { ttlMs: this.#ttlMsOf(data) }))(done);
  }

  /** @override @param {string} id @param {Done} [done] */
  destroy(id, done = () => {}) {
    callbackify(() => this.#sessions.delete(id))(done);
  }

  /** @override @param {Done} [done] */
  clear(done = () => {}) {
    callbackify(() => this.#sessions.delete({ prefix: '' }))(done);
  }

  /** @override @param {(error: unknown, count?: number) => void} done */
  length(done) {
    callbackify(() => this.#sessions.count({ prefix: '' }))(done);
  }

  /** @param {SessionData} data */
  #ttlMsOf({ cookie: { expires } }) {
    return expires ? Math.max(1, new Date(expires).getTime() - Date.now()) : this.#ttlMs;
  }
}
