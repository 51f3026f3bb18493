/** The result of one scenario of a soak run: one line of JSON that scripts/campaigns/soak.ts reads. */
import type { Report } from '../scenarios/scenario.ts';
import { failuresIn } from '../scenarios/scenario.ts';
import type { SoakPlan } from './plan.ts';
import type { SoakScenario } from './soak-scenario.ts';

export interface SoakResult {
  readonly seed: number;
  readonly nodes: number;
  readonly cluster: string;
  readonly endedAt: string;
  /** From the first fault to the last `heal()`. */
  readonly faultSeconds: number;
  readonly seconds: number;
  readonly operations: number;
  readonly answered: number;
  readonly rejected: number;
  readonly unknown: number;
  readonly leaderChanges: number;
  readonly longestGapMs: number;
  readonly servedAfterHealMs: number;
  readonly machineLateMs: number;
  readonly faults: Readonly<Record<string, { readonly made: number; readonly shown: number }>>;
  readonly violations: readonly string[];
}

export function soakResultOf(
  { seed, nodes }: SoakPlan,
  cluster: string,
  { counts, seconds }: SoakScenario,
  report: Report,
): SoakResult {
  const healed = report.measures.filter(({ unit }) => unit === 'ms').map(({ value }) => value);
  return {
    seed,
    nodes,
    cluster,
    endedAt: new Date().toISOString(),
    faultSeconds: seconds(),
    seconds: report.seconds,
    operations: report.operations,
    answered: report.acknowledged,
    rejected: report.rejected,
    unknown: report.unknown,
    leaderChanges: report.leaderChanges,
    longestGapMs: Math.round(report.longestGapMs),
    servedAfterHealMs: Math.round(Math.max(0, ...healed)),
    machineLateMs: Math.round(report.machineLateMs),
    faults: Object.fromEntries(counts),
    violations: failuresIn(report),
  };
}
