/**
 * Decides from the statuses of its nodes how healthy a cluster is. Every command and the console show this
 * result.
 */

import { checkInitialized, describeSplitBrain, SPLIT_BRAIN_HINT } from './cluster-identity.ts';
import { checkCommits } from './commits.ts';
import {
  checkBackupDirectory,
  checkBackups,
  checkCertificates,
  checkClientCredentials,
  checkDrills,
  checkInsecureAccess,
  checkLoopbackNames,
  checkNodejsHooks,
  checkNodejsVersion,
  checkSettingsMatch,
  checkSharedHosts,
  checkVersions,
} from './configuration.ts';
import { FINDING_CAUSES, type Finding, type FindingCause, sortBySeverity } from './finding-causes.ts';
import {
  availableVoters,
  type HealthCheckInput,
  replicatingVoters,
  toHealthCheckInput,
} from './health-check-input.ts';
import { checkImport } from './import.ts';
import {
  checkLinks,
  findSettledPartition,
  type NetworkPartition,
  suppressPartitionSymptoms,
} from './links.ts';
import { checkLostWrites } from './lost-writes.ts';
import {
  checkDivergedHistories,
  checkMembershipChanges,
  checkQuorum,
  checkRespondingNodes,
  checkStateIntegrity,
  checkUnreachableNodes,
} from './members.ts';
import { mergeFindings } from './merge-findings.ts';
import { checkRestartReadiness } from './next-start.ts';
import { checkRecentIncidents } from './recent-incidents.ts';
import { checkDuplicateNodes, checkRejectedNodes, suppressRejectionSymptoms } from './rejections.ts';
import { type ClusterReport, statusesOf } from './report.ts';
import { checkClockSkew, checkDiskSpace, checkLatencies, checkMemory, checkSnapshots } from './resources.ts';
import { checkFencedWrites, checkTableQuotas } from './table-quotas.ts';
import { checkZones, describeZones, type ZoneHealth } from './zones.ts';

export interface ClusterHealth extends Pick<HealthCheckInput, 'leader' | 'size' | 'needed'> {
  /** All findings, the worst first. */
  readonly findings: readonly Finding[];
  /** The findings with which `quorate status --check` fails. */
  readonly failedChecks: readonly Finding[];
  /** The number of voters that can take part in an election. */
  readonly available: number;
  /** How many more voters may fail; null without a leader or a majority. */
  readonly failureTolerance: number | null;
  /** Empty if no member has a zone, or if the nodes are not exactly one cluster. */
  readonly zones: readonly ZoneHealth[];
  /** The current network partition; null if there is none. */
  readonly partition: NetworkPartition | null;
}

const CHECKS: readonly ((facts: HealthCheckInput) => readonly Finding[])[] = [
  checkDivergedHistories,
  checkQuorum,
  checkCommits,
  checkUnreachableNodes,
  checkRespondingNodes,
  checkImport,
  checkStateIntegrity,
  checkDuplicateNodes,
  checkMembershipChanges,
  checkLinks,
  checkZones,
  checkLatencies,
  checkDiskSpace,
  checkSnapshots,
  checkMemory,
  checkTableQuotas,
  checkFencedWrites,
  checkClockSkew,
  checkCertificates,
  checkClientCredentials,
  checkRestartReadiness,
  checkSettingsMatch,
  checkVersions,
  checkNodejsHooks,
  checkNodejsVersion,
  checkSharedHosts,
  checkLoopbackNames,
  checkInsecureAccess,
  checkBackupDirectory,
  checkBackups,
  checkDrills,
];

const NOT_ONE_CLUSTER: ReadonlySet<FindingCause> = new Set([
  'split-brain',
  'peer-mismatch',
  'not-bootstrapped',
]);

export function diagnose(report: ClusterReport): ClusterHealth {
  const facts = toHealthCheckInput(report);
  const { leader, size, needed } = facts;
  // Lost writes are not merged, because each directory needs its own export command.
  const findings = sortBySeverity([...mergeFindings(facts, runChecks(facts)), ...checkLostWrites(facts)]);
  const failedChecks = findings.filter((finding) => failsStatusCheck(finding, report));
  const available = availableVoters(facts).length;
  const failureTolerance =
    leader === null || available < needed ? null : Math.max(0, replicatingVoters(facts).length - needed);
  const isOneCluster = !findings.some(({ cause }) => NOT_ONE_CLUSTER.has(cause));
  const zones = isOneCluster ? describeZones(facts) : [];
  const partition = isOneCluster ? findSettledPartition(facts) : null;
  return { findings, failedChecks, leader, size, needed, available, failureTolerance, zones, partition };
}

/**
 * The checks assume one cluster. With several or none, they would blame the network for the missing
 * connections.
 */
function runChecks(facts: HealthCheckInput): readonly Finding[] {
  const { report } = facts;
  const conflict = describeSplitBrain(report.nodes);
  if (conflict !== null) {
    const nodes = [...new Set(statusesOf(report.nodes).map(({ id }) => id))];
    return [
      { cause: 'split-brain', nodes, what: `${conflict}. To fix this, ${SPLIT_BRAIN_HINT}`, command: null },
      ...checkDivergedHistories(facts),
    ];
  }
  const waiting = checkInitialized(report);
  const rejected = checkRejectedNodes(facts);
  if (waiting.length > 0) {
    return [...waiting, ...rejected, ...checkCertificates(facts), ...checkLoopbackNames(facts)];
  }
  const found = CHECKS.flatMap((check) => check(facts));
  return [
    ...rejected,
    ...suppressPartitionSymptoms(suppressRejectionSymptoms(rejected, found)),
    ...checkRecentIncidents(facts, found),
  ];
}

function failsStatusCheck({ cause, nodes }: Finding, report: ClusterReport): boolean {
  const { check } = FINDING_CAUSES[cause];
  if (check === 'fails if the node responds') {
    return statusesOf(report.nodes).some(({ id }) => nodes.includes(id));
  }
  return check === 'fails';
}

/** Returns why `quorate status --check` fails, or null if it passes. */
export function unhealthyReason(report: ClusterReport): string | null {
  return joinFindings(diagnose(report).failedChecks);
}

const REJECT_WRITES: ReadonlySet<FindingCause> = new Set([
  'not-bootstrapped',
  'no-quorum',
  'no-leader',
  'disk-full',
  'memory-full',
  'importing',
]);

/** Returns why the cluster accepts no writes at the moment, or null if it does. */
export function writeRejectionReason(report: ClusterReport): string | null {
  return joinFindings(diagnose(report).findings.filter(({ cause }) => REJECT_WRITES.has(cause)));
}

/** Joins the sentences without their commands, and so without the colon that introduces a command. */
export function joinFindings(findings: readonly Finding[]): string | null {
  return findings.length === 0 ? null : findings.map(({ what }) => what.replace(/:$/u, '')).join('; ');
}
