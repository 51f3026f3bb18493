/**
 * Finds problems in how the cluster is operated: versions, settings, hosts, certificates, access and backups.
 */

import { describeLoopbackNames } from '../admin/loopback-names.ts';
import { formatDuration } from '../base/format.ts';
import { isNodejsTooOld, MIN_NODEJS_VERSION } from '../base/nodejs-version.ts';
import { shellQuote } from '../base/printable.ts';
import { isLoopback } from '../wire/names/networks.ts';
import type { Finding } from './finding-causes.ts';
import type { HealthCheckInput, RespondingNode } from './health-check-input.ts';
import { statusesOf } from './report.ts';
import { DEMO_CLUSTER_NAME, renewalHint } from './suggested-commands.ts';
import { threshold } from './thresholds.ts';

export function checkVersions({ responding }: HealthCheckInput): readonly Finding[] {
  const by = groupNodesBy(responding, ({ status }) => status.version);
  if (by.size < 2) return [];
  const [oldest] = [...by.keys()].toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  const nodes = by.get(oldest ?? '') ?? [];
  const what = `versions differ: ${formatGroups(by)}. Finish the upgrade, unless a node is intentionally held back`;
  return [{ cause: 'version-skew', nodes, what, command: null }];
}

export function checkSettingsMatch({ responding, unreachable }: HealthCheckInput): readonly Finding[] {
  const names = new Set(responding.flatMap(({ status }) => Object.keys(status.settings)));
  const compared = [...names].toSorted().flatMap((name): readonly Finding[] => {
    // Group the nodes by their value of this setting. Nodes whose version does not have the setting are left
    // out.
    const by = groupNodesBy(responding, ({ status }) => status.settings[name]);
    if (by.size < 2) return [];
    const [fewest = []] = [...by.values()].toSorted((a, b) => a.length - b.length);
    const what = `${name} differs: ${formatGroups(by)}. Use the same ${name.endsWith('.crt') ? 'content' : 'value'} on all nodes`;
    return [{ cause: 'config-mismatch', nodes: fewest, what, command: null }];
  });
  if (compared.length > 0 || unreachable.length === 0) return compared;
  // The nodes also compare their settings in the handshake, which covers a node that the observer cannot
  // reach.
  const [what] = responding.flatMap(({ status }) => status.settingMismatches);
  if (what === undefined) return [];
  return [{ cause: 'config-mismatch', nodes: [], what, command: null }];
}

/**
 * Reports a host that runs so many voters that its failure would cost the cluster its quorum. Hosts are
 * identified by their peer address, so a host with two addresses counts as two hosts.
 */
export function checkSharedHosts({ present, size }: HealthCheckInput): readonly Finding[] {
  const members = present[0]?.status.members.filter(({ role }) => role === 'voter') ?? [];
  const by = new Map<string, string[]>();
  for (const { id, peer } of members) by.getOrInsert(hostOf(peer), []).push(id);
  const [host = '', nodes = []] = [...by].toSorted(([, a], [, b]) => b.length - a.length)[0] ?? [];
  // Report nothing if the cluster survives the loss of any one host. Also skip clusters of one or two nodes,
  // which cannot tolerate a failure wherever they run.
  if (size < 3 || size - nodes.length > Math.floor(size / 2)) return [];
  if (isLoopback(host)) {
    // A demo runs all nodes on one host on purpose.
    if (present[0]?.status.cluster === DEMO_CLUSTER_NAME) return [];
    const what =
      'all nodes run on localhost, which is suitable only for testing: run each node on a separate host';
    return [{ cause: 'loopback-only', nodes: [], what, command: null }];
  }
  const what = `${nodes.join(', ')} are all on ${host}: if that host fails, the cluster loses quorum. Run each node on a separate host`;
  return [{ cause: 'single-host', nodes, what, command: null }];
}

export function checkLoopbackNames({ report }: HealthCheckInput): readonly Finding[] {
  return statusesOf(report.nodes).flatMap((status) =>
    describeLoopbackNames(status).map((what) => ({
      cause: 'loopback-name',
      nodes: [status.id],
      what,
      command: null,
    })),
  );
}

