/**
 * Reports a simulation seed that violated an invariant, together with the faults that cause the violation.
 */

import { messageOf } from '../../../src/base/thrown.ts';
import { columnWidths, formatTableRow } from '../../../src/cli/terminal/table.ts';
import {
  failureSignature,
  InvariantViolation,
  minimize,
  type RunPlan,
  runPlan,
  type ScheduledFault,
  withFaults,
} from '../index.ts';
import { toCliFaultName } from './fault-names.ts';
import type { SimFlags } from './flags.ts';

/**
 * Maximum number of reruns used to find out which faults make a seed fail. Each rerun simulates the whole
 * seed.
 */
const MAX_MINIMIZE_RUNS = 40;
const TRACE_LINES = 60;

export interface ViolationReport {
  readonly seed: number;
  /** The name of the violated invariant. For any other error, the first line of its message. */
  readonly invariant: string;
  readonly message: string;
  readonly plan: RunPlan;
  /** The indexes in `plan.faults` of the faults that are enough to reproduce the violation. */
  readonly faultIndexes: readonly number[];
  readonly runs: number;
  readonly replay: string;
  /** The last trace lines of a run with only the faults in `faultIndexes`. */
  readonly trace: readonly string[];
}

export interface MinimizeHooks {
  /**
   * Whether the user has asked to stop. The report then has the faults that were found to be enough until
   * then.
   */
  isStopped(): boolean;
  /** Shows the progress. */
  onProgress(line: string): void;
}

/**
 * Reruns a failed seed to find a minimal set of faults that reproduces the failure. `faultIndexes` lists the
 * faults of the failed run, as indexes into `whole.faults`.
 */
export async function minimizeFailure(
  whole: RunPlan,
  faultIndexes: readonly number[],
  error: unknown,
  flags: SimFlags,
  search: MinimizeHooks,
): Promise<ViolationReport> {
  const invariant = failureSignature(error);
  const before = faultIndexes.filter((index) => beganBeforeViolation(whole, index, error));
  const minimal = await minimize(
    withFaults(whole, before),
    invariant,
    MAX_MINIMIZE_RUNS,
    runPlan,
    (soFar) => {
      if (search.isStopped()) return false;
      search.onProgress(
        `run ${soFar.runs + 1} of at most ${MAX_MINIMIZE_RUNS}: minimized to ${soFar.indexes.length} faults so far`,
      );
      return true;
    },
  );
  const kept = minimal.indexes.flatMap((index) => before[index] ?? []);
  const { seed } = whole;
  return {
    seed,
    invariant,
    message: messageOf(error),
    plan: whole,
    faultIndexes: kept,
    runs: minimal.runs,
    replay: replayCommand(seed, kept, flags),
    trace: search.isStopped() ? [] : await rerunForTraceTail(withFaults(whole, kept)),
  };
}

/** Whether the fault at index `place` began before the violation. A later fault cannot be its cause. */
function beganBeforeViolation(plan: RunPlan, index: number, error: unknown): boolean {
  const fault = plan.faults[index];
  return fault !== undefined && (!(error instanceof InvariantViolation) || fault.atMs <= error.atMs);
}

/**
 * Returns the command line that repeats the simulation of `seed`. It includes only the flags that affect the
 * run.
 */
export function replayCommand(seed: number, faultIndexes: readonly number[] | null, flags: SimFlags): string {
  const { minutes, nodes, load, snapshots, watches, locks, extras, reads, protocols, faults } = flags;
  return [
    `npm run sim -- --seed ${seed}`,
    ...(minutes === undefined ? [] : [`--minutes ${minutes}`]),
    ...(nodes === undefined ? [] : [`--nodes ${nodes}`]),
    ...(load === undefined ? [] : [`--load ${load}`]),
    ...(snapshots === undefined ? [] : [`--snapshots ${snapshots}`]),
    ...(reads === undefined ? [] : [`--reads ${reads}`]),
    ...(watches === undefined ? [] : [`--watches ${watches}`]),
    ...(locks === undefined ? [] : [`--locks ${locks}`]),
    ...(extras === undefined ? [] : [`--extras ${extras}`]),
    ...(protocols === undefined ? [] : [`--protocols ${protocols}`]),
    ...(flags.expiry === undefined ? [] : [`--expiry ${flags.expiry}`]),
    ...(faults === undefined
      ? []
      : [`--faults ${faults.map((each) => each.replaceAll(' ', '-')).join(',')}`]),
    ...(faultIndexes === null
      ? []
      : [`--only ${faultIndexes.length === 0 ? 'none' : faultIndexes.join(',')}`]),
  ].join(' ');
}

