/**
 * Finds the shortest schedule of faults that still breaks the same law (delta debugging, Zeller and Hildebrandt 2002).
 * Each kind of fault has its own random stream, so removing one changes the rest of the history as little as possible.
 */
import { LawBroken } from '../laws/model/law.ts';
import type { Plan } from './plan/plan.ts';
import { runPlan } from './simulation.ts';

/** Returns the name of the broken law, or the first line of another error. */
export function breachOf(error: unknown): string {
  if (error instanceof LawBroken) return error.law;
  const message = error instanceof Error ? error.message : String(error);
  return message.split('\n', 1)[0] ?? message;
}

/** Returns the plan with only these faults, selected by their position. */
export function withFaults(plan: Plan, places: readonly number[]): Plan {
  return { ...plan, faults: plan.faults.filter((_, place) => places.includes(place)) };
}

export interface Minimal {
  /** The faults that are needed to break the law, as indexes into the plan's list of faults. */
  readonly places: readonly number[];
  readonly runs: number;
}

/**
 * Returns the smallest set of the plan's faults, found within `runsMax` runs, with which a run still fails with
 * `breach` (a result of `breachOf`). `run` must reject when a law is broken.
 */
export async function minimise(
  plan: Plan,
  breach: string,
  runsMax: number,
  run: (plan: Plan) => Promise<unknown> = runPlan,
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
  const mayGoOn = (): boolean => runs < runsMax;
  while (places.length > 0 && mayGoOn()) {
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
