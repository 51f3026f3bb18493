/**
 * The path of a linearizable read from admission to answer (ReadIndex, Raft dissertation, section 6.4):
 *
 *   admitted ─► a majority confirms the leader after the read began ─► read index ─► applied ≥ index: answered
 *
 * Every node serves linearizable reads. A follower asks the leader for a read index and answers from its own state. All
 * reads of one event-loop turn share one request, and a follower has one request open at a time. Reads that arrive
 * meanwhile wait for the next request, because a read index is valid only for reads that began before it was requested.
 *
 * `bounded` reads use the same requests to prove how recent the state is (bounded-reads.ts). `local` reads are answered
 * from the current state.
 */
import { SequenceMap } from '../../kv/tables/sequence-map.ts';
import type { Raft } from '../../raft/raft.ts';
import type { Settled } from '../../raft/contract/io.ts';
import type { LogIndex, MemberId, Millis, Ref } from '../../raft/contract/types.ts';
import { levelOf } from '../../wire/messages/read-level.ts';
import type { AnswerRoom } from './answer-room.ts';
import { BoundedReads } from './bounded-reads.ts';
import type { LeaderView } from '../contract/leader-view.ts';
import type { EntriesWaiting } from './long-reads.ts';
import type { LoopPorts, NodeLoopOptions } from '../contract/loop-io.ts';
import type { ReadRequest } from '../contract/requests.ts';
import { type ReadAnswers, type ReadMachine, StateReads } from './state-reads.ts';
import { LOOK_THROUGH_MIN, WaitingList } from '../contract/waiting-list.ts';

const UNKNOWN_AGE = -1;

type Asker = { readonly askedAt: Millis } & (
  | { readonly type: 'clients'; readonly requests: readonly ReadRequest[] }
  | { readonly type: 'peer'; readonly peer: MemberId; readonly link: number | null; readonly batch: number }
);

/** A read index request that this follower has sent to the leader, and that is not answered yet. */
interface OpenQuestion {
  readonly peer: MemberId;
  readonly batch: number;
  readonly askedAt: Millis;
  readonly requests: readonly ReadRequest[];
}

/** Bounded-staleness reads stop waiting for a read index if the leader is silent for this many heartbeat intervals. */
const HOPE_HEARTBEATS = 2;

interface ReadPathParts {
  readonly raft: Raft;
  readonly view: LeaderView;
  readonly ports: LoopPorts;
  readonly machine: ReadMachine;
  readonly answers: ReadAnswers;
  readonly options: Pick<NodeLoopOptions, 'heartbeatMs'>;
}

export class ReadPath {
  readonly #raft: Raft;
  readonly #view: LeaderView;
  readonly #ports: LoopPorts;
  readonly #machine: ReadMachine;
  readonly #state: StateReads;
  readonly #heartbeatMs: Millis;
  readonly #bounded: BoundedReads;

  /** Linearizable reads for which no read index has been requested yet. */
  readonly #fresh = new WaitingList<ReadRequest>();
  #question: OpenQuestion | null = null;
  /** Reads that have their read index, and wait for this node to apply the log up to that index. */
  #confirmed: { readonly index: LogIndex; readonly requests: readonly ReadRequest[] }[] = [];
  /**
   * `#confirmed` lists the reads that wait for their read index to be applied. When it reaches this length, timed-out
   * reads are removed from it. Otherwise it would keep growing on a node that is far behind.
   */
  #lookThroughAt = LOOK_THROUGH_MIN;
  readonly #asked = new SequenceMap<Asker>();
  #nextRef: Ref = 1;
  #nextBatch: number;
  #notBefore: Millis = 0;

