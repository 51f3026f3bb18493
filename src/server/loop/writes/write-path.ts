/**
 * The path of a write from admission to response:
 *
 *   admitted ─┬─ this node leads ────────► proposed ──► appended (term, index, ordinal) ──► applied: completed
 *             ├─ another node leads ─────► forwarded ─► appended                            overwritten: routed again
 *             └─ neither is possible ────► held ──────► routed again when that changes
 *
 * One entry holds many writes, and a write's ordinal is its position within the entry. Nothing here waits for
 * the commit: the Raft core releases only committed entries to applier.ts, which passes each response to the
 * write that waits at that position (appended-writes.ts).
 *
 * If an entry of another term took the write's position, the write is known to be lost, and routing it again
 * is safe. If the leader disconnects before it reports a position, the write may or may not be in the log,
 * and the client gets the outcome `unknown` (Raft dissertation, section 6.3).
 *
 * A write that is held or routed again may be overtaken. The state machine restores the order that a client
 * needs (kv/sessions/session-operations.ts).
 */
import { invariant } from '../../../base/assert.ts';
import type { Millis } from '../../../base/clock.ts';
import { SequenceMap } from '../../../base/sequence-map.ts';
import type { Operation } from '../../../kv/contract/operation-and-query-types.ts';
import { quotaWeightOf } from '../../../kv/contract/principal.ts';
import type { RaftResult } from '../../../raft/contract/io.ts';
import type { LogIndex, MemberId, RequestRef, Term } from '../../../raft/contract/types.ts';
import type { Raft } from '../../../raft/raft.ts';
import type { ErrorCode } from '../../../wire/errors.ts';
import type { ForwardResult, PeerMessageOf } from '../../../wire/messages/peer-protocol.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';
import { isExpiry, isRenewal } from '../../../wire/operations/write-priority.ts';
import type { LeaderView } from '../../contract/leader-view.ts';
import { type LoopDeps, notLeaderResult } from '../../contract/loop-types.ts';
import { FairQueue } from '../../scheduling/fair-queue.ts';
import { IMMEDIATELY, NEVER, type Timer, type TimerQueue } from '../../scheduling/timer-queue.ts';
import type { ClusterClock } from '../leader/cluster-clock.ts';
import type { RealTimeRecorder } from '../leader/real-time-recorder.ts';
import { RequestQueue } from '../requests/request-queue.ts';
import type { WriteRequest } from '../requests/request-table.ts';
import { AppendedWrites } from './appended-writes.ts';
import { LongWrites, mayAffectManyKeys, proposalCostBytes } from './long-writes.ts';
import type { InboundBatch, Proposal } from './proposal.ts';
import { RenewalBatcher } from './renewal-batcher.ts';
import type { WritePathOptions, WriteResponses } from './write-batches.ts';
import * as batches from './write-batches.ts';
import { WriteForwarder } from './write-forwarder.ts';

const OVERLOADED = 'the leader has too many uncommitted writes';
const POSITION_TOO_LATE = 'the log entry was applied before the leader acknowledged the forwarded write';
const POSITION_WRONG = 'the leader returned an out-of-range write position';
const STALE_LINK = 'the leader may have closed its connection while this process was paused';

/** Peers close a connection that is silent for this many heartbeats (transport/peers/link-tuning.ts). */
const STALE_LINK_HEARTBEATS = 10;
/** How long a resumed node needs to read its sockets, in heartbeat intervals. The Raft core allows the same. */
const RESUME_HEARTBEATS = 3;

interface WritePathParts {
  readonly raft: Raft;
  readonly view: LeaderView;
  readonly clock: ClusterClock;
  readonly realTime: RealTimeRecorder;
  readonly deps: LoopDeps;
  readonly responses: WriteResponses;
  readonly timers: TimerQueue;
  readonly options: WritePathOptions;
}

export class WritePath {
  readonly #raft: Raft;
  readonly #view: LeaderView;
  readonly #clock: ClusterClock;
  readonly #realTime: RealTimeRecorder;
  readonly #deps: LoopDeps;
  readonly #responses: WriteResponses;
  readonly #options: WritePathOptions;

