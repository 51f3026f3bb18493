/**
 * Applies a request of the log to the reference model. A request with a session takes effect at most once,
 * and only after its predecessors.
 */
import type {
  Failure,
  Operation,
  OperationResponse,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type { CommittedBatch, CommittedRequest } from '../../../src/kv/contract/request.ts';
import { beginEntry } from './clocks.ts';
import { DEFAULT_CONTEXT, type StepContext, type StepOutcome } from './operation-model.ts';
import { failureOutcome, step } from './operations.ts';
import { ownedSession, SESSION_MODELS, storedResponse, withResponse, withSession } from './sessions.ts';
import type { ModelSession, ModelState } from './state.ts';

export interface RequestOutcome extends StepOutcome {
  /** False for a duplicate, for a request that its session rejected, and for an operation on sessions. */
  readonly isExecuted: boolean;
}

/** Applies a whole log entry by its own rules. */
export function stepEntry(
  before: ModelState,
  { index, term }: Pick<StepContext, 'index' | 'term'>,
  batch: CommittedBatch,
  limits = DEFAULT_CONTEXT.limits,
): { readonly state: ModelState; readonly responses: OperationResponse[] } {
  let state = beginEntry(before, batch);
  const responses = batch.requests.map((request, ordinal) => {
    const done = stepRequest(state, request, { index, term, ordinal, limits });
    ({ state } = done);
    return done.response;
  });
  return { state, responses };
}

export function stepRequest(
  before: ModelState,
  request: CommittedRequest,
  { index, term, ordinal, limits }: Omit<StepContext, 'principal' | 'oracle'>,
): RequestOutcome {
  const { operation, sequence, principal } = request;
  const context: StepContext = { index, term, ordinal, principal, limits };
  const isOnSessions = operation.type in SESSION_MODELS;
  const owned = request.session === 0n ? null : ownedSession(before, request.session, principal);
  const through = Math.min(request.acknowledgedThrough, sequence - 1);
  const session = owned === null || 'code' in owned ? owned : dropAcknowledged(owned, through);
  const state = session === null || 'code' in session ? before : withSession(before, session);
  // An operation on sessions only delivers its acknowledgement, and does not use up its sequence number.
  if (isOnSessions || session === null) {
    return { ...stepWithinLimits(state, operation, context), isExecuted: !isOnSessions };
  }
  if ('code' in session) return rejectRequest(state, session);
  const { acknowledgedThrough } = session;
  if (sequence <= acknowledgedThrough) {
    return rejectRequest(state, { code: 'SEQUENCE_ACKNOWLEDGED', acknowledgedThrough });
  }
  const stored = storedResponse(session, sequence);
  if (stored === null) return rejectRequest(state, { code: 'WRITE_CANCELED' });
  if (stored !== undefined) return { state, response: stored, isExecuted: false };
  // There is always room for the oldest request; otherwise its client could never continue.
  const isOldest = sequence === acknowledgedThrough + 1;
  if (
    !isOldest &&
    !context.limits.canStoreResponse({ session, sequence, purpose: 'write' }, state, context)
  ) {
    return rejectRequest(state, { code: 'TOO_MANY_UNACKNOWLEDGED', acknowledgedThrough });
  }
  const { predecessors = [], canceled = [] } = request.order ?? {};
  const blocks = (response: OperationResponse | null | undefined): boolean =>
    !response ||
    (state.rules !== '0.3' && response.type === 'failure' && response.failure.code === 'LEASE_EXISTS');
  if (predecessors.some((distance) => blocks(storedResponse(session, sequence - distance)))) {
    return rejectRequest(state, { code: 'OUT_OF_ORDER' });
  }
  const { state: after, response } = stepWithinLimits(state, operation, context);
  const remaining = canceled.reduce((each, distance) => cancel(each, sequence - distance), session);
  return { state: withResponse(after, remaining, sequence, response), response, isExecuted: true };
}

function cancel(session: ModelSession, sequence: number): ModelSession {
  if (sequence <= session.acknowledgedThrough || storedResponse(session, sequence) !== undefined) {
    return session;
  }
  return { ...session, responses: [...session.responses, { sequence, response: null }] };
}

function stepWithinLimits(state: ModelState, operation: Operation, context: StepContext): StepOutcome {
  const failure = context.limits.sizeFailure?.(context) ?? null;
  return failure === null ? step(state, operation, context) : failureOutcome(state, failure);
}

/** Drops the responses that the client has received. */
function dropAcknowledged(session: ModelSession, through: number): ModelSession {
  if (through <= session.acknowledgedThrough) return session;
  const responses = session.responses.filter(({ sequence }) => sequence > through);
  return { ...session, acknowledgedThrough: through, responses };
}

function rejectRequest(state: ModelState, failure: Failure): RequestOutcome {
  return { state, response: failureOutcome(state, failure).response, isExecuted: false };
}
