import { cp } from 'node:fs/promises';
import { connect } from 'quorate-kv';

import { Cluster } from '../../../test/support/harness/cluster.ts';
import { waitFor } from '../../../test/support/harness/wait-for.ts';

/** The data directory that a node has left behind. */
export interface LeftDirectory {
  readonly dir: string;
  readonly id: string;
  /** True if the node was stopped, false if it was killed. */
  readonly isClosed: boolean;
}

/** Enough for snapshots, a trimmed log, and LevelDB tables in addition to its log. */
const PUTS = 1_500;
const LANES = 32;
const WAIT_TIMEOUT_MS = 60_000;
const VALUE = 'x'.repeat(400);

/**
 * Provides two data directories of a node, one after a kill under load and one after a later stop. They are
 * deleted afterwards.
 */
export async function withTwoDirectories(
  use: (directories: readonly LeftDirectory[]) => Promise<void>,
): Promise<void> {
  const args = ['--snapshot-log-bytes', '131072'];
  const cluster = await Cluster.plan({ name: 'corruption', nodes: 1, args });
  try {
    const [node] = cluster.nodes;
    if (node === undefined) throw new Error('a cluster has a node');
    await node.start();
    const db = await connect(cluster.endpoints);
    let left = PUTS;
    const lane = async () => {
      for (; left > 0; left -= 1) await db.put(`key/${left}`, VALUE, { timeoutMs: WAIT_TIMEOUT_MS });
    };
    const load = Promise.all(Array.from({ length: LANES }, lane));
    await waitFor('half of the load', () => (left < PUTS / 2 ? true : undefined), WAIT_TIMEOUT_MS);
    await node.kill9();
    const killed = `${node.dataDir}.killed`;
    await cp(node.dataDir, killed, { recursive: true });
    await node.start();
    await load;
    await db.close();
    await node.stop();
    await use([
      { dir: node.dataDir, id: node.id, isClosed: true },
      { dir: killed, id: node.id, isClosed: false },
    ]);
  } finally {
    await cluster.dispose();
  }
}
