/**
 * `quorate-kv/express-session`: a session store. It is a separate entry point because it imports
 * `express-session`.
 */
// oxlint-disable typescript/no-misused-promises, promise/no-callback-in-promise -- methods offer both styles
import { type Session, type SessionData, Store } from 'express-session';

import { errorCodeOf } from '../../../base/thrown.ts';
import { checkKeyTtl, checkNoUnknownFields } from '../../arguments/checked-options.ts';
import type { Namespace } from '../../namespace.ts';
import { storeNamespace } from '../prefixes.ts';
import {
  type NewRecord,
  readRecordDeletingExpired,
  type StoredRecord,
  scanRecords,
  scanRecordsDeletingExpired,
  touchRecord,
  whenGeneration,
  whenNotDeletedSince,
  writeRecord,
} from '../records.ts';
import { storeKey } from '../store-keys.ts';
import { StoreKeyspace } from '../store-keyspace.ts';
import { holdResponse, MAX_HOLD_MS, type SessionOfRequest } from './hold-response.ts';

/** The options of a {@link SessionStore}. */
export interface SessionStoreOptions {
  /**
   * The prefix of the session keys. `clear` deletes all keys with this prefix, and rejects unless it ends with a
   * separator such as `/`.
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

/** Receives the error of a {@link SessionStore} call, or `null` and its result. */
export type SessionCallback<Result = void> = (error: unknown, result?: Result) => void;

/** The stored session that a session object was loaded from, or saved as. */
interface Origin {
  readonly key: string;
  /** A revision at which the session existed, or the pending write that creates it. */
  readonly revision: number | Promise<unknown>;
  /** Whether it was loaded with a login of Passport. */
  readonly hadPassportUser?: boolean;
  /** The expiry time with which it was loaded. */
  readonly expiresAt?: number | null;
}

const DEFAULT_TTL_MS = 24 * 3_600_000;
/** How long after its expiry a session can be saved by a request that loaded it in time. */
const GRACE_MS = 10 * 60_000;
const ANY_REVISION = Number.MAX_SAFE_INTEGER - 1;

/**
 * A store for `express-session` and `@fastify/session`. Each session is one key, and expires with its cookie.
 * Every method returns a promise, and also accepts a callback. Calls take effect in call order. The client's
 * `timeoutMs` is the deadline of every call for a single session.
 *
 * @example
 * ```ts
 * app.use(session({ store: new SessionStore(db), secret, resave: false, saveUninitialized: false }));
 * ```
 */
export class SessionStore extends Store {
  readonly #sessions: StoreKeyspace;
  readonly #origins = new WeakMap<object, Origin>();
  readonly #ttlMs: number;

  /**
   * Creates a store. Sends no request.
   *
   * @param db - A client, or a namespace of it. The store never closes the client.
   * @param options - The key prefix, and the TTL of sessions whose cookie does not expire.
   * @throws `INVALID_ARGUMENT` if `db` is not a client, an option is unknown or invalid, or another store of
   *   the client uses keys under the prefix.
   */
  constructor(db: Namespace, options: SessionStoreOptions = {}) {
    super();
    checkNoUnknownFields('the store options', options, ['prefix', 'ttlMs']);
    this.#ttlMs = checkKeyTtl(options.ttlMs ?? DEFAULT_TTL_MS);
    const namespace = storeNamespace(db, options.prefix ?? 'sessions/');
    this.#sessions = new StoreKeyspace(namespace, { store: 'SessionStore', hasDeadlines: true });
  }

