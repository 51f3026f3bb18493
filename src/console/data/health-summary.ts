/** Formats the result of `diagnose` as the headline of the page. */

import { type ClusterHealth, diagnose } from '../../health/diagnose.ts';
import {
  FINDING_CAUSES,
  type Finding,
  type FindingCause,
  type Severity,
} from '../../health/finding-causes.ts';
import { formatSides, type NetworkPartition } from '../../health/links.ts';
import { votersLabel } from '../../health/report.ts';
import type { ClusterTracker, PollFailure } from './cluster-tracker.ts';

export type StatusTone = 'good' | 'warn' | 'bad';

export interface HealthSummary
  extends Pick<ClusterHealth, 'findings' | 'leader' | 'failureTolerance' | 'zones' | 'partition'> {
  readonly tone: StatusTone;
  readonly headline: string;
  readonly term: number;
  /** How long the leader has led; null if that is unknown. */
  readonly leaderUptimeMs: number | null;
}

/** The headlines of a page that has no status to diagnose. */
const WITHOUT_STATUS: Readonly<Record<PollFailure, string>> = {
  unreachable: 'The console server is not responding',
  late: 'The console server is not responding',
  rejecting: 'This node rejected the status request',
  locked: 'Viewing cluster health requires the "observe" permission',
};

const TONES: Readonly<Record<Severity, StatusTone>> = { critical: 'bad', warning: 'warn', note: 'good' };

export function summarizeHealth({
  report,
  failure,
}: Pick<ClusterTracker, 'report' | 'failure'>): HealthSummary {
  const { nodes, term } = report;
  const hasNoStatus = nodes.every(({ status }) => status === null);
  // Nodes that reject the page may be healthy, so their missing statuses are no findings.
  if (hasNoStatus && (nodes.length === 0 || nodes.some(({ isRunning }) => isRunning === true))) {
    const nothing = {
      findings: [],
      zones: [],
      partition: null,
      leader: null,
      failureTolerance: null,
      term,
      leaderUptimeMs: null,
    };
    if (failure === null) return { ...nothing, tone: 'warn', headline: 'Loading cluster status…' };
    return { ...nothing, tone: 'bad', headline: WITHOUT_STATUS[failure] };
  }
  const health = diagnose(report);
  const { findings, zones, partition, leader, failureTolerance } = health;
  const headline = hasNoStatus ? 'No nodes are reachable' : headlineOf(health, votersLabel(report));
  // A node that was partitioned or restarted has learned of the leader late, so the longest time is the true
  // one.
  const uptimes = nodes.map(({ status }) => (status?.term === term ? status.leaderUptimeMs : -1));
  const leaderUptimeMs = uptimes.some((ms) => ms >= 0) ? Math.max(...uptimes) : null;
  return {
    findings,
    zones,
    partition,
    leader,
    failureTolerance,
    term,
    leaderUptimeMs,
    tone: toneOf(health),
    headline,
  };
}

/**
 * Returns the tone of the worst finding. A cluster that lacks a voter or tolerates no failure is never
 * `good`.
 */
function toneOf({ findings: [worst], size, needed, failureTolerance }: ClusterHealth): StatusTone {
  const tone = worst === undefined ? 'good' : TONES[FINDING_CAUSES[worst.cause].level];
  return tone === 'good' && (failureTolerance === 0 || failureTolerance !== size - needed) ? 'warn' : tone;
}

/** Returns why a cluster that has quorum does not accept writes, or null if it does. */
function writeOutageOf({ findings, leader, failureTolerance, partition }: ClusterHealth): string | null {
  const causes = new Set(findings.map(({ cause }) => cause));
  if (failureTolerance === null || partition?.isolated.includes(leader ?? '') === true) {
    return 'Unavailable: leader election in progress';
  }
  if (causes.has('writes-stalled')) return 'Writes stalled: the leader cannot commit';
  if (causes.has('memory-full')) return 'Writes rejected: memory pressure (reads available)';
  if (causes.has('disk-full')) return 'Writes rejected: low disk space (reads available)';
  if (causes.has('importing')) return 'Unavailable: import incomplete';
  return null;
}

function partitionHeadline(health: ClusterHealth, { sides, hasQuorum, isolated }: NetworkPartition): string {
  if (!hasQuorum) {
    return `Network partition between ${formatSides(sides)}. No reachable side can accept writes`;
  }
  const writes = writeOutageOf(health) ?? 'Writes continue';
  return `Network partition: ${isolated.join(', ')} ${isolated.length === 1 ? 'is' : 'are'} isolated. ${writes}`;
}

function headlineOf(health: ClusterHealth, voters: string): string {
  const { findings, size, needed, available, failureTolerance } = health;
  const found = (cause: FindingCause): Finding | undefined =>
    findings.find((finding) => finding.cause === cause);
  const waiting = found('not-bootstrapped')?.nodes.length;
  if (found('peer-mismatch')) return 'Not bootstrapped: the peer lists differ';
  if (waiting !== undefined) return `Not bootstrapped: ${waiting} of ${size} nodes waiting for quorate init`;
  if (found('history-forked')) return 'Node histories have diverged';
  if (health.partition !== null) return partitionHeadline(health, health.partition);
  if (found('no-quorum')) return `No quorum: ${available} of ${size} ${voters} available, ${needed} required`;
  const outage = writeOutageOf(health);
  if (outage !== null) return outage;
  if (size === 1) return 'Single node: no fault tolerance';
  // Without fault tolerance, any available voter beyond the quorum is not replicating, so it is not counted.
  if (failureTolerance === 0) {
    return `${size === needed ? 'No fault tolerance' : 'Degraded'}: ${needed} of ${size} ${voters} available`;
  }
  if (toneOf(health) === 'good') {
    return `Healthy: tolerates ${failureTolerance === 1 ? 'one failure' : `${failureTolerance} failures`}`;
  }
  return `Available: tolerates ${failureTolerance === 1 ? 'one more failure' : `${failureTolerance} more failures`}`;
}
