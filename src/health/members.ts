/** Finds members that are missing or not working, and reports what that means for the quorum. */
import type { Finding } from './finding-causes.ts';
import type { UnreachableNode, ClusterFacts, RespondingNode } from './cluster-facts.ts';
import { availableVoters, isRejoining, replicatingVoters } from './cluster-facts.ts';
import { STOP_OTHER_CLUSTER } from './cluster-identity.ts';
import {
  DATA_DIR_PLACEHOLDER,
  withMachineComment,
  probePeerCommand,
  RENEW_CERTIFICATES_COMMAND,
  startNodeCommand,
} from './suggested-commands.ts';
import { formatDuration } from './format.ts';
import {
  awaitedMembers,
  currentMembers,
  currentPlacement,
  isLastingRole,
  NO_RESPONSE,
  type NodeReport,
  statusesOf,
  votersNoun,
} from './report.ts';
import type { ParsedStatus } from './status.ts';
import { threshold } from './thresholds.ts';

export function checkQuorum(facts: ClusterFacts): readonly Finding[] {
  const { size, needed, leader } = facts;
  const available = availableVoters(facts);
  const all = `${size} ${votersNoun(facts.report)}`;
  if (available.length < needed) {
    const what = `no majority, so there are no writes: ${available.length} of ${all} are available, and ${needed} are needed${recoveryAdvice(facts)}`;
    return [{ cause: 'no-quorum', what, ...missingVotersAndCommand(facts, available) }];
  }
  if (leader === null) {
    const what = `there is no leader, although ${available.length} of ${all} are available: their logs show which nodes are connected`;
    return [{ cause: 'no-leader', nodes: [], what, command: 'quorate status' }];
  }
  const [replica] = facts.replicas;
  if (size < 3 && replica !== undefined && currentPlacement(facts.report) === null) {
    const what = `the cluster has only ${size === 1 ? 'one voter' : 'two voters'}, so it stops when one fails: a replica has no vote until it is promoted`;
    const command = `quorate member promote ${replica}`;
    return [{ cause: size === 1 ? 'one-node' : 'two-nodes', nodes: [], what, command }];
  }
  if (size < 3 && replica !== undefined) {
    const what = `the placement has only ${size === 1 ? 'one voter' : 'two voters'}, so the cluster stops when one fails: give it three`;
    return [{ cause: size === 1 ? 'one-node' : 'two-nodes', nodes: [], what, command: 'quorate placement' }];
  }
  if (size === 1) {
    const what = 'a cluster of 1 tolerates no failure; one of 3 tolerates one';
    return [{ cause: 'one-node', nodes: [], what, command: 'quorate member --help' }];
  }
  if (size === 2) {
    const what =
      'a cluster of 2 stops when one node fails, and if a disk is lost it needs quorate recover: add a third node';
    return [{ cause: 'two-nodes', nodes: [], what, command: 'quorate member --help' }];
  }
  const replicating = replicatingVoters(facts);
  if (replicating.length > needed) return [];
  const what =
    replicating.length === needed
      ? `if one more node fails, the cluster stops: ${needed} of ${all} are available, and ${needed} are needed`
      : `writes wait until ${needed} of ${all} keep up with the leader ${leader}; now it is ${replicating.length}`;
  return [{ cause: 'quorum-at-risk', what, ...missingVotersAndCommand(facts, replicating) }];
}

/** Returns a sentence about `quorate recover`, unless the voters that run have enough data for a majority. */
function recoveryAdvice({ present, absent, size, needed }: ClusterFacts): string {
  const empty = present.filter(({ status }) => status.clusterId === null).map(({ id }) => id);
  if (size - empty.length < needed)
    return `. ${empty.join(', ')} have no data: start them with their former directories, or run quorate recover --dry-run`;
  const gone = absent.filter(({ linkedBy }) => linkedBy.length === 0);
  return size - empty.length - gone.length < needed
    ? '. If the others are lost for good, run quorate recover --dry-run'
    : '';
}

