/** Runs the simulation for a seed, and adds up the results of many such runs. */
import { failureSignature } from './minimize.ts';
import type { PlanOptions } from './plan/generate-plan.ts';
import { generatePlan } from './plan/generate-plan.ts';
import type { RunPlan } from './plan/plan.ts';
import { runPlan } from './run-plan.ts';
import type { RunResult } from './run-result.ts';

export type SeedVerdict =
  | { readonly type: 'held'; readonly result: RunResult }
  | { readonly type: 'broken'; readonly plan: RunPlan; readonly signature: string; readonly error: unknown }
  /** Two runs of the same seed gave different traces: the simulation is not deterministic. */
  | { readonly type: 'not repeatable'; readonly seed: number; readonly hashes: readonly string[] };

export interface SeedOptions {
  readonly plan: PlanOptions;
  /**
   * If true, each seed is run twice and the trace hashes are compared, to check that the run is
   * deterministic.
   */
  readonly twice?: boolean;
}

export async function runSeed(
  seed: number,
  { plan: options, twice = false }: SeedOptions,
): Promise<SeedVerdict> {
  const plan = generatePlan(seed, options);
  try {
    const result = await runPlan(plan);
    if (!twice) return { type: 'held', result };
    const again = await runPlan(plan);
    if (again.hash === result.hash) return { type: 'held', result };
    return { type: 'not repeatable', seed, hashes: [result.hash, again.hash] };
  } catch (error) {
    return { type: 'broken', plan, signature: failureSignature(error), error };
  }
}

/** Adds up the statistics of many simulation runs. */
export class RunTotals {
  runs = 0;
  simulatedMs = 0;
  operations = 0;
  unknown = 0;
  rejected = 0;
  committed = 0;
  watched = 0;
  grants = 0;
  rejections = 0;
  events = 0;
  readonly faults = new Map<string, number>();
  readonly situations = new Map<string, number>();

  add(result: RunResult): void {
    this.runs += 1;
    this.simulatedMs += result.simulatedMs;
    this.operations += result.operations;
    this.unknown += result.unknown;
    this.rejected += result.rejected;
    this.committed += result.committed;
    this.watched += result.watched;
    this.grants += result.locks.grants;
    this.rejections += result.locks.rejections;
    this.events += result.events;
    addCounts(this.faults, result.faults);
    addCounts(this.situations, result.situations);
  }

  get simulatedHours(): number {
    return this.simulatedMs / 3_600_000;
  }
}

function addCounts(sums: Map<string, number>, counts: Readonly<Record<string, number>>): void {
  for (const [name, count] of Object.entries(counts)) sums.set(name, (sums.get(name) ?? 0) + count);
}
