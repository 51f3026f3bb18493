/**
 * One node in this process: opens its ports, finds its cluster, runs its event loop and serves its clients.
 *
 *   starting ── cluster's founding record durable, log open ──► serving ── stop() ──► stopping ──► stopped
 *
 * If its data cannot be used, the node starts again with a new directory, as a new member with the same name. If it has
 * another history than its cluster, it keeps its data and only tells its peers so (cluster/forks.ts). The node
 * fails if another process uses its name, if a disk operation fails, or if an invariant is broken.
 */
import type { OpenConnection } from '../../api/connection.ts';
import type { Endpoint } from '../../wire/names/endpoints.ts';
import type { QuorateError } from '../../wire/errors.ts';
import type { Genesis } from '../../wire/messages/peer-protocol.ts';
import type { AccessRules } from '../authorization/access-rules.ts';
import { ReconnectDelays } from '../clients/reconnect-delays.ts';
import { serveWebSocket } from '../clients/websocket-adapter.ts';
import { AskedChanges } from '../cluster/asked-changes.ts';
import type { MemberWish } from '../cluster/changes.ts';
import { type InitOptions, InitRequests, type InitResult } from '../cluster/init-requests.ts';
import { openOwnDirectory } from '../cluster/own-directory.ts';
import { Peers } from '../cluster/peers.ts';
import type { NodeSettings } from '../config/settings.ts';
import { Deferred } from '../contract/deferred.ts';
import { asQuorateError, interruption } from '../contract/failures.ts';
import type { NodeDirectory, NodeHost } from '../contract/host.ts';
import { type BoundListeners, closePorts, hasLimits } from '../contract/listening.ts';
import type { Logger } from '../contract/logger.ts';
import type { LoopEvent } from '../contract/loop-io.ts';
import { RecentEvents } from '../events/recent-events.ts';
import { HttpBodies } from '../http/bodies.ts';
import { HttpRequests } from '../http/requests.ts';
import { serveHttp } from '../http/routes.ts';
import { FailoverRecords } from '../leader/failover-records.ts';
import { DescriptorWatch } from '../space/descriptor-watch.ts';
import { DiskWatch } from '../space/disk-watch.ts';
import { HeapWatch } from '../space/heap-watch.ts';
import type { NodeCondition, NodeStatus } from '../status/node-status.ts';
import { type ClientParts, clientParts } from './client-parts.ts';
import { CoreLifecycle } from './core-lifecycle.ts';
import { describeNode, serves, type Start, startNow } from './describe-node.ts';
import { EtcdPort, isForGateway } from './etcd-port.ts';

export class RunningNode {
  readonly id: string;
  readonly #settings: NodeSettings;
  readonly #log: Logger;
  readonly #host: NodeHost;
  readonly #started: Start;
  readonly #ready = new Deferred<void>();
  readonly #failed = new Deferred<QuorateError>();
  readonly #stopped = new Deferred<void>();
  readonly #clients: ClientParts;
  readonly #reconnects = new ReconnectDelays();
  readonly #http: HttpRequests;
  readonly #etcd: EtcdPort;
  readonly #inits: InitRequests;
  readonly #changes: AskedChanges;
  readonly #failovers: FailoverRecords;
  readonly #disk: DiskWatch;
  readonly #heap: HeapWatch | null;
  readonly #recentEvents: RecentEvents;
  #phase: NodeStatus['phase'] = 'starting';
  #isReady = false;
  #hasFailed = false;
  #listeners: BoundListeners | null = null;
  #descriptors: DescriptorWatch | null = null;
  #starting: Promise<void> = Promise.resolve();
  #directory: NodeDirectory | null = null;
  #peers: Peers | null = null;
  #life: CoreLifecycle | null = null;
  #closing: Promise<void> | null = null;

