/** Describes in one sentence what is wrong with a cluster. */
import { membersIn, votersIn } from './status.ts';
import type { ClusterReport, KnownStatus, NodeReport } from './status.ts';
import { freeOf, isShort } from './status-table.ts';
import { ONE_CLUSTER, twoClusters } from './two-clusters.ts';

/** Returns why the cluster is not healthy, or null if it is. */
export function unhealthy(report: ClusterReport): string | null {
  const conflict = twoClusters(report.nodes);
  if (conflict !== null) return `${conflict}\nhint: ${ONE_CLUSTER}`;
  const { leader } = report;
  const nodes = votersIn(report);
  const [fork] = forksIn(statusesOf(report.nodes));
  if (fork !== undefined) return `HISTORY_FORKED: ${fork.message}`;
  const down = downIn(nodes);
  const unfounded = awaitingInit(report);
  if (unfounded !== null) return unfounded;
  if (leader === null) return leaderOutOfReach(report) ?? `${leaderless(down)}${emptyIn(nodes)}`;
  const contested = contestedIn(nodes);
  if (contested.length > 0) return `two processes run as ${contested.join(', ')}: stop one of them`;
  if (down.length > 0) return `not reachable: ${down.join(', ')}`;
  const waiting = nodes.find(({ status }) => status?.phase !== 'serving');
  if (waiting !== undefined)
    return `${waiting.id} is ${waiting.status?.phase}: ${waiting.status?.waitingFor}`;
  const undecided = nodes.find(({ status }) => typeof status?.integrity.undecided === 'string');
  if (undecided !== undefined) return `CORRUPT: ${undecided.status?.integrity.undecided}`;
  const statuses = statusesOf(nodes);
  return (
    disagreement(statuses, leader) ??
    unlinkedVoters(report) ??
    withoutVote(report) ??
    damageOf(statuses) ??
    lackOfSpace(statuses)
  );
}

/** Returns the two things that it can mean if all nodes that answer are empty and know of no cluster; otherwise null. */
export function awaitingInit(report: ClusterReport): string | null {
  const statuses = statusesOf(report.nodes);
  if (!statuses.every(({ awaitsInit }) => awaitsInit === true)) return null;
  const down = downIn(report.nodes);
  return (
    `empty and without a cluster: ${statuses.map(({ id }) => id).join(', ')}${down.length === 0 ? '' : `; not reachable: ${down.join(', ')}`}. ` +
    'For a new cluster, run quorate init once. If they have lost their data, do not run it: start the other members, or restore a backup'
  );
}

function emptyIn(nodes: readonly NodeReport[]): string {
  const ids = statusesOf(nodes).flatMap(({ id, clusterId }) => (clusterId === null ? id : []));
  return ids.length === 0 ? '' : `; without data: ${ids.join(', ')} (quorate doctor says what to do)`;
}

/** Returns why the cluster accepts no writes at the moment, or null if it does. */
export function refusesWrites(report: ClusterReport): string | null {
  const { nodes, leader } = report;
  if (leader !== null) {
    const statuses = statusesOf(nodes);
    return statuses.some(refusesGrowth) ? lackOfSpace(statuses) : null;
  }
  return leaderOutOfReach(report) === null ? leaderless(downIn(votersIn(report))) : null;
}

/** Returns one alarm for each node that has stopped because of a fork. If none has yet, returns any one alarm. */
export function forksIn(statuses: readonly Pick<KnownStatus, 'forks'>[]): KnownStatus['forks'] {
  const all = statuses.flatMap(({ forks }) => forks);
  const byNode = new Map(all.filter(({ stopped }) => stopped !== null).map((fork) => [fork.stopped, fork]));
  return byNode.size > 0 ? [...byNode.values()] : all.slice(0, 1);
}

function downIn(nodes: readonly NodeReport[]): readonly string[] {
  return nodes.filter(({ status }) => status === null).map(({ id }) => id);
}

/**
 * Returns a message if the answering nodes have a leader that this machine cannot reach; otherwise null. This happens
 * when nodes in containers use host names that do not resolve here. The cluster still works, because the reachable
 * nodes forward requests to the leader.
 */
