/**
 * The event loop of a node, as a deterministic function of its inputs.
 *
 *   loop.step(event, now)    accepts one event
 *   loop.turn(now)           drains the Raft core, then writes, sends, applies and answers; returns when to run again
 *
 * One call of `turn` (an event-loop turn) handles all events since the last call, so proposals, messages and syncs are
 * batched. The loop uses no promise, timer, clock or socket. It requests slow work, such as a disk write, through
 * `LoopPorts`, and the result arrives as an event.
 */
import type { Entry } from '../../raft/contract/entry.ts';
import type { Leadership, MembersInForce, Output, Settled } from '../../raft/contract/io.ts';
import type { Raft } from '../../raft/raft.ts';
import type { Millis, Position } from '../../raft/contract/types.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import { Applier } from '../writes/applier.ts';
import { AskedTransfer } from '../leader/asked-transfer.ts';
import { ClientConnections } from '../clients/connections.ts';
import { ClusterClock } from '../leader/cluster-clock.ts';
import { DeadlineKeeper } from '../leader/deadline-keeper.ts';
import { HistoryKeeper } from '../leader/history-keeper.ts';
import type { LoopTap } from '../contract/host.ts';
import { LeaderView } from '../contract/leader-view.ts';
import { Leaderless } from '../clients/leaderless.ts';
import { LostTime } from '../leader/lost-time.ts';
import type { LoopEvent, LoopPorts, NodeLoopOptions } from '../contract/loop-io.ts';
import { MemberDirectory } from '../clients/member-directory.ts';
import { describeMembers } from './describe-members.ts';
import { type PeerAudience, receivePeerMessages } from './peer-messages.ts';
import { readAnswers } from '../clients/read-answers.ts';
import { ReadPath } from '../reads/read-path.ts';
import { Promotions } from '../leader/promotions.ts';
import type { Meters } from '../metrics/meters.ts';
import { SpaceKeeper } from '../space/space-keeper.ts';
import { Stopping } from './stopping.ts';
import { WritePath } from '../writes/write-path.ts';

/** The most times that one call of `turn` drains the Raft core. The limit keeps `turn` from delaying other work. */
const ROUNDS_MAX = 8;

interface NodeLoopParts {
  readonly raft: Raft;
  readonly machine: StateMachine;
  readonly ports: LoopPorts;
  readonly options: NodeLoopOptions;
  readonly now: Millis;
}

export class NodeLoop {
  readonly space: SpaceKeeper;
  readonly #raft: Raft;
  readonly #machine: StateMachine;
  readonly #ports: LoopPorts;
  readonly #meters: Meters;
  readonly #view: LeaderView;
  readonly #clock: ClusterClock;
  readonly #writes: WritePath;
  readonly #reads: ReadPath;
  readonly #clients: ClientConnections;
  readonly #stopping: Stopping;
  readonly #transfer: AskedTransfer;
  readonly #keeper: HistoryKeeper;
  readonly #deadlines: DeadlineKeeper;
  readonly #promotions: Promotions;
  readonly #leaderless: Leaderless;
  readonly #lostTime: LostTime;
  readonly #tap: LoopTap | undefined;
  readonly #applier: Applier;
  readonly #audience: PeerAudience;
  /** The sum of the pauses of this process since the last turn. */
  #pausedMs: Millis = 0;

