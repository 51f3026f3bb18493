/** Formats the summary that `npm run sim` prints after the last seed. */

import { columnWidths, formatTableRow } from '../../../src/cli/terminal/table.ts';
import type { RunTotals } from '../index.ts';
import type { DirectoryCpuShare } from './cpu-profile.ts';
import { toCliFaultName } from './fault-names.ts';

export interface SimSummary {
  readonly firstSeed: number;
  /** The number of seeds that were run, including those that failed. */
  readonly seeds: number;
  readonly failed: number;
  readonly tally: RunTotals;
  readonly cpuMs: number;
  readonly elapsedMs: number;
  readonly cpuShares: readonly DirectoryCpuShare[] | null;
}

export function toSummaryJson(summary: SimSummary): Readonly<Record<string, unknown>> {
  const { firstSeed, seeds, failed, tally, cpuMs, elapsedMs, cpuShares } = summary;
  return {
    type: 'summary',
    firstSeed,
    seeds,
    failed,
    simulatedMs: tally.simulatedMs,
    operations: tally.operations,
    unknown: tally.unknown,
    rejected: tally.rejected,
    committed: tally.committed,
    watched: tally.watched,
    lockGrants: tally.grants,
    lockRejections: tally.rejections,
    events: tally.events,
    faults: Object.fromEntries(sortByCount(tally.faults)),
    situations: Object.fromEntries(sortByCount(tally.situations)),
    cpuMs: Math.round(cpuMs),
    elapsedMs: Math.round(elapsedMs),
    hoursPerCoreMinute: Number(hoursPerCoreMinute(summary).toFixed(3)),
    ...(cpuShares === null
      ? {}
      : { cpuPercent: Object.fromEntries(cpuShares.map((each) => [each.dir, each.percent])) }),
  };
}

export function formatSummary(summary: SimSummary): string {
  const { firstSeed, seeds, failed, tally, cpuMs, elapsedMs, cpuShares } = summary;
  const perSecond = tally.simulatedMs === 0 ? 0 : tally.operations / (tally.simulatedMs / 1_000);
  const processorTime = `${(cpuMs / 1_000).toFixed(1)} s, in ${(elapsedMs / 1_000).toFixed(1)} s`;
  const held = [
    ['simulated hours', tally.simulatedHours.toFixed(2)],
    ['operations', `${tally.operations}, ${perSecond.toFixed(0)} per simulated second`],
    ['unknown', `${tally.unknown}, which may or may not have taken effect`],
    ['rejected', `${tally.rejected}, because of overload`],
    ['entries committed', String(tally.committed)],
    ['sent to watchers', `${tally.watched} revisions`],
    ['locks', `${tally.grants} grants, ${tally.rejections} writes with a stale token rejected`],
    ['events', String(tally.events)],
  ];
  const speed = ['simulated hours per core-minute', hoursPerCoreMinute(summary).toFixed(2)];
  const rows = [
    [
      'seeds',
      `${seeds}, starting at ${firstSeed}; ${failed === 0 ? 'all passed' : `${failed} violated an invariant`}`,
    ],
    ...(tally.runs === 0 ? [] : held),
    ['CPU time', processorTime],
    ...(tally.runs === 0 ? [] : [speed]),
  ];
  const faults = sortByCount(tally.faults).map(([kind, count]) => [toCliFaultName(kind), String(count)]);
  const situations = sortByCount(tally.situations).map(([name, count]) => [name, String(count)]);
  const shares = (cpuShares ?? []).map(({ dir, percent }) => [dir, `${percent.toFixed(1)} %`]);
  return [
    ...formatTable(rows),
    ...formatSection('faults injected', faults),
    ...formatSection('scenarios covered', situations),
    ...formatSection('CPU profile', shares),
  ]
    .map((line) => `${line}\n`)
    .join('');
}

/** Returns simulated hours per minute of CPU time. A failed seed adds its CPU time, but no simulated time. */
function hoursPerCoreMinute({ tally, cpuMs }: SimSummary): number {
  return cpuMs === 0 ? 0 : tally.simulatedHours / (cpuMs / 60_000);
}

function sortByCount(counts: ReadonlyMap<string, number>): readonly (readonly [string, number])[] {
  return [...counts].toSorted(([, a], [, b]) => b - a);
}

function formatSection(title: string, rows: readonly (readonly string[])[]): readonly string[] {
  return rows.length === 0
    ? []
    : ['', title, ...formatTable(rows.map(([name = '', ...rest]) => [`  ${name}`, ...rest]))];
}

function formatTable(rows: readonly (readonly string[])[]): readonly string[] {
  const widths = columnWidths(rows);
  return rows.map((cells) => formatTableRow(cells, widths));
}
