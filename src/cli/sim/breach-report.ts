/** Reports a simulation seed that violated an invariant, together with the faults that cause the violation. */
import { breachOf, LawBroken, minimise, runPlan, withFaults } from '../../sim/index.ts';
import type { Plan } from '../../sim/index.ts';
import { scheduleTable } from './schedule.ts';
import type { SimFlags } from './flags.ts';

/** Maximum number of reruns used to find out which faults make a seed fail. Each rerun simulates the whole seed. */
const MINIMISE_RUNS_MAX = 40;
const STORY_LINES = 60;

export interface Breach {
  readonly seed: number;
  /** The name of the violated invariant. For any other error, the first line of its message. */
  readonly law: string;
  readonly message: string;
  readonly plan: Plan;
  /** The indexes in `plan.faults` of the faults that are enough to reproduce the violation. */
  readonly places: readonly number[];
  readonly runs: number;
  readonly replay: string;
  /** The last trace lines of a run with only the faults in `places`. */
  readonly story: readonly string[];
}

export interface Search {
  /** Whether the user has asked to stop. The report then has the faults that were found to be enough until then. */
  isStopped(): boolean;
  /** Shows the progress. */
  tell(line: string): void;
}

/**
 * Reruns a failed seed to find a minimal set of faults that reproduces the failure. `places` lists the faults of the
 * failed run, as indexes into `whole.faults`.
 */
export async function investigate(
  whole: Plan,
  places: readonly number[],
  error: unknown,
  flags: SimFlags,
  search: Search,
): Promise<Breach> {
  const law = breachOf(error);
  const before = places.filter((place) => begunBefore(whole, place, error));
  const minimal = await minimise(withFaults(whole, before), law, MINIMISE_RUNS_MAX, runPlan, (soFar) => {
    if (search.isStopped()) return false;
    search.tell(
      `run ${soFar.runs + 1} of at most ${MINIMISE_RUNS_MAX}: ${soFar.places.length} faults are enough so far`,
    );
    return true;
  });
  const kept = minimal.places.flatMap((place) => before[place] ?? []);
  const { seed } = whole;
  return {
    seed,
    law,
    message: error instanceof Error ? error.message : String(error),
    plan: whole,
    places: kept,
    runs: minimal.runs,
    replay: replayCommand(seed, kept, flags),
    story: search.isStopped() ? [] : await endOfStory(withFaults(whole, kept)),
  };
}

/** Whether the fault at index `place` began before the violation. A later fault cannot be its cause. */
function begunBefore(plan: Plan, place: number, error: unknown): boolean {
  const fault = plan.faults[place];
  return fault !== undefined && (!(error instanceof LawBroken) || fault.atMs <= error.atMs);
}

/** Returns the command line that repeats the simulation of `seed`. It includes only the flags that affect the run. */
export function replayCommand(seed: number, places: readonly number[] | null, flags: SimFlags): string {
  const { minutes, nodes, load, snapshots, watches, locks, extras, reads, protocols, faults } = flags;
  return [
    `quorate sim --seed ${seed}`,
    ...(minutes === undefined ? [] : [`--minutes ${minutes}`]),
    ...(nodes === undefined ? [] : [`--nodes ${nodes}`]),
    ...(load === undefined ? [] : [`--load ${load}`]),
    ...(snapshots === undefined ? [] : [`--snapshots ${snapshots}`]),
    ...(reads === undefined ? [] : [`--reads ${reads}`]),
    ...(watches === undefined ? [] : [`--watches ${watches}`]),
    ...(locks === undefined ? [] : [`--locks ${locks}`]),
    ...(extras === undefined ? [] : [`--extras ${extras}`]),
    ...(protocols === undefined ? [] : [`--protocols ${protocols}`]),
    ...(faults === undefined
      ? []
      : [`--faults ${faults.map((each) => each.replaceAll(' ', '-')).join(',')}`]),
    ...(places === null ? [] : [`--only ${places.length === 0 ? 'none' : places.join(',')}`]),
  ].join(' ');
}

async function endOfStory(plan: Plan): Promise<readonly string[]> {
  let lines: string[] = [];
  const note = (line: string): void => {
    lines.push(line);
    if (lines.length > 10 * STORY_LINES) lines = lines.slice(-STORY_LINES);
  };
  try {
    await runPlan(plan, { note });
  } catch (error) {
    // Append the error of this rerun to the trace. With fewer faults, the violation may occur at another time or on
    // another node than in the original run.
    lines.push(`!! ${error instanceof Error ? error.message.split('\n', 1)[0] : String(error)}`);
  }
  return lines.slice(-STORY_LINES);
}

export function breachJson(breach: Breach): Readonly<Record<string, unknown>> {
  const { seed, law, message, plan, places, runs, replay, story } = breach;
  const faults = places.map((place) => ({ place, ...plan.faults[place] }));
  return {
    type: 'breach',
    seed,
    law,
    message,
    size: plan.size,
    faults,
    of: plan.faults.length,
    runs,
    replay,
    story,
  };
}

export function breachText(breach: Breach): string {
  const { seed, law, message, plan, places, runs, replay, story } = breach;
  const many = `${places.length} of ${plan.faults.length} faults ${places.length === 1 ? 'is' : 'are'} enough`;
  return [
    `seed ${seed} broke: ${law}`,
    `  ${message.replaceAll('\n', '\n  ')}`,
    '',
    places.length === 0
      ? `no fault is needed (${plan.size} nodes)`
      : `${many} (${plan.size} nodes; found in ${runs} runs)`,
    ...(places.length === 0 ? [] : scheduleTable(plan, places).map((line) => `  ${line}`)),
    '',
    `last events of the run`,
    ...story.map((line) => `  ${line}`),
    '',
    `replay: ${replay}`,
    '',
  ]
    .map((line) => `${line}\n`)
    .join('');
}
