/**
 * Writes in a session. Each has a sequence number, under which it takes effect at most once however often it is sent.
 * If the session has ended and no earlier attempt can have been applied, the write is retried in the next session.
 */
import type { QuorateError } from '../../../wire/errors.ts';
import { outsideOfSessions, withOperation } from '../state/failures.ts';
import type { Request, Written } from '../state/request.ts';
import { Slot } from '../state/sequences.ts';
import type { SessionKeeper } from './session-keeper.ts';

/** Whether the request is a waiting write that has no sequence number yet. */
export function lacksSession({ work, slot, place }: Request): boolean {
  return work.kind === 'write' && slot === null && (place.at === 'queued' || place.at === 'delayed');
}

/** Whether a new write can be sent now: the session has a free sequence number, or writes go without a session. */
export function hasNumbers(keeper: SessionKeeper | null): boolean {
  return keeper === null || (keeper.current?.hasRoom ?? keeper.refusal !== null);
}

/** Assigns a sequence number to a write that has none, if a session is open. */
export function takeSlot(request: Request, keeper: SessionKeeper | null): void {
  const sequences = keeper?.current ?? null;
  if (sequences === null || !lacksSession(request)) return;
  request.slot = new Slot(sequences, sequences.take());
}

/**
 * Decides what to do with the reply to a write. `final`: give it to the caller. `anew`: the write was not executed, so
 * retry it under a new sequence number, which lets later replies be acknowledged. `later`: retry it under the same
 * number after a delay, because an earlier attempt may still arrive.
 */
export function wordOn(
  request: Request,
  { reply }: Written,
  keeper: SessionKeeper | null,
): 'final' | 'anew' | 'later' {
  const { slot } = request;
  if (slot === null || reply.type !== 'failure') return 'final';
  if (reply.failure.code === 'TOO_MANY_UNACKNOWLEDGED') {
    slot.crowded();
    if (request.outcomeUnknown) return 'later';
    // `crowded` has lowered the session's limit of writes in flight. The retry therefore adds no load on the cluster,
    // and is not charged to the retry budget.
    request.skipsBudget = true;
    return 'anew';
  }
  const { code } = reply.failure;
  // SESSION_NOT_OWNED also needs a new session: after a change of access token, the old token owns the old session.
  if (code !== 'SESSION_EXPIRED' && code !== 'SESSION_NOT_OWNED') return 'final';
  keeper?.lost(slot.session);
  return request.outcomeUnknown ? 'final' : 'anew';
}

/** Releases the write's sequence number. Its next attempt gets a new number. */
export function renumber(request: Request): void {
  request.slot?.unused();
  request.slot = null;
}

/**
 * Records the end of a request in its session, and returns the error for the caller. An error with an unknown outcome
 * gets the `session/sequence` that `resolve` needs, or the reason why the write had no session.
 */
export function settleSlot(
  request: Request,
  error: QuorateError | null,
  keeper: SessionKeeper | null,
): QuorateError | null {
  const { slot } = request;
  if (slot === null) {
    const refusal = request.work.kind === 'write' && error?.outcome === 'unknown' ? keeper?.refusal : null;
    return error === null || !refusal ? error : outsideOfSessions(error, refusal);
  }
  if (error?.outcome !== 'unknown') {
    slot.settled();
    return error;
  }
  slot.unknown();
  return withOperation(error, `${slot.session}/${slot.sequence}`);
}
