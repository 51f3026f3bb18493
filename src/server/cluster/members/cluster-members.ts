/**
 * Tracks the members of the cluster as this node knows them. They come from the genesis record (cluster id
 * and first voters) until the first membership change, and from the log afterwards. This class also responds
 * to join requests (`joinRequest`), which other nodes send every second:
 *
 *   the asking node                   the response
 *   is new, or has lost its data      the leader adds it as a learner, or says why it cannot yet. The response is
 *                                     `admitted` once that change is committed
 *   was replaced while it was away    `reject` with MEMBER_REPLACED, based only on a committed membership
 */
import type { Clock, Millis } from '../../../base/clock.ts';
import type { DecisionLogger, EffectiveMembership } from '../../../raft/contract/io.ts';
import type { MemberRecord, Membership, MembershipAt } from '../../../raft/contract/membership.ts';
import type { LogIndex, MemberId } from '../../../raft/contract/types.ts';
import { isQuorum, membersOf, votersOf } from '../../../raft/members/quorum.ts';
import type { Raft } from '../../../raft/raft.ts';
import type { RaftStatus } from '../../../raft/status.ts';
import { assertFeatureLevel } from '../../../storage/index.ts';
import type { KnownMembers, PeerEndpoint, PeerLinks } from '../../../transport/index.ts';
import { type ErrorCode, QuorateError } from '../../../wire/errors.ts';
import { memberRecord } from '../../../wire/log/membership-codec.ts';
import type { MemberChange } from '../../../wire/messages/member-change.ts';
import type {
  Genesis,
  JoinRequest,
  NamedAddress,
  PeerMessage,
} from '../../../wire/messages/peer-protocol.ts';
import { formatEndpoint, parseEndpoint } from '../../../wire/names/endpoints.ts';
import { incarnationOf, memberId, nodeNameOf } from '../../../wire/names/member-id.ts';
import { findUnclaimedRegistration } from '../../../wire/names/registrations.ts';
import {
  describeRequiredRelease,
  INITIAL_FEATURE_LEVEL,
  LEVEL_0_4,
  releaseForFeatureLevel,
  type VersionRange,
} from '../../../wire/versions.ts';
import { isName } from '../../config/setting-kinds.ts';
import type { NodeSettings } from '../../config/settings.ts';
import type { ActiveRuntime } from '../../contract/active-runtime.ts';
import type { LeaderView } from '../../contract/leader-view.ts';
import type { NodeDirectory } from '../../host/node-host.ts';
import { genesisMembership } from './genesis-members.ts';
import { Greeters } from './greeters.ts';
import { planMemberChange } from './member-change-plans.ts';
import { configuredMembers, describeMembers, listMembers, type MemberList } from './member-list.ts';
import { type MemberNumberInputs, memberNumberOf } from './member-numbers.ts';
import {
  describeUnclaimedRegistrations,
  type MembershipContext,
  nodeNamesOf,
  notAMemberMessage,
  planAddressChange,
  planFeatureLevelUpgrade,
  planJoin,
  planZoneUpdate,
} from './membership-plans.ts';
import { MovedMembers } from './moved-members.ts';
import { isAddress } from './peer-address.ts';
import { checkStandaloneChange, checkStandaloneMembers } from './standalone.ts';
import type { SupportedFeatureLevels } from './supported-feature-levels.ts';

export interface MembershipRuntime extends Pick<ActiveRuntime, 'post'> {
  readonly raft: { status(): MembershipContext['status'] };
  readonly loop: Pick<ActiveRuntime['loop'], 'isCaughtUp'> & {
    readonly view: Pick<LeaderView, 'isLeader' | 'linkIdOf'>;
  };
}

type MembershipStore = Pick<NodeDirectory, 'identity' | 'saveMembership'>;
type MembershipLog = Pick<Raft, 'membershipAt'> & {
  status(): Pick<RaftStatus, 'commitIndex' | 'membership' | 'membershipIndex'>;
};
type MemberLinks = Pick<PeerLinks, 'setMembers'>;

