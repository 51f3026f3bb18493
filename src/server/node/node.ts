/**
 * One node in this process: opens its ports, finds its cluster, runs its event loop and serves its clients.
 * node-state.ts has the states of its life. It owns its `Peers` and one `NodeRuntime` at a time, which reports
 * to `#onRuntimeEvent`.
 *
 * If its data cannot be used, the node starts again with a new directory, as a new member with the same name.
 * If its history differs from its cluster's, it keeps its data, stops serving, and tells its peers
 * (divergence/fork-detector.ts). A recovery retires the node, and then makes it the initial member or a new
 * member of a recovered cluster (server/recovery). The node fails if another process uses its name,
 * if a disk operation fails, or if an invariant is broken.
 */

import type { LoopbackName, NodeCondition, NodeStatus } from '../../admin/status.ts';
import type { SurvivorReport } from '../../admin/survivor-report.ts';
import { AWAITS_INIT, type OpenConnection } from '../../api/connection.ts';
import type { SenderIdentity } from '../../kv/contract/principal.ts';
import { awaitsMigration } from '../../storage/contract/earlier-formats.ts';
import { logIdOf, type NodeRun } from '../../storage/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { MemberChange } from '../../wire/messages/member-change.ts';
import type { Genesis } from '../../wire/messages/peer-protocol.ts';
import type { Endpoint } from '../../wire/names/endpoints.ts';
import { CORRUPT_RULES, NodeAccess } from '../access/authentication/node-access.ts';
import { StoredAccess } from '../access/authentication/stored-access.ts';
import { encodeInitialRules } from '../access/authorization/first-rules.ts';
import { RecentEvents } from '../activity/recent-events.ts';
import { createPeerTasks } from '../admin/call-route.ts';
import { NodeAdmin } from '../admin/node-admin.ts';
import { type InitOptions, InitRequests, type InitResult } from '../cluster/bootstrap/init-requests.ts';
import { ConsoleOrigins } from '../cluster/console-origins.ts';
import { openNodeDirectory } from '../cluster/node-directory.ts';
import { PeerRouter } from '../cluster/peer-router.ts';
import { Peers } from '../cluster/peers.ts';
import type { PeersDeps } from '../cluster/peers-deps.ts';
import { withBoundPorts } from '../config/bound-ports.ts';
import { findLoopbackNames } from '../config/loopback-names.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { LoopEvent } from '../contract/loop-types.ts';
import { FailoverRecorder } from '../event-log/failover-recorder.ts';
import type { BoundListeners, NodeHandlers, PortLimits } from '../host/listening.ts';
import type { Logger } from '../host/logger.ts';
import type { NodeDirectory, NodeHost, RunningNodeInfo } from '../host/node-host.ts';
import { ReconnectDelays } from '../loop/clients/reconnect-delays.ts';
import { DescriptorMonitor } from '../maintenance/space/descriptor-monitor.ts';
import { DiskMonitor } from '../maintenance/space/disk-monitor.ts';
import { HeapMonitor, nativeBytesOf } from '../maintenance/space/heap-monitor.ts';
import type { RecoveryRequest } from '../recovery/steps.ts';
import { describeRetirement, Survivor } from '../recovery/survivor.ts';
import { AsyncWorkMeter } from '../scheduling/async-work-meter.ts';
import { notReadyRejection, rejectionForPhase } from '../status/phases.ts';
import { readyStateOf } from '../status/readiness.ts';
import { RestartReadinessChecker } from '../status/restart-readiness-checker.ts';
import { type ClientProtocols, createClientProtocols } from './client-protocols.ts';
import { type ClientServices, createClientServices } from './client-services.ts';
import { captureStartTime, describeNode, type StartTime } from './describe-node.ts';
import { nodeConditionOf } from './node-condition.ts';
import { asQuorateError, interruptionError, missingTlsError } from './node-errors.ts';
import { NodeRuntime, RuntimeSlot } from './node-runtime.ts';
import {
  directoryOf,
  INITIAL_STATE,
  isConnected,
  isStopping,
  loaderOf,
  type MemberParts,
  type NodeState,
  type NodeTransition,
  nextState,
  peersOf,
  pendingDirectoryOperation,
} from './node-state.ts';
import { RuntimeLoader } from './runtime-loader.ts';
import type { RuntimeDeps, RuntimeEvent, RuntimeStores } from './runtime-types.ts';
import { logStartProgress } from './start-progress.ts';

