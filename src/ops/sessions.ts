/**
 * Operations on client sessions, which deduplicate requests. A request with a session id and a sequence number takes effect
 * once, even if it appears in the log several times. Session operations themselves are not deduplicated. Repeating them
 * is harmless, except that a repeated `sessionOpen` creates a second session, which expires unused.
 *
 * A session belongs to the client identity that opened it. All clients without a certificate or token count as one
 * owner (`isSameOwner`), so they could use each other's sessions. To prevent that, a client chooses a secret when it opens
 * a session. A session therefore has two identifiers:
 *
 *   number   public   the log position of its `sessionOpen`   shown by `sessionList`; the owner can close by number
 *   id       secret   number XOR secret                       used for everything else
 *
 * These operations create no revision, so the `revision` of their replies is the store's current one.
 */
import { defineOp } from './spec.ts';

/**
 * Opens a session, which expires if it is not renewed within `ttlMs` (at most `SESSION_TTL_MS_MAX`). `secret` is 63
 * random bits that make the session's id unguessable; 0 if omitted.
 */
export const sessionOpen = defineOp({
  tag: 6,
  since: 2,
  lane: 'keepAlive',
  who: 'writer',
  request: { ttlMs: 'sessionTtlMs', secret: 'secret' },
  reply: { session: 'int64' },
});

export const sessionRenew = defineOp({
  tag: 7,
  since: 2,
  lane: 'renewal',
  who: 'owner',
  request: { ids: 'renewedIds' },
  /** `ttlsMs` has the remaining time of each session, in the order of the request; 0 for an unknown session. */
  reply: { ttlsMs: 'counts' },
});

/** Closes a session and drops its stored replies. `id` is either the session's secret id or its public number. */
export const sessionClose = defineOp({
  tag: 8,
  since: 2,
  lane: 'normal',
  who: 'owner',
  request: { id: 'int64' },
  reply: { closed: 'bool' },
});

/**
 * Removes each session in `ids` whose deadline has passed. `term` is the term of the leader that proposed the
 * operation. The operation does nothing if its log entry has a different term, so a deposed leader cannot expire
 * sessions.
 */
export const sessionExpire = defineOp({
  tag: 9,
  since: 2,
  lane: 'expiry',
  who: 'leader',
  request: { term: 'count', ids: 'ids' },
  reply: { expired: 'ids' },
});

/** Asks whether a request was applied. If it was not, cancels it, so that the answer stays true. */
export const resolve = defineOp({
  tag: 10,
  since: 2,
  lane: 'normal',
  who: 'owner',
  request: { session: 'int64', sequence: 'count' },
  reply: { resolution: 'resolution' },
});
