/** `doctor`: lists what is wrong with a cluster, the worst first, each with a command that helps. */
import { INIT_MIN_UPTIME_MS } from '../../server/cli-exports.ts';
import { awaitingInit } from '../cluster/health.ts';
import { votersIn } from '../cluster/status.ts';
import type { ClusterReport } from '../cluster/status.ts';
import { ONE_CLUSTER, twoClusters } from '../cluster/two-clusters.ts';
import { paint } from '../terminal/failure.ts';
import type { Output } from '../terminal/output.ts';
import { CAUSES, type Finding, isAlarm, worstFirst } from './causes.ts';
import { certificates } from './certificates.ts';
import { accessRules, backups, exposure, machines, settings, versions } from './configuration.ts';
import { links } from './links.ts';
import { clocks, memory, space, speed } from './machines.ts';
import { forked, joining, missing, quorum, unfit, wrongStates } from './members.ts';
import { nodejs } from './nodejs.ts';
import { type ClusterFacts, patientOf } from './cluster-facts.ts';
import { crowds, fences } from './tables.ts';
import { threshold } from './thresholds.ts';

const CHECKS: readonly ((patient: ClusterFacts) => readonly Finding[])[] = [
  forked,
  quorum,
  missing,
  unfit,
  wrongStates,
  joining,
  links,
  speed,
  space,
  memory,
  crowds,
  fences,
  clocks,
  certificates,
  accessRules,
  settings,
  versions,
  nodejs,
  machines,
  exposure,
  backups,
];

export function examine(report: ClusterReport): readonly Finding[] {
  const conflict = twoClusters(report.nodes);
  if (conflict !== null) {
    // The other checks assume one cluster, and would blame the network for the missing connections.
    const nodes = [...new Set(report.nodes.flatMap(({ status }) => status?.id ?? []))];
    const command = `systemctl stop quorate   # ${ONE_CLUSTER}`;
    return [{ cause: 'two-clusters', nodes, what: conflict, command }];
  }
  const unfounded = awaitingInit(report);
  if (unfounded !== null) {
    const nodes = report.nodes.flatMap(({ status }) => status?.id ?? []);
    return [
      { cause: 'not-founded', nodes, what: unfounded, command: 'quorate init   # only for a new cluster' },
    ];
  }
  const patient = patientOf(report);
  return worstFirst(CHECKS.flatMap((check) => check(patient)));
}

export interface Diagnosis {
  readonly report: ClusterReport;
  readonly findings: readonly Finding[];
}

/**
 * Maximum number of times that one `doctor` run polls the cluster, once per second. The polls span more than the
 * `settledMs` threshold, which is the time that a newly started node is given to connect to its peers.
 */
const LOOKS_MAX = 12;

/**
 * Polls the cluster until every problem found was also seen in the previous poll. This filters out transient problems,
 * such as an election, a restart or a short load peak. If there are problems and a node has just started, polling
 * continues until that node's uptime reaches the `settledMs` threshold.
 */
export async function diagnose(
  look: () => Promise<ClusterReport>,
  pause: (ms: number) => Promise<unknown>,
): Promise<Diagnosis> {
  let before: ReadonlySet<string> = new Set();
  for (let looks = 1; ; looks += 1) {
    const report = await look();
    const findings = examine(report);
    const lasting = findings.filter((finding) => !isAlarm(finding) || before.has(nameOf(finding)));
    if (twoClusters(report.nodes) !== null) return { report, findings };
    const isSure = lasting.length === findings.length && isSettled(report);
    if (isSure || !findings.some(isAlarm) || looks === LOOKS_MAX) return { report, findings: lasting };
    before = new Set(findings.map(nameOf));
    await pause(threshold('lookAgainMs'));
  }
}

function isSettled(report: ClusterReport): boolean {
  // Empty nodes need no time to settle beyond that in which an existing cluster greets them.
  const settledMs = awaitingInit(report) === null ? threshold('settledMs') : INIT_MIN_UPTIME_MS;
  return patientOf(report).present.every(({ facts }) => facts.uptimeMs >= settledMs);
}

function nameOf({ cause, nodes }: Finding): string {
  return [cause, ...nodes].join(' ');
}

const COLORS = { critical: 'red', warning: 'yellow', note: 'cyan' } as const;

export async function showDiagnosis(out: Output, { report, findings }: Diagnosis): Promise<void> {
  if (out.format !== 'table') {
    const forms = findings.map((finding) => {
      const { cause, nodes, what, command } = finding;
      const { level } = CAUSES[cause];
      const raw = [level, cause, nodes.join(','), what, command].join('\t');
      return { json: { level, ...finding }, raw, cells: [] };
    });
    await out.many([], forms);
    return;
  }
  const lines = findings.flatMap(({ cause, what, command }, place) => {
    const { level } = CAUSES[cause];
    const line = `${paint(out.color, COLORS[level], level.padEnd(8))}  ${what}`;
    // Consecutive findings with the same command print it only once, below the last of them.
    if (findings[place + 1]?.command === command) return [line];
    return [line, `          ${paint(out.color, 'bold', command)}`];
  });
  await out.write([summary(report, findings), ...lines].map((line) => `${line}\n`).join(''));
}

function summary(report: ClusterReport, findings: readonly Finding[]): string {
  if (twoClusters(report.nodes) !== null) return 'Nodes of more than one cluster answer: 1 problem.';
  const { leader } = report;
  const nodes = votersIn(report);
  const answered = nodes.filter(({ status }) => status !== null).length;
  const alarms = findings.filter(isAlarm).length;
  const verdict = alarms === 0 ? 'no problems' : `${alarms} ${alarms === 1 ? 'problem' : 'problems'}`;
  const leads = leader === null ? 'there is no leader' : `${leader} leads`;
  return `${answered} of ${nodes.length} nodes answer, ${leads}: ${verdict}.`;
}
