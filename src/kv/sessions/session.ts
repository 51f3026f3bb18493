/** Executes the operations and queries of sessions, and makes requests in a session take effect once. */
import type { Handled, Handlers, SessionName } from '../../ops/index.ts';
import { isSameOwner } from '../contract/caller.ts';
import type {
  FailureReply,
  Operation,
  QuotaFailure,
  Reply,
  SessionFailure,
  SessionInfo,
  SessionOperation,
  SessionQuery,
  SessionResult,
} from '../contract/operation.ts';
import type { StateWith } from '../entry/progress.ts';
import type { PageLimits, Request } from '../contract/request.ts';
import { type Session, SESSION_TTL_MS_MAX, type SessionTable } from './session-table.ts';

/** The part of the state that sessions use. */
type SessionState = StateWith<{ readonly sessions: SessionTable }>;

/**
 * Deduplicates a request that belongs to a session. Returns the stored reply if the request was executed before, or a
 * failure if the session refuses the request. Returns null if the request is new: it must then be executed, and its
 * reply stored.
 */
export function answeredBefore(state: SessionState, request: Request): Reply | null {
  const { session: id, sequence } = request;
  const { sessions } = state.tables;
  const session = ownSession(state, id);
  if ('code' in session) return refuse(state, session);
  sessions.acknowledge(id, Math.min(request.acknowledgedThrough, sequence - 1));
  const { acknowledgedThrough } = session;
  if (sequence <= acknowledgedThrough) {
    return refuse(state, { code: 'SEQUENCE_ACKNOWLEDGED', acknowledgedThrough });
  }
  const answered = session.answered.get(sequence);
  if (answered !== undefined) return answered.reply ?? refuse(state, { code: 'RESOLVED_NEVER' });
  if (!sessions.hasRoom(id, sequence, state.weight)) {
    return refuse(state, { code: 'TOO_MANY_UNACKNOWLEDGED', acknowledgedThrough });
  }
  return null;
}

/** Returns the session with this id, or a failure if the session does not exist or belongs to another client. */
function ownSession({ tables, caller, isConfined }: SessionState, id: bigint): Session | SessionFailure {
  const session = tables.sessions.find(id);
  if (session === null) return { code: 'SESSION_EXPIRED' };
  const owner = session.owner.caller;
  if (isSameOwner(caller, owner)) return session;
  return isConfined ? { code: 'SESSION_EXPIRED' } : { code: 'SESSION_NOT_OWNED', owner };
}

export const SESSION_HANDLERS: Handlers<SessionState, SessionName> = {
  sessionOpen: (state, { ttlMs, secret = 0n }) => open(state, ttlMs, secret),
  sessionRenew: (state, { ids }) => ({
    type: 'sessionRenew',
    revision: state.revision,
    ttlsMs: ids.map((id) => renew(state, id)),
  }),
  sessionClose: (state, { id }) => close(state, id),
  sessionExpire: (state, { ids, term }) => ({
    type: 'sessionExpire',
    revision: state.revision,
    expired: expire(state, ids, term),
  }),
  resolve: (state, { session, sequence }) => resolve(state, session, sequence),
};

export function isSessionOperation(operation: Operation): operation is SessionOperation {
  return Object.hasOwn(SESSION_HANDLERS, operation.type);
}

function open(state: SessionState, wantedMs: number, secret: bigint): Handled<'sessionOpen'> {
  const { sessions } = state.tables;
  const refusal = sessions.shares.refusal('TOO_MANY_SESSIONS', state);
  if (refusal !== null) return refuse(state, refusal);
  const isTaken = (made: bigint): boolean =>
    sessions.numbered(made) !== null || sessions.find(made ^ secret) !== null || made === secret;
  const number = state.madeId(isTaken);
  const id = number ^ secret;
  // Cap the time to live. This is only a safeguard: the leader refuses a longer one before it enters the log.
  const ttlMs = Math.min(wantedMs, SESSION_TTL_MS_MAX);
  sessions.open({ id, number, ttlMs, deadlineMs: state.clusterTimeMs + ttlMs, caller: state.caller });
  return { type: 'sessionOpen', revision: state.revision, session: id };
}

