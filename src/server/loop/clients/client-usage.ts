/** Sums up the open connections of a node for `GET /v1/clients`. */
import type { ClientsResponse, ClientUsage } from '../../../admin/activity.ts';

const MAX_CLIENTS = 1_000;
const FIGURES = ['connections', 'watches', 'openRequests', 'reads', 'writes'] as const;

export function sumUsage(connections: readonly ClientUsage[]): ClientsResponse {
  const groups = new Map<string, { -readonly [Field in keyof ClientUsage]: ClientUsage[Field] }>();
  for (const usage of connections) {
    const id = `${usage.principal}\n${usage.address}\n${usage.name}`;
    const group = groups.get(id);
    if (group === undefined) groups.set(id, { ...usage });
    else for (const figure of FIGURES) group[figure] += usage[figure];
  }
  const all = [...groups.values()].toSorted((a, b) => b.reads + b.writes - a.reads - a.writes);
  return { clients: all.slice(0, MAX_CLIENTS), omitted: Math.max(0, all.length - MAX_CLIENTS) };
}
