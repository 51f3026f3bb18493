/** Manages this node's peers: the connections to them, the founding of the cluster, and the membership. */
import type { MembersInForce } from '../../raft/contract/io.ts';
import type { MembershipAt } from '../../raft/contract/membership.ts';
import type { LogOutline, MemberId, Millis } from '../../raft/contract/types.ts';
import type { Raft } from '../../raft/raft.ts';
import type { Forked, Identity } from '../../storage/index.ts';
import { type LinkWarning, PeerLinks, type RejectedPeer } from '../../transport/index.ts';
import type { FrameSocket, PeerAddress } from '../../transport/index.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import { memberId, nameOf } from '../../wire/names/member-id.ts';
import type { Genesis, PeerHello, PeerMessage, PlaceWanted } from '../../wire/messages/peer-protocol.ts';
import { LEVELS, type VersionRange } from '../../wire/versions.ts';
import { Forks } from './forks.ts';
import { Founding } from './founding.ts';
import type { HostClock, NodeDirectory, NodeHost } from '../contract/host.ts';
import { explainAt } from '../contract/logger.ts';
import type { LoopEvent } from '../contract/loop-io.ts';
import { ClusterMembers } from './cluster-members.ts';
import { PlaceSearch } from './place-search.ts';
import { SupportedLevels } from './supported-levels.ts';
import type { RunningCore } from '../contract/core.ts';
import { isName } from '../config/kinds.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { RecentEvents } from '../events/recent-events.ts';
import { linkOptions } from './link-options.ts';

/**
 * How often a node without a leader asks the other nodes for the current membership, in election timeouts. The first
 * request is sent one to two such intervals after the leader was lost.
 */
const SEARCH_ELECTION_TIMEOUTS = 5;

export interface PeersEffects {
  /** Passes an event to the consensus core. */
  post(event: LoopEvent): void;
  core(): RunningCore | null;
  /** Returns the Raft core, which also runs while `core` serves nothing; null while the log is not open. */
  raft(): Raft | null;
  /** Called once, when the cluster's genesis record (cluster id and first voters) is durable on this node. */
  founded(genesis: Genesis): void;
  /** A cluster has accepted this node as a member. */
  admitted(genesis: Genesis, membership: MembershipAt): void;
  /** Called when the cluster has permanently removed this node's data directory from the membership, or replaced it. */
  replaced(why: string): void;
  /** Called when this node must stop, because it has another history than its cluster. */
  forked(forked: Forked): void;
  /** Returns the factor by which timeouts for silent peers are currently extended (1 to 3). */
  patience(): number;
  /** Called on a fatal error: this node can never join the cluster, or its disk has failed. */
  failed(error: unknown): void;
}

interface PeersParts {
  readonly settings: NodeSettings;
  readonly directory: NodeDirectory;
  readonly host: NodeHost;
  readonly recentEvents: RecentEvents;
  readonly effects: PeersEffects;
}

export class Peers {
  readonly members: ClusterMembers;
  readonly founding: Founding;
  readonly forks: Forks;
  /** The connected nodes with their client addresses, except for those that have another history. */
  readonly linked = new Map<MemberId, string>();
  /** Each connected node by its name: its member id, which identifies its data directory, and its client address. */
  readonly #connected = new Map<string, { readonly peer: MemberId; readonly client: string }>();
  /** When each member last disconnected. A member without an entry counts as disconnected since `#startedAt`. */
  readonly #goneSince = new Map<MemberId, Millis>();
  /** Why the latest handshake with each node of `--peers` has failed. `init` reports it. */
  readonly #linkFailures: Map<string, string | null>;
  readonly #supportedLevels: SupportedLevels;
  readonly #startedAt: Millis;
  readonly #clock: HostClock;
  readonly #directory: Pick<NodeDirectory, 'identity'>;
  /** The identity with which this object was made. */
  readonly #identity: Identity;
  readonly #recentEvents: RecentEvents;
  readonly #effects: PeersEffects;
  readonly #links: PeerLinks;
  readonly #search: PlaceSearch;

