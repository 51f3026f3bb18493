import path from 'node:path';

import { type Cluster, planCluster } from '../../support/cluster.ts';

/**
 * Prepares a cluster without starting it, and returns the command that restores a backup into its
 * directories.
 */
export async function planRestored(file: string, old: Cluster, dir = 'restored') {
  const output = path.join(old.backend.dir, dir);
  const dataDirs = old.nodes.map(({ id }) => path.join(output, id));
  const fresh = await planCluster({ nodes: dataDirs.length, dataDirs });
  const { name, peers } = fresh.backend;
  const restore = ['snapshot', 'restore', file, '--peers', peers, '--cluster', name, '--dir', output];
  return { fresh, dataDirs, restore };
}
