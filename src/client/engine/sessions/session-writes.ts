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
 * - `anew`: the write was not applied. Retry it with a new sequence number.
 * - `later`: an earlier attempt may still be applied. Retry after a delay with the same sequence number, so that the
 *   cluster can deduplicate the attempts.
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
    // Exempt this retry from the rate limit on retries. It adds no load, because `slot.crowded()` has just lowered the
    // session's limit of writes in flight.
    request.skipsBudget = true;
    return 'anew';
  }
  const { code } = reply.failure;
  // Pass the failure to the caller unless it means that the session is unusable. A session is unusable if it has
  // expired, or if the client's access token has changed (SESSION_NOT_OWNED).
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
 * Records in the session that a request has completed, and returns the error for the caller (null on success). If a
 * write's outcome is `unknown`, this function adds information to the error:
 *
 * - With a session: the write's id (`session/sequence`), with which `db.resolve` can look up the outcome.
 * - Without a session: the reason why the cluster refused to open one, if it did.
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
