import { Agent } from 'node:http';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';

import type { NodeStatus as Status } from '../../../src/admin/status.ts';

/**
 * HOST:PORT, and the directory with a client's
 *  certificates
 */
export type Target = { client: string; tls?: string | undefined };

/** Short, so that a node that a fault has blocked does not hold up a poll of all nodes. */
export const STATUS_UNDER_FAULTS_TIMEOUT_MS = 1_000;
const INIT_TIMEOUT_MS = 30_000;
const INIT_AGAIN_MS = 25;
/** Has the settings of the global agent, but never uses a proxy. */
const DIRECT_AGENT = new Agent({ keepAlive: true, timeout: 5_000 });

export async function readStatus(node: Target, timeoutMs: number): Promise<Status> {
  return await clientOf(node).call('status', {}, { node: node.client, timeoutMs });
}

/**
 * Sends `init` to a node that is starting, and repeats it until it succeeds or `started` settles. Returns
 * `started`. The nodes are known to be new, so they need not wait for the greeting of an older cluster.
 */
export async function initWhile<T>(node: Target, started: Promise<T>) {
  const failed = new AbortController();
  const options = { node: node.client, signal: failed.signal, timeoutMs: INIT_TIMEOUT_MS };
  const state = { isSettled: false };
  const repeating = (async () => {
    while (!state.isSettled) {
      const response = await clientOf(node)
        .call('init', { minUptimeMs: 0 }, options)
        .catch(() => null);
      if (response !== null) return;
      await sleep(INIT_AGAIN_MS);
    }
  })();
  try {
    return await started;
  } catch (error) {
    // Abort the pending `init` only on failure. After a success it is left to complete, so that the audit
    // trail does not depend on timing.
    failed.abort();
    throw error;
  } finally {
    state.isSettled = true;
    await repeating;
  }
}

/** Uses the built client, because scripts run this file without a compiler. */
function clientOf({ client: endpoints, tls }: Target) {
  const { nodeClient }: typeof import('../../../src/cli/cluster/node-client.ts') = createRequire(
    import.meta.url,
  )('../../../dist/cli/cluster/node-client.js');
  return nodeClient(tls === undefined ? { endpoints, agent: DIRECT_AGENT } : { endpoints, tls });
}
