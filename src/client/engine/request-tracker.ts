/**
 * Tracks all pending requests. Each request succeeds or fails exactly once, no later than its deadline. A
 * write without a session is retried only if a node has responded that the write was not applied.
 */
import type { Millis } from '../../base/clock.ts';
import { type QuorateError, withoutStackTrace } from '../../wire/errors.ts';
import { errorFromFailedMessage } from '../../wire/messages/failure-to-error.ts';
import { peekOperationType } from '../../wire/operations/header.ts';
import { FollowerReads, PROBE } from './follower-reads.ts';
import type { RequestTrackerOptions } from './options.ts';
import { PendingGrants } from './queues/pending-grants.ts';
import { SendQueues } from './queues/send-queues.ts';
import { predecessorsOf, WriteOrder } from './queues/write-order.ts';
import { scheduleResends } from './resends.ts';
import { REQUEST_IDS, RequestIdAllocator } from './rules/request-ids.ts';
import {
  bypassesOverloadCheck,
  isRenewalRequest,
  isWrite,
  type RequestPayload,
  writeSizeUpperBound,
} from './rules/request-payload.ts';
import { type RandomFunction, RetryBudget, retryDelayMs } from './rules/retry-policy.ts';
import {
  CLEANUP_TIMEOUT_MS,
  MIN_RESEND_DELAY_MS,
  MOVE_READ_DELAY_MS,
  PUT_EXTRA_BYTES,
  REVISION_READ_TIMEOUT_MS,
  resendAfterMs,
  serverTimeoutMs,
} from './rules/timeouts-and-limits.ts';
import { SessionManager } from './sessions/session-manager.ts';
import {
  assignSequence,
  decideRetry,
  hasFreeSequence,
  mustRenumber,
  needsSequenceNumber,
  releaseSequence,
  resumeUnknownWrite,
  settleSequence,
  settleSequenceAndTagError,
} from './sessions/session-writes.ts';
import type { FrameBatcher } from './state/frame-batcher.ts';
import { type NodeConnection, SETTLED } from './state/node-connection.ts';
import { PendingRequests } from './state/pending-requests.ts';
import {
  type FailedMessage,
  matchesRequest,
  mayApplyTwice,
  type NodeResponse,
  newRequest,
  type PendingRequest,
  type RequestResult,
  type ResponseMessage,
  type ResultReceiver,
  retryReserveOf,
  toClientMessage,
  waitsForSpace,
} from './state/request.ts';
import * as failures from './state/request-errors.ts';
import { REVISION_READ, type RevisionRollbackDetector } from './state/rollback-detector.ts';
import {
  canResendToOtherNode,
  chooseConnection,
  roomForMovedReads,
  type UsableConnections,
} from './state/routing.ts';

export class RequestTracker {
  readonly #outbox: FrameBatcher;
  readonly #random: RandomFunction;
  readonly #retry: boolean;
  readonly #history: RevisionRollbackDetector;
  readonly #ids = new RequestIdAllocator(REQUEST_IDS);
  readonly #open = new PendingRequests();
  readonly #budget = new RetryBudget();
  readonly #order = new WriteOrder();
  readonly #grants = new PendingGrants();
  readonly #followerReads = new FollowerReads(this.#open, (link, now) => this.#sendProbe(link, now));
  readonly waiting = new SendQueues(this.#open);
  readonly #connectCalls = new Set<PendingRequest>();
  /** Opens and renews the client's session; null if sessions are disabled. */
  readonly sessions: SessionManager | null;
  #settled: RequestResult[] = [];

  constructor(
    outbox: FrameBatcher,
    random: RandomFunction,
    seen: RevisionRollbackDetector,
    options: RequestTrackerOptions,
  ) {
    this.#history = seen;
    this.#outbox = outbox;
    this.#random = random;
    this.#retry = options.retry;
    this.sessions = options.sessions ? this.#createSessionManager(options) : null;
  }

  #createSessionManager(options: RequestTrackerOptions): SessionManager {
    return new SessionManager(
      {
        submit: this.submit.bind(this),
        bestError: (id) => this.#open.get(id)?.bestError ?? null,
        rejected: (error) => this.#failWhere(needsSequenceNumber, failures.noSessionError(error)),
      },
      options,
      this.#random,
    );
  }

