/**
 * Derives the settings of the simulated nodes, and the names of all hosts, from a run's configuration
 * (`RunPlan`).
 */
import { type NodeSettings, PLAIN_KEYS } from '../../../../src/server/config/settings.ts';
import { UserSettings } from '../../../../src/server/config/sources.ts';
import { DEFAULT_LIMITS } from '../../../../src/wire/node-defaults.ts';
import { DISK_RESERVE_BYTES } from './heavy-load.ts';
import type { HostNames } from './link-faults.ts';
import type { RunPlan } from './plan.ts';

const CLIENT_PORT = 7400;
const PEER_PORT = 7401;
/** How long nodes keep old revisions. The limits are low, so that leaders compact several times in a run. */
const HISTORY = {
  retentionMs: 3_600_000,
  retainedRevisions: 200,
  retainedBytes: 64 * 1_024,
  softLimit: { bytes: 4 * 1_024, minAgeMs: 10_000 },
};
/**
 * The memory that a node may use for values. It is tiny, so that most values spill to the node's scratch
 * file.
 */
const MEMORY_BUDGET_BYTES = 512;

export function hostsOf({ size, spares, clients, watchers, zoning }: RunPlan): HostNames {
  const nodes = Array.from({ length: size + spares }, (_, i) => `n${i + 1}`);
  return {
    nodes,
    zones: zoning?.zones.map((_zone, zone, { length }) => nodes.filter((_, i) => i % length === zone)) ?? [],
    clients: Array.from({ length: clients }, (_, i) => `c${i + 1}`),
    watchers: Array.from({ length: watchers }, (_, i) => `w${i + 1}`),
  };
}

/** Returns the zone of each node by its name; empty in a run without zones. */
export function zonesOf(plan: RunPlan): ReadonlyMap<string, string> {
  const { zones } = hostsOf(plan);
  return new Map(plan.zoning?.zones.flatMap((zone, at) => zones[at]?.map((id) => [id, zone] as const) ?? []));
}

export function nodeSettingsOf(plan: RunPlan): readonly NodeSettings[] {
  const { nodes } = hostsOf(plan);
  const zones = zonesOf(plan);
  const all = nodes.map((id) => ({ id, address: { host: id, port: PEER_PORT } }));
  const initialMembers = all.slice(0, plan.size);
  const defaults = new UserSettings({}).pick(PLAIN_KEYS);
  return nodes.map((id, position) => ({
    ...defaults,
    id,
    dataDir: `/data/${id}`,
    clusterName: 'simulated',
    // A spare node, which joins later, lists all nodes as peers. It must reach the leader in order to join,
    // and the leader may be another spare node.
    peers: position < plan.size ? initialMembers : all,
    zone: zones.get(id) ?? null,
    join: position >= plan.size,
    clientListen: { host: id, port: CLIENT_PORT },
    peerListen: { host: id, port: PEER_PORT },
    clientAdvertise: { host: id, port: CLIENT_PORT },
    insecure: true,
    ...plan.timing,
    limits: { ...DEFAULT_LIMITS, ...plan.pages },
    diskReserveBytes: DISK_RESERVE_BYTES,
    memoryBytes: Infinity,
    memoryBudgetBytes: MEMORY_BUDGET_BYTES,
    history: HISTORY,
    snapshotLogBytes: plan.snapshotLogBytes,
  }));
}
