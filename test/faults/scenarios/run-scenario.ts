/** Runs one scenario on a new cluster and checks the outcome. */

import type { NodeStatus } from '../../support/cluster.ts';
import type { FaultableCluster } from '../../support/faults/faultable-cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { keepEvidence } from './evidence.ts';
import { LeaderTrace } from './leader-trace.ts';
import type { StoredLog } from './log-audit.ts';
import { auditLogs, readStoredLog } from './log-audit.ts';
import { isAcknowledgedWrite, Recorder } from './recorder.ts';
import type { Report, Scenario, Skipped, StartCluster } from './scenario.ts';
import { failuresIn } from './scenario.ts';
import { ScenarioContext } from './scenario-context.ts';
import { longestGapMs } from './service.ts';
import { TimerLag } from './timer-lag.ts';
import { verifyHistory } from './verdict.ts';
import { Watchers } from './watchers.ts';
import { USUAL_LOAD, Workload } from './workload.ts';

/** Time for the clients to find the leader and to write some data. */
const WARM_UP_MS = 600;
const CATCH_UP_TIMEOUT_MS = 20_000;

export interface RunOptions {
  /** Whether the logs and the history are kept when the run fails. @default true */
  readonly evidence?: boolean;
  /** If the scenario reports a matching violation, the run ends without checking the nodes and their logs. */
  readonly endAfter?: RegExp;
}

export async function runScenario(
  scenario: Scenario,
  start: StartCluster,
  { evidence = true, endAfter }: RunOptions = {},
): Promise<Report | Skipped> {
  const startedAt = performance.now();
  const ownDisks = scenario.needs.includes('fillDisk');
  const { nodes, args = [], secured = false } = scenario;
  await using cluster = await start({ nodes, args, ownDisks, secured });
  const why = reasonToSkip(scenario, cluster);
  if (why !== null) return { type: 'skipped', why };
  const load = { ...USUAL_LOAD, ...scenario.load };
  const recorder = new Recorder();
  const trace = new LeaderTrace(cluster);
  const watchers = await Watchers.begin(cluster, scenario.watched ?? true);
  const workload = new Workload(cluster, recorder, load);
  const lateness = new TimerLag();
  const context = new ScenarioContext({
    cluster,
    recorder,
    trace,
    watchers,
    lateness,
    timeoutMs: load.timeoutMs,
  });
  const violations: string[] = [];
  try {
    await context.sleep(WARM_UP_MS);
    const before = await cluster.proof();
    await scenario.run(context);
    violations.push(...didNotHappen(context, before, await cluster.proof()));
  } catch (error) {
    violations.push(`the scenario ended early: ${messageOf(error)}`);
  } finally {
    await cluster.heal();
    await workload.stop();
    lateness.stop();
  }
  violations.push(...context.violations);
  if (endAfter !== undefined && violations.some((each) => endAfter.test(each))) await trace.stop();
  else violations.push(...(await verifyFinalState(cluster, recorder, trace, watchers)));
  const report = describeRun({ scenario, context, recorder, trace, lateness, violations, startedAt });
  if (evidence && failuresIn(report).length > 0) await keepEvidence(report, cluster, recorder, trace);
  return report;
}

function reasonToSkip({ needs }: Scenario, { capabilities }: FaultableCluster): string | null {
  for (const fault of needs) {
    const capability = capabilities[fault];
    if (!capability.isSupported) return `${fault}: ${capability.why}`;
  }
  return null;
}

function didNotHappen(
  context: ScenarioContext,
  before: Awaited<ReturnType<FaultableCluster['proof']>>,
  after: Awaited<ReturnType<FaultableCluster['proof']>>,
): readonly string[] {
  if (context.expectedEffects.length === 0) return ['the scenario proves no fault'];
  return context.expectedEffects
    .filter(({ happened }) => !happened(before, after))
    .map(({ what }) => `the fault did not happen: ${what}`);
}

