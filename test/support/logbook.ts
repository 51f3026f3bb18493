import type { FailoverRecord } from '../../src/admin/logbook.ts';
import type { Cluster } from './cluster.ts';

/** Reads the logbook of a cluster without TLS from its leader. */
export async function logbookOf(
  cluster: Cluster,
): Promise<{ readonly drill: readonly unknown[]; readonly failover: readonly FailoverRecord[] }> {
  const { client } = await cluster.leader();
  return JSON.parse(await (await fetch(`http://${client}/v1/logbook`)).text());
}
