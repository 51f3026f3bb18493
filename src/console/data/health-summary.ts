/** Words the result of `diagnose` as the headline of the page. */
import { type FindingCause, CAUSES, type Finding, type Severity } from '../../health/finding-causes.ts';
import { diagnose, type ClusterHealth } from '../../health/diagnose.ts';
import { votersNoun } from '../../health/report.ts';
import type { ClusterTracker, PollFailure } from './cluster-tracker.ts';

export type StatusTone = 'good' | 'warn' | 'bad';

export interface HealthSummary
  extends Pick<ClusterHealth, 'findings' | 'leader' | 'failureTolerance' | 'zones'> {
  readonly tone: StatusTone;
  readonly headline: string;
  readonly term: number;
}

/** The headlines of a page that has no status to diagnose. */
const WITHOUT_STATUS: Readonly<Record<PollFailure, string>> = {
  silent: 'The node that served this page does not answer',
  late: 'The node that served this page does not answer',
  rejecting: 'This node does not answer the status request of the page',
  locked: 'The health of the cluster needs a login with the permission "observe"',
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
    const nothing = { findings: [], zones: [], leader: null, failureTolerance: null, term };
    if (failure === null) return { ...nothing, tone: 'warn', headline: 'Asking the nodes …' };
    return { ...nothing, tone: 'bad', headline: WITHOUT_STATUS[failure] };
  }
  const health = diagnose(report);
  const { findings, zones, leader, failureTolerance } = health;
  const headline = hasNoStatus ? 'No node answers this page' : headlineOf(health, votersNoun(report));
  return { findings, zones, leader, failureTolerance, term, tone: toneOf(health), headline };
}

/** Returns the tone of the worst finding. A cluster that lacks a voter or tolerates no failure is never `good`. */
function toneOf({ findings: [worst], size, needed, failureTolerance }: ClusterHealth): StatusTone {
  const tone = worst === undefined ? 'good' : TONES[CAUSES[worst.cause].level];
  return tone === 'good' && (failureTolerance === 0 || failureTolerance !== size - needed) ? 'warn' : tone;
}

function headlineOf(health: ClusterHealth, voters: string): string {
  const { findings, size, needed, available, failureTolerance } = health;
  const found = (cause: FindingCause): Finding | undefined =>
    findings.find((finding) => finding.cause === cause);
  const waiting = found('not-bootstrapped')?.nodes.length;
  if (found('peer-mismatch')) return 'No cluster yet: the nodes have different lists of peers';
  if (waiting !== undefined) return `No cluster yet: ${waiting} of ${size} nodes wait for quorate init`;
  if (found('history-forked')) return 'The history has forked';
  if (found('no-quorum'))
    return `Does not serve: only ${available} of ${size} ${voters} ${available === 1 ? 'is' : 'are'} up, and ${needed} are needed`;
  if (failureTolerance === null) return 'Does not serve: the nodes are electing a leader';
  if (found('writes-stalled')) return 'Writes wait: the leader cannot commit';
  if (found('memory-full')) return 'Serves reads, but rejects writes: memory is full of keys';
  if (found('disk-full')) return 'Serves reads, but rejects writes: the disks are full';
  if (size === 1) return 'Serves on a single node, and tolerates no failure';
  if (failureTolerance === 0) return 'Serves, but tolerates no further failure';
  if (toneOf(health) === 'good')
    return `Healthy: tolerates ${failureTolerance === 1 ? 'one failure' : `${failureTolerance} failures`}`;
  return `Serves, and tolerates ${failureTolerance === 1 ? 'one more failure' : `${failureTolerance} more failures`}`;
}
