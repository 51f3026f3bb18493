/** Runs a plan: first its cluster with all ordinary faults, then each further run whose fault it has. */
import { AccessRun } from '../access/access-run.ts';
import { ImportRun } from '../import/import-run.ts';
import { failOnUnhandledRejection } from './checks/unhandled-rejections.ts';
import { LockRun } from './locks/lock-run.ts';
import { OrderRun } from './order/order-run.ts';
import { PauseRun } from './order/pause-run.ts';
import { OutageRun } from './outages/outage-run.ts';
import { planOfImpairment } from './plan/generate-impairments.ts';
import { NO_HEAVY_LOAD } from './plan/heavy-load.ts';
import { nodeSettingsOf } from './plan/node-settings.ts';
import type { RunPlan } from './plan/plan.ts';
import { ExpensiveRun } from './progress/expensive-run.ts';
import { FleetRun } from './progress/fleet-run.ts';
import { MinorityRun } from './progress/minority-run.ts';
import { QueueRun } from './queue/queue-run.ts';
import { StaleReadRun } from './reads/stale-read-run.ts';
import type { RunResult } from './run-result.ts';
import { type RunOptions, simulate } from './simulation.ts';
import { TransactRun } from './transact/transact-run.ts';

/** The faults that have a run of their own. */
const SCENARIOS = [
  ['other rules', AccessRun],
  ['import', ImportRun],
  ['queue', QueueRun],
  ['range transactions', TransactRun],
  ['fleet', FleetRun],
  ['expensive requests', ExpensiveRun],
  ['faulty minority', MinorityRun],
  ['paused clients', PauseRun],
  ['write order', OrderRun],
  ['outages', OutageRun],
  ['locks', LockRun],
  ['stale reads', StaleReadRun],
] as const;

/**
 * Rejects with `InvariantViolation` if an invariant is violated, or with any error that a node or the SDK
 * throws.
 */
export async function runPlan(plan: RunPlan, options: RunOptions = {}): Promise<RunResult> {
  const faults = plan.faults.filter(
    ({ spec }) => spec.kind !== 'impaired nodes' && !SCENARIOS.some(([kind]) => kind === spec.kind),
  );
  if (faults.length === plan.faults.length) return await simulate(plan, options);
  // Without other faults the first run would show nothing, so it only bootstraps the cluster and ends.
  let result = await simulate(
    { ...plan, faults, ...(faults.length === 0 ? { rounds: [SHORT_ROUND] } : {}) },
    options,
  );
  for (const [kind, Scenario] of SCENARIOS) {
    if (!plan.faults.some(({ spec }) => spec.kind === kind)) continue;
    const run = new Scenario({
      seed: plan.seed,
      tuning: { ...plan, ...NO_HEAVY_LOAD },
      linkQuality: plan.linkQuality,
      settingsOf: (size, spares = 0) => nodeSettingsOf({ ...plan, size, spares, zoning: null }),
      note: options.note,
    });
    const stats = await failOnUnhandledRejection(run.kernel, () => run.run());
    const reached = Object.entries(stats.situations).filter(([, count]) => count > 0);
    result = {
      ...result,
      hash: `${result.hash}+${stats.hash}`,
      simulatedMs: result.simulatedMs + stats.simulatedMs,
      events: result.events + run.kernel.events,
      operations: result.operations + stats.operations,
      committed: result.committed + stats.committed,
      faults: { ...result.faults, [kind]: 1 },
      situations: { ...result.situations, ...Object.fromEntries(reached) },
    };
  }
  for (const { spec } of plan.faults) {
    if (spec.kind !== 'impaired nodes') continue;
    options.note?.(`a further run begins, with ${spec.size} nodes that are impaired`);
    result = withImpairedRun(result, await simulate(planOfImpairment(plan, spec), options));
  }
  return result;
}

function withImpairedRun(result: RunResult, further: RunResult): RunResult {
  return {
    ...result,
    hash: `${result.hash}+${further.hash}`,
    simulatedMs: result.simulatedMs + further.simulatedMs,
    events: result.events + further.events,
    operations: result.operations + further.operations,
    unknown: result.unknown + further.unknown,
    failed: result.failed + further.failed,
    committed: result.committed + further.committed,
    faults: { ...result.faults, 'impaired nodes': 1 },
    situations: { ...further.situations, ...result.situations },
  };
}

const SHORT_ROUND = { fromMs: 0, healAtMs: 0, untilMs: 1_000 };
