/** Runs a plan: first its cluster with all ordinary faults, then the recoveries if it has the fault `recover`. */
import { RecoveryRun } from '../recovery/recovery-run.ts';
import { failOnUnhandledRejection } from './checks/unhandled-rejections.ts';
import { NOT_HEAVY } from './plan/heavy-load.ts';
import { nodeSettingsOf } from './plan/node-settings.ts';
import type { RunPlan } from './plan/plan.ts';
import type { RunResult } from './run-result.ts';
import { type RunOptions, simulate } from './simulation.ts';

/** Rejects with `InvariantViolation` if an invariant is violated, or with any error that a node or the SDK throws. */
export async function runPlan(plan: RunPlan, options: RunOptions = {}): Promise<RunResult> {
  const faults = plan.faults.filter(({ spec }) => spec.kind !== 'recover');
  if (faults.length === plan.faults.length) return await simulate(plan, options);
  // If `recover` is the only fault, the first run would show nothing, so it only founds the cluster and ends.
  const first = await simulate(
    { ...plan, faults, ...(faults.length === 0 ? { rounds: [SHORT_ROUND] } : {}) },
    options,
  );
  const run = new RecoveryRun({
    seed: plan.seed,
    tuning: { ...plan, ...NOT_HEAVY },
    linkQuality: plan.linkQuality,
    settingsOf: (size) => nodeSettingsOf({ ...plan, size, spares: 0, zoning: null }),
    note: options.note,
  });
  const { hash, simulatedMs, operations, committed, successors, lossless } = await failOnUnhandledRejection(
    run.kernel,
    () => run.run(),
  );
  return {
    ...first,
    hash: `${first.hash}+${hash}`,
    simulatedMs: first.simulatedMs + simulatedMs,
    events: first.events + run.kernel.events,
    operations: first.operations + operations,
    committed: first.committed + committed,
    faults: { ...first.faults, recover: 1 },
    situations: {
      ...first.situations,
      ...(successors === 0 ? {} : { 'successors founded': successors }),
      ...(lossless === 0 ? {} : { 'recoveries without a loss': lossless }),
    },
  };
}

const SHORT_ROUND = { fromMs: 0, healAtMs: 0, untilMs: 1_000 };
