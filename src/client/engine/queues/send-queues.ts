/**
 * Queues the requests that are not in flight: those that are ready to send, and those that wait for a retry
 * or a predecessor. Their memory is limited. A request with a deadline is rejected with OVERLOADED if it
 * would wait for too much of its time.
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
import { type PendingRequest, retryReserveOf, waitsForSpace } from '../state/request.ts';
import { REVISION_READ } from '../state/rollback-detector.ts';
import { QueueProgress } from './queue-progress.ts';
import { QueueWaitEstimator } from './queue-wait-estimator.ts';
import { mergeByArrival, PendingRequestQueue } from './request-queue.ts';

export class SendQueues {
  readonly #urgentLane = new PendingRequestQueue();
  readonly #leaderLane = new PendingRequestQueue();
  /**
   * The queue of writes that still need a sequence number from the client's session. Under overload it can
   * hold thousands of writes. Keeping them separate lets the engine skip them all at once while the session
   * or the connection has no room.
   */
  readonly #unnumberedLane = new PendingRequestQueue();
  readonly #anyLane = new PendingRequestQueue();
  readonly #delayed = new PendingRequestQueue();
  /** Requests whose retry is postponed until the retry budget (a token bucket) has a token for them. */
  readonly #awaitingToken = new PendingRequestQueue();
  /** The same for writes that wait for space. They are separate so that other retries pass them. */
  readonly #awaitingSpareToken = new PendingRequestQueue();
  /** The writes that cannot be sent behind a predecessor yet (write-order.ts), by that predecessor. */
  readonly #blocked = new Map<PendingRequest, PendingRequestQueue>();
  readonly #open: PendingRequests;
  /** The memory of the requests in all queues, and the part of it that writes take. */
  #memoryBytes = 0;
  #writeMemoryBytes = 0;
  /** The `arrival` of the newest request. */
  arrivals = 0;
  /** The `holdWrites` calls that have not been released, oldest first, with `arrivals` at that time. */
  readonly #holds = new Set<{ readonly after: number }>();
  readonly progress = new QueueProgress();
  readonly #waitEstimator = new QueueWaitEstimator();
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
   * `canSend` returns whether a write without a sequence number can be sent now. If not, reads pass it.
   */
  *queues(canSend: (write: PendingRequest) => boolean): Generator<Iterable<PendingRequest>> {
    if (this.#urgentLane.size > 0) yield this.#urgentLane;
    const [oldestHold] = this.#holds.size === 0 ? [] : this.#holds;
    const heldAfter = oldestHold?.after ?? Infinity;
    yield mergeByArrival(
      this.#leaderLane,
      this.#unnumberedLane,
      (write) => write.arrival <= heldAfter && canSend(write),
    );
    if (this.#anyLane.size > 0) yield this.#anyLane;
  }

  /** Whether any queued write is waiting for a session to open or for a free sequence number. */
  get needsSession(): boolean {
    return this.#unnumberedLane.size > 0;
  }

  /** Whether a write waits to be retried because the store is full. */
  get waitsForSpace(): boolean {
    return this.#awaitingSpareToken.size > 0 || Iterator.from(this.#delayed).some(waitsForSpace);
  }

  /** Returns when the budget has a token for a request that awaits one. */
  nextTokenAt(now: Millis, budget: RetryBudget): Millis {
    const next = this.#awaitingToken.first ?? this.#awaitingSpareToken.first;
    return next === null ? Infinity : budget.availableAt(now, retryReserveOf(next));
  }

  /** The number of requests that wait for their turn, and not for a retry or a predecessor. */
  get #readyCount(): number {
    return this.#urgentLane.size + this.#leaderLane.size + this.#unnumberedLane.size + this.#anyLane.size;
  }

  /**
   * Whether to accept a new request, given the queue's size and expected wait. Retries bypass this check. A
   * read does not wait for the queued writes, and a quarter of the limit remains for reads if writes fill it.
   */
  admits(kind: 'read' | 'write', timeoutMs: Millis, now: Millis, isDeadline: boolean): boolean {
    if (this.#memoryBytes === 0) return true;
    const isRead = kind === 'read';
    const ignoredBytes = isRead ? Math.min(this.#writeMemoryBytes, MAX_WAITING_BYTES / 4) : 0;
    if (this.#memoryBytes - ignoredBytes >= MAX_WAITING_BYTES) return false;
    if (!isDeadline) return true;
    const ahead = this.#readyCount - (isRead ? this.#unnumberedLane.size : 0);
    return this.#waitEstimator.waitMs(ahead, now) <= maxQueueWaitMs(timeoutMs);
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

  enqueue(request: PendingRequest): void {
    if (request.attempts === 0) {
      const { payload, isDeadline, timeoutMs } = request;
      if (!isDeadline && timeoutMs > this.progress.timeoutMs) this.progress.timeoutMs = timeoutMs;
      this.arrivals += 1;
      request.arrival = this.arrivals;
      const mayHaveOutcomes = isWorkerRequest(payload) && request.grant === null;
      request.rank = isKeepAliveRequest(payload) ? -1 : mayHaveOutcomes ? 0 : request.arrival;
    } else {
      this.#open.setTimer(request, request.deadline);
    }
    request.phase = QUEUED;
    this.#queueFor(request).push(request);
    this.#changeMemory(request, 1);
  }

  /** Moves a queued write to the queue where it now belongs. */
  requeue(write: PendingRequest): void {
    this.#queueFor(write).push(write);
  }

  /** Makes a queued write wait until `unblock` is called with its predecessor. */
  block(write: PendingRequest, predecessor: PendingRequest): void {
    this.#blocked.getOrInsertComputed(predecessor, () => new PendingRequestQueue()).push(write);
  }

  /** Queues the writes that wait for this one. Call it when it is sent, settles, or releases its number. */
  unblock(predecessor: PendingRequest): void {
    if (this.#blocked.size === 0) return;
    for (const write of this.#blocked.get(predecessor) ?? []) this.requeue(write);
    this.#blocked.delete(predecessor);
  }

  delay(request: PendingRequest, until: Millis): void {
    this.#enqueueDelayed(request, until, this.#delayed);
  }

  awaitToken(request: PendingRequest): void {
    const lane = retryReserveOf(request) === 0 ? this.#awaitingToken : this.#awaitingSpareToken;
    this.#enqueueDelayed(request, request.deadline, lane);
  }

  #enqueueDelayed(request: PendingRequest, until: Millis, lane: PendingRequestQueue): void {
    this.#open.setTimer(request, until);
    request.phase = DELAYED;
    lane.push(request);
    this.#changeMemory(request, 1);
  }

  remove(request: PendingRequest): void {
    const { lane } = request;
    if (lane === null) return;
    lane.remove(request);
    this.#changeMemory(request, -1);
    if (request.phase === QUEUED) this.#dequeued += 1;
  }

  #changeMemory({ payload, bytes }: PendingRequest, sign: 1 | -1): void {
    const changeBytes = sign * (bytes + WAITING_OVERHEAD_BYTES);
    this.#memoryBytes += changeBytes;
    if (payload.kind === 'write') this.#writeMemoryBytes += changeBytes;
  }

  /**
   * Updates the measured rate at which the queue empties. Call it after all requests that can be sent have
   * left.
   */
  measureRate(now: Millis): void {
    this.#waitEstimator.update(this.#dequeued, this.#readyCount, now);
    this.#dequeued = 0;
  }

  /** Queues the requests whose retry delay is over. */
  advance(now: Millis, budget: RetryBudget): void {
    if (this.#delayed.size + this.#awaitingToken.size + this.#awaitingSpareToken.size === 0) return;
    for (const request of this.#open.dueBy(now)) {
      if (this.isInBackoff(request)) this.#endDelay(request);
    }
    for (const lane of [this.#awaitingToken, this.#awaitingSpareToken]) {
      for (const request of lane) {
        if (!budget.take(now, retryReserveOf(request))) return;
        this.#endDelay(request, true);
      }
    }
  }

  /**
   * Cuts short the retry delay of the requests that match the predicate `matches`, and queues them for
   * sending without a token of the retry budget.
   */
  endDelaysOf(matches: (request: PendingRequest) => boolean): void {
    for (const lane of [this.#delayed, this.#awaitingToken, this.#awaitingSpareToken]) {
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