const WITHOUT_STATE =
  'it is replaying its log (which may require a leader), is still joining, or has been removed';

type ServingChange = Extract<RuntimeEvent, { type: 'access' | 'leadership' | 'readiness' | 'sample' }>;

export class RunningNode {
  readonly id: string;
  /** Carries out the steps of `quorate recover`. */
  readonly survivor: Survivor;
  #settings: NodeSettings;
  readonly #log: Logger;
  readonly #host: NodeHost;
  readonly #started: StartTime;
  readonly #ready = Promise.withResolvers<void>();
  readonly #failed = Promise.withResolvers<QuorateError>();
  readonly #stopped = Promise.withResolvers<void>();
  readonly #current = new RuntimeSlot();
  readonly #clients: ClientServices;
  readonly #reconnects = new ReconnectDelays();
  readonly #access: NodeAccess;
  readonly #storedAccess: StoredAccess;
  readonly #admin: NodeAdmin;
  readonly #protocols: ClientProtocols;
  readonly #inits: InitRequests;
  /** Null without a time of day, as in the simulator. */
  readonly #failovers: FailoverRecorder | null;
  readonly #disk: DiskMonitor;
  readonly #heap: HeapMonitor | null;
  readonly #recentEvents: RecentEvents;
  readonly #consoleOrigins: ConsoleOrigins;
  readonly #nextStart: RestartReadinessChecker | undefined;
  #run: NodeRun | undefined;
  #state = INITIAL_STATE;
  #isReady = false;
  #hasFailed = false;
  #listeners: BoundListeners | null = null;
  #descriptors: DescriptorMonitor | null = null;

