/** `doctor`: lists what is wrong with a cluster, the worst first, each with its remedy. */

import { escapeControlCharacters } from '../../../base/printable.ts';
import { describeSplitBrain } from '../../../health/cluster-identity.ts';
import { type ClusterHealth, diagnose } from '../../../health/diagnose.ts';
import {
  FINDING_CAUSES,
  type Finding,
  isCurrentProblem,
  needsAction,
} from '../../../health/finding-causes.ts';
import { type ClusterReport, currentVoters, statusesOf, votersLabel } from '../../../health/report.ts';
import { threshold } from '../../../health/thresholds.ts';
import { INIT_MIN_UPTIME_MS } from '../../../wire/defaults.ts';
import { formatFindings } from '../../cluster/format-findings.ts';
import { formatZones } from '../../cluster/format-zones.ts';
import type { Output } from '../../terminal/output.ts';

export interface Diagnosis extends Pick<ClusterHealth, 'findings' | 'leader' | 'zones'> {
  readonly report: ClusterReport;
}

/**
 * Maximum number of times that one `doctor` run polls the cluster, once per second. The polls span more than
 * the `settledMs` threshold, which is the time that a newly started node is given to connect to its peers.
 */
const MAX_POLLS = 12;

/**
 * Polls the cluster until every problem found was also seen in the previous poll. This filters out transient
 * problems, such as an election, a restart or a short load peak. If there are problems and a node has just
 * started, polling continues until that node's uptime reaches the `settledMs` threshold.
 */
export async function pollUntilFindingsStable(
  poll: () => Promise<ClusterReport>,
  pause: (ms: number) => Promise<unknown>,
): Promise<Diagnosis> {
  let before: ReadonlySet<string> = new Set();
  for (let polls = 1; ; polls += 1) {
    const report = await poll();
    const { findings, leader, zones } = diagnose(report);
    if (describeSplitBrain(report.nodes) !== null) return { report, leader, zones, findings };
    const isPersistent = findings.every(
      (finding) => !needsAction(finding) || before.has(findingKey(finding)),
    );
    const isConfirmed = isPersistent && (areVotersPastStartup(report) || !findings.some(isCurrentProblem));
    // A cluster that has had some problem at every poll is not healthy, even if the problem keeps changing.
    if (isConfirmed || !findings.some(needsAction) || polls === MAX_POLLS) {
      return { report, leader, zones, findings };
    }
    before = new Set(findings.map(findingKey));
    await pause(threshold('recheckMs'));
  }
}

function areVotersPastStartup(report: ClusterReport): boolean {
  // Empty nodes need no time to settle beyond that in which an existing cluster greets them.
  const isEmpty = statusesOf(report.nodes).every(({ awaitsInit }) => awaitsInit);
  const settledMs = isEmpty ? INIT_MIN_UPTIME_MS : threshold('settledMs');
  return statusesOf(currentVoters(report)).every(({ uptimeMs }) => uptimeMs >= settledMs);
}

function findingKey({ cause, nodes }: Finding): string {
  return [cause, ...nodes].join(' ');
}

export async function printDiagnosis(out: Output, diagnosis: Diagnosis): Promise<void> {
  const { findings, zones } = diagnosis;
  if (out.format !== 'table') {
    const forms = findings.map((finding) => {
      const { cause, nodes, what, command } = finding;
      const { level } = FINDING_CAUSES[cause];
      const raw = [level, cause, nodes.join(','), what, command ?? '']
        .map(escapeControlCharacters)
        .join('\t');
      return { json: { level, ...finding }, raw, cells: [] };
    });
    await out.printMany([], forms);
    return;
  }
  const lines = [formatSummary(diagnosis), ...formatFindings(findings, out.color)];
  if (zones.length > 0) lines.push('', ...formatZones(zones, out));
  await out.writeText(lines.map((line) => `${line}\n`).join(''));
}

function formatSummary({ report, leader, findings }: Diagnosis): string {
  if (describeSplitBrain(report.nodes) !== null) return 'Nodes from multiple clusters responded: 1 problem.';
  const nodes = currentVoters(report);
  const responding = nodes.filter(({ status }) => status !== null).length;
  const alarms = findings.filter(needsAction).length;
  const verdict = alarms === 0 ? 'no problems' : `${alarms} ${alarms === 1 ? 'problem' : 'problems'}`;
  const where = report.leader === null ? ' (unreachable from this host)' : '';
  const leadership = leader === null ? 'no leader' : `leader ${leader}${where}`;
  return `${responding} of ${nodes.length} ${votersLabel(report)} responding, ${leadership}: ${verdict}.`;
}