  /** The writes that this node, as the leader, has yet to pass to the Raft core. */
  readonly #proposals = new FairQueue<Proposal>({
    principalOf: ({ encoded }) => batches.queuePrincipalOf(encoded),
    weightOf: ({ encoded }) => quotaWeightOf(this.#options.weights, encoded.principal),
    ownerOf: batches.senderOf,
    bytesOf: proposalCostBytes,
    onDequeued: (proposal) => this.#longWrites.onDequeued(proposal),
    hasPriority: ({ hasPriority }) => hasPriority,
    isObsolete: ({ origin }) => origin.type === 'client' && origin.request.settled,
    staysWith: batches.areInSameBatch,
  });
  readonly #renewals: RenewalBatcher;
  /** The held writes, which can be neither proposed nor forwarded at present. */
  readonly #waiting = new RequestQueue<WriteRequest>();
  /** Set while a rejected write waits for its retry. */
  readonly #retryTimer: Timer;
  /** Set while no write is forwarded, because this process has just resumed (`onPaused`). */
  readonly #resumeTimer: Timer;
  /** The time of the last `flush`, which every turn calls. Infinity before the first turn. */
  #flushedAt: Millis = Number.POSITIVE_INFINITY;
  #nextRef: RequestRef = 1;
  /**
   * The proposals that the Raft core has not appended or rejected yet, by `ref`, as one list for each entry.
   */
  readonly #proposed = new SequenceMap<readonly (readonly Proposal[])[]>();
  readonly #longWrites: LongWrites;
  readonly #forwarding: WriteForwarder;
  /** Writes with a position in the log, until they are applied. */
  readonly appended: AppendedWrites;

  constructor({ raft, view, clock, realTime, deps, responses, timers, options }: WritePathParts) {
    this.#retryTimer = timers.add(() => this.routeWaiting());
    this.#resumeTimer = timers.add(() => this.routeWaiting());
    this.#renewals = new RenewalBatcher({
      machine: options.machine,
      clock,
      timers,
      propose: (renewals) => this.#proposals.pushAll(renewals),
    });
    this.#raft = raft;
    this.#view = view;
    this.#clock = clock;
    this.#realTime = realTime;
    this.#deps = deps;
    this.#responses = responses;
    this.#options = options;
    this.#longWrites = new LongWrites(options.machine, view, deps.scheduler);
    this.#forwarding = new WriteForwarder(deps, options, view.firstBatch);
    this.appended = new AppendedWrites({
      respond: (request, term, response) => responses.respond(request, term, response),
      lost: (requests) => this.#retryLost(requests),
      missed: (request) => this.#failWithUnknownOutcome(request, 'UNAVAILABLE', POSITION_TOO_LATE),
      missingFromEntry: (requests, by) => {
        for (const request of requests) this.#failWithUnknownOutcome(request, 'INTERNAL', POSITION_WRONG);
        // Close the connection to the faulty leader, as after any invalid frame.
        deps.peers.send(by, { type: 'reject', code: 'FRAME_INVALID', message: POSITION_WRONG });
      },
    });
  }

  /**
   * The number of proposals that are not in the log yet, plus the forwarded batches that the leader has not
   * acknowledged.
   */
  get pendingCount(): number {
    return (
      this.#proposals.length + this.#renewals.size + this.#proposed.size + this.#forwarding.inFlightCount
    );
  }

  /**
   * Queues a client's write as a proposal if this node leads, forwards it to the leader, or holds it until
   * either is possible. Every earlier attempt must be known to have failed, or it could be applied twice.
   */
  route(request: WriteRequest): void {
    if (request.settled) return;
    invariant(!request.mayApply, 'a write that may still take effect must not be routed again');
    if (this.#view.isLeader) {
      this.#enqueueProposal(
        this.#longWrites.toProposal({ type: 'client', request }, request),
        request.maxDelayMs,
      );
    } else if (this.#resumeTimer.at !== NEVER) {
      this.#holdWrite(request, STALE_LINK);
    } else if (this.#view.reachableLeader !== null) {
      this.#forwarding.push(request);
    } else {
      this.#holdWrite(
        request,
        this.#view.leader === null ? 'there is no leader' : 'the leader is not connected',
      );
    }
  }

  #holdWrite(request: WriteRequest, reason: string): void {
    if (this.#waiting.length === 0) this.#deps.explain?.({ about: 'writes' }, `writes blocked: ${reason}`);
    this.#waiting.push(request);
  }

  /**
   * Proposes an operation that the leader creates itself. No client waits for the operation, and it is never
   * retried.
   */
  proposeInternal(operation: Operation, onAppended: (index: LogIndex | null) => void = () => {}): void {
    const encoded = batches.toInternalRequest(operation);
    // Renewals that have already arrived must precede the expiry in the log, so that their leases survive it.
    if (isExpiry(encoded.operation)) this.#renewals.release();
    this.#proposals.push({
      origin: { type: 'own', onAppended },
      encoded,
      mayTakeLong: mayAffectManyKeys(encoded.operation),
      keys: 0,
      hasPriority: true,
    });
  }

  #enqueueProposal(proposal: Proposal, maxDelayMs: Millis): void {
    if (isRenewal(proposal.encoded.operation)) this.#renewals.add(proposal, maxDelayMs);
    else this.#proposals.push(proposal);
  }

  /**
   * Suspends forwarding after a long pause of this process. The leader has probably closed its connection,
   * and this node learns that only after it has read all earlier messages. A write that it forwarded before
   * then would fail with an unknown outcome. Further pauses do not extend the wait, or they could starve
   * the writes.
   *
   * The node keeps its connections, because they are still open if all nodes were paused together.
   */
  onPaused(now: Millis): void {
    const { heartbeatMs } = this.#options;
    // The reported length of a pause omits the planned sleep, which on a follower is an election timeout.
    if (now - this.#flushedAt < STALE_LINK_HEARTBEATS * heartbeatMs) return;
    this.#resumeTimer.runBy(now + RESUME_HEARTBEATS * heartbeatMs);
    for (const request of this.#forwarding.takeWaiting()) this.#holdWrite(request, STALE_LINK);
  }

  /** Routes the held writes again, including the renewals that this node has batched as the leader. */
  onLeadershipChanged(): void {
    this.#renewals.release();
    this.routeWaiting();
  }

  /**
   * Routes all held writes again. Called when the leader or the connection to it has changed, and by timers.
   */
  routeWaiting(): void {
    this.#retryTimer.at = NEVER;
    for (const request of this.#waiting.takeAll()) this.route(request);
  }

  acceptForwarded(peer: MemberId, { batch, requests, maxDelayMs }: PeerMessageOf<'forward'>): void {
    const inbound = batches.createInboundBatch(peer, this.#view.linkIdOf(peer), batch, requests);
    if (!this.#view.isLeader) {
      const count = `rejected ${requests.length} forwarded writes`;
      this.#deps.explain?.(
        { about: 'writes', peer },
        `${count}: this node is not the leader (batch ${batch})`,
      );
    }
    const proposals: Proposal[] = [];
    requests.forEach((request, slot) => {
      const rejection = this.#options.checkForwarded(request);
      if (rejection !== null) {
        const { code, message } = rejection;
        return this.#recordForwardResult(inbound, slot, {
          accepted: false,
          code,
          message,
          outcome: 'not-applied',
        });
      }
      if (!this.#view.isLeader) return this.#recordForwardResult(inbound, slot, notLeaderResult());
      proposals.push(this.#longWrites.toProposal({ type: 'peer', batch: inbound, slot }, request));
    });
    // The leader reports the positions of a batch in one message, so its writes must enter the log together.
    // They get priority only if all of them have it.
    const hasPriority = proposals.every((proposal) => proposal.hasPriority);
    for (const proposal of proposals) this.#enqueueProposal({ ...proposal, hasPriority }, maxDelayMs);
  }

  /**
   * Passes the queued writes to the Raft core if this node leads, or else forwards them to the leader. The
   * writes of many clients share one log entry or one message.
   */
  flush(now: Millis): void {
    this.#flushedAt = now;
    this.#longWrites.settleApplied(now);
    if (this.#proposals.length > 0) this.#flushProposals(now);
    if (this.#forwarding.hasWaiting) this.#flushForwarded(now);
  }

  #flushForwarded(now: Millis): void {
    const leader = this.#view.reachableLeader;
    if (leader !== null) return this.#forwarding.send(leader);
    for (const request of this.#forwarding.takeWaiting()) {
      this.#retryLater(request, now, 'the leader is not connected');
    }
  }

  #flushProposals(now: Millis): void {
    if (!this.#view.isLeader) {
      for (const proposal of this.#proposals.takeAll()) this.#rerouteOrReject(proposal, now);
      return;
    }
    const { maxProposedBytes, maxEntryBytes, weights } = this.#options;
    const budgetBytes = this.#longWrites.budgetBytes(maxProposedBytes - this.#raft.uncommittedBytes);
    const proposals = this.#takeProposals(budgetBytes);
    if (proposals.length === 0) return;
    const groups = batches.groupIntoEntries(proposals, maxEntryBytes);
    const ref = this.#nextRef++;
    const stamp = this.#clock.stamp(now);
    this.#proposed.set(ref, groups);
    const timed = this.#realTime.next(now, stamp);
    const payloads = batches.encodeProposals(groups, stamp, weights, timed);
    const { lastIndex } = this.#raft;
    this.#raft.step({ type: 'propose', ref, payloads, awaitedBy: batches.forwardingPeersOf(proposals) }, now);
    if (this.#raft.lastIndex > lastIndex) this.#realTime.recordAppended(now, stamp, timed?.realTime);
  }

  /**
   * Dequeues the next writes, and rejects those for which disk space or memory is too low. If space were
   * checked on arrival instead, a long queue of accepted writes could overfill the store.
   */
  #takeProposals(budgetBytes: number): readonly Proposal[] {
    const accepted: Proposal[] = [];
    // Continue until a write is accepted. If none is proposed, no commit triggers the next flush, and the
    // rest of the queue would keep waiting.
    while (accepted.length === 0) {
      const taken = this.#proposals.take(budgetBytes, this.#longWrites.mustWait);
      if (taken.length === 0) break;
      for (const proposal of taken) {
        const encoded = this.#options.checkSpace(proposal.encoded);
        if (typeof encoded === 'string') this.#reject(proposal, 'NO_SPACE', encoded);
        else accepted.push(encoded === proposal.encoded ? proposal : { ...proposal, encoded });
      }
    }
    return accepted;
  }

  /** Handles the Raft core's response to a proposal: its position in the log, or a rejection. */
  onProposalSettled(settled: Extract<RaftResult, { type: 'proposed' | 'rejected' }>, now: Millis): void {
    const groups = this.#proposed.get(settled.ref);
    invariant(groups !== undefined, 'the Raft core must settle each proposal exactly once');
    this.#proposed.delete(settled.ref);
    groups.forEach((group, offset) => {
      if (settled.type === 'proposed') {
        this.#longWrites.recordAppended(group, settled.term, settled.first + offset);
      }
      group.forEach((proposal, ordinal) => {
        if (settled.type === 'proposed') {
          this.#onAppended(proposal, settled.term, settled.first + offset, ordinal);
        } else if (settled.reason === 'overloaded') {
          this.#reject(proposal, 'OVERLOADED', OVERLOADED);
        } else {
          this.#rerouteOrReject(proposal, now);
        }
      });
    });
  }

  #onAppended({ origin }: Proposal, term: Term, index: LogIndex, ordinal: number): void {
    if (origin.type === 'own') origin.onAppended(index);
    else if (origin.type === 'client') this.#trackAppendedWrite(origin.request, term, index, ordinal, null);
    else this.#recordForwardResult(origin.batch, origin.slot, { accepted: true, term, index, ordinal });
  }

  /** Makes a write wait for its entry. `by` is the leader that reported the position; null for this node. */
  #trackAppendedWrite(
    request: WriteRequest,
    term: Term,
    index: LogIndex,
    ordinal: number,
    by: MemberId | null,
  ): void {
    request.mayApply = true;
    this.appended.add(request, term, index, ordinal, by);
  }

  /** Routes lost writes again. A write is lost if its entry can never commit. */
  #retryLost(requests: readonly WriteRequest[]): void {
    const text = `retrying ${requests.length} writes: another leader overwrote their log entries`;
    this.#deps.explain?.({ about: 'writes' }, text);
    for (const request of requests) {
      request.mayApply = false;
      this.route(request);
    }
  }

  /** Handles the leader's response to a batch that this node has forwarded. */
  onForwardResponse(peer: MemberId, batch: number, results: readonly ForwardResult[], now: Millis): void {
    const requests = this.#forwarding.completeBatch(peer, batch);
    if (requests === null) return;
    requests.forEach((request, slot) => {
      if (request.settled) return;
      const result = results[slot];
      if (result === undefined) {
        return this.#failWithUnknownOutcome(request, 'INTERNAL', "the leader's response is missing a write");
      }
      if (result.accepted) {
        return this.#trackAppendedWrite(request, result.term, result.index, result.ordinal, peer);
      }
      request.mayApply = result.outcome === 'unknown';
      // NO_QUORUM means that the peer does not lead or is transferring leadership, so a later attempt may
      // succeed.
      if (result.code !== 'NO_QUORUM' || request.mayApply) {
        return this.#responses.failed(request, result.code, result.message, result.outcome);
      }
      if (peer === this.#view.leader) this.#retryLater(request, now, result.message);
      else this.route(request);
    });
  }

  /**
   * Fails the pending writes that were forwarded to `peer`, with the outcome `unknown`. Called when the
   * connection has closed or the peer's runtime has stopped.
   */
  peerDown(peer: MemberId): void {
    // The stale connection is gone, so writes may use the next one as soon as it is up.
    if (peer === this.#view.leader && this.#resumeTimer.at !== NEVER) this.#resumeTimer.runBy(IMMEDIATELY);
    const message = `lost the connection to leader ${nodeNameOf(peer)} before it responded`;
    for (const request of this.#forwarding.abandonBatches(peer)) {
      this.#failWithUnknownOutcome(request, 'UNAVAILABLE', message);
    }
  }

  /** Fails the open writes of this node with NO_QUORUM. Called when there has been no leader for too long. */
  failWithNoQuorum(message: string, now: Millis): void {
    for (const request of this.#waiting.takeAll()) {
      this.#responses.failed(request, 'NO_QUORUM', message, 'not-applied');
    }
    for (const request of this.appended.takeAll()) {
      this.#failWithUnknownOutcome(request, 'NO_QUORUM', message);
    }
    this.#flushForwarded(now);
  }

  #reject(proposal: Proposal, code: ErrorCode, message: string): void {
    this.#deps.explain?.({ about: 'writes' }, `write rejected with ${code}: ${message}`);
    if (proposal.origin.type === 'client') {
      this.#responses.failed(proposal.origin.request, code, message, 'not-applied');
    } else if (proposal.origin.type === 'peer') {
      const { batch, slot } = proposal.origin;
      this.#recordForwardResult(batch, slot, { accepted: false, code, message, outcome: 'not-applied' });
    } else {
      proposal.origin.onAppended(null);
    }
  }

  /**
   * Handles a proposal that this node cannot append, because it has lost or is transferring leadership. A
   * write of this node's own client is retried. A forwarded write is rejected, so that the forwarding node
   * retries it.
   */
  #rerouteOrReject(proposal: Proposal, now: Millis): void {
    if (proposal.origin.type === 'client') {
      // During a leadership transfer this node still leads but accepts no proposals, so the write must wait.
      if (this.#view.isLeader) {
        this.#retryLater(proposal.origin.request, now, 'leadership transfer in progress');
      } else {
        this.route(proposal.origin.request);
      }
    } else if (proposal.origin.type === 'peer') {
      this.#recordForwardResult(proposal.origin.batch, proposal.origin.slot, notLeaderResult());
    } else {
      proposal.origin.onAppended(null);
    }
  }

  #retryLater(request: WriteRequest, now: Millis, reason: string): void {
    if (request.settled) return;
    this.#holdWrite(request, reason);
    this.#retryTimer.runBy(now + this.#options.heartbeatMs);
  }

  #failWithUnknownOutcome(request: WriteRequest, code: ErrorCode, message: string): void {
    this.#responses.failed(request, code, message, 'unknown');
  }

  /**
   * Records the result of one forwarded write, and responds to the peer once its whole batch has results. If
   * the connection has closed since the batch arrived, the peer no longer waits for the response
   * (`peerDown`).
   */
  #recordForwardResult(inbound: InboundBatch, slot: number, result: ForwardResult): void {
    const { peer, link, batch } = inbound;
    const results = batches.recordResult(inbound, slot, result);
    if (results === null || link !== this.#view.linkIdOf(peer)) return;
    this.#deps.peers.send(peer, { type: 'forwarded', batch, results });
  }
}
