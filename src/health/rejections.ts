/**
 * Finds nodes that run, but that the cluster rejects: for their certificate, for their cluster name, for
 * their version, for their use of TLS, or as a copy.
 */

import { isConnectedTo } from '../admin/status.ts';
import type { Finding, FindingCause } from './finding-causes.ts';
import type { HealthCheckInput } from './health-check-input.ts';
import { type NodeReport, statusesOf } from './report.ts';
import { renewalHint } from './suggested-commands.ts';

/** Returns a finding for each node that must change before the others accept it. */
export function checkRejectedNodes(facts: HealthCheckInput): readonly Finding[] {
  const rejected = facts.report.nodes.flatMap(
    (node) =>
      checkTlsMismatch(facts, node) ?? checkClusterName(facts, node) ?? checkCertificate(facts, node) ?? [],
  );
  return [...checkTooOld(facts), ...rejected];
}

/** Finds a rolling upgrade from directory format 8 or 9, whose first node has the new level at once. */
function checkTooOld({ report }: HealthCheckInput): readonly Finding[] {
  const statuses = statusesOf(report.nodes);
  const nodes = statuses.flatMap(({ id, clusterId, version }) => {
    const levels = statuses.flatMap((other) => (other.clusterId === clusterId ? (other.level ?? []) : []));
    return levels.some((level) => version.localeCompare(level, 'en', { numeric: true }) < 0) ? id : [];
  });
  if (nodes.length === 0) return [];
  const what = `a development build is running on ${nodes.join(', ')}, and cannot connect to the upgraded nodes: stop it, and start the new version. See docs/operate/development-builds.md#formats-8-and-9`;
  return [{ cause: 'node-isolated', nodes, what, command: null }];
}

function checkTlsMismatch(
  { report }: HealthCheckInput,
  { id, status, hasTlsMismatch }: NodeReport,
): Finding | null {
  const others = statusesOf(report.nodes);
  // If the nodes are connected, the difference comes from a proxy in front of them.
  if (status !== null || hasTlsMismatch !== true || others.some((other) => isConnectedTo(other, id))) {
    return null;
  }
  const how = others[0]?.certificateValidMs === null ? 'with' : 'without';
  const what = `${id} is running ${how} TLS, unlike ${others.map((other) => other.id).join(', ')}. Only the side with a majority can serve: to check the other side, rerun with --endpoints and ${how} --tls. See docs/operate/security.md#enable-tls`;
  return { cause: 'tls-mismatch', nodes: [id], what, command: null };
}

/** The nodes with data have the right name, because a node does not start on the data of another cluster. */
function checkClusterName({ report }: HealthCheckInput, { id, status }: NodeReport): Finding | null {
  const expected = statusesOf(report.nodes).find(({ clusterId }) => clusterId !== null)?.cluster;
  if (status?.clusterId !== null || expected === undefined || status.cluster === expected) return null;
  const what = `${id} was started with --cluster ${status.cluster}, but the cluster is named "${expected}": restart ${id} with --cluster ${expected}`;
  return { cause: 'node-isolated', nodes: [id], what, command: null };
}

function checkCertificate(
  { report }: HealthCheckInput,
  { id, status, error, isUntrusted }: NodeReport,
): Finding | null {
  // `checkCertificates` reports a node that knows that its certificate has expired.
  if (status?.certificateValidMs === 0) return null;
  const others = statusesOf(report.nodes).filter((other) => other.id !== id);
  const rejections = others.flatMap(({ id: by, rejectedPeers }) =>
    rejectedPeers.flatMap(({ peer, code, message }) =>
      peer === id && code === 'UNAUTHENTICATED' ? { by, message } : [],
    ),
  );
  const reason = rejections[0]?.message ?? (isUntrusted === true ? error : null);
  if ((reason ?? error)?.includes('CERT_HAS_EXPIRED') === true) {
    const what = `the certificate of ${id} has expired: clients and nodes reject it. ${renewalHint([id])}`;
    return { cause: 'certificate-expired', nodes: [id], what, command: null };
  }
  // Do not report a node that another node is connected to. Its certificate is valid, and the rejection may
  // come from a peer that trusts a different CA.
  if (reason === null || others.some((other) => isConnectedTo(other, id))) return null;
  const by =
    rejections.length === 0 ? 'by this client' : `by ${rejections.map((each) => each.by).join(', ')}`;
  const what = `${id} is running, but is rejected ${by}: ${reason}. ${renewalHint([id])}`;
  return { cause: 'certificate-rejected', nodes: [id], what, command: null };
}

const EFFECTS_OF_REJECTION: ReadonlySet<FindingCause> = new Set([
  'zone-down',
  'node-down',
  'node-isolated',
  'node-starting',
  'node-repairing',
  'node-not-serving',
  'network-partition',
  'link-missing',
  'link-one-way',
]);

/** Leaves out the findings that would blame the network or the process for what a rejection explains. */
export function suppressRejectionSymptoms(
  rejected: readonly Finding[],
  findings: readonly Finding[],
): readonly Finding[] {
  const ids = new Set(rejected.flatMap(({ nodes }) => nodes));
  return findings.filter(
    ({ cause, nodes }) => !EFFECTS_OF_REJECTION.has(cause) || !nodes.some((id) => ids.has(id)),
  );
}

export function checkDuplicateNodes({ report }: HealthCheckInput): readonly Finding[] {
  const statuses = statusesOf(report.nodes);
  return report.nodes.flatMap(({ id, copyAt }): readonly Finding[] => {
    if (copyAt === undefined && !statuses.some(({ duplicateIds }) => duplicateIds.includes(id))) return [];
    const address = statuses.flatMap(({ copies }) => copies).find((copy) => copy.id === id)?.address;
    const own = statuses
      .flatMap((status) => (status.id === id ? [] : status.members))
      .find((member) => member.id === id)?.peer;
    const which =
      address === undefined
        ? `whose peer address is not ${own ?? 'the registered address'}${copyAt === undefined ? '' : ` (it responds at ${copyAt})`}`
        : `with the peer address ${address}`;
    const what = `two processes are running as ${id}, one of them with a copy of its data: stop the one ${which}, and prevent it from restarting. This finding may take a minute to clear`;
    return [{ cause: 'node-duplicate', nodes: [id], what, command: null }];
  });
}
