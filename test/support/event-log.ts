import type { FailoverRecord } from '../../src/admin/event-log.ts';
import type { Cluster } from './cluster.ts';

/** Reads the event log of a cluster without TLS from its leader. */
export async function eventLogOf(
  cluster: Cluster,
): Promise<{ readonly drill: readonly unknown[]; readonly failover: readonly FailoverRecord[] }> {
  const { client } = await cluster.leader();
  return JSON.parse(await (await fetch(`http://${client}/v1/event-log`)).text());
}
