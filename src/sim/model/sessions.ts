/** Sessions in the reference model. requests.ts uses them to deduplicate requests. */
import type { Caller } from '../../kv/contract/caller.ts';
import type { Reply, SessionFailure, SessionOperation } from '../../kv/contract/operation.ts';
import { newId } from './row.ts';
import type { Rows } from './row.ts';
import type { Session, State } from './state.ts';

export const SESSION_ROWS: Rows<SessionOperation['type']> = {
  sessionOpen: {
    // A principal may open a session while it owns fewer sessions than are free.
    step(state, { ttlMs, secret = 0n }, context) {
      const { principal, limits } = context;
      const own = state.sessions.values().filter((session) => session.principal === principal).length;
      const free = limits.maxSessions - state.sessions.size;
      if (own >= free) {
        return { code: 'TOO_MANY_SESSIONS', caller: principal, own, free, limit: limits.maxSessions };
      }
      const number = newId(context);
      const id = number ^ secret;
      const deadlineMs = state.clusterTimeMs + ttlMs;
      const session = { id, number, principal, ttlMs, deadlineMs, acknowledgedThrough: 0, responses: [] };
      const reply = { type: 'sessionOpen', revision: state.revision, session: id } as const;
      return { state: withSession(state, session), reply };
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
      return { state, reply: { type: 'sessionRenew', revision: state.revision, ttlsMs } };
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
        const reply = { type: 'sessionClose', revision, closed: true } as const;
        return { state: { ...state, sessions: sessions.without(session.id) }, reply };
      }
      const other = numbered ?? sessions.get(id);
      if (other !== undefined) return { code: 'SESSION_NOT_OWNED', owner: other.principal };
      return { state, reply: { type: 'sessionClose', revision, closed: false } };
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
        reply: { type: 'sessionExpire', revision: state.revision, expired },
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
        !context.limits.hasRoom({ session, sequence, purpose: 'resolve' }, state, context)
      ) {
        return { code: 'TOO_MANY_UNACKNOWLEDGED', acknowledgedThrough };
      }
      const resolution = stored
        ? ({ type: 'applied', reply: stored } as const)
        : ({ type: 'never' } as const);
      return {
        state: stored === undefined ? withResponse(state, session, sequence, null) : state,
        reply: { type: 'resolve', revision: state.revision, resolution },
      };
    },
    workload: [],
  },
};

/**
 * Returns the session if it exists and the principal may use it. Unauthenticated clients, which are identified only by
 * address, may use each other's sessions. Nodes may use every session.
 */
export function ownedSession(state: State, id: bigint, principal: Caller): Session | SessionFailure {
  const session = state.sessions.get(id);
  if (session === undefined) return { code: 'SESSION_EXPIRED' };
  const owner = session.principal;
  const isOwn = principal === owner || principal === 'node' || (isAddress(principal) && isAddress(owner));
  return isOwn ? session : { code: 'SESSION_NOT_OWNED', owner };
}

function isAddress(principal: Caller): boolean {
  return principal.startsWith('address:');
}

/** Returns the response to the request; null if `resolve` has cancelled it, undefined if the request is new. */
export function storedResponse(session: Session, sequence: number): Reply | null | undefined {
  return session.responses.find((each) => each.sequence === sequence)?.reply;
}

export function withResponse(state: State, session: Session, sequence: number, reply: Reply | null): State {
  return withSession(state, { ...session, responses: [...session.responses, { sequence, reply }] });
}

export function withSession(state: State, session: Session): State {
  return { ...state, sessions: state.sessions.with(session.id, session) };
}
