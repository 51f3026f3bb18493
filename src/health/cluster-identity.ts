/** Finds nodes that do not form exactly one cluster: they belong to several, or to none yet. */

import { isConnectedTo, type NodeStatus } from '../admin/status.ts';
import { REPEATED_RESTORE_HINT } from '../network/restore-hints.ts';
import type { Finding } from './finding-causes.ts';
import { type ClusterReport, type NodeReport, statusesOf } from './report.ts';

export const SPLIT_BRAIN_HINT =
  'stop the nodes of the unwanted cluster, or remove them from --endpoints. ' +
  `After a restore, the restored cluster has the higher revision: start the other nodes from their restored directories. ${REPEATED_RESTORE_HINT}`;

/**
 * Returns a sentence that names each cluster with its nodes, as after a restore beside an old node that still
 * runs; null if the nodes that respond belong to at most one cluster.
 */
export function describeSplitBrain(nodes: readonly NodeReport[]): string | null {
  const up = nodes.flatMap(({ client, status }) => (status === null ? [] : [{ ...status, client }]));
  const ids = [...new Set(up.flatMap(({ clusterId }) => clusterId ?? []))];
  if (ids.length < 2) return describeTwoLeaders(up);
  const clusters = ids.map((clusterId) => {
    const own = up.filter((node) => node.clusterId === clusterId);
    const leader = own.find((node) => node.leader !== null)?.leader ?? null;
    const revision = Math.max(...own.map((node) => node.revision));
    const addresses = own.map(({ id, client }) => `${id} at ${client}`).join(', ');
    return `${clusterId} (${leader === null ? 'no leader' : `leader ${leader}`}, revision ${revision}) has ${addresses}`;
  });
  return `the nodes belong to ${ids.length} different clusters: ${clusters.join('; ')}`;
}

/**
 * Describes two leaders of different histories. They have one cluster ID if one runs on an old copy of its
 * data. If no node dials that one, only a client that reaches both can notice.
 */
function describeTwoLeaders(up: readonly (NodeStatus & { readonly client: string })[]): string | null {
  const leaders = up.filter((node) => node.id === node.leader && listsAsMember(node, node));
  const diverged = leaders.filter((one) =>
    leaders.some((other) => one !== other && (hasDivergedFrom(one, other) || hasDivergedFrom(other, one))),
  );
  if (diverged.length === 0) return null;
  const sides = diverged.map(
    ({ id, client, members, revision }) =>
      `${id} at ${client} is the leader of ${members.map((member) => member.id).join(', ')} (revision ${revision})`,
  );
  return `two clusters have the same ID because a node was started from an older copy of its data: ${sides.join('; ')}`;
}

/**
 * Whether `one` cannot be an earlier or later leader of the history of `other`. That is so if neither is a
 * member for the other. It is also so if `one` is its own only member and `other` has a newer membership,
 * since only `one` could have made that change.
 */
function hasDivergedFrom(one: NodeStatus, other: NodeStatus): boolean {
  if (listsAsMember(one, other)) return false;
  return !listsAsMember(other, one) || (one.members.length === 1 && one.membersIndex < other.membersIndex);
}

function listsAsMember({ members }: NodeStatus, other: { readonly id: string }): boolean {
  return members.some(({ id }) => id === other.id);
}

/** Returns findings only if all nodes that respond are empty and know of no cluster. */
export function checkInitialized({ nodes }: ClusterReport): readonly Finding[] {
  const statuses = statusesOf(nodes);
  if (statuses.length === 0 || !statuses.every(({ awaitsInit }) => awaitsInit)) return [];
  const ids = statuses.map(({ id }) => id);
  const rejections = statuses
    .flatMap((status) => status.rejectedPeers.filter(({ peer }) => !isConnectedTo(status, peer)))
    .filter(({ code }) => code === 'WRONG_CLUSTER' || code === 'WRONG_NODE');
  const down = nodes.flatMap(({ id, status }) =>
    status === null && !rejections.some(({ peer }) => peer === id) ? id : [],
  );
  const what =
    `not bootstrapped: ${ids.join(', ')}${down.length === 0 ? '' : `; not reachable: ${down.join(', ')}`}. ` +
    'For a new cluster, run quorate init once. After data loss, do not run init: ' +
    (down.length === 0
      ? 'start the other members, or restore a backup'
      : `start ${down.join(', ')}, which may have the only remaining copy of the data`);
  const waiting: Finding = { cause: 'not-bootstrapped', nodes: ids, what, command: null };
  // Nodes with different lists do not connect, so the observer may know only one side. That side reports the
  // handshake.
  const difference =
    describeNameMismatch(statuses) ?? describePeerMismatch(statuses) ?? rejections[0]?.message;
  if (difference === undefined) return [waiting];
  const odd = oddNodesAmong(statuses);
  const model = statuses.find(({ id }) => !odd.includes(id));
  const settings =
    model === undefined
      ? '--cluster and --peers of the other nodes'
      : `--cluster ${model.cluster} and the --peers of ${model.id}`;
  const remedy =
    odd.length === 0
      ? 'Restart the nodes with the same --cluster and --peers'
      : `Only ${odd.join(', ')} is misconfigured: restart it with ${model === undefined ? 'the ' : ''}${settings}`;
  return [
    {
      cause: 'peer-mismatch',
      nodes: odd,
      what: `cannot bootstrap the cluster: ${difference}. ${remedy}`,
      command: null,
    },
    waiting,
  ];
}

/**
 * Returns the empty nodes whose cluster name or list of peers differs from that of most nodes; none if all
 * differ.
 */
function oddNodesAmong(statuses: readonly NodeStatus[]): readonly string[] {
  const differs = (from: string, to: string): boolean => {
    const [one, other] = [from, to].map((id) => statuses.find((status) => status.id === id));
    if (one !== undefined && other !== undefined) {
      return one.cluster !== other.cluster || formatMemberIds(one) !== formatMemberIds(other);
    }
    return one?.rejectedPeers.some(({ peer, code }) => peer === to && code === 'WRONG_CLUSTER') === true;
  };
  const all = [...new Set(statuses.flatMap(({ members }) => members.map(({ id }) => id)))];
  const odd = all.filter(
    (id) => 2 * all.filter((other) => differs(id, other) || differs(other, id)).length > all.length,
  );
  return odd.length < all.length ? odd : [];
}

function describeNameMismatch(statuses: readonly NodeStatus[]): string | null {
  if (new Set(statuses.map(({ cluster }) => cluster)).size < 2) return null;
  return `the cluster names differ: ${statuses.map(({ id, cluster }) => `${id} has "${cluster}"`).join(', ')}`;
}

/**
 * Describes two empty nodes that were started with different lists of peers; null if all lists name the same
 * nodes.
 */
export function describePeerMismatch([first, ...others]: readonly NodeStatus[]): string | null {
  if (first === undefined) return null;
  const other = others.find((status) => formatMemberIds(status) !== formatMemberIds(first));
  if (other === undefined) return null;
  return `the peer lists differ: ${first.id} has ${formatMemberIds(first)}; ${other.id} has ${formatMemberIds(other)}`;
}

export function formatMemberIds({ members }: NodeStatus): string {
  return members
    .map(({ id }) => id)
    .toSorted()
    .join(', ');
}
