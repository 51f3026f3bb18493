/**
 * Creates the engine's errors, and chooses which error the caller gets if a request has failed several times.
 */
import type { Millis } from '../../../base/clock.ts';
import { isProxyError } from '../../../network/proxy-failures.ts';
import {
  type ErrorCode,
  type ErrorDetails,
  errorWithHint,
  hasCode,
  type Outcome,
  QuorateError,
  timeoutWithoutEffect,
  tooLargeError,
  withoutStackTrace,
} from '../../../wire/errors.ts';
import { describeFailures } from '../../../wire/names/endpoints.ts';
import { isWrite } from '../rules/request-payload.ts';
import { MAX_WAITING_BYTES, OVERLOADED_RETRY_DELAY_MS } from '../rules/timeouts-and-limits.ts';
import { type EndpointState, isPermanentRejection } from './endpoint.ts';
import type { NodeConnection } from './node-connection.ts';
import { hasUnknownAttempt, type PendingRequest } from './request.ts';

/**
 * Ranks error codes by how well they explain why a request timed out; higher is better. A problem of the
 * whole cluster ranks above a problem of one node, and both rank above a missing response.
 */
const RANKS: Partial<Record<ErrorCode, number>> = {
  NO_QUORUM: 4,
  REPAIRING: 3,
  OVERLOADED: 3,
  SHUTTING_DOWN: 2,
  UNAVAILABLE: 1,
  TIMEOUT: 0,
};

/**
 * Returns how well an error explains a failure; higher is better. Error codes that are missing from `RANKS`
 * state a specific cause, so they rank highest.
 */
function informativenessOf(error: QuorateError): number {
  return RANKS[error.code] ?? Infinity;
}

/** Returns the more informative of two errors; the newer error if they rank equally. */
export function moreInformativeError(older: QuorateError | null, newer: QuorateError): QuorateError {
  return older !== null && informativenessOf(older) > informativenessOf(newer) ? older : newer;
}

/**
 * Returns the error for a request that will not be retried again. The error code comes from the most
 * informative error of all attempts. The outcome (`unknown` or `not-applied`) comes from the last error,
 * `final`.
 */
export function finalError(request: PendingRequest, final: QuorateError): QuorateError {
  const bestError = moreInformativeError(request.bestError, final);
  if (bestError === final) return final;
  const { outcome } = final;
  if (bestError.outcome === outcome) return bestError;
  const message = `${bestError.message}; then ${final.message}`;
  return new QuorateError(bestError.code, message, { outcome, details: bestError.details, cause: bestError });
}

export function queueFullError(): QuorateError {
  const message = 'client request queue is full';
  const hint = `reduce concurrency; without a timeoutMs, up to ${MAX_WAITING_BYTES / 2 ** 20} MiB of requests are queued`;
  const details = { retryAfterMs: OVERLOADED_RETRY_DELAY_MS, hint };
  return withoutStackTrace(() => new QuorateError('OVERLOADED', message, { details }));
}

/** The error is transient, because the grant may turn out to have been applied. */
export function grantFailedError(): QuorateError {
  return new QuorateError('UNAVAILABLE', 'the grant of the lease has failed');
}

/** Returns the error for a call of a closed client. `failure` is set if the client has closed itself. */
export function clientClosedError(
  outcome: Outcome = 'not-applied',
  failure: QuorateError | null = null,
): QuorateError {
  const effect = outcome === 'unknown' ? '; the write had been sent and may still be applied' : '';
  const { code = 'CLOSED', message = 'the client was closed', details = {} } = failure ?? {};
  return new QuorateError(code, `${message}${effect}`, { outcome, details });
}

export function abortedError(request: PendingRequest, reason: unknown): QuorateError {
  const outcome = currentFailureOutcome(request);
  const effect =
    outcome === 'unknown' ? 'it had been sent and may still be applied' : 'it will not be applied';
  const subject = isWrite(request)
    ? `the write ${describeAbort(reason)}; ${effect}`
    : `the call ${describeAbort(reason)}`;
  return new QuorateError('ABORTED', subject, { outcome, cause: reason });
}

export function alreadyAbortedError({ reason }: AbortSignal): QuorateError {
  return new QuorateError('ABORTED', `the call ${describeAbort(reason)}`, {
    outcome: 'not-applied',
    cause: reason,
  });
}

