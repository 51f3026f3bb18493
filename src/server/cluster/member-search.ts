/**
 * Finds this node's cluster and its current members: decides whom the join scheduler asks, and acts on the
 * responses. join-responder.ts is the other side.
 */
import type { MembershipAt } from '../../raft/contract/membership.ts';
import type { Raft } from '../../raft/raft.ts';
import type { IdentityRecord } from '../../storage/index.ts';
import type { LinkWarning, PeerEndpoint, PeerLinks, PeerLinksOptions } from '../../transport/index.ts';
import type { Genesis, JoinRequest, NamedAddress } from '../../wire/messages/peer-protocol.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import { FEATURE_LEVELS } from '../../wire/versions.ts';
import type { BootstrapRunner } from './bootstrap/bootstrap-runner.ts';
import type { ForkDetector } from './divergence/fork-detector.ts';
import type { ClusterMembers } from './members/cluster-members.ts';
import { clusterIdOf, isRecoveredFrom } from './members/genesis-members.ts';
import { JoinScheduler } from './members/join-scheduler.ts';
import { localPeerAddress } from './members/link-options.ts';
import type { PeerTable } from './peer-table.ts';
import type { PeersDeps } from './peers-deps.ts';

/**
 * How often a node without a leader asks the other nodes for the current membership, in election timeouts.
 * The first request is sent one to two such intervals after the leader was lost.
 */
const SEARCH_ELECTION_TIMEOUTS = 5;

interface MemberSearchParts {
  readonly node: PeersDeps;
  readonly links: PeerLinks;
  readonly linkOptions: PeerLinksOptions;
  readonly table: PeerTable;
  readonly members: ClusterMembers;
  readonly forks: ForkDetector;
  readonly bootstrapping: BootstrapRunner;
  /** Forwards a request to all connected peers. */
  readonly broadcast: (request: JoinRequest) => void;
  /** Called at each periodic check of the members. */
  readonly onPoll: () => void;
}

export class MemberSearch {
  readonly requests: JoinScheduler;
  readonly #parts: MemberSearchParts;
  /** The identity with which this object was made. */
  readonly #identity: IdentityRecord;
  /** Why the latest handshake with each node of `--peers` has failed. `init` reports it. */
  readonly #linkFailures: Map<string, string | null>;

  constructor(parts: MemberSearchParts) {
    const { node, forks } = parts;
    const { settings, directory, host } = node;
    this.#parts = parts;
    this.#identity = directory.identity;
    this.#linkFailures = new Map(settings.peers.map(({ id }) => [id, null]));
    this.requests = new JoinScheduler(
      parts.linkOptions,
      {
        clock: host.clock,
        everyMs: SEARCH_ELECTION_TIMEOUTS * settings.maxElectionTimeoutMs,
        buildRequest: () => this.#buildJoinRequest(),
        peers: () => this.#joinTargets(),
        missing: () => this.#missingMembers(),
        onPoll: () => {
          this.#revertMembersToLog();
          this.#forwardAddressChanges();
          parts.onPoll();
        },
      },
      {
        admitted: (...admission) => this.#onAdmitted(...admission),
        replaced: (reason) => node.rejoin(() => directory.replaceWithEmpty(reason)),
        onMemberFound: (peer) => this.onExistingClusterFound(peer),
        onWaiting: (reason) => node.recentEvents.log.warn({}, reason),
        superseded: (address, recoveredCluster) => this.#onRecoveredClusterNamed(address, recoveredCluster),
        reported: (peer, report) => forks.onJoinResponse(peer, report),
        failed: node.failed,
      },
    );
  }

  /** A status message that says what this node is waiting for while it is not a member yet. */
  get waitingFor(): string {
    const { replaces } = this.#identity;
    const { rejection } = this.requests;
    const { awaitsInit, waitingFor } = this.#parts.bootstrapping;
    if (replaces === null && rejection !== null) {
      return awaitsInit ? `${rejection}; ${waitingFor}` : rejection;
    }
    if (replaces === null) return waitingFor;
    return `${replaces.reason}; requesting to rejoin the cluster${rejection === null ? '' : `: ${rejection}`}`;
  }

  /** Returns why the connection to a peer has failed; null if the peer has not responded at all. */
  linkFailureOf(peer: string): string | null {
    return this.#linkFailures.get(peer) ?? this.requests.lastRejectionBy(peer);
  }

