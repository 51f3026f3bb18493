/**
 * Reduces the faults of a failing run to a minimal set that still violates the same invariant (delta
 * debugging, Zeller and Hildebrandt 2002). The simulator uses independent random streams, so removing a fault
 * changes the rest of the run as little as possible.
 */

import { messageOf } from '../../../src/base/thrown.ts';
import { InvariantViolation } from '../invariants/model/invariant.ts';
import type { RunPlan } from './plan/plan.ts';
import { runPlan } from './run-plan.ts';

/**
 * Identifies a failure: returns the name of the violated invariant, or the first line of any other error's
 * message.
 */
export function failureSignature(error: unknown): string {
  if (error instanceof InvariantViolation) return error.invariant;
  const message = messageOf(error);
  return message.split('\n', 1)[0] ?? message;
}

/** Returns a copy of the plan that keeps only the faults whose indexes are listed in `indexes`. */
export function withFaults(plan: RunPlan, indexes: readonly number[]): RunPlan {
  return { ...plan, faults: plan.faults.filter((_, position) => indexes.includes(position)) };
}

export interface MinimalFaults {
  /** The faults that are needed to reproduce the failure, as indexes into `plan.faults`. */
  readonly indexes: readonly number[];
  readonly runs: number;
}

/**
 * Searches for the smallest subset of the plan's faults that still reproduces the failure `signature` (as
 * returned by `failureSignature`). Uses at most `maxRuns` runs. `run` must reject when an invariant is
 * violated. `mayRun` is asked before each run, with the result so far, and ends the search by returning
 * false.
 */
export async function minimize(
  plan: RunPlan,
  signature: string,
  maxRuns: number,
  run: (plan: RunPlan) => Promise<unknown> = runPlan,
  mayRun: (soFar: MinimalFaults) => boolean = () => true,
): Promise<MinimalFaults> {
  let runs = 0;
  const breaks = async (indexes: readonly number[]): Promise<boolean> => {
    runs += 1;
    try {
      await run(withFaults(plan, indexes));
      return false;
    } catch (error) {
      return failureSignature(error) === signature;
    }
  };
  let indexes: readonly number[] = plan.faults.map((_, position) => position);
  let parts = 2;
  const mayGoOn = (): boolean => runs < maxRuns && mayRun({ indexes, runs });
  while (indexes.length > 0) {
    const shorter = await findFirstFailing(chunkComplements(indexes, parts), breaks, mayGoOn);
    if (shorter !== null) {
      indexes = shorter;
      parts = Math.max(2, parts - 1);
    } else if (parts >= indexes.length) {
      break;
    } else {
      parts = Math.min(indexes.length, parts * 2);
    }
  }
  return { indexes, runs };
}

/** Splits the list into `parts` chunks, and returns for each chunk the list without that chunk. */
function chunkComplements(indexes: readonly number[], parts: number): readonly (readonly number[])[] {
  const size = Math.ceil(indexes.length / parts);
  return Array.from({ length: Math.ceil(indexes.length / size) }, (_, part) =>
    indexes.filter((_place, at) => Math.floor(at / size) !== part),
  );
}

async function findFirstFailing(
  candidates: readonly (readonly number[])[],
  breaks: (indexes: readonly number[]) => Promise<boolean>,
  mayGoOn: () => boolean,
): Promise<readonly number[] | null> {
  for (const candidate of candidates) {
    if (!mayGoOn()) return null;
    if (await breaks(candidate)) return candidate;
  }
  return null;
}
