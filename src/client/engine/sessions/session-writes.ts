/**
 * Handles writes in a session. Each write has a sequence number, by which the cluster deduplicates its retries. If the
 * session has expired, the write is retried in a new session, but only if it is certain that it was not applied.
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
 * Decides what to do with the reply to a write:
 *
 * - `final`: pass the reply to the caller.
 * - `anew`: retry under a new sequence number. The write was not executed, and releasing its old number lets the
 *   cluster drop the stored replies of later writes.
 * - `later`: retry under the same sequence number after a delay, because an earlier attempt may still arrive.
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
    // This retry is not charged to the retry budget. It adds no load, because `slot.crowded()` has just lowered the
    // session's limit of writes in flight.
    request.skipsBudget = true;
    return 'anew';
  }
  const { code } = reply.failure;
  // SESSION_EXPIRED and SESSION_NOT_OWNED both mean that the session is unusable, and are handled below.
  // SESSION_NOT_OWNED occurs after the access token has changed. Any other failure goes to the caller.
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
 * Records in the session that a request has completed, and returns the error to give to the caller. An error with
 * outcome `unknown` is extended. For a write in a session, it gets the `session/sequence` string that `db.resolve`
 * needs. For a write without a session, it gets the reason why the cluster refused a session.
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