  setLinkFailure(peer: string | null, reason: string | null): void {
    if (peer !== null && this.#linkFailures.has(peer)) this.#linkFailures.set(peer, reason);
  }

  onLinkWarning(warning: LinkWarning): void {
    if (warning.kind !== 'settings') this.setLinkFailure(warning.peer, warning.message);
    // The other cluster may be the recovered cluster of this one, which only its response to a join request
    // tells.
    if (warning.code === 'WRONG_CLUSTER') this.requests.requestNow();
    if (warning.code !== 'MEMBER_UNKNOWN') return this.#parts.node.recentEvents.linkWarning(warning);
    // This node and the peer disagree about which incarnations are members. Fetching the current membership
    // resolves that, so no warning is logged.
    this.requests.requestNow();
  }

  onExistingClusterFound(member: string): void {
    const { bootstrapping, node } = this.#parts;
    const didAwaitInit = bootstrapping.awaitsInit;
    bootstrapping.recordExistingCluster(member);
    if (didAwaitInit) node.recentEvents.log.info({ event: 'empty' }, bootstrapping.waitingFor);
  }

  /**
   * Handles a peer's confirmation that this node is a member. If this node has no genesis record (cluster id
   * and first voters) yet, it now joins the cluster. Otherwise it only updates its membership, unless its
   * log is up to date. The second case includes a new node that received the genesis record while it waited
   * for the confirmation.
   */
  #onAdmitted(genesis: Genesis, membership: MembershipAt, clients: readonly NamedAddress[]): void {
    const { node, table, bootstrapping, members, links } = this.#parts;
    table.rememberClients(clients.filter(({ id }) => !table.lastClients.has(id)));
    if (this.#identity.genesis === null && bootstrapping.isFresh) {
      return node.rejoin(() => node.directory.completeJoin(genesis, membership));
    }
    if (this.#upToDateRaft === null) members.adoptMembership(membership, links).catch(node.failed);
  }

  /**
   * The Raft core, if this node has a leader and every entry that the leader has reported as committed;
   * otherwise null. Only the log then says who the members are. A membership that a peer reports serves to
   * find a leader, and cannot be checked for a fork.
   */
  get #upToDateRaft(): Raft | null {
    const runtime = this.#parts.node.current.serving;
    if (runtime === null || !runtime.loop.view.hasReachableLeader) return null;
    const { commitIndex, leaderCommit } = runtime.raft.status();
    return commitIndex === leaderCommit ? runtime.raft : null;
  }

  #revertMembersToLog(): void {
    const { node, members, links } = this.#parts;
    const raft = this.#upToDateRaft;
    if (raft !== null) members.revertToLog(raft, links).catch(node.failed);
  }

  #onRecoveredClusterNamed(address: string, recoveredCluster: Genesis): void {
    const { node, members } = this.#parts;
    const roster = members.rosterContaining(address);
    if (roster !== null && isRecoveredFrom(recoveredCluster, clusterIdOf(node.directory.identity))) {
      node.rejoin(() => node.directory.yieldToRecoveredCluster(recoveredCluster, roster));
    }
  }

  #buildJoinRequest(): JoinRequest {
    const { settings, directory, host } = this.#parts.node;
    const { incarnation, genesis, memberSince, replaces } = directory.identity;
    const { min: minLevel, max: maxLevel } = host.levels ?? FEATURE_LEVELS;
    return {
      type: 'joinRequest',
      clusterName: settings.clusterName,
      clusterId: clusterIdOf(directory.identity),
      nodeId: settings.id,
      incarnation,
      address: localPeerAddress(settings),
      zone: settings.zone,
      memberSince: genesis === null ? null : memberSince,
      replaces: replaces === null ? null : (replaces.incarnation ?? incarnation),
      outline: this.#parts.forks.outline,
      minLevel,
      maxLevel,
    };
  }

  /** Returns all other nodes if this node is not a member, or if its runtime has no leader; otherwise none. */
  #joinTargets(): readonly PeerEndpoint[] {
    const { node, members } = this.#parts;
    const isMember = node.directory.identity.genesis !== null;
    return !isMember || node.current.serving?.loop.view.hasReachableLeader === false ? members.others : [];
  }

  #missingMembers(): readonly PeerEndpoint[] {
    const { members, links } = this.#parts;
    const { nodeId, retired } = this.#identity;
    if (retired !== null) return members.others;
    return (members.known?.peers ?? []).filter(({ id }) => id !== nodeId && !links.isUp(id));
  }

  #forwardAddressChanges(): void {
    const { node, members, links, broadcast } = this.#parts;
    const reachedAt = (name: string): string | null => {
      const address = links.dialedAddress(name);
      return address === null ? null : formatEndpoint(address);
    };
    for (const request of members.movedMemberJoinRequests(reachedAt)) {
      members.handleForwardedJoin(request, node.current.serving);
      broadcast(request);
    }
  }
}
