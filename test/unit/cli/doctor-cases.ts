import type { NodeStatus } from '../../../src/admin/status.ts';
import { buildReport } from '../../../src/cli/cluster/fetch-status.ts';
import type { ClusterReport } from '../../../src/health/report.ts';
import { knownStatus } from '../../support/known-status.ts';

export const IDS = ['n1', 'n2', 'n3'];
export const HOUR_MS = 3_600_000;
const GIB = 1_024 ** 3;
/** The period in which the nodes answered, by the clock of the command. */
const REQUEST_TIME = { fromMs: 1_000_000, untilMs: 1_000_010 };

export type Change = Readonly<Record<string, unknown>>;

export function memberOf(id: string): NodeStatus['members'][number] {
  const host = `10.0.0.${id.slice(1)}`;
  return {
    id,
    peer: `${host}:7401`,
    client: `${host}:7400`,
    linked: true,
    role: 'voter',
    zone: null,
    isStalled: false,
  };
}

/** What a healthy node of these tests reports beyond `knownStatus`. */
function healthy(ids: readonly string[]): Change {
  const timerDelays = { count: 100, medianMs: 1, slowestMs: 20 };
  return {
    version: '1.2.0',
    cluster: 'prod',
    commitIndex: 70_000,
    appliedIndex: 70_000,
    isCatchingUp: false,
    revision: 50_000,
    keyCount: 3,
    freeBytes: 80 * GIB,
    reserveBytes: GIB / 4,
    members: ids.map(memberOf),
    recent: { syncs: { count: 100, medianMs: 2, slowestMs: 90 }, timerDelays },
    tables: tablesWith({}),
    settings: { heartbeatMs: '50' },
    insecure: false,
    uptimeMs: HOUR_MS,
    backupMsAgo: HOUR_MS,
    certificateValidMs: 31 * 24 * HOUR_MS,
    wallClock: { nowMs: 1_000_005, adjustedByMs: 0 },
  };
}

const UNUSED = { count: 1, max: 10_000, largest: { principal: 'user:app', count: 1 } };

/** The shared tables of the state, which are almost empty except for these. */
export function tablesWith(tables: Change): Change {
  return { sessions: UNUSED, leases: UNUSED, fences: UNUSED, lastFencedWrite: null, ...tables };
}

export const GONE = 'ECONNREFUSED';

/**
 * Returns the report of healthy nodes with these changes. A string in place of a change is the error of a
 * node that did not respond.
 */
export function clusterOf(changes: Readonly<Record<string, Change | string>> = {}, ids = IDS): ClusterReport {
  const responses = ids.map((id) => {
    const change = changes[id] ?? {};
    const { client } = memberOf(id);
    if (typeof change === 'string') return { client, status: null, error: change };
    return {
      client,
      status: knownStatus(id, { ...healthy(ids), ...change }),
      error: null,
      requestTime: REQUEST_TIME,
    };
  });
  return buildReport(responses, new Map(ids.map((id) => [memberOf(id).client, id])));
}

/** The members of the cluster with their roles. */
export function withRoles(roles: Readonly<Record<string, string>>): Change {
  return { members: Object.entries(roles).map(([id, role]) => ({ ...memberOf(id), role })) };
}

/** The links as seen by another node after these nodes are gone. */
export function withoutLinksTo(...gone: readonly string[]): Change {
  return { members: IDS.map((id) => ({ ...memberOf(id), linked: !gone.includes(id) })) };
}
