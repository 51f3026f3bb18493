/** Responds to the join requests of other nodes. members/join-scheduler.ts sends those of this node. */
import type { IdentityRecord } from '../../storage/index.ts';
import type { ExpectedPeerIds, PeerLinks } from '../../transport/index.ts';
import type { JoinRequest, PeerMessage } from '../../wire/messages/peer-protocol.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import { memberId } from '../../wire/names/member-id.ts';
import { isName } from '../config/setting-kinds.ts';
import type { CurrentRuntime } from '../contract/active-runtime.ts';
import type { HostClock, NodeDirectory } from '../host/node-host.ts';
import { CopyDetector, type NodeCopy } from './divergence/copy-detector.ts';
import type { ForkDetector } from './divergence/fork-detector.ts';
import type { MemberSearch } from './member-search.ts';
import type { ClusterMembers } from './members/cluster-members.ts';
import { isRecoveredFrom, latestGenesisOf } from './members/genesis-members.ts';
import { notAMemberMessage } from './members/membership-plans.ts';
import { isAddress } from './members/peer-address.ts';

interface JoinResponderParts {
  readonly clock: HostClock;
  readonly directory: Pick<NodeDirectory, 'identity'>;
  readonly members: ClusterMembers;
  readonly forks: ForkDetector;
  readonly links: PeerLinks;
  readonly current: CurrentRuntime;
  /** Forwards a request to all connected peers. */
  broadcast(request: JoinRequest): void;
  readonly search: MemberSearch;
}

export class JoinResponder {
  readonly #parts: JoinResponderParts;
  /** The identity with which this object was made. */
  readonly #identity: IdentityRecord;
  readonly #copies = new CopyDetector();

  constructor(parts: JoinResponderParts) {
    this.#parts = parts;
    this.#identity = parts.directory.identity;
  }

  get copies(): readonly NodeCopy[] {
    return this.#copies.copies(this.#parts.clock.now());
  }

  /** Returns the response to a request. `Peers.accept` says what each kind of sender can do. */
  respond(request: JoinRequest, sender: ExpectedPeerIds): PeerMessage {
    return sender.isUnverified === true
      ? this.#respondToUnverified(request)
      : this.#respondToNode(request, sender);
  }

  /**
   * Responds to a join request. A new node's request is also forwarded to all connected peers, because only
   * the leader adds members and the new node may not know the leader's address. An existing member sends a
   * join request to announce its new address. That request is forwarded later by `MemberSearch`, once this node
   * has connected to the new address.
   */
  #respondToNode(request: JoinRequest, { certified }: ExpectedPeerIds): PeerMessage {
    const { directory, members, forks, links, current, search } = this.#parts;
    const { nodeId, retired } = this.#identity;
    const newest = latestGenesisOf(directory.identity);
    if (newest !== null && isRecoveredFrom(newest, request.clusterId)) {
      return { type: 'recoveredCluster', genesis: newest };
    }
    if (retired !== null) {
      return { type: 'reject', code: 'UNAVAILABLE', message: `${nodeId} was retired by quorate recover` };
    }
    // `forks` does not call this if the request proves a fork, so such a greeting is not recorded.
    const ordinary = (): PeerMessage => {
      if (members.recordGreeting(request, certified)) {
        search.onExistingClusterFound(request.nodeId);
        search.requests.requestNow();
      }
      return members.respondToJoin(request, current.serving, links);
    };
    const own = directory.identity.genesis?.clusterId;
    const isOwnCluster = own !== undefined && (request.clusterId ?? own) === own && isName(request.nodeId);
    // Without TLS a sender can claim any name, so there is no reason to trust some names less.
    const sender = certified === null || members.hasName(certified) ? 'member' : 'outsider';
    const response = isOwnCluster ? forks.respondToJoin(request, sender, ordinary) : ordinary();
    const mayJoin = sender === 'member' || members.expectsNodeAt(request.address);
    if (mayJoin && response.type !== 'admitted' && request.memberSince === null) {
      this.#parts.broadcast(request);
    }
    return (response.type === 'admitted' ? this.#rejectCopy(request) : null) ?? response;
  }

  /**
   * Returns a rejection if a copy of a member has sent the request. Only the leader checks a follower, and a
   * follower its leader, because a member without a leader asks all nodes.
   */
  #rejectCopy({ nodeId: name, incarnation, address }: JoinRequest): PeerMessage | null {
    const { members, links, clock, current } = this.#parts;
    const member = memberId(name, incarnation);
    const view = current.serving?.loop.view;
    const linkId = view?.isLeader === true || view?.leader === member ? view.linkIdOf(member) : null;
    const dialed = links.dialedAddress(name);
    const isOwn =
      members.isAddressOf(member, address) || (dialed !== null && formatEndpoint(dialed) === address);
    if (linkId === null || isOwn || !isAddress(address)) return null;
    if (!this.#copies.record({ member, address, linkId }, clock.now())) return null;
    const message = `the process at ${address} is using a copy of ${name}'s data while ${name} is still running: stop the copy`;
    links.warn({ kind: 'copy', peer: name, code: 'WRONG_NODE', message });
    return { type: 'reject', code: 'WRONG_NODE', message };
  }

  /**
   * A removed node must give up its data, so an unverified peer that has this cluster's id and history is
   * told so.
   */
  #respondToUnverified(request: JoinRequest): PeerMessage {
    const { directory, members, forks, links } = this.#parts;
    const { nodeId: name, clusterId, memberSince, outline } = request;
    const { nodeId: self, genesis } = directory.identity;
    if (genesis === null) {
      const message = `${self} has no data and does not recognize ${name}; if that node belongs to the cluster, add it to --peers on ${self}`;
      if (clusterId !== null) links.warn({ kind: 'rejected', peer: name, code: 'WRONG_NODE', message });
      return { type: 'reject', code: 'NOT_BOOTSTRAPPED', message };
    }
    if (memberSince === null) return { type: 'reject', code: 'WRONG_NODE', message: notAMemberMessage(name) };
    const isOwnHistory = clusterId === genesis.clusterId && outline !== null && forks.covers(outline);
    return isOwnHistory && members.index > memberSince
      ? {
          type: 'reject',
          code: 'MEMBER_REPLACED',
          message: 'this data directory is no longer a member of its cluster',
        }
      : { type: 'reject', code: 'NO_QUORUM', message: `${self} does not recognize ${name}` };
  }
}