  /**
   * Returns a session, or `null` if it does not exist or has expired. It deletes an expired one, so that a
   * request in progress cannot save a session that a logout has not found.
   *
   * @param id - The session ID.
   * @param done - Receives the result.
   */
  override get(id: string, done?: SessionCallback<SessionData | null>): Promise<SessionData | null> {
    return withCallback(done, async () => {
      const record = await readRecordDeletingExpired(this.#sessions, id);
      return record === undefined ? null : this.#toSession(record);
    });
  }

  /**
   * Creates the session of a request from stored data. `express-session` calls it.
   *
   * @param request - The request, whose `session` is replaced.
   * @param data - The result of `get`.
   */
  override createSession(
    request: Parameters<Store['createSession']>[0],
    data: SessionData,
  ): Session & SessionData {
    const session = super.createSession(request, data);
    const origin = this.#origins.get(data);
    if (origin !== undefined) this.#origins.set(session, origin);
    return session;
  }

  /**
   * Creates or replaces a session. If its cookie has already expired, the session is deleted instead.
   *
   * Has no effect if `session` was loaded from this store, or saved by `express-session`, and the stored
   * session has since been destroyed. A slow request therefore cannot undo a logout. It can save a session
   * that has expired meanwhile, for ten minutes.
   *
   * @param id - The session ID.
   * @param session - The session, which is stored as JSON.
   * @param done - Called when the write has committed or failed.
   */
  override set(id: string, session: SessionData, done?: SessionCallback): Promise<void> {
    return withCallback(done, async () => {
      const record = this.#toRecord(id, session);
      const origin = this.#origins.get(session);
      const release = holdResponse(session);
      try {
        await (origin?.key === storeKey(id) ? this.#replace(record, origin) : this.#create(record, session));
      } catch (error) {
        // Passport saves the session without its user before it destroys it, which a full store would prevent.
        const isLogout = origin?.hadPassportUser === true && !hasPassportUser(session);
        if (!isLogout || errorCodeOf(error) !== 'NO_SPACE') throw error;
        await this.#sessions.delete(storeKey(id));
      } finally {
        release();
      }
    });
  }

  /**
   * Replaces a session, as `@fastify/session` requires. Fails with the code `ENOENT` if the session was
   * destroyed or regenerated, or expired more than ten minutes ago.
   *
   * @param id - The session ID.
   * @param generation - The generation that the stored session must have.
   * @param session - The session, which is stored as JSON.
   * @param done - Called when the write has committed or failed.
   */
  compareAndSet(id: string, generation: string, session: SessionData, done?: SessionCallback): Promise<void> {
    return withCallback(done, async () => {
      const record = this.#toRecord(id, session);
      const when = whenGeneration(id, generation);
      if ((await writeRecord(this.#sessions, record, when)) !== undefined) return;
      throw Object.assign(new Error('the session no longer exists'), { code: 'ENOENT' });
    });
  }

  /**
   * Gives a session the expiry of its cookie, without changing its data. Has no effect on a session that was
   * destroyed, or that has expired and from which `session` was not loaded.
   *
   * @param id - The session ID.
   * @param session - The session, whose cookie determines the new expiry.
   * @param done - Called when the write has committed or failed.
   */
  override touch(id: string, session: SessionData, done?: SessionCallback): Promise<void> {
    return withCallback(done, async () => {
      const origin = this.#origins.get(session);
      const revives = origin?.key === storeKey(id);
      const touch = { expiresAt: this.#expiryOf(session), graceMs: GRACE_MS, revives };
      // A redirect depends on the touch only if the session would otherwise have expired.
      const isUrgent = revives && (origin.expiresAt ?? Infinity) < Date.now() + MAX_HOLD_MS;
      const release = isUrgent ? holdResponse(session) : undefined;
      await touchRecord(this.#sessions, id, touch).finally(release);
    });
  }

  /**
   * Deletes a session, if it exists.
   *
   * @param id - The session ID.
   * @param done - Called when the write has committed or failed.
   */
  override destroy(id: string, done?: SessionCallback): Promise<void> {
    return withCallback(done, async () => {
      await this.#sessions.delete(storeKey(id));
    });
  }

  /**
   * Deletes all sessions.
   *
   * @param done - Called when the write has committed or failed.
   */
  override clear(done?: SessionCallback): Promise<void> {
    return withCallback(done, async () => {
      await this.#sessions.clear();
    });
  }

  /**
   * Counts the sessions. It reads all of them to check their expiry.
   *
   * @param done - Receives the result.
   */
  override length(done?: SessionCallback<number>): Promise<number> {
    return withCallback(done, async () => {
      // `Array.fromAsync` would remove the caller from the stack of an error.
      let count = 0;
      for await (const _ of scanRecords(this.#sessions)) count += 1;
      return count;
    });
  }

  /**
   * Returns the IDs of all sessions. It deletes the expired ones, so that a request in progress cannot save a
   * session that the result omits.
   *
   * @param done - Receives the result.
   */
  ids(done?: SessionCallback<string[]>): Promise<string[]> {
    return withCallback(done, () => this.#list(({ name }) => name));
  }

  /**
   * Returns all sessions, each with its `id`. Like `ids`, it deletes the expired ones.
   *
   * @param done - Receives the result.
   */
  override all(
    done?: SessionCallback<(SessionData & { id: string })[]>,
  ): Promise<(SessionData & { id: string })[]> {
    return withCallback(done, () =>
      this.#list((record) => Object.assign(this.#toSession(record), { id: record.name })),
    );
  }

  async #create(record: NewRecord, session: SessionData): Promise<void> {
    const key = storeKey(record.name);
    const writing = writeRecord(this.#sessions, record);
    // The application may use an object of its own for any number of new sessions.
    const isOfRequest = 'req' in session && 'id' in session && session.id === record.name;
    if (isOfRequest) this.#origins.set(session, { key, revision: writing });
    try {
      const revision = await writing;
      if (isOfRequest) this.#origins.set(session, { key, revision: revision ?? ANY_REVISION });
    } catch (error) {
      if (isOfRequest) this.#origins.delete(session);
      throw error;
    }
  }

  /** A logout leaves no tombstone, which a full store would reject. So the save checks for the session. */
  async #replace(record: NewRecord, { revision }: Origin): Promise<void> {
    const when = whenNotDeletedSince(record.name, typeof revision === 'number' ? revision : ANY_REVISION);
    const written = await writeRecord(this.#sessions, record, when);
    // If the session is missing because its first save has failed, this save must report that too.
    if (written === undefined) await revision;
  }

  #toSession({ name, value, modRevision, expiresAt }: StoredRecord): SessionData {
    // The cookie's `expires` is a string here, which the library converts to a Date.
    const session: SessionData = JSON.parse(value);
    this.#origins.set(session, {
      key: storeKey(name),
      revision: modRevision,
      hadPassportUser: hasPassportUser(session),
      expiresAt,
    });
    return session;
  }

  async #list<Item>(toItem: (record: StoredRecord) => Item): Promise<Item[]> {
    const items: Item[] = [];
    for await (const record of scanRecordsDeletingExpired(this.#sessions)) items.push(toItem(record));
    return items;
  }

  #toRecord(
    id: string,
    session: SessionData & { __fastifySessionMetadata?: { generation: string } },
  ): NewRecord {
    const generation = session['__fastifySessionMetadata']?.generation ?? id;
    const expiresAt = this.#expiryOf(session);
    return { name: id, value: JSON.stringify(session), generation, expiresAt, graceMs: GRACE_MS };
  }

  #expiryOf(session: (SessionData & SessionOfRequest) | undefined): number {
    // `expires` is a string in a session that the application has read with `get`.
    const expires = session?.cookie?.expires;
    const now = Date.now();
    if (!expires) return now + this.#ttlMs;
    const expiresAt = new Date(expires).getTime();
    // `express-session` renews a cookie only once, with the headers, so it can run out during the request.
    // That is no logout: if the application ends a cookie, `originalMaxAge` is not positive.
    const hasRunOut = expiresAt <= now && session.req?.res?.writableEnded === false;
    return hasRunOut ? now + (session.cookie.originalMaxAge ?? 0) : expiresAt;
  }
}

function hasPassportUser(session: SessionData & { passport?: { user?: unknown } }): boolean {
  return session?.passport?.user !== undefined;
}

/**
 * Runs `work`, and also passes its outcome to `done`. A rejection always counts as handled, because
 * `request.session.destroy()` discards the promise, and an outage must not crash the application.
 */
function withCallback<Result>(
  done: SessionCallback<Result> | undefined,
  work: () => Promise<Result>,
): Promise<Result> {
  const working = work();
  // The handlers are added last, because V8 finds the caller of a promise only while it has one handler.
  const outcome: Promise<Result> = working.finally(() => {
    working.then(
      (result) => done?.(null, result),
      (error: unknown) => done?.(error),
    );
    outcome.catch(() => {});
  });
  return outcome;
}
