import { Cluster } from '../../harness/cluster.mjs';

/**
 * @typedef {import('./list.mjs').Instance & {
 *   term: () => Promise<number>,
 *   inspectorOf: (server: { id: string }) => string,
 *   warnings: () => readonly string[],
 * }} QuorateInstance
 */

const MALLOC = [
  'glibc.malloc.hugetlb=1',
  'glibc.malloc.trim_threshold=268435456',
  'glibc.malloc.mmap_threshold=33554432',
].join(':');

/**
 * Uses the default settings of `quorate start`. README.md lists the options of the process.
 * @param {Pick<import('../../harness/processes.mjs').ProcessOptions, 'nodes' | 'env' | 'main'> & { accessRules?: string }} [options]
 */
export async function startQuorate({ nodes = 3, env = {}, main, accessRules } = {}) {
  const cluster = await Cluster.start({
    name: 'bench',
    nodes,
    args: ['--log-level', 'warn'],
    env: { GLIBC_TUNABLES: MALLOC, ...env },
    main,
  });
  try {
    if (accessRules !== undefined) {
      // The rules do not give the right to found a cluster, so the nodes get them afterwards.
      await Promise.all(cluster.nodes.map((node) => node.stop()));
      await Promise.all(cluster.nodes.map((node) => node.startWith(['--access-rules', accessRules])));
    }
    await cluster.leader();
  } catch (error) {
    await cluster.dispose();
    throw error;
  }
  /** @type {QuorateInstance} */
  const instance = {
    servers: cluster.nodes,
    leader: () => cluster.leader(),
    addressOf: ({ id }) => cluster.node(id).client,
    async holds({ id }, key) {
      const path = `/v1/kv/${encodeURIComponent(key)}?level=local`;
      const response = await fetch(`http://${cluster.node(id).client}${path}`, {
        signal: AbortSignal.timeout(1_000),
      });
      await response.arrayBuffer();
      return response.ok;
    },
    term: async () => (await (await cluster.leader()).status()).term,
    stop: () => cluster.dispose(),
    /** Warnings in the nodes' logs. */
    warnings: () => cluster.nodes.flatMap(({ log }) => log.filter((line) => line.startsWith('{"level":'))),
    /** The address of the inspector of a node that was started with `--inspect`. */
    inspectorOf({ id }) {
      const line = cluster.node(id).log.find((each) => each.startsWith('Debugger listening on '));
      return line?.replace('Debugger listening on ', '') ?? '';
    },
  };
  return instance;
}
