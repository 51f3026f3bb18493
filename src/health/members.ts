/** Finds members that are missing or not working, and reports what that means for the quorum. */

import type { NodeStatus } from '../admin/status.ts';
import { formatDuration } from '../base/format.ts';
import { SPLIT_BRAIN_HINT } from './cluster-identity.ts';
import type { Finding } from './finding-causes.ts';
import type { HealthCheckInput, RespondingNode, UnreachableNode } from './health-check-input.ts';
import { availableVoters, findPeerRejection, isRejoining, replicatingVoters } from './health-check-input.ts';
import { describeQuorumLoss, unreachableVotersHint, votersWithoutData } from './quorum-loss.ts';
import {
  currentMembers,
  currentPlacement,
  isStableRole,
  NO_RESPONSE,
  type NodeReport,
  pendingMembers,
  progressOf,
  statusesOf,
  votersLabel,
} from './report.ts';
import { probeCommand, probePeerCommand, startNodeCommand, withHostComment } from './suggested-commands.ts';
import { threshold } from './thresholds.ts';

export function checkQuorum(facts: HealthCheckInput): readonly Finding[] {
  const { size, needed, leader } = facts;
  const available = availableVoters(facts);
  const all = `${size} ${votersLabel(facts.report)}`;
  if (available.length < needed) {
    // A majority that uses the other protocol may be serving. It is reported as `tls-mismatch`.
    if (facts.absent.filter(({ hasTlsMismatch }) => hasTlsMismatch === true).length >= needed) return [];
    const what = `no quorum, writes are unavailable: ${available.length} of ${all} available, ${needed} required${unreachableVotersHint(facts)}`;
    const nodes = missingVoters(facts, available);
    return [{ cause: 'no-quorum', nodes, ...(describeQuorumLoss(facts) ?? { what, command: null }) }];
  }
  if (leader === null) {
    const what = `there is no leader, although ${available.length} of ${all} are available: check their logs for connectivity problems`;
    return [{ cause: 'no-leader', nodes: [], what, command: null }];
  }
  const [replica] = facts.replicas;
  if (size < 3 && replica !== undefined && currentPlacement(facts.report) === null) {
    const what = `the cluster has only ${size === 1 ? 'one voter' : 'two voters'}, so it has no fault tolerance: a replica cannot vote until it is promoted`;
    const command = `quorate member promote ${replica}`;
    return [{ cause: size === 1 ? 'single-node' : 'two-nodes', nodes: [], what, command }];
  }
  if (size < 3 && replica !== undefined) {
    const what = `the placement policy specifies only ${size === 1 ? 'one voter' : 'two voters'}, so the cluster has no fault tolerance: configure three voters`;
    return [
      { cause: size === 1 ? 'single-node' : 'two-nodes', nodes: [], what, command: 'quorate placement' },
    ];
  }
  if (size === 1) {
    const what = 'a single-node cluster has no fault tolerance; three nodes tolerate one failure';
    return [{ cause: 'single-node', nodes: [], what, command: 'quorate member --help' }];
  }
  if (size === 2) {
    const what =
      'a two-node cluster loses quorum if either node fails, and requires quorate recover if a disk is lost: add a third node';
    return [{ cause: 'two-nodes', nodes: [], what, command: 'quorate member --help' }];
  }
  const replicating = replicatingVoters(facts);
  if (replicating.length > needed) return [];
  const what =
    replicating.length === needed
      ? `if one more node fails, the cluster loses quorum: ${needed} of ${all} available, ${needed} required`
      : `writes are stalled: ${replicating.length} of ${all} in sync with leader ${leader}, ${needed} required`;
  return [{ cause: 'quorum-at-risk', nodes: missingVoters(facts, replicating), what, command: null }];
}

/** Returns the voters that are not in `counted`. Each has a finding of its own, with the remedy. */
function missingVoters(
  { present, absent }: HealthCheckInput,
  counted: readonly NodeReport[],
): readonly string[] {
  return [...present, ...absent].flatMap((node) => (counted.includes(node) ? [] : node.id));
}