async function rerunForTraceTail(plan: RunPlan): Promise<readonly string[]> {
  let lines: string[] = [];
  const note = (line: string): void => {
    lines.push(line);
    if (lines.length > 10 * TRACE_LINES) lines = lines.slice(-TRACE_LINES);
  };
  try {
    await runPlan(plan, { note });
  } catch (error) {
    // Append the error of this rerun to the trace. With fewer faults, the violation may occur at another time
    // or on another node than in the original run.
    lines.push(`!! ${messageOf(error).split('\n', 1)[0]}`);
  }
  return lines.slice(-TRACE_LINES);
}

export function toViolationJson(report: ViolationReport): Readonly<Record<string, unknown>> {
  const { seed, invariant, message, plan, faultIndexes, runs, replay, trace } = report;
  const faults = faultIndexes.map((index) => ({ index, ...plan.faults[index] }));
  return {
    type: 'violation',
    seed,
    invariant,
    message,
    size: plan.size,
    faults,
    of: plan.faults.length,
    runs,
    replay,
    trace,
  };
}

export function formatViolation(report: ViolationReport): string {
  const { seed, invariant, message, plan, faultIndexes, runs, replay, trace } = report;
  const many = `minimized to ${faultIndexes.length} of ${plan.faults.length} faults`;
  return [
    `seed ${seed} failed: ${invariant}`,
    `  ${message.replaceAll('\n', '\n  ')}`,
    '',
    faultIndexes.length === 0
      ? `reproduces without faults (${plan.size} nodes)`
      : `${many} (${plan.size} nodes; found in ${runs} runs)`,
    ...(faultIndexes.length === 0 ? [] : formatFaultSchedule(plan, faultIndexes).map((line) => `  ${line}`)),
    '',
    `last events of the run`,
    ...trace.map((line) => `  ${line}`),
    '',
    `replay: ${replay}`,
    '',
  ]
    .map((line) => `${line}\n`)
    .join('');
}

// Formats the faults that are scheduled for a simulation run as a table.

const SCHEDULE_COLUMNS = ['#', 'FROM', 'FOR', 'FAULT', 'TARGET', 'DETAILS'] as const;

/** Returns the lines of a table of the faults whose indexes in the plan are `faultIndexes`. */
function formatFaultSchedule(plan: RunPlan, faultIndexes: readonly number[]): readonly string[] {
  const rows = faultIndexes.flatMap((index) => {
    const fault = plan.faults[index];
    return fault === undefined ? [] : [toFaultCells(index, fault)];
  });
  const lines = [SCHEDULE_COLUMNS, ...rows];
  const widths = columnWidths(lines);
  return lines.map((cells) => formatTableRow(cells, widths));
}

function toFaultCells(index: number, { atMs, forMs, spec }: ScheduledFault): readonly string[] {
  const { kind, ...rest } = spec;
  const { target, ...particulars } = 'target' in rest ? rest : { target: null, ...rest };
  return [
    String(index),
    formatSeconds(atMs),
    formatSeconds(forMs),
    toCliFaultName(kind),
    typeof target === 'number' ? `n${target + 1}` : (target ?? ''),
    formatFaultDetails(particulars),
  ];
}

function formatFaultDetails(details: Readonly<Record<string, unknown>>): string {
  return Object.entries(details)
    .map(([name, value]) => `${name} ${typeof value === 'string' ? value : JSON.stringify(value)}`)
    .join(', ');
}

function formatSeconds(ms: number): string {
  return `${(ms / 1_000).toFixed(3)} s`;
}