export function checkInsecureAccess({ responding }: HealthCheckInput): readonly Finding[] {
  const open = responding.filter(({ client, status }) => status.insecure && !isLoopback(hostOf(client)));
  if (open.length === 0) return [];
  const addresses = open.map(({ client }) => client).join(', ');
  const what = `any client that can reach ${addresses} has full read and write access: enable TLS, or restrict access to trusted hosts`;
  return [{ cause: 'insecure-access', nodes: open.map(({ id }) => id), what, command: null }];
}

/**
 * Reports a backup job that has stopped or, if no job is known, an overdue backup.
 * If a node has recorded no backup, its uptime is used as the time since the last backup.
 */
export function checkBackups({ responding, unreachable }: HealthCheckInput): readonly Finding[] {
  const ages = responding.map(({ status }) => status.backupMsAgo ?? status.uptimeMs);
  const ageMs = Math.min(...ages);
  const command = 'quorate snapshot save "$(date +%FT%H%M%S).snapshot"';
  const everyMs =
    responding.find(({ status }) => status.backupMsAgo === ageMs)?.status.backupIntervalMs ?? null;
  if (everyMs !== null) {
    if (ageMs <= threshold('missedBackups') * everyMs) return [];
    const what = `no backup for ${formatDuration(ageMs)} (expected every ${formatDuration(everyMs)}): check the backup job, and take a backup now`;
    return [{ cause: 'backup-stopped', nodes: [], what, command }];
  }
  if (unreachable.length > 0 || ageMs < threshold('backupMs')) return [];
  const what = `no backup has been taken for ${formatDuration(ageMs)}`;
  return [{ cause: 'backup-overdue', nodes: [], what, command }];
}

/**
 * Reports a backup job that cannot use its directory, and a log archive that has stopped since the last
 * backup.
 */
export function checkBackupDirectory({ responding, unreachable }: HealthCheckInput): readonly Finding[] {
  const finding = { cause: 'backup-failing', nodes: [], command: null } as const;
  const [code] = responding.flatMap(({ status }) => status.backupFailure ?? []);
  if (code !== undefined) {
    const what = `the backup job reports an unwritable directory or missing files (${code}): check the job's log and disk`;
    return [{ ...finding, what }];
  }
  const idleMs = Math.min(...responding.map(({ status }) => status.archiveMsAgo ?? Infinity));
  const backupMs = Math.min(...responding.map(({ status }) => status.backupMsAgo ?? Infinity));
  const limitMs = threshold('archiveMs');
  // The job may read from a node that does not respond here.
  if (unreachable.length > 0 || idleMs === Infinity || idleMs <= limitMs || backupMs < idleMs - limitMs) {
    return [];
  }
  const what = `continuous archiving has been inactive for ${formatDuration(idleMs)}: check the backup job. If you disabled archiving, take a backup`;
  return [{ ...finding, what }];
}

/** The last day of security fixes for each major version (https://github.com/nodejs/release). */
const END_OF_LIFE: Readonly<Record<string, string>> = { 26: '2029-04-30' };

/**
 * Finds nodes whose Node.js is too old for an upgrade to this version of Quorate, or gets no more security
 * fixes by their own wall-clock time. A later version that is not in the table counts as supported.
 */
export function checkNodejsVersion({ responding }: HealthCheckInput): readonly Finding[] {
  const by = groupNodesBy(responding, ({ status: { nodejs, wallClock } }) => {
    if (nodejs === null) return undefined;
    if (isNodejsTooOld(nodejs)) {
      return `Node.js ${nodejs} is too old for this version of Quorate: install Node.js ${MIN_NODEJS_VERSION} or later before the upgrade`;
    }
    const [major = ''] = nodejs.split('.');
    const end = END_OF_LIFE[major];
    return end !== undefined && (wallClock?.nowMs ?? 0) > Date.parse(`${end}T23:59:59Z`)
      ? `Node.js ${major} reached end of life on ${end}: install a current LTS release`
      : undefined;
  });
  return [...by].map(([problem, nodes]) => ({
    cause: 'nodejs-outdated',
    nodes,
    what: `on ${nodes.join(', ')}, ${problem}`,
    command: null,
  }));
}

