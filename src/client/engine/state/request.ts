/**
 * The state of one request, from its submission until it is settled (it has succeeded or failed):
 *
 *            ┌────────── delayed ◄───────┐ rejected or disconnected, and safe to repeat
 *            ▼                           │
 *   submitted ──► queued ──► in flight ──┤
 *                   ▲            │       └─► settled: completed, rejected finally, timed out, aborted or closed
 *                   └────────────┘ its node no longer responds, and it is safe to repeat
 *
 * A failed write has outcome `unknown` if it was in flight when it failed, or if an earlier attempt got no
 * definite response (`hasUnknownAttempt`). A queued write may also wait for its predecessors
 * (write-order.ts).
 */
import { invariant } from '../../../base/assert.ts';
import type { Millis } from '../../../base/clock.ts';
import type { QuorateError } from '../../../wire/errors.ts';
import type {
  ClientMessage,
  RequestId,
  Revision,
  ServerMessage,
} from '../../../wire/messages/client-protocol.ts';
import { prependSessionPrefix } from '../../../wire/operations/session-prefix.ts';
import { payloadSizeUpperBound, type RequestPayload } from '../rules/request-payload.ts';
import { RETRY_BUDGET_RESERVE } from '../rules/timeouts-and-limits.ts';
import { type NodeConnection, QUEUED, type RequestPhase } from './node-connection.ts';
import type { WriteSequence } from './sequence-window.ts';
import type { IndexedWrite } from './write-index.ts';

export type WriteResponseMessage = Extract<ServerMessage, { type: 'writeResponse' }>;
export type FailedMessage = Extract<ServerMessage, { type: 'failed' }>;
export type ReadResponse = Extract<ServerMessage, { type: 'readResponse' }>;
export type NodeResponse = WriteResponseMessage | ReadResponse;
export type ResponseMessage = NodeResponse | { readonly type: 'connected' };

/**
 * The resolve and reject functions of the promise that the caller awaits. The engine only stores them and
 * returns them in the request's `RequestResult`.
 */
export interface PromiseCallbacks {
  resolve(response: ResponseMessage, node: string | undefined): void;
  reject(error: QuorateError, node: string | undefined): void;
}

/**
 * The receiver of a request's result: the caller's promise, or a callback if the engine itself made the
 * request.
 */
export type ResultReceiver = PromiseCallbacks | ((settlement: RequestResult) => void) | null;

interface RequestList {
  remove(request: PendingRequest): void;
}

interface WritePosition {
  readonly entry: IndexedWrite<PendingRequest>;
  /** The round in which the write was last sent (`WriteOrder.beginRound`). */
  round: number;
}

/** The grant of a lease whose ID the SDK has chosen (pending-grants.ts). */
export interface LeaseGrantState {
  readonly request: PendingRequest;
  hasFailed: boolean;
}

export interface PendingRequest {
  readonly id: RequestId;
  readonly receiver: ResultReceiver;
  readonly payload: RequestPayload;
  /** An upper bound of the request's size in a frame, in bytes. */
  readonly bytes: number;
  readonly submittedAt: Millis;
  /** False for the client's timeout, which restarts on progress (queue-progress.ts). */
  readonly isDeadline: boolean;
  readonly timeoutMs: Millis;
  /** When the request times out. `SendQueues.updateDeadline` brings it up to date. */
  deadline: Millis;
  phase: RequestPhase;
  /** How many times the request was sent. */
  attempts: number;
  /** The id of the node to which the request was last sent. */
  node: string | undefined;
  /** The highest revision that the client had seen when it first sent the request (rollback-detector.ts). */
  seenBefore: Revision;
  /**
   * The connection on which the last attempt failed. The next attempt uses it only if all others are full.
   */
  avoid: NodeConnection | null;
  /**
   * The connections on which earlier attempts of a renewal or a follower read are still open. Null until one
   * is resent.
   */
  earlierLinks: Set<NodeConnection> | null;
  /** True if the latest attempt went to a follower because it is faster than the leader (follower-reads.ts). */
  isFollowerRead: boolean;
  /**
   * True if the next attempt bypasses the retry budget, the token bucket that limits retries. It is set if
   * the request already has its token, or if the retry is not caused by overload, as after a change of
   * leader.
   */
  skipsBudget: boolean;
  /** True if an earlier attempt of this write got no definite response, and so may have been applied. */
  outcomeUnknown: boolean;
  /**
   * The write's session and sequence number, assigned when it is sent. Null before that, or if it has no
   * session.
   */
  slot: WriteSequence | null;
  /** The most informative error of all attempts so far. It is reported if the request times out. */
  bestError: QuorateError | null;
  /** The write's position in the call order. Null until it reaches the front of the send queue. */
  position: WritePosition | null;
  /** The grant of the lease that this write uses, if it was pending when the write was submitted. */
  grant: LeaseGrantState | null;
  /** A serial number, assigned when the request is first queued. */
  arrival: number;
  /**
   * For a read that was retried behind a download: the newest `arrival` at its first such retry. Responses up to
   * that request count as its progress, because they may now be ahead of it. Otherwise null.
   */
  retriedBehind: number | null;
  /**
   * The sort key in every queue: -1 for a renewal, 0 for a worker's request that follows no grant, and
   * otherwise `arrival`.
   */
  rank: number;
  /**
   * The queue in which the request waits, or null. `before` and `behind` are its neighbors in that queue.
   * Only the `PendingRequestQueue` class changes these three fields.
   */
  lane: RequestList | null;
  before: PendingRequest | null;
  behind: PendingRequest | null;
}

