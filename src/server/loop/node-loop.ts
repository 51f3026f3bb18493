/**
 * The event loop of a node, as a deterministic function of its inputs.
 *
 *   loop.step(event, now)    accepts one event
 *   loop.turn(now)           drains the Raft core, then sends, persists, applies, responds; returns when to run again
 *
 * One call of `turn` (an event-loop turn) handles all events since the last call, so proposals, messages and
 * syncs are batched. The loop uses no promise, timer, clock or socket. It requests slow work, such as a disk
 * write, through `LoopDeps`, and the result arrives as an event. It reports new access rules, leadership and
 * readiness at the end of the turn (change-reporter.ts).
 *
 * Every turn advances cluster time and passes waiting writes and reads to the Raft core. All other components
 * run only for the events that concern them. They set a timer (scheduling/timer-queue.ts) or queue a task
 * (scheduling/scheduler.ts) for what they must do later.
 */
import type { Millis } from '../../base/clock.ts';
import type { AccessState } from '../../kv/access/access-state.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { Entry } from '../../raft/contract/entry.ts';
import type {
  EffectiveMembership,
  LeadershipStatus,
  RaftOutput,
  RaftResult,
} from '../../raft/contract/io.ts';
import type { LogIndex, MemberId } from '../../raft/contract/types.ts';
import { membersOf } from '../../raft/members/quorum.ts';
import type { Raft } from '../../raft/raft.ts';
import { mayHaveReplicas } from '../../wire/names/registrations.ts';
import { checkWriteRequest } from '../access/authorization/request-checks.ts';
import { PeerStability } from '../cluster/placement/peer-stability.ts';
import { LeaderView } from '../contract/leader-view.ts';
import type { LoopDeps, LoopEvent, LoopMessage, NodeLoopOptions } from '../contract/loop-types.ts';
import type { LoopObserver } from '../host/node-host.ts';
import { PressureTracker } from '../maintenance/space/pressure-tracker.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import { IMMEDIATELY, type Timer, TimerQueue } from '../scheduling/timer-queue.ts';
import { ChangeReporter } from './change-reporter.ts';
import { ClientConnections } from './clients/connections.ts';
import { MemberDirectory } from './clients/member-directory.ts';
import { NoLeaderTimeout } from './clients/no-leader-timeout.ts';
import { createReadResponses } from './clients/read-responses.ts';
import { GracefulShutdown } from './graceful-shutdown.ts';
import { AccessReconciler } from './leader/access-reconciler.ts';
import { AutoCompactor } from './leader/auto-compactor.ts';
import { ClusterClock } from './leader/cluster-clock.ts';
import { Expirer } from './leader/expirer.ts';
import { FleetGrace } from './leader/fleet-grace.ts';
import { OutageTracker } from './leader/outage-tracker.ts';
import { PlacementReconciler } from './leader/placement-reconciler.ts';
import { RealTimeRecorder } from './leader/real-time-recorder.ts';
import { TransferRequests } from './leader/transfer-requests.ts';
import { ReadPath } from './reads/read-path.ts';
import { Applier } from './writes/applier.ts';
import type { WriteResponses } from './writes/write-batches.ts';
import { WritePath } from './writes/write-path.ts';

/**
 * The most times that one call of `turn` drains the Raft core. The limit keeps `turn` from delaying other
 * work.
 */
const MAX_ROUNDS = 8;

interface NodeLoopParts {
  readonly raft: Raft;
  readonly machine: StateMachine;
  readonly deps: LoopDeps;
  readonly options: NodeLoopOptions;
  readonly now: Millis;
}

