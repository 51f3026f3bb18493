/** What the nodes have reported about the cluster. */

import { QuorateError } from '../../wire/errors.ts';
import type { ClientLimits, Topology, TopologyMember } from '../../wire/messages/client-protocol.ts';
import { formatEndpoint, parseEndpoint } from '../../wire/names/endpoints.ts';
import type { EndpointState } from './state/endpoint.ts';
import type { NodeConnection } from './state/node-connection.ts';

/** Wildcard addresses: a node binds them to listen on all interfaces, but a client cannot connect to them. */
const WILDCARD_HOSTS = new Set(['0.0.0.0', '::']);

export class ClusterView {
  /**
   * The cluster id, from the options or else from the first node's handshake. Nodes with another id are
   * rejected.
   */
  clusterId: string | null;
  /** The ids of the clusters that recoveries have replaced by this one. The client never returns to them. */
  originalClusters: readonly string[] = [];
  /** The limits that a node sent in the most recent handshake; null before the first handshake. */
  limits: ClientLimits | null = null;
  #term = 0;
  #membersIndex = -1;
  #members: readonly TopologyMember[] = [];

  constructor(clusterId: string | null) {
    this.clusterId = clusterId;
  }

  get term(): number {
    return this.#term;
  }

  get members(): readonly TopologyMember[] {
    return this.#members;
  }

  /** Forgets the term and the members, because a recovered cluster has replaced the cluster. */
  reset(): void {
    this.#term = 0;
    this.#membersIndex = -1;
  }

  /**
   * Records the term and the members that a node has reported. Returns false if the node reports an outdated
   * membership. Such a membership is ignored, because it may list former members.
   */
  update({ term, membersIndex, members }: Topology): boolean {
    this.#term = Math.max(this.#term, term);
    // Ignore a report that has an older membership index and lists different members. If it lists the same
    // members, accept it despite its index, because their addresses may be newer.
    if (membersIndex < this.#membersIndex && joinMemberIds(members) !== joinMemberIds(this.#members)) {
      return false;
    }
    this.#membersIndex = Math.max(this.#membersIndex, membersIndex);
    this.#members = members;
    return true;
  }
}

function joinMemberIds(members: readonly TopologyMember[]): string {
  return members.map(({ id }) => id).join();
}

/**
 * Returns the id of the leader that the connected nodes report for the highest term. Returns null if they
 * report none, or if the reported leader itself says that it does not lead in that term.
 */
export function reportedLeader(links: readonly NodeConnection[]): string | null {
  let term = -1;
  let leader: string | null = null;
  for (const { view } of links) {
    if (view.term > term) ({ term, leader } = view);
    else if (view.term === term) leader ??= view.leader;
  }
  const isDenied = links.some(
    ({ nodeId, view }) => nodeId === leader && view.term === term && view.leader !== leader,
  );
  return isDenied ? null : leader;
}

/**
 * Whether two nodes lead different histories, because one runs on an old copy with the same cluster id. That
 * is so if neither is a member for the other. It is also so if one is its own only member and the other has a
 * newer membership, since only the first could have made that change.
 */
export function hasConflictingLeaders(links: readonly NodeConnection[]): boolean {
  const leaders = links.filter(({ nodeId, view }) => view.leader === nodeId);
  return leaders.some((one) =>
    leaders.some(
      (other) =>
        one !== other &&
        !listsAsMember(one, other) &&
        (!listsAsMember(other, one) || isStaleSingleNodeCopy(one, other)),
    ),
  );
}

function isStaleSingleNodeCopy({ view }: NodeConnection, other: NodeConnection): boolean {
  return view.members.length === 1 && view.membersIndex < other.view.membersIndex;
}

function listsAsMember({ view }: NodeConnection, other: NodeConnection): boolean {
  return view.members.some(({ id }) => id === other.nodeId);
}

/**
 * Returns a map from each member's client address to the member's id. A node that has just started may report
 * a member without an address. For such a member, the map uses the addresses already recorded in `endpoints`.
 */
export function memberIdsByAddress(
  { members }: Topology,
  endpoints: Iterable<EndpointState>,
): ReadonlyMap<string, string> {
  const known = [...endpoints];
  const named = new Map<string, string>();
  for (const member of members) {
    const address = addressOf(member);
    if (address !== null) named.set(address, member.id);
    else for (const each of known) if (each.nodeId === member.id) named.set(each.address, member.id);
  }
  return named;
}

/**
 * Returns the member's client address as normalized `host:port`; null if it is missing, invalid or a
 * wildcard.
 */
function addressOf(member: TopologyMember): string | null {
  if (member.client === '') return null;
  try {
    const endpoint = parseEndpoint(member.client);
    return WILDCARD_HOSTS.has(endpoint.host) ? null : formatEndpoint(endpoint);
  } catch (error) {
    if (QuorateError.is(error)) return null;
    throw error;
  }
}
