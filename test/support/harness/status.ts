import { Agent } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

import type { AdminClient } from '../../../src/admin/client.ts';
import type { NodeStatus } from '../../../src/admin/status.ts';
import { nodeClient } from '../../../src/cli/cluster/node-client.ts';

export interface Target {
  /** The node's client address, as HOST:PORT. */
  readonly client: string;
  /** The directory with a client's certificates, if the node uses TLS. */
  readonly tls?: string | undefined;
}

/** Short, so that a node that a fault has blocked does not hold up a poll of all nodes. */
export const STATUS_UNDER_FAULTS_TIMEOUT_MS = 1_000;
const INIT_TIMEOUT_MS = 30_000;
const INIT_AGAIN_MS = 25;
/** Has the settings of the global agent, but never uses a proxy. */
const DIRECT_AGENT = new Agent({ keepAlive: true, timeout: 5_000 });

export async function readStatus(node: Target, timeoutMs: number): Promise<NodeStatus> {
  return await clientOf(node).call('status', {}, { node: node.client, timeoutMs });
}

/**
 * Sends `init` to a node that is starting, and repeats it until it succeeds or `started` settles. Returns
 * `started`. The nodes are known to be new, so they need not wait for the greeting of an older cluster.
 */
export async function initWhile<T>(node: Target, started: Promise<T>): Promise<T> {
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

function clientOf({ client: endpoints, tls }: Target): AdminClient {
  return nodeClient(tls === undefined ? { endpoints, agent: DIRECT_AGENT } : { endpoints, tls });
}