export class NodeLoop {
  readonly timers = new TimerQueue();
  readonly view: LeaderView;
  readonly space: PressureTracker;
  readonly #raft: Raft;
  readonly #raftTimer: Timer;
  readonly #machine: StateMachine;
  readonly #deps: LoopDeps;
  readonly #meters: NodeMetrics;
  readonly #clock: ClusterClock;
  readonly #realTime: RealTimeRecorder;
  readonly #writes: WritePath;
  readonly #reads: ReadPath;
  readonly clients: ClientConnections;
  readonly #transfers: TransferRequests;
  readonly #compactor: AutoCompactor;
  readonly #expirer: Expirer;
  readonly #accessReconciler: AccessReconciler;
  /**
   * The commit index when the loop was created. The node is replaying its log until that entry is applied.
   */
  readonly #committedAtStart: LogIndex;
  /** True once the state is complete enough to serve clients (see `access`). */
  #hasState = false;
  readonly #stability: PeerStability;
  readonly #placement: PlacementReconciler;
  readonly leaderless: NoLeaderTimeout;
  readonly #grace: FleetGrace;
  readonly #outages: OutageTracker;
  readonly #tap: LoopObserver | undefined;
  readonly applier: Applier;
  #changes: ChangeReporter;
  /** Null until the node is told to stop. */
  #shutdown: GracefulShutdown | null = null;
  /** True if entries were applied that the watches and the compactor have not been told of. */
  #hasApplied = false;
  /** The sum of the pauses of this process since the last turn. */
  #pausedMs: Millis = 0;

