/**
 * The path of a write from admission to answer:
 *
 *   admitted ─┬─ this node leads ────────► proposed ──► placed (term, index, ordinal) ──► applied: answered
 *             ├─ another node leads ─────► forwarded ─► placed                            overwritten: routed again
 *             └─ no reachable leader ────► waiting ───► routed again when that changes
 *
 * If an entry of another term took the write's position, the write is known to be lost, and routing it again is safe.
 * If the leader disconnects before it reports a position, the write may or may not be in the log, and the client gets
 * the outcome `unknown` (Raft dissertation, section 6.3).
 */
import type { Raft } from '../../raft/raft.ts';
import { weightOf } from '../../kv/contract/caller.ts';
import type { Operation } from '../../kv/contract/operation.ts';
import { SequenceMap } from '../../kv/tables/sequence-map.ts';
import type { Settled } from '../../raft/contract/io.ts';
import type { LogIndex, MemberId, Millis, Ref, Term } from '../../raft/contract/types.ts';
import type { EncodedRequest } from '../../wire/log/envelope.ts';
import type { ErrorCode } from '../../wire/errors.ts';
import { nameOf } from '../../wire/names/member-id.ts';
import type { ForwardResult } from '../../wire/messages/peer-protocol.ts';
import { isExpiry } from '../../wire/operations/write-priority.ts';
import type { ClusterClock } from '../leader/cluster-clock.ts';
import { FairQueue } from '../scheduling/fair-queue.ts';
import { Forwarding } from './forwarding.ts';
import type { LeaderView } from '../contract/leader-view.ts';
import { costBytes, LongWrites, mayTakeLong } from './long-writes.ts';
import type { LoopPorts } from '../contract/loop-io.ts';
import { PlacedWrites } from './placed-writes.ts';
import { Renewals } from './renewals.ts';
import type { WriteRequest } from '../contract/requests.ts';
import { WaitingList } from '../contract/waiting-list.ts';
import * as batches from './write-batches.ts';
import type { WriteAnswers, WritePathOptions } from './write-batches.ts';
import type { InboundBatch, Origin, Proposal } from './proposal.ts';

const OVERLOADED = 'the leader has too many writes that are not committed yet';
const MISSED = "the write's entry was applied before the leader reported its position";
const MISPLACED = 'the leader reported a position for a write that its entry does not have';

interface WritePathParts {
  readonly raft: Raft;
  readonly view: LeaderView;
  readonly clock: ClusterClock;
  readonly ports: LoopPorts;
  readonly answers: WriteAnswers;
  readonly options: WritePathOptions;
}

export class WritePath {
  readonly #raft: Raft;
  readonly #view: LeaderView;
  readonly #clock: ClusterClock;
  readonly #ports: LoopPorts;
  readonly #answers: WriteAnswers;
  readonly #options: WritePathOptions;

