/**
 * The path of a linearizable read from admission to response (ReadIndex, Raft dissertation, section 6.4):
 *
 *   admitted ─► a majority confirms the leader after the read began ─► read index ─► applied ≥ index: served
 *
 * Every node serves linearizable reads. A follower asks the leader for a read index and responds from its own
 * state. All reads of one event-loop turn share one request, and a follower may have several requests open.
 * Reads that arrive later wait for the next request, because a read index is valid only for reads that began
 * before it was requested. The request carries the follower's term, so that the follower counts toward the
 * majority (docs/internals/raft.md#reads-through-a-follower).
 *
 * `bounded` reads use the same requests to prove how recent the state is (bounded-reads.ts). `local` reads
 * are served from the current state.
 */
import { invariant } from '../../../base/assert.ts';
import type { Millis } from '../../../base/clock.ts';
import { SequenceMap } from '../../../base/sequence-map.ts';
import type { RaftResult } from '../../../raft/contract/io.ts';
import type { LogIndex, MemberId, RequestRef } from '../../../raft/contract/types.ts';
import type { Raft } from '../../../raft/raft.ts';
import type { PeerMessageOf } from '../../../wire/messages/peer-protocol.ts';
import { readLevelName } from '../../../wire/messages/read-level.ts';
import type { LeaderView } from '../../contract/leader-view.ts';
import type { LoopDeps, NodeLoopOptions } from '../../contract/loop-types.ts';
import type { NodeMetrics } from '../../metrics/node-metrics.ts';
import { NEVER, type Timer, type TimerQueue } from '../../scheduling/timer-queue.ts';
import { MIN_SWEEP_LENGTH, RequestQueue } from '../requests/request-queue.ts';
import type { ReadRequest } from '../requests/request-table.ts';
import { BoundedReads } from './bounded-reads.ts';
import type { LongReads } from './long-reads.ts';
import type { ResponseThrottle } from './response-throttle.ts';
import { type ReadableStateMachine, type ReadResponses, StateReads } from './state-reads.ts';

const UNKNOWN_AGE = -1;

/** Who waits for a read index from this node's Raft core: its own clients, or a follower. */
type ReadIndexRequester = { readonly requestedAt: Millis } & (
  | { readonly type: 'clients'; readonly requests: readonly ReadRequest[] }
  | { readonly type: 'peer'; readonly peer: MemberId; readonly link: number | null; readonly batch: number }
);

/** A read index request that this follower has sent to the leader, and that has no response yet. */
interface PendingReadIndex {
  readonly peer: MemberId;
  readonly batch: number;
  readonly requestedAt: Millis;
  readonly requests: readonly ReadRequest[];
}

/**
 * Bounded-staleness reads stop waiting for a read index if the leader is unresponsive for this many heartbeat
 * intervals.
 */
const LEADER_TIMEOUT_HEARTBEATS = 2;

/** The most requests for a read index that a follower has open. Further reads wait for a response. */
export const MAX_OPEN_REQUESTS = 64;

/**
 * A follower waits 1 ms before its next request for every this many open ones. That keeps reads batched, and
 * spreads the requests over the round trip instead of using up the limit at its start:
 *
 *   round trip      below 1 ms   20 ms   60 ms   200 ms   1 s
 *   open requests   1            8       15      28       64
 *   interval        -            2 ms    4 ms    7 ms     16 ms
 */
const OPEN_REQUESTS_PER_DELAY_MS = 4;

interface ReadPathParts {
  readonly raft: Raft;
  readonly view: LeaderView;
  readonly deps: LoopDeps;
  readonly machine: ReadableStateMachine;
  readonly responses: ReadResponses;
  readonly timers: TimerQueue;
  readonly options: Pick<NodeLoopOptions, 'heartbeatMs' | 'meters'>;
}

export class ReadPath {
  readonly throttle: ResponseThrottle;
  readonly long: LongReads;
  readonly bounded: BoundedReads;
  readonly #raft: Raft;
  readonly #view: LeaderView;
  readonly #deps: LoopDeps;
  readonly #machine: ReadableStateMachine;
  readonly #state: StateReads;
  readonly #heartbeatMs: Millis;
  readonly #meters: NodeMetrics;

  /** Linearizable reads for which no read index has been requested yet. */
  readonly #unconfirmed = new RequestQueue<ReadRequest>();
  /** The open requests of this follower, the oldest first. All of them went to the current leader. */
  readonly #pending: PendingReadIndex[] = [];
  /** Reads that have their read index, and wait for this node to apply the log up to that index. */
  #confirmed: { readonly index: LogIndex; readonly requests: readonly ReadRequest[] }[] = [];
  /**
   * `#confirmed` lists the reads that wait for their read index to be applied. When it reaches this length,
   * timed-out reads are removed from it. Otherwise it would keep growing on a node that is far behind.
   */
  #sweepAtLength = MIN_SWEEP_LENGTH;
  readonly #requesters = new SequenceMap<ReadIndexRequester>();
  #nextRef: RequestRef = 1;
  #nextBatch: number;
  /**
   * Runs for one heartbeat interval after a request for a read index was rejected, and delays the next
   * request.
   */
  readonly #backoffTimer: Timer;
  /** Set while reads wait for the interval between two open requests. */
  readonly #intervalTimer: Timer;

