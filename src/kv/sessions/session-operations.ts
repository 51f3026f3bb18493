/**
 * Executes the operations and queries of sessions, and makes the requests of a session take effect once and
 * in order.
 */
import type { HandlerResult, OperationHandlers, SessionName } from '../../ops/index.ts';
import { failureResponse } from '../contract/failure-response.ts';
import type {
  MetadataQuery,
  MetadataResult,
  Operation,
  OperationResponse,
  SessionFailure,
  SessionInfo,
  SessionOperation,
} from '../contract/operation-and-query-types.ts';
import { isSameOwner } from '../contract/principal.ts';
import type { CommittedRequest, QueryContext } from '../contract/request.ts';
import type { Rules } from '../contract/rules.ts';
import type { StateWithTables } from '../entry/apply-progress.ts';
import { MAX_SESSION_TTL_MS, type SessionTable, type StoredSession } from './session-table.ts';

/** The part of the state that sessions use. */
type SessionTableState = StateWithTables<{ readonly sessions: SessionTable }>;

/**
 * Deduplicates and orders a request that belongs to a session. Returns the stored response if the request was
 * executed before, or a failure if the session rejects the request. If the request is new, returns the room
 * for its response in bytes: it must then be executed, and its response stored.
 */
export function admitToSession(
  state: SessionTableState & { readonly rules: Rules },
  request: CommittedRequest,
): OperationResponse | number {
  const { sequence, order } = request;
  const { sessions } = state.tables;
  const session = applyAcknowledgement(state, request);
  if ('code' in session) return failureResponse(state, session);
  const { acknowledgedThrough } = session;
  if (sequence <= acknowledgedThrough) {
    return failureResponse(state, { code: 'SEQUENCE_ACKNOWLEDGED', acknowledgedThrough });
  }
  const stored = session.responses.get(sequence);
  if (stored !== undefined) return stored.response ?? failureResponse(state, { code: 'WRITE_CANCELED' });
  const roomBytes = sessions.roomFor(session, sequence, state.weight);
  if (roomBytes === 0 || sessions.isFullFor(session, sequence)) {
    return failureResponse(state, { code: 'TOO_MANY_UNACKNOWLEDGED', acknowledgedThrough });
  }
  if (order === undefined) return roomBytes;
  if (!order.predecessors.every((distance) => wasExecuted(session, sequence - distance, state.rules))) {
    return failureResponse(state, { code: 'OUT_OF_ORDER' });
  }
  for (const distance of order.canceled) sessions.cancel(session.id, sequence - distance);
  return roomBytes;
}

/**
 * Whether the session stores the final response to this write. An acknowledged number does not count, because
 * a client also acknowledges the numbers of rejected writes, which it retries with new ones. UNAUTHENTICATED
 * does not count either, because the client logs in again and retries that write with a new number.
 *
 * Nor does LEASE_EXISTS: the writes behind that grant name its ID, and would use another client's lease.
 * Their client sees the failure first, and can then send them again without this predecessor.
 */
function wasExecuted({ responses }: StoredSession, sequence: number, rules: Rules): boolean {
  const response = responses.get(sequence)?.response ?? null;
  if (response?.type !== 'failure') return response !== null;
  const { code } = response.failure;
  return code !== 'UNAUTHENTICATED' && (code !== 'LEASE_EXISTS' || rules.followsCollidingGrant);
}

/**
 * Drops the responses that the request acknowledges. Returns its session, or a failure if it may not use the
 * session.
 */
export function applyAcknowledgement(
  state: SessionTableState,
  request: CommittedRequest,
): StoredSession | SessionFailure {
  const { session: id, sequence } = request;
  const { sessions } = state.tables;
  const session = findOwnSession(state, id);
  if ('code' in session) return session;
  sessions.acknowledge(id, Math.min(request.acknowledgedThrough, sequence - 1));
  return session;
}

/**
 * Returns the session with this id, or a failure if the session does not exist or belongs to another client.
 */
function findOwnSession(
  { tables, principal, permissions }: SessionTableState,
  id: bigint,
): StoredSession | SessionFailure {
  const session = tables.sessions.find(id);
  if (session === null) return { code: 'SESSION_EXPIRED' };
  const owner = session.owner.principal;
  if (isSameOwner(principal, owner)) return session;
  return permissions !== null ? { code: 'SESSION_EXPIRED' } : { code: 'SESSION_NOT_OWNED', owner };
}

export const SESSION_HANDLERS: OperationHandlers<SessionTableState, SessionName> = {
  sessionOpen: (state, { ttlMs, secret = 0n }) => openSession(state, ttlMs, secret),
  sessionRenew: (state, { ids }) => ({
    type: 'sessionRenew',
    revision: state.revision,
    ttlsMs: ids.map((id) => renewSession(state, id)),
  }),
  sessionClose: (state, { id }) => closeSession(state, id),
  sessionExpire: (state, { ids, term }) => ({
    type: 'sessionExpire',
    revision: state.revision,
    expired: expireSessions(state, ids, term),
  }),
  resolve: (state, { session, sequence }) => lookUpOrCancelRequest(state, session, sequence),
};

export function isSessionOperation(operation: Operation): operation is SessionOperation {
  return Object.hasOwn(SESSION_HANDLERS, operation.type);
}