/** Checks that all nodes run with equal states, then stops them and checks their logs. */
async function verifyFinalState(
  cluster: FaultableCluster,
  recorder: Recorder,
  trace: LeaderTrace,
  watchers: Watchers,
): Promise<readonly string[]> {
  const violations: string[] = [];
  try {
    const down = (await cluster.proof()).nodes.filter(({ state }) => state === 'down').map(({ id }) => id);
    for (const node of cluster.nodes) if (down.includes(node.id)) await cluster.restart(node);
    const statuses = await waitForCatchUp(cluster);
    await trace.stop();
    const digests = new Set(statuses.map(({ digest }) => digest));
    if (digests.size > 1) violations.push(`digests differ: ${statuses.map(stateOf).join('; ')}`);
    await watchers.end(Math.max(...statuses.map(({ revision }) => revision)));
    const logs: StoredLog[] = [];
    for (const node of cluster.nodes) {
      await cluster.kill9(node);
      logs.push(await readStoredLog(node.id, await cluster.dataDirectory(node)));
    }
    const committed = Math.max(...statuses.map(({ commitIndex }) => commitIndex));
    const audit = auditLogs(logs, committed, cluster.nodes.length);
    violations.push(...audit.violations, ...verifyHistory(recorder.history(), audit.log));
    violations.push(...watchers.violations(audit.log));
  } catch (error) {
    violations.push(`no verdict: ${messageOf(error)}`);
  } finally {
    await trace.stop();
  }
  return [...violations, ...trace.violations];
}

/** Does not wait for equal digests, because nodes that differ at the same index never become equal again. */
async function waitForCatchUp(cluster: FaultableCluster): Promise<readonly NodeStatus[]> {
  return await waitFor(
    'all nodes at the same applied index, with a leader',
    async () => {
      const statuses = await Promise.all(cluster.nodes.map((node) => cluster.status(node)));
      const commit = Math.max(...statuses.map(({ commitIndex }) => commitIndex));
      const isCaughtUp = statuses.every(
        ({ appliedIndex, leader }) => appliedIndex === commit && leader !== null,
      );
      return isCaughtUp ? statuses : undefined;
    },
    CATCH_UP_TIMEOUT_MS,
  );
}

function stateOf({ id, appliedIndex, revision, digest }: NodeStatus): string {
  return `${id} at ${appliedIndex}: revision ${revision}, ${digest}`;
}

interface Run {
  readonly scenario: Scenario;
  readonly context: ScenarioContext;
  readonly recorder: Recorder;
  readonly trace: LeaderTrace;
  readonly lateness: TimerLag;
  readonly violations: readonly string[];
  readonly startedAt: number;
}

function describeRun({ scenario, context, recorder, trace, lateness, violations, startedAt }: Run): Report {
  const operations = recorder.recorded.length;
  const outcomes = recorder.recorded.map(({ operation }) => operation.outcome.type);
  const count = (type: string): number => outcomes.filter((each) => each === type).length;
  const few = operations < scenario.minOperations;
  const acknowledged = recorder.recorded
    .filter(isAcknowledgedWrite)
    .map(({ operation }) => operation.returnMs);
  const served = acknowledged.length === 0 ? undefined : Math.min(...acknowledged);
  const endedAt = acknowledged.length === 0 ? 0 : Math.max(...acknowledged);
  const tooFew = few ? [`${operations} operations, expected at least ${scenario.minOperations}`] : [];
  return {
    type: 'completed',
    scenario,
    operations,
    acknowledged: count('ok'),
    rejected: count('failed'),
    unknown: count('unknown'),
    longestGapMs: served === undefined ? 0 : longestGapMs(recorder.recorded, served, endedAt),
    leaderChanges: Math.max(0, trace.termsLedAfter(0) - 1),
    machineLateMs: lateness.worstMs,
    measures: context.measures,
    violations,
    misses: [...context.misses, ...tooFew],
    seconds: (performance.now() - startedAt) / 1_000,
  };
}

function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined ? error.message : `${error.message} (${messageOf(error.cause)})`;
}
