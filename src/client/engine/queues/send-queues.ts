/**
 * Queues the requests that are not in flight: those that are ready to send, and those that wait for a retry.
 * Their memory is limited. A request with a deadline is rejected with OVERLOADED if it would wait for too
 * much of its time.
 */
import type { Millis } from '../../../base/clock.ts';
import {
  isKeepAliveRequest,
  isWorkerRequest,
  needsLeader,
  type RequestPayload,
} from '../rules/request-payload.ts';
import type { RetryBudget } from '../rules/retry-policy.ts';
import { MAX_WAITING_BYTES, maxQueueWaitMs, WAITING_OVERHEAD_BYTES } from '../rules/timeouts-and-limits.ts';
import { needsSequenceNumber } from '../sessions/session-writes.ts';
import { DELAYED, QUEUED } from '../state/node-connection.ts';
import type { PendingRequests } from '../state/pending-requests.ts';
import type { PendingRequest } from '../state/request.ts';
import { REVISION_READ } from '../state/rollback-detector.ts';
import { KeyWriteOrder } from './key-write-order.ts';
import { QueueProgress } from './queue-progress.ts';
import { QueueWaitEstimator } from './queue-wait-estimator.ts';
import { mergeByArrival, PendingRequestQueue } from './request-queue.ts';

export class SendQueues {
  readonly #urgentLane = new PendingRequestQueue();
  readonly #leaderLane = new PendingRequestQueue();
  /**
   * The queue of writes that still need a sequence number from the client's session. Under overload it can
   * hold thousands of writes. Keeping them separate lets the engine skip them all at once while no sequence
   * number is free.
   */
  readonly #unnumberedLane = new PendingRequestQueue();
  readonly #anyLane = new PendingRequestQueue();
  readonly #delayed = new PendingRequestQueue();
  /** Requests whose retry is postponed until the retry budget (a token bucket) has a token for them. */
  readonly #awaitingToken = new PendingRequestQueue();
  readonly #open: PendingRequests;
  #bytes = 0;
  /** The `arrival` of the newest request. */
  arrivals = 0;
  /** The `holdWrites` calls that have not been released, oldest first, with `arrivals` at that time. */
  readonly #holds = new Set<{ readonly after: number }>();
  readonly order = new KeyWriteOrder();
  readonly progress = new QueueProgress();
  readonly #waitEstimator = new QueueWaitEstimator();
  /**
   * Number of queued requests, including writes that wait for earlier writes to the same key
   * (key-write-order.ts).
   */
  #queued = 0;
  /**
   * Number of requests that have left the queue since `#waitEstimator` (the measured dequeue rate) was last
   * updated.
   */
  #dequeued = 0;

  constructor(open: PendingRequests) {
    this.#open = open;
  }