  constructor({ settings, directory, host, recentEvents, effects }: PeersParts) {
    this.#clock = host.clock;
    this.#startedAt = host.clock.now();
    this.#directory = directory;
    this.#identity = directory.identity;
    this.#recentEvents = recentEvents;
    this.#effects = effects;
    this.#linkFailures = new Map(settings.peers.map(({ id }) => [id, null]));
    const levels = host.levels ?? LEVELS;
    this.#supportedLevels = new SupportedLevels(host.clock, levels.max);
    this.members = new ClusterMembers(settings, directory, {
      levels,
      awayMs: (id) => this.#clock.now() - (this.#goneSince.get(id) ?? this.#startedAt),
      failed: (error) => effects.failed(error),
      explain: explainAt('debug', recentEvents.log),
    });
    const options = { ...linkOptions(settings, directory.identity, host), ...this.members.known };
    this.#links = new PeerLinks(
      { ...options, patience: () => effects.patience() },
      {
        onUp: (peer, hello) => this.#up(peer, hello),
        onDown: (peer, reason) => this.#down(peer, reason),
        onMessages: (peer, messages) => this.#heard(peer, messages),
        onPlaceWanted: (question) => this.#asked(question),
        onWarning: (warning) => this.#warned(warning),
      },
    );
    this.forks = new Forks({
      self: settings.id,
      forked: directory.identity.forked,
      clock: host.clock,
      leaderDoubtMs: 2 * settings.electionTimeoutMaxMs,
      raft: () => effects.raft(),
      isMember: (name) => this.members.known?.members.has(name) === true,
      send: (peer, message) => this.#links.send(nameOf(peer), message),
      stop: (forked) => effects.forked(forked),
      alarm: ({ peer, index, message }) =>
        recentEvents.log.error({ code: 'HISTORY_FORKED', peer, index }, message),
    });
    const drawn = Buffer.from(host.randomBytes(16)).toString('hex');
    this.founding = new Founding({
      self: options.self,
      links: this.#links,
      drawn,
      clock: host.clock,
      effects: {
        whyUnlinked: (peer) => this.#linkFailures.get(peer) ?? this.#search.answerOf(peer),
        store: (genesis) => directory.saveGenesis(genesis),
        founded: (genesis) => effects.founded(genesis),
        failed: (error) => effects.failed(error),
      },
    });
    this.#search = new PlaceSearch(
      options,
      {
        clock: host.clock,
        everyMs: SEARCH_ELECTION_TIMEOUTS * settings.electionTimeoutMaxMs,
        question: () => questionOf(settings, directory.identity, levels, this.forks.outline),
        peers: () => this.#withoutLeader(directory.identity.genesis !== null),
        missing: () =>
          (this.members.known?.peers ?? []).filter(({ id }) => id !== settings.id && !this.#links.isUp(id)),
        looked: () => {
          this.#tellMoves();
          this.forks.look();
          this.#links.flush();
          this.members.raiseLevel(this.#effects.core(), this.#supportedLevels);
        },
      },
      {
        admitted: (...place) => this.#admitted(...place),
        replaced: (why) => effects.replaced(why),
        metMember: (peer) => this.#clusterExists(peer),
        waits: (why) => recentEvents.log.warn({}, why),
        reported: (peer, report) => this.forks.met(peer, report),
        failed: (error) => effects.failed(error),
      },
    );
  }

  /** Returns the client address of the connected node `name`, even if it is empty or has another history. */
  clientOf(name: string): string | null {
    return this.#connected.get(name)?.client ?? null;
  }

  /** One sentence for each setting that differs between this node and a connected peer. */
  get settingsDiffer(): readonly string[] {
    return this.#links.settingsDiffer;
  }

  get rejectedPeers(): readonly RejectedPeer[] {
    return this.#links.rejectedPeers;
  }

  /** A status message that says what this node is waiting for while it is not a member yet. */
  get waitingFor(): string {
    const { replaces } = this.#identity;
    const { refusal } = this.#search;
    const { awaitsInit, waitingFor } = this.founding;
    if (replaces === null && refusal !== null) return awaitsInit ? `${refusal}; ${waitingFor}` : refusal;
    if (replaces === null) return waitingFor;
    return `${replaces.reason}; asking the other nodes to let it join again${refusal === null ? '' : `: ${refusal}`}`;
  }

  start(): void {
    const { nodeId, genesis, replaces } = this.#identity;
    this.#links.start();
    this.founding.start(genesis);
    // A data directory that replaces a lost one must rejoin its cluster; it must not found a new one.
    if (replaces !== null) this.founding.clusterExists(nodeId);
    if (this.founding.awaitsInit) this.#recentEvents.log.info({}, this.founding.waitingFor);
    this.forks.start();
    this.#search.start();
  }

  /** Accepts an incoming peer connection. `certified` is the node that the peer's certificate names, if TLS is used. */
  accept(socket: FrameSocket, certified?: string): void {
    this.#links.accept(socket, certified);
  }

  /**
   * Sends a message to a member. Drops the message if the member is not connected. A node with the same name but
   * another data directory is a different member, and does not get the message.
   */
  send(peer: MemberId, message: PeerMessage): void {
    this.forks.beforeSend(peer);
    if (this.linked.has(peer)) this.#links.send(nameOf(peer), message);
  }

  flush(): void {
    this.#links.flush();
  }