  get openCount(): number {
    return this.#open.size;
  }

  submit(
    payload: RequestPayload,
    timeoutMs: Millis,
    now: Millis,
    receiver: ResultReceiver = null,
    isDeadline = true,
  ): number {
    const id = this.#ids.take(this.#open);
    const { waiting } = this;
    // The engine's own requests, such as session renewals, have a callback as their receiver. A full queue
    // does not reject them.
    const isAdmitted =
      typeof receiver === 'function' ||
      (bypassesOverloadCheck(payload)
        ? waiting.canAccept(payload)
        : waiting.admits(payload.kind === 'read' ? 'read' : 'write', timeoutMs, now, isDeadline));
    if (!isAdmitted) {
      this.#settled.push({ id, receiver, ok: false, error: failures.queueFullError() });
      return id;
    }
    const request = newRequest(id, payload, timeoutMs, now, receiver, isDeadline);
    resumeUnknownWrite(request, this.sessions);
    this.#open.add(request);
    this.#grants.add(request);
    if (payload.kind === 'connect') this.#connectCalls.add(request);
    else waiting.enqueue(request);
    return id;
  }

  /** Fails a request that its caller has aborted, and cancels it at the node if it is in flight. */
  abort(id: number, reason: unknown): void {
    const request = this.#open.get(id);
    if (request !== undefined) this.#cancelAndFail(request, failures.abortedError(request, reason));
  }

  /** Completes the pending `connect` calls. Called once the client has settled on a cluster. */
  onConnected(): void {
    for (const request of this.#connectCalls) this.#succeed(request, { type: 'connected' });
  }

  /**
   * Handles a node's response. Returns false if the response does not match its request; the caller must then
   * close the connection. A response that proves a fork leaves its request open, and the caller must close
   * the client.
   */
  onResponse(link: NodeConnection, message: NodeResponse, now: Millis): boolean {
    const inFlight = this.#open.inFlight(link, message.id);
    // Accept a late response to a read even if the read has since been resent to another node. If the
    // response was slow because it is large, waiting for the other node would take just as long again.
    // For a renewal, too, the first response counts.
    const request = inFlight ?? this.#open.get(message.id);
    if (request === undefined) return true;
    const mayBeLate = message.type === 'readResponse' || request.earlierLinks !== null;
    if (inFlight === undefined && !mayBeLate) return true;
    if (!matchesRequest(request, message)) return false;
    const isConsistent = this.#history.admits(request, message, link.nodeId);
    if (!isConsistent) return true;
    if (inFlight === undefined) this.#outbox.cancel(request);
    else link.onResponse(request, now);
    if (request.payload === PROBE) this.#followerReads.onProbeResponse(link, now);
    const action = message.type === 'writeResponse' ? decideRetry(request, message, this.sessions) : 'final';
    if (action === 'final') {
      this.waiting.answered(request, now);
      this.#succeed(request, message);
    } else if (action === 'afterPredecessor') {
      this.#retryInOrder(request, link, now);
    } else {
      link.release(request);
      if (action === 'renumber') this.#releaseSequence(request);
      this.waiting.delay(
        request,
        action === 'renumber' ? now : now + retryDelayMs(request.attempts, this.#random),
      );
    }
    if (request.outcomeUnknown) this.#retryOldestWrite();
    return true;
  }

  /** Retries a write that has arrived before a predecessor, as soon as it can follow that write. */
  #retryInOrder(write: PendingRequest, link: NodeConnection, now: Millis): void {
    link.release(write);
    this.#order.beginRound();
    write.skipsBudget = true;
    // Use the usual connection for writes. Retries that are spread over other nodes would be reordered again.
    write.avoid = null;
    this.waiting.delay(write, now);
  }

  /**
   * Retries the session's oldest write without delay. A write with an unknown outcome keeps its sequence
   * number, and a session that is full accepts such writes only in order. If each waited for its random retry
   * delay, the delays would add up and most of the writes would time out.
   */
  #retryOldestWrite(): void {
    this.waiting.endDelaysOf((request) => request.slot?.isOldest === true);
  }

