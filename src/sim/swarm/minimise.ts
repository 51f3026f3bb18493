/**
 * Reduces the faults of a failing run to a minimal set that still violates the same invariant (delta debugging, Zeller
 * and Hildebrandt 2002). The simulator uses independent random streams, so removing a fault changes the rest of the run
 * as little as possible.
 */
import { LawBroken } from '../laws/model/law.ts';
import type { Plan } from './plan/plan.ts';
import { runPlan } from './simulation.ts';

/** Identifies a failure: returns the name of the violated invariant, or the first line of any other error's message. */
export function breachOf(error: unknown): string {
  if (error instanceof LawBroken) return error.law;
  const message = error instanceof Error ? error.message : String(error);
  return message.split('\n', 1)[0] ?? message;
}

/** Returns a copy of the plan that keeps only the faults whose indexes are listed in `places`. */
export function withFaults(plan: Plan, places: readonly number[]): Plan {
  return { ...plan, faults: plan.faults.filter((_, place) => places.includes(place)) };
}

export interface Minimal {
  /** The faults that are needed to reproduce the failure, as indexes into `plan.faults`. */
  readonly places: readonly number[];
  readonly runs: number;
}

/**
 * Searches for the smallest subset of the plan's faults that still reproduces the failure `breach` (as returned by
 * `breachOf`). Uses at most `runsMax` runs. `run` must reject when an invariant is violated. `mayRun` is asked
 * before each run, with the result so far, and ends the search by returning false.
 */
export async function minimise(
  plan: Plan,
  breach: string,
  runsMax: number,
  run: (plan: Plan) => Promise<unknown> = runPlan,
  mayRun: (soFar: Minimal) => boolean = () => true,
): Promise<Minimal> {
  let runs = 0;
  const breaks = async (places: readonly number[]): Promise<boolean> => {
    runs += 1;
    try {
      await run(withFaults(plan, places));
      return false;
    } catch (error) {
      return breachOf(error) === breach;
    }
  };
  let places: readonly number[] = plan.faults.map((_, place) => place);
  let parts = 2;
  const mayGoOn = (): boolean => runs < runsMax && mayRun({ places, runs });
  while (places.length > 0) {
    const shorter = await firstThatBreaks(without(places, parts), breaks, mayGoOn);
    if (shorter !== null) {
      places = shorter;
      parts = Math.max(2, parts - 1);
    } else if (parts >= places.length) {
      break;
    } else {
      parts = Math.min(places.length, parts * 2);
    }
  }
  return { places, runs };
}

/** Splits the list into `parts` chunks, and returns for each chunk the list without that chunk. */
function without(places: readonly number[], parts: number): readonly (readonly number[])[] {
  const size = Math.ceil(places.length / parts);
  return Array.from({ length: Math.ceil(places.length / size) }, (_, part) =>
    places.filter((_place, at) => Math.floor(at / size) !== part),
  );
}

async function firstThatBreaks(
  candidates: readonly (readonly number[])[],
  breaks: (places: readonly number[]) => Promise<boolean>,
  mayGoOn: () => boolean,
): Promise<readonly number[] | null> {
  for (const candidate of candidates) {
    if (!mayGoOn()) return null;
    if (await breaks(candidate)) return candidate;
  }
  return null;
}
