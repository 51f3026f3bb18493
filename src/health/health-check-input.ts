/**
 * Derives from the statuses what several checks need: which voters respond, which node leads, and the quorum.
 */

import { isConnectedTo, type MemberStatus, type NodeStatus } from '../admin/status.ts';
import {
  type ClusterReport,
  currentMembers,
  currentVoters,
  NO_RESPONSE,
  type NodeReport,
  statusesOf,
} from './report.ts';

/** A voter or replica that responded to the status request. */
export interface RespondingNode extends NodeReport {
  readonly status: NodeStatus;
}

/** A voter or replica that did not respond to the status request. */
export interface UnreachableNode extends NodeReport {
  /** The responding nodes that are connected to this one. */
  readonly linkedBy: readonly string[];
}

/** The input of the checks. Members that are joining or leaving are only in `report`. */
export interface HealthCheckInput {
  readonly report: ClusterReport;
  readonly responding: readonly RespondingNode[];
  readonly unreachable: readonly UnreachableNode[];
  /** The IDs of the replicas. */
  readonly replicas: readonly string[];
  /** The voters among `responding`. */
  readonly present: readonly RespondingNode[];
  /** The voters among `unreachable`. */
  readonly absent: readonly UnreachableNode[];
  /** The number of voters. */
  readonly size: number;
  /** The number of voters that are a majority. */
  readonly needed: number;
  /** The leader's ID, even if the observer cannot reach the leader; null if there is none. */
  readonly leader: string | null;
  /** The members as the leader reports them; empty if no leader responds. */
  readonly seenByLeader: readonly MemberStatus[];
}

export function toHealthCheckInput(report: ClusterReport): HealthCheckInput {
  const voters = currentVoters(report);
  const replicas = currentMembers(report).flatMap(({ id, role }) => (role === 'replica' ? id : []));
  const nodes = report.nodes.filter((node) => voters.includes(node) || replicas.includes(node.id));
  const responding = nodes.filter((node): node is RespondingNode => node.status !== null);
  const unreachable = nodes.flatMap((node) => {
    if (node.status !== null) return [];
    // A learner's links count too: it may be the only node that responds.
    const linkedBy = statusesOf(report.nodes).flatMap((status) =>
      node.hasRelayFailed !== true && isConnectedTo(status, node.id) ? status.id : [],
    );
    return [{ ...node, linkedBy }];
  });
  const absent = unreachable.filter(({ id }) => !replicas.includes(id));
  // A follower still names its leader for a moment after it has lost the connection to it.
  // A connected leader that is silent even through its peers may be losing only its large packets.
  const outOfReach = absent.filter(({ id, error, linkedBy }) =>
    error === NO_RESPONSE
      ? statusesOf(report.nodes).some((status) => isConnectedTo(status, id))
      : linkedBy.length > 0,
  );
  const followed = statusesOf(report.nodes).find(
    ({ term, leader }) => term === report.term && outOfReach.some(({ id }) => id === leader),
  );
  return {
    report,
    responding,
    unreachable,
    replicas,
    present: responding.filter(({ id }) => !replicas.includes(id)),
    absent,
    size: voters.length,
    needed: Math.floor(voters.length / 2) + 1,
    leader: report.leader ?? followed?.leader ?? null,
    seenByLeader: report.leader === null ? [] : currentMembers(report),
  };
}

/** Returns the voters that can take part in an election, as far as the statuses show. */
export function availableVoters({ present, absent }: HealthCheckInput): readonly NodeReport[] {
  const inService = present.filter(
    ({ status }) =>
      (status.phase === 'serving' || status.phase === 'stopping') &&
      !isRejoining(status) &&
      !isRejoinStalled(status),
  );
  return [...inService, ...absent.filter(({ linkedBy }) => linkedBy.length > 0)];
}

/** Returns the available voters that acknowledge the leader's entries. */
export function replicatingVoters(facts: HealthCheckInput): readonly NodeReport[] {
  return availableVoters(facts).filter(({ id, status }) => {
    const seen = facts.seenByLeader.find((member) => member.id === id);
    if (seen?.linked === false || seen?.isStalled === true) return false;
    return status === null || (status.leader === facts.leader && !status.isCatchingUp);
  });
}

/**
 * Whether the node runs under the name of a voter, and has not got its vote back after it lost its data. A
 * node without a leader is not checked: after a restart it may not know yet that its vote is committed.
 */
export function isRejoining({ hasVote, leader }: NodeStatus): boolean {
  return !hasVote && leader !== null;
}

/**
 * Whether the node had begun to replace a voter with its name, and has lost the leader that would give it the
 * vote.
 */
export function isRejoinStalled({ phase, isVoter, hasVote, leader }: NodeStatus): boolean {
  return phase === 'serving' && leader === null && !isVoter && !hasVote;
}

/**
 * Returns a reason for which either of the two nodes has just rejected the other; undefined if there is none.
 */
export function findPeerRejection(
  { responding }: HealthCheckInput,
  one: string,
  other: string,
): string | undefined {
  const of = (id: string, peer: string): NodeStatus['rejectedPeers'] =>
    responding.find((node) => node.id === id)?.status.rejectedPeers.filter((each) => each.peer === peer) ??
    [];
  // A node that gets MEMBER_UNKNOWN asks to join by itself.
  return [...of(one, other), ...of(other, one)].find(({ code }) => code !== 'MEMBER_UNKNOWN')?.message;
}
