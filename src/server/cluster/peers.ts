/** Manages this node's peers: the connections to them, the bootstrap of the cluster, and the membership. */
import type { Millis } from '../../base/clock.ts';
import type { EffectiveMembership } from '../../raft/contract/io.ts';
import type { MemberRecord, MembershipAt } from '../../raft/contract/membership.ts';
import type { LogOutline, MemberId } from '../../raft/contract/types.ts';
import type { Raft } from '../../raft/raft.ts';
import type { ForkPoint, IdentityRecord } from '../../storage/index.ts';
import type { FrameSocket, PeerEndpoint } from '../../transport/index.ts';
import { exchangePeerStatus, type LinkWarning, PeerLinks, type RejectedPeer } from '../../transport/index.ts';
import type {
  Genesis,
  JoinRequest,
  NamedAddress,
  PeerHello,
  PeerMessage,
  PeerStatus,
} from '../../wire/messages/peer-protocol.ts';
import { formatEndpoint, parseEndpoint } from '../../wire/names/endpoints.ts';
import { memberId, nodeNameOf } from '../../wire/names/member-id.ts';
import { FEATURE_LEVELS, LEVEL_0_4, releaseForFeatureLevel, type VersionRange } from '../../wire/versions.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { ActiveRuntime } from '../runtime/contract/active-runtime.ts';
import type { LoopEvent } from '../runtime/contract/loop-types.ts';
import type { RecentEvents } from '../runtime/events/recent-events.ts';
import type { AuthenticatedPeer } from '../runtime/host/listening.ts';
import { createDecisionLogger } from '../runtime/host/logger.ts';
import type { HostClock, NodeDirectory, NodeHost } from '../runtime/host/node-host.ts';
import { PeerMetrics, type PeerTraffic } from '../runtime/metrics/peer-metrics.ts';
import { BootstrapRunner } from './bootstrap/bootstrap-runner.ts';
import type { NodeCopy } from './divergence/copy-detector.ts';
import { type Fork, ForkDetector } from './divergence/fork-detector.ts';
import { JoinResponder } from './join-responder.ts';
import { ClusterMembers } from './members/cluster-members.ts';
import { clusterIdOf, isRecoveredFrom, lineageOf } from './members/genesis-members.ts';
import { JoinScheduler } from './members/join-scheduler.ts';
import { LeaderRequests, type LeaderTasks } from './members/leader-requests.ts';
import { linkOptions, localPeerAddress } from './members/link-options.ts';
import { isAddress } from './members/peer-address.ts';
import { PeerPoller, type PeerPollerOptions } from './members/peer-poller.ts';
import { NEW_CLUSTER_NOTICE } from './members/standalone.ts';
import { SupportedFeatureLevels } from './members/supported-feature-levels.ts';
import { Relay, type RelayDeps } from './relay.ts';
import { VoterClocks } from './voter-clocks.ts';

/**
 * How often a node without a leader asks the other nodes for the current membership, in election timeouts.
 * The first request is sent one to two such intervals after the leader was lost.
 */
const SEARCH_ELECTION_TIMEOUTS = 5;

export interface PeersDeps {
  /** Passes an event to the runtime. */
  post(event: LoopEvent): void;
  runtime(): ActiveRuntime | null;
  /**
   * Returns the Raft core, which also runs while `runtime` serves nothing; null while the log is not open.
   */
  raft(): Raft | null;
  /** Called once, when the cluster's genesis record (cluster id and first voters) is durable on this node. */
  bootstrapped(genesis: Genesis): void;
  /** A cluster has accepted this node as a member. */
  admitted(genesis: Genesis, membership: MembershipAt): void;
  /**
   * Called when the cluster has permanently removed this node's data directory from the membership, or
   * replaced it.
   */
  replaced(reason: string): void;
  /** Called when this retired node must join its old cluster as a new member. */
  readonly returned: PeerPollerOptions['returns'];
  /** Called when this node must stop, because it has another history than its cluster. */
  forked(forked: ForkPoint): void;
  /**
   * Called when a recovered cluster has replaced this node's cluster. `roster` has the members that this node
   * knows.
   */
  superseded(recoveredCluster: Genesis, roster: readonly MemberRecord[]): void;
  /** Returns the factor by which timeouts for unresponsive peers are currently extended (1 to 3). */
  timeoutMultiplier(): number;
  readonly leaderTasks: LeaderTasks;
  readonly report: RelayDeps['report'];
  /** Called on a fatal error: this node can never join the cluster, or its disk has failed. */
  failed(error: unknown): void;
}

