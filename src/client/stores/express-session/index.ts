/**
 * `quorate-kv/express-session`: a session store. It is a separate entry point because it imports
 * `express-session`.
 */
// oxlint-disable typescript/no-misused-promises, promise/no-callback-in-promise -- methods offer both styles
import { type SessionData, Store } from 'express-session';

import { checkKeyTtl, checkNoUnknownFields } from '../../arguments/checked-options.ts';
import { START_DEADLINE } from '../../arguments/start-deadline.ts';
import type { Namespace } from '../../namespace.ts';
import { type NewRecord, readRecord, scanRecords, whenGeneration, writeRecord } from '../records.ts';
import { deleteKeys, storeKey, storeNamespace, withDeadline } from '../store-keys.ts';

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

/** Receives the error of a {@link SessionStore} call, or `null` and its result. */
export type SessionCallback<Result = void> = (error: unknown, result?: Result) => void;

const DEFAULT_TTL_MS = 24 * 3_600_000;
const MAX_TOUCH_ATTEMPTS = 8;
/** Concurrent requests of a session ask for nearly the same expiry, so one of their writes is enough. */
const TOUCH_TOLERANCE_MS = 1_000;

/**
 * A store for `express-session` and `@fastify/session`. Each session is one key, and expires with its cookie.
 * Every method returns a promise, and also accepts a callback. The client's `timeoutMs` is the deadline of
 * every call for a single session.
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
   * Returns a session, or `null` if it does not exist or has expired.
   *
   * @param id - The session ID.
   * @param done - Receives the result.
   */
  override get(id: string, done?: SessionCallback<SessionData | null>): Promise<SessionData | null> {
    return withCallback(done, async () => {
      const record = await readRecord(withDeadline(this.#sessions), id);
      return record === undefined ? null : toSession(record);
    });
  }

  /**
   * Creates or replaces a session. If its cookie has already expired, the session is deleted instead.
   *
   * @param id - The session ID.
   * @param session - The session, which is stored as JSON.
   * @param done - Called when the write has committed or failed.
   */
  override set(id: string, session: SessionData, done?: SessionCallback): Promise<void> {
    return withCallback(done, async () => {
      await writeRecord(withDeadline(this.#sessions), this.#toRecord(id, session));
    });
  }

  /**
   * Replaces a session, as `@fastify/session` requires. Fails with the code `ENOENT` if the session has
   * expired, or was destroyed or regenerated.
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
      if (await writeRecord(withDeadline(this.#sessions), record, when)) return;
      throw Object.assign(new Error('the session no longer exists'), { code: 'ENOENT' });
    });
  }

  /**
   * Gives a session the expiry of its cookie, without changing its data. Has no effect on a session that was
   * destroyed or has expired.
   *
   * @param id - The session ID.
   * @param session - The session, whose cookie determines the new expiry.
   * @param done - Called when the write has committed or failed.
   */
  override touch(id: string, session: SessionData, done?: SessionCallback): Promise<void> {
    return withCallback(done, async () => {
      const expiresAt = this.#expiryOf(session);
      const remaining = this.#sessions[START_DEADLINE]();
      // A conflicting write sets an expiry too. Giving up is therefore safe: the result is the same as if
      // this touch had come just before that write.
      for (let attempt = 0; attempt < MAX_TOUCH_ATTEMPTS; attempt += 1) {
        const record = await readRecord(remaining(), id);
        if (record === undefined) return;
        if (attempt > 0 && (record.expiresAt ?? 0) > expiresAt - TOUCH_TOLERANCE_MS) return;
        const unchanged = { key: storeKey(id), modRevision: record.modRevision };
        if (await writeRecord(remaining(), { ...record, expiresAt }, [unchanged])) return;
      }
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
      await deleteKeys(withDeadline(this.#sessions), storeKey(id));
    });
  }

  /**
   * Deletes all sessions.
   *
   * @param done - Called when the write has committed or failed.
   */
  override clear(done?: SessionCallback): Promise<void> {
    return withCallback(done, async () => {
      await deleteKeys(this.#sessions, { prefix: '' });
    });
  }

  /**
   * Counts the sessions. It reads all of them to check their expiry.
   *
   * @param done - Receives the result.
   */
  override length(done?: SessionCallback<number>): Promise<number> {
    return withCallback(done, async () => (await this.ids()).length);
  }

  /**
   * Returns the IDs of all sessions.
   *
   * @param done - Receives the result.
   */
  ids(done?: SessionCallback<string[]>): Promise<string[]> {
    return withCallback(done, () => this.#list(({ name }) => name));
  }

  /**
   * Returns all sessions, each with its `id`.
   *
   * @param done - Receives the result.
   */
  override all(
    done?: SessionCallback<(SessionData & { id: string })[]>,
  ): Promise<(SessionData & { id: string })[]> {
    return withCallback(done, () => this.#list((record) => ({ ...toSession(record), id: record.name })));
  }

  async #list<Item>(toItem: (record: NewRecord) => Item): Promise<Item[]> {
    const items: Item[] = [];
    for await (const record of scanRecords(this.#sessions)) items.push(toItem(record));
    return items;
  }

  #toRecord(
    id: string,
    session: SessionData & { __fastifySessionMetadata?: { generation: string } },
  ): NewRecord {
    const generation = session['__fastifySessionMetadata']?.generation ?? id;
    return { name: id, value: JSON.stringify(session), generation, expiresAt: this.#expiryOf(session) };
  }

  #expiryOf(session: SessionData | undefined): number {
    // `expires` is a string in a session that the application has read with `get`.
    const expires = session?.cookie?.expires;
    return expires ? new Date(expires).getTime() : Date.now() + this.#ttlMs;
  }
}

function toSession(record: NewRecord): SessionData {
  // The cookie's `expires` is a string here, which the library converts to a Date.
  const session: SessionData = JSON.parse(record.value);
  return session;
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