  rejected(link: NodeConnection, failed: FailedMessage, now: Millis): void {
    this.#open.get(failed.id)?.earlierLinks?.delete(link);
    const request = this.#open.inFlight(link, failed.id);
    if (request === undefined) return;
    if (failed.code === 'OUT_OF_ORDER' && request.slot !== null) {
      return this.#retryInOrder(request, link, now);
    }
    const error = withoutStackTrace(() => errorFromFailedMessage(failed));
    const safe = !mayApplyTwice(request) || error.outcome === 'not-applied';
    const isBehindDownload = !isWrite(request) && link.isDownloading(now);
    if (isBehindDownload) request.retriedBehind ??= this.waiting.arrivals;
    // A node that reports TIMEOUT has usually used up nearly all of the caller's time, so a retry is
    // pointless. Retry only if time is left, which happens when the node has capped a long timeout at its own
    // maximum, or after progress.
    const isOver =
      error.code === 'TIMEOUT' && this.waiting.updateDeadline(request) - now < MIN_RESEND_DELAY_MS;
    const mayRetry = this.#retry && safe && error.retryable && !isOver && request.payload !== PROBE;
    if (!error.retryable) this.waiting.answered(request, now);
    if (!mayRetry) return this.#fail(request, failures.finalError(request, error));
    this.#followerReads.onFailure(request, now);
    link.release(request);
    if (error.outcome !== 'not-applied') request.outcomeUnknown = isWrite(request);
    // If the write was certainly not applied, release its session sequence number; the retry gets a new one.
    // A session has a limited window of numbers. Holding one during a long retry delay could block later
    // writes, even the deletions that would free space on a full cluster.
    if (!request.outcomeUnknown) this.#releaseSequence(request);
    request.bestError = failures.moreInformativeError(request.bestError, error);
    // Prefer another node for the retry, unless the leader is only busy. Another node would forward a write to
    // the leader, and its response to a read would share the same network.
    const isBusy = isBehindDownload || (isWrite(request) && error.code === 'OVERLOADED');
    request.avoid = isBusy && link.isLeader ? null : link;
    const atLeastMs = error.details.retryAfterMs ?? 0;
    const leaves = request.isFollowerRead || (error.code === 'SHUTTING_DOWN' && request.attempts === 1);
    const delayMs = leaves ? 0 : atLeastMs + retryDelayMs(request.attempts, this.#random);
    this.waiting.delay(request, now + delayMs);
  }

  /**
   * Handles a lost connection. Its requests in flight are retried if retries are enabled. Writes without a
   * session cannot be retried safely, so they fail with outcome `unknown`.
   */
  linkLost(link: NodeConnection, failure: QuorateError, now: Millis): void {
    for (const request of this.#open.allInFlight(link)) {
      const error = failures.connectionLostError(request, link, failure);
      if (mayApplyTwice(request) || !this.#retry) {
        this.#fail(request, error);
        continue;
      }
      link.release(request);
      request.outcomeUnknown = isWrite(request);
      request.bestError = failures.moreInformativeError(request.bestError, error);
      const delayMs = request.attempts === 1 ? 0 : retryDelayMs(request.attempts, this.#random);
      this.waiting.delay(request, now + delayMs);
    }
  }

  #releaseSequence(request: PendingRequest): void {
    releaseSequence(request);
    this.waiting.unblock(request);
  }

  /**
   * Records that the state machine has rejected a write. The session stores that response for all attempts,
   * so none is applied, and a retry needs a new sequence number.
   */
  markNotApplied(link: NodeConnection, id: number): void {
    const request = this.#open.inFlight(link, id);
    if (request?.payload.kind === 'write') request.outcomeUnknown = false;
  }

  /**
   * Retries immediately the requests that were rejected with NO_QUORUM. Called when a new leader is known.
   */
  leaderFound(): void {
    this.waiting.endDelaysOf((request) => request.bestError?.code === 'NO_QUORUM');
  }

  /**
   * Fails every request that is not in flight. Called when the cluster has rejected this client permanently.
   */
  failWaiting(error: QuorateError): void {
    this.#failWhere(({ phase }) => phase.at !== 'inFlight', error);
  }

  #failWhere(matches: (request: PendingRequest) => boolean, error: QuorateError): void {
    for (const request of this.#open.all(matches)) this.#fail(request, error);
  }

  /**
   * Fails the requests whose deadline has passed. `isInGrace` is true shortly after this process was paused.
   * A request that a response could save does not time out then, because that response may be unread in a
   * socket. `queuedError` builds the error for a request that times out while it is queued. `cause` returns a
   * better explanation, if any.
   */
  expire(
    now: Millis,
    isInGrace: boolean,
    queuedError: (request: PendingRequest) => QuorateError,
    cause: () => QuorateError | null,
  ): void {
    for (const request of this.#open.dueBy(now)) {
      const { phase } = request;
      const deadline = this.waiting.updateDeadline(request);
      // A timer that triggers a retry stays due for `resendPending` or `endDelays`.
      const triggersRetry = phase.at === 'inFlight' ? this.#retry : this.waiting.isInBackoff(request);
      if (!triggersRetry) this.#open.setTimer(request, deadline);
      const awaitsResponse = phase.at === 'inFlight' || (phase.at === 'queued' && !request.isDeadline);
      if (deadline > now || (isInGrace && awaitsResponse)) continue;
      const final = withoutStackTrace(() =>
        phase.at === 'inFlight' ? failures.noResponseError(request, phase.link, now) : queuedError(request),
      );
      request.bestError = cause() ?? request.bestError;
      this.#cancelAndFail(request, failures.finalError(request, final));
    }
  }

  /** Queues the requests whose retry delay is over. */
  endDelays(now: Millis): void {
    this.waiting.advance(now, this.#budget);
  }

  /**
   * Resends requests to another node if their node is silent, is slow to respond, or has not heard of the
   * newest leader. Only requests that are safe to repeat are resent.
   */
  resendPending(links: Iterable<NodeConnection>, routes: UsableConnections, now: Millis): void {
    if (!this.#retry) return;
    scheduleResends(links, routes.term, this.#open, now);
    for (const request of this.#open.dueBy(now)) this.#followerReads.onLate(request, now);
    let readRoom = routes.leader?.isDownloading(now) === true ? roomForMovedReads(routes) : Infinity;
    for (const request of this.#open.dueBy(now)) {
      if (request.phase.at !== 'inFlight') continue;
      const { link } = request.phase;
      if (link === routes.leader && !isWrite(request)) {
        if (readRoom === 0) {
          this.#open.setTimer(request, now + MOVE_READ_DELAY_MS);
          continue;
        }
        readRoom -= 1;
      }
      const mayResend =
        canResendToOtherNode(request, link, routes, now) && (request.skipsBudget || this.#budget.take(now));
      if (!mayResend) {
        this.#open.setTimer(request, now + MIN_RESEND_DELAY_MS);
        continue;
      }
      link.release(request);
      if (request.isFollowerRead || isRenewalRequest(request.payload)) {
        // Leave this attempt open, because the next node may be even slower.
        request.earlierLinks ??= new Set();
        request.earlierLinks.add(link);
      } else {
        this.#outbox.cancel(request);
      }
      request.outcomeUnknown = isWrite(request);
      request.avoid = link;
      request.skipsBudget = true;
      this.waiting.enqueue(request);
    }
  }

  /** Sends the queued requests for which a suitable connection has room. */
  dispatch(routes: UsableConnections, now: Millis): void {
    this.sessions?.advance(now, () => this.waiting.needsSession);
    if (routes.links.length === 0) return;
    if (this.#history.state === 'unverified') this.#startRollbackCheck(now);
    const canSend = (write: PendingRequest): boolean =>
      hasFreeSequence(this.sessions) && routes.writeLink?.isFullOfWrites(write) !== true;
    for (const queue of this.waiting.queues(canSend)) {
      for (const request of queue) {
        // Without retries, a late follower could not be left.
        const follower = this.#retry ? this.#followerReads.choose(request, routes, now) : null;
        request.isFollowerRead = follower !== null;
        const link = follower ?? chooseConnection(request, routes);
        if (link === null || (this.#history.state === 'verifying' && isWrite(request))) break;
        this.#sendOrPostpone(request, link, now);
      }
    }
  }

  /** Takes a request from the front of its queue, and sends it unless it has to wait elsewhere. */
  #sendOrPostpone(request: PendingRequest, link: NodeConnection, now: Millis): void {
    const { payload, grant } = request;
    if (grant?.hasFailed === true) return this.#fail(request, failures.grantFailedError());
    if (payload.kind === 'write' && request.position === null) this.#order.add(request, payload.scope);
    const predecessors = predecessorsOf(request);
    if (mustRenumber(request, predecessors)) {
      this.#releaseSequence(request);
      return this.waiting.requeue(request);
    }
    const session = (request.slot ?? this.sessions?.current)?.session ?? null;
    const awaited = predecessors.find((each) => !this.#order.canFollow(each, session));
    if (awaited !== undefined) return this.#waitFor(awaited, request, predecessors);
    // A worker's request has no predecessors, because it is not part of the session.
    if (
      grant !== null &&
      grant.request.phase.at !== 'settled' &&
      !this.#order.canFollow(grant.request, session)
    ) {
      return this.waiting.block(request, grant.request);
    }
    this.waiting.remove(request);
    const mayTry =
      request.attempts === 0 || request.skipsBudget || this.#budget.take(now, retryReserveOf(request));
    if (mayTry) this.#send(request, predecessors, link, now);
    else this.waiting.awaitToken(request);
  }

  /**
   * Blocks a write until its predecessor `awaited` has moved on. A deletion fails the predecessors that wait
   * for space instead, and stays at the front of its queue: the store may be full until it has been applied.
   */
  #waitFor(awaited: PendingRequest, write: PendingRequest, predecessors: readonly PendingRequest[]): void {
    if (write.payload.kind === 'write' && write.payload.scope.onlyDeletes) {
      for (const each of predecessors) if (waitsForSpace(each)) this.#fail(each, each.bestError);
      if (awaited.phase.at === 'settled') return;
    } else if (waitsForSpace(awaited) && !waitsForSpace(write)) {
      write.bestError = awaited.bestError;
      this.waiting.unblock(write);
    }
    this.waiting.block(write, awaited);
  }

  #startRollbackCheck(now: Millis): void {
    this.#history.state = 'verifying';
    this.submit(REVISION_READ, REVISION_READ_TIMEOUT_MS, now, (settlement) => {
      this.#history.state =
        !settlement.ok && settlement.error.retryable && this.#retry ? 'unverified' : 'trusted';
    });
  }

  /** A probe times out before it would be resent to another node. */
  #sendProbe(link: NodeConnection, now: Millis): void {
    const probe = this.#open.get(this.submit(PROBE, MIN_RESEND_DELAY_MS, now, () => {}));
    if (probe !== undefined) this.#sendOrPostpone(probe, link, now);
  }

  #send(
    request: PendingRequest,
    predecessors: readonly PendingRequest[],
    link: NodeConnection,
    now: Millis,
  ): void {
    const { payload, bytes: size } = request;
    const isPut = 'operation' in payload && peekOperationType(payload.operation) === 'put';
    const limit = link.limits.maxRequestBytes + (isPut ? PUT_EXTRA_BYTES : 0);
    if (size > limit) return this.#fail(request, failures.requestTooLarge(size, limit));
    assignSequence(request, this.sessions);
    if (request.attempts === 0) {
      this.#budget.firstAttempt();
      request.seenBefore = this.#history.revision;
    }
    request.attempts += 1;
    request.slot?.sent();
    this.#order.sent(request);
    request.skipsBudget = request.isFollowerRead;
    const leftMs = this.waiting.updateDeadline(request) - now;
    link.add(request, now);
    // A node closes a connection that has two open requests with the same ID.
    if (request.earlierLinks?.delete(link) === true) this.#outbox.cancel(request);
    request.node = link.nodeId;
    if (this.#retry) {
      // A renewal cannot wait for a long upload, and a second copy of it costs little.
      const earliestAt = isRenewalRequest(payload) ? now : link.arrivesBy(request);
      const waitMs = request.isFollowerRead ? this.#followerReads.leaderMs : resendAfterMs(leftMs);
      this.#open.setTimer(request, Math.max(now + waitMs, earliestAt));
    }
    this.waiting.unblock(request);
    const message = toClientMessage(request, serverTimeoutMs(leftMs), predecessors);
    // The session prefix can be much longer than the operation.
    const bytes = message.type === 'write' ? writeSizeUpperBound(message.operation) : size;
    this.#outbox.add(link.connection, message, bytes);
  }

  closeAll(failure: QuorateError | null): void {
    for (const request of this.#open.all()) {
      this.#fail(request, failures.clientClosedError(failures.currentFailureOutcome(request), failure));
    }
  }

  /** Sends the request that closes the client's session, without waiting for the response. */
  closeSession(link: NodeConnection): void {
    const operation = this.sessions?.closeOperation() ?? null;
    if (operation === null) return;
    const request = newRequest(
      this.#ids.take(this.#open),
      { kind: 'repeat', operation },
      CLEANUP_TIMEOUT_MS,
      0,
    );
    this.#outbox.add(link.connection, toClientMessage(request, CLEANUP_TIMEOUT_MS), request.bytes);
  }

  get hasSettled(): boolean {
    return this.#settled.length > 0;
  }

  take(): readonly RequestResult[] {
    const settled = this.#settled;
    this.#settled = [];
    return settled;
  }

  wakeAt(now: Millis): Millis {
    const tokenAt = this.waiting.nextTokenAt(now, this.#budget);
    return Math.min(this.#open.nextDue, tokenAt, this.sessions?.wakeAt ?? Infinity);
  }

  #cancelAndFail(request: PendingRequest, error: QuorateError): void {
    this.#outbox.cancel(request);
    this.#fail(request, error);
  }

  #succeed(request: PendingRequest, response: ResponseMessage): void {
    if (request.phase.at === 'settled') return;
    this.#remove(request);
    if (request.attempts > 1) this.#budget.refund();
    if (response.type === 'writeResponse') {
      settleSequence(request, response);
      this.#grants.settle(request, response.response.type === 'failure' ? 'failed' : 'succeeded');
    }
    const { id, receiver, node } = request;
    this.#deliverResult({ id, receiver, node, ok: true, response });
  }

  #fail(request: PendingRequest, error: QuorateError): void {
    const known = failures.withAmbiguousOutcome(request, error);
    if (request.phase.at === 'settled') return;
    this.#remove(request);
    this.#grants.settle(request, 'failed');
    const { id, receiver, node } = request;
    this.#deliverResult({
      id,
      receiver,
      node,
      ok: false,
      error: settleSequenceAndTagError(request, known, this.sessions),
    });
  }

  #deliverResult(settlement: RequestResult): void {
    if (typeof settlement.receiver === 'function') settlement.receiver(settlement);
    else this.#settled.push(settlement);
  }

  /** Removes a pending request from all queues and tables. */
  #remove(request: PendingRequest): void {
    const { phase } = request;
    if (phase.at === 'inFlight') phase.link.release(request);
    else if (!this.#connectCalls.delete(request)) this.waiting.remove(request);
    request.phase = SETTLED;
    this.#order.remove(request);
    this.waiting.unblock(request);
    this.#open.delete(request);
  }
}
