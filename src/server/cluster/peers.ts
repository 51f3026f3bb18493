/**
 * Builds the parts that talk to other nodes, and sends their messages. peer-router.ts passes them what
 * arrives. They last until the node changes its data directory, and so outlast a runtime.
 */
import type { DecisionLogger, EffectiveMembership } from '../../raft/contract/io.ts';
import type { MemberId } from '../../raft/contract/types.ts';
import { describeMessageBody } from '../../raft/describe.ts';
import type { IdentityRecord } from '../../storage/index.ts';
import type { FrameSocket, PeerEndpoint, PeerLinksHandlers } from '../../transport/index.ts';
import { exchangePeerStatus, PeerLinks, type RejectedPeer } from '../../transport/index.ts';
import {
  type JoinRequest,
  type PeerMessage,
  withoutReadIndexTerm,
} from '../../wire/messages/peer-protocol.ts';
import { formatEndpoint, parseEndpoint } from '../../wire/names/endpoints.ts';
import { memberId, nodeNameOf } from '../../wire/names/member-id.ts';
import { FEATURE_LEVELS, LEVEL_0_5, releaseForFeatureLevel } from '../../wire/versions.ts';
import type { PeerEffects } from '../contract/loop-types.ts';
import type { AuthenticatedPeer } from '../host/listening.ts';
import { createDecisionLogger } from '../host/logger.ts';
import { StateComparison } from '../maintenance/integrity/state-comparison.ts';
import { PeerMetrics, type PeerTraffic } from '../metrics/peer-metrics.ts';
import { BootstrapRunner } from './bootstrap/bootstrap-runner.ts';
import { type Fork, ForkDetector } from './divergence/fork-detector.ts';
import { RollbackDetector } from './divergence/rollback-detector.ts';
import { JoinResponder } from './join-responder.ts';
import { MemberSearch } from './member-search.ts';
import { ClusterMembers } from './members/cluster-members.ts';
import { LeaderRequests } from './members/leader-requests.ts';
import { linkOptions, localPeerAddress } from './members/link-options.ts';
import { isAddress } from './members/peer-address.ts';
import { PeerPoller } from './members/peer-poller.ts';
import { NEW_CLUSTER_NOTICE } from './members/standalone.ts';
import { SupportedFeatureLevels } from './members/supported-feature-levels.ts';
import { ownPeerStatus } from './own-peer-status.ts';
import { PeerTable } from './peer-table.ts';
import type { PeersDeps } from './peers-deps.ts';
import { Relay } from './relay.ts';
import { VoterClocks } from './voter-clocks.ts';

export class Peers implements PeerEffects {
  readonly table: PeerTable;
  readonly linked: ReadonlyMap<MemberId, string>;
  readonly forks: ForkDetector;
  readonly rollbacks: RollbackDetector;
  readonly states: StateComparison;
  readonly bootstrapping: BootstrapRunner;
  readonly members: ClusterMembers;
  readonly levels: SupportedFeatureLevels;
  readonly leaderRequests: LeaderRequests;
  readonly relay: Relay;
  readonly clocks: VoterClocks;
  readonly metrics: PeerMetrics;
  readonly search: MemberSearch;
  readonly joinResponder: JoinResponder;
  readonly peerPoller: PeerPoller;
  readonly node: PeersDeps;
  /** The identity with which this object was made. */
  readonly #identity: IdentityRecord;
  readonly links: PeerLinks;
  readonly #trace: DecisionLogger | undefined;