export function checkUnreachableNodes(facts: HealthCheckInput): readonly Finding[] {
  // The first response of a node may still be on its way, which is no finding if the node is known to run.
  const failed = facts.unreachable.filter(({ error, linkedBy }) => error !== null || linkedBy.length === 0);
  return failed.map((node) => absentMemberFinding(facts, node));
}

function absentMemberFinding(facts: HealthCheckInput, node: UnreachableNode): Finding {
  const { id, client, error, linkedBy } = node;
  const nodes = [id];
  const at = client === '' ? '' : ` at ${client}`;
  if (node.otherClusterId !== undefined) {
    const what = `${id}${at} belongs to another cluster, ${node.otherClusterId}: ${SPLIT_BRAIN_HINT}`;
    return { cause: 'split-brain', nodes, what, command: null };
  }
  if (linkedBy.length > 0) {
    // Peers report a connection to a dead host until its heartbeats time out.
    const what = `${id} is not reachable from this client${at} (${error}), but was ${id === facts.leader ? 'the leader and ' : ''}connected to ${linkedBy.join(', ')} within the last few seconds`;
    return { cause: 'node-unreachable', nodes, what, command: probeCommand(client) };
  }
  if (id === facts.leader) {
    const what = `${id} is not responding${at} or through its peers, but they still follow it as the leader. Either it has just failed, or only its small packets arrive: if this persists, check the MTU of its network`;
    return { cause: 'node-unresponsive', nodes, what, command: null };
  }
  // Only connected nodes know a member's client address, so the observer may be unable to ask a node that
  // runs.
  const rejecting = facts.responding.find(({ status }) =>
    status.rejectedPeers.some(({ peer }) => peer === id),
  );
  const rejection = rejecting?.status.rejectedPeers.find(({ peer }) => peer === id);
  if (rejection?.code === 'WRONG_CLUSTER') {
    const what = `${id} is running, but belongs to another cluster: ${rejection.message}. To join it to this cluster, restart ${id} with --cluster ${rejecting?.status.cluster} and a data directory of this cluster, or an empty one if this cluster has quorum`;
    return { cause: 'split-brain', nodes, what, command: null };
  }
  if (rejection !== undefined) {
    const what = `the handshake with ${id} was rejected: ${rejection.message}`;
    return { cause: 'node-isolated', nodes, what, command: null };
  }
  if (node.isRunning === true) {
    const what = `${id} is running${at}, but has no peer connections and rejected the status request (${error}): compare its settings with the other nodes`;
    const command = probePeerCommand(facts, facts.responding[0]?.id ?? id, id);
    return { cause: 'node-isolated', nodes, what, command };
  }
  if (error === NO_RESPONSE) {
    const what = `${id} is not responding${at}: the process is paused or hung, or the host is down or partitioned. Resume it (SIGCONT, or unpause its container), or restart it`;
    return { cause: 'node-unresponsive', nodes, what, command: null };
  }
  return describeDownNodes(facts, nodes);
}

/** Returns one finding for nodes that neither the observer nor any other node can reach. */
export function describeDownNodes(facts: HealthCheckInput, nodes: readonly string[]): Finding {
  const tried = facts.unreachable.filter(
    ({ id, client, error }) => nodes.includes(id) && client !== '' && error !== null,
  );
  // Consecutive addresses with the same error show it only once, after the last of them.
  const failures = tried.map(({ client, error }, index) =>
    tried[index + 1]?.error === error ? client : `${client} (${error})`,
  );
  const [verb, pronoun, subject] = nodes.length === 1 ? ['is', 'it', 'it'] : ['are', 'them', 'a node'];
  const why =
    tried.length === 0 ? `no node is connected to ${pronoun}` : `failed to connect to ${failures.join(', ')}`;
  const what = `${nodes.join(', ')} ${verb} not reachable: ${why}. If ${subject} has stopped, restart it with the same settings and data. If it exits again, check its log`;
  return { cause: 'node-down', nodes, what, command: startNodeCommand(facts, nodes) };
}