export interface MembersEffects {
  /** How long the member has not been connected. */
  disconnectedMs(id: MemberId): Millis;
  readonly clock: Pick<Clock, 'now'>;
  /** The range of feature levels (format and protocol versions) that this node supports. */
  readonly levels: VersionRange;
  /** Called once when a member asks to rejoin with an empty data directory. */
  wiped(name: string): void;
  failed(error: unknown): void;
  readonly explain?: DecisionLogger | undefined;
}

export class ClusterMembers {
  readonly #settings: NodeSettings;
  readonly #directory: MembershipStore;
  readonly #effects: MembersEffects;
  /**
   * The uncommitted membership at the end of this node's log; null if there is none. Usually the change is
   * still in progress. It is also possible that a newer leader has discarded the change and this node does
   * not know that yet.
   */
  #uncommitted: MembershipAt | null = null;
  /**
   * The newest committed membership, from the log, the data directory or another node. null means that the
   * cluster's initial membership applies.
   */
  #latestCommitted: MembershipAt | null;
  /** The membership of the genesis record, once there is one. Every write asks for its feature level. */
  #initialMembers: MembershipAt | null = null;
  readonly #moved = new MovedMembers();
  readonly #greeters = new Greeters();
  /** The zone that each connected node has reported in its hello. */
  readonly #reportedZones = new Map<MemberId, string | null>();
  /**
   * The voters under whose name a node without their data has asked to join, since they were last connected.
   */
  readonly #withoutData = new Set<MemberId>();

  constructor(settings: NodeSettings, directory: MembershipStore, effects: MembersEffects) {
    this.#settings = settings;
    this.#directory = directory;
    this.#effects = effects;
    this.#latestCommitted = directory.identity.membership;
  }