  constructor(settings: NodeSettings, log: Logger, host: NodeHost) {
    this.id = settings.id;
    this.#host = host;
    this.#started = startNow(host);
    this.#settings = settings;
    this.#recentEvents = new RecentEvents(log, host.clock, settings);
    this.#log = this.#recentEvents.log;
    const { limits } = settings;
    this.#clients = clientParts(limits, host, (event) => this.core?.post(event));
    const { memory, scheduler } = this.#clients;
    this.#changes = new AskedChanges({
      clock: host.clock,
      raft: () => (this.#closing === null ? (this.core?.raft ?? null) : null),
      begin: (wish) => this.changeMembers(wish),
    });
    this.#http = new HttpRequests(
      {
        core: () => this.core,
        connect: this.#connect,
        status: () => this.status(),
        condition: () => this.#condition,
        past: this.#recentEvents,
        faults: host.faults,
        rules: host.rules,
        audit: host.audit,
        descriptors: () => this.#descriptors?.figures ?? null,
        init: (options) => this.init(options),
        changeMembers: (wish, timeoutMs) => this.#changes.make(wish, timeoutMs),
      },
      settings.limits,
      new HttpBodies(memory, scheduler.io),
    );
    this.#inits = new InitRequests(host.clock, {
      identity: () => this.#directory?.identity ?? null,
      founding: () => this.#peers?.founding ?? null,
    });
    this.#etcd = new EtcdPort({
      connect: this.#connect,
      term: () => this.core?.loop.view.term ?? 0,
      askedBy: (...from) => this.#http.askedBy(...from),
      logIn: host.logIn,
      clock: host.clock,
      io: scheduler.io,
      memory,
      isSecure: (settings.tls ?? null) !== null,
      requestBytesMax: limits.requestBytesMax,
      status: () => this.status(),
    });
    this.#failovers = new FailoverRecords({
      clock: host.clock,
      wallNow: host.wallNow,
      log: this.#log,
      machine: () => this.core?.machine,
      refusesGrowth: () => this.status().refusesGrowth,
      client: this.#http.ownClient,
    });
    this.#disk = new DiskWatch({
      settings,
      machine: host,
      log: this.#log,
      node: {
        post: (event) => this.#life?.post(event),
        keeper: () => this.core?.loop.space ?? null,
        fail: (error) => this.#fail(error),
      },
    });
    const post = (event: LoopEvent): void => this.#life?.post(event);
    const heap = host.openHeap?.() ?? null;
    this.#heap = heap === null ? null : new HeapWatch({ heap, clock: host.clock, log: this.#log, post });
    // Avoid an unhandled rejection if nothing awaits `ready`. The same error is reported through `failed`.
    this.#ready.promise.catch(() => {});
  }

  /**
   * Resolves when the node is first ready: it has a leader, has applied everything that was committed, and the final
   * membership with its vote is committed.
   */
  get ready(): Promise<void> {
    return this.#ready.promise;
  }

  /** Resolves with the error if the node fails. A failed node serves no more requests, and the process should exit. */
  get failed(): Promise<QuorateError> {
    return this.#failed.promise;
  }

  /** The running `NodeCore` (Raft, state machine and event loop); null while this node cannot serve requests. */
  get core(): CoreLifecycle['core'] {
    return this.#life?.core ?? null;
  }

  get #bound(): BoundListeners {
    if (this.#listeners === null) throw new Error('the node does not listen yet');
    return this.#listeners;
  }

  get clientAddress(): Endpoint {
    return this.#bound.client.address;
  }

  get peerAddress(): Endpoint {
    return this.#bound.peer.address;
  }

  /**
   * Starts the node. The ports are opened before the data directory, so that a port in use leaves the disk unchanged.
   */
  async open(): Promise<void> {
    this.#listeners = await this.#host.bind(this.#settings, {
      onClient: (socket, caller, address) =>
        serveWebSocket(
          socket,
          { caller, address, protocol: 'websocket' },
          this.#connect,
          this.#clients.intake,
        ),
      onPeer: (socket, id) => (this.#peers === null ? socket.terminate() : this.#peers.accept(socket, id)),
      onHttp: (request, response, ...from) => {
        if (isForGateway(request)) this.#etcd.answer(request, response, ...from);
        else void serveHttp(request, response, this.#http.askedBy(...from));
      },
      onHttp2: (...connection) => this.#etcd.serve(...connection),
      connect: this.#connect,
      httpClient: (caller, address, response) => this.#http.askedBy(caller, address).client(response),
      mayRead: (origin) => this.#recentEvents.pages.admits(origin),
    });
    this.#watchDescriptors(this.#listeners.client);
    try {
      const hasRoom = await this.#disk.begin(() => void this.#start().catch((error) => this.#fail(error)));
      if (hasRoom) await this.#start();
      this.#heap?.start();
      this.#followRules();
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
   * Founds a new cluster of all nodes in the setting `peers`, as `quorate init` does. Call it once, on any one of them,
   * and never at every start: a node that has lost its data would found a second cluster. Resolves when this node has
   * stored the cluster id; if it had one before, nothing changes.
   *
   * Rejects with INIT_REFUSED if one of the nodes has heard of an existing cluster, and with NOT_FOUNDED if one is
   * missing. After any other error, repeating the call finishes what has begun.
   */
  async init(options: InitOptions = {}): Promise<InitResult> {
    return await this.#inits.init(options);
  }

  /** Opens a connection for the adapter of any protocol. Throws if the node has lost its data or is still starting. */
  readonly #connect: OpenConnection = (client, adapter) => {
    if (this.core !== null) return this.#clients.port.open(client, adapter);
    throw this.#reconnects.rejection(this.#recovering, this.#waitingFor(), this.#host.clock.now());
  };

  #disconnectAll(reason: QuorateError): void {
    this.#clients.intake.close();
    this.#clients.port.closeAll(reason);
    this.#http.interrupt(reason);
    this.#changes.look();
  }

  #watchDescriptors(port: BoundListeners['client']): void {
    const { openFilesMax, clock } = this.#host;
    if (openFilesMax === undefined || !hasLimits(port)) return;
    const { connectionsMax } = this.#settings.limits;
    this.#descriptors = new DescriptorWatch({ port, connectionsMax, openFilesMax, clock, log: this.#log });
    this.#descriptors.start();
  }

  #followRules(): void {
    const { rules: source, audit, clock } = this.#host;
    if (source === undefined) return;
    const inForce = ({ digest }: AccessRules): void =>
      audit?.record({
        audit: 'admin',
        caller: 'node',
        operation: 'accessRules',
        target: `digest ${digest}`,
        outcome: 'applied',
      });
    inForce(source.rules);
    source.follow(clock, (rules) => {
      inForce(rules);
      this.#life?.post({ type: 'rules', rules });
    });
  }

  #start(): Promise<void> {
    this.#starting = this.#openAndJoin();
    return this.#starting;
  }

  async #openAndJoin(): Promise<void> {
    const directory = await openOwnDirectory(this.#host, this.#settings);
    this.#directory = directory;
    this.#joinCluster(directory);
  }

  #joinCluster(directory: NodeDirectory): void {
    if (this.#closing !== null) return;
    const { replaces } = directory.identity;
    if (replaces !== null)
      this.#log.warn(
        { code: 'RECOVERING' },
        `${replaces.reason}; this node asks the others to let it join again`,
      );
    const peers: Peers = new Peers({
      settings: this.#settings,
      directory,
      host: this.#host,
      recentEvents: this.#recentEvents,
      effects: {
        post: (event) => this.#life?.post(event),
        founded: (genesis) => this.#founded(directory, genesis, peers),
        core: () => this.core,
        raft: () => this.#life?.raft ?? null,
        admitted: (...place) => this.#beginAgain(peers, () => directory.takePlace(...place)),
        replaced: (why) => this.#beginAgain(peers, () => directory.renew(why)),
        forked: (forked) => this.#beginAgain(peers, () => directory.saveForked(forked)),
        patience: () => this.#life?.core?.raft.patience(this.#host.clock.now()) ?? 1,
        failed: (error) => this.#fail(error),
      },
    });
    this.#peers = peers;
    peers.start();
  }

  /**
   * Closes the peer connections and the `NodeCore`, runs `work`, and joins the cluster again. `work` changes the data
   * directory: it starts a new one after data loss, or records a fork, or that the cluster has admitted this node.
   */
  #beginAgain(former: Peers, work: () => Promise<void>): void {
    const [directory, life] = [this.#directory, this.#life];
    if (this.#peers !== former || directory === null || this.#closing !== null) return;
    this.#peers = null;
    this.#life = null;
    life?.halt();
    this.#interrupted();
    const before = this.#starting;
    this.#starting = (async () => {
      await before;
      await former.close();
      await life?.close();
      await work();
      this.#joinCluster(directory);
    })();
    this.#starting.catch((error: unknown) => this.#fail(error));
  }

  /**
   * Disconnects all clients, because the `NodeCore` that held their open requests has stopped serving. If `stop` is
   * waiting for that core, it stops waiting and closes the node.
   */
  #interrupted(): void {
    if (this.#phase === 'stopping') this.#stopped.resolve();
    else this.#phase = 'starting';
    this.#disconnectAll(interruption('behind'));
  }

  #founded(directory: NodeDirectory, genesis: Genesis, peers: Peers): void {
    if (this.#closing !== null || directory.identity.forked !== null) return;
    this.#life = new CoreLifecycle({
      settings: this.#settings,
      genesis,
      directory,
      host: this.#host,
      log: this.#log,
      effects: {
        members: (change) => peers.changed(change),
        featureLevel: () => peers.members.level,
        voters: () => peers.members.voters,
        toPeer: (peer, message) => peers.send(peer, message),
        toClient: (connection, message) => this.#clients.port.send(connection, message),
        answerMemory: this.#clients.memory,
        scheduler: this.#clients.scheduler,
        closeClient: (connection) => this.#clients.port.close(connection),
        flush: () => this.#endOfTurn(),
        stopped: () => this.#stopped.resolve(),
        freeBytes: () => this.#disk.freeBytes,
        interrupted: () => this.#interrupted(),
        lost: ({ message }) => this.#beginAgain(peers, () => directory.renew(message)),
        linked: peers.linked,
        opened: () => {
          if (this.#phase === 'starting' && this.core !== null) this.#phase = 'serving';
        },
        failed: (error) => this.#fail(error),
      },
    });
    this.#life.open();
  }

  #endOfTurn(): void {
    this.#peers?.flush();
    this.#clients.scheduler.io.flushed();
    this.#clients.port.flush();
    this.#changes.look();
    const { core } = this;
    const loss = core === null ? null : this.#recentEvents.turn(core);
    if (core?.loop.view.isLeader === true && loss !== null)
      this.#failovers.elected(loss, core.raft.status().leaderHeardAt);
    if (!this.#isReady && serves(this.core)) {
      this.#isReady = true;
      this.#recentEvents.ready(this.core);
      this.#ready.resolve();
    }
  }

  #waitingFor(): string {
    if (this.core !== null) return '';
    const special = this.#forked ?? this.#life?.recovering ?? this.#life?.stalled ?? this.#disk.waitingFor;
    return special ?? this.#peers?.waitingFor ?? 'opening the data directory';
  }

  /** If this node has stopped because the history has forked: the alarm's message. Otherwise null. */
  get #forked(): string | null {
    return this.#peers?.forks.list.find(({ stopped }) => stopped === this.id)?.message ?? null;
  }

  /** While the node recovers from lost or wrong data: the reason, and what the node waits for. Otherwise null. */
  get #recovering(): string | null {
    const hasLost = (this.#directory?.identity.replaces ?? null) !== null;
    return this.#forked ?? this.#life?.recovering ?? (hasLost ? this.#waitingFor() : null);
  }

  /**
   * Begins a membership change. Returns false if the membership is already as requested, or if this node is not
   * serving. Throws if `membershipFor` (cluster/changes.ts) rejects the change.
   */
  changeMembers(wish: MemberWish): boolean {
    return this.core !== null && this.#peers?.members.change(wish, this.core) === true;
  }

  get #condition(): NodeCondition {
    const waitingFor = this.#waitingFor();
    if (this.#forked !== null) return { phase: 'forked', waitingFor };
    if ((this.#life?.stalled ?? null) !== null) return { phase: 'stalled', waitingFor };
    return { phase: this.#recovering === null ? this.#phase : 'recovering', waitingFor };
  }

  status(): NodeStatus {
    return describeNode({
      ...this.#condition,
      settings: this.#settings,
      identity: this.#directory?.identity ?? null,
      life: this.#life,
      peers: this.#peers,
      recentEvents: this.#recentEvents,
      connections: this.#clients.port.count,
      freeBytes: this.#disk.freeBytes,
      heap: this.#heap?.status ?? null,
      accessRules: this.#host.rules ?? null,
      certificateValidMs: this.#host.certificateValidMs?.() ?? null,
      unauthenticated: Object.fromEntries(this.#host.unauthenticated?.() ?? []),
      lastBackupAt: this.#http.lastBackupAt,
      started: this.#started,
    });
  }

  /**
   * Stops in an orderly way: redirects clients, transfers leadership, answers open requests, and then closes
   * everything.
   */
  async stop(): Promise<void> {
    if (this.core !== null && this.#closing === null && this.#phase === 'serving') {
      this.#phase = 'stopping';
      this.#etcd.sayGoodbye();
      this.core.post({ type: 'stop' });
      await Promise.race([this.#stopped.promise, this.#failed.promise]);
    }
    await this.#close();
  }

  #close(): Promise<void> {
    this.#closing ??= this.#closeParts();
    return this.#closing;
  }

  async #closeParts(): Promise<void> {
    this.#inits.close();
    this.#descriptors?.stop();
    this.#disk.stop();
    this.#heap?.stop();
    this.#host.rules?.stop();
    this.#life?.halt();
    this.#disconnectAll(interruption('stopping'));
    await this.#etcd.close();
    await this.#peers?.close();
    if (this.#listeners !== null) await closePorts(this.#listeners);
    // Wait for a start in progress to finish. Ignore its error, which is reported through `startNode` or `failed`.
    await this.#starting.catch(() => {});
    if (this.#phase === 'stopping' && !this.#hasFailed) await this.#life?.storeCommitIndex();
    await this.#life?.close();
    await this.#host.audit?.stop();
    await this.#directory?.close();
  }

  #fail(cause: unknown): void {
    const error = asQuorateError(cause);
    this.#hasFailed = true;
    this.#log.error({ code: error.code, err: error.cause }, error.message);
    this.#life?.halt();
    this.#ready.reject(error);
    // Close the node first, so that nothing is served after a failure. Report `error` even if closing fails too.
    const told = (): void => this.#failed.resolve(error);
    this.#close().then(told, told);
  }
}
