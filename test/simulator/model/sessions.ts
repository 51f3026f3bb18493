/** Sessions in the reference model. requests.ts uses them to deduplicate requests. */

import type {
  OperationResponse,
  SessionFailure,
  SessionOperation,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type { Principal } from '../../../src/kv/contract/principal.ts';
import type { OperationModels } from './operation-model.ts';
import { idFromLogPosition } from './operation-model.ts';
import type { ModelSession, ModelState } from './state.ts';

export const SESSION_MODELS: OperationModels<SessionOperation['type']> = {
  sessionOpen: {
    // A principal may open a session while it owns fewer sessions than are free.
    step(state, { ttlMs, secret = 0n }, context) {
      const { principal, limits } = context;
      const own = state.sessions.values().filter((session) => session.principal === principal).length;
      const free = limits.maxSessions - state.sessions.size;
      if (own >= free) {
        return { code: 'TOO_MANY_SESSIONS', principal, own, free, limit: limits.maxSessions };
      }
      const number = idFromLogPosition(context);
      const id = number ^ secret;
      const deadlineMs = state.clusterTimeMs + ttlMs;
      const session = { id, number, principal, ttlMs, deadlineMs, acknowledgedThrough: 0, responses: [] };
      const response = { type: 'sessionOpen', revision: state.revision, session: id } as const;
      return { state: withSession(state, session), response };
    },
    workload: [],
  },
  sessionRenew: {
    step(before, { ids }, { principal }) {
      let state = before;
      const ttlsMs = ids.map((id) => {
        const session = ownedSession(state, id, principal);
        if ('code' in session) return 0;
        state = withSession(state, { ...session, deadlineMs: state.clusterTimeMs + session.ttlMs });
        return session.ttlMs;
      });
      return { state, response: { type: 'sessionRenew', revision: state.revision, ttlsMs } };
    },
    workload: [],
  },
  sessionClose: {
    // Only the principal that opened a session may close it by its public number.
    step(state, { id }, { principal }) {
      const { revision, sessions } = state;
      const numbered = sessions.values().find(({ number }) => number === id);
      const session = numbered?.principal === principal ? numbered : ownedSession(state, id, principal);
      if (!('code' in session)) {
        const response = { type: 'sessionClose', revision, closed: true } as const;
        return { state: { ...state, sessions: sessions.without(session.id) }, response };
      }
      const other = numbered ?? sessions.get(id);
      if (other !== undefined) return { code: 'SESSION_NOT_OWNED', owner: other.principal };
      return { state, response: { type: 'sessionClose', revision, closed: false } };
    },
    workload: [],
  },
  sessionExpire: {
    step(state, { ids, term }, context) {
      let { sessions } = state;
      const expired: bigint[] = [];
      for (const id of term === context.term ? ids : []) {
        if ((sessions.get(id)?.deadlineMs ?? Infinity) > state.clusterTimeMs) continue;
        sessions = sessions.without(id);
        expired.push(id);
      }
      return {
        state: { ...state, sessions },
        response: { type: 'sessionExpire', revision: state.revision, expired },
      };
    },
    workload: [],
  },
  resolve: {
    step(state, { session: id, sequence }, context) {
      const session = ownedSession(state, id, context.principal);
      if ('code' in session) return session;
      const { acknowledgedThrough } = session;
      if (sequence <= acknowledgedThrough) return { code: 'SEQUENCE_ACKNOWLEDGED', acknowledgedThrough };
      const stored = storedResponse(session, sequence);
      if (
        stored === undefined &&
        !context.limits.canStoreResponse({ session, sequence, purpose: 'resolve' }, state, context)
      ) {
        return { code: 'TOO_MANY_UNACKNOWLEDGED', acknowledgedThrough };
      }
      const resolution = stored
        ? ({ type: 'applied', response: stored } as const)
        : ({ type: 'never' } as const);
      return {
        state: stored === undefined ? withResponse(state, session, sequence, null) : state,
        response: { type: 'resolve', revision: state.revision, resolution },
      };
    },
    workload: [],
  },
};

/**
 * Returns the session if it exists and the principal may use it. Unauthenticated clients, which are
 * identified only by address, may use each other's sessions. Nodes may use every session.
 */
export function ownedSession(
  state: ModelState,
  id: bigint,
  principal: Principal,
): ModelSession | SessionFailure {
  const session = state.sessions.get(id);
  if (session === undefined) return { code: 'SESSION_EXPIRED' };
  const owner = session.principal;
  const isOwn =
    principal === owner ||
    principal === 'node' ||
    (isAddressPrincipal(principal) && isAddressPrincipal(owner));
  return isOwn ? session : { code: 'SESSION_NOT_OWNED', owner };
}

function isAddressPrincipal(principal: Principal): boolean {
  return principal.startsWith('address:');
}

/** Returns the response to the request; null if it was canceled, undefined if the request is new. */
export function storedResponse(
  session: ModelSession,
  sequence: number,
): OperationResponse | null | undefined {
  return session.responses.find((each) => each.sequence === sequence)?.response;
}

export function withResponse(
  state: ModelState,
  session: ModelSession,
  sequence: number,
  response: OperationResponse | null,
): ModelState {
  return withSession(state, { ...session, responses: [...session.responses, { sequence, response }] });
}

export function withSession(state: ModelState, session: ModelSession): ModelState {
  return { ...state, sessions: state.sessions.with(session.id, session) };
}
