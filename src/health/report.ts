/** What an observer (a command or the console) has learned about the nodes of a cluster. */
import type { MemberStatus, NodeStatus } from '../admin/status.ts';

/** The result of the status request to one member. */
export interface NodeReport {
  readonly id: string;
  /** The node's client address; empty if it is unknown. */
  readonly client: string;
  readonly status: NodeStatus | null;
  /** Why the status request failed; null if it succeeded, or has not finished yet. */
  readonly error: string | null;
  /** Why the node has not responded to the request to check its next start. */
  readonly startCheckError?: string;
  /** When the request was sent and completed, in milliseconds since 1970. */
  readonly requestTime?: { readonly fromMs: number; readonly untilMs: number } | undefined;
  /** True if a process at the address has responded, but has rejected the request. */
  readonly isRunning?: boolean;
  /** True if the node responds with TLS while the observer uses plaintext, or the reverse. */
  readonly hasTlsMismatch?: boolean;
  /** Set if a node of another cluster responds at the address: the ID of that cluster. */
  readonly otherClusterId?: string | undefined;
  /** True if a process at the address has presented a certificate that the observer rejects. */
  readonly isUntrusted?: boolean;
  /** The client address of a second process that has responded as this node. */
  readonly copyAt?: string;
  /** The client address of the node that relayed the status, if `client` is unreachable. */
  readonly relayedBy?: string | undefined;
  /** True if the node did not respond through a peer either, so the connections that peers report are stale. */
  readonly hasRelayFailed?: boolean;
}

/** The `error` of a node that does not respond before the timeout. */
export const NO_RESPONSE = 'response timed out';

export interface ClusterReport {
  readonly nodes: readonly NodeReport[];
  /**
   * The node that has reported that it leads in `term`. `ClusterHealth.leader` also knows a leader that is
   * out of reach.
   */
  readonly leader: string | null;
  /**
   * The highest term of any node. A leader of a lower term is ignored: it is isolated, and has been replaced.
   */
  readonly term: number;
}

export function buildClusterReport(nodes: readonly NodeReport[]): ClusterReport {
  const statuses = statusesOf(nodes);
  const term = Math.max(0, ...statuses.map((status) => status.term));
  const leader = statuses.find((status) => status.role === 'leader' && status.term === term)?.id ?? null;
  return { nodes, leader, term };
}

export function statusesOf(nodes: readonly NodeReport[]): readonly NodeStatus[] {
  return nodes.flatMap(({ status }) => status ?? []);
}

/**
 * Returns the leader's status. If there is no leader, returns that of the node with the highest applied
 * index, because a node that is behind may still list a removed member, and an empty node lists only its
 * setting `peers`.
 */
function newestStatus({ nodes, leader }: ClusterReport): NodeStatus | undefined {
  const up = statusesOf(nodes);
  const [furthest] = up.toSorted(
    (one, other) =>
      other.appliedIndex - one.appliedIndex ||
      Number(one.clusterId === null) - Number(other.clusterId === null),
  );
  return up.find(({ id }) => id === leader) ?? furthest;
}

export function currentMembers(report: ClusterReport): readonly MemberStatus[] {
  return newestStatus(report)?.members ?? [];
}

type Progress = Pick<NodeStatus, 'commitIndex' | 'appliedIndex' | 'revision' | 'keyCount'> & {
  /** The number of committed entries that the node has not applied. */
  readonly lag: number;
};

/**
 * Returns a node's progress for display, as of the leader's response. Nodes respond at different times, so a
 * follower that responded later would otherwise appear to be ahead of its leader.
 */
export function progressOf(report: ClusterReport, status: NodeStatus): Progress {
  const statuses = statusesOf(report.nodes).filter(({ clusterId }) => clusterId === status.clusterId);
  const leader = statuses.find(({ id }) => id === report.leader);
  const committed = leader?.commitIndex ?? Math.max(...statuses.map(({ commitIndex }) => commitIndex));
  const { appliedIndex, revision, keyCount } = status.appliedIndex > committed ? (leader ?? status) : status;
  const commitIndex = Math.min(status.commitIndex, committed);
  return { commitIndex, appliedIndex, revision, keyCount, lag: Math.max(0, committed - appliedIndex) };
}

export interface PendingMember {
  /** The name of the node, or the number of a member that was added by its peer address. */
  readonly id: string;
  readonly peerUrls: readonly string[];
  readonly isReplica: boolean;
}

/** Returns the members that were added and have not joined. */
export function pendingMembersOf({
  invited,
  registrations,
}: Pick<NodeStatus, 'invited' | 'registrations'>): readonly PendingMember[] {
  const named = invited.map((id) => {
    const { peerUrls = [], isReplica = false } = registrations.find(({ name }) => name === id) ?? {};
    return { id, peerUrls, isReplica };
  });
  const unnamed = registrations.flatMap(({ number, name, peerUrls, isReplica }) =>
    name === null ? { id: number, peerUrls, isReplica } : [],
  );
  return [...named, ...unnamed];
}

export function pendingMembers(report: ClusterReport): readonly PendingMember[] {
  return pendingMembersOf(newestStatus(report) ?? { invited: [], registrations: [] });
}

/** Returns null if there is no placement. */
export function currentPlacement(report: ClusterReport): NodeStatus['placement'] {
  return newestStatus(report)?.placement ?? null;
}

/** Returns the word for the voters. Where every member votes, its users need not know of that difference. */
export function votersLabel(report: ClusterReport): 'nodes' | 'voters' {
  const hasReplicas = currentMembers(report).some(({ role }) => role === 'replica');
  return currentPlacement(report) === null && !hasReplicas ? 'nodes' : 'voters';
}

/**
 * Returns the voters. A learner, a replica, or a member that is being removed, does not count for a majority.
 */
export function currentVoters(report: ClusterReport): readonly NodeReport[] {
  const members = currentMembers(report);
  // No node has reported a membership, so treat every node as a voter.
  if (members.length === 0) return report.nodes;
  const voters = new Set(members.flatMap(({ id, role }) => (role === 'voter' ? [id] : [])));
  return report.nodes.filter(({ id }) => voters.has(id));
}

/**
 * Returns a node's state for display:
 * - `learner` or `leaving` for a member that joins or is being removed
 * - `down` for a voter or replica that did not respond, or `tls-mismatch` if it did in the other protocol
 * - `stale-leader` for a leader that has not noticed a newer term yet
 * - the Raft role for a voter that is serving clients, and `replica` for such a replica
 * - the phase, such as `starting`, for any other node
 */
export function displayStateOf(report: ClusterReport, { id, status, hasTlsMismatch }: NodeReport): string {
  const part = currentMembers(report).find((member) => member.id === id)?.role ?? 'voter';
  if (!isStableRole(part) && status?.role !== 'leader') return part;
  if (status === null) return hasTlsMismatch === true ? 'tls-mismatch' : 'down';
  if (status.phase !== 'serving') return status.phase;
  if (isStaleLeader(report, status)) return 'stale-leader';
  return part === 'replica' && status.role !== 'leader' ? part : status.role;
}

/** Whether the node reports that it leads, although a member of its cluster has a newer term. */
function isStaleLeader({ nodes }: ClusterReport, { role, term, clusterId, members }: NodeStatus): boolean {
  const isNewer = (other: NodeStatus): boolean =>
    other.term > term && other.clusterId === clusterId && members.some(({ id }) => id === other.id);
  return role === 'leader' && statusesOf(nodes).some(isNewer);
}

/** Whether a member with this role is neither joining nor leaving. */
export function isStableRole(role: string): boolean {
  return role === 'voter' || role === 'replica';
}