function openSession(
  state: SessionTableState,
  requestedMs: number,
  secret: bigint,
): HandlerResult<'sessionOpen'> {
  const { sessions } = state.tables;
  const rejection = sessions.quotas.checkQuota('TOO_MANY_SESSIONS', state);
  if (rejection !== null) return failureResponse(state, rejection);
  const isTaken = (candidate: bigint): boolean =>
    sessions.findByNumber(candidate) !== null ||
    sessions.find(candidate ^ secret) !== null ||
    candidate === secret;
  const number = state.generateLeaseOrSessionId(isTaken);
  const id = number ^ secret;
  // Cap the TTL. This is only a safeguard: the leader rejects a longer one before it enters the log.
  const ttlMs = Math.min(requestedMs, MAX_SESSION_TTL_MS);
  sessions.open({ id, number, ttlMs, deadlineMs: state.clusterTimeMs + ttlMs, principal: state.principal });
  return { type: 'sessionOpen', revision: state.revision, session: id };
}

/**
 * Closes a session, given its secret id or its public number. With the secret id, `isSameOwner` decides, so a
 * client without credentials may close its session from a new IP address. Any client may know the public
 * number, so closing by number requires exactly the identity that opened the session.
 */
function closeSession(state: SessionTableState, idOrNumber: bigint): HandlerResult<'sessionClose'> {
  const { sessions } = state.tables;
  const { revision, principal, permissions } = state;
  const numbered = sessions.findByNumber(idOrNumber);
  const session = numbered?.owner.principal === principal ? numbered : findOwnSession(state, idOrNumber);
  if (!('code' in session)) return { type: 'sessionClose', revision, closed: sessions.close(session.id) };
  if (permissions !== null) return { type: 'sessionClose', revision, closed: false };
  if (numbered !== null) {
    return failureResponse(state, { code: 'SESSION_NOT_OWNED', owner: numbered.owner.principal });
  }
  if (session.code === 'SESSION_NOT_OWNED') return failureResponse(state, session);
  return { type: 'sessionClose', revision, closed: false };
}

/**
 * Renews a session and returns its TTL in milliseconds; 0 if this client has no such session. Renewal works
 * even after the deadline, as long as no `sessionExpire` has removed the session.
 */
function renewSession(state: SessionTableState, id: bigint): number {
  const session = findOwnSession(state, id);
  if ('code' in session) return 0;
  state.tables.sessions.renew(id, state.clusterTimeMs + session.ttlMs);
  return session.ttlMs;
}

/**
 * Removes the expired sessions among `ids`. Skips sessions that were renewed after the leader proposed the
 * expiry.
 */
function expireSessions(state: SessionTableState, ids: readonly bigint[], term: number): bigint[] {
  if (term !== state.term) return [];
  const { sessions } = state.tables;
  return ids.filter((id) => {
    const session = sessions.find(id);
    return session !== null && session.deadlineMs <= state.clusterTimeMs && sessions.close(id);
  });
}

function lookUpOrCancelRequest(
  state: SessionTableState,
  id: bigint,
  sequence: number,
): HandlerResult<'resolve'> {
  const { sessions } = state.tables;
  const session = findOwnSession(state, id);
  if ('code' in session) return failureResponse(state, session);
  const { acknowledgedThrough } = session;
  if (sequence <= acknowledgedThrough) {
    return failureResponse(state, { code: 'SEQUENCE_ACKNOWLEDGED', acknowledgedThrough });
  }
  const stored = session.responses.get(sequence);
  if (stored === undefined) {
    // The request was not applied, so cancel it. The limit for one session is ignored here, because a
    // cancellation is small and the client will soon acknowledge it.
    if (sessions.roomFor(session, sequence, state.weight) === 0) {
      return failureResponse(state, { code: 'TOO_MANY_UNACKNOWLEDGED', acknowledgedThrough });
    }
    sessions.cancel(id, sequence);
  }
  const response = stored?.response ?? null;
  const resolution =
    response === null ? ({ type: 'never' } as const) : ({ type: 'applied', response } as const);
  return { type: 'resolve', revision: state.revision, resolution };
}

export function listSessions(
  state: SessionTableState,
  { after, limit }: MetadataQuery<'sessionList'>,
  { limits: { maxPageRecords }, nowMs }: QueryContext,
): MetadataResult<'sessionList'> {
  const { sessions } = state.tables;
  const max = limit === 0 ? maxPageRecords : Math.min(limit, maxPageRecords);
  // Fetch one session more than the page holds, to find out whether the list continues.
  const numbers = sessions.sessionNumbersAfter(after, max + 1);
  const found = numbers.slice(0, max).map((number) => sessions.findByNumber(number));
  const infos = found.filter((session) => session !== null).map((session) => toSessionInfo(session, nowMs));
  return { type: 'sessionList', sessions: infos, more: numbers.length > max };
}

function toSessionInfo(
  { number, ttlMs, deadlineMs, owner, responses, bytes }: StoredSession,
  nowMs: number,
): SessionInfo {
  const remainingMs = Math.max(0, deadlineMs - nowMs);
  return {
    id: number,
    principal: owner.principal,
    ttlMs,
    remainingMs,
    responseCount: responses.size,
    responseBytes: bytes,
  };
}