  constructor({ raft, machine, deps, options, now }: NodeLoopParts) {
    const { timers } = this;
    this.#raft = raft;
    this.#raftTimer = timers.add((at) => raft.step({ type: 'wake' }, at));
    this.#raftTimer.runBy(IMMEDIATELY);
    this.#machine = machine;
    this.#deps = deps;
    // An earlier loop of this node may have queued tasks in the turn in which it halted.
    deps.scheduler.dropLoopTasks();
    this.#meters = options.meters;
    this.#tap = options.tap;
    this.view = new LeaderView(options.identity.self, now);
    this.#clock = new ClusterClock(options.clusterTimeMs, raft.status().last.index);
    this.#realTime = new RealTimeRecorder({
      featureLevel: () => deps.peers.members.level,
      timeOfDay: (at) => deps.peers.clocks.boundsAt(at, raft.membership),
      preservesTtls: options.preserveTtls === true,
      extraPauseMs: options.extraPauseMs,
    });
    this.#grace = new FleetGrace(() => this.#countClients(), now);
    this.#outages = new OutageTracker(
      {
        raft,
        machine,
        clock: this.#clock,
        meters: this.#meters,
        isReplaying: () => this.isReplaying,
        maxElectionTimeoutMs: options.maxElectionTimeoutMs,
      },
      now,
    );
    const responses: WriteResponses = {
      respond: (request, term, response) => this.clients.requests.respondToWrite(request, term, response),
      failed: (...failure) => this.clients.requests.fail(...failure),
    };
    this.space = new PressureTracker({
      raft,
      machine,
      view: this.view,
      limits: options.limits,
      deps,
      timers,
      transfers: () => this.#transfers,
    });
    this.#writes = new WritePath({
      raft,
      view: this.view,
      clock: this.#clock,
      realTime: this.#realTime,
      deps,
      responses,
      timers,
      options: {
        machine,
        checkSpace: (request) => this.space.checkWrite(request),
        checkForwarded: (request) => {
          const access = this.#newestAccess();
          const rules = access && { access, sender: request };
          return checkWriteRequest(request, options.limits, deps.peers.members.level, rules);
        },
        maxEntryBytes: options.maxEntryBytes,
        maxProposedBytes: options.maxProposedBytes,
        heartbeatMs: options.heartbeatMs,
        weights: options.limits.principalWeights,
      },
    });
    this.applier = new Applier({ machine, writes: this.#writes.appended, deps, options });
    // Timers that are due together run in the order of their creation. Create the read path before the client
    // connections, so that a bounded read fails at its deadline with TOO_STALE instead of TIMEOUT.
    this.#reads = new ReadPath({
      raft,
      view: this.view,
      deps,
      machine,
      responses: createReadResponses(() => this.clients.requests, machine, raft, options),
      timers,
      options,
    });
    this.clients = new ClientConnections({
      view: this.view,
      machine,
      deps,
      writes: this.#writes,
      reads: this.#reads,
      newestAccess: this.#newestAccess,
      onReconnected: (at) =>
        this.#grace.onClientReconnected(this.clients.writerCount, raft.clusterTimeMs, at),
      clusterTimeMs: () => raft.clusterTimeMs,
      timers,
      options: {
        ...options,
        members: new MemberDirectory(this.view, options.identity, raft),
      },
    });
    this.leaderless = new NoLeaderTimeout(
      {
        view: this.view,
        timers,
        writes: this.#writes,
        reads: this.#reads,
        clients: this.clients,
        afterMs: 2 * options.maxElectionTimeoutMs,
      },
      now,
    );
    this.#stability = new PeerStability(raft.membership, now);
    const peers = { raft, view: this.view, space: this.space, stability: this.#stability };
    this.#transfers = new TransferRequests({ ...peers, maxSilentMs: options.maxElectionTimeoutMs });
    this.#placement = new PlacementReconciler({
      ...peers,
      transfers: this.#transfers,
      timers,
      explain: deps.explain,
    });
    this.#compactor = new AutoCompactor(
      {
        machine,
        view: this.view,
        policy: {
          ...options.history,
          isFull: () => this.space.rejection !== null,
          usableDiskBytes: () => deps.usableDiskBytes(),
        },
        timers,
        propose: (operation) => this.#writes.proposeInternal(operation),
        clusterTimeMs: () => raft.clusterTimeMs,
        firstUnsent: () => this.clients.watches.firstUnsent,
      },
      now,
    );
    this.#expirer = new Expirer({
      machine,
      view: this.view,
      clock: this.#clock,
      realTime: this.#realTime,
      timers,
      propose: (...own) => this.#writes.proposeInternal(...own),
      grace: this.#grace,
      meters: this.#meters,
      hasPeers: () => membersOf(raft.membership).length > 1,
    });
    this.#accessReconciler = new AccessReconciler(
      { hasTls: options.hasTls ?? false, propose: (...own) => this.#writes.proposeInternal(...own) },
      machine.access,
    );
    this.#committedAtStart = raft.commitIndex;
    this.#changes = new ChangeReporter(this, raft, deps);
  }

  /** Makes the next turn report like the first, for a node that has ignored the reports meanwhile. */
  reportAgain(): void {
    this.#changes = new ChangeReporter(this, this.#raft, this.#deps);
  }

  /**
   * The access rules; null until the node has replayed what it knew to be committed, and the entry that made
   * it a member. Before that, its state could have the cluster's data but not the rules that protect it, so
   * it must serve no client.
   */
  get access(): AccessState | null {
    if (this.#hasState) return this.#machine.access;
    const { appliedIndex, access } = this.#machine;
    this.#hasState =
      !this.isReplaying &&
      membersOf(this.#raft.membershipAt(appliedIndex).membership).includes(this.view.self);
    return this.#hasState ? access : null;
  }

  /** True until the node has applied what it knew to be committed at its start. */
  get isReplaying(): boolean {
    const { appliedIndex, isUnfinished } = this.#machine;
    return appliedIndex - (isUnfinished ? 1 : 0) < this.#committedAtStart;
  }

  /**
   * Returns the access rules if they are known to be the newest, because this node leads and has applied
   * every committed entry. Otherwise returns null.
   */
  readonly #newestAccess = (): AccessState | null => {
    const { index, term } = this.applier.applied;
    const isCurrent = this.view.isLeader && term === this.view.term && index >= this.#raft.commitIndex;
    return isCurrent && !this.applier.isBehind ? this.#machine.access : null;
  };

  /**
   * Returns an upper bound for the age of the state; null in a cluster without replicas, or if the age is not
   * known yet.
   */
  stalenessMs(now: Millis): Millis | null {
    return this.#reads.bounded.measuredAgeMs(now);
  }

  isCaughtUp(peer: MemberId, now: Millis): boolean {
    return this.#placement.isCaughtUp(peer, now);
  }

  get openRequests(): number {
    return this.clients.openRequests;
  }

  /** When the oldest pending request for a read index was made; `NEVER` if there is none. */
  get oldestReadIndexRequestAt(): Millis {
    return this.#reads.oldestRequestAt;
  }

  /**
   * The number of proposals that are not in the log yet, and of reads that wait for entries to be applied.
   */
  get pendingCount(): number {
    return this.#writes.pendingCount + this.#reads.pendingCount;
  }

  /** Accepts one event. Messages that result from it are not sent before the next call of `turn`. */
  step(event: LoopEvent, now: Millis): void {
    switch (event.type) {
      case 'paused':
        this.#pausedMs += event.forMs;
        this.#outages.excludeProcessPause(event.forMs, now);
        this.#writes.onPaused(now);
        return this.#raft.step(event, now);
      case 'clientOpened':
        return this.clients.onOpened(event, now);
      case 'clientMessages':
        this.#compactor.scheduleCleanUpIfFragmented();
        return this.clients.receive(event.connection, event.messages, this.leaderless.rejection(now), now);
      case 'clientClosed':
        return this.clients.onClosed(event.connection);
      case 'allClientsClosed':
        return this.clients.onAllClosed();
      case 'clientSlow':
        return this.clients.setSlow(event.connection, event.isSlow, now);
      case 'responseMemoryFreed':
        return this.#deps.scheduler.memoryFreed();
      case 'peerUp':
        this.view.linkUp(event.peer);
        this.#stability.linkUp(event.peer, now);
        if (this.clients.members.setAddress(event.peer, event.client)) this.clients.publishTopology();
        this.#raft.step({ type: 'link', peer: event.peer, up: true }, now);
        return this.#writes.routeWaiting();
      case 'peerDown':
        this.#grace.onPeerLost(this.#raft.clusterTimeMs, now);
        this.view.linkDown(event.peer);
        this.#stability.linkDown(event.peer);
        this.#writes.peerDown(event.peer);
        this.#reads.peerDown(event.peer);
        if (event.closed) this.#raft.step({ type: 'link', peer: event.peer, up: false }, now);
        return;
      case 'peerMessages':
        for (const message of event.messages) this.#onPeerMessage(event.peer, message, now);
        return;
      case 'persisted':
        this.#raft.step(event, now);
        if (this.#raft.isDiskDegraded !== this.clients.members.isDiskDegraded) this.#diskHealthChanged();
        return;
      case 'fetched':
      case 'compacted':
      case 'reconfigure':
        return this.#raft.step(event, now);
      case 'space':
        return this.space.reportOwnPressure(event.of, event.isLow);
      case 'stop':
        this.#expirer.checkNow(now);
        this.#shutdown ??= new GracefulShutdown(
          {
            transfers: this.#transfers,
            view: this.view,
            clients: this.clients,
            deps: this.#deps,
            timers: this.timers,
          },
          now,
        );
        return;
      case 'transfer':
        return this.#transfers.begin(event, now);
      case 'transferToAny':
        return this.#transfers.transferToAny(now);
    }
  }

  #onPeerMessage(peer: MemberId, message: LoopMessage, now: Millis): void {
    switch (message.type) {
      case 'raft':
        // Ignore a Raft message whose sender is not the peer that this connection belongs to.
        if (message.message.from !== peer) return;
        return this.#raft.step({ type: 'message', message: message.message }, now);
      case 'arriving':
        return this.#raft.step({ type: 'arriving', peer }, now);
      case 'forward':
        // Count this as a sign of life from the peer: its responses to our appends may be queued behind
        // megabytes of forwarded writes.
        this.#raft.step({ type: 'arriving', peer }, now);
        return this.#writes.acceptForwarded(peer, message);
      case 'forwarded':
        return this.#writes.onForwardResponse(peer, message.batch, message.results, now);
      case 'readIndex':
        return this.#reads.onReadIndexRequest(peer, message, now);
      case 'readIndexResponse':
        return this.#reads.onReadIndexResponse(peer, message.batch, message.index, now);
      case 'space':
        return this.space.onPeerReport(peer, message.of, message.isLow);
    }
  }

  /**
   * Called when the loop has stopped permanently. Writes the audit records of writes that are still pending.
   */
  onHalted(): void {
    this.#deps.scheduler.dropLoopTasks();
    this.clients.onHalted();
  }

  /**
   * Runs one event-loop turn: sends, persists, applies and responds to whatever is ready. Returns the time by
   * which it must be called again.
   */
  turn(now: Millis): Millis {
    const { scheduler } = this.#deps;
    const longReads = this.#reads.long;
    const pausedMs = this.#pausedMs;
    this.#pausedMs = 0;
    // Update cluster time first, because the heartbeats, entries and expiry checks of this turn use it.
    this.#outages.excludeStall(now);
    if (this.view.isLeader) this.#raft.advanceClusterTime(this.#clock.stamp(now));
    this.clients.beginTurn(now);
    scheduler.beginTurn(now, pausedMs);
    // Continue with the committed entries that earlier turns had no time for. `#drainRaft` applies the new
    // ones.
    if (this.applier.isBehind) {
      this.#apply([], now, () => this.#serveReadsAndWatches(now, { hasApplied: true }));
    }
    if (this.view.isLeader && this.applier.applied.term === this.view.term && !this.#machine.isUnfinished) {
      this.#grace.completeTakeover(this.#clock.stamp(now));
    }
    this.timers.runDue(now, pausedMs);
    this.#drainRaft(now);
    const hasTasks = scheduler.hasWork || longReads.blocksApply;
    if ((this.#hasApplied || hasTasks) && !this.#machine.isUnfinished) {
      this.#serveReadsAndWatches(now, { hasApplied: this.#hasApplied });
      this.#hasApplied = false;
      longReads.runWithinBudget(now, this.applier);
    }
    this.#changes.report(now);
    this.#shutdown?.finishIfDrained(now);
    this.#tap?.turned();
    const isBusy = this.applier.isBehind || scheduler.hasWork || longReads.blocksApply;
    return isBusy ? now : Math.max(now, Math.min(this.timers.nextAt, scheduler.nextAt));
  }

  /**
   * Estimates how many clients need to renew leases. The connections omit disconnected clients. The sessions
   * include them, because each SDK client that writes has one. An etcd client of another node has neither, and
   * shows only through its lease.
   */
  #countClients(): number {
    const { leaseCount, sessionCount } = this.#machine;
    return leaseCount === 0 ? 0 : Math.max(leaseCount, sessionCount, this.clients.writerCount);
  }

  /**
   * Passes the new writes and reads to the Raft core, and handles its output. That may release more writes
   * and reads, for example after a change of leader.
   */
  #drainRaft(now: Millis): void {
    for (let round = 0; ; round += 1) {
      this.#writes.flush(now);
      this.#reads.flush(now);
      if (!this.#raft.needsDrain(now)) return;
      // Leave the remaining output to the next turn, so that the sockets are read in between.
      if (round === MAX_ROUNDS || (round > 0 && this.applier.isBehind)) {
        return this.#raftTimer.runBy(IMMEDIATELY);
      }
      const output = this.#raft.drain(now);
      this.#raftTimer.at = output.wakeAt;
      this.#handleRaftOutput(output, now);
    }
  }

  #handleRaftOutput(output: RaftOutput, now: Millis): void {
    this.#tap?.drained(output);
    if (output.members !== null) this.#membersChanged(output.members, now);
    // The leader sends its entries before its own sync, so that the network and the disk work at the same
    // time.
    for (const message of output.messages) this.#deps.peers.send(message.to, { type: 'raft', message });
    if (output.persist !== null) {
      this.#clock.recordLogWrite(output.persist);
      this.#realTime.recordReceived(output.persist.append, now);
      this.#deps.persist(output.persist);
    }
    for (const fetch of output.fetches) this.#deps.fetch(fetch);
    if (output.snapshotFrom !== null) {
      this.#deps.needsSnapshot(output.snapshotFrom);
      this.#changes.mark('readiness');
    }
    for (const peer of output.regressedPeers) this.#deps.peers.send(peer, { type: 'logRegression' });
    if (output.leadership !== null) this.#leadershipChanged(output.leadership, now);
    for (const settled of output.results) this.#onRaftResult(settled, now);
    if (output.apply.length > 0) this.#apply(output.apply, now);
  }

  #membersChanged(members: EffectiveMembership, now: Millis): void {
    this.#deps.peers.membersChanged(members);
    this.#changes.mark('readiness');
    this.#stability.onMembersChanged(members.membership, now);
    this.#placement.onMembersChanged(now);
    this.#reads.bounded.measureAge({ isOn: mayHaveReplicas(members.membership) });
    if (this.clients.members.applyMembership(members)) this.clients.publishTopology();
  }

  /**
   * A node applies an entry only after its own sync, so clients of a degraded node should use another one.
   */
  #diskHealthChanged(): void {
    this.clients.members.isDiskDegraded = this.#raft.isDiskDegraded;
    this.clients.publishTopology();
  }

  /** All that the loop does on a change of leader. `RunningNode.#onLoopChange` has the rest of the node. */
  #leadershipChanged(leadership: LeadershipStatus, now: Millis): void {
    const led = this.view.isLeader;
    const { term, leader } = this.view;
    if (leadership.leader !== null && leadership.leader !== this.view.leader) {
      this.#meters.recordLeaderChange();
    }
    if (leadership.role === 'leader') this.#meters.recordClusterTimePause(this.view.leaderlessMs(now));
    this.view.update(leadership, now);
    this.#transfers.leadershipChanged(now);
    if (led && (!this.view.isLeader || leadership.term !== term)) this.#clock.leadershipEnded();
    if (this.view.isLeader && (!led || leadership.term !== term)) {
      this.#clock.leadershipBegan(now, this.#raft.clusterTimeMs);
      this.#grace.onElected(now);
    }
    this.#realTime.onLeadershipChanged(this.view);
    this.leaderless.onLeadershipChanged(now);
    this.#expirer.onLeadershipChanged(now);
    this.#compactor.onLeadershipChanged();
    this.#stability.onLeadershipChanged(leadership, now);
    this.#placement.onLeadershipChanged(now);
    this.#reads.requeuePendingReads();
    this.#writes.onLeadershipChanged();
    // Tell clients of a new leader or the loss of the old one, but not of each further round of an election.
    if (this.view.leader !== null) this.clients.publishTopology();
    else if (leader !== null) this.clients.publishLeaderLoss(now);
    this.#changes.mark('leadership');
  }

  #onRaftResult(settled: RaftResult, now: Millis): void {
    switch (settled.type) {
      case 'proposed':
      case 'rejected':
        return this.#writes.onProposalSettled(settled, now);
      case 'readable':
      case 'unreadable':
        return this.#reads.onReadIndexSettled(settled, now);
      case 'transferred':
        this.#writes.routeWaiting();
        this.#transfers.onTransferEnded(settled, now);
        return this.#shutdown?.onTransferEnded(settled, now);
    }
  }

  /**
   * Serves watches and waiting reads, and frees compacted history. None of this may run while an entry is
   * partly applied. It usually runs at the end of a turn. But with a backlog of long entries, every turn may
   * end in the middle of one, so the applier also calls this between two entries.
   */
  #serveReadsAndWatches(now: Millis, { hasApplied }: { readonly hasApplied: boolean }): void {
    const { watches } = this.clients;
    if (hasApplied) this.clients.onApplied();
    if (this.#deps.scheduler.runStateTasks()) watches.resetSendBudget();
    if (hasApplied) this.#compactor.onApplied(now, this.applier.bytes);
  }

  /**
   * Applies committed entries, or queues them during a long read. Then notifies the components that wait for
   * them.
   */
  #apply(entries: readonly Entry[], now: Millis, resumed?: () => void): void {
    const before = this.#meters.stages.enter('apply');
    if (this.#reads.long.blocksApply) this.applier.enqueue(entries);
    else this.applier.apply(entries, resumed);
    this.#meters.stages.enter(before);
    this.#hasApplied = true;
    this.#changes.mark('access');
    const { appliedIndex, clusterTimeMs } = this.#machine;
    this.#clock.applied(appliedIndex, clusterTimeMs);
    this.#raft.step({ type: 'applied', through: appliedIndex }, now);
    this.#reads.applied(now);
    this.#expirer.onApplied(now, appliedIndex);
    const { isLeader, term } = this.view;
    this.#accessReconciler.onApplied(
      this.#machine.access,
      isLeader && this.applier.applied.term === term ? term : null,
    );
  }
}