/**
 * Reports each member that joins or leaves, to show an operator why `quorate member add` or `remove` has not
 * finished yet.
 */
export function checkMembershipChanges({ report }: HealthCheckInput): readonly Finding[] {
  const members = currentMembers(report);
  const awaited = pendingMembers(report).map(({ id, peerUrls }): Finding => {
    const node = peerUrls.length === 0 ? 'its node' : `a node at ${peerUrls.join(' or ')}`;
    const what = `${id} was added but has not joined: start ${node}, or remove it with quorate member remove ${id}`;
    return { cause: 'node-joining', nodes: [id], what, command: 'quorate member list' };
  });
  const changing = report.nodes.flatMap(({ id, error }): readonly Finding[] => {
    const role = members.find((member) => member.id === id)?.role;
    if (role === undefined || isStableRole(role)) return [];
    if (role !== 'learner') {
      const what = `${id} is being removed from the cluster`;
      return [{ cause: 'node-leaving', nodes: [id], what, command: 'quorate member list' }];
    }
    const why =
      error === null
        ? 'it is catching up'
        : `it is not responding (${error}). Start it, or remove it with quorate member remove ${id}`;
    const what = `${id} is a new member and not a voter yet: ${why}`;
    return [{ cause: 'node-joining', nodes: [id], what, command: 'quorate member list' }];
  });
  return [...changing, ...awaited];
}

export function checkRespondingNodes(facts: HealthCheckInput): readonly Finding[] {
  return facts.responding.flatMap((node) => [
    ...checkNodeLifecyclePhase(facts, node),
    ...checkFollowsLeader(facts, node),
    ...(facts.replicas.includes(node.id) ? checkStaleness(facts, node) : checkReplicationLag(facts, node)),
  ]);
}

function isRejoiningVoter({ replicas }: HealthCheckInput, id: string, status: NodeStatus): boolean {
  return !replicas.includes(id) && isRejoining(status);
}

function checkNodeLifecyclePhase(
  facts: HealthCheckInput,
  { id, status }: RespondingNode,
): readonly Finding[] {
  const { phase, waitingFor, uptimeMs } = status;
  const state = `${id} is ${phase}${waitingFor === '' ? '' : `: ${waitingFor}`}`;
  if (phase === 'stalled') {
    const what = `${state}, so it cannot persist data or serve requests`;
    return [
      {
        cause: 'disk-stalled',
        nodes: [id],
        what,
        command: withHostComment(id, 'dmesg | tail; iostat -x 1 3'),
      },
    ];
  }
  if (phase === 'retired') {
    return [{ cause: 'node-repairing', nodes: [id], what: state, command: 'quorate recover --dry-run' }];
  }
  if (phase !== 'repairing' && votersWithoutData(facts).includes(id)) {
    const what = `${id} is running without its previous data, and cannot rejoin as a voter until there is a leader`;
    return [{ cause: 'node-repairing', nodes: [id], what, command: null }];
  }
  if (phase === 'repairing' || isRejoiningVoter(facts, id, status)) {
    const what =
      phase === 'repairing'
        ? state
        : `${id} is resyncing from its peers: it is not a voter yet, so keep the other nodes running`;
    return [{ cause: 'node-repairing', nodes: [id], what, command: null }];
  }
  // A node that has stopped because of a fork is reported as `history-forked`.
  if (phase === 'serving' || (phase === 'forked' && status.forks.length > 0)) return [];
  if (phase !== 'starting' || uptimeMs < threshold('startingMs')) {
    return [{ cause: 'node-not-serving', nodes: [id], what: state, command: null }];
  }
  const what = `${id} has been starting for ${formatDuration(uptimeMs)}: ${waitingFor}`;
  const unlinked = status.members.find(({ linked }) => !linked);
  const command =
    unlinked === undefined ? withHostComment(id, 'df -h') : probePeerCommand(facts, id, unlinked.id);
  return [{ cause: 'node-starting', nodes: [id], what, command }];
}