  constructor({ raft, machine, ports, options, now }: NodeLoopParts) {
    this.#raft = raft;
    this.#machine = machine;
    this.#ports = ports;
    // An earlier loop of this node may have queued tasks in the turn in which it halted.
    ports.scheduler.dropLoopTasks();
    this.#meters = options.meters;
    this.#tap = options.tap;
    this.#view = new LeaderView(options.facts.self, now);
    this.#leaderless = new Leaderless(this.#view, 2 * options.electionTimeoutMaxMs);
    this.#clock = new ClusterClock(options.clusterTimeMs, raft.status().last.index);
    this.#lostTime = new LostTime({
      raft,
      clock: this.#clock,
      electionTimeoutMaxMs: options.electionTimeoutMaxMs,
      now,
    });
    const answers = {
      written: (...args: Parameters<ClientConnections['written']>) => this.#clients.written(...args),
      failed: (...args: Parameters<ClientConnections['failed']>) => this.#clients.failed(...args),
    };
    this.space = new SpaceKeeper({ raft, machine, view: this.#view, limits: options.limits, ports });
    this.#writes = new WritePath({
      raft,
      view: this.#view,
      clock: this.#clock,
      ports,
      answers,
      options: {
        machine,
        lacksSpace: (operation) => this.space.refusalOf(operation),
        entryBytesMax: options.entryBytesMax,
        proposedBytesMax: options.proposedBytesMax,
        retryMs: options.heartbeatMs,
        weights: options.limits.callerWeights,
      },
    });
    this.#applier = new Applier({ machine, writes: this.#writes.placed, ports, options });
    this.#reads = new ReadPath({
      raft,
      view: this.#view,
      ports,
      machine,
      answers: readAnswers(() => this.#clients, machine, options),
      options,
    });
    this.#audience = {
      raft,
      ports,
      limits: options.limits,
      writes: this.#writes,
      reads: this.#reads,
      space: this.space,
    };
    this.#clients = new ClientConnections({
      view: this.#view,
      machine,
      ports,
      writes: this.#writes,
      reads: this.#reads,
      options: {
        ...options,
        members: new MemberDirectory(this.#view, options.facts, raft),
      },
    });
    this.#promotions = new Promotions(raft, this.#view, ports.explain);
    this.#stopping = new Stopping({ raft, view: this.#view, clients: this.#clients, ports });
    this.#transfer = new AskedTransfer({
      raft,
      view: this.#view,
      space: this.space,
      silentMsMax: options.electionTimeoutMaxMs,
    });
    this.#keeper = new HistoryKeeper({
      machine,
      view: this.#view,
      terms: {
        ...options.history,
        isFull: () => this.space.refusal !== null,
        roomBytes: () => ports.roomBytes(),
      },
      propose: (operation) => this.#writes.proposeOwn(operation),
      now,
    });
    this.#deadlines = new DeadlineKeeper({
      machine,
      view: this.#view,
      clock: this.#clock,
      propose: (...own) => this.#writes.proposeOwn(...own),
    });
  }

  /** What this node knows of the leader and the term, for its status. */
  get view(): LeaderView {
    return this.#view;
  }

  /** The position of the entry that the state machine is applying, or has applied last. */
  get applied(): Position {
    return this.#applier.applied;
  }

  /** The total size in bytes of the entries that this loop has applied. */
  get appliedBytes(): number {
    return this.#applier.bytes;
  }

  /** The estimated time that a restart would need to replay the entries that this loop has applied. */
  get replayMs(): Millis {
    return this.#applier.replayMs;
  }

  get openRequests(): number {
    return this.#clients.openRequests;
  }

  /**
   * The number of proposals and reads that wait for the Raft core, for the leader, or for entries to be applied; 0 when
   * the node is idle.
   */
  get unanswered(): number {
    return this.#writes.unanswered + this.#reads.unanswered;
  }

  /** Accepts one event. Messages that result from it are not sent before the next call of `turn`. */
  step(event: LoopEvent, now: Millis): void {
    switch (event.type) {
      case 'paused':
        this.#pausedMs += event.forMs;
        this.#lostTime.paused(event.forMs, now);
        return this.#raft.step(event, now);
      case 'clientOpened':
        return this.#clients.opened(event, now);
      case 'clientMessages':
        return this.#clients.receive(event.connection, event.messages, this.#leaderless.refusal(now), now);
      case 'clientClosed':
        return this.#clients.closed(event.connection);
      case 'allClientsClosed':
        return this.#clients.allClosed();
      case 'clientSlow':
        return this.#clients.isSlow(event.connection, event.isSlow, now);
      case 'answersTaken':
        return this.#ports.scheduler.memoryFreed();
      case 'peerUp':
        this.#view.linkUp(event.peer);
        if (this.#clients.members.learn(event.peer, event.client)) this.#clients.publishTopology();
        this.#raft.step({ type: 'link', peer: event.peer, up: true }, now);
        return this.#writes.routeWaiting();
      case 'peerDown':
        this.#view.linkDown(event.peer);
        this.#writes.peerDown(event.peer);
        this.#reads.peerDown(event.peer);
        if (event.closed) this.#raft.step({ type: 'link', peer: event.peer, up: false }, now);
        return;
      case 'peerMessages':
        return receivePeerMessages(event.peer, event.messages, this.#audience, now);
      case 'persisted':
      case 'fetched':
      case 'compacted':
      case 'reconfigure':
        return this.#raft.step(event, now);
      case 'space':
        return this.space.looked(event.of, event.isShort);
      case 'rules':
        return this.#clients.setRules(event.rules, now);
      case 'stop':
        return this.#stopping.begin(now);
      case 'transfer':
        return this.#transfer.begin(event, now);
      case 'handOver':
        return this.#transfer.handOver(now);
    }
  }

  /** Called when the loop has stopped permanently. Writes the audit records of writes that are still unanswered. */
  halted(): void {
    this.#ports.scheduler.dropLoopTasks();
    this.#clients.halted();
  }

  /**
   * Runs one event-loop turn: persists, sends, applies and answers whatever is ready. Returns the time by which it must
   * be called again.
   */
  turn(now: Millis): Millis {
    const pausedMs = this.#pausedMs;
    this.#pausedMs = 0;
    this.#raft.step({ type: 'wake' }, now);
    this.#lostTime.turn(now);
    this.#ports.scheduler.beginTurn(now);
    if (this.#applier.isBehind) this.#apply([], now, () => this.#betweenEntries(now));
    this.#reads.turn(now, pausedMs);
    this.#clients.expire(now);
    if (!this.#machine.isUnfinished) this.#keeper.turn(now, this.#clients.watches.told, this.#applier.bytes);
    this.#deadlines.turn(now, pausedMs);
    this.#promotions.turn(now);
    this.#stopping.turn(now);
    this.space.turn(now);
    let coreWakeAt = now;
    for (let round = 0; round < ROUNDS_MAX; round += 1) {
      this.#writes.flush(now);
      this.#reads.flush(now);
      const output = this.#raft.drain(now);
      this.#dispatch(output, now);
      coreWakeAt = output.wakeAt;
      if (this.#applier.isBehind) break;
      if (output.apply.length === 0 && output.settled.length === 0 && output.leadership === null) break;
      // The Raft core has just delivered entries, results or a leadership change. Handling them may have created more
      // work, so run again at once.
      coreWakeAt = now;
    }
    if (this.#isRelyingOnLeader && !this.#leaderless.turnAway(now, this.#writes, this.#reads, this.#clients))
      coreWakeAt = now;
    if (!this.#machine.isUnfinished) this.#serveState(now);
    this.#reads.turnLong(now, this.#applier);
    this.#stopping.check(now);
    this.#tap?.turned();
    return Math.max(now, this.#nextTurn(coreWakeAt, now));
  }

  /** True if there are open requests or watches, which must be failed if the cluster has no leader for too long. */
  get #isRelyingOnLeader(): boolean {
    return this.#clients.openRequests + this.#clients.watches.count > 0;
  }

  #nextTurn(coreWakeAt: Millis, now: Millis): Millis {
    return Math.min(
      coreWakeAt,
      this.#writes.wakeAt,
      this.#reads.wakeAt,
      this.#clients.wakeAt,
      this.#isRelyingOnLeader ? this.#leaderless.refusesAt(now) : Number.POSITIVE_INFINITY,
      this.#stopping.wakeAt,
      this.#keeper.wakeAt,
      this.#deadlines.wakeAt,
      this.#promotions.wakeAt,
      this.#applier.isBehind || this.#ports.scheduler.hasWork ? now : Number.POSITIVE_INFINITY,
    );
  }

  #dispatch(output: Output, now: Millis): void {
    this.#tap?.drained(output);
    if (output.members !== null) this.#membersChanged(output.members, now);
    // The leader sends its entries before its own sync, so that the network and the disk work at the same time.
    for (const message of output.messages) this.#ports.toPeer(message.to, { type: 'raft', message });
    if (output.persist !== null) {
      this.#clock.wrote(output.persist);
      this.#ports.persist(output.persist);
    }
    for (const fetch of output.fetches) this.#ports.fetch(fetch);
    if (output.snapshotFrom !== null) this.#ports.lacks(output.snapshotFrom);
    for (const peer of output.forgetful) this.#ports.toPeer(peer, { type: 'youForgot' });
    if (output.leadership !== null) this.#leadershipChanged(output.leadership, now);
    for (const settled of output.settled) this.#settled(settled, now);
    if (output.apply.length > 0) this.#apply(output.apply, now);
  }

  #membersChanged(members: MembersInForce, now: Millis): void {
    this.#ports.explain?.({ about: 'members' }, describeMembers(members));
    this.#ports.members(members);
    this.#promotions.membersChanged(members.membership, now);
    if (this.#clients.members.become(members)) this.#clients.publishTopology();
  }

  #leadershipChanged(leadership: Leadership, now: Millis): void {
    const led = this.#view.isLeader;
    const { term, leader } = this.#view;
    if (leadership.leader !== null && leadership.leader !== this.#view.leader) this.#meters.leaderChanged();
    this.#view.update(leadership, now);
    this.#transfer.leadershipChanged(now);
    if (led && (!this.#view.isLeader || leadership.term !== term)) this.#clock.leadershipEnded();
    if (this.#view.isLeader && (!led || leadership.term !== term)) this.#clock.leadershipBegan(now);
    this.#reads.reask();
    this.#writes.routeWaiting();
    // Notify clients of the leadership change. Skip the message if there was no leader before and there is still none:
    // sending it to thousands of clients would delay the election.
    if (leader !== null || this.#view.leader !== null) this.#clients.publishTopology();
  }

  #settled(settled: Settled, now: Millis): void {
    switch (settled.type) {
      case 'proposed':
      case 'refused':
        return this.#writes.proposalSettled(settled, now);
      case 'readable':
      case 'unreadable':
        return this.#reads.barrierSettled(settled, now);
      case 'transferred':
        this.#writes.routeWaiting();
        this.#transfer.transferred(settled, now);
        return this.#stopping.transferred(settled, now);
    }
  }

  /**
   * Does the work that needs a whole state. With a backlog of transactions every turn ends in the middle of an entry,
   * and compacted history would otherwise stay in memory until the backlog is gone.
   */
  #betweenEntries(now: Millis): void {
    this.#serveState(now);
    this.#keeper.turn(now, this.#clients.watches.told, this.#applier.bytes);
  }

  /** Serves watches and waiting reads. */
  #serveState(now: Millis): void {
    this.#clients.watches.beforeServing();
    this.#ports.scheduler.serveState();
    this.#clients.watches.afterServing(now);
  }

  #apply(entries: readonly Entry[], now: Millis, resumed?: () => void): void {
    const before = this.#meters.stages.enter('apply');
    if (this.#reads.holdsState) this.#applier.wait(entries);
    else this.#applier.apply(entries, resumed);
    this.#meters.stages.enter(before);
    this.#clock.applied(this.#machine.appliedIndex, this.#machine.clusterTimeMs);
    this.#raft.step({ type: 'applied', through: this.#machine.appliedIndex }, now);
    this.#reads.applied(now);
  }
}
