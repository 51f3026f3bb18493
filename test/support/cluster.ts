/** Clusters of test/support/harness for one test. If the test fails, the nodes' logs are printed. */
import { onTestFailed } from 'vitest';

import type { NodeStatus } from '../../src/admin/status.ts';
import type { Backend } from './harness/backend.ts';
import { Cluster } from './harness/cluster.ts';
import type { LocalNode } from './harness/local-node.ts';
import { Processes, type ProcessOptions } from './harness/processes.ts';

export type { Cluster, LocalNode, NodeStatus };
export type Database = Awaited<ReturnType<Cluster['connect']>>;

/**
 * A cluster of real processes for one test: `await using cluster = await startCluster({ nodes: 3 })`. Call it
 * inside the test, so that a failure can print the nodes' logs.
 */
export async function startCluster(options?: ProcessOptions): Promise<Cluster> {
  return await (await planCluster(options)).startOrDispose();
}

/** Like `startCluster`, but does not start the nodes. */
export async function planCluster(options?: ProcessOptions): Promise<Cluster> {
  return clusterOfTest(await Processes.plan(options));
}

/** Wraps a back end in a cluster that prints the nodes' logs if the current test fails. */
export function clusterOfTest<B extends Backend>(backend: B): Cluster<B> {
  const cluster = new Cluster(backend);
  onTestFailed(() => {
    process.stderr.write(`\n${cluster.tails()}\n`);
  });
  return cluster;
}

/**
 * Node arguments for tests that need a stable leader. The election timeouts are long enough that a brief
 * stall of the machine causes no election. A killed leader is still replaced at once, because its connections
 * close.
 */
export const NO_SPONTANEOUS_ELECTION = [
  '--min-election-timeout-ms',
  '3000',
  '--max-election-timeout-ms',
  '6000',
];