  constructor(node: PeersDeps, createRouter: (peers: Peers) => PeerLinksHandlers) {
    const { settings, directory, host, recentEvents, current, admin, rejoin, failed } = node;
    const { clock, levels = FEATURE_LEVELS } = host;
    const { identity } = directory;
    const self = memberId(settings.id, identity.incarnation);
    const newId = (): string => Buffer.from(host.randomBytes(16)).toString('hex');
    this.node = node;
    this.#identity = identity;
    this.#trace = createDecisionLogger('trace', recentEvents.log);
    this.metrics = new PeerMetrics(recentEvents.incidents);
    this.levels = new SupportedFeatureLevels(clock, levels.max, { isNewCluster: identity.genesis === null });
    const table = new PeerTable(node, (name) => members.hasName(name));
    const members: ClusterMembers = new ClusterMembers(settings, directory, {
      levels,
      disconnectedMs: (id) => table.disconnectedMs(id),
      wiped: (peer) => recentEvents.incidents.record('wipe', clock.now(), { peer }),
      clock,
      failed,
      explain: createDecisionLogger('debug', recentEvents.log),
    });
    const { linked } = table;
    this.table = table;
    this.linked = linked;
    this.members = members;
    // After a restart during a partition, the consoles of the other side must still be able to read the
    // status.
    for (const [id, client] of table.lastClients) {
      if (members.hasName(id)) node.consoleOrigins.addMember(id, client);
    }
    const messaging = { ...admin, clock, send: this.sendNow, newRequestId: newId };
    this.leaderRequests = new LeaderRequests({
      ...messaging,
      current,
      begin: (change) => members.change(change, current.serving),
    });
    this.relay = new Relay({ ...messaging, linked });
    this.clocks = new VoterClocks({
      self,
      clock,
      wallNow: host.wallNow ?? (() => 0),
      hasLeader: () => (current.running?.loop.view.leader ?? null) !== null,
      send: this.sendNow,
    });
    const options = { ...linkOptions(settings, identity, host), ...members.known };
    // A retired node keeps no link. So the others miss it, and it only exchanges join requests with them.
    const retired = identity.retired === null ? {} : { peers: [], members: new Map() };
    const timeoutMultiplier = (): number => current.serving?.raft.timeoutMultiplier(clock.now()) ?? 1;
    const links = new PeerLinks({ ...options, ...retired, timeoutMultiplier }, createRouter(this));
    this.links = links;
    const forks = new ForkDetector({
      self: settings.id,
      forked: identity.forked,
      clock,
      staleLeaderMs: 2 * settings.maxElectionTimeoutMs,
      current,
      isMember: (name) => members.known?.members.has(name) === true,
      send: (peer, message) => links.send(nodeNameOf(peer), message),
      stop: (forked) => rejoin(() => directory.saveForkPoint(forked)),
      alarm: this.#logAlarm,
    });
    this.forks = forks;
    this.rollbacks = new RollbackDetector({
      clock,
      linked,
      remembered: directory.peerWriteCounts,
      save: (remembered) => directory.savePeerWriteCounts(remembered),
      send: this.sendNow,
      onOlderCopy: (by, writes) =>
        current.running?.onLogRegressed(
          `${nodeNameOf(by)} previously observed ${writes} log writes on this node, more than the log now contains`,
        ),
      failed,
    });
    this.states = new StateComparison({
      self,
      linked,
      voters: () => members.voters,
      send: (peer, message) => this.send(peer, message),
      onDiverged: (index, majority) => current.running?.onStateDiverged(index, majority),
      warn: (message) => recentEvents.log.error({ code: 'CORRUPT' }, message),
    });
    this.bootstrapping = new BootstrapRunner({
      self: options.self,
      links,
      newClusterId: newId(),
      clock,
      effects: {
        linkFailureOf: (peer) => this.search.linkFailureOf(peer),
        store: (genesis) => directory.saveGenesis(genesis),
        bootstrapped: node.bootstrapped,
        failed,
      },
    });
    const joining = { links, members, forks, broadcast: this.#broadcast };
    this.search = new MemberSearch({
      ...joining,
      node,
      linkOptions: options,
      table,
      bootstrapping: this.bootstrapping,
      onPoll: () => {
        forks.poll();
        this.clocks.poll();
        this.flush();
        this.updateLevelAndZones();
      },
    });
    this.joinResponder = new JoinResponder({
      ...joining,
      clock,
      directory,
      current,
      search: this.search,
    });
    this.peerPoller = new PeerPoller({
      clock,
      identity,
      own: () => ownPeerStatus(node, members, [...linked.keys()], forks.outline),
      exchange: (...exchange) => exchangePeerStatus(options, ...exchange),
      others: () => members.others,
      formerPeers: () => this.#formerPeers(),
      alarm: this.#logAlarm,
      returns: (...given) => rejoin(() => directory.returnToCluster(...given)),
    });
  }

  get rejectedPeers(): readonly RejectedPeer[] {
    return [...this.search.requests.rejectedCertificates, ...this.links.rejectedPeers];
  }

  get traffic(): readonly PeerTraffic[] {
    return this.metrics.trafficOf(this.links.stats().peers);
  }

  start(): void {
    const { settings, recentEvents } = this.node;
    const { nodeId, genesis, replaces } = this.#identity;
    const { bootstrapping } = this;
    this.links.start();
    bootstrapping.start(genesis);
    // A data directory that replaces a lost one must rejoin its cluster; it must not bootstrap a new one.
    if (replaces !== null) bootstrapping.recordExistingCluster(nodeId);
    if (bootstrapping.awaitsInit && settings.standalone === true) {
      recentEvents.log.info({ event: 'empty' }, NEW_CLUSTER_NOTICE);
      bootstrapping.attemptInit(0);
    }
    if (bootstrapping.awaitsInit) recentEvents.log.info({ event: 'empty' }, bootstrapping.waitingFor);
    this.forks.start();
    this.peerPoller.start();
    this.search.requests.start();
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
      this.links.accept(socket, certified?.name);
    } else {
      this.links.acceptUnverified(socket, certified.name);
    }
  }