  get #genesis(): Genesis | null {
    return this.#directory.identity.genesis;
  }

  /** The newest committed membership; null while this node is not a member of a cluster. */
  get #committedMembership(): MembershipAt | null {
    if (this.#latestCommitted !== null) return this.#latestCommitted;
    this.#initialMembers ??= this.#genesis === null ? null : genesisMembership(this.#genesis);
    return this.#initialMembers;
  }

  /** The newest membership, which may be uncommitted; null while this node is not a member of a cluster. */
  get newest(): MembershipAt | null {
    return this.#uncommitted ?? this.#committedMembership;
  }

  /** The log index of the newest committed membership. */
  get index(): LogIndex {
    return this.#committedMembership?.index ?? 0;
  }

  /** The voters of the newest committed membership. */
  get voters(): readonly MemberId[] {
    const committed = this.#committedMembership;
    return committed === null ? [] : votersOf(committed.membership);
  }

  /**
   * The feature level (format and protocol version) of the cluster. A raised level is used only once it is
   * committed, because a new leader could still discard an uncommitted one.
   */
  get level(): number {
    return Math.max(this.#committedMembership?.membership.level ?? 0, this.#lowestLevel);
  }

  /** No version before 0.4 can run in a cluster of an earlier directory format, so it need not wait for any. */
  get #lowestLevel(): number {
    return this.#directory.identity.earlierLog === undefined ? INITIAL_FEATURE_LEVEL : LEVEL_0_4;
  }

  /**
   * Applies a membership change from the runtime: updates the peer connections, and stores the membership if
   * it is committed. Throws FORMAT_UNSUPPORTED if this version does not support the membership's feature
   * level.
   */
  onMembershipChanged(change: EffectiveMembership, links: MemberLinks): void {
    const { membership, index, isCommitted } = change;
    this.#effects.explain?.({ about: 'members' }, describeMembers(change));
    assertFeatureLevel(membership, this.#effects.levels, `cluster "${this.#settings.clusterName}"`);
    const isNew = index > (this.#committedMembership?.index ?? 0);
    // After a crash, the log can have members that the identity file lacks.
    const rejection = isNew ? checkStandaloneMembers(this.#settings, membership) : null;
    if (rejection !== null) throw rejection;
    this.#uncommitted = isNew && !isCommitted ? { membership, index } : null;
    if (isNew && isCommitted) this.#latestCommitted = { membership, index };
    this.#updateLinks(links);
    // Store only committed memberships. Stored memberships are compared by log index. An uncommitted
    // membership may be overwritten by one with a lower index, and would then wrongly appear to be the newer
    // of the two.
    if (!isNew || !isCommitted || membership.roster === undefined) return;
    this.#directory.saveMembership({ membership, index }).catch((error: unknown) => {
      this.#effects.failed(error);
    });
  }

  /**
   * Adopts and stores `latest`, a committed membership that another node has sent. Does nothing unless
   * `latest` is newer than this node's committed membership. An uncommitted membership is dropped unless its
   * index is higher than `latest`'s.
   */
  async adoptMembership(latest: MembershipAt, links: MemberLinks): Promise<void> {
    if (latest.index <= (this.#committedMembership?.index ?? 0)) return;
    this.#latestCommitted = latest;
    if (this.#uncommitted !== null && this.#uncommitted.index <= latest.index) this.#uncommitted = null;
    this.#updateLinks(links);
    await this.#directory.saveMembership(latest);
  }

  /**
   * Returns to the memberships of the log if the adopted membership has a higher index. The log must have
   * everything that the leader has committed. The adopted membership may come from the other history of a
   * fork, and would then hide every change up to its index. If this node's view of the leader was merely out
   * of date, the log or a peer supplies that membership again.
   */
  async revertToLog(raft: MembershipLog, links: MemberLinks): Promise<void> {
    const { commitIndex, membership, membershipIndex: index } = raft.status();
    const committed = raft.membershipAt(commitIndex);
    if (committed.index >= this.index) return;
    this.#latestCommitted = committed;
    this.#uncommitted = index > committed.index ? { membership, index } : null;
    this.#updateLinks(links);
    await this.#directory.saveMembership(committed);
  }

  onLinkUp(peer: MemberId, zone: string | null): void {
    this.#withoutData.delete(peer);
    this.#reportedZones.set(peer, isName(zone) ? zone : null);
    if (this.#isConnectedToQuorum) this.#greeters.clear();
  }

  onLinkDown(peer: MemberId): void {
    this.#reportedZones.delete(peer);
  }

  /** Whether this node and the connected ones are a quorum of the newest membership. */
  get #isConnectedToQuorum(): boolean {
    const { newest } = this;
    const isConnected = (id: MemberId): boolean => id === this.#self || this.#reportedZones.has(id);
    return newest !== null && isQuorum(newest.membership, isConnected);
  }

  get #self(): MemberId {
    return memberId(this.#settings.id, this.#directory.identity.incarnation);
  }

  #updateLinks(links: MemberLinks): void {
    this.#moved.keepOnly(new Set(this.#memberships.flatMap(membersOf)));
    if (this.known !== null) links.setMembers(this.known);
  }

  /**
   * The nodes to connect to: all members of the committed membership and of any uncommitted one. null while
   * this node belongs to no cluster.
   */
  get known(): KnownMembers | null {
    if (this.#committedMembership === null) return null;
    const members = new Map<string, string[]>();
    for (const id of new Set(this.#memberships.flatMap(membersOf))) {
      members.getOrInsert(nodeNameOf(id), []).push(incarnationOf(id));
    }
    const peers = [...members.keys()].flatMap((name) => this.#addressesOf(name));
    return { peers, members, level: this.level };
  }

  /** Whether `name` is a member or is invited to become one. While this node is empty, `--peers` decides. */
  hasName(name: string): boolean {
    if (this.#committedMembership === null) return this.#settings.peers.some(({ id }) => id === name);
    return this.#memberships.some(
      (membership) => nodeNamesOf(membership).has(name) || membership.outgoing.map(nodeNameOf).includes(name),
    );
  }

  get numbering(): MemberNumberInputs {
    const registrations = this.#committedMembership?.membership.registrations;
    return { clusterId: this.#genesis?.clusterId ?? null, registrations };
  }

  /** Whether a member was added by this peer address, and no node has claimed it yet. */
  expectsNodeAt(address: string): boolean {
    return this.#memberships.some(
      (membership) => findUnclaimedRegistration(membership, address) !== undefined,
    );
  }

  /** Whether the log, the data directory or the settings name `name` as a present or a former node. */
  hasHeardOf(name: string): boolean {
    const listed = [
      ...this.#settings.peers,
      ...(this.#genesis?.voters ?? []),
      ...(this.#genesis?.recoveryOrigin?.formerPeers ?? []),
    ];
    return (
      this.hasName(name) ||
      listed.some(({ id }) => id === name) ||
      this.#memberRecords.some(({ id }) => nodeNameOf(id) === name)
    );
  }

  /** The uncommitted membership, if there is one, followed by the committed membership. */
  get #memberships(): readonly Membership[] {
    return [this.#uncommitted, this.#committedMembership].flatMap((each) => each?.membership ?? []);
  }

  /**
   * The addresses of all other known nodes, from the settings, the memberships and greetings. Join requests
   * go to them.
   */
  get others(): readonly PeerEndpoint[] {
    const { id: self, peers } = this.#settings;
    const names = new Set([
      ...peers.map(({ id }) => id),
      ...this.#memberRecords.map(({ id }) => nodeNameOf(id)),
      ...(this.known?.peers ?? []).map(({ id }) => id),
      ...this.#greeters.names,
    ]);
    return [...names].filter((name) => name !== self).flatMap((name) => this.#addressesOf(name));
  }

  /**
   * Handles a join request as a greeting, by the rules of greeters.ts. `certified` is the name in the sender's
   * certificate, or null without TLS. Returns true if the sender knows of a cluster or a membership that this
   * node has missed.
   */
  recordGreeting(request: JoinRequest, certified: string | null): boolean {
    const { clusterName, clusterId, nodeId, address, memberSince } = request;
    const isValid = clusterName === this.#settings.clusterName && isName(nodeId) && isAddress(address);
    if (!isValid || clusterId === null || (certified !== null && this.#wasRemoved(certified))) return false;
    const genesis = this.#genesis;
    if (genesis !== null) {
      const hasJoinedLater = clusterId === genesis.clusterId && (memberSince ?? 0) > this.index;
      if (!hasJoinedLater || this.#isConnectedToQuorum) return false;
    }
    if (memberSince !== null) this.#greeters.add(nodeId, address);
    return true;
  }

  #wasRemoved(name: string): boolean {
    return !this.hasName(name) && this.#committedMembership?.membership.removed?.includes(name) === true;
  }

  /**
   * Returns true if the change has begun, or false if nothing has to change. Throws the errors of
   * `planMemberChange`, and CONFIG_INVALID if this node lacks the address of a member.
   */
  change(change: MemberChange, runtime: MembershipRuntime | null): boolean {
    if (runtime === null) return false;
    const rejection = checkStandaloneChange(this.#settings, change);
    if (rejection !== null) throw rejection;
    const membership = planMemberChange(change, this.#membershipContext(runtime));
    if (membership === null) return false;
    const problem = proposeMembership(runtime, membership);
    if (problem !== null) throw new QuorateError('CONFIG_INVALID', problem);
    return true;
  }

  /**
   * If this node leads: raises the feature level (format and protocol version) of the cluster if all members
   * support a higher one, and writes the zones that the members report to the log.
   */
  updateLevelAndZones(runtime: MembershipRuntime | null, supported: SupportedFeatureLevels): void {
    if (!isLeading(runtime)) return;
    const context = this.#membershipContext(runtime);
    const upgrade = planFeatureLevelUpgrade(context, supported, this.#lowestLevel);
    proposeMembership(runtime, upgrade ?? planZoneUpdate(context));
  }

  #membershipContext(runtime: MembershipRuntime): MembershipContext {
    const status = runtime.raft.status();
    const members = membersOf(status.membership);
    return {
      status,
      roster: members.map((id) => memberRecord(id, this.#addressOf(id), this.#zoneOf(id))),
      isUp: (id) => id === status.id || runtime.loop.view.linkIdOf(id) !== null,
      disconnectedMs: (id) => this.#effects.disconnectedMs(id),
      isCaughtUp: (id) => runtime.loop.isCaughtUp(id, this.#effects.clock.now()),
      numberOf: (name) => memberNumberOf(name, { clusterId: this.#genesis?.clusterId ?? null }),
    };
  }

  /** Returns the newest committed membership for display. */
  list(raft: Pick<Raft, 'status' | 'membershipAt'> | null): MemberList {
    const latest = this.#committedMembership;
    if (latest === null) return configuredMembers(this.#settings);
    // The runtime reports only the last membership of its log. An earlier one may have been committed without
    // a report.
    const committed = raft?.status().commitIndex ?? 0;
    const membership =
      raft !== null && committed > latest.index ? raft.membershipAt(committed).membership : latest.membership;
    return listMembers(membership, (id) => ({ peer: this.#addressOf(id), zone: this.#zoneOf(id) }));
  }

  /**
   * Responds to a join request. `runtime` is null while this node's runtime is not running. Only the leader
   * adds nodes.
   */
  respondToJoin(request: JoinRequest, runtime: MembershipRuntime | null, links: MemberLinks): PeerMessage {
    const response = this.#decideJoin(request, runtime);
    const id = memberId(request.nodeId, request.incarnation);
    if (response.type === 'reject') {
      this.#effects.explain?.({ about: 'members', peer: id }, `join request rejected: ${response.message}`);
    }
    if (response.type === 'admitted' && this.#moved.record(id, request, this.#addressOf(id))) {
      this.#updateLinks(links);
    }
    return response;
  }

  /**
   * Handles a join request that another member has forwarded. Only the leader acts on it. If the request is
   * from a new node, the leader adds the node. If it is from a member that has moved, the leader writes the
   * new address to the log.
   */
  handleForwardedJoin(request: JoinRequest, runtime: MembershipRuntime | null): void {
    if (!isLeading(runtime) || this.#decideJoin(request, runtime).type !== 'admitted') return;
    // Only an existing member can change its address here. A new node's request (`memberSince` is null) is
    // forwarded without any check that the node is reachable at that address.
    if (request.memberSince === null) return;
    const { nodeId, incarnation, address } = request;
    proposeMembership(
      runtime,
      planAddressChange({ id: memberId(nodeId, incarnation), address }, this.#membershipContext(runtime)),
    );
  }

  /**
   * Returns the join requests of members that have moved: this node has reached them at a new address, but
   * the log still has their old address.
   */
  movedMemberJoinRequests(reachedAt: (name: string) => string | null): readonly JoinRequest[] {
    return this.#moved.confirmed(reachedAt, (id) => this.#addressOf(id));
  }

  /** Whether the log has this address for the member. */
  isAddressOf(id: MemberId, address: string): boolean {
    return this.#addressOf(id) === address;
  }

  #decideJoin(request: JoinRequest, runtime: MembershipRuntime | null): PeerMessage {
    const { clusterName, clusterId, nodeId: name, incarnation, address, zone, memberSince } = request;
    const { clusterName: own, id: self } = this.#settings;
    const genesis = this.#genesis;
    const committed = this.#committedMembership;
    // An empty node cannot know which of the two names is the mistyped one.
    if (clusterName !== own) {
      return reject(
        'WRONG_CLUSTER',
        genesis === null
          ? `${self} has no data and a different cluster name, "${own}": run quorate doctor to find the misconfigured node`
          : `${self} belongs to cluster "${own}"; use that name`,
      );
    }
    if (genesis === null || committed === null) {
      return reject(
        'NOT_BOOTSTRAPPED',
        `${self} has no data, and its peer list is ${this.#settings.peers.map(({ id }) => id).join(', ')}`,
      );
    }
    if (clusterId !== null && clusterId !== genesis.clusterId) {
      return reject('WRONG_CLUSTER', `${self} belongs to a different cluster named "${own}"`);
    }
    if (!isName(name) || !isAddress(address) || (zone !== null && !isName(zone))) {
      return reject('INVALID_ARGUMENT', 'invalid name, address or zone for the new member');
    }
    const needed = describeRequiredRelease(this.level, { min: request.minLevel, max: request.maxLevel });
    if (needed !== null) {
      return reject(
        'FORMAT_UNSUPPORTED',
        `cluster "${own}" has feature level ${releaseForFeatureLevel(this.level)}, which ${name} does not support; run ${needed} there`,
      );
    }
    const id = memberId(name, incarnation);
    const present = membersOf(committed.membership).filter((each) => nodeNameOf(each) === name);
    if (present.includes(id)) {
      return { type: 'admitted', genesis, ...committed, clients: this.#clientsExcept(name) };
    }
    if (runtime !== null && present.some((each) => runtime.loop.view.linkIdOf(each) !== null)) {
      return reject('MEMBER_RUNNING', `member ${name} is already running with another data directory`);
    }
    if (memberSince !== null && committed.index > memberSince) {
      return reject('MEMBER_REPLACED', `this data directory is no longer a member of cluster "${own}"`);
    }
    // A node that is repairing itself, or joining a recovered cluster, still knows its cluster or its former
    // directory.
    const isEmpty = memberSince === null && clusterId === null && request.replaces === null;
    if (isEmpty && present.some((former) => !this.#withoutData.has(former))) this.#effects.wiped(name);
    if (memberSince === null) for (const former of present) this.#withoutData.add(former);
    // Only the leader can add nodes, so a follower refers members and invited nodes to the leader. Any other
    // node may lack the leader's address, so the follower itself replies with instructions for adding that
    // node.
    const isKnown =
      memberSince !== null || nodeNamesOf(committed.membership).has(name) || this.expectsNodeAt(address);
    const advice = notAMemberMessage(name) + describeUnclaimedRegistrations(committed.membership, address);
    if (!isLeading(runtime)) return isKnown ? this.#referToLeader(runtime) : reject('WRONG_NODE', advice);
    const replaces = request.replaces === null ? null : memberId(name, request.replaces);
    const next = planJoin({ ...memberRecord(id, address, zone), replaces }, this.#membershipContext(runtime));
    if (typeof next === 'string') return reject('WRONG_NODE', next);
    return reject('WRONG_NODE', proposeMembership(runtime, next) ?? `${name} is being added`);
  }

  #clientsExcept(name: string): readonly NamedAddress[] {
    return this.#directory.identity.lastClients.filter(({ id }) => id !== name && this.hasName(id));
  }

  /**
   * Mentions `quorate recover` only if too many voters have come back without their data for any election to
   * succeed.
   */
  #referToLeader(runtime: MembershipRuntime | null): PeerMessage {
    const leader = runtime?.raft.status().leader ?? null;
    if (leader !== null) return reject('NO_QUORUM', `only the leader ${nodeNameOf(leader)} can add nodes`);
    const { voters } = this;
    const names = voters.map(nodeNameOf).join(', ');
    if (2 * voters.filter((id) => !this.#withoutData.has(id)).length > voters.length) {
      return reject(
        'UNAVAILABLE',
        `${this.#settings.id} currently has no leader. This node will join automatically once a majority of ${names} ` +
          'elects one. If that takes more than a few seconds, run quorate doctor',
      );
    }
    return reject(
      'UNAVAILABLE',
      `${this.#settings.id} has data but no leader: a majority of ${names} must be running with their existing data. ` +
        'If that data is lost, run quorate recover --dry-run to preview recovery from the surviving nodes',
    );
  }

  /**
   * Returns all addresses to try for a node: from the log, from the settings, and from the node's own join
   * request. After the node has moved, some of these addresses are outdated.
   */
  #addressesOf(name: string): readonly PeerEndpoint[] {
    const records = this.#memberRecords
      .filter(({ id }) => nodeNameOf(id) === name)
      .map(({ address }) => address);
    const settings = this.#settings.peers
      .filter(({ id }) => id === name)
      .map(({ address }) => formatEndpoint(address));
    const found = new Set([
      ...records,
      ...settings,
      ...this.#moved.addressesOf(name),
      this.#greeters.addressOf(name) ?? '',
    ]);
    found.delete('');
    return [...found].map((address) => ({ id: name, address: parseEndpoint(address) }));
  }

  get #memberRecords(): readonly MemberRecord[] {
    const { replaces, retired } = this.#directory.identity;
    const initialMember =
      retired?.kind === 'survivor' && retired.initialMember !== null ? [retired.initialMember] : [];
    return [
      ...initialMember,
      ...this.#memberships.flatMap(({ roster }) => roster ?? []),
      ...(replaces?.roster ?? []),
    ];
  }

  /**
   * If `address` is that of a member according to the log, the data directory or the settings: all known
   * members with their addresses. Otherwise null. Addresses that other nodes have reported do not count,
   * since those nodes may run on copied disks, for a rehearsal.
   */
  rosterContaining(address: string): readonly MemberRecord[] | null {
    const roster = this.#memberRecords;
    const own = [
      ...roster.map((each) => each.address),
      ...this.#settings.peers.map((each) => formatEndpoint(each.address)),
    ];
    return own.includes(address) ? roster : null;
  }

  /** Returns the zone with which a member runs, or else its zone in the roster; null if it has none. */
  #zoneOf(id: MemberId): string | null {
    if (id === this.#self) return this.#settings.zone;
    const reported = this.#reportedZones.get(id);
    if (reported !== undefined) return reported;
    return this.#memberRecords.find((each) => each.id === id)?.zone ?? null;
  }

  /**
   * Returns a member's peer address from the roster, or else from the settings; '' if the address is unknown.
   */
  #addressOf(id: MemberId): string {
    const record = this.#memberRecords.find((each) => each.id === id);
    // No peer reports that the only member has moved, so its settings count, unless a client has set its
    // address.
    const isAlone = this.#memberships.every(
      (each) =>
        membersOf(each).join() === id &&
        !(each.registrations ?? []).some(({ name }) => name === nodeNameOf(id)),
    );
    if (record !== undefined && !(isAlone && nodeNameOf(id) === this.#settings.id)) return record.address;
    const settings = this.#settings.peers.find((each) => each.id === nodeNameOf(id));
    return settings === undefined ? '' : formatEndpoint(settings.address);
  }
}

function isLeading(runtime: MembershipRuntime | null): runtime is MembershipRuntime {
  return runtime?.loop.view.isLeader === true;
}

/**
 * Proposes the membership, if there is one. Returns null, or why it cannot be written. Until the first change,
 * the addresses come from the leader's `--peers`, which may omit or misspell a member.
 */
function proposeMembership(runtime: MembershipRuntime, membership: Membership | null): string | null {
  const unknown = membership?.roster?.find(({ address }) => address === '');
  if (unknown !== undefined) {
    const leader = nodeNameOf(runtime.raft.status().id);
    return `the leader ${leader} has no address for ${nodeNameOf(unknown.id)}: add it to --peers, and restart ${leader}`;
  }
  if (membership !== null) runtime.post({ type: 'reconfigure', membership });
  return null;
}

function reject(code: ErrorCode, message: string): PeerMessage {
  return { type: 'reject', code, message };
}
