/** Applies a request of the log to the reference model. A request with a session takes effect at most once. */
import type { Failure } from '../../kv/contract/operation.ts';
import type { Request } from '../../kv/contract/request.ts';
import { failed, step } from './operations.ts';
import type { Context, Outcome } from './row.ts';
import { ownedSession, SESSION_ROWS, storedResponse, withResponse, withSession } from './sessions.ts';
import type { Session, State } from './state.ts';

export interface RequestOutcome extends Outcome {
  /** False for a duplicate, for a request that its session rejected, and for an operation on sessions. */
  readonly isExecuted: boolean;
}

export function stepRequest(
  before: State,
  request: Request,
  { index, term, ordinal, limits }: Omit<Context, 'principal' | 'oracle'>,
): RequestOutcome {
  const { operation, sequence, caller: principal } = request;
  const context: Context = { index, term, ordinal, principal, limits };
  const isOnSessions = operation.type in SESSION_ROWS;
  if (isOnSessions || request.session === 0n) {
    const { state, reply } = step(before, operation, context);
    return { state, reply, isExecuted: !isOnSessions };
  }
  const owned = ownedSession(before, request.session, principal);
  if ('code' in owned) return rejected(before, owned);
  const session = acknowledged(owned, Math.min(request.acknowledgedThrough, sequence - 1));
  const { acknowledgedThrough } = session;
  const state = session === owned ? before : withSession(before, session);
  if (sequence <= acknowledgedThrough)
    return rejected(state, { code: 'SEQUENCE_ACKNOWLEDGED', acknowledgedThrough });
  const stored = storedResponse(session, sequence);
  if (stored === null) return rejected(state, { code: 'RESOLVED_NEVER' });
  if (stored !== undefined) return { state, reply: stored, isExecuted: false };
  // There is always room for the oldest request; otherwise its client could never continue.
  const isOldest = sequence === acknowledgedThrough + 1;
  if (!isOldest && !context.limits.hasRoom({ session, sequence, purpose: 'write' }, state, context)) {
    return rejected(state, { code: 'TOO_MANY_UNACKNOWLEDGED', acknowledgedThrough });
  }
  const { state: after, reply } = step(state, operation, context);
  return { state: withResponse(after, session, sequence, reply), reply, isExecuted: true };
}

/** Drops the responses that the client has received. */
function acknowledged(session: Session, through: number): Session {
  if (through <= session.acknowledgedThrough) return session;
  const responses = session.responses.filter(({ sequence }) => sequence > through);
  return { ...session, acknowledgedThrough: through, responses };
}

function rejected(state: State, failure: Failure): RequestOutcome {
  return { state, reply: failed(state, failure).reply, isExecuted: false };
}