export function checkNodejsHooks({ responding }: HealthCheckInput): readonly Finding[] {
  const affected = responding.filter(({ status }) => status.brokenHooks.length > 0);
  return [...groupNodesBy(affected, ({ status }) => status.brokenHooks.join(', '))].map(
    ([broken, nodes]) => ({
      cause: 'nodejs-unsupported',
      nodes,
      what: `the Node.js version on ${nodes.join(', ')} does not support ${broken}: upgrade Quorate, or use an earlier release of Node.js, but at least ${MIN_NODEJS_VERSION}`,
      command: null,
    }),
  );
}

/**
 * Finds certificates that have expired or soon will. Without a valid certificate, a node cannot serve or
 * start.
 */
export function checkCertificates(facts: HealthCheckInput): readonly Finding[] {
  const dated = facts.responding.flatMap((node) => {
    const { certificateValidMs: validMs } = node.status;
    return validMs === null ? [] : [{ ...node, validMs }];
  });
  const expired = dated.filter(({ validMs }) => validMs <= 0);
  const expiring = dated.filter(({ validMs }) => validMs > 0 && validMs < threshold('certificateMs'));
  const soonestMs = Math.min(...expiring.map(({ validMs }) => validMs));
  return [
    ...certificateFinding('certificate-expired', expired, 'has expired: clients and nodes reject it'),
    ...certificateFinding('certificate-expiring', expiring, `expires in ${formatDuration(soonestMs)}`),
  ];
}

function certificateFinding(
  cause: Finding['cause'],
  found: readonly RespondingNode[],
  how: string,
): readonly Finding[] {
  if (found.length === 0) return [];
  const nodes = found.map(({ id }) => id);
  return [
    {
      cause,
      nodes,
      what: `the certificate of ${nodes.join(', ')} ${how}. ${renewalHint(nodes)}`,
      command: null,
    },
  ];
}

/** Reports each user once for its certificates and once for its tokens, with the earliest expiry. */
export function checkClientCredentials({ responding }: HealthCheckInput): readonly Finding[] {
  const all = responding
    .flatMap(({ status }) => status.expiringCredentials)
    .toSorted((a, b) => a.validMs - b.validMs);
  return all.flatMap((credential): readonly Finding[] => {
    const { kind, user, validMs } = credential;
    const same = all.filter((other) => other.kind === kind && other.user === user);
    if (same[0] !== credential) return [];
    const addresses = [...new Set(same.map(({ address }) => address))].join(', ');
    const fact = `the ${kind} of client ${user} at ${addresses} ${validMs === 0 ? 'has expired' : `expires in ${formatDuration(validMs)}`}`;
    if (kind !== 'certificate') {
      return [
        {
          cause: 'token-expiring',
          nodes: [],
          what: `${fact}: issue a new token if the client still needs access`,
          command: null,
        },
      ];
    }
    const what = `${fact}. Run quorate certs --renew ${shellQuote(user)} with --dir set to the directory containing the cluster's ca.key, and deploy the new files to the client`;
    return [{ cause: 'client-certificate-expiring', nodes: [], what, command: null }];
  });
}

/** If there never was a drill, the longest uptime counts as the time without one. */
export function checkDrills({ responding, size }: HealthCheckInput): readonly Finding[] {
  const ageMs = Math.max(...responding.map(({ status }) => status.drillMsAgo ?? status.uptimeMs));
  if (size < 3 || ageMs <= threshold('drillMs')) return [];
  const what = `no failover drill for ${formatDuration(ageMs)}: run one to measure the client impact of a leader failure`;
  return [{ cause: 'drill-overdue', nodes: [], what, command: 'quorate drill --help' }];
}

function groupNodesBy(
  nodes: readonly RespondingNode[],
  valueOf: (node: RespondingNode) => string | undefined,
): ReadonlyMap<string, readonly string[]> {
  const by = new Map<string, string[]>();
  for (const node of nodes) {
    const value = valueOf(node);
    if (value !== undefined) by.getOrInsert(value, []).push(node.id);
  }
  return by;
}

function formatGroups(by: ReadonlyMap<string, readonly string[]>): string {
  return [...by].map(([value, ids]) => `${value} on ${ids.join(', ')}`).join('; ');
}

function hostOf(address: string): string {
  return address.slice(0, address.lastIndexOf(':')).replace(/^\[(.*)\]$/u, '$1');
}