export function newRequest(
  id: RequestId,
  payload: RequestPayload,
  timeoutMs: Millis,
  now: Millis,
  receiver: ResultReceiver = null,
  isDeadline = true,
): PendingRequest {
  return {
    id,
    receiver,
    payload,
    bytes: payloadSizeUpperBound(payload),
    submittedAt: now,
    isDeadline,
    deadline: now + timeoutMs,
    timeoutMs,
    phase: QUEUED,
    attempts: 0,
    node: undefined,
    seenBefore: 0,
    avoid: null,
    earlierLinks: null,
    isFollowerRead: false,
    skipsBudget: false,
    outcomeUnknown: false,
    slot: null,
    bestError: null,
    position: null,
    grant: null,
    arrival: 0,
    retriedBehind: null,
    rank: 0,
    lane: null,
    before: null,
    behind: null,
  };
}

export type RequestResult = {
  readonly id: RequestId;
  readonly receiver: ResultReceiver;
  readonly node?: string | undefined;
} & (
  | { readonly ok: true; readonly response: ResponseMessage }
  | { readonly ok: false; readonly error: QuorateError }
);

/**
 * Resolves or rejects the caller's promise. Does nothing for a request that the engine itself made, because
 * its callback has already run.
 */
export function settleCallerPromise(settlement: RequestResult): void {
  const { receiver } = settlement;
  if (receiver === null || typeof receiver === 'function') return;
  if (settlement.ok) receiver.resolve(settlement.response, settlement.node);
  else receiver.reject(settlement.error, settlement.node);
}

/** Whether the write has been rejected with NO_SPACE, or is blocked by a write that has. */
export function waitsForSpace(write: PendingRequest): write is PendingRequest & { bestError: QuorateError } {
  return write.phase.at !== 'inFlight' && write.bestError?.code === 'NO_SPACE';
}

/** Returns how many tokens a retry of the request must leave in the retry budget. */
export function retryReserveOf(request: PendingRequest): number {
  return waitsForSpace(request) ? RETRY_BUDGET_RESERVE : 0;
}

/** Whether repeating the request could apply it twice. */
export function mayApplyTwice(request: PendingRequest): boolean {
  return request.payload.kind === 'write' && request.slot === null;
}

/**
 * Whether an earlier attempt of this write may take effect. A write with an unknown outcome releases its
 * sequence number only if that is ruled out (`mustRenumber`).
 */
export function hasUnknownAttempt(request: PendingRequest): boolean {
  return request.outcomeUnknown && (request.slot !== null || request.payload.kind === 'repeat');
}

/** `predecessors` must be in the request's session. */
export function toClientMessage(
  { id, payload, slot }: PendingRequest,
  timeoutMs: number,
  predecessors: readonly PendingRequest[] = [],
): ClientMessage {
  if (payload.kind === 'connect') throw new Error('cannot send a connect call');
  if (payload.kind === 'read') {
    const { level, minRevision, query } = payload;
    return { type: 'read', id, timeoutMs, level, minRevision, query };
  }
  if (payload.kind === 'repeat' && payload.acknowledges !== undefined) {
    const { session, sequence } = payload.acknowledges;
    const operation = prependSessionPrefix({ ackDistance: 1 }, payload.operation);
    return { type: 'write', id, timeoutMs, session, sequence: sequence + 1, operation };
  }
  if (slot === null) {
    return { type: 'write', id, timeoutMs, session: 0n, sequence: 0, operation: payload.operation };
  }
  const { session, sequence } = slot;
  const order = payload.kind === 'write' ? slot.orderAfter(predecessors.map(sequenceOf)) : undefined;
  const operation = prependSessionPrefix({ ackDistance: slot.ackOffset(), order }, payload.operation);
  return { type: 'write', id, timeoutMs, session, sequence, operation };
}

function sequenceOf({ slot }: PendingRequest): number {
  invariant(slot !== null, 'a write must not be sent behind a predecessor that has no sequence number');
  return slot.sequence;
}

const MAY_FAIL: readonly string[] = ['get', 'historical', 'txn'];

/**
 * Whether the response has the type and shape that the request expects. If not, the node has violated the
 * protocol.
 */
export function matchesRequest(request: PendingRequest, message: NodeResponse): boolean {
  const { payload } = request;
  if (payload.kind !== 'read') return payload.kind !== 'connect' && message.type === 'writeResponse';
  if (message.type !== 'readResponse') return false;
  // Only the query types in `MAY_FAIL` can return a failure, such as a compacted revision or a size limit.
  if (message.result.type === 'failure') return MAY_FAIL.includes(payload.query.type);
  if (message.result.type !== payload.query.type) return false;
  if (message.result.type !== 'get' || payload.query.type !== 'get') return true;
  return message.result.records.length === payload.query.keys.length;
}
