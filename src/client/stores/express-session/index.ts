/**
 * `quorate/express-session`: a session store. It is a separate entry point because it imports
 * `express-session`.
 */
import { callbackify } from 'node:util';
import { type SessionData, Store } from 'express-session';

import { checkKeyTtl, checkNoUnknownFields } from '../../arguments/checked-options.ts';
import type { Namespace } from '../../namespace.ts';
import { clampTtl, storeNamespace } from '../store-keys.ts';

/** The options of a {@link SessionStore}. */
export interface SessionStoreOptions {
  /**
   * The prefix of the session keys, including its separator. `clear` deletes all keys with this prefix.
   *
   * @defaultValue `'sessions/'`
   */
  readonly prefix?: string | undefined;
  /**
   * The TTL in milliseconds of a session whose cookie has no `maxAge` or `expires`; from 1 to 2^40. Each
   * request of the session restarts it.
   *
   * @defaultValue one day
   */
  readonly ttlMs?: number | undefined;
}

const DEFAULT_TTL_MS = 24 * 3_600_000;

/**
 * A store for `express-session`. Each session is one key with a JSON value, and expires with its cookie. A
 * failed call passes its `QuorateError` to the callback.
 *
 * @example
 * ```ts
 * app.use(session({ store: new SessionStore(db), secret, resave: false, saveUninitialized: false }));
 * ```
 */
export class SessionStore extends Store {
  readonly #sessions: Namespace;
  readonly #ttlMs: number;

  /**
   * Creates a store. Sends no request.
   *
   * @param db - A client, or a namespace of it. The store never closes the client.
   * @param options - The key prefix, and the TTL of sessions whose cookie does not expire.
   * @throws `INVALID_ARGUMENT` if `db` is not a client, or an option is unknown or invalid.
   */
  constructor(db: Namespace, options: SessionStoreOptions = {}) {
    super();
    checkNoUnknownFields('the store options', options, ['prefix', 'ttlMs']);
    this.#sessions = storeNamespace(db, options.prefix ?? 'sessions/');
    this.#ttlMs = checkKeyTtl(options.ttlMs ?? DEFAULT_TTL_MS);
  }

  /**
   * Reads a session.
   *
   * @param id - The session ID.
   * @param done - Receives the session, or `null` if it does not exist or has expired.
   */
  override get(id: string, done: (error: unknown, session?: SessionData | null) => void): void {
    callbackify(async () => {
      const entry = await this.#sessions.get(id);
      // An expired key remains readable until the leader has deleted it.
      if (entry === undefined || entry.remainingMs === 0) return null;
      // The cookie's `expires` is a string here, which express-session converts to a Date.
      const session: SessionData = JSON.parse(entry.text());
      return session;
    })(done);
  }

  /**
   * Creates or replaces a session. If its cookie has already expired, the session is deleted instead.
   *
   * @param id - The session ID.
   * @param session - The session, which is stored as JSON.
   * @param done - Called when the write has committed or failed.
   */
  override set(id: string, session: SessionData, done?: (error?: unknown) => void): void {
    this.#write(id, session, (ttlMs) => this.#sessions.put(id, JSON.stringify(session), { ttlMs }), done);
  }

  /**
   * Extends a session to the expiry of its cookie, without changing its data. A destroyed session stays
   * destroyed.
   *
   * @param id - The session ID.
   * @param session - The session, whose cookie determines the new TTL.
   * @param done - Called when the write has committed or failed.
   */
  override touch(id: string, session: SessionData, done?: (error?: unknown) => void): void {
    this.#write(id, session, (ttlMs) => this.#sessions.touch(id, { ttlMs }), done);
  }

  /**
   * Deletes a session, if it exists.
   *
   * @param id - The session ID.
   * @param done - Called when the delete has committed or failed.
   */
  override destroy(id: string, done: (error?: unknown) => void = ignoreResult): void {
    callbackify(() => this.#sessions.delete(id))(done);
  }

  /**
   * Deletes all sessions.
   *
   * @param done - Called when the delete has committed or failed.
   */
  override clear(done: (error?: unknown) => void = ignoreResult): void {
    callbackify(() => this.#sessions.delete({ prefix: '' }))(done);
  }

  /**
   * Counts the sessions, including expired ones that the leader has not deleted yet.
   *
   * @param done - Receives the number of sessions.
   */
  override length(done: (error: unknown, count?: number) => void): void {
    callbackify(() => this.#sessions.count({ prefix: '' }))(done);
  }

  /** Runs `write` with the time that the session has left, or deletes the session if it has none. */
  #write(
    id: string,
    session: SessionData,
    write: (ttlMs: number) => Promise<unknown>,
    done: (error?: unknown) => void = ignoreResult,
  ): void {
    callbackify(async () => {
      // `expires` is a string in a session that the application has read with `get`.
      const expires = session.cookie?.expires;
      const remainingMs = expires ? new Date(expires).getTime() - Date.now() : this.#ttlMs;
      await (remainingMs <= 0 ? this.#sessions.delete(id) : write(clampTtl(remainingMs)));
    })(done);
  }
}

function ignoreResult(): void {}