/** Returns the voters that are not in `counted`, and the command that is recommended for the first of them. */
function missingVotersAndCommand(
  facts: ClusterFacts,
  counted: readonly NodeReport[],
): Pick<Finding, 'nodes' | 'command'> {
  const nodes = [...facts.present, ...facts.absent].flatMap((node) =>
    counted.includes(node) ? [] : node.id,
  );
  const own = [...checkUnreachableNodes(facts), ...checkRespondingNodes(facts)].find(
    (finding) => finding.nodes[0] === nodes[0],
  );
  return { nodes, command: own?.command ?? 'quorate status' };
}

export function checkUnreachableNodes(facts: ClusterFacts): readonly Finding[] {
  // The first response of a node may still be on its way, which is no finding if the node is known to run.
  const failed = facts.unreachable.filter(({ error, linkedBy }) => error !== null || linkedBy.length === 0);
  return failed.map((node) => absentMemberFinding(facts, node));
}

function absentMemberFinding(facts: ClusterFacts, node: UnreachableNode): Finding {
  const { id, client, error, linkedBy } = node;
  const nodes = [id];
  const at = client === '' ? '' : ` at ${client}`;
  if (error?.includes('CERT_HAS_EXPIRED') === true) {
    const what = `the certificate of ${id} has expired: clients and nodes refuse it`;
    return { cause: 'certificate-ended', nodes, what, command: RENEW_CERTIFICATES_COMMAND };
  }
  if (node.otherClusterId !== undefined) {
    const what = `${id}${at} belongs to another cluster, ${node.otherClusterId}`;
    return { cause: 'two-clusters', nodes, what, command: STOP_OTHER_CLUSTER };
  }
  if (linkedBy.length > 0) {
    const what = `${id} is not reachable from here${at} (${error}), but it runs: it is connected to ${linkedBy.join(', ')}`;
    const hasTls = facts.responding.some(({ status }) => status.certificateValidMs !== null);
    const command = client === '' ? 'quorate status' : `curl -v http${hasTls ? 's' : ''}://${client}/livez`;
    return { cause: 'node-out-of-reach', nodes, what, command };
  }
  // Only connected nodes know a member's client address, so the observer may be unable to ask a node that runs.
  const rejection = facts.responding
    .flatMap(({ status }) => status.rejectedPeers)
    .find(({ peer }) => peer === id);
  if (rejection?.code === 'WRONG_CLUSTER') {
    const what = `${id} runs, but belongs to another cluster: ${rejection.message}`;
    return { cause: 'two-clusters', nodes, what, command: STOP_OTHER_CLUSTER };
  }
  if (rejection !== undefined) {
    const what = `the handshake with ${id} is rejected: ${rejection.message}`;
    return { cause: 'node-cut-off', nodes, what, command: withMachineComment(id, 'quorate config print') };
  }
  if (node.isRunning === true) {
    const what = `${id} runs${at}, but no node is connected to it, and it rejects the status request (${error})`;
    return {
      cause: 'node-cut-off',
      nodes,
      what,
      command: probePeerCommand(facts, facts.responding[0]?.id ?? id, id),
    };
  }
  if (error === NO_RESPONSE) {
    const what = `${id} does not answer${at}: its process is paused or hangs, or its machine is down`;
    // The suggested SIGCONT is safe: it resumes a paused process and has no effect on a running one.
    return {
      cause: 'node-silent',
      nodes,
      what,
      command: withMachineComment(id, `pkill -CONT -f -- '--id ${id} '`),
    };
  }
  const why =
    client === '' || error === null
      ? 'no node is connected to it'
      : `no process answers at ${client} (${error})`;
  return {
    cause: 'node-gone',
    nodes,
    what: `${id} is not reachable: ${why}`,
    command: startNodeCommand(facts, id),
  };
}

/**
 * Reports each member that joins or leaves, to show an operator why `quorate member add` or `remove` has not finished yet.
 */
