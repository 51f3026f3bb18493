/** Collects who is connected to each node, and sums up what each principal uses. */
import { takeFirstItems } from './key-listing.ts';
import type { ConsoleSession } from './session.ts';

type Figures = Record<'connections' | 'watches' | 'openRequests' | 'reads' | 'writes', number>;

export type ConnectedClient = Readonly<Figures & Record<'node' | 'principal' | 'address' | 'name', string>>;
export type PrincipalUsage = Figures &
  Record<'leases' | 'leasedKeys' | 'sessions', number> & { readonly principal: string };

export interface UsageReport {
  readonly clients: readonly ConnectedClient[];
  readonly principals: readonly PrincipalUsage[];
  /** Sentences that say what the figures leave out. */
  readonly gaps: readonly string[];
}

const FIGURES = ['connections', 'watches', 'openRequests', 'reads', 'writes'] as const;
const NONE: Figures = { connections: 0, watches: 0, openRequests: 0, reads: 0, writes: 0 };
const MAX_COUNTED = 10_000;

export async function readUsage({ db, health }: ConsoleSession, signal: AbortSignal): Promise<UsageReport> {
  const responding = health.cluster.responding;
  const [leases, sessions, responses] = await Promise.all([
    takeFirstItems(db.leases.list({ signal }), MAX_COUNTED),
    takeFirstItems(db.sessions.list({ signal }), MAX_COUNTED),
    Promise.all(responding.map(async (id) => ({ id, response: await health.read(id, 'clients', {}) }))),
  ]);
  const gaps =
    leases.more || sessions.more ? [`Only the first ${MAX_COUNTED} leases and sessions are counted.`] : [];
  const clients = health.cluster.members.flatMap(({ id: node }) => {
    const response = responses.find(({ id }) => id === node)?.response;
    const body = response !== undefined && 'json' in response ? response.json : null;
    if (body?.omitted !== 0) gaps.push(`Clients connected to ${node} may be missing.`);
    return body?.clients.map((client) => ({ ...client, node })) ?? [];
  });
  const principals = new Map<string, PrincipalUsage>();
  const rowOf = (principal: string): PrincipalUsage => {
    return principals.getOrInsertComputed(principal, () => ({
      principal,
      ...NONE,
      leases: 0,
      leasedKeys: 0,
      sessions: 0,
    }));
  };
  for (const client of clients) {
    for (const figure of FIGURES) rowOf(client.principal)[figure] += client[figure];
  }
  for (const { principal } of sessions.items) rowOf(principal).sessions += 1;
  for (const { principal, keyCount } of leases.items) {
    rowOf(principal).leases += 1;
    rowOf(principal).leasedKeys += keyCount;
  }
  return {
    clients: clients.toSorted(busiestFirst),
    principals: [...principals.values()].toSorted(busiestFirst),
    gaps,
  };
}

function busiestFirst(a: Figures, b: Figures): number {
  return b.reads + b.writes - a.reads - a.writes;
}