  constructor(settings: NodeSettings, log: Logger, host: NodeHost) {
    this.id = settings.id;
    this.#host = host;
    this.#started = captureStartTime(host);
    this.#settings = settings;
    this.#recentEvents = new RecentEvents(log, host.clock);
    this.#consoleOrigins = new ConsoleOrigins(settings.tls !== null);
    this.#log = this.#recentEvents.log;
    const current = this.#current;
    this.#clients = createClientServices(settings.limits, host, this.#log, (event) =>
      current.serving?.post(event),
    );
    const { io } = this.#clients.scheduler;
    this.survivor = new Survivor({
      settings: () => this.#settings,
      host,
      log: this.#log,
      directory: () => (isConnected(this.#state) ? this.#state.directory : null),
      current,
      status: () => this.status(),
      poll: async () => (await this.#peers?.peerPoller.poll()) ?? null,
      restart: (work) => this.#restartForRecovery(work),
    });
    this.#access = new NodeAccess({ hasTls: settings.tls !== null });
    this.#storedAccess = new StoredAccess({
      access: this.#access,
      clock: host.clock,
      save: async (record) => await this.#directory?.saveAccess(record),
      failed: this.#fail,
    });
    const { findStartProblems } = host;
    this.#nextStart =
      findStartProblems && new RestartReadinessChecker(host.clock, () => findStartProblems(this.#currentRun));
    this.#admin = new NodeAdmin(
      {
        current,
        connect: this.#connect,
        status: () => this.status(),
        condition: () => this.#condition,
        events: this.#recentEvents,
        consoleOrigins: this.#consoleOrigins,
        faults: host.faults,
        access: this.#access,
        accessSaved: () => this.#storedAccess.saved,
        audit: host.audit,
        nextStart: this.#nextStart,
        ports: () => ({ descriptors: this.#descriptors, peers: this.#peers, etcd: this.#protocols.etcd }),
        init: (options) => this.init(options),
        recover: (request) => this.#recover(request),
        requirePeers: () => this.#requirePeers(),
        clock: host.clock,
        waitForLongStep: new AsyncWorkMeter(io, io.clock).waitInQueue,
      },
      settings.limits,
    );
    this.#inits = new InitRequests(host.clock, {
      identity: () => this.#directory?.identity ?? null,
      bootstrapping: () => this.#peers?.bootstrapping ?? null,
      encodeInitialRules: (text) => encodeInitialRules(text, this.#access),
    });
    this.#protocols = createClientProtocols({
      settings,
      host,
      log: this.#log,
      access: this.#access,
      clients: this.#clients,
      admin: this.#admin,
      connect: this.#connect,
      current,
      members: () => this.#peers?.members,
    });
    const { clock, wallNow } = host;
    const recorder = { clock, log: this.#log, client: this.#admin.ownClient };
    this.#failovers = wallNow === undefined ? null : new FailoverRecorder({ ...recorder, wallNow });
    const post = (event: LoopEvent): void => current.running?.post(event);
    this.#disk = new DiskMonitor({
      settings,
      machine: host,
      log: this.#log,
      node: { post, shortages: () => current.serving?.loop.space ?? null, fail: this.#fail },
    });
    const heap = host.openHeap?.() ?? null;
    const nativeBytes = (): number => {
      const machine = current.serving?.machine;
      return machine === undefined ? 0 : nativeBytesOf(machine, settings.history.retainedBytes);
    };
    this.#heap =
      heap === null ? null : new HeapMonitor({ heap, nativeBytes, clock: host.clock, log: this.#log, post });
    // Avoid an unhandled rejection if nothing awaits `ready`. The same error is reported through `failed`.
    this.#ready.promise.catch(() => {});
  }

  /**
   * Resolves when the node is first ready: it has a leader, has applied everything that was committed, and
   * the final membership with its vote is committed, unless it is a replica.
   */
  get ready(): Promise<void> {
    return this.#ready.promise;
  }

  /**
   * Resolves with the error if the node fails. A failed node serves no more requests, and the process should
   * exit.
   */
  get failed(): Promise<QuorateError> {
    return this.#failed.promise;
  }

  /**
   * The running `NodeRuntime` (Raft, state machine and event loop); null while this node cannot serve
   * requests.
   */
  get runtime(): NodeRuntime | null {
    return this.#current.serving;
  }

  get #directory(): NodeDirectory | null {
    return directoryOf(this.#state);
  }

  get #peers(): Peers | null {
    return peersOf(this.#state);
  }

  get #currentRun(): RunningNodeInfo {
    return {
      settings: this.#settings,
      clusterUsesTls: this.#access.state?.rules.usesTls === true,
      hasLinks: (this.#peers?.linked.size ?? 0) > 0,
      directory: () => (this.#state.type === 'member' && this.runtime !== null ? this.#directory : null),
    };
  }

  #transition(transition: NodeTransition): void {
    this.#state = nextState(this.#state, transition);
  }

  get #boundListeners(): BoundListeners {
    if (this.#listeners === null) throw new Error('this node is not listening yet');
    return this.#listeners;
  }

  get clientAddress(): Endpoint {
    return this.#boundListeners.client.address;
  }

  get peerAddress(): Endpoint {
    return this.#boundListeners.peer.address;
  }

  get loopbackNames(): readonly LoopbackName[] {
    return this.#listeners === null ? [] : findLoopbackNames(this.#settings, this);
  }

  /**
   * Starts the node. The ports are opened before the data directory, so that a port in use leaves the disk
   * unchanged. Only the stored access rules are read earlier, because they must hold from the first
   * connection.
   */
  async open(): Promise<void> {
    const handlers: NodeHandlers = {
      ...this.#protocols.handlers,
      onPeer: (socket, id) => (this.#peers === null ? socket.terminate() : this.#peers.accept(socket, id)),
      isOriginAllowed: (origin) => this.#consoleOrigins.isAllowed(origin),
    };
    this.#storedAccess.load(await this.#host.readAccessFile(this.#settings.dataDir));
    const hasUnreadableRules = this.#access.source === 'corrupt file';
    this.#listeners = await this.#host.bind(this.#settings, handlers, this.#protocols.authenticator);
    this.#settings = withBoundPorts(this.#settings, this);
    this.#watchDescriptors(this.#listeners.client);
    try {
      const hasSpace = await this.#disk.checkSpaceToStart(() => void this.#start().catch(this.#fail));
      if (hasSpace) await this.#start();
      // Rules of another format are not corrupt. The start has rejected those.
      if (hasUnreadableRules) this.#log.warn({ code: 'CORRUPT' }, CORRUPT_RULES);
      this.#heap?.start();
    } catch (error) {
      this.#descriptors?.stop();
      this.#disk.stop();
      this.#heap?.stop();
      await closePorts(this.#listeners);
      await this.#host.audit?.stop();
      throw error;
    }
  }

  /**
   * Bootstraps a new cluster of all nodes in the setting `peers`, as `quorate init` does. Call it once, on
   * any one of them, and never at every start: a node that has lost its data would bootstrap a second
   * cluster. Resolves when this node has stored the cluster id; if it had one before, nothing changes.
   *
   * Rejects with INIT_REJECTED if one of the nodes has heard of an existing cluster, and with
   * NOT_BOOTSTRAPPED if one is missing. After any other error, repeating the call finishes what has begun.
   */
  async init(options: InitOptions = {}): Promise<InitResult> {
    return await this.#inits.init(options);
  }

  /**
   * Makes a partition for a demo or a test, if it is called on the nodes of both sides: this node keeps no
   * connection that it has dialed to these peers, until the next call. Does nothing unless the setting
   * `drills` is on.
   */
  isolateFrom(peers: readonly string[]): void {
    this.#host.faults?.isolateFrom(peers);
  }

  /** The number of calls of etcd's API since startup. */
  get etcdCalls(): number {
    return [...this.#protocols.etcd.methods.values()].reduce((sum, { begun }) => sum + begun, 0);
  }

  /**
   * Opens a connection for the adapter of any protocol. Throws if the node has lost its data or is still
   * starting.
   */
  readonly #connect: OpenConnection = (client, adapter) => {
    // The runtime has halted, and would never respond.
    if (this.#state.type === 'closing') throw interruptionError('stopping');
    const { runtime } = this;
    if (runtime !== null && this.#followAccess(runtime)) return this.#clients.port.open(client, adapter);
    const condition = this.#condition;
    const { code, message } =
      rejectionForPhase(condition) ??
      notReadyRejection(runtime === null ? condition.waitingFor : WITHOUT_STATE);
    const retryAfterMs = this.#reconnects.nextDelayMs(this.#host.clock.now());
    const awaitsInit = this.#peers?.bootstrapping.awaitsInit === true;
    const details = { retryAfterMs, ...(awaitsInit && { reason: AWAITS_INIT }) };
    throw new QuorateError(code, message, { details });
  };

  /** Passes the access rules of the runtime to the ports. Returns false if this node must serve no data. */
  #followAccess(runtime: NodeRuntime): boolean {
    const state = runtime.loop.access;
    if (state === null) return false;
    if (state !== this.#access.state) {
      if (this.#directory === null) return false;
      const { term } = runtime.loop.applier.applied;
      const applied = { state, logId: logIdOf(this.#directory.identity), term };
      if (this.#state.type === 'closing' || !this.#storedAccess.adopt(applied)) return false;
    }
    if (!state.rules.usesTls || this.#access.hasTls || this.#settings.insecure) return true;
    if (!this.#hasFailed) this.#fail(missingTlsError(this.#settings));
    return false;
  }

  async #recover(request: RecoveryRequest): Promise<SurvivorReport> {
    // After a crash, the log can have a revocation that the stored rules lack.
    if (request.step !== 'survey' && this.runtime?.loop.isReplaying === true) {
      throw new QuorateError('UNAVAILABLE', `${this.id} is replaying its log; retry the command`);
    }
    return await this.survivor.handle(request);
  }

  #disconnectAll(reason: QuorateError): void {
    this.#clients.intake.close();
    this.#clients.port.closeAll(reason);
    this.#protocols.etcd.onInterrupted();
    this.#admin.rejectOpenTransfers(reason);
    this.#peers?.leaderRequests.recheck();
  }

  #watchDescriptors(port: BoundListeners['client']): void {
    const { maxOpenFiles, clock } = this.#host;
    if (maxOpenFiles === undefined || !hasLimits(port)) return;
    const { maxConnections } = this.#settings.limits;
    this.#descriptors = new DescriptorMonitor({
      port,
      maxConnections,
      maxOpenFiles,
      clock,
      log: this.#log,
      onFull: () => this.#recentEvents.incidents.record('port-full', clock.now()),
    });
    this.#descriptors.start();
  }

  #start(): Promise<void> {
    if (this.#state.type === 'closing') return Promise.resolve();
    const done = this.#openAndJoin();
    this.#transition({ type: 'open', done });
    return done;
  }

  async #openAndJoin(): Promise<void> {
    const stopProgressLog = logStartProgress(
      this.#host.clock,
      this.#log,
      () => 'checking the data directory',
    );
    const directory = await openNodeDirectory(this.#host, this.#settings).finally(stopProgressLog);
    this.#transition({ type: 'directoryOpened', directory });
    const { earlierLog } = directory.identity;
    if (awaitsMigration(earlierLog)) {
      const message = `migrating the data directory from format ${earlierLog.format}; earlier builds cannot open it afterwards, and cannot connect to this node`;
      this.#log.warn({ event: 'migration' }, message);
    }
    if (this.#host.recordNodeStart !== undefined) {
      this.#run = await this.#host.recordNodeStart(this.#settings.dataDir);
    }
    if (directory.identity.retired !== null) await this.survivor.resume(directory);
    this.#joinCluster(directory);
  }

  #joinCluster(directory: NodeDirectory): void {
    if (this.#state.type === 'closing') return;
    const { replaces } = directory.identity;
    const retirement = describeRetirement(directory.identity, directory.retainedDirectories);
    if (retirement !== null) {
      this.#log.warn({ code: 'REPAIRING', event: 'retired' }, retirement);
    } else if (replaces !== null) {
      this.#log.warn({ code: 'REPAIRING' }, `${replaces.reason}; requesting to rejoin the cluster`);
    }
    if (replaces !== null && replaces.recoveredCluster === undefined) {
      this.#recentEvents.incidents.record('repair', this.#host.clock.now());
    }
    const deps: PeersDeps = {
      settings: this.#settings,
      directory,
      host: this.#host,
      recentEvents: this.#recentEvents,
      consoleOrigins: this.#consoleOrigins,
      current: this.#current,
      admin: createPeerTasks(this.#admin),
      bootstrapped: (genesis) => this.#onBootstrapped(directory, genesis, peers),
      rejoin: (work) => this.#rejoinCluster(peers, work),
      failed: this.#fail,
    };
    const peers: Peers = new Peers(deps, (owners) => new PeerRouter(owners));
    this.#transition({ type: 'join', peers });
    peers.start();
  }

  /**
   * Closes the peer connections and the `NodeRuntime`, runs `work`, and joins the cluster again. `work`
   * changes the data directory: it starts a new one after data loss, records a fork or that the cluster has
   * admitted this node, or takes a step of a recovery.
   */
  #rejoinCluster(former: Peers, work: () => Promise<void>): void {
    const state = this.#state;
    if (!isConnected(state) || state.peers !== former) return;
    const loader = loaderOf(state);
    const runtime = this.#current.running;
    // Begin after the caller has returned, because it may be a callback of the parts that are closed here.
    const done = Promise.resolve().then(async () => {
      await former.close();
      await loader?.idle;
      await runtime?.close();
      await this.#storedAccess.saved;
      await work();
      return this.#joinCluster(state.directory);
    });
    done.catch(this.#fail);
    this.#transition({ type: 'rejoin', done });
    this.#current.running = null;
    loader?.halt();
    runtime?.halt();
    this.#onRuntimeInterrupted(state);
  }

  async #restartForRecovery(work: () => Promise<void>): Promise<void> {
    const peers = this.#peers;
    const runtime = this.#current.running;
    if (peers === null) throw new Error('a recovery step started while the node was restarting');
    this.#rejoinCluster(peers, async () => {
      // The commit index tells which memberships of the log may still be in force.
      await runtime?.storeCommitIndex();
      await work();
    });
    await pendingDirectoryOperation(this.#state);
  }

  /**
   * Disconnects all clients, because the `NodeRuntime` that held their open requests has stopped serving. If
   * `stop` is waiting for that runtime, it stops waiting and closes the node.
   */
  #onRuntimeInterrupted(during: NodeState): void {
    if (isStopping(during)) this.#stopped.resolve();
    this.#disconnectAll(interruptionError('behind'));
  }

  #onBootstrapped(directory: NodeDirectory, genesis: Genesis, peers: Peers): void {
    const { forked, retired } = directory.identity;
    if (!isConnected(this.#state) || this.#state.peers !== peers) return;
    if (forked !== null || retired !== null) return;
    const deps: RuntimeDeps = {
      settings: this.#settings,
      host: this.#host,
      log: this.#log,
      peers,
      clients: this.#clients.port,
      incidents: this.#recentEvents.incidents,
      scheduler: this.#clients.scheduler,
      disk: this.#disk,
      report: (event) => this.#onRuntimeEvent(event, member),
    };
    const start = (stores: RuntimeStores): NodeRuntime => {
      const runtime = new NodeRuntime(stores, deps);
      this.#current.running = runtime;
      peers.states.resetOwnDigests();
      peers.rollbacks.onLogOpened(stores.log);
      runtime.start();
      return runtime;
    };
    const loader = new RuntimeLoader({ ...deps, genesis, directory, start });
    const member = { directory, peers, loader };
    this.#transition({ type: 'bootstrapped', loader });
    peers.rollbacks.start();
    loader.load();
  }

  /** Handles every event that a runtime reports. */
  #onRuntimeEvent(event: RuntimeEvent, member: MemberParts): void {
    const { directory, peers, loader } = member;
    const { running, serving } = this.#current;
    switch (event.type) {
      case 'access':
      case 'leadership':
      case 'readiness':
      case 'sample':
        if (serving !== null) this.#onLoopChange(event, serving, member);
        return;
      case 'stopped':
        return this.#stopped.resolve();
      case 'stalled':
        return this.#onRuntimeInterrupted(this.#state);
      case 'stateDiverged':
        this.#onRuntimeInterrupted(this.#state);
        return loader.distrustSnapshots(event.reason);
      case 'snapshotFetched':
        if (running === null || !isConnected(this.#state)) return;
        running.halt();
        this.#current.running = null;
        peers.rollbacks.onLogClosed();
        this.#onRuntimeInterrupted(this.#state);
        return loader.replace(running, event.manifest);
      case 'dataLost':
        if (!directory.hasOtherVoters) return this.#fail(event.error);
        return this.#rejoinCluster(peers, () => directory.replaceWithEmpty(event.error.message));
      case 'failed':
        return this.#fail(event.error);
    }
  }

  /** Passes a change to the parts that depend on it. Called only while the runtime serves. */
  #onLoopChange(change: ServingChange, runtime: NodeRuntime, { directory, peers }: MemberParts): void {
    switch (change.type) {
      case 'access':
        return void this.#followAccess(runtime);
      case 'leadership':
        this.#protocols.etcd.onLeadershipChanged(change.leader);
        peers.leaderRequests.recheck();
        peers.clocks.readOwnClock();
        this.#recentEvents.onLeadershipChanged(runtime.loop.view);
        return this.#failovers?.observe(runtime);
      case 'sample':
        this.#recentEvents.sample(runtime);
        this.#deleteRedundantData(runtime, directory);
        return this.#failovers?.observe(runtime);
      case 'readiness':
        this.#protocols.etcd.onReadinessChanged(change.state);
        this.#deleteRedundantData(runtime, directory);
        if (change.state !== 'ready' || this.#isReady) return;
        this.#isReady = true;
        peers.updateLevelAndZones();
        this.#recentEvents.logReady(runtime.loop.view);
        return this.#ready.resolve();
    }
  }

  /** A directory in `lost/` can become redundant at any time. Only a ready node has all its writes. */
  #deleteRedundantData(runtime: NodeRuntime, directory: NodeDirectory): void {
    if (!directory.hasRedundantData || readyStateOf(runtime) !== 'ready') return;
    directory.deleteLostData().catch(this.#fail);
  }

  /** Changes the members or the placement through the leader. See `LeaderRequests.changeMembers`. */
  async changeMembers(change: MemberChange, sender: SenderIdentity, timeoutMs: number): Promise<boolean> {
    return await this.#requirePeers().leaderRequests.changeMembers(change, sender, timeoutMs);
  }

  #requirePeers(): Peers {
    if (this.#peers === null) throw new QuorateError('NO_QUORUM', 'the node is not serving yet');
    return this.#peers;
  }

  get #condition(): NodeCondition {
    return nodeConditionOf(this.#state, this.#current.running, this.id, this.#disk);
  }

  status(): NodeStatus {
    return describeNode({
      ...this.#condition,
      settings: this.#settings,
      directory: this.#directory,
      runtime: this.runtime,
      peers: this.#peers,
      recentEvents: this.#recentEvents,
      restarts: this.#run?.restarts ?? [],
      loopbackNames: this.loopbackNames,
      startProblems: this.#nextStart?.problems,
      authenticator: this.#protocols.authenticator,
      connections: this.#clients.port.count,
      disk: this.#disk,
      heap: this.#heap?.status ?? null,
      access: this.#access,
      backups: this.#admin.backups,
      started: this.#started,
    });
  }

  /**
   * Stops in order: redirects clients, transfers leadership, responds to open requests, and then closes
   * everything.
   */
  async stop(): Promise<void> {
    if (this.#state.type === 'member' && this.runtime !== null) {
      this.#transition({ type: 'stop' });
      this.#protocols.etcd.sayGoodbye();
      this.runtime.post({ type: 'stop' });
      await Promise.race([this.#stopped.promise, this.#failed.promise]);
    }
    await this.close();
  }

  /** Closes everything immediately, without a leadership transfer. Open requests fail. */
  close(): Promise<void> {
    if (this.#state.type === 'closing') return this.#state.done;
    const closed = Promise.withResolvers<void>();
    this.#transition({ type: 'close', done: closed.promise });
    this.#closeParts().then(
      () => closed.resolve(),
      (error: unknown) => closed.reject(error),
    );
    return closed.promise;
  }

  async #closeParts(): Promise<void> {
    this.#inits.close();
    this.survivor.close();
    this.#descriptors?.stop();
    this.#disk.stop();
    this.#heap?.stop();
    const loader = loaderOf(this.#state);
    const runtime = this.#current.running;
    loader?.halt();
    runtime?.halt();
    this.#disconnectAll(interruptionError('stopping'));
    await this.#protocols.etcd.close();
    await this.#peers?.close();
    if (this.#listeners !== null) await closePorts(this.#listeners);
    // Wait for a start in progress to finish. Ignore its error, which is reported through `openNode` or
    // `failed`.
    await pendingDirectoryOperation(this.#state).catch(() => {});
    if (isStopping(this.#state) && !this.#hasFailed) await runtime?.storeCommitIndex();
    await loader?.idle;
    await runtime?.close();
    await this.#host.audit?.stop();
    await this.#storedAccess.saved;
    if (this.#run !== undefined && !this.#hasFailed) await this.#run.end();
    await this.#directory?.close();
  }

  readonly #fail = (cause: unknown): void => {
    const error = asQuorateError(cause);
    this.#hasFailed = true;
    this.#log.error({ code: error.code, err: error.cause }, error.message);
    this.#ready.reject(error);
    // Close the node first, so that nothing is served after a failure. Report `error` even if closing fails
    // too.
    const reportFailure = (): void => this.#failed.resolve(error);
    this.close().then(reportFailure, reportFailure);
  };
}

function hasLimits(port: Partial<PortLimits>): port is PortLimits {
  return port.limitDescriptors !== undefined && port.stats !== undefined;
}

/** Closes both ports at the same time, so that their timeouts do not add up. */
async function closePorts({ client, peer }: BoundListeners): Promise<void> {
  await Promise.all([client.close(), peer.close()]);
}