/**
 * Closes a session, given its secret id or its public number. With the secret id, `isSameOwner` decides, so a client
 * without credentials may close its session from a new IP address. Any client may know the public number, so closing by
 * number requires exactly the identity that opened the session.
 */
function close(state: SessionState, idOrNumber: bigint): Handled<'sessionClose'> {
  const { sessions } = state.tables;
  const { revision, caller, isConfined } = state;
  const numbered = sessions.numbered(idOrNumber);
  const session = numbered?.owner.caller === caller ? numbered : ownSession(state, idOrNumber);
  if (!('code' in session)) return { type: 'sessionClose', revision, closed: sessions.close(session.id) };
  if (isConfined) return { type: 'sessionClose', revision, closed: false };
  if (numbered !== null) return refuse(state, { code: 'SESSION_NOT_OWNED', owner: numbered.owner.caller });
  if (session.code === 'SESSION_NOT_OWNED') return refuse(state, session);
  return { type: 'sessionClose', revision, closed: false };
}

/**
 * Renews a session and returns its time to live in milliseconds; 0 if this client has no such session. Renewal works
 * even after the deadline, as long as no `sessionExpire` has removed the session.
 */
function renew(state: SessionState, id: bigint): number {
  const session = ownSession(state, id);
  if ('code' in session) return 0;
  state.tables.sessions.renew(id, state.clusterTimeMs + session.ttlMs);
  return session.ttlMs;
}

/** Removes the expired sessions among `ids`. Skips sessions that were renewed after the leader proposed the expiry. */
function expire(state: SessionState, ids: readonly bigint[], term: number): bigint[] {
  if (term !== state.term) return [];
  const { sessions } = state.tables;
  return ids.filter((id) => {
    const session = sessions.find(id);
    return session !== null && session.deadlineMs <= state.clusterTimeMs && sessions.close(id);
  });
}

function resolve(state: SessionState, id: bigint, sequence: number): Handled<'resolve'> {
  const { sessions } = state.tables;
  const session = ownSession(state, id);
  if ('code' in session) return refuse(state, session);
  const { acknowledgedThrough } = session;
  if (sequence <= acknowledgedThrough) {
    return refuse(state, { code: 'SEQUENCE_ACKNOWLEDGED', acknowledgedThrough });
  }
  const answered = session.answered.get(sequence);
  if (answered === undefined) {
    // The request was not applied, so cancel it by storing a null reply. The session then refuses the request if it
    // arrives later. The session's byte limits are ignored here, because a null reply is small and the client will soon
    // acknowledge it. Only the limit on unacknowledged sequence numbers applies.
    if (!sessions.isWithin(id, sequence)) {
      return refuse(state, { code: 'TOO_MANY_UNACKNOWLEDGED', acknowledgedThrough });
    }
    sessions.keep(id, sequence, null);
  }
  const reply = answered?.reply ?? null;
  const resolution = reply === null ? ({ type: 'never' } as const) : ({ type: 'applied', reply } as const);
  return { type: 'resolve', revision: state.revision, resolution };
}

function refuse(state: SessionState, failure: SessionFailure | QuotaFailure): FailureReply {
  return { type: 'failure', revision: state.revision, failure };
}

export function answerSessionQuery(
  { clusterTimeMs, tables: { sessions } }: SessionState,
  { after, limit }: SessionQuery,
  { pageRecordsMax }: PageLimits,
): SessionResult {
  const max = limit === 0 ? pageRecordsMax : Math.min(limit, pageRecordsMax);
  // Fetch one session more than the page holds, to find out whether the list continues.
  const numbers = sessions.numbersAfter(after, max + 1);
  const found = numbers.slice(0, max).map((number) => sessions.numbered(number));
  const infos = found.filter((session) => session !== null).map((session) => infoOf(session, clusterTimeMs));
  return { type: 'sessionList', sessions: infos, more: numbers.length > max };
}

function infoOf({ number, ttlMs, deadlineMs, owner, answered, bytes }: Session, nowMs: number): SessionInfo {
  const remainingMs = Math.max(0, deadlineMs - nowMs);
  return {
    id: number,
    caller: owner.caller,
    ttlMs,
    remainingMs,
    replyCount: answered.size,
    replyBytes: bytes,
  };
}
