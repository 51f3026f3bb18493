/** Finds problems in how the cluster is operated: versions, settings, placement on machines, access and backups. */
import { isLoopback } from '../../server/config/resolve.ts';
import type { Finding } from './causes.ts';
import { DEMO, onMachine } from './commands.ts';
import { duration } from './figures.ts';
import type { ClusterFacts, Present } from './cluster-facts.ts';
import { threshold } from './thresholds.ts';

export function versions({ present }: ClusterFacts): readonly Finding[] {
  const by = byValue(present, ({ facts }) => facts.version);
  if (by.size < 2) return [];
  const [oldest] = [...by.keys()].toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  const nodes = by.get(oldest ?? '') ?? [];
  const command = onMachine(nodes.join(', '), 'quorate --version');
  return [{ cause: 'versions-differ', nodes, what: `versions differ: ${listed(by)}`, command }];
}

export function settings({ present }: ClusterFacts): readonly Finding[] {
  const names = new Set(present.flatMap(({ facts }) => Object.keys(facts.settings)));
  return [...names].toSorted().flatMap((name): readonly Finding[] => {
    // Group the nodes by their value of this setting. Nodes whose version does not have the setting are left out.
    const by = byValue(present, ({ facts }) => facts.settings[name]);
    if (by.size < 2) return [];
    const [fewest = []] = [...by.values()].toSorted((a, b) => a.length - b.length);
    const command = onMachine(fewest.join(', '), 'quorate config print');
    return [{ cause: 'settings-differ', nodes: fewest, what: `${name} differs: ${listed(by)}`, command }];
  });
}

export function accessRules({ present }: ClusterFacts): readonly Finding[] {
  const refused = present.flatMap(({ id, facts }): readonly Finding[] => {
    const fault = facts.accessRules?.fault ?? null;
    if (fault === null) return [];
    const what = `${id} keeps its last valid access rules: ${fault}`;
    return [
      { cause: 'rules-refused', nodes: [id], what, command: onMachine(id, 'quorate access check FILE') },
    ];
  });
  // Leave out nodes with an invalid rules file: they are already reported as `rules-refused`.
  const sound = present.filter(({ facts }) => (facts.accessRules?.fault ?? null) === null);
  const by = byValue(sound, ({ facts }) => facts.accessRules?.digest ?? 'none');
  if (by.size < 2) return refused;
  const [fewest = []] = [...by.values()].toSorted((a, b) => a.length - b.length);
  const command = onMachine(fewest.join(', '), 'quorate access check FILE');
  const what = `the access rules differ: ${listed(by)}`;
  return [...refused, { cause: 'rules-differ', nodes: fewest, what, command }];
}

/**
 * Reports a host that runs so many voters that its failure would cost the cluster its quorum. Hosts are identified by
 * their peer address, so a machine with two addresses counts as two hosts.
 */
export function machines({ present, size }: ClusterFacts): readonly Finding[] {
  const members = present[0]?.facts.members.filter(({ role }) => role === 'voter') ?? [];
  const by = new Map<string, string[]>();
  for (const { id, peer } of members) by.set(hostOf(peer), [...(by.get(hostOf(peer)) ?? []), id]);
  const [host = '', nodes = []] = [...by].toSorted(([, a], [, b]) => b.length - a.length)[0] ?? [];
  // Report nothing if the cluster survives the loss of any one host. Also skip clusters of one or two nodes, which
  // cannot tolerate a failure wherever they run.
  if (size < 3 || size - nodes.length > Math.floor(size / 2)) return [];
  const command = 'quorate start --help';
  if (isLoopback(host)) {
    // A demo runs all nodes on one machine on purpose.
    if (present[0]?.facts.cluster === DEMO) return [];
    const what = 'all nodes run on this machine, which is good only for tests: start each on its own machine';
    return [{ cause: 'on-loopback', nodes: [], what, command }];
  }
  const what = `${nodes.join(', ')} are all on ${host}: when that machine fails, the cluster stops`;
  return [{ cause: 'one-machine', nodes, what, command }];
}

export function exposure({ present }: ClusterFacts): readonly Finding[] {
  const open = present.filter(({ client, facts }) => facts.insecure && !isLoopback(hostOf(client)));
  if (open.length === 0) return [];
  const addresses = open.map(({ client }) => client).join(', ');
  const what = `any program that reaches ${addresses} can read and write everything: use TLS, or let only trusted machines connect`;
  return [{ cause: 'open-to-all', nodes: open.map(({ id }) => id), what, command: 'quorate start --help' }];
}

/**
 * Reports an overdue backup. If a node has recorded no backup, its uptime is used as the time since the last backup.
 */
export function backups({ present, absent }: ClusterFacts): readonly Finding[] {
  const ages = present.map(({ facts }) => facts.backupMsAgo ?? facts.uptimeMs);
  const ageMs = Math.min(...ages);
  if (absent.length > 0 || ageMs < threshold('backupMs')) return [];
  const what = `no snapshot was saved for ${duration(ageMs)}`;
  return [
    { cause: 'backup-overdue', nodes: [], what, command: 'quorate snapshot save "$(date +%F).snapshot"' },
  ];
}

function byValue(
  nodes: readonly Present[],
  valueOf: (node: Present) => string | undefined,
): ReadonlyMap<string, readonly string[]> {
  const by = new Map<string, readonly string[]>();
  for (const node of nodes) {
    const value = valueOf(node);
    if (value !== undefined) by.set(value, [...(by.get(value) ?? []), node.id]);
  }
  return by;
}

function listed(by: ReadonlyMap<string, readonly string[]>): string {
  return [...by].map(([value, ids]) => `${value} on ${ids.join(', ')}`).join('; ');
}

function hostOf(address: string): string {
  return address.slice(0, address.lastIndexOf(':')).replace(/^\[(.*)\]$/u, '$1');
}
