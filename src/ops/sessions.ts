/**
 * Operations on client sessions, which deduplicate requests. A request with a session id and a sequence
 * number takes effect once, even if it appears in the log several times. Session operations themselves are
 * not deduplicated. Repeating them is harmless, except that a repeated `sessionOpen` creates a second
 * session, which expires unused.
 *
 * A session belongs to the client identity that opened it. All clients without a certificate or token count
 * as one owner (`isSameOwner`), so they could use each other's sessions. To prevent that, a client chooses a
 * secret when it opens a session. A session therefore has two identifiers:
 *
 *   number   public   the log position of its `sessionOpen`   shown by `sessionList`; the owner can close by number
 *   id       secret   number XOR secret                       used for everything else
 *
 * These operations create no revision, so the `revision` of their responses is the store's current one.
 */
import { defineOp } from './spec.ts';

/**
 * Opens a session, which expires if it is not renewed within `ttlMs` (at most `MAX_SESSION_TTL_MS`). `secret`
 * is 63 random bits that make the session's id unguessable; 0 if omitted.
 */
export const sessionOpen = defineOp({
  tag: 6,
  since: 3,
  priority: 'keepAlive',
  permission: 'writer',
  request: { ttlMs: 'sessionTtlMs', secret: 'secret' },
  response: { session: 'int64' },
});

export const sessionRenew = defineOp({
  tag: 7,
  since: 3,
  priority: 'renewal',
  permission: 'owner',
  request: { ids: 'renewedIds' },
  /**
   * `ttlsMs` has the remaining time of each session, in the order of the request; 0 for an unknown session.
   */
  response: { ttlsMs: 'counts' },
});

/**
 * Closes a session and drops its stored responses. `id` is either the session's secret id or its public
 * number.
 */
export const sessionClose = defineOp({
  tag: 8,
  since: 3,
  priority: 'normal',
  permission: 'owner',
  request: { id: 'int64' },
  response: { closed: 'bool' },
});

/**
 * Removes each session in `ids` whose deadline has passed. `term` is the term of the leader that proposed the
 * operation. The operation does nothing if its log entry has a different term, so a deposed leader cannot
 * expire sessions.
 */
export const sessionExpire = defineOp({
  tag: 9,
  since: 3,
  priority: 'expiry',
  permission: 'leader',
  request: { term: 'count', ids: 'ids' },
  response: { expired: 'ids' },
});

/** Asks whether a request was applied. If it was not, cancels it, so that the response stays true. */
export const resolve = defineOp({
  tag: 10,
  since: 3,
  priority: 'normal',
  permission: 'owner',
  request: { session: 'int64', sequence: 'count' },
  response: { resolution: 'resolution' },
});