interface PeersParts {
  readonly settings: NodeSettings;
  readonly directory: NodeDirectory;
  readonly host: NodeHost;
  readonly recentEvents: RecentEvents;
  readonly effects: PeersDeps;
}

export class Peers {
  readonly members: ClusterMembers;
  readonly leaderRequests: LeaderRequests;
  readonly relay: Relay;
  readonly bootstrapping: BootstrapRunner;
  readonly forks: ForkDetector;
  readonly clocks: VoterClocks;
  readonly peerPoller: PeerPoller;
  /** The connected nodes with their client addresses, except for those that have another history. */
  readonly linked = new Map<MemberId, string>();
  /**
   * Each connected node by its name: its member id, which identifies its data directory, and its client
   * address.
   */
  readonly #connected = new Map<string, { readonly peer: MemberId; readonly client: string }>();
  /** The client address that each node had when it was last connected, by its name. */
  readonly lastClients: Map<string, string>;
  /**
   * When each member last disconnected. A member without an entry counts as disconnected since `#startedAt`.
   */
  readonly #disconnectedAt = new Map<MemberId, Millis>();
  /** Why the latest handshake with each node of `--peers` has failed. `init` reports it. */
  readonly #linkFailures: Map<string, string | null>;
  readonly #supportedLevels: SupportedFeatureLevels;
  readonly #isStandalone: boolean;
  readonly #startedAt: Millis;
  readonly #clock: HostClock;
  readonly #directory: Pick<NodeDirectory, 'identity' | 'retainedDirectories' | 'saveLastClients'>;
  /** The identity with which this object was made. */
  readonly #identity: IdentityRecord;
  readonly #recentEvents: RecentEvents;
  readonly #effects: PeersDeps;
  readonly #links: PeerLinks;
  readonly #joinScheduler: JoinScheduler;
  readonly #joinResponder: JoinResponder;
  readonly #metrics: PeerMetrics;