/** Includes the signal's reason, which tells a timeout from a shutdown or a lost lock. */
function describeAbort(reason: unknown): string {
  const text: unknown = Object(reason).message ?? reason;
  return typeof text === 'string' ? `was aborted (${text})` : 'was aborted';
}

/**
 * Returns the outcome to report if the request fails now. It is `unknown` for a write that is in flight or
 * whose earlier attempt may have been applied. It is `not-applied` for all other requests.
 */
export function currentFailureOutcome(request: PendingRequest): Outcome {
  return isWrite(request) && (hasUnknownAttempt(request) || request.phase.at === 'inFlight')
    ? 'unknown'
    : 'not-applied';
}

/**
 * Changes the error's outcome from `not-applied` to `unknown` if an earlier attempt of the write may take
 * effect.
 */
export function withAmbiguousOutcome(request: PendingRequest, error: QuorateError): QuorateError {
  if (!hasUnknownAttempt(request) || error.outcome !== 'not-applied') return error;
  const message = `${error.message}; an earlier attempt may have been applied`;
  return new QuorateError(error.code, message, { outcome: 'unknown', details: error.details, cause: error });
}

export function withOperationId(error: QuorateError, operation: string): QuorateError {
  const details = { ...error.details, operation };
  return new QuorateError(error.code, error.message, { outcome: error.outcome, details, cause: error.cause });
}

/**
 * Extends the message of `error` to say that the write was sent without a session, and why. This explains why
 * `db.resolve` cannot look up the write's outcome.
 */
export function withSessionRejection(error: QuorateError, rejection: QuorateError): QuorateError {
  const message = `${error.message}; it was sent without a session: ${rejection.message}`;
  const hint = rejection.details.hint ?? error.details.hint;
  const details = hint === undefined ? error.details : { ...error.details, hint };
  return new QuorateError(error.code, message, { outcome: error.outcome, details, cause: error.cause });
}

export function connectionLostError(
  request: PendingRequest,
  link: NodeConnection,
  cause: QuorateError,
): QuorateError {
  const outcome = currentFailureOutcome(request);
  const effect = outcome === 'unknown' ? 'before the write was acknowledged' : 'before it responded';
  return new QuorateError(
    'UNAVAILABLE',
    `the connection to ${link.nodeId} was lost ${effect}: ${cause.message}`,
    {
      outcome,
      cause,
    },
  );
}

export function noResponseError(request: PendingRequest, link: NodeConnection, now: Millis): QuorateError {
  const outcome = currentFailureOutcome(request);
  const waitedMs = Math.round(now - request.submittedAt);
  const effect = outcome === 'unknown' ? '; the write may have been applied, or may be applied later' : '';
  return new QuorateError('TIMEOUT', `${link.nodeId} did not respond within ${waitedMs} ms${effect}`, {
    outcome,
  });
}

export function allNodesUnresponsiveError(links: readonly NodeConnection[]): QuorateError {
  return new QuorateError('UNAVAILABLE', `connected, but no response from ${namesOf(links)}`);
}

function namesOf(links: readonly NodeConnection[]): string {
  return links.map((link) => link.nodeId).join(', ');
}

export function queueTimeoutError(request: PendingRequest, now: Millis): QuorateError {
  const waitedMs = Math.round(now - request.submittedAt);
  const never = request.attempts === 0 ? ' and was never sent' : '';
  const message = `the request waited ${waitedMs} ms in the client queue${never}`;
  return timeoutWithoutEffect(message);
}

export function noLeaderError(links: readonly NodeConnection[]): QuorateError {
  return new QuorateError('NO_QUORUM', `connected to ${namesOf(links)}, but there is no leader`);
}

/**
 * Returns the error for a write that could not get a session. Its outcome is always `not-applied`: the write
 * was never sent, even if the outcome of opening the session is unknown.
 */
export function noSessionError(cause: QuorateError): QuorateError {
  if (cause.outcome === 'not-applied') return cause;
  const message = `failed to open a session: ${cause.message}`;
  return new QuorateError(cause.code, message, { outcome: 'not-applied', details: cause.details, cause });
}

export function requestTooLarge(actual: number, limit: number): QuorateError {
  return tooLargeError('REQUEST_TOO_LARGE', 'request', actual, limit);
}

/**
 * Returns the error for a watch whose next revision was compacted. It tells the caller how to start again.
 */