function checkFollowsLeader(facts: HealthCheckInput, { id, status }: RespondingNode): readonly Finding[] {
  const { leader, seenByLeader } = facts;
  if (
    leader === null ||
    status.phase !== 'serving' ||
    isRejoiningVoter(facts, id, status) ||
    status.forks.length > 0
  ) {
    return [];
  }
  // A node that has lost its data rejoins under its name, while the membership still has its old identity as
  // a voter.
  const isUnlinked = seenByLeader.some((member) => member.id === id && !member.linked);
  if (status.leader === leader && !isUnlinked) return [];
  const view = status.leader === null ? 'has no leader' : `follows ${status.leader}`;
  const what = `${leader} is the leader, but ${id} ${status.leader === leader ? `is not connected to it${facts.replicas.includes(id) ? '' : ' as a voter'}` : view}`;
  const rejection = findPeerRejection(facts, id, leader);
  if (rejection !== undefined) {
    return [{ cause: 'node-isolated', nodes: [id], what: `${what}: ${rejection}`, command: null }];
  }
  return [{ cause: 'node-isolated', nodes: [id], what, command: probePeerCommand(facts, id, leader) }];
}

function checkReplicationLag(
  { report, seenByLeader }: HealthCheckInput,
  { id, status }: RespondingNode,
): readonly Finding[] {
  if (status.phase !== 'serving') return [];
  const { lag } = progressOf(report, status);
  const isStalled = lag > 0 && seenByLeader.some((member) => member.id === id && member.isStalled);
  if (!status.isCatchingUp && !isStalled && lag < threshold('replicationLagEntries')) return [];
  const how = status.isCatchingUp
    ? 'is fetching a snapshot'
    : `is ${lag} ${lag === 1 ? 'entry' : 'entries'} behind`;
  return [
    {
      cause: 'replication-lag',
      nodes: [id],
      what: `${id} ${how}; it will catch up automatically unless its disk is too slow`,
      command: withHostComment(id, 'iostat -x 1 5'),
    },
  ];
}

/**
 * Reports a replica whose state is old, which is what a recovery from it would lose. Without a leader, all
 * are old.
 */
function checkStaleness(facts: HealthCheckInput, { id, status }: RespondingNode): readonly Finding[] {
  const { leader } = facts;
  const { phase, isCatchingUp, stalenessMs: ageMs } = status;
  if (phase !== 'serving' || leader === null) return [];
  if (ageMs === null ? !isCatchingUp : ageMs <= threshold('stalenessMs')) return [];
  const what =
    ageMs === null
      ? `replica ${id} is still catching up`
      : `replica ${id} is stale by up to ${formatDuration(ageMs)}`;
  return [{ cause: 'replica-stale', nodes: [id], what, command: probePeerCommand(facts, id, leader) }];
}

/** Reports each node that has stopped because of a fork. If none has yet, reports any one fork. */
export function checkDivergedHistories({ report }: HealthCheckInput): readonly Finding[] {
  const all = statusesOf(report.nodes).flatMap(({ forks }) => forks);
  const byNode = new Map(all.filter(({ stopped }) => stopped !== null).map((fork) => [fork.stopped, fork]));
  return (byNode.size > 0 ? [...byNode.values()] : all.slice(0, 1)).map(({ stopped, message }) => ({
    cause: 'history-forked',
    nodes: stopped === null ? [] : [stopped],
    what:
      stopped === null
        ? message
        : `${message}. To preserve data that exists only on ${stopped}, stop it and run quorate snapshot save with --data set to its data directory`,
    command: null,
  }));
}

export function checkStateIntegrity({ responding }: HealthCheckInput): readonly Finding[] {
  const [undecided] = responding.flatMap(({ status }) => status.integrity.undecided ?? []);
  if (undecided === undefined) return [];
  // A running node does not back up a state that may be wrong.
  const what = `${undecided}. Stop each node, run quorate snapshot save with --data set to its data directory, and choose a snapshot to restore`;
  return [{ cause: 'state-diverged', nodes: [], what, command: null }];
}