  constructor({ settings, directory, host, recentEvents, effects }: PeersParts) {
    this.#clock = host.clock;
    this.#isStandalone = settings.standalone === true;
    this.#startedAt = host.clock.now();
    this.#directory = directory;
    this.#identity = directory.identity;
    this.#recentEvents = recentEvents;
    this.#metrics = new PeerMetrics(recentEvents.incidents);
    this.#effects = effects;
    this.lastClients = new Map(directory.identity.lastClients.map(({ id, address }) => [id, address]));
    this.#linkFailures = new Map(settings.peers.map(({ id }) => [id, null]));
    const levels = host.levels ?? FEATURE_LEVELS;
    this.#supportedLevels = new SupportedFeatureLevels(host.clock, levels.max, {
      isNewCluster: directory.identity.genesis === null,
    });
    this.members = new ClusterMembers(settings, directory, {
      levels,
      disconnectedMs: (id) => this.#clock.now() - (this.#disconnectedAt.get(id) ?? this.#startedAt),
      isCaughtUp: (id) => effects.runtime()?.loop.isCaughtUp(id, host.clock.now()) === true,
      wiped: (peer) => recentEvents.incidents.record('wipe', host.clock.now(), { peer }),
      failed: (error) => effects.failed(error),
      explain: createDecisionLogger('debug', recentEvents.log),
    });
    // After a restart during a partition, the consoles of the other side must still be able to read the
    // status.
    for (const [id, client] of this.lastClients) {
      if (this.members.hasName(id)) recentEvents.consoleOrigins.addMember(id, client);
    }
    const randomId = (): string => Buffer.from(host.randomBytes(16)).toString('hex');
    const send = (peer: MemberId, message: PeerMessage): void => {
      this.send(peer, message);
      this.#links.flush();
    };
    const messaging = { clock: host.clock, send, newRequestId: randomId };
    this.leaderRequests = new LeaderRequests({
      ...messaging,
      runtime: () => effects.runtime(),
      ...effects.leaderTasks,
      begin: (change) => this.members.change(change, effects.runtime()),
    });
    this.relay = new Relay({
      ...messaging,
      report: effects.report,
      linkedPeers: () => [...this.linked.keys()],
    });
    this.clocks = new VoterClocks({
      self: memberId(settings.id, directory.identity.incarnation),
      clock: host.clock,
      wallNow: host.wallNow ?? (() => 0),
      send,
    });
    const options = { ...linkOptions(settings, directory.identity, host), ...this.members.known };
    // A retired node keeps no link. So the others miss it, and it only exchanges join requests with them.
    const retired = directory.identity.retired === null ? {} : { peers: [], members: new Map() };
    this.#links = new PeerLinks(
      { ...options, ...retired, timeoutMultiplier: () => effects.timeoutMultiplier() },
      {
        onUp: (peer, hello) => this.#onLinkUp(peer, hello),
        onDown: (peer, reason) => this.#onLinkDown(peer, reason),
        onMessages: (peer, messages) => this.#onMessages(peer, messages),
        onJoinRequest: (request, sender) => this.#joinResponder.respond(request, sender),
        onPeerStatus: (peerStatus) => this.peerPoller.respond(peerStatus),
        onWarning: (warning) => this.#onLinkWarning(warning),
      },
    );
    this.forks = new ForkDetector({
      self: settings.id,
      forked: directory.identity.forked,
      clock: host.clock,
      staleLeaderMs: 2 * settings.maxElectionTimeoutMs,
      raft: () => effects.raft(),
      isMember: (name) => this.members.known?.members.has(name) === true,
      send: (peer, message) => this.#links.send(nodeNameOf(peer), message),
      stop: (forked) => effects.forked(forked),
      alarm: (fork) => this.#logAlarm(fork),
    });
    this.#joinResponder = new JoinResponder({
      clock: host.clock,
      directory,
      members: this.members,
      forks: this.forks,
      links: this.#links,
      runtime: () => effects.runtime(),
      broadcast: (request) => this.#broadcastJoinRequest(request),
      onGreeted: (member) => {
        this.#onExistingClusterFound(member);
        this.#joinScheduler.requestNow();
      },
    });
    this.peerPoller = new PeerPoller({
      clock: host.clock,
      identity: directory.identity,
      own: () => this.#peerStatus(options.self.client),
      exchange: (...exchange) => exchangePeerStatus(options, ...exchange),
      others: () => this.members.others,
      formerPeers: () => this.#formerPeers(settings),
      alarm: (fork) => this.#logAlarm(fork),
      returns: (...given) => effects.returned(...given),
    });
    this.bootstrapping = new BootstrapRunner({
      self: options.self,
      links: this.#links,
      newClusterId: randomId(),
      clock: host.clock,
      effects: {
        linkFailureOf: (peer) => this.#linkFailures.get(peer) ?? this.#joinScheduler.lastRejectionBy(peer),
        store: (genesis) => directory.saveGenesis(genesis),
        bootstrapped: (genesis) => effects.bootstrapped(genesis),
        failed: (error) => effects.failed(error),
      },
    });
    this.#joinScheduler = new JoinScheduler(
      options,
      {
        clock: host.clock,
        everyMs: SEARCH_ELECTION_TIMEOUTS * settings.maxElectionTimeoutMs,
        buildRequest: () => buildJoinRequest(settings, directory.identity, levels, this.forks.outline),
        peers: () => this.#joinTargets(directory.identity.genesis !== null),
        missing: () => this.#missingMembers(),
        onPoll: () => {
          this.#revertMembersToLog();
          this.#forwardAddressChanges();
          this.forks.poll();
          this.clocks.poll();
          this.#links.flush();
          this.updateLevelAndZones();
        },
      },
      {
        admitted: (...admission) => this.#onAdmitted(...admission),
        replaced: (reason) => effects.replaced(reason),
        onMemberFound: (peer) => this.#onExistingClusterFound(peer),
        onWaiting: (reason) => recentEvents.log.warn({}, reason),
        superseded: (address, recoveredCluster) => this.#onRecoveredClusterNamed(address, recoveredCluster),
        reported: (peer, report) => this.forks.onJoinResponse(peer, report),
        failed: (error) => effects.failed(error),
      },
    );
  }

  /** Returns the client address of the connected node `name`, even if it is empty or has another history. */
  clientAddressOf(name: string): string | null {
    return this.#connected.get(name)?.client ?? null;
  }

  /** One sentence for each setting that differs between this node and a connected peer. */
  get settingMismatches(): readonly string[] {
    return this.#links.settingMismatches;
  }

  get rejectedPeers(): readonly RejectedPeer[] {
    return [...this.#joinScheduler.rejectedCertificates, ...this.#links.rejectedPeers];
  }

  get copies(): readonly NodeCopy[] {
    return this.#joinResponder.copies;
  }

  get traffic(): readonly PeerTraffic[] {
    return this.#metrics.trafficOf(this.#links.stats().peers);
  }

  /** A status message that says what this node is waiting for while it is not a member yet. */
  get waitingFor(): string {
    const { replaces } = this.#identity;
    const { rejection } = this.#joinScheduler;
    const { awaitsInit, waitingFor } = this.bootstrapping;
    if (replaces === null && rejection !== null) {
      return awaitsInit ? `${rejection}; ${waitingFor}` : rejection;
    }
    if (replaces === null) return waitingFor;
    return `${replaces.reason}; requesting to rejoin the cluster${rejection === null ? '' : `: ${rejection}`}`;
  }

  start(): void {
    const { nodeId, genesis, replaces } = this.#identity;
    this.#links.start();
    this.bootstrapping.start(genesis);
    // A data directory that replaces a lost one must rejoin its cluster; it must not bootstrap a new one.
    if (replaces !== null) this.bootstrapping.recordExistingCluster(nodeId);
    if (this.bootstrapping.awaitsInit && this.#isStandalone) {
      this.#recentEvents.log.info({ event: 'empty' }, NEW_CLUSTER_NOTICE);
      this.bootstrapping.attemptInit(0);
    }
    if (this.bootstrapping.awaitsInit) {
      this.#recentEvents.log.info({ event: 'empty' }, this.bootstrapping.waitingFor);
    }
    this.forks.start();
    this.peerPoller.start();
    this.#joinScheduler.start();
  }

  /**
   * Accepts an incoming peer connection. `certified` is missing without TLS. A client's certificate may also
   * allow `server auth`, so what the sender can do depends on its name:
   *
   *   a member, or invited                      everything
   *   a former node, or marked as a node's      its join requests get responses, but cannot stop this node and are not
   *                                             forwarded, except to claim a registration. A node that is not
   *                                             connected to a quorum may follow its greeting (members/greeters.ts)
   *   any other: an unverified peer             changes nothing, and is only told that it is not a member. It claims
   *                                             no registration, since a client could state any address
   */
  accept(socket: FrameSocket, certified?: AuthenticatedPeer): void {
    if (certified === undefined || certified.isMarkedAsNode || this.members.hasHeardOf(certified.name)) {
      this.#links.accept(socket, certified?.name);
    } else {
      this.#links.acceptUnverified(socket, certified.name);
    }
  }

  /**
   * Sends a message to a member. Drops the message if the member is not connected. A node with the same name
   * but another data directory is a different member, and does not get the message.
   */
  send(peer: MemberId, message: PeerMessage): void {
    this.forks.sendOutlineIfChanged(peer);
    const name = nodeNameOf(peer);
    if (!this.linked.has(peer) || !this.#links.send(name, message)) this.#metrics.recordUnsent(name);
  }

  flush(): void {
    this.#links.flush();
  }

  /** See `ClusterMembers.updateLevelAndZones`. It also runs periodically. */
  updateLevelAndZones(): void {
    this.members.updateLevelAndZones(this.#effects.runtime(), this.#supportedLevels);
  }

  onMembershipChanged(change: EffectiveMembership): void {
    const { index: before, level: levelBefore } = this.members;
    this.members.onMembershipChanged(change, this.#links);
    if (this.members.level > levelBefore && this.#identity.genesis !== null) {
      const message = `the feature level is now ${releaseForFeatureLevel(this.members.level)}; earlier versions can no longer run in this cluster`;
      this.#recentEvents.log.info({ event: 'level' }, message);
    }
    const { voters, outgoing, placement } = change.membership;
    const names = voters.map(nodeNameOf);
    if (placement !== undefined && outgoing.length === 0 && this.members.index > before) {
      this.#recentEvents.log.info({ event: 'voters', voters: names }, `the voters are ${names.join(', ')}`);
    }
  }

  async close(): Promise<void> {
    this.leaderRequests.close();
    this.relay.close();
    this.peerPoller.stop();
    this.#joinScheduler.stop();
    await this.#links.close();
  }

  /**
   * Handles a peer's confirmation that this node is a member. If this node has no genesis record (cluster id
   * and first voters) yet, it now joins the cluster. Otherwise it only updates its membership, unless its
   * log is up to date. The second case includes a new node that received the genesis record while it waited
   * for the confirmation.
   */
  #onAdmitted(genesis: Genesis, membership: MembershipAt, clients: readonly NamedAddress[]): void {
    this.#rememberClients(clients.filter(({ id }) => !this.lastClients.has(id)));
    if (this.#identity.genesis === null && this.bootstrapping.isFresh) {
      return this.#effects.admitted(genesis, membership);
    }
    if (this.#upToDateRaft !== null) return;
    this.members
      .adoptMembership(membership, this.#links)
      .catch((error: unknown) => this.#effects.failed(error));
  }

  /**
   * The Raft core, if this node has a leader and every entry that the leader has reported as committed;
   * otherwise null. Only the log then says who the members are. A membership that a peer reports serves to
   * find a leader, and cannot be checked for a fork.
   */
  get #upToDateRaft(): Raft | null {
    const runtime = this.#effects.runtime();
    if (runtime === null || !runtime.loop.view.hasReachableLeader) return null;
    const { commitIndex, leaderCommit } = runtime.raft.status();
    return commitIndex === leaderCommit ? runtime.raft : null;
  }

  #revertMembersToLog(): void {
    const raft = this.#upToDateRaft;
    if (raft === null) return;
    this.members.revertToLog(raft, this.#links).catch((error: unknown) => this.#effects.failed(error));
  }

  #onRecoveredClusterNamed(address: string, recoveredCluster: Genesis): void {
    const roster = this.members.rosterContaining(address);
    if (roster !== null && isRecoveredFrom(recoveredCluster, clusterIdOf(this.#directory.identity))) {
      this.#effects.superseded(recoveredCluster, roster);
    }
  }

  #logAlarm({ peer, index, message }: Fork): void {
    this.#recentEvents.log.error({ code: 'HISTORY_FORKED', peer, index }, message);
  }

  #peerStatus(client: string): PeerStatus {
    const { identity } = this.#directory;
    const { newest } = this.members;
    const { outline } = this.forks;
    const { voters = [], outgoing = [], learners = [] } = newest?.membership ?? {};
    const view = this.#effects.runtime()?.loop.view;
    return {
      type: 'peerStatus',
      member: memberId(identity.nodeId, identity.incarnation),
      client,
      lineage: lineageOf(identity.genesis),
      state: peerStatusStateOf(identity),
      leader: view?.hasReachableLeader === true ? view.leader : null,
      voterLists: [voters, outgoing].filter((list) => list.length > 0),
      learners,
      membershipIndex: newest?.index ?? 0,
      linked: [...this.linked.keys()],
      keepsLostWrites: this.#directory.retainedDirectories.length > 0,
      log: outline && { lastIndex: outline.lastIndex, terms: outline.terms },
    };
  }

  /**
   * Returns the addresses of all former and present nodes, except for those of this node and the connected
   * ones.
   */
  #formerPeers(settings: NodeSettings): readonly PeerEndpoint[] {
    const former = (this.#identity.genesis?.recoveryOrigin?.formerPeers ?? []).flatMap(({ id, address }) =>
      isAddress(address) ? { id, address: parseEndpoint(address) } : [],
    );
    const isOurs = (address: string): boolean =>
      address === localPeerAddress(settings) ||
      [...this.linked.keys()].some((id) => this.members.isAddressOf(id, address));
    return [...former, ...this.members.others].filter(({ address }) => !isOurs(formatEndpoint(address)));
  }

  #rememberClients(clients: readonly NamedAddress[]): void {
    if (clients.every(({ id, address }) => this.lastClients.get(id) === address)) return;
    for (const id of this.lastClients.keys()) if (!this.members.hasName(id)) this.lastClients.delete(id);
    for (const { id, address } of clients) this.lastClients.set(id, address);
    this.#directory
      .saveLastClients([...this.lastClients].map(([id, address]) => ({ id, address })))
      .catch((error: unknown) => this.#effects.failed(error));
  }

  #missingMembers(): readonly PeerEndpoint[] {
    const { nodeId, retired } = this.#identity;
    if (retired !== null) return this.members.others;
    return (this.members.known?.peers ?? []).filter(({ id }) => id !== nodeId && !this.#links.isUp(id));
  }

  #onLinkUp(name: string, hello: PeerHello): void {
    const peer = memberId(name, hello.incarnation);
    this.#connected.set(name, { peer, client: hello.client });
    this.#rememberClients([{ id: name, address: hello.client }]);
    this.#setLinkFailure(name, null);
    this.linked.set(peer, hello.client);
    this.members.onLinkUp(peer, hello.zone);
    const negotiatedLevel = this.#supportedLevels.linkUp(peer, hello.maxLevel);
    this.#recentEvents.linkUp(name, hello.client);
    this.#metrics.recordLinkUp(name, hello.processId, this.#clock.now());
    this.forks.linkUp(peer);
    if (negotiatedLevel >= LEVEL_0_4) this.clocks.linkUp(peer);
    this.bootstrapping.linkUp(hello);
    this.#effects.post({ type: 'peerUp', peer, client: hello.client });
  }

  #onLinkDown(name: string, reason: string): void {
    const { peer } = this.#connectionTo(name);
    this.#connected.delete(name);
    const wasLinked = this.linked.delete(peer);
    this.forks.linkDown(peer);
    this.relay.linkDown(peer);
    this.members.onLinkDown(peer);
    this.#supportedLevels.linkDown(peer);
    this.clocks.linkDown(peer);
    this.#disconnectedAt.set(peer, this.#clock.now());
    this.#recentEvents.log.info({ event: 'link-down', peer: name, reason }, 'link down');
    this.bootstrapping.linkDown(name);
    if (wasLinked) this.#effects.post({ type: 'peerDown', peer, closed: reason === 'closed' });
  }

  #connectionTo(name: string): { readonly peer: MemberId; readonly client: string } {
    const connection = this.#connected.get(name);
    if (connection === undefined) {
      throw new Error(`received an event for peer ${name}, which is not connected`);
    }
    return connection;
  }

  #onMessages(name: string, messages: readonly PeerMessage[]): void {
    const { peer, client } = this.#connectionTo(name);
    // For the rest of this node, a peer with another history is not connected.
    if (this.forks.receiveAndCheckFork(peer, messages)) {
      if (this.linked.delete(peer)) this.#effects.post({ type: 'peerDown', peer, closed: false });
      this.relay.linkDown(peer);
      return this.#links.flush();
    }
    if (!this.linked.has(peer)) {
      this.linked.set(peer, client);
      this.#effects.post({ type: 'peerUp', peer, client });
    }
    const now = this.#clock.now();
    for (const message of messages) {
      this.#metrics.recordReceived(name, message, now);
      this.bootstrapping.receive(name, message);
      this.leaderRequests.receive(peer, message);
      this.relay.receive(peer, message);
      this.clocks.receive(peer, message);
      if (message.type === 'joinRequest') this.members.handleForwardedJoin(message, this.#effects.runtime());
    }
    this.#effects.post({ type: 'peerMessages', peer, messages });
  }

  #onExistingClusterFound(member: string): void {
    const didAwaitInit = this.bootstrapping.awaitsInit;
    this.bootstrapping.recordExistingCluster(member);
    if (didAwaitInit) this.#recentEvents.log.info({ event: 'empty' }, this.bootstrapping.waitingFor);
  }

  #broadcastJoinRequest(request: JoinRequest): void {
    for (const peer of this.linked.keys()) this.send(peer, request);
    this.#links.flush();
  }

  /**
   * Returns all other nodes if this node is not a member, or if its runtime has no leader; otherwise none.
   */
  #joinTargets(isMember: boolean): readonly PeerEndpoint[] {
    return !isMember || this.#effects.runtime()?.loop.view.hasReachableLeader === false
      ? this.members.others
      : [];
  }

  #forwardAddressChanges(): void {
    const reachedAt = (name: string): string | null => {
      const address = this.#links.dialedAddress(name);
      return address === null ? null : formatEndpoint(address);
    };
    for (const request of this.members.movedMemberJoinRequests(reachedAt)) {
      this.members.handleForwardedJoin(request, this.#effects.runtime());
      this.#broadcastJoinRequest(request);
    }
  }

  #setLinkFailure(peer: string | null, reason: string | null): void {
    if (peer !== null && this.#linkFailures.has(peer)) this.#linkFailures.set(peer, reason);
  }

  #onLinkWarning(warning: LinkWarning): void {
    if (warning.kind !== 'settings') this.#setLinkFailure(warning.peer, warning.message);
    // The other cluster may be the recovered cluster of this one, which only its response to a join request
    // tells.
    if (warning.code === 'WRONG_CLUSTER') this.#joinScheduler.requestNow();
    if (warning.code !== 'MEMBER_UNKNOWN') return this.#recentEvents.linkWarning(warning);
    // This node and the peer disagree about which incarnations are members. Fetching the current membership
    // resolves that, so no warning is logged.
    this.#joinScheduler.requestNow();
  }
}

function peerStatusStateOf({
  nodeId,
  incarnation,
  genesis,
  forked,
  retired,
}: IdentityRecord): PeerStatus['state'] {
  if (retired === null) return genesis !== null && forked === null ? 'running' : 'idle';
  return retired.kind === 'survivor' && retired.initialMember?.id === memberId(nodeId, incarnation)
    ? 'chosen'
    : 'idle';
}

function buildJoinRequest(
  settings: NodeSettings,
  identity: IdentityRecord,
  { min: minLevel, max: maxLevel }: VersionRange,
  outline: LogOutline | null,
): JoinRequest {
  const { clusterName, id, zone } = settings;
  const { incarnation, genesis, memberSince, replaces } = identity;
  return {
    type: 'joinRequest',
    clusterName,
    clusterId: clusterIdOf(identity),
    nodeId: id,
    incarnation,
    address: localPeerAddress(settings),
    zone,
    memberSince: genesis === null ? null : memberSince,
    replaces: replaces === null ? null : (replaces.incarnation ?? incarnation),
    outline,
    minLevel,
    maxLevel,
  };
}
