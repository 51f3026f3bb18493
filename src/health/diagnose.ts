/** Decides from the statuses of its nodes how healthy a cluster is. Every command and the dashboard show this result. */
import { type Cause, CAUSES, type Finding, worstFirst } from './causes.ts';
import { availableIn, type ClusterFacts, factsOf, replicatingIn } from './cluster-facts.ts';
import { STOP_OTHER_CLUSTER, twoClusters, unfounded } from './clusters.ts';
import {
  accessRules,
  backups,
  certificates,
  exposure,
  machines,
  nodejs,
  settings,
  versions,
} from './configuration.ts';
import { links } from './links.ts';
import { clocks, memory, space, speed } from './machines.ts';
import { changing, forked, missing, quorum, unfit, wrongStates } from './members.ts';
import { type ClusterReport, statusesOf } from './report.ts';
import { crowds, fences } from './tables.ts';

export interface Health extends Pick<ClusterFacts, 'leader' | 'size' | 'needed'> {
  /** All findings, the worst first. */
  readonly findings: readonly Finding[];
  /** The findings with which `quorate status --check` fails. */
  readonly failedChecks: readonly Finding[];
  /** The number of voters that can take part in an election. */
  readonly available: number;
  /** How many more voters may fail; null without a leader or a majority. */
  readonly spare: number | null;
}

const CHECKS: readonly ((facts: ClusterFacts) => readonly Finding[])[] = [
  forked,
  quorum,
  missing,
  unfit,
  wrongStates,
  changing,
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

export function diagnose(report: ClusterReport): Health {
  const facts = factsOf(report);
  const { leader, size, needed } = facts;
  const findings = worstFirst(findingsIn(facts));
  const failedChecks = findings.filter((finding) => failsCheck(finding, report));
  const available = availableIn(facts).length;
  const spare =
    leader === null || available < needed ? null : Math.max(0, replicatingIn(facts).length - needed);
  return { findings, failedChecks, leader, size, needed, available, spare };
}

/** The checks assume one cluster. With several or none, they would blame the network for the missing connections. */
function findingsIn(facts: ClusterFacts): readonly Finding[] {
  const { report } = facts;
  const conflict = twoClusters(report.nodes);
  if (conflict !== null) {
    const nodes = [...new Set(statusesOf(report.nodes).map(({ id }) => id))];
    return [{ cause: 'two-clusters', nodes, what: conflict, command: STOP_OTHER_CLUSTER }];
  }
  const waiting = unfounded(report);
  return waiting.length > 0 ? [...waiting, ...certificates(facts)] : CHECKS.flatMap((check) => check(facts));
}

function failsCheck({ cause, nodes }: Finding, report: ClusterReport): boolean {
  const { check } = CAUSES[cause];
  if (check === 'fails if the node answers')
    return statusesOf(report.nodes).some(({ id }) => nodes.includes(id));
  return check === 'fails';
}

/** Returns why `quorate status --check` fails, or null if it passes. */
export function unhealthy(report: ClusterReport): string | null {
  return sentencesOf(diagnose(report).failedChecks);
}

const REFUSE_WRITES: ReadonlySet<Cause> = new Set([
  'not-founded',
  'no-quorum',
  'no-leader',
  'disk-full',
  'memory-full',
]);

/** Returns why the cluster accepts no writes at the moment, or null if it does. */
export function refusesWrites(report: ClusterReport): string | null {
  return sentencesOf(diagnose(report).findings.filter(({ cause }) => REFUSE_WRITES.has(cause)));
}

/** Joins the sentences without their commands, and so without the colon that introduces a command. */
function sentencesOf(findings: readonly Finding[]): string | null {
  return findings.length === 0 ? null : findings.map(({ what }) => what.replace(/:$/u, '')).join('; ');
}
