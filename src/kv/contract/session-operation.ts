/**
 * Types for client sessions, which deduplicate requests. A request with a session id and a sequence number takes effect
 * once, even if it appears in the log several times. Session operations themselves are not deduplicated. Repeating them
 * is harmless, except that a repeated `sessionOpen` creates a second session, which expires unused.
 *
 * A session belongs to the client identity that opened it. All clients without a certificate or token count as one
 * owner (caller.ts), so they could use each other's sessions. To prevent that, a client chooses a secret when it opens
 * a session. A session therefore has two identifiers:
 *
 *   number   public   the log position of its `sessionOpen`   shown by `sessionList`; the owner can close by number
 *   id       secret   number XOR secret                       used for everything else
 */
import type { Caller } from './caller.ts';
import type { Revision } from './record.ts';

export type SessionOperation =
  /**
   * Opens a session, which expires if it is not renewed within `ttlMs` (at most `SESSION_TTL_MS_MAX`). `secret` is 63
   * random bits that make the session's id unguessable.
   * @default 0n
   */
  | { readonly type: 'sessionOpen'; readonly ttlMs: number; readonly secret?: bigint }
  | { readonly type: 'sessionRenew'; readonly ids: readonly bigint[] }
  /** Closes a session and drops its stored replies. `id` is either the session's secret id or its public number. */
  | { readonly type: 'sessionClose'; readonly id: bigint }
  /**
   * Removes each session in `ids` whose deadline has passed. `term` is the term of the leader that proposed the
   * operation. The operation does nothing if its log entry has a different term, so a deposed leader cannot expire
   * sessions.
   */
  | { readonly type: 'sessionExpire'; readonly ids: readonly bigint[]; readonly term: number }
  /** Asks whether a request was applied. If it was not, cancels it, so that the answer stays true. */
  | { readonly type: 'resolve'; readonly session: bigint; readonly sequence: number };

/** The reply to a session operation. These operations create no revision, so `revision` is the store's current one. */
export type SessionReply =
  | { readonly type: 'sessionOpen'; readonly revision: Revision; readonly session: bigint }
  /** `ttlsMs` has the remaining time of each session, in the order of the request; 0 for an unknown session. */
  | { readonly type: 'sessionRenew'; readonly revision: Revision; readonly ttlsMs: readonly number[] }
  | { readonly type: 'sessionClose'; readonly revision: Revision; readonly closed: boolean }
  | { readonly type: 'sessionExpire'; readonly revision: Revision; readonly expired: readonly bigint[] };

/**
 * Why the session table refused to execute a request. After `TOO_MANY_UNACKNOWLEDGED` the client may retry with the
 * same sequence number.
 */
export type SessionFailure =
  /** The session was opened by another client identity, `owner`. */
  | { readonly code: 'SESSION_NOT_OWNED'; readonly owner: Caller }
  /** The session does not exist: it expired or was closed. */
  | { readonly code: 'SESSION_EXPIRED' }
  /** The client has already acknowledged the reply to this request, so the session no longer stores the reply. */
  | { readonly code: 'SEQUENCE_ACKNOWLEDGED'; readonly acknowledgedThrough: number }
  /** The client has cancelled this request with a `resolve` operation, so the request is never executed. */
  | { readonly code: 'RESOLVED_NEVER' }
  /** The session stores too many or too large replies. The client must acknowledge some and then retry. */
  | { readonly code: 'TOO_MANY_UNACKNOWLEDGED'; readonly acknowledgedThrough: number };

/**
 * Lists the sessions whose public numbers are greater than `after`; pass null to get the first page. Returns at most
 * `limit` sessions, or a full page if `limit` is 0.
 */
export interface SessionQuery {
  readonly type: 'sessionList';
  readonly after: bigint | null;
  readonly limit: number;
}

export interface SessionResult {
  readonly type: 'sessionList';
  readonly sessions: readonly SessionInfo[];
  readonly more: boolean;
}

export interface SessionInfo {
  /** The session's public number. The secret id is never listed. */
  readonly id: bigint;
  /** The identity of the client that opened the session. */
  readonly caller: Caller;
  readonly ttlMs: number;
  /**
   * Time until the session's deadline, as of the last applied log entry. 0 means that the session is about to expire,
   * although a renewal may still save it.
   */
  readonly remainingMs: number;
  /** Number of replies that the session stores because the client has not acknowledged them yet. */
  readonly replyCount: number;
  readonly replyBytes: number;
}