  /**
   * Sends a message to a member. Drops the message if the member is not connected. A node with the same name
   * but another data directory is a different member, and does not get the message.
   */
  send(peer: MemberId, message: PeerMessage): void {
    this.trace('sent', peer, message);
    this.forks.sendOutlineIfChanged(peer);
    const name = nodeNameOf(peer);
    const supported = this.levels.isSharedWith(peer, LEVEL_0_5) ? message : withoutReadIndexTerm(message);
    if (!this.linked.has(peer) || !this.links.send(name, supported)) this.metrics.recordUnsent(name);
  }

  flush(): void {
    this.links.flush();
  }

  /** Sends a message outside of a turn of the loop, which would flush it. */
  readonly sendNow = (peer: MemberId, message: PeerMessage): void => {
    this.send(peer, message);
    this.flush();
  };

  /** Logs a message for `--log-level trace`. Keys and values are left out. */
  trace(direction: 'sent' | 'received', peer: MemberId, message: PeerMessage): void {
    if (this.#trace === undefined) return;
    const raft = message.type === 'raft' ? message.message : null;
    const text = raft === null ? message.type : describeMessageBody(raft);
    this.#trace({ about: 'message', peer, ...(raft && { term: raft.term }) }, `${direction}: ${text}`);
  }

  /** See `ClusterMembers.updateLevelAndZones`. It also runs periodically. */
  updateLevelAndZones(): void {
    this.members.updateLevelAndZones(this.node.current.serving, this.levels);
  }

  membersChanged(change: EffectiveMembership): void {
    const { log } = this.node.recentEvents;
    const { index: before, level: levelBefore } = this.members;
    this.members.onMembershipChanged(change, this.links);
    this.leaderRequests.recheck();
    if (this.members.level > levelBefore && this.#identity.genesis !== null) {
      const message = `the feature level is now ${releaseForFeatureLevel(this.members.level)}; earlier versions can no longer run in this cluster`;
      log.info({ event: 'level' }, message);
    }
    const { voters, outgoing, placement } = change.membership;
    const names = voters.map(nodeNameOf);
    if (placement !== undefined && outgoing.length === 0 && this.members.index > before) {
      log.info({ event: 'voters', voters: names }, `the voters are ${names.join(', ')}`);
    }
  }

  async close(): Promise<void> {
    this.leaderRequests.close();
    this.relay.close();
    this.peerPoller.stop();
    this.search.requests.stop();
    await this.links.close();
    await this.rollbacks.close();
  }

  readonly #broadcast = (request: JoinRequest): void => {
    for (const peer of this.linked.keys()) this.send(peer, request);
    this.flush();
  };

  readonly #logAlarm = ({ peer, index, message }: Fork): void =>
    this.node.recentEvents.log.error({ code: 'HISTORY_FORKED', peer, index }, message);

  /**
   * Returns the addresses of all former and present nodes, except for those of this node and the connected
   * ones.
   */
  #formerPeers(): readonly PeerEndpoint[] {
    const former = (this.#identity.genesis?.recoveryOrigin?.formerPeers ?? []).flatMap(({ id, address }) =>
      isAddress(address) ? { id, address: parseEndpoint(address) } : [],
    );
    const isOurs = (address: string): boolean =>
      address === localPeerAddress(this.node.settings) ||
      [...this.linked.keys()].some((id) => this.members.isAddressOf(id, address));
    return [...former, ...this.members.others].filter(({ address }) => !isOurs(formatEndpoint(address)));
  }
}