  constructor({ raft, view, deps, machine, responses, timers, options }: ReadPathParts) {
    this.#backoffTimer = timers.add((now) => this.flush(now));
    this.#intervalTimer = timers.add((now) => this.flush(now));
    this.#raft = raft;
    this.#view = view;
    this.#nextBatch = view.firstBatch;
    this.#deps = deps;
    this.#machine = machine;
    this.#state = new StateReads({
      machine,
      responses,
      deps,
      resubmitRead: (...late) => this.#resubmitQueuedRead(...late),
    });
    this.throttle = this.#state.throttle;
    this.long = this.#state.long;
    this.#heartbeatMs = options.heartbeatMs;
    this.#meters = options.meters;
    this.bounded = new BoundedReads(
      {
        respond: (request, ageMs) => this.#respond(request, ageMs),
        rejectTooStale: (request, ageMs) => responses.rejectTooStale(request, ageMs),
        leaderTimeoutAt: () => this.#leaderTimeoutAt(),
      },
      timers,
    );
  }

  /** The number of read batches that wait for their read index to be applied. */
  get pendingCount(): number {
    return this.#confirmed.length;
  }

  /** When the oldest pending request for a read index was made; `NEVER` if there is none. */
  get oldestRequestAt(): Millis {
    return Math.min(
      this.#requesters.values()[0]?.requestedAt ?? NEVER,
      this.#pending[0]?.requestedAt ?? NEVER,
    );
  }

  /**
   * Accepts a read. `now` must be a clock reading from after the request arrived, because a bounded-staleness
   * read measures the age of the state at `now`.
   */
  admit(request: ReadRequest, now: Millis): void {
    const { level } = request;
    if (typeof level !== 'string') return this.bounded.admit(request, level.maxStalenessMs, now);
    if (level === 'local') return this.#respond(request, UNKNOWN_AGE);
    this.#unconfirmed.push(request);
  }

  /**
   * Whether the client is the cause of the read's delay: it does not consume its responses, or it has asked
   * for a revision that this node has not reached.
   */
  isDelayedByClient(request: ReadRequest): boolean {
    return this.throttle.isBlocked(request) || request.minRevision > this.#machine.revision;
  }

  /**
   * Handles a follower's request for a read index. The request may have been delayed for any time, so its
   * result proves nothing about the age of this node's state, and bounded reads do not learn of it.
   */
  onReadIndexRequest(peer: MemberId, { batch, term }: PeerMessageOf<'readIndex'>, now: Millis): void {
    if (!this.#view.isLeader) {
      return this.#deps.peers.send(peer, { type: 'readIndexResponse', batch, index: null });
    }
    const link = this.#view.linkIdOf(peer);
    const ref = this.#addRequester({ type: 'peer', peer, link, batch, requestedAt: now });
    this.#raft.step({ type: 'read', ref, awaitedBy: peer, peerTerm: term }, now);
  }

  /** Requests one read index for all reads that have arrived since the last request. */
  flush(now: Millis): void {
    const isWanted = this.bounded.needsReadIndex;
    if ((!isWanted && this.#unconfirmed.length === 0) || this.#backoffTimer.at !== NEVER) return;
    if (!this.#view.hasReachableLeader) return;
    const dueAt = this.#nextRequestAt(now);
    this.#intervalTimer.at = now < dueAt ? dueAt : NEVER;
    if (now < dueAt) return;
    const requests = this.#unconfirmed.takeAll();
    if (requests.length === 0 && !isWanted) return;
    this.bounded.onReadIndexRequested(now);
    const leader = this.#view.reachableLeader;
    if (leader !== null) return this.#askLeader(leader, requests, now);
    const ref = this.#addRequester({ type: 'clients', requests, requestedAt: now });
    this.#raft.step({ type: 'read', ref }, now);
  }

  /** Returns when the open requests allow another one; `NEVER` if that takes a response. */
  #nextRequestAt(now: Millis): Millis {
    const newest = this.#pending.at(-1);
    if (newest === undefined) return now;
    if (this.#pending.length >= MAX_OPEN_REQUESTS) return NEVER;
    return newest.requestedAt + Math.ceil(this.#pending.length / OPEN_REQUESTS_PER_DELAY_MS);
  }

  #askLeader(leader: MemberId, requests: readonly ReadRequest[], now: Millis): void {
    const batch = this.#nextBatch++;
    this.#pending.push({ peer: leader, batch, requestedAt: now, requests });
    if (this.#pending.length === MAX_OPEN_REQUESTS) this.#meters.readIndexLimitHits += 1;
    this.#deps.peers.send(leader, { type: 'readIndex', batch, term: this.#raft.term });
  }

  #addRequester(requester: ReadIndexRequester): RequestRef {
    const ref = this.#nextRef++;
    this.#requesters.set(ref, requester);
    return ref;
  }

  /** Handles the Raft core's response to a request for a read index. */
  onReadIndexSettled(settled: Extract<RaftResult, { type: 'readable' | 'unreadable' }>, now: Millis): void {
    const requester = this.#requesters.get(settled.ref);
    invariant(requester !== undefined, 'the Raft core must settle each read exactly once');
    this.#requesters.delete(settled.ref);
    const index = settled.type === 'readable' ? settled.index : null;
    if (requester.type === 'peer') {
      if (requester.link !== this.#view.linkIdOf(requester.peer)) return;
      this.#deps.peers.send(requester.peer, { type: 'readIndexResponse', batch: requester.batch, index });
    } else {
      this.#updateBoundedReads(requester.requestedAt, index, now);
      this.#respondOrRequeue(requester.requests, index, now);
    }
  }

  /**
   * Handles the leader's response to this node's request for a read index. `index` is null if the leader
   * rejected. The response also settles the earlier open requests, whose reads began earlier still.
   */
  onReadIndexResponse(peer: MemberId, batch: number, index: LogIndex | null, now: Millis): void {
    const position = this.#pending.findIndex((pending) => pending.peer === peer && pending.batch === batch);
    for (const { requestedAt, requests } of this.#pending.splice(0, position + 1)) {
      this.#updateBoundedReads(requestedAt, index, now);
      this.#respondOrRequeue(requests, index, now);
    }
  }

  #updateBoundedReads(requestedAt: Millis, index: LogIndex | null, now: Millis): void {
    if (index === null) this.bounded.onReadIndexFailed();
    else this.bounded.onReadIndexReceived(requestedAt, index, this.#machine.appliedIndex, now);
  }

  #respondOrRequeue(requests: readonly ReadRequest[], index: LogIndex | null, now: Millis): void {
    if (index !== null) return this.#respondOnceApplied(index, requests);
    for (const request of requests) this.#unconfirmed.push(request);
    this.#backoffTimer.at = now + this.#heartbeatMs;
  }

  #respondOnceApplied(index: LogIndex, requests: readonly ReadRequest[]): void {
    if (index > this.#machine.appliedIndex) this.#awaitApply(index, requests);
    else for (const request of requests) this.#respond(request, 0);
  }

  #awaitApply(index: LogIndex, requests: readonly ReadRequest[]): void {
    if (this.#confirmed.length >= this.#sweepAtLength) {
      this.#confirmed = this.#confirmed.filter((waiting) => waiting.requests.some(({ settled }) => !settled));
      this.#sweepAtLength = Math.max(MIN_SWEEP_LENGTH, 2 * this.#confirmed.length);
    }
    this.#confirmed.push({ index, requests });
  }

  #respond(request: ReadRequest, ageMs: Millis): void {
    this.#state.respond(request, readLevelName(request.level), ageMs);
  }

  /** Returns when bounded reads stop waiting for the leader, unless this node hears from it again. */
  #leaderTimeoutAt(): Millis {
    if (this.#view.isLeader) return Number.POSITIVE_INFINITY;
    if (this.#view.reachableLeader === null) return Number.NEGATIVE_INFINITY;
    return this.#raft.leaderHeardAt + LEADER_TIMEOUT_HEARTBEATS * this.#heartbeatMs;
  }

  /**
   * Requeues the reads of the open read index requests. Called when the leader has changed or disconnected,
   * because the requests may never get a response.
   */
  requeuePendingReads(): void {
    for (const { requests } of this.#pending.splice(0)) {
      for (const request of requests) this.#unconfirmed.push(request);
      this.bounded.onReadIndexFailed();
    }
    this.#backoffTimer.at = NEVER;
    this.bounded.onLeaderChanged();
  }

  peerDown(peer: MemberId): void {
    if (this.#pending[0]?.peer === peer) this.requeuePendingReads();
    else this.bounded.onLeaderChanged();
  }

  /** Serves the reads that were waiting for the entries that have just been applied. */
  applied(now: Millis): void {
    const { appliedIndex: applied } = this.#machine;
    this.bounded.applied(applied, now);
    if (this.#confirmed.length > 0) {
      const due = this.#confirmed.filter((waiting) => waiting.index <= applied);
      this.#confirmed = this.#confirmed.filter((waiting) => waiting.index > applied);
      for (const { requests } of due) for (const request of requests) this.#respond(request, 0);
    }
    this.#state.onApplied(now);
  }

  /**
   * Serves a read that was queued. A bounded-staleness read goes through `admit` again, because this node's
   * state may meanwhile have become older than the read allows.
   */
  #resubmitQueuedRead(request: ReadRequest, now: Millis): void {
    if (typeof request.level !== 'string') this.admit(request, now);
    else this.#respond(request, request.level === 'local' ? UNKNOWN_AGE : 0);
  }

  /** Rejects the reads that wait for a read index. Called when there has been no leader for too long. */
  failWithNoQuorum(reject: (request: ReadRequest) => void): void {
    this.requeuePendingReads();
    for (const request of this.#unconfirmed.takeAll()) reject(request);
  }
}