export function checkMembershipChanges({ report }: ClusterFacts): readonly Finding[] {
  const members = currentMembers(report);
  const awaited = awaitedMembers(report).map(({ id, peerUrls }): Finding => {
    const node = peerUrls.length === 0 ? 'its node' : `a node at ${peerUrls.join(' or ')}`;
    const what = `${id} was added and has not joined: start ${node}. To remove it:`;
    return { cause: 'node-joining', nodes: [id], what, command: `quorate member remove ${id}` };
  });
  const changing = report.nodes.flatMap(({ id, error }): readonly Finding[] => {
    const role = members.find((member) => member.id === id)?.role;
    if (role === undefined || isLastingRole(role)) return [];
    if (role !== 'learner') {
      const what = `${id} is being removed from the cluster`;
      return [{ cause: 'node-leaving', nodes: [id], what, command: 'quorate member list' }];
    }
    const [why, command] =
      error === null
        ? ['it is fetching the data', 'quorate member list']
        : [`it does not answer (${error}). To remove it:`, `quorate member remove ${id}`];
    const what = `${id} is a new member and not a voter yet: ${why}`;
    return [{ cause: 'node-joining', nodes: [id], what, command }];
  });
  return [...changing, ...awaited];
}

export function checkRespondingNodes(facts: ClusterFacts): readonly Finding[] {
  return facts.responding.flatMap((node) => [
    ...checkNodeLifecyclePhase(facts, node),
    ...checkFollowsLeader(facts, node),
    ...(facts.replicas.includes(node.id) ? checkStateAge(facts, node) : checkReplicationLag(facts, node)),
  ]);
}

function isRejoiningVoter({ replicas }: ClusterFacts, id: string, status: ParsedStatus): boolean {
  return !replicas.includes(id) && isRejoining(status);
}

function checkNodeLifecyclePhase(facts: ClusterFacts, { id, status }: RespondingNode): readonly Finding[] {
  const { phase, waitingFor, uptimeMs } = status;
  const state = `${id} is ${phase}${waitingFor === '' ? '' : `: ${waitingFor}`}`;
  if (phase === 'stalled') {
    const what = `${state}, so it stores and serves nothing`;
    return [
      {
        cause: 'disk-stalled',
        nodes: [id],
        what,
        command: withMachineComment(id, 'dmesg | tail; iostat -x 1 3'),
      },
    ];
  }
  if (phase === 'retired')
    return [{ cause: 'node-recovering', nodes: [id], what: state, command: 'quorate recover --dry-run' }];
  if (phase === 'recovering' || isRejoiningVoter(facts, id, status)) {
    const what =
      phase === 'recovering'
        ? state
        : `${id} is fetching its data from the others: it has no vote yet, so keep the other nodes running`;
    return [{ cause: 'node-recovering', nodes: [id], what, command: 'quorate status' }];
  }
  // A node that has stopped because of a fork is reported as `history-forked`.
  if (phase === 'serving' || (phase === 'forked' && status.forks.length > 0)) return [];
  if (phase !== 'starting' || uptimeMs < threshold('startingMs'))
    return [{ cause: 'node-not-serving', nodes: [id], what: state, command: 'quorate status' }];
  const what = `${id} has been starting for ${formatDuration(uptimeMs)}: ${waitingFor}`;
  const unlinked = status.members.find(({ linked }) => !linked);
  const command =
    unlinked === undefined
      ? withMachineComment(id, `df -h ${DATA_DIR_PLACEHOLDER}`)
      : probePeerCommand(facts, id, unlinked.id);
  return [{ cause: 'node-starting', nodes: [id], what, command }];
}

