/** Describes nodes that belong to different clusters, as after a restore beside an old node that still runs. */

interface Answering {
  readonly client: string;
  readonly status: {
    readonly id: string;
    readonly clusterId: string | null;
    readonly leader: string | null;
    readonly revision: number;
    readonly members: readonly { readonly id: string }[];
  } | null;
}

export const ONE_CLUSTER =
  'stop the nodes of the cluster that is not wanted, or leave them out of --endpoints. ' +
  'After a restore, the restored cluster has the higher revision: start the others on their restored directories';

/** Returns a sentence that names each cluster with its nodes; null if the nodes belong to at most one cluster. */
export function twoClusters(nodes: readonly Answering[]): string | null {
  const up = nodes.flatMap(({ client, status }) => (status === null ? [] : [{ ...status, client }]));
  const ids = [...new Set(up.flatMap(({ clusterId }) => clusterId ?? []))];
  if (ids.length < 2) return twoLeaders(up);
  const clusters = ids.map((clusterId) => {
    const own = up.filter((node) => node.clusterId === clusterId);
    const leader = own.find((node) => node.leader !== null)?.leader ?? null;
    const revision = Math.max(...own.map((node) => node.revision));
    const places = own.map(({ id, client }) => `${id} at ${client}`).join(', ');
    return `${clusterId} (${leader === null ? 'no leader' : `${leader} leads`}, revision ${revision}) has ${places}`;
  });
  return `the nodes belong to ${ids.length} different clusters: ${clusters.join('; ')}`;
}

/**
 * Describes two leaders of which neither is a member for the other. They have one cluster id if one runs on an old copy
 * from before its removal. No node dials it then, so only a client that reaches both can notice.
 */
function twoLeaders(
  up: readonly (NonNullable<Answering['status']> & { readonly client: string })[],
): string | null {
  const leaders = up.filter((node) => node.id === node.leader && knows(node, node));
  const strangers = leaders.filter((one) =>
    leaders.some((other) => one !== other && !knows(one, other) && !knows(other, one)),
  );
  if (strangers.length === 0) return null;
  const sides = strangers.map(
    ({ id, client, members, revision }) =>
      `${id} at ${client} leads ${members.map((member) => member.id).join(', ')} (revision ${revision})`,
  );
  return `two clusters have the same id, because a node was started on an older copy of its data: ${sides.join('; ')}`;
}

function knows({ members }: NonNullable<Answering['status']>, other: { readonly id: string }): boolean {
  return members.some(({ id }) => id === other.id);
}
