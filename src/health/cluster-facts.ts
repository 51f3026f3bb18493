/** Derives from the statuses what several checks need: which voters answer, which node leads, and the quorum. */
import { type ClusterReport, currentMembers, type NodeReport, statusesOf, currentVoters } from './report.ts';
import { isLinked, type ParsedStatus, type StatusMember } from './status.ts';

/** A voter that answered the status request. */
export interface RespondingVoter extends NodeReport {
  readonly status: ParsedStatus;
}

/** A voter that did not answer the status request. */
export interface UnreachableVoter extends NodeReport {
  /** The answering voters that are connected to this one. */
  readonly linkedBy: readonly string[];
}

/** The input of the checks. `present`, `absent` and `size` include only voters. */
export interface ClusterFacts {
  readonly report: ClusterReport;
  readonly present: readonly RespondingVoter[];
  readonly absent: readonly UnreachableVoter[];
  readonly size: number;
  /** The number of voters that are a majority. */
  readonly needed: number;
  /** The leader's id, even if the observer cannot reach the leader; null if there is none. */
  readonly leader: string | null;
  /** The members as the leader reports them; empty if no leader answers. */
  readonly seenByLeader: readonly StatusMember[];
}

export function toClusterFacts(report: ClusterReport): ClusterFacts {
  const voters = currentVoters(report);
  const present = voters.filter((node): node is RespondingVoter => node.status !== null);
  const absent = voters.flatMap((node) => {
    if (node.status !== null) return [];
    // A learner's links count too: it may be the only node that answers.
    const linkedBy = statusesOf(report.nodes).flatMap((status) =>
      isLinked(status, node.id) ? status.id : [],
    );
    return [{ ...node, linkedBy }];
  });
  // A follower still names its leader for a moment after it has lost the connection to it.
  const outOfReach = absent.filter(({ linkedBy }) => linkedBy.length > 0);
  const followed = statusesOf(report.nodes).find(
    ({ term, leader }) => term === report.term && outOfReach.some(({ id }) => id === leader),
  );
  return {
    report,
    present,
    absent,
    size: voters.length,
    needed: Math.floor(voters.length / 2) + 1,
    leader: report.leader ?? followed?.leader ?? null,
    seenByLeader: report.leader === null ? [] : currentMembers(report),
  };
}

/** Returns the voters that can take part in an election, as far as the statuses show. */
export function availableVoters({ present, absent }: ClusterFacts): readonly NodeReport[] {
  const inService = present.filter(
    ({ status }) => (status.phase === 'serving' || status.phase === 'stopping') && !isRejoining(status),
  );
  return [...inService, ...absent.filter(({ linkedBy }) => linkedBy.length > 0)];
}

/** Returns the available voters that acknowledge the leader's entries. */
export function replicatingVoters(facts: ClusterFacts): readonly NodeReport[] {
  return availableVoters(facts).filter(({ id, status }) => {
    const seen = facts.seenByLeader.find((member) => member.id === id);
    if (seen?.linked === false || seen?.isStalled === true) return false;
    return status === null || (status.leader === facts.leader && !status.isBehind);
  });
}

/**
 * Whether the node runs under the name of a voter, and has not got its vote back after it lost its data. A node without
 * a leader is not judged: after a restart it may not know yet that its vote is committed.
 */
export function isRejoining({ hasVote, leader }: ParsedStatus): boolean {
  return hasVote === false && leader !== null;
}