function leaderOutOfReach(report: ClusterReport): string | null {
  const { nodes, term } = report;
  const down = downIn(votersIn(report));
  const leader = statusesOf(nodes).find((status) => status.term === term && status.leader !== null)?.leader;
  if (!down.some((id) => id === leader)) return null;
  return `not reachable from this machine: ${down.map((id) => (id === leader ? `${id} (the leader)` : id)).join(', ')}`;
}

function leaderless(down: readonly string[]): string {
  return `there is no leader${down.length === 0 ? '' : `; not reachable: ${down.join(', ')}`}`;
}

function statusesOf(nodes: readonly NodeReport[]): readonly KnownStatus[] {
  return nodes.flatMap(({ status }) => (status === null ? [] : [status]));
}

/** Returns a message that lists the nodes that have no leader, or one other than `leader`; null if all agree. */
function disagreement(statuses: readonly KnownStatus[], leader: string): string | null {
  const others = statuses.filter((status) => status.leader !== leader);
  if (others.length === 0) return null;
  const views = others.map((each) =>
    each.leader === null ? `${each.id} has no leader` : `${each.id} follows ${each.leader}`,
  );
  return `${leader} leads, but ${views.join(', ')}`;
}

/**
 * Returns a message that lists the voters to which the leader is not connected; null if there are none. A node can
 * answer status requests and still be listed, for example after it has lost its data directory. It then rejoins as a
 * learner under the same name, while the membership still contains its old identity as a voter.
 */
function unlinkedVoters(report: ClusterReport): string | null {
  const ids = membersIn(report).flatMap(({ id, role, linked }) => (role === 'voter' && !linked ? [id] : []));
  if (ids.length === 0) return null;
  return `running, but not connected to the leader as a voter yet: ${ids.join(', ')}`;
}

/**
 * Returns a message that lists the running members whose vote is not committed yet, or whose removal has begun; null if
 * there are none. An operator must not take down another node meanwhile.
 */
function withoutVote(report: ClusterReport): string | null {
  const members = new Set(membersIn(report).map(({ id }) => id));
  const ids = report.nodes.flatMap(({ id, status }) =>
    members.has(id) && status?.hasVote === false ? [id] : [],
  );
  return ids.length === 0 ? null : `joining or leaving, and without a vote: ${ids.join(', ')}`;
}

/**
 * Returns a message that lists the nodes with damaged files; null if there are none. The cluster repairs such files,
 * but they are still reported because the disk may be failing.
 */
function damageOf(statuses: readonly KnownStatus[]): string | null {
  const found = statuses.filter(({ integrity }) => integrity.damaged.length > 0);
  if (found.length === 0) return null;
  const where = found.map(({ id, integrity }) => `${id} (${integrity.damaged.join(', ')})`);
  return `damaged on disk and being replaced: ${where.join(', ')}`;
}

/** Returns the node ids that two processes are using at once, as happens when a data directory was copied. */
function contestedIn(nodes: readonly NodeReport[]): readonly string[] {
  return [...new Set(nodes.flatMap(({ status }) => status?.contested ?? []))];
}

function lackOfSpace(statuses: readonly KnownStatus[]): string | null {
  const onDisk = statuses.filter(isShort).map((status) => `${status.id} (${freeOf(status)} left)`);
  const inMemory = statuses.filter(({ id, shortOfMemory }) => shortOfMemory.includes(id)).map(({ id }) => id);
  const lacks = [
    ...(onDisk.length === 0 ? [] : [`short of disk space: ${onDisk.join(', ')}`]),
    ...(inMemory.length === 0 ? [] : [`short of memory for keys: ${inMemory.join(', ')}`]),
  ];
  if (lacks.length === 0) return null;
  return `${lacks.join('; ')}${statuses.some(refusesGrowth) ? '; writes that grow the store are refused' : ''}`;
}

function refusesGrowth({ role, refusesGrowth: refuses }: KnownStatus): boolean {
  return role === 'leader' && refuses;
}
