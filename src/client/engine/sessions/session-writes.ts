/**
 * Handles writes in a session. Each write has a sequence number, by which the cluster deduplicates its
 * retries. If the session has expired, the write is retried in a new session, but only if it is certain that
 * it was not applied.
 */

import type { QuorateError } from '../../../wire/errors.ts';
import { responseBytes } from '../../../wire/messages/client-protocol.ts';
import { overlapping, type ScopePart } from '../../../wire/operations/write-scope.ts';
import type { PendingRequest, WriteResponseMessage } from '../state/request.ts';
import { withOperationId, withSessionRejection } from '../state/request-errors.ts';
import { WriteSequence } from '../state/sequence-window.ts';
import type { SessionManager } from './session-manager.ts';

/** Whether the request is a waiting write that has no sequence number yet. */
export function needsSequenceNumber({ payload, slot, phase }: PendingRequest): boolean {
  return payload.kind === 'write' && slot === null && (phase.at === 'queued' || phase.at === 'delayed');
}

/**
 * Whether a new write can be sent now: the session has a free sequence number, or writes go without a
 * session.
 */
export function hasFreeSequence(manager: SessionManager | null): boolean {
  return manager === null || (manager.current?.hasFree ?? manager.sessionOpenError !== null);
}

/** Assigns a sequence number to a write that has none, if a session is open. */
export function assignSequence(request: PendingRequest, manager: SessionManager | null): void {
  const sequences = manager?.current ?? null;
  if (sequences === null || !needsSequenceNumber(request)) return;
  request.slot = new WriteSequence(sequences, sequences.take());
}

/**
 * Gives a `resolve` the sequence number of the write that it asks for. It is then treated like a retry of
 * that write: it carries an acknowledgement, waits for room in the session, and keeps the response from being
 * acknowledged.
 */
export function resumeUnknownWrite(request: PendingRequest, manager: SessionManager | null): void {
  const write = request.payload.kind === 'repeat' ? request.payload.resolves : undefined;
  const sequences = manager?.current;
  if (write === undefined || sequences?.session !== write.session || !sequences.resume(write.sequence)) {
    return;
  }
  request.slot = new WriteSequence(sequences, write.sequence);
  request.outcomeUnknown = true;
}

/**
 * Decides what to do with the response to a write:
 *
 * - `final`: pass the response to the caller.
 * - `renumber`: the write was not applied. Retry it with a new sequence number.
 * - `later`: an earlier attempt may still be applied. Retry after a delay with the same sequence number, so
 *   that the cluster can deduplicate the attempts.
 * - `afterPredecessor`: the write arrived before a predecessor. Retry it behind that write (write-order.ts).
 */
export function decideRetry(
  request: PendingRequest,
  { response }: WriteResponseMessage,
  manager: SessionManager | null,
): 'final' | 'renumber' | 'later' | 'afterPredecessor' {
  const { slot } = request;
  if (slot === null || response.type !== 'failure') return 'final';
  if (response.failure.code === 'OUT_OF_ORDER') return 'afterPredecessor';
  if (response.failure.code === 'TOO_MANY_UNACKNOWLEDGED') {
    slot.shrinkWindow();
    if (request.outcomeUnknown) return 'later';
    // Exempt this retry from the rate limit on retries. It adds no load, because `slot.shrinkWindow()` has
    // just lowered the session's limit of writes in flight.
    request.skipsBudget = true;
    return 'renumber';
  }
  const { code } = response.failure;
  // Pass the failure to the caller unless it means that the session is unusable. A session is unusable if it
  // has expired, or if the client's access token has changed (SESSION_NOT_OWNED).
  if (code !== 'SESSION_EXPIRED' && code !== 'SESSION_NOT_OWNED') return 'final';
  manager?.lost(slot.session);
  return request.outcomeUnknown ? 'final' : 'renumber';
}

/** Releases the write's sequence number. Its next attempt gets a new number. */
export function releaseSequence(request: PendingRequest): void {
  request.slot?.release();
  request.slot = null;
}

/**
 * Whether an earlier write with the same key has released the sequence number to which this write's attempts
 * refer. Those attempts can never be executed, so the write can safely take a new number. It needs one,
 * because it can follow or cancel only lower numbers. The earlier write may have failed since.
 */
export function mustRenumber(
  { slot, payload, arrival }: PendingRequest,
  predecessors: readonly PendingRequest[],
): boolean {
  if (slot === null || payload.kind !== 'write') return false;
  const sharesKey = (part: ScopePart): boolean => overlapping(payload.scope.parts, part).length > 0;
  return (
    predecessors.some((each) => each.slot?.session !== slot.session || each.slot.sequence > slot.sequence) ||
    slot.uncanceledAbove().some((failed) => failed.arrival < arrival && failed.scope.parts.some(sharesKey))
  );
}

/** Records in the session that a request has received its final response. */
export function settleSequence({ slot, payload }: PendingRequest, { response }: WriteResponseMessage): void {
  if (response.type !== 'failure') slot?.succeeded();
  // A failure of `resolve` says nothing about the outcome of its write.
  if (payload.kind === 'repeat' && response.type === 'failure') slot?.unknown();
  else slot?.settled(responseBytes(response));
}

/**
 * Records in the session that a request has failed, and returns the error for the caller. If a
 * write's outcome is `unknown`, this function adds information to the error:
 *
 * - With a session: the write's id (`session/sequence`), with which `db.resolve` can look up the outcome.
 * - Without a session: the reason why the cluster rejected one, if it did.
 */
export function settleSequenceAndTagError(
  request: PendingRequest,
  error: QuorateError,
  manager: SessionManager | null,
): QuorateError {
  const { slot, payload, arrival } = request;
  if (slot === null) {
    const rejection =
      payload.kind === 'write' && error.outcome === 'unknown' ? manager?.sessionOpenError : null;
    return rejection ? withSessionRejection(error, rejection) : error;
  }
  if (error.outcome !== 'unknown') {
    slot.settled(0);
    return error;
  }
  slot.unknown();
  if (payload.kind === 'write') slot.cancelLater({ arrival, scope: payload.scope });
  return withOperationId(error, `${slot.session}/${slot.sequence}`);
}
