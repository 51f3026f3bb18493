import { maxGraceDelayMs } from '../invariants/service/grace-bounds.ts';
import type { ObservedClients } from '../invariants/service/lease-expiry.ts';
import type { Network } from '../network/network.ts';
import type { SimulatedNode } from './simulated-node.ts';

interface Cluster {
  readonly nodes: readonly SimulatedNode[];
  readonly network: Network;
}

export function observeClients({ nodes, network }: Cluster): ObservedClients {
  const peakCount = Math.max(...nodes.map(({ peakClientCount }) => peakClientCount));
  return { peakCount, reconnectTimesMs: network.reconnectTimesMs };
}

/** Returns the longest delay that any grace period of the run so far may have allowed. */
export function peakGraceDelayMs(cluster: Cluster): number {
  const { peakCount, reconnectTimesMs } = observeClients(cluster);
  return maxGraceDelayMs(peakCount, reconnectTimesMs.length > 0 ? 'reconnects' : 'election');
}
