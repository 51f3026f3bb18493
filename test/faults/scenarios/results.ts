/**
 * The newest results of the matrix, in a file that each run updates. A row can be run alone or on another
 * machine.
 */
import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { cpus, release } from 'node:os';

import { measureText } from './report-lines.ts';
import { failuresIn, type Report } from './scenario.ts';

export const CLUSTERS = ['processes', 'containers'] as const;
export type ClusterKind = (typeof CLUSTERS)[number];

/** The newest run of one scenario on one kind of cluster. */
export interface Result {
  /** In UTC, with minutes. */
  readonly at: string;
  readonly commit: string;
  readonly machine: string;
  readonly operations: number;
  readonly longestGapMs: number;
  readonly machineLateMs: number;
  readonly seen: readonly string[];
  /** The first line of each violation and missed bound. Empty if the run passed. */
  readonly complaints: readonly string[];
}

/** By scenario (`nameOf`), then by kind of cluster. */
export type Results = Readonly<Record<string, Readonly<Partial<Record<ClusterKind, Result>>>>>;

const TRIALS_MISSED = 'trials missed a limit';

/** Whether an element of `Result.seen` says how many trials of a repeated row missed a limit. */
export function isCountOfMissedTrials(seen: string): boolean {
  return seen.endsWith(TRIALS_MISSED);
}

export function nameOf({ row, name }: { readonly row: number; readonly name: string }): string {
  return `${row} ${name}`;
}

export async function readResults(file: URL): Promise<Results> {
  const results: Results = JSON.parse(await readFile(file, 'utf8'));
  return results;
}

/** Adds the last trial of each scenario. It replaces the earlier result on the same kind of cluster. */
export async function addResults(file: URL, kind: ClusterKind, reports: readonly Report[]): Promise<Results> {
  const known = await readResults(file);
  const fresh = reports.map((report) => {
    const name = nameOf(report.scenario);
    const trials = reports.filter(({ scenario }) => scenario === report.scenario);
    return [name, { ...known[name], [kind]: resultOf(report, trials) }] as const;
  });
  const results = { ...known, ...Object.fromEntries(fresh) };
  await writeFile(file, `${JSON.stringify(results, null, 2)}\n`);
  return results;
}

function resultOf(report: Report, trials: readonly Report[]): Result {
  const missed = trials.filter(({ misses }) => misses.length > 0).length;
  const repeated = trials.length > 1 ? [`${missed} of ${trials.length} ${TRIALS_MISSED}`] : [];
  return {
    at: new Date().toISOString().slice(0, 16).replace('T', ' '),
    commit: commit(),
    machine: `Node ${process.version}, Linux ${release()}, ${cpus().length} cores`,
    operations: report.operations,
    longestGapMs: Math.round(report.longestGapMs),
    machineLateMs: Math.round(report.machineLateMs),
    seen: [...report.measures.map(measureText), ...repeated],
    complaints: failuresIn(report).map((failure) => failure.split('\n')[0] ?? ''),
  };
}

/** Ends with `-dirty` if files other than the results are not committed. */
function commit(): string {
  const name = git('rev-parse', '--short=12', 'HEAD');
  const changed = git(
    'diff',
    '--name-only',
    'HEAD',
    '--',
    ':/',
    ':!/docs',
    ':!/test/faults/matrix/results.json',
  );
  return changed === '' ? name : `${name}-dirty`;
}

function git(...args: readonly string[]): string {
  return execFileSync('git', args, { encoding: 'utf8' }).trim();
}