function checkFollowsLeader(facts: ClusterFacts, { id, status }: RespondingNode): readonly Finding[] {
  const { leader, seenByLeader } = facts;
  if (
    leader === null ||
    status.phase !== 'serving' ||
    isRejoiningVoter(facts, id, status) ||
    status.forks.length > 0
  )
    return [];
  // A node that has lost its data rejoins under its name, while the membership still has its old identity as a voter.
  const isUnlinked = seenByLeader.some((member) => member.id === id && !member.linked);
  if (status.leader === leader && !isUnlinked) return [];
  const view = status.leader === null ? 'has no leader' : `follows ${status.leader}`;
  const what = `${leader} leads, but ${id} ${status.leader === leader ? `is not connected to it${facts.replicas.includes(id) ? '' : ' as a voter'}` : view}`;
  return [{ cause: 'node-cut-off', nodes: [id], what, command: probePeerCommand(facts, id, leader) }];
}

function checkReplicationLag(
  { present, seenByLeader }: ClusterFacts,
  { id, status }: RespondingNode,
): readonly Finding[] {
  if (status.phase !== 'serving') return [];
  const committed = Math.max(...present.map((each) => each.status.commitIndex));
  const lag = committed - status.appliedIndex;
  const isStalled = lag > 0 && seenByLeader.some((member) => member.id === id && member.isStalled === true);
  if (!status.isBehind && !isStalled && lag < threshold('behindEntries')) return [];
  const how = status.isBehind
    ? 'is fetching a snapshot'
    : `is ${lag} ${lag === 1 ? 'entry' : 'entries'} behind`;
  return [
    {
      cause: 'node-behind',
      nodes: [id],
      what: `${id} ${how}; it catches up by itself`,
      command: 'quorate top',
    },
  ];
}

/** Reports a replica whose state is old, which is what a recovery from it would lose. Without a leader, all are old. */
function checkStateAge({ leader }: ClusterFacts, { id, status }: RespondingNode): readonly Finding[] {
  const { phase, isBehind, stateAgeMs: ageMs } = status;
  if (phase !== 'serving' || leader === null) return [];
  if (ageMs === null ? !isBehind : ageMs <= threshold('stateAgeMs')) return [];
  const what =
    ageMs === null
      ? `the replica ${id} is still fetching the data`
      : `the replica ${id} may lack the writes of the last ${formatDuration(ageMs)}`;
  return [{ cause: 'replica-behind', nodes: [id], what, command: 'quorate top' }];
}

/** Reports each node that has stopped because of a fork. If none has yet, reports any one fork. */
export function checkForkedHistories({ report }: ClusterFacts): readonly Finding[] {
  const all = statusesOf(report.nodes).flatMap(({ forks }) => forks);
  const byNode = new Map(all.filter(({ stopped }) => stopped !== null).map((fork) => [fork.stopped, fork]));
  return (byNode.size > 0 ? [...byNode.values()] : all.slice(0, 1)).map(({ stopped, message }) => ({
    cause: 'history-forked',
    nodes: stopped === null ? [] : [stopped],
    what: message,
    command:
      stopped === null
        ? 'quorate status'
        : `${withMachineComment(stopped, `quorate snapshot save ${stopped}.snapshot --data ${DATA_DIR_PLACEHOLDER}`)}, after stopping it`,
  }));
}

export function checkStateIntegrity({ responding }: ClusterFacts): readonly Finding[] {
  const undecided = responding.flatMap(({ status: { integrity } }): readonly Finding[] => {
    if (integrity.undecided === null) return [];
    // The nodes' states differ, and it is unknown which is correct. A running node refuses to back up a state that may
    // be wrong, so the recommended command reads the data directory of a stopped node.
    const command = `quorate snapshot save NODE.snapshot --data ${DATA_DIR_PLACEHOLDER}   # for each node, after stopping it; then decide which to restore`;
    return [{ cause: 'state-undecided', nodes: [], what: integrity.undecided, command }];
  });
  const duplicates = [...new Set(responding.flatMap(({ status }) => status.duplicateIds))].map(
    (id): Finding => {
      const what = `two processes run as ${id}, one of them with a copy of its data: stop one of them`;
      return {
        cause: 'node-duplicate',
        nodes: [id],
        what,
        command: `pgrep -af -- '--id ${id} '   # on each machine that may run it`,
      };
    },
  );
  return [...undecided.slice(0, 1), ...duplicates];
}