export function watchCompactedError(next: number, cause: QuorateError): QuorateError {
  const message = `cannot watch from revision ${next}: ${cause.message}; restart from a snapshot`;
  return new QuorateError('COMPACTED', message, { details: cause.details, cause });
}

export function watchStalledError({ nodeId }: { readonly nodeId: string }): QuorateError {
  return new QuorateError('UNAVAILABLE', `${nodeId} stopped reporting watch progress`);
}

export function watchStartTimeoutError(): QuorateError {
  return timeoutWithoutEffect('timed out creating the watch');
}

export function protocolViolation(link: NodeConnection, what: string): QuorateError {
  return new QuorateError('FRAME_INVALID', `${link.nodeId} ${what}`);
}

export function clusterReplacedError(code: 'UNAVAILABLE' | 'LEASE_NOT_FOUND' = 'UNAVAILABLE'): QuorateError {
  return new QuorateError(code, 'its cluster was superseded by a recovery');
}

export function pingTimeoutError(link: NodeConnection, now: Millis): QuorateError {
  return new QuorateError('UNAVAILABLE', `no message for ${Math.round(link.silentMs(now))} ms`);
}

export interface FailedEndpoint {
  readonly address: string;
  readonly seed: boolean;
  readonly failure: QuorateError | null;
}

/**
 * Returns the error for a client that can reach no node. The message lists each failure with its addresses.
 */
export function noNodeReachableError(tried: readonly FailedEndpoint[]): QuorateError {
  const attempts = describeFailures(
    tried.map(({ address, failure }) => [address, failure?.message ?? 'no response yet']),
  );
  const message = `no endpoint could be reached (${attempts})`;
  const failures = tried.flatMap(({ failure }) => failure ?? []);
  const rejection = tried.find(({ seed, failure }) => seed && isPermanentRejection(failure))?.failure;
  const cause = rejection ?? failures[0];
  // If every address in the URL has rejected permanently, report the rejection's code instead of UNAVAILABLE.
  // Discovered addresses do not count, because they may belong to a former cluster and never respond again.
  if (cause !== undefined && tried.every(({ seed, failure }) => !seed || isPermanentRejection(failure))) {
    return new QuorateError(cause.code, message, { details: cause.details, cause });
  }
  return new QuorateError('UNAVAILABLE', message, { cause, details: unreachableDetails(cause) });
}

/** Advises checking the nodes, unless a proxy or this client's own settings have caused the failure. */
function unreachableDetails(failure: QuorateError | undefined): ErrorDetails {
  if (isProxyError(failure)) return failure.details;
  const local = failure?.cause;
  if (hasCode(local, 'INVALID_ARGUMENT')) return local.details;
  if (failure?.code === 'UNAUTHENTICATED' || failure?.code === 'PROTOCOL_MISMATCH') {
    return { hint: 'a node is running, but rejects this client; check the TLS options and the credentials' };
  }
  return { hint: 'check that the nodes are running and the client addresses are correct' };
}

/** Returns the error for a client whose addresses lead to its own cluster and to another one. */
export function splitBrainError(endpoints: readonly EndpointState[], clusterId: string | null): QuorateError {
  const met = endpoints.map(({ address, phase, failure }) => {
    return `${address}: ${phase.kind === 'open' ? `cluster ${clusterId}` : (failure?.message ?? 'no response yet')}`;
  });
  const hint = 'each restore creates a new cluster; run quorate doctor for the fix, then open a new client';
  const message = `the endpoints belong to two clusters (${met.join('; ')})`;
  return errorWithHint('WRONG_CLUSTER', message, hint);
}

/**
 * Returns the error for a client that has lost its cluster, and finds an unrelated one at the address of a
 * member.
 */
export function unrelatedClusterError(address: string): QuorateError {
  const message = `the cluster was replaced by a different one at ${address}; restart the application`;
  const hint = 'a new or restored cluster has a new ID, and a client stays with its first cluster';
  return errorWithHint('WRONG_CLUSTER', message, hint);
}

/**
 * Returns the error for an empty node, as seen by a client that already has a cluster. The node's own message
 * advises `quorate init`, which after data loss would create a second cluster.
 */
export function emptyNodeError({ code, details }: QuorateError): QuorateError {
  const message = 'the node has no data; if the cluster was replaced, restart the application';
  return new QuorateError(code, message, { details });
}