  /**
   * Yields the queues of requests in the order in which they are sent:
   *
   * 1. urgent requests: renewals, and then the requests of queue workers, which carry job outcomes
   * 2. other requests for the leader
   * 3. reads that any node can serve; they are separate so that a full connection to the leader does not
   *    delay them
   *
   * `hasNumber` returns whether the session has a free sequence number for another write.
   */
  *queues(hasNumber: () => boolean): Generator<Iterable<PendingRequest>> {
    if (this.#urgentLane.size > 0) yield this.#urgentLane;
    do yield mergeByArrival(this.#leaderLane, this.#unnumberedLane, hasNumber);
    while (this.order.releaseUnblocked(this.#unnumberedLane));
    if (this.#anyLane.size > 0) yield this.#anyLane;
  }

  /** Whether any queued write is waiting for a session to open or for a free sequence number. */
  get needsSession(): boolean {
    return this.#unnumberedLane.size > 0;
  }

  get needsRetryToken(): boolean {
    return this.#awaitingToken.size > 0;
  }

  get size(): number {
    return this.#queued + this.#delayed.size + this.#awaitingToken.size;
  }

  get #memoryBytes(): number {
    return this.#bytes + this.size * WAITING_OVERHEAD_BYTES;
  }

  /** Whether to accept a new request, given the queue's size and expected wait. Retries bypass this check. */
  admits(timeoutMs: Millis, now: Millis, isDeadline: boolean): boolean {
    if (this.size === 0) return true;
    if (this.#memoryBytes >= MAX_WAITING_BYTES) return false;
    if (!isDeadline) return true;
    return this.#waitEstimator.waitMs(this.#queued, now) <= maxQueueWaitMs(timeoutMs);
  }

  /**
   * Whether the queue has room for a request that bypasses the normal overload check, such as a deletion. For
   * these requests the queue limit is a quarter higher. For urgent ones, such as lease renewals, it is higher
   * by half.
   */
  canAccept(payload: RequestPayload): boolean {
    return this.#memoryBytes < (isKeepAliveRequest(payload) ? 1.5 : 1.25) * MAX_WAITING_BYTES;
  }

  /** Whether an ordinary request for the leader, up to this `arrival`, is still waiting to be sent. */
  hasBacklog(arrival: number): boolean {
    return [this.#leaderLane, this.#unnumberedLane].some(({ first }) => first && first.arrival <= arrival);
  }

  /** Records that a node has given its final response to a request. */
  answered({ payload, arrival }: PendingRequest, now: Millis): void {
    if (!isKeepAliveRequest(payload)) this.progress.record(arrival, now);
  }

  /** Applies the progress so far to the request's deadline, and returns the deadline. */
  updateDeadline(request: PendingRequest): Millis {
    if (!request.isDeadline) {
      const position = request.retriedBehind ?? request.arrival;
      request.deadline = this.progress.deadlineOf(position, request.submittedAt, request.timeoutMs);
    }
    return request.deadline;
  }

  isInBackoff({ lane }: PendingRequest): boolean {
    return lane === this.#delayed;
  }

  /** Delays all writes that arrive from now on, until the returned function is called. */
  holdWrites(): () => void {
    const hold = { after: this.arrivals };
    this.#holds.add(hold);
    return () => this.#holds.delete(hold);
  }

  isHeldBack(request: PendingRequest): boolean {
    if (this.order.mustWait(request)) return true;
    const [oldest] = this.#holds.size === 0 ? [] : this.#holds;
    return oldest !== undefined && request.payload.kind === 'write' && request.arrival > oldest.after;
  }

  enqueue(request: PendingRequest): void {
    if (request.attempts === 0) {
      const { payload, isDeadline, timeoutMs } = request;
      if (!isDeadline && timeoutMs > this.progress.timeoutMs) this.progress.timeoutMs = timeoutMs;
      this.arrivals += 1;
      request.arrival = this.arrivals;
      request.rank = isKeepAliveRequest(payload) ? -1 : isWorkerRequest(payload) ? 0 : request.arrival;
    } else {
      this.order.block(request);
      this.#open.setTimer(request, request.deadline);
    }
    request.phase = QUEUED;
    this.#queueFor(request).push(request);
    this.#queued += 1;
    this.#bytes += request.bytes;
  }

  delay(request: PendingRequest, until: Millis): void {
    this.order.block(request);
    this.#enqueueDelayed(request, this.order.orderedRetryAt(request, until), this.#delayed);
  }

  awaitToken(request: PendingRequest): void {
    this.order.block(request);
    this.#enqueueDelayed(request, request.deadline, this.#awaitingToken);
  }

  #enqueueDelayed(request: PendingRequest, until: Millis, lane: PendingRequestQueue): void {
    this.#open.setTimer(request, until);
    request.phase = DELAYED;
    lane.push(request);
    this.#bytes += request.bytes;
  }

  remove(request: PendingRequest): void {
    const { lane } = request;
    if (lane === null) return;
    lane.remove(request);
    this.#bytes -= request.bytes;
    if (request.phase !== QUEUED) return;
    this.#queued -= 1;
    this.#dequeued += 1;
  }

  /**
   * Updates the measured rate at which the queue empties. Call it after all requests that can be sent have
   * left.
   */
  measureRate(now: Millis): void {
    this.#waitEstimator.update(this.#dequeued, this.#queued, now);
    this.#dequeued = 0;
  }

  /** Queues the requests whose retry delay is over. */
  advance(now: Millis, budget: RetryBudget): void {
    if (this.#delayed.size === 0 && !this.needsRetryToken) return;
    for (const request of this.#open.dueBy(now)) {
      if (this.isInBackoff(request)) this.#endDelay(request);
    }
    for (const request of this.#awaitingToken) {
      if (!budget.take(now)) return;
      this.#endDelay(request, true);
    }
  }

  /**
   * Cuts short the retry delay of the requests that match the predicate `matches`, and queues them for
   * sending without a token of the retry budget.
   */
  endDelaysOf(matches: (request: PendingRequest) => boolean): void {
    for (const lane of [this.#delayed, this.#awaitingToken]) {
      for (const request of lane) if (matches(request)) this.#endDelay(request, true);
    }
  }

  #endDelay(request: PendingRequest, skipsBudget = false): void {
    request.skipsBudget ||= skipsBudget;
    this.remove(request);
    this.enqueue(request);
  }

  #queueFor(request: PendingRequest): PendingRequestQueue {
    if (request.rank <= 0) return this.#urgentLane;
    if (needsSequenceNumber(request)) return this.#unnumberedLane;
    // Writes wait for this read, so it must not queue behind them.
    if (request.payload === REVISION_READ) return this.#anyLane;
    return needsLeader(request.payload) ? this.#leaderLane : this.#anyLane;
  }
}