  constructor({ raft, view, ports, machine, answers, options }: ReadPathParts) {
    this.#raft = raft;
    this.#view = view;
    this.#nextBatch = view.firstBatch;
    this.#ports = ports;
    this.#machine = machine;
    this.#state = new StateReads({
      machine,
      answers,
      ports,
      askAgain: (...late) => this.#answerLate(...late),
    });
    this.#heartbeatMs = options.heartbeatMs;
    this.#bounded = new BoundedReads({
      answer: (request, ageMs) => this.#answer(request, ageMs),
      tooStale: (request, ageMs) => answers.tooStale(request, ageMs),
      hopeUntil: () => this.#hopeUntil(),
    });
  }

  get room(): AnswerRoom {
    return this.#state.room;
  }

  /** True while a long read is in progress. No entry may be applied then, so that the read sees a single state. */
  get holdsState(): boolean {
    return this.#state.holdsState;
  }

  get wakeAt(): Millis {
    if (this.#state.holdsState) return 0;
    const idle = !this.#hasToAsk || this.#question !== null;
    const askAt = idle || this.#notBefore === 0 ? Number.POSITIVE_INFINITY : this.#notBefore;
    return Math.min(askAt, this.#bounded.wakeAt);
  }

  /** The number of read batches that wait for the Raft core, for the leader, or for their read index to be applied. */
  get unanswered(): number {
    return this.#asked.size + this.#confirmed.length + (this.#question === null ? 0 : 1);
  }

  get #hasToAsk(): boolean {
    return this.#fresh.length > 0 || this.#bounded.wantsProof;
  }

  /**
   * Accepts a read. `now` must be a clock reading from after the request arrived, because a bounded-staleness read
   * measures the age of the state at `now`.
   */
  admit(request: ReadRequest, now: Millis): void {
    const { level } = request;
    if (typeof level !== 'string') return this.#bounded.admit(request, level.maxStalenessMs, now);
    if (level === 'local') return this.#answer(request, UNKNOWN_AGE);
    this.#fresh.push(request);
  }

  /**
   * Whether the client is the cause of the read's delay: it does not consume its answers, or it has asked for a
   * revision that this node has not reached.
   */
  isOwnFault(request: ReadRequest): boolean {
    return this.room.waitsFor(request) || request.minRevision > this.#machine.revision;
  }

  /** Handles a follower's request for a read index. */
  askedByPeer(peer: MemberId, batch: number, now: Millis): void {
    if (!this.#view.isLeader) return this.#ports.toPeer(peer, { type: 'readIndexReply', batch, index: null });
    this.#ask({ type: 'peer', peer, link: this.#view.linkTo(peer), batch, askedAt: now }, now);
  }

  /**
   * Serves waiting bounded reads. Call this before request deadlines are checked, so that such a read fails as too stale
   * and not with a general timeout. `pausedMs` is how long the process was paused since the last turn.
   */
  turn(now: Millis, pausedMs: Millis): void {
    this.#bounded.turn(now, pausedMs);
  }

  /** Continues long reads. Called at the end of each event-loop turn, after all other work. */
  turnLong(now: Millis, entries: EntriesWaiting): void {
    this.#state.turnLong(now, entries);
  }

  flush(now: Millis): void {
    if (now < this.#notBefore) return;
    // The retry delay is over, so clear it. Otherwise `wakeAt` would stay in the past while the reads wait for a
    // leader, and the event loop would spin.
    this.#notBefore = 0;
    if (!this.#hasToAsk) return;
    const isWanted = this.#bounded.wantsProof;
    if (this.#view.isLeader) {
      const requests = this.#takeFresh();
      if (requests.length > 0 || isWanted) this.#ask({ type: 'clients', requests, askedAt: now }, now);
      return;
    }
    const leader = this.#view.reachableLeader;
    if (leader === null || this.#question !== null) return;
    const requests = this.#takeFresh();
    if (requests.length === 0 && !isWanted) return;
    const batch = this.#nextBatch++;
    this.#question = { peer: leader, batch, askedAt: now, requests };
    this.#bounded.asked(now);
    this.#ports.toPeer(leader, { type: 'readIndex', batch });
  }

  #takeFresh(): ReadRequest[] {
    this.#notBefore = 0;
    return this.#fresh.takeAll();
  }

  #ask(asker: Asker, now: Millis): void {
    const ref = this.#nextRef++;
    this.#asked.set(ref, asker);
    this.#bounded.asked(now);
    this.#raft.step({ type: 'read', ref }, now);
  }

  /** Handles the Raft core's answer to a request for a read index. */
  barrierSettled(settled: Extract<Settled, { type: 'readable' | 'unreadable' }>, now: Millis): void {
    const asker = this.#asked.get(settled.ref);
    if (asker === undefined) throw new Error(`the core settled read ${settled.ref}, which nobody asked for`);
    this.#asked.delete(settled.ref);
    const index = settled.type === 'readable' ? settled.index : null;
    this.#learn(asker.askedAt, index, now);
    if (asker.type === 'peer') {
      if (asker.link !== this.#view.linkTo(asker.peer)) return;
      this.#ports.toPeer(asker.peer, { type: 'readIndexReply', batch: asker.batch, index });
    } else {
      this.#resolve(asker.requests, index, now);
    }
  }

  /** Handles the leader's answer to this node's request for a read index. `index` is null if the leader refused. */
  questionAnswered(peer: MemberId, batch: number, index: LogIndex | null, now: Millis): void {
    const question = this.#question;
    if (question === null || question.peer !== peer || question.batch !== batch) return;
    this.#question = null;
    this.#learn(question.askedAt, index, now);
    this.#resolve(question.requests, index, now);
  }

  #learn(askedAt: Millis, index: LogIndex | null, now: Millis): void {
    if (index === null) this.#bounded.unanswered();
    else this.#bounded.answered(askedAt, index, this.#machine.appliedIndex, now);
  }

  #resolve(requests: readonly ReadRequest[], index: LogIndex | null, now: Millis): void {
    if (index !== null) return this.#answerAt(index, requests);
    for (const request of requests) this.#fresh.push(request);
    this.#notBefore = now + this.#heartbeatMs;
  }

  #answerAt(index: LogIndex, requests: readonly ReadRequest[]): void {
    if (index > this.#machine.appliedIndex) this.#await(index, requests);
    else for (const request of requests) this.#answer(request, 0);
  }

  #await(index: LogIndex, requests: readonly ReadRequest[]): void {
    if (this.#confirmed.length >= this.#lookThroughAt) {
      this.#confirmed = this.#confirmed.filter((waiting) => waiting.requests.some(({ settled }) => !settled));
      this.#lookThroughAt = Math.max(LOOK_THROUGH_MIN, 2 * this.#confirmed.length);
    }
    this.#confirmed.push({ index, requests });
  }

  #answer(request: ReadRequest, ageMs: Millis): void {
    this.#state.answer(request, levelOf(request.level), ageMs);
  }

  #hopeUntil(): Millis {
    if (this.#view.isLeader) return Number.POSITIVE_INFINITY;
    if (this.#view.reachableLeader === null) return Number.NEGATIVE_INFINITY;
    return this.#raft.status().leaderHeardAt + HOPE_HEARTBEATS * this.#heartbeatMs;
  }

  /**
   * Requeues the reads of the open read index request. Called when the leader has changed or disconnected, because the
   * request may never be answered.
   */
  reask(): void {
    if (this.#question !== null) {
      for (const request of this.#question.requests) this.#fresh.push(request);
      this.#question = null;
      this.#bounded.unanswered();
    }
    this.#notBefore = 0;
  }

  peerDown(peer: MemberId): void {
    if (this.#question?.peer === peer) this.reask();
  }

  /** Answers the reads that were waiting for the entries that have just been applied. */
  applied(now: Millis): void {
    const { appliedIndex: applied } = this.#machine;
    this.#bounded.applied(applied, now);
    if (this.#confirmed.length > 0) {
      const due = this.#confirmed.filter((waiting) => waiting.index <= applied);
      this.#confirmed = this.#confirmed.filter((waiting) => waiting.index > applied);
      for (const { requests } of due) for (const request of requests) this.#answer(request, 0);
    }
    this.#state.applied(now);
  }

  /**
   * Answers a read that was queued. A bounded-staleness read goes through `admit` again, because this node's state may
   * meanwhile have become older than the read allows.
   */
  #answerLate(request: ReadRequest, now: Millis): void {
    if (typeof request.level !== 'string') this.admit(request, now);
    else this.#answer(request, request.level === 'local' ? UNKNOWN_AGE : 0);
  }

  /** Refuses the reads that wait for a read index. Called when there has been no leader for too long. */
  noQuorum(refuse: (request: ReadRequest) => void): void {
    this.reask();
    for (const request of this.#fresh.takeAll()) refuse(request);
  }
}