  readonly #proposals = new FairQueue<Proposal>({
    callerOf: ({ encoded }) => batches.callerOf(encoded),
    weightOf: ({ encoded }) => weightOf(this.#options.weights, encoded.caller),
    ownerOf: batches.ownerOf,
    bytesOf: costBytes,
    goesAhead: batches.goesAhead,
    isOver: ({ origin }) => origin.type === 'client' && origin.request.settled,
    goesWith: batches.areAnsweredTogether,
  });
  readonly #renewals = new Renewals();
  readonly #waiting = new WaitingList<WriteRequest>();
  #retryAt: Millis = Number.POSITIVE_INFINITY;
  #nextRef: Ref = 1;
  readonly #proposed = new SequenceMap<readonly (readonly Proposal[])[]>();
  readonly #long: LongWrites;
  readonly #forwarding: Forwarding;
  /** Writes with a position in the log, until they are applied. */
  readonly placed: PlacedWrites;

  constructor({ raft, view, clock, ports, answers, options }: WritePathParts) {
    this.#raft = raft;
    this.#view = view;
    this.#clock = clock;
    this.#ports = ports;
    this.#answers = answers;
    this.#options = options;
    this.#long = new LongWrites(options.machine, view);
    this.#forwarding = new Forwarding(ports, options, view.firstBatch);
    this.placed = new PlacedWrites({
      answered: (request, term, reply) => answers.written(request, term, reply),
      lost: (requests) => this.#again(requests),
      missed: (request) => this.#unknown(request, 'UNAVAILABLE', MISSED),
      misplaced: (requests, by) => {
        for (const request of requests) this.#unknown(request, 'INTERNAL', MISPLACED);
        // Close the connection to the faulty leader, as after any invalid frame.
        ports.toPeer(by, { type: 'refuse', code: 'FRAME_INVALID', message: MISPLACED });
      },
    });
  }

  /** When the loop must run next, to retry waiting writes or to propose collected renewals. */
  get wakeAt(): Millis {
    return Math.min(
      this.#waiting.length > 0 ? this.#retryAt : Number.POSITIVE_INFINITY,
      this.#renewals.dueAt,
    );
  }

  /**
   * The number of proposals that are not in the log yet, plus the forwarded batches that the leader has not answered.
   */
  get unanswered(): number {
    return this.#proposals.length + this.#renewals.size + this.#proposed.size + this.#forwarding.unanswered;
  }

  /**
   * Queues the write as a proposal if this node leads, forwards it to the leader, or holds it until either is possible.
   */
  route(request: WriteRequest): void {
    if (request.settled) return;
    if (this.#mayBeOvertaken) {
      this.#hold(request, 'a write that an earlier leader accepted may have to be repeated first');
    } else if (this.#view.isLeader) {
      this.#offer({ type: 'client', request }, request);
    } else if (this.#view.reachableLeader !== null) {
      this.#forwarding.push(request);
    } else {
      this.#hold(request, this.#view.leader === null ? 'there is no leader' : 'the leader is not connected');
    }
  }

  #hold(request: WriteRequest, reason: string): void {
    if (this.#waiting.length === 0) this.#ports.explain?.({ about: 'writes' }, `writes wait: ${reason}`);
    this.#waiting.push(request);
  }

  /**
   * Whether new writes must wait to preserve the order of writes. A pending write from an earlier term may turn out to
   * be lost, and must then be proposed again before newer writes. The wait ends when an entry of the current term is
   * applied.
   */
  get #mayBeOvertaken(): boolean {
    return this.placed.hasOlderThan(this.#view.term);
  }

  /**
   * Proposes an operation that the leader creates itself. No client waits for the operation, and it is never retried.
   */
  proposeOwn(operation: Operation, placed: (index: LogIndex | null) => void = () => {}): void {
    const encoded = batches.ownRequest(operation);
    if (isExpiry(encoded.operation)) this.#proposals.pushAll(this.#renewals.takeAll());
    const isLast = mayTakeLong(encoded.operation);
    this.#proposals.push({ origin: { type: 'own', placed }, encoded, mayTakeLong: isLast, keys: 0 });
  }

  #offer(origin: Origin, encoded: EncodedRequest): void {
    const isLast = mayTakeLong(encoded.operation);
    const keys = isLast ? this.#long.keysOf(encoded.operation) : 0;
    const proposal = { origin, encoded, mayTakeLong: isLast, keys };
    const full = this.#options.lacksSpace(encoded.operation);
    if (full !== null) return this.#refuse(proposal, 'NO_SPACE', full);
    if (!this.#renewals.hold(proposal)) this.#proposals.push(proposal);
  }

  /** Routes all held writes again. Called when the leader or the connection to it has changed, and on retry. */
  routeWaiting(): void {
    this.#retryAt = Number.POSITIVE_INFINITY;
    for (const request of this.#waiting.takeAll()) this.route(request);
  }

  /**
   * Accepts a batch of writes that a peer has forwarded. The caller has validated them, and has replaced each invalid
   * write with its refusal (a `ForwardResult`).
   */
  acceptForwarded(
    peer: MemberId,
    batch: number,
    requests: readonly (EncodedRequest | ForwardResult)[],
  ): void {
    const inbound = batches.openBatch(peer, this.#view.linkTo(peer), batch, requests);
    if (!this.#view.isLeader) {
      const count = `${requests.length} writes of the peer refused`;
      this.#ports.explain?.({ about: 'writes', peer }, `${count}: this node does not lead (batch ${batch})`);
    }
    requests.forEach((request, slot) => {
      if ('accepted' in request) return this.#resolveSlot(inbound, slot, request);
      if (!this.#view.isLeader) return this.#resolveSlot(inbound, slot, batches.notLeading());
      this.#offer({ type: 'peer', batch: inbound, slot }, request);
    });
  }

  /**
   * Passes the queued writes to the Raft core if this node leads, or else forwards them to the leader. The writes of
   * many clients share one log entry or one message.
   */
  flush(now: Millis): void {
    if (now >= this.#retryAt) this.routeWaiting();
    this.#flushProposals(now);
    this.#flushForwarded(now);
  }

  #flushForwarded(now: Millis): void {
    const leader = this.#mayBeOvertaken ? null : this.#view.reachableLeader;
    if (leader !== null) return this.#forwarding.send(leader);
    for (const request of this.#forwarding.takeWaiting())
      this.#wait(request, now, 'the leader is not connected');
  }

  #flushProposals(now: Millis): void {
    this.#proposals.pushAll(this.#renewals.take(now));
    if (this.#proposals.length === 0) return;
    if (!this.#view.isLeader) {
      for (const proposal of this.#proposals.takeAll()) this.#turnAway(proposal, now);
      return;
    }
    const { proposedBytesMax, entryBytesMax, weights } = this.#options;
    const roomBytes = this.#long.isUnderWay ? 0 : proposedBytesMax - this.#raft.uncommittedBytes;
    const proposals = this.#proposals.take(roomBytes);
    if (proposals.length === 0) return;
    const groups = batches.asEntries(proposals, entryBytesMax);
    const ref = this.#nextRef++;
    const stamp = this.#clock.stamp(now);
    this.#proposed.set(ref, groups);
    const payloads = groups.map((group) => batches.entryOf(group, stamp, weights));
    this.#raft.step({ type: 'propose', ref, payloads, awaitedBy: batches.peersOf(proposals) }, now);
  }

  /** Handles the Raft core's answer to a proposal: its position in the log, or a refusal. */
  proposalSettled(settled: Extract<Settled, { type: 'proposed' | 'refused' }>, now: Millis): void {
    const groups = this.#proposed.get(settled.ref);
    if (groups === undefined) throw new Error(`the core settled proposal ${settled.ref}, which nobody made`);
    this.#proposed.delete(settled.ref);
    groups.forEach((group, offset) => {
      if (settled.type === 'proposed') this.#long.placed(group, settled.term, settled.first + offset);
      group.forEach((proposal, ordinal) => {
        if (settled.type === 'proposed') {
          this.#place(proposal, settled.term, settled.first + offset, ordinal);
        } else if (settled.reason === 'overloaded') {
          this.#refuse(proposal, 'OVERLOADED', OVERLOADED);
        } else {
          this.#turnAway(proposal, now);
        }
      });
    });
  }

  #place({ origin }: Proposal, term: Term, index: LogIndex, ordinal: number): void {
    if (origin.type === 'own') origin.placed(index);
    else if (origin.type === 'client') this.#await(origin.request, term, index, ordinal, null);
    else this.#resolveSlot(origin.batch, origin.slot, { accepted: true, term, index, ordinal });
  }

  #await(request: WriteRequest, term: Term, index: LogIndex, ordinal: number, by: MemberId | null): void {
    request.mayApply = true;
    this.placed.add(request, term, index, ordinal, by);
  }

  /**
   * Routes lost writes again, ahead of newer writes that are waiting. A write is lost if its entry can never commit.
   */
  #again(requests: readonly WriteRequest[]): void {
    if (requests.length > 0) {
      const text = `${requests.length} writes are retried: another leader overwrote their log entries`;
      this.#ports.explain?.({ about: 'writes' }, text);
    }
    const waiting = this.#waiting.takeAll();
    for (const request of requests) request.mayApply = false;
    for (const request of [...requests, ...waiting]) this.route(request);
  }

  /** Handles the leader's answer to a batch that this node has forwarded. */
  forwardAnswered(peer: MemberId, batch: number, results: readonly ForwardResult[], now: Millis): void {
    this.#forwarding.answered(peer, batch)?.forEach((request, slot) => {
      if (request.settled) return;
      const result = results[slot];
      if (result === undefined)
        return this.#unknown(request, 'INTERNAL', 'the answer of the leader lacks a write');
      if (result.accepted) return this.#await(request, result.term, result.index, result.ordinal, peer);
      request.mayApply = result.outcome === 'unknown';
      if (result.code === 'NO_QUORUM' && !request.mayApply) this.#wait(request, now, result.message);
      else this.#answers.failed(request, result.code, result.message, result.outcome);
    });
  }

  /**
   * Fails the unanswered writes that were forwarded to `peer`, with the outcome `unknown`. Called when the connection
   * has closed or the peer's core has stopped.
   */
  peerDown(peer: MemberId): void {
    const message = `the connection to the leader ${nameOf(peer)} was lost before it answered`;
    for (const request of this.#forwarding.lost(peer)) this.#unknown(request, 'UNAVAILABLE', message);
  }

  /** Fails the open writes of this node with NO_QUORUM. Called when there has been no leader for too long. */
  noQuorum(message: string, now: Millis): void {
    for (const request of this.#waiting.takeAll())
      this.#answers.failed(request, 'NO_QUORUM', message, 'not-applied');
    for (const request of this.placed.takeAll()) this.#unknown(request, 'NO_QUORUM', message);
    this.#flushForwarded(now);
  }

  #refuse(proposal: Proposal, code: ErrorCode, message: string): void {
    this.#ports.explain?.({ about: 'writes' }, `write refused with ${code}: ${message}`);
    if (proposal.origin.type === 'client') {
      this.#answers.failed(proposal.origin.request, code, message, 'not-applied');
    } else if (proposal.origin.type === 'peer') {
      const { batch, slot } = proposal.origin;
      this.#resolveSlot(batch, slot, { accepted: false, code, message, outcome: 'not-applied' });
    } else {
      proposal.origin.placed(null);
    }
  }

  /**
   * Handles a proposal that this node cannot append, because it has lost or is transferring leadership. A write of this
   * node's own client is retried, ahead of that client's later writes. A forwarded write is refused, so that the
   * forwarding node retries it.
   */
  #turnAway(proposal: Proposal, now: Millis): void {
    if (proposal.origin.type === 'client') {
      // During a leadership transfer this node still leads but accepts no proposals, so the write must wait.
      if (this.#view.isLeader) this.#wait(proposal.origin.request, now, 'this node transfers its leadership');
      else this.route(proposal.origin.request);
    } else if (proposal.origin.type === 'peer')
      this.#resolveSlot(proposal.origin.batch, proposal.origin.slot, batches.notLeading());
    else proposal.origin.placed(null);
  }

  #wait(request: WriteRequest, now: Millis, reason: string): void {
    if (request.settled) return;
    this.#hold(request, reason);
    this.#retryAt = Math.min(this.#retryAt, now + this.#options.retryMs);
  }

  #unknown(request: WriteRequest, code: ErrorCode, message: string): void {
    this.#answers.failed(request, code, message, 'unknown');
  }

  #resolveSlot(inbound: InboundBatch, slot: number, result: ForwardResult): void {
    const { peer, link, batch } = inbound;
    const results = batches.resultsWith(inbound, slot, result);
    if (results === null || link !== this.#view.linkTo(peer)) return;
    this.#ports.toPeer(peer, { type: 'forwarded', batch, results });
  }
}