  changed(change: MembersInForce): void {
    this.members.changed(change, this.#links);
  }

  async close(): Promise<void> {
    this.#search.stop();
    await this.#links.close();
  }

  /**
   * Handles a peer's confirmation that this node is a member. If this node has no genesis record (cluster id and first
   * voters) yet, it now joins the cluster. Otherwise it only updates its membership. The second case includes a new
   * node that received the genesis record while it waited for the confirmation.
   */
  #admitted(genesis: Genesis, membership: MembershipAt): void {
    if (this.#identity.genesis === null && this.founding.isFresh)
      return this.#effects.admitted(genesis, membership);
    this.members.heard(membership, this.#links).catch((error: unknown) => this.#effects.failed(error));
  }

  #up(name: string, hello: PeerHello): void {
    const peer = memberId(name, hello.incarnation);
    this.#connected.set(name, { peer, client: hello.client });
    this.#linkFailed(name, null);
    this.linked.set(peer, hello.client);
    this.#supportedLevels.linkUp(peer, hello.levelMax);
    this.#recentEvents.linkUp(name, hello.client);
    this.forks.linkUp(peer);
    this.founding.linkUp(hello);
    this.#effects.post({ type: 'peerUp', peer, client: hello.client });
  }

  #down(name: string, reason: string): void {
    const { peer } = this.#connectionTo(name);
    this.#connected.delete(name);
    const wasLinked = this.linked.delete(peer);
    this.forks.linkDown(peer);
    this.#supportedLevels.linkDown(peer);
    this.#goneSince.set(peer, this.#clock.now());
    this.#recentEvents.log.info({ event: 'link-down', peer: name, reason }, 'link down');
    this.founding.linkDown(name);
    if (wasLinked) this.#effects.post({ type: 'peerDown', peer, closed: reason === 'closed' });
  }

  #connectionTo(name: string): { readonly peer: MemberId; readonly client: string } {
    const connection = this.#connected.get(name);
    if (connection === undefined) throw new Error(`no link to ${name} is up`);
    return connection;
  }

  #heard(name: string, messages: readonly PeerMessage[]): void {
    const { peer, client } = this.#connectionTo(name);
    // For the rest of this node, a peer with another history is not connected.
    if (this.forks.isForked(peer, messages)) {
      if (this.linked.delete(peer)) this.#effects.post({ type: 'peerDown', peer, closed: false });
      return this.#links.flush();
    }
    if (!this.linked.has(peer)) {
      this.linked.set(peer, client);
      this.#effects.post({ type: 'peerUp', peer, client });
    }
    for (const message of messages) {
      this.founding.heard(name, message);
      if (message.type === 'placeWanted') this.members.passedOn(message, this.#effects.core());
    }
    this.#effects.post({ type: 'peerMessages', peer, messages });
  }

  /**
   * Answers a join request. A new node's request is also forwarded to all connected peers, because only the leader adds
   * members and the new node may not know the leader's address. An existing member sends a join request to announce its
   * new address. That request is forwarded later (`#tellMoves`), once this node has connected to the new address.
   */
  #asked(question: PlaceWanted): PeerMessage {
    const ordinary = (): PeerMessage => this.members.answer(question, this.#effects.core(), this.#links);
    const own = this.#directory.identity.genesis?.clusterId;
    const isOwnCluster = own !== undefined && (question.clusterId ?? own) === own && isName(question.nodeId);
    const answer = isOwnCluster ? this.forks.answer(question, ordinary) : ordinary();
    if (answer.type !== 'admitted' && question.memberSince === null) this.#passOn(question);
    if (this.members.greeted(question)) {
      this.#clusterExists(question.nodeId);
      this.#search.hurry();
    }
    return answer;
  }

  #clusterExists(member: string): void {
    const didAwaitInit = this.founding.awaitsInit;
    this.founding.clusterExists(member);
    if (didAwaitInit) this.#recentEvents.log.info({}, this.founding.waitingFor);
  }

  #passOn(question: PlaceWanted): void {
    for (const peer of this.linked.keys()) this.send(peer, question);
    this.#links.flush();
  }

  /** Returns all other nodes if this node is not a member, or if its running core has no leader; otherwise none. */
  #withoutLeader(hasPlace: boolean): readonly PeerAddress[] {
    return !hasPlace || this.#effects.core()?.loop.view.isLed === false ? this.members.others : [];
  }

  #tellMoves(): void {
    const reachedAt = (name: string): string | null => {
      const address = this.#links.reachedAt(name);
      return address === null ? null : formatEndpoint(address);
    };
    for (const question of this.members.moved(reachedAt)) {
      this.members.passedOn(question, this.#effects.core());
      this.#passOn(question);
    }
  }

  #linkFailed(peer: string | null, why: string | null): void {
    if (peer !== null && this.#linkFailures.has(peer)) this.#linkFailures.set(peer, why);
  }

  #warned(warning: LinkWarning): void {
    if (warning.kind !== 'settings') this.#linkFailed(warning.peer, warning.message);
    if (warning.code !== 'INCARNATION_FENCED') return this.#recentEvents.linkWarning(warning);
    // This node and the peer disagree about which incarnations are members. Fetching the current membership resolves
    // that, so no warning is logged.
    this.#search.hurry();
  }
}

function questionOf(
  { clusterName, id, peers, peerListen }: NodeSettings,
  { incarnation, genesis, memberSince, replaces }: Identity,
  { min: levelMin, max: levelMax }: VersionRange,
  outline: LogOutline | null,
): PlaceWanted {
  return {
    type: 'placeWanted',
    clusterName,
    clusterId: genesis?.clusterId ?? replaces?.clusterId ?? null,
    nodeId: id,
    incarnation,
    address: formatEndpoint(peers.find((each) => each.id === id)?.address ?? peerListen),
    memberSince: genesis === null ? null : memberSince,
    replaces: replaces?.incarnation ?? null,
    outline,
    levelMin,
    levelMax,
  };
}
