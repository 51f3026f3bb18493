/**
 * Sessions. A request that carries a session and a sequence takes effect once, however often it is in the log. The
 * operations on sessions themselves never belong to a session. They may be repeated, except that opening twice makes
 * two sessions; the unused one expires.
 *
 * A session belongs to the caller that opened it, but callers without a certificate or token all count as one owner
 * (caller.ts). So each client chooses a secret that is mixed into the session's id, and lists show only the number:
 *
 *   number   the place in the log where it was opened    `sessionList` shows it, and its caller can close it by that
 *   id       number XOR secret                           for everything else
 */
import type { Caller } from './caller.ts';
import type { Revision } from './record.ts';

export type SessionOperation =
  /**
   * Opens a session. It ends after `ttlMs` without renewal, `SESSION_TTL_MS_MAX` at most. `secret`: 63 random bits.
   * @default 0n
   */
  | { readonly type: 'sessionOpen'; readonly ttlMs: number; readonly secret?: bigint }
  | { readonly type: 'sessionRenew'; readonly ids: readonly bigint[] }
  /** Closes a session and drops its stored replies. `id` is the session's id or its number. */
  | { readonly type: 'sessionClose'; readonly id: bigint }
  /**
   * Ends those of the sessions `ids` whose deadline has passed. `term` is the term of the proposing leader. In an entry
   * of another term the operation does nothing, so a former leader cannot end sessions.
   */
  | { readonly type: 'sessionExpire'; readonly ids: readonly bigint[]; readonly term: number }
  /** Asks for the outcome of a request and makes it final: a request that was not applied yet will never be applied. */
  | { readonly type: 'resolve'; readonly session: bigint; readonly sequence: number };

/** The reply to a session operation. `revision` is the current revision, because these operations create none. */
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
  /** The session belongs to another caller. */
  | { readonly code: 'SESSION_NOT_OWNED'; readonly owner: Caller }
  /** The session does not exist: it expired or was closed. */
  | { readonly code: 'SESSION_EXPIRED' }
  /** The client has already acknowledged the reply to this sequence, so the session no longer stores that reply. */
  | { readonly code: 'SEQUENCE_ACKNOWLEDGED'; readonly acknowledgedThrough: number }
  /** An earlier `resolve` has decided that this request never takes effect. */
  | { readonly code: 'RESOLVED_NEVER' }
  /** The session stores too many or too large replies. The client must acknowledge some and then retry. */
  | { readonly code: 'TOO_MANY_UNACKNOWLEDGED'; readonly acknowledgedThrough: number };

/**
 * Lists sessions with numbers above `after`, which is null for the first page. Returns at most `limit` sessions; with
 * 0, as many as a page holds.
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
  /** The caller that opened the session. */
  readonly caller: Caller;
  readonly ttlMs: number;
  /** Time until the deadline, by the last applied cluster time. At 0 the session ends unless it is renewed first. */
  readonly remainingMs: number;
  /** Number of replies that are not acknowledged. */
  readonly replyCount: number;
  readonly replyBytes: number;
}
